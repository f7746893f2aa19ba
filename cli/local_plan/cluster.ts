/**
 * Supplies the data that a render would read from a cluster, because a local plan contacts none. Helm's capabilities
 * come from `--kube-version` and `--api-versions`. ConfigMaps and Secrets come from Git and the files passed to
 * `--with`.
 * @module
 */
import type { ClusterStandIn } from "../../controllers/plan/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { FluxNode } from "../../shared/convert/flux/objects.ts";
import { getNamespacedName } from "../../shared/convert/objects.ts";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { removeHashSuffix } from "../../shared/render/inputs/mod.ts";
import type { Capabilities } from "../../shared/render/pipeline/mod.ts";
import { type ConvertedRoot, NAMESPACE } from "./conversions.ts";
import type { Applier } from "./entry_points/entry_point.ts";

/**
 * Creates a stand-in for the cluster. Renders get their Helm capabilities, ConfigMaps and Secrets from it.
 * @param given the objects in the files passed to `--with`. Such an object is used if it is missing from Git, or if the
 * copy in Git is encrypted with SOPS
 */
export function createStandIn(
  roots: readonly ConvertedRoot[],
  given: readonly JsonObject[],
  capabilities: Capabilities,
  appliers: readonly Applier[],
): ClusterStandIn {
  const inGit = new Map(roots.map((root) => [`${NAMESPACE}/${root.name}`, listAppliedData(root)]));
  return {
    capabilities: () => capabilities,
    findMissingValues(release) {
      const root = roots.find(({ name }) => `${NAMESPACE}/${name}` === getOwner(release)?.release);
      const entry = release.spec.convertedFrom?.parents?.at(-1);
      return appliers.find(({ cluster, name, lacksValues }) =>
        lacksValues && cluster === root?.settings.cluster.name && entry?.endsWith(`/${name}`)
      )?.path;
    },
    findData(release, { kind, name, clusterNamespace, generatedBy }) {
      const find = (objects: readonly JsonObject[], defaultNamespace: string | undefined) =>
        objects.findLast((object) => {
          const own = getNamespacedName(object);
          return object.kind === kind && (own.namespace || defaultNamespace) === clusterNamespace &&
            (generatedBy ? removeHashSuffix(own.name) : own.name) === name;
        }) as Unstructured | undefined;
      const applied = find(inGit.get(getOwner(release)?.release ?? "") ?? [], "default");
      return applied && !applied.sops ? applied : find(given, clusterNamespace) ?? applied;
    },
  };
}

/**
 * Lists the ConfigMaps and Secrets that Flux applies at the base commit. The working tree's versions are not needed: if
 * the change edits such an object, the planner uses the edited version without consulting this list.
 */
function listAppliedData({ base }: ConvertedRoot): JsonObject[] {
  return [...base.following.report.all.values()]
    .flatMap(({ from }) => from instanceof FluxNode && from.content?.objects || [])
    .filter(({ apiVersion, kind }) => apiVersion === "v1" && (kind === "ConfigMap" || kind === "Secret"));
}

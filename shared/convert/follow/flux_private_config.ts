/**
 * Hides the data of private ConfigMaps from plans and from the role `view`. A ConfigMap is private if Flux reads it,
 * but it is not in Git.
 * @module
 */
import { listValueReferences, type ReleaseSpec } from "../../api/mod.ts";
import { getField, getItems, getString } from "../../base/json_fields/mod.ts";
import type { FluxCluster } from "../flux/objects.ts";
import { getNamespacedName } from "../objects.ts";
import { getReleaseSpec, isRelease, listLastReleases } from "./assemble.ts";
import type { Following } from "./following.ts";
import type { Outcome } from "./outcomes.ts";

export function hidePrivateConfigMaps(following: Following, outcome: Outcome, cluster: FluxCluster): void {
  const isPrivate = (name: string): boolean =>
    !cluster.configs.has(`ConfigMap ${name}`) || cluster.externalConfigs.has(`ConfigMap ${name}`);
  const names = outcome.outputs.filter(isRelease)
    .flatMap((release) => listValueReferences((getReleaseSpec(release) as unknown as ReleaseSpec).render))
    .filter(({ kind, clusterNamespace, generatedBy }) => kind === "ConfigMap" && clusterNamespace && !generatedBy)
    .map(({ clusterNamespace, name }) => `${clusterNamespace}/${name}`);
  outcome.privateConfigMaps = [
    ...new Set([...names.filter(isPrivate), ...hideHubCopies(following, outcome, isPrivate)]),
  ];
}

/**
 * Keeps the role `view` from reading the private ConfigMaps of a HelmRelease that has `spec.kubeConfig`. Its Release
 * reads copies of them from Convoy's API server, where that role can read every ConfigMap. This function therefore
 * changes their kind to Secret in the Release's `valuesFrom`. An entry that the Release already had keeps its kind,
 * because its copy exists only as that kind.
 * @returns the copies of private ConfigMaps that remain ConfigMaps, as `NAMESPACE/NAME`
 */
function hideHubCopies(
  { root, report }: Following,
  { from, outputs }: Outcome,
  isPrivate: (name: string) => boolean,
): string[] {
  if (!getField(from.object, "spec", "kubeConfig")) return [];
  const listCopies = (release: unknown) => getItems(release, "spec", "render", "helm", "valuesFrom");
  const copies = listCopies(outputs.find(isRelease));
  const last = listLastReleases(root, from).flatMap(listCopies);
  const namespace = getNamespacedName(from.object).namespace || "default";
  return getItems(from.object, "spec", "valuesFrom").flatMap((original, i) => {
    const [copy, name] = [copies[i], getString(original, "name")];
    if (!copy || original["kind"] !== "ConfigMap") return [];
    const isHidden = isPrivate(`${namespace}/${name}`);
    copy["kind"] = last.find((one) => one["name"] === copy["name"])?.["kind"] ?? (isHidden ? "Secret" : "ConfigMap");
    if (copy["kind"] === "ConfigMap") return isHidden ? [`${root.namespace}/${copy["name"]}`] : [];
    report.secrets.set(getString(copy, "name"), { namespace, name, kind: "ConfigMap" });
    return [];
  });
}

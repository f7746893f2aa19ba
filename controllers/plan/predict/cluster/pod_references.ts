/** Finds the Secrets, ConfigMaps and claims without which a Pod is admitted, but does not start. @module */
import { CONFIG_MAPS, SECRETS } from "../../../../shared/api/mod.ts";
import { getItems } from "../../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { resolveObjectNamespace } from "../../../../shared/cluster/apply/mod.ts";
import { CLAIMS, podReferences } from "../../../../shared/cluster/deletion/mod.ts";
import { unconfined } from "../../../../shared/cluster/target/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { collectionPath, StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../../../shared/status/inventory/mod.ts";
import type { Rollout } from "./cluster_context.ts";
import { isProvided, POD_INPUTS, type PodInput } from "./missing_objects.ts";
import { hasPlaceholder } from "../placeholders/placeholder.ts";
import { findCreator } from "../planned_peers.ts";
import { buildPod, countPods, hasPodTemplate } from "./pods.ts";
import type { CheckedPreview, ReportContext } from "./report_previews.ts";

type Reference = EntryKey & { kind: PodInput };

const ABSENT = "does not exist and is not in the change; correct the name, unless an operator or a hook creates it";

/**
 * Covers the references that the change adds. They come from the manifests that the author may read, and count only after a
 * successful dry run, so that a plan reveals no names from a namespace in which the Release may not run Pods.
 */
export async function checkPodReferences(
  ctx: ReportContext,
  { before }: Rollout,
  previews: readonly CheckedPreview[],
): Promise<CheckedPreview[]> {
  const findBase = createManifestFinder(ctx.reviewed, before ?? ctx.release, { hooks: true });
  const findMerged = createManifestFinder(ctx.shown, ctx.release, { hooks: true });
  const accepted = previews.filter(({ desired, cause, templatePath }) => desired && !cause && !templatePath);
  const results = await mapLimit(accepted, async ({ key }) => {
    const manifest = findMerged(key);
    if (!manifest || countPods(manifest) === 0) return [];
    const found: CheckedPreview[] = [];
    for (const id of listRequired(key, manifest).difference(listRequired(key, findBase(key)))) {
      const kind = POD_INPUTS.find((kind) => id.startsWith(`${kind}/`));
      const reference = kind && { group: "", kind, namespace: key.namespace, name: id.slice(kind.length + 1) };
      if (!reference || findMerged(reference)) continue;
      const problem = await findProblem(ctx, reference);
      if (!problem || await isProvided(ctx, { kind, name: `${key.namespace}/${reference.name}` })) continue;
      const creator = problem === ABSENT && kind !== "PersistentVolumeClaim" && findNearCreator(ctx, reference);
      const state = creator ? `does not exist, unless ${creator.kind} ${creator.metadata.name} creates it` : problem;
      found.push({ key, limitation: `its Pods need ${kind} ${reference.name}, which ${state}` });
    }
    return found;
  });
  return results.flat();
}

/**
 * Returns a custom resource, such as an ExternalSecret, whose operator may create the referenced Secret or ConfigMap.
 * This searches the manifests of the affected Releases, and only in the namespace of the reference.
 */
function findNearCreator({ peers, shown }: ReportContext, { namespace, name }: Reference): Unstructured | undefined {
  const near = peers.listWith(shown).flatMap(({ release, objects = [] }) =>
    objects.filter((object) => resolveObjectNamespace(object, release, { namespaced: true }) === namespace)
  );
  return findCreator(near, name);
}

function listRequired(key: EntryKey, manifest: Unstructured | undefined): Set<string> {
  if (manifest && key.group === "" && key.kind === "Pod") return podReferences(manifest, { isRequired: true });
  if (!manifest || !hasPodTemplate(key)) return new Set();
  // Without a template, only the claims that a StatefulSet creates itself remain.
  const created = podReferences(
    buildPod({ ...manifest, spec: { volumeClaimTemplates: getItems(manifest.spec, "volumeClaimTemplates") } }),
  );
  return podReferences(buildPod(manifest), { isRequired: true }).difference(created);
}

/** Asks for a table row, because even the metadata of a Secret can hold its values, in kubectl's annotation. */
async function findProblem(
  { target, signal }: ReportContext,
  { kind, namespace, name }: Reference,
): Promise<string | undefined> {
  if (hasPlaceholder(name)) return "cannot be looked up, because its name depends on Secret data";
  if (!/^[a-z0-9][a-z0-9.-]*$/.test(name)) return ABSENT;
  const resource = { Secret: SECRETS, ConfigMap: CONFIG_MAPS, PersistentVolumeClaim: CLAIMS }[kind];
  const path = `${collectionPath(resource, namespace)}/${name}?includeObject=None`;
  const accept = "application/json;as=Table;g=meta.k8s.io;v=v1";
  try {
    await unconfined(target).client.raw({ method: "GET", path, accept, signal });
    return undefined;
  } catch (error) {
    if (!(error instanceof StatusError) || ![403, 404].includes(error.code)) throw error;
    return error.code === 404 ? ABSENT : "the Cluster's user may not look up";
  }
}

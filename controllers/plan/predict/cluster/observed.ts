/**
 * Predicts what the tool that deploys an observing Release's objects does. The live objects also differ from the base by
 * that tool's metadata and generated values, so only what the change itself edits counts.
 * @module
 */
import { clusterKey, goesToHub, type Release } from "../../../../shared/api/mod.ts";
import type { Consequence, Gap } from "../../../../shared/api/plan/mod.ts";
import { isReadOnly, TOOL_NAMES } from "../../../../shared/api/state/mod.ts";
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { getField } from "../../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { impersonation, withDigest } from "../../../../shared/cluster/apply/mod.ts";
import {
  dataLossWarning,
  findKeepReason,
  isContainerKind,
  isStorage,
} from "../../../../shared/cluster/deletion/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { isKubeMessage, keyOf, StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { findLive } from "../../../../shared/release/changes/live.ts";
import { predictRestart } from "../../../../shared/release/diff/mod.ts";
import { type ObjectPreview, orUnknown } from "../../../../shared/release/preview/object_preview.ts";
import { selectManagedObjects } from "../../../../shared/render/pipeline/mod.ts";
import { entryId, monitoredEntries } from "../../../../shared/status/inventory/mod.ts";
import type { ClusterContext } from "./cluster_context.ts";
import { locateManifest } from "./creations.ts";

type Objects = readonly Unstructured[];
type RemovalCause = "prune" | "uninstall";

const TOOL = "the tool that deploys it";

/**
 * For each Argo CD or Flux kind, patterns that match the keys of the keep markers that it respects. A keep marker is an
 * annotation or label that prevents deletion, such as `helm.sh/resource-policy`.
 */
const OWN_MARKERS: Record<string, Record<RemovalCause, RegExp>> = {
  Kustomization: { prune: /^kustomize\./, uninstall: /^kustomize\./ },
  HelmRelease: { prune: /^helm\./, uninstall: /^helm\./ },
  Application: { prune: /^argocd\./, uninstall: /^(argocd|helm)\./ },
};

/**
 * Previews the objects that the other tool no longer needs. It sends no dry run, because that tool deletes with its own
 * permissions and protections.
 * @param after unset if the Release is removed
 */
export async function previewObservedRemovals(
  ctx: ClusterContext,
  before: Objects,
  after: Objects | undefined,
): Promise<ObjectPreview[]> {
  const { release, peers, parentChange } = ctx;
  const { tool } = release.spec.convertedFrom ?? {};
  const findKept = createManifestFinder(after ?? [], release, { hooks: true });
  const previews = await mapLimit(selectManagedObjects(before), async (manifest) => {
    const key = await locateManifest(ctx, manifest);
    const isKept = findKept(key) !== undefined;
    if ((isKept && !parentChange) || goesToHub(release, key.group)) return [];
    return await orUnknown(key, async () => {
      const { live } = await findLive(ctx, key) ?? {};
      if (!live) return {};
      const cause = after && !isKept ? "prune" : "uninstall";
      const reason = (isKept ? undefined : explainSetting(release, cause)) ??
        findKeepReason(withOwnMarkers(live, cause, release), cause, release);
      if (reason) return isKept ? {} : { effect: "Keep", reason };
      // If the object moves to another application, Argo CD and Flux do not wait for the new owner. They can delete the
      // object first, so warn about that.
      const successor = peers.findRenderer(key);
      const move = isKept ? parentChange : successor && `it moves to Release ${keyOf(successor)}`;
      const notes = [
        move && `${move}, and ${tool ? TOOL_NAMES[tool] : TOOL} can delete it before it is applied again`,
        (isStorage(live) || isContainerKind(live)) && dataLossWarning(live),
      ];
      return { live, effect: "Delete", note: notes.filter(Boolean).join("; ") || undefined };
    });
  });
  return previews.flat();
}

/**
 * Returns the object without the annotations and labels of other tools, so that only the keep markers of the tool that
 * deploys it count. If that tool is unknown, it may respect any marker, so the object is returned unchanged.
 */
function withOwnMarkers(object: Unstructured, cause: RemovalCause, { spec }: Release): Unstructured {
  const own = OWN_MARKERS[spec.convertedFrom?.kind ?? ""]?.[cause];
  if (!own) return object;
  const select = (all: Record<string, string> | undefined): Record<string, string> =>
    Object.fromEntries(Object.entries(all ?? {}).filter(([key]) => own.test(key)));
  const { metadata } = object;
  return {
    ...object,
    metadata: { ...metadata, annotations: select(metadata.annotations), labels: select(metadata.labels) },
  };
}

function explainSetting({ spec }: Release, cause: RemovalCause): string | undefined {
  if (cause === "prune") return spec.prune ? undefined : "spec.prune is false";
  return spec.deletionPolicy === "Orphan" ? "the deletion policy is Orphan" : undefined;
}

/**
 * Lists the workloads whose Pod template the change edits, also if they have had no dry run.
 * @param merged `candidate` has new generated values, and `shown` has those of `before`
 */
export async function predictObservedRestarts(
  ctx: ClusterContext,
  before: Objects,
  merged: Record<"shown" | "candidate", Objects>,
  previews: readonly ObjectPreview[],
): Promise<Consequence[]> {
  const findBase = createManifestFinder(before, ctx.release);
  const findNext = createManifestFinder(merged.candidate, ctx.release);
  const results = new Map(previews.map((preview) => [entryId(preview.key), preview]));
  const drifted = new Set(
    monitoredEntries(ctx.inventory()).filter(({ drift }) => drift?.state === "Drifted" || drift?.state === "Missing")
      .map(entryId),
  );
  const workloads = selectManagedObjects(merged.shown).filter((object) => getField(object, "spec", "template", "spec"));
  const found = await mapLimit(workloads, async (manifest): Promise<Consequence[]> => {
    const key = await locateManifest(ctx, manifest);
    const [live, desired, next] = [findBase(key), manifest, findNext(key)].map(withoutConfigDigest);
    const result = results.get(entryId(key));
    if (result?.cause || result?.effect || result?.note) return [];
    const edited = predictRestart({ key, live, desired });
    if (edited.length > 0 && !result && drifted.has(entryId(key))) {
      const message =
        "it has already drifted from Git, so it restarts only if the new Pod template differs from the live one";
      return [{ type: "Note", object: key, message }];
    }
    // The cluster may already have the new template, or a rule may ignore the edit.
    if (edited.length > 0) return result?.desired ? predictRestart(result) : edited;
    if (!live || equalJson(getField(desired, "spec", "template"), getField(next, "spec", "template"))) return [];
    const message = `its Pod template has a generated value, so whether it restarts depends on ${TOOL}`;
    return [{ type: "Note", object: key, message }];
  });
  return found.flat();
}

/** Only Convoy writes the annotation of `restartOnConfigChange`. */
export function withoutConfigDigest<T extends Unstructured | undefined>(object: T): T | Unstructured {
  return object && withDigest(object, "");
}

/** Whether Convoy's credentials may not send the dry run. A ServiceAccount that the Release names is the other tool's too. */
export function isDryRunDenied({ release, target }: ClusterContext, { cause }: ObjectPreview): boolean {
  if (!(cause instanceof StatusError) || !isKubeMessage(cause.message, "NeedsRole")) return false;
  const user = target.grant ? undefined : impersonation(release).impersonate?.user;
  return !user || !cause.message.includes(user);
}

/**
 * Returns the report entry that says that the Release's dry runs were denied. On a read-only Cluster, the entry is only
 * a caveat, because the user has chosen to do without dry runs.
 */
export function describeDeniedDryRuns({ release, clusters }: ClusterContext): Gap {
  if (isReadOnly(clusters.get(clusterKey(release)))) {
    return { cause: "Limitation", isCaveat: true, message: "Changes on read-only Clusters had no dry run" };
  }
  return {
    cause: "Limitation",
    message: "its changes had no dry run, because Convoy lacks permission: " +
      "the Cluster's user needs create and patch on its objects",
  };
}

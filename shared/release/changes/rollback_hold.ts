/** Keeps a rollback from deleting what the rolled-back version has not created. @module */
import { SET_REVISION, SET_ROLLBACK } from "../../api/mod.ts";
import { ClusterReader, type Denial, unlessForbidden } from "../../cluster/deletion/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import type { ObjectKey, Resource } from "../../kube/client/mod.ts";
import { entryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";

/** Whether a rollback has selected the Render, and neither the source nor the Release's set has yielded it since. */
export function isRollingBack({ release, status, rendered }: Uses<"release" | "status" | "rendered">): boolean {
  const { [SET_ROLLBACK]: content, [SET_REVISION]: current } = release.metadata.annotations ?? {};
  const isSelected = rendered.digest === undefined || (content !== undefined && content === current);
  return isSelected && status.history?.at(-1)?.action === "Rollback";
}

/**
 * Holds an object that existed before the rolled-back version, which only adopted it or took it over. An automatic
 * rollback also keeps every Secret, because retained data may need its generated values, such as a database password.
 */
export async function checkRollbackHold(
  ctx: Uses<"target" | "signal" | "release" | "client">,
  entry: ManagedEntry,
  { resource, key }: { resource: Resource; key: ObjectKey },
  isRollback: boolean,
): Promise<Denial | undefined> {
  const { target, signal, release } = ctx;
  const { rollback: automatic, startedAt } = release.status?.remediation ?? {};
  const since = automatic ? startedAt : isRollback ? await findFirstRollout(ctx, entry) : undefined;
  if (since === undefined) return undefined;
  const live = await unlessForbidden(new ClusterReader(target, signal).get(resource, key.name, key.namespace));
  if (!live) return undefined;
  if (automatic && resource.group === "" && resource.kind === "Secret") {
    return { kind: "hold", reason: "an automatic rollback deletes no Secrets" };
  }
  return Date.parse(live.metadata.creationTimestamp ?? "") >= Date.parse(since) ? undefined : {
    kind: "hold",
    reason: `it existed before the ${automatic ? "failed rollout" : "version that was rolled back"}`,
  };
}

/** Returns the start of the rollout since which the Release's Renders have contained the object. */
async function findFirstRollout(
  { release, client }: Uses<"release" | "client">,
  entry: ManagedEntry,
): Promise<string | undefined> {
  const history = release.status?.history ?? [];
  let first = history.findLastIndex(({ renderRef }) => renderRef === entry.renderRef);
  for (; first > 0; first--) {
    const objects = await loadStoredObjects(history[first - 1]!.renderRef, release, client) ?? [];
    const { kind, name } = entry;
    const candidates = objects.filter((object) => object.kind === kind && object.metadata.name === name);
    if (!createManifestFinder(candidates, release)(entryKey(entry))) break;
  }
  return history[first]?.startedAt;
}

/** Decides whether a Release of the set can take over the objects of a removed item on its cluster. @module */
import {
  activeRender,
  type GitRepository,
  nextRender,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  SET_REVISION,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import { isCurrent } from "../../../shared/api/state/mod.ts";
import type { Informer, KubeClient } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { entryId, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { ignoreNotFound } from "../../common/mod.ts";
import type { ObservedMember } from "../observe/members.ts";

/**
 * Returns why an uninstall could not hand objects over to the Release, or undefined if it could. That requires the
 * Render of the desired spec and revision, but not its apply, which may itself be waiting for the handover.
 */
export function checkSuccessor(
  { live, content, current, excluded, problem }: ObservedMember,
  repositories: Pick<Informer<GitRepository>, "get">,
): string | undefined {
  if (excluded === "Held") return "is suspended, pinned, scaled down, retired or being deleted";
  if (excluded === "Observing") return "only observes";
  if (excluded) return `cannot be updated (${problem?.reason})`;
  if (!live) return "does not exist yet";
  const { metadata, spec, status } = live;
  const applied = findCondition(status?.conditions, "Applied");
  // `current` is also true for a write that the cache does not show yet.
  if (!current || metadata.annotations?.[SET_REVISION] !== content?.digest) return "has not been updated yet";
  if (!applied || !isCurrent(applied, live)) return "has not been reconciled yet";
  const attempted = status?.attemptedRevision;
  const newest = spec.source.git && repositories.get(sourceObjectKey(live))?.status?.artifact?.revision;
  if (attempted && newest && attempted !== newest) return `has not read ${newest} yet`;
  const isRendered = ["WaitingForDependency", "WaitingForClusterWave"].includes(applied.reason)
    ? attempted !== undefined && (nextRender(status) ?? activeRender(status))?.revision === attempted
    : ["Progressing", "OwnershipConflict"].includes(applied.reason) && activeRender(status) !== undefined;
  return applied.status === "True" || isRendered ? undefined : `reports ${applied.reason}`;
}

/** The result of {@link isFullyClaimed} for a removed Release, and the versions of the successors that it is valid for. */
const claims = new WeakMap<Release, { versions: string; isClaimed: boolean }>();

/** Whether the successors' active Renders contain every object of the Release, so that deleting it deletes no object. */
export async function isFullyClaimed(
  client: KubeClient,
  release: Release,
  successors: readonly Release[],
  signal: AbortSignal,
): Promise<boolean> {
  const versions = successors.map(({ metadata }) => metadata.resourceVersion).join();
  const cached = claims.get(release);
  if (cached?.versions === versions) return cached.isClaimed;
  const read = async ({ metadata: { name, namespace = "" } }: Release) =>
    managedEntries(
      await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, { name, namespace }, { signal })),
    );
  const unclaimed = new Set((await read(release)).map(entryId));
  const hasObjects = unclaimed.size > 0;
  for (const successor of successors) {
    const active = activeRender(successor.status)?.renderRef;
    for (const entry of await read(successor)) if (entry.renderRef === active) unclaimed.delete(entryId(entry));
  }
  const isClaimed = hasObjects && unclaimed.size === 0;
  claims.set(release, { versions, isClaimed });
  return isClaimed;
}

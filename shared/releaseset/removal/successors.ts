/**
 * Decides whether a successor, which is another Release of the set on the same cluster, can take over the objects of a
 * removed item. A successor claims an object if its newest Render contains it.
 * @module
 */
import {
  activeRender,
  type GitRepository,
  nextRender,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  SET_REVISION,
  sourceObjectKey,
} from "../../api/mod.ts";
import { isCurrent } from "../../api/state/mod.ts";
import { ignoreNotFound, type Informer, type KubeClient } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { entryId, entryKey, managedEntries, type ManagedEntry } from "../../status/inventory/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import type { ObservedMember } from "../members/members.ts";
import { carryRevisions } from "../../hub/unaffected/mod.ts";

/**
 * Returns why an uninstall could not hand objects over to the Release, or undefined if it could. That requires the
 * Render of the desired spec and revision, but not its apply, which may itself be waiting for the handover.
 */
export function checkSuccessor(
  { live, content, current, excluded, problem }: ObservedMember,
  repositories: Pick<Informer<GitRepository>, "get">,
): string | undefined {
  if (excluded === "Held") return "is paused, pinned, scaled down, retired or being deleted";
  if (excluded === "Observing") return "only observes";
  if (excluded) return `cannot be updated (${problem?.reason})`;
  if (!live) return "does not exist yet";
  const { metadata, spec, status } = live;
  const applied = findCondition(status?.conditions, "Applied");
  // `current` is also true for a write that the cache does not show yet.
  if (!current || metadata.annotations?.[SET_REVISION] !== content?.digest) return "has not been updated yet";
  if (!applied || !isCurrent(applied, live)) return "has not been reconciled yet";
  const attempted = carryRevisions({ repositories, releases: new Map() }, live).status?.attemptedRevision;
  const newest = spec.source.git && repositories.get(sourceObjectKey(live))?.status?.artifact?.revision;
  if (attempted && newest && attempted !== newest) return `has not read ${newest} yet`;
  return hasRendered(live) ? undefined : `reports ${applied.reason}`;
}

/** Whether the Release has a Render of its current spec that it applies, or will apply without a user's help. */
export function hasRendered(release: Release): boolean {
  const { status } = release;
  const applied = findCondition(status?.conditions, "Applied");
  if (!applied || !isCurrent(applied, release)) return false;
  const attempted = status?.attemptedRevision;
  return applied.status === "True" ||
    (["WaitingForDependency", "WaitingForClusterWave"].includes(applied.reason)
      ? attempted !== undefined && (nextRender(status) ?? activeRender(status))?.revision === attempted
      : ["Progressing", "OwnershipConflict"].includes(applied.reason) && activeRender(status) !== undefined);
}

interface Claims {
  /** The number of the removed Release's objects. */
  total: number;
  /** How many of them no successor takes over. */
  unclaimed: number;
}

/** The claims on a removed Release, and the versions of the successors that they are valid for. */
const cache = new WeakMap<Release, { versions: string; claims: Claims }>();

/** Whether the successors take over every object of the Release, so that deleting it deletes no object. */
export async function isFullyClaimed(...args: Parameters<typeof countClaims>): Promise<boolean> {
  const { total, unclaimed } = await countClaims(...args);
  return total > 0 && unclaimed === 0;
}

/** Compares the objects of a Release with the newest Renders of its successors. */
export async function countClaims(
  client: KubeClient,
  release: Release,
  successors: readonly Release[],
  signal: AbortSignal,
): Promise<Claims> {
  const versions = successors.map(({ metadata }) => metadata.resourceVersion).join();
  const cached = cache.get(release);
  if (cached?.versions === versions) return cached.claims;
  const read = async ({ metadata: { name, namespace = "" } }: Release): Promise<ManagedEntry[]> =>
    managedEntries(
      await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, { name, namespace }, { signal })),
    );
  const entries = await read(release);
  let unclaimed = entries;
  for (const successor of successors) {
    const renderRef = (nextRender(successor.status) ?? activeRender(successor.status))?.renderRef;
    if (unclaimed.length === 0 || !renderRef) continue;
    // The inventory does not list a Render that waits, and lags behind one that has just started.
    const objects = await loadStoredObjects(renderRef, successor, client);
    const find = objects && createManifestFinder(objects, successor);
    const listed = new Set(find ? [] : (await read(successor)).filter((e) => e.renderRef === renderRef).map(entryId));
    unclaimed = unclaimed.filter((entry) => !find?.(entryKey(entry)) && !listed.has(entryId(entry)));
  }
  const claims = { total: entries.length, unclaimed: unclaimed.length };
  cache.set(release, { versions, claims });
  return claims;
}

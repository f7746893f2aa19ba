/**
 * Finds live objects in the watches that the roles of this process share, which saves the read before an apply.
 *
 * The apply carries preconditions in place of that read, because a cached object may be outdated.
 *
 * @module
 */
import { type Target, TargetError, unconfined } from "../../../shared/cluster/target/mod.ts";
import { keyOf, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";

/** This many reads of one kind on one cluster within the window start a watch, which costs a list and memory. */
const BURST_READS = 20;
const BURST_WINDOW_MS = 10_000;

const bursts = new WeakMap<Target, Map<string, { since: number; reads: number }>>();

/**
 * Returns the item's entry in a synced watch, or undefined if this process has no such watch. The object may be outdated,
 * and is missing if it lacks the owner label. It was read with the Cluster's credentials, so it must not be reported.
 */
export function findWatched(target: Target, item: ApplyItem): { object: Unstructured | undefined } | undefined {
  const { resource, namespace } = item;
  if (!resource) return undefined;
  for (const scope of namespace ? [{}, { namespace }] : [{}]) {
    try {
      return { object: unconfined(target).cached(resource, keyOf({ metadata: item }), scope) };
    } catch (error) {
      if (!(error instanceof TargetError)) throw error;
    }
  }
  return undefined;
}

/**
 * Whether the live object may belong to a Release. It returns false if a watch shows that the object is missing or has
 * no owner label. Without a watch, it returns true.
 */
export function mayHaveOwner(target: Target, item: ApplyItem): boolean {
  const watched = findWatched(target, item);
  return !watched || watched.object !== undefined;
}

/**
 * Counts a read of an object whose kind this process does not watch, as when the observer runs in another process.
 * After a burst of such reads, starts a watch to save further ones. The watch keeps no handler, so it stops after the
 * target's idle time.
 */
export function watchAfterBurst(target: Target, { resource }: ApplyItem, now: number): void {
  if (!resource) return;
  const shared = unconfined(target);
  const byKind = bursts.getOrInsertComputed(shared, () => new Map());
  const id = `${resource.group}/${resource.version}/${resource.plural}`;
  let burst = byKind.get(id);
  if (!burst || now - burst.since > BURST_WINDOW_MS) byKind.set(id, burst = { since: now, reads: 0 });
  if (++burst.reads === BURST_READS) shared.watch(resource, { onChange() {}, onDelete() {} })();
}

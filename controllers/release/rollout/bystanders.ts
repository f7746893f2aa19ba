/** Finds the objects in the hub whose health a parent does not wait for, because the change leaves them as they are. @module */
import { goesToHub, GROUP } from "../../../shared/api/mod.ts";
import type { ChangedObject } from "../../../shared/relations/mod.ts";
import { entryId, type EntryKey, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";

/** Whether the health of an object is irrelevant. */
export type IsBystander = (key: EntryKey) => boolean;

type Context = Uses<"release" | "status">;

/** For the result of the last rollout. */
export function findRolloutBystanders(ctx: Context): IsBystander {
  return toPredicate(ctx, ctx.status.history?.at(-1)?.changes);
}

/** For a prune, which waits for what the same commits add or edit. A child may use the parent's objects on a cluster. */
export function findPruneBystanders(ctx: Context, stale: readonly ManagedEntry[]): IsBystander {
  const { release, status: { history = [] } } = ctx;
  const related: ChangedObject[] = [];
  for (const entry of stale) {
    const isRemoval = ({ object }: ChangedObject): boolean => object === entryId(entry);
    const { changes } = history.findLast((one) => one.changes?.some(isRemoval) ?? true) ?? { changes: [] };
    if (!changes || !goesToHub(release, entry.group)) return () => false;
    const { commits = [] } = changes.find(isRemoval) ?? {};
    related.push(
      ...changes.filter((one) => commits.length === 0 || one.commits.some((hash) => commits.includes(hash))),
    );
  }
  return toPredicate(ctx, related);
}

/** A mutation can change any object. */
function toPredicate({ release }: Context, changes: readonly ChangedObject[] | undefined): IsBystander {
  const ids = new Set(changes?.map(({ object }) => object));
  const isKnown = changes !== undefined && !release.spec.mutations?.length;
  return (key) => isKnown && key.group === GROUP && !ids.has(entryId(key));
}

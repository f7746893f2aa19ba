/**
 * After Convoy's own data is restored from a backup, finds the live objects that have a Release's owner label but are
 * missing from its inventory. All Releases of a cluster share one search of all kinds. Each Release then lists only the
 * kinds in which that search found its label. Reusing the search is safe, because a restored Release applies nothing
 * before this check, and so cannot have added objects of another kind.
 * @module
 */
import { getRestoreState } from "../../../shared/api/mod.ts";
import { OWNER_LABEL } from "../../../shared/cluster/apply/mod.ts";
import { type GroupKind, type Target, unconfined } from "../../../shared/cluster/target/mod.ts";
import { listLabeled } from "../../../shared/hub/mod.ts";
import { findUntracked, type Recovery } from "../../../shared/release/changes/untracked.ts";
import type { Uses } from "../context.ts";

const MAX_AGE_MS = 60_000;

/** For each kind that could be listed, the UIDs of the Releases that have objects of it. */
type Owners = Map<string, Set<string | undefined>>;

interface Search {
  /**
   * Identifies the latest restore of Convoy's data and of the cluster, so that restoring either starts a new search.
   */
  basis: string;
  expiresAt: number;
  owners: Promise<Owners>;
}

const searches = new WeakMap<Target, Search>();

type Context = Uses<"release" | "target" | "signal" | "inventory" | "clock">;

/**
 * Finds the live objects that have the Release's owner label but are missing from its inventory. All Releases of a
 * cluster share one search for the kinds to list, so call this only if the Release has applied nothing since the
 * restore.
 */
export async function findUntrackedAfterRestore(ctx: Context): Promise<Recovery> {
  const { metadata, spec } = ctx.release;
  // A Release with `spec.hub` also has objects in Convoy's own API server, which the shared search does not cover.
  if (spec.hub) return await findUntracked(ctx);
  const owners = await joinSearch(ctx);
  return await findUntracked(ctx, (kind) => owners.get(formatKind(kind))?.has(metadata.uid) ?? true);
}

function joinSearch({ release, target: confined, clock, signal }: Context): Promise<Owners> {
  const target = unconfined(confined);
  const basis = `${getRestoreState(release)?.revision} ${target.epoch}`;
  const known = searches.get(target);
  if (known?.basis === basis && known.expiresAt > clock.monotonic()) return known.owners;
  const search: Search = { basis, expiresAt: Infinity, owners: listOwners(target, signal) };
  search.owners.then(() => search.expiresAt = clock.monotonic() + MAX_AGE_MS, () => search.expiresAt = -Infinity);
  searches.set(target, search);
  return search.owners;
}

async function listOwners(target: Target, signal: AbortSignal): Promise<Owners> {
  const { objects, listed } = await listLabeled(target, { labelSelector: OWNER_LABEL, signal });
  const owners: Owners = new Map(listed.map((kind) => [formatKind(kind), new Set()]));
  for (const { resource, object } of objects) {
    owners.get(formatKind(resource))?.add(object.metadata.labels?.[OWNER_LABEL]);
  }
  return owners;
}

function formatKind({ group, kind }: GroupKind): string {
  return `${group}/${kind}`;
}

/** Keeps a commit from uninstalling a child before the Releases that may take over its objects have their specs. @module */
import { isReachedBySet } from "../../api/state/mod.ts";
import {
  activeRender,
  getPullRequestRef,
  GROUP,
  isHubOnly,
  type Release,
  RELEASES,
  type ReleaseSet,
} from "../../api/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ignoreNotFound, keyOf } from "../../kube/client/mod.ts";
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import { isDeletedOrRetired, isOrphaned } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { ChangeSet } from "./change_set.ts";
import { listFutureSiblings, listTemplates } from "./future_siblings.ts";
import { loadSetPreview } from "./handover.ts";

type Context = Uses<"release" | "peers" | "client">;

/**
 * Returns the parents and the sets that may still give the objects of a child to another Release, as `KIND KEY`.
 * Its uninstall hands over only what a peer has rendered.
 * @param isExcluded omits a set
 */
export async function listPendingSuccessors(
  ctx: Context,
  isExcluded?: (set: ReleaseSet) => boolean,
): Promise<string[]> {
  const { release, peers, peers: { sets }, client } = ctx;
  const own = sets?.findSet(release);
  if (!getOwner(own ?? release) || !mayHandOver(release)) return [];
  const names = (await listFutureSiblings(ctx)).map(({ parent }) => `Release ${parent}`);
  const isRelevant = (set: ReleaseSet): boolean =>
    set !== own && !isExcluded?.(set) && !set.spec.items?.pullRequests &&
    listTemplates(set, release).some((one) => peers.sourceOverlap(release, one));
  for (const { set, name = "" } of await sets?.listFutureReleases(release, peers.listAll(release), isRelevant) ?? []) {
    if (!await loadSetPreview(client, set, name)) names.push(`ReleaseSet ${keyOf(set)}`);
  }
  for (const { release: other } of peers.list(release)) {
    const set = sets?.findSet(other);
    const isBehind = set && isReachedBySet(other) && isRelevant(set) &&
      await sets!.describeBehind(other, release, true);
    if (isBehind && !await loadSetPreview(client, set, other)) names.push(`ReleaseSet ${keyOf(set)}`);
  }
  return [...new Set(names)];
}

/** A parent waits for the deletions that it starts, and the parent of a successor may be waiting for that parent. */
export async function waitForPendingSuccessors(ctx: Context, stale: readonly ManagedEntry[]): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  if (!ctx.release.spec.hub) return changes;
  const key = keyOf(ctx.release);
  // `waitForUnfinishedSets` decides about the sets of the parent and of its children.
  const isOwn = (set: ReleaseSet): boolean => {
    const { release: owner = "" } = getOwner(set) ?? {};
    const parent = ctx.peers.hub.releases.get(owner);
    return owner === key || (parent !== undefined && getOwner(parent)?.release === key);
  };
  for (const entry of stale.filter(({ group, kind }) => group === GROUP && kind === "Release")) {
    const child = await ignoreNotFound(ctx.client.get<Release>(RELEASES, entry));
    if (!child || !activeRender(child.status) || isOrphaned(child) || isDeletedOrRetired(child)) continue;
    const names = await listPendingSuccessors({ ...ctx, release: child }, isOwn);
    const other = names.find((name) => name !== `Release ${key}`);
    if (!other) continue;
    const message = `waits for ${other} to apply a Release that may take over its objects`;
    changes.set(entry, { action: "Wait", reason: "MayBeClaimed", message });
  }
  return changes;
}

function mayHandOver(release: Release): boolean {
  return release.spec.pruneHandover === "Wait" && !isHubOnly(release) && !getPullRequestRef(release);
}

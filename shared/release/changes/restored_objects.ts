/** Keeps a removed object if a later commit, such as the revert of a move, gives it back to its Release. @module */
import { getOwner } from "../../cluster/target/mod.ts";
import { activeRender, GROUP, isHubOnly, type Release } from "../../api/mod.ts";
import { formatApplication, loadSetPreview } from "../../relations/mod.ts";
import { Blocked, FAST_POLL_MS, isDeletedOrRetired } from "../common/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import { isSameRevision } from "../../hub/source_use/mod.ts";
import { keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { entryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { type ChangeSet, toDoubt } from "./change_set.ts";

export type OwnRenderInputs = Uses<"release" | "peers" | "client" | "rendered"> & {
  /** Without it, as in a preview, only objects that are already held are checked. */
  renderSetRevision?: (id: string) => Promise<readonly Unstructured[] | undefined>;
};

/** Call it after the peers were read. They can get that commit long before this Release does. */
export async function waitForOwnRender(ctx: OwnRenderInputs, stale: readonly ManagedEntry[]): Promise<ChangeSet> {
  const { release, peers, rendered } = ctx;
  const { unpruned, renderRef } = release.status ?? {};
  const wasHeld = unpruned !== undefined && renderRef === rendered.renderRef;
  if (!wasHeld && !ctx.renderSetRevision) return new Map();
  if (release.spec.pruneHandover !== "Wait" || rendered.digest === undefined) return new Map();
  // No commit moves the objects of a chart from a registry.
  if (release.spec.source.chart || peers.isLeftFixed(release)) return new Map();
  const head = peers.findHead(release);
  if (!head || isSameRevision(rendered, head) || peers.sets?.isForced(release)) return new Map();
  const objects = await loadLaterObjects(ctx, head.revision);
  const find = objects && createManifestFinder(objects, release);
  const message = `waits for the rollout of ${head.revision}, which ${
    find ? "contains" : "has not been rendered and may contain"
  } it again`;
  const restored = stale.filter((entry) => !find || find(entryKey(entry)));
  return new Map(
    restored.map((
      entry,
    ) => [entry, toDoubt(release, formatApplication(peers.sets?.findSet(release) ?? release), message)]),
  );
}

/** Returns the objects of the newest revision, none if it does not change the Release, or undefined if they are unknown. */
async function loadLaterObjects(
  { release, peers: { sets }, client, renderSetRevision }: OwnRenderInputs,
  revision: string | undefined,
): Promise<readonly Unstructured[] | undefined> {
  const set = sets?.findSet(release);
  if (!set || set.spec.strategy.commits === "Follow") {
    const { next } = release.status ?? {};
    return next && next.revision === revision ? await loadStoredObjects(next.renderRef, release, client) : undefined;
  }
  if (!await sets!.describeBehind(release, release, true)) return [];
  if (!sets!.hasReadSource(set, release)) return undefined;
  return (await loadSetPreview(client, set, release))?.objects ?? await renderSetRevision?.(set.status!.revision!);
}

/**
 * A nested parent is deleted before its children can show what they take over, because they read no commit until then. If
 * its removal is reverted, its objects stay for the Release that replaces it. Returns the parent that creates that one.
 */
export async function findRestoringParent(
  { release, peers, client }: Uses<"release" | "peers" | "client">,
): Promise<Release | Blocked | undefined> {
  const { spec, metadata: { namespace = "", name, deletionTimestamp } } = release;
  if (!spec.hub || isHubOnly(release) || !deletionTimestamp || spec.pruneHandover !== "Wait") return undefined;
  const parent = await peers.readRelease(getOwner(release)?.release);
  if (!parent?.status || isDeletedOrRetired(parent)) return undefined;
  const isIn = async (render: { renderRef: string } | undefined): Promise<boolean> => {
    const objects = render && await loadStoredObjects(render.renderRef, parent, client);
    const manifest = createManifestFinder(objects ?? [], parent)({ group: GROUP, kind: "Release", namespace, name });
    return (manifest?.spec as Partial<Release["spec"]> | undefined)?.cluster?.name === spec.cluster.name;
  };
  const { history = [], sourceRender, pin } = parent.status;
  const atDeletion = history.findLast(({ startedAt }) => Date.parse(startedAt) <= Date.parse(deletionTimestamp));
  // A user has deleted it, and not a commit.
  if (await isIn(atDeletion)) return undefined;
  if (!pin && peers.hasUnrenderedRevision(parent)) {
    const message = `Release ${keyOf(parent)} has not rendered the newest commit, which may restore this Release`;
    return new Blocked("Deleting", message, FAST_POLL_MS);
  }
  return await isIn(pin ? activeRender(parent.status) : sourceRender) ? parent : undefined;
}

/** Finds the objects that a pending Render takes from another Release, or leaves to one. It reads only the hub. @module */
import {
  activeRender,
  clusterKey,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { readAwaitedRevision, type SetPreview } from "../../../shared/api/preview/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { resolveObjectNamespace } from "../../../shared/cluster/apply/mod.ts";
import type { ObjectChange, ObjectNote } from "../../../shared/cluster/diff/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../../shared/hub/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { getFollowed } from "../../../shared/releaseset/order/mod.ts";
import { createMask, isHook, tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import {
  entryId,
  type EntryKey,
  entryKey,
  managedEntries,
  type ManagedEntry,
} from "../../../shared/status/inventory/mod.ts";
import type { ComparedRenders, Takeover } from "../../../shared/release/diff/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { isDeletedOrRetired } from "../../../shared/release/common/mod.ts";

export interface MoveContext {
  client: KubeClient;
  release: Release;
  content: ComparedRenders;
  /** Whether the user may read the diffs of another Release. */
  mayDiff(peer: Release): Promise<boolean>;
}

export interface Move {
  note: ObjectNote;
  takeover?: Takeover;
}

export async function findMoves(ctx: MoveContext): Promise<Move[]> {
  const { client, release, content } = ctx;
  const candidates = content.changes.filter(({ from, to }) => !(from && to) && !isHook((from ?? to)!));
  if (candidates.length === 0) return [];
  const { namespace = "", name } = release.metadata;
  const fieldSelector = `spec.cluster.name=${release.spec.cluster.name}`;
  const { items } = await client.list<Release>(RELEASES, { namespace, fieldSelector });
  const peers = items.filter((peer) =>
    peer.metadata.name !== name && clusterKey(peer) === clusterKey(release) && !peer.spec.observeOnly
  );
  const added = candidates.filter(({ to }) => to);
  const removed = release.spec.pruneHandover === "Wait" ? candidates.filter(({ from }) => from) : [];
  const taken = await mapLimit(peers, (peer) => findTaken(ctx, peer, added));
  const given = await mapLimit(peers, (peer) => findGiven(ctx, peer, removed));
  return [...taken, ...given].flat();
}

async function findTaken(ctx: MoveContext, peer: Release, added: readonly ObjectChange[]): Promise<Move[]> {
  const { client, release } = ctx;
  if (added.length === 0) return [];
  const inventory = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, peer.metadata));
  const entries = new Map(managedEntries(inventory).map((entry) => [entryId(entry), entry]));
  const moves: Move[] = [];
  for (const change of added) {
    // The inventory has no namespace for a cluster-scoped object.
    const entry = entries.get(entryId(locate(change, release))) ?? entries.get(entryId({ ...change, namespace: "" }));
    if (!entry) continue;
    const object = entryKey(change);
    const giver = peer.metadata.name;
    const condition = entry.stale ? "" : ", provided that it leaves that Release";
    moves.push({
      note: { ...object, message: `is taken over from Release ${giver}${condition}` },
      takeover: { object, giver, ...await compareWithGiver(ctx, peer, entry, change) },
    });
  }
  return moves;
}

/** Each side gets the mask of its own Release. A user who may not see the old side gets the whole new manifest. */
async function compareWithGiver(
  { client, release, content, mayDiff }: MoveContext,
  giver: Release,
  entry: ManagedEntry,
  addition: ObjectChange,
): Promise<Pick<Takeover, "manifest" | "changes">> {
  // Even whether the manifests are equal would confirm a guess of a value.
  if (!await mayDiff(giver)) return { manifest: undefined, changes: [addition] };
  const render = await tryGetRender(client, giver.metadata, entry.renderRef);
  const manifest = render && createManifestFinder(render.objects, giver)(entry);
  const desired = createManifestFinder(content.to.objects, release)(entry);
  if (!manifest || !desired) return { manifest, changes: [addition] };
  if (equalJson(manifest, desired)) return { manifest, changes: [] };
  const renders = [render, content.from, content.to];
  const objects = renders.flatMap(({ objects }) => objects);
  const from = createMask(giver, renders).forObjects(objects)(manifest, desired, "before");
  const to = createMask(release, renders).forObjects(objects)(desired, manifest, "after");
  return { manifest, changes: [{ ...addition, from, to }] };
}

async function findGiven(
  { client, release }: MoveContext,
  peer: Release,
  removed: readonly ObjectChange[],
): Promise<Move[]> {
  if (removed.length === 0 || isDeletedOrRetired(peer)) return [];
  const pending = readPending(peer);
  // Pruning waits for a pending Render only if it comes from the same source.
  const isAwaited = pending?.revision !== undefined &&
    (pending.revision === readPending(release)?.revision || await followSameRepository(client, release, peer));
  const renderRef = (isAwaited ? pending : activeRender(peer.status))?.renderRef;
  const objects = renderRef ? await loadStoredObjects(renderRef, peer, client) : undefined;
  const find = createManifestFinder(objects ?? [], peer);
  const message = `will not be deleted: it is handed over to Release ${peer.metadata.name}`;
  return removed.filter((change) => find(locate(change, release)))
    .map((change) => ({ note: { ...entryKey(change), effect: "Keep", message } }));
}

async function followSameRepository(client: KubeClient, ...releases: [Release, Release]): Promise<boolean> {
  if (!releases.every(({ spec }) => spec.source.git)) return false;
  const [own, other] = await mapLimit(releases, async (release) => {
    const repository = await ignoreNotFound(client.get<GitRepository>(GIT_REPOSITORIES, getSourceRef(release)));
    return keyOf({ metadata: getFollowed({ repositories: { get: () => repository } }, release) });
  });
  return own === other;
}

function readPending(release: Release): Pick<SetPreview, "renderRef" | "revision"> | undefined {
  return release.status?.next ?? readAwaitedRevision(release)?.preview;
}

function locate(change: ObjectChange, release: Release): EntryKey {
  const namespace = resolveObjectNamespace((change.to ?? change.from)!, release, { namespaced: true });
  return { ...entryKey(change), namespace };
}

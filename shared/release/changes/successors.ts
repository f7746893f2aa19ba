/**
 * Decides what an uninstall waits for, because it hands over only what another Release has rendered. The gates of the
 * uninstall, the prune of a parent and the deletions of a set all execute this decision.
 * @module
 */
import { isStaleChild } from "../peers/peers.ts";
import {
  activeRender,
  getPullRequestRef,
  goesToHub,
  GROUP,
  type Release,
  RELEASES,
  type ReleaseSet,
  SET_ROLLOUT,
} from "../../api/mod.ts";
import { isContainerKind } from "../../cluster/deletion/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { createManifestFinder } from "../../hub/mod.ts";
import { ignoreNotFound, keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { entryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import { isDeletedOrRetired, isOrphaned } from "../common/mod.ts";
import { readPeersOf } from "../peers/stored_peers.ts";
import type { ChangeSet } from "./change_set.ts";
import {
  describeDelay,
  type HandoverInputs,
  listClaims,
  loadSetPreview,
  type PeerClaims,
  qualifyEstimate,
} from "./handover.ts";

type Context = Omit<HandoverInputs, "rendered">;

export interface SuccessorWait {
  /** Whether it is expected to end within moments. */
  isBrief: boolean;
  message: string;
}

/** @param removed the keys of other Releases that are about to be uninstalled */
export async function findSuccessorWait(
  base: Context,
  all: readonly ManagedEntry[],
  removed: ReadonlySet<string> = new Set(),
): Promise<SuccessorWait | undefined> {
  const ctx = { ...base, release: withoutPosition(base.release) };
  const { release, peers } = ctx;
  if (release.spec.pruneHandover !== "Wait") return undefined;
  const entries = all.filter(({ group }) => !goesToHub(release, group));
  const set = await findContinuingSet(ctx, entries);
  if (set) return { isBrief: false, message: `ReleaseSet ${set.metadata.name} is going to take over its objects` };
  if (entries.length === 0 || getPullRequestRef(release)) return undefined;
  // Only a commit can both move objects and cause an uninstall.
  const own = peers.sets?.findSet(release);
  const parent = await peers.readRelease(getOwner(own ?? release)?.release);
  if (!parent && !own?.spec.items?.git) return undefined;
  return findPendingFetch(ctx, parent) ?? await findPendingClaim(ctx, entries, removed);
}

/** A removed Release of a set stays at its old revision, but the other sets must be compared with the newest one. */
function withoutPosition(release: Release): Release {
  const { [SET_ROLLOUT]: _, ...annotations } = release.metadata.annotations ?? {};
  return { ...release, metadata: { ...release.metadata, annotations } };
}

/** Returns a set of any source that is known to continue the application. */
async function findContinuingSet(
  { release, peers, peers: { sets }, client }: Context,
  entries: readonly ManagedEntry[],
): Promise<ReleaseSet | undefined> {
  if (!sets) return undefined;
  const isOther = (set: ReleaseSet): boolean => set !== sets.findSet(release) && !set.spec.items?.pullRequests;
  const future = await sets.listFutureReleases(release, peers.listAll(release), isOther);
  const candidates = [
    ...future.map(({ set, name = "", spec }) => ({ set, member: name, spec })),
    ...peers.list(release).map(({ release: member }) => ({ set: sets.findSet(member), member, spec: undefined })),
  ];
  for (const { set, member, spec } of candidates) {
    if (!set || !isOther(set)) continue;
    const preview = await loadSetPreview(client, set, member);
    if (preview) {
      const objects = preview.objects.filter((object) => !isContainerKind(object));
      if (entries.map(entryKey).some(createManifestFinder(objects, preview.release))) return set;
    } else if (spec && identifyApplication(spec) === identifyApplication(release.spec)) return set;
  }
  return undefined;
}

function identifyApplication({ source: { git, chart, oci }, render }: Release["spec"]): string {
  return [git?.path, chart?.name, oci?.repository, render?.targetNamespace].join();
}

/** With two GitRepositories, the parent and the peers of its child get a commit, or its revert, at different times. */
function findPendingFetch({ release, peers }: Context, parent: Release | undefined): SuccessorWait | undefined {
  if (!parent) return undefined;
  const repository = peers.findUnfetched(release, parent) ?? peers.findUnfetched(parent, release);
  if (!repository || !peers.list(release).some((peer) => peers.sourceOverlap(release, peer.release))) return undefined;
  const { namespace, name } = repository.metadata;
  const message = `GitRepository ${name} has not fetched the newest commit, which may move its objects ` +
    `("convoy sync gitrepo/${name} -n ${namespace}" fetches it now)`;
  return { isBrief: false, message };
}

/** Asks what a prune of all objects at the newest revision would wait for. */
async function findPendingClaim(
  ctx: Context,
  entries: readonly ManagedEntry[],
  removed: ReadonlySet<string>,
): Promise<SuccessorWait | undefined> {
  const { release, peers } = ctx;
  const { digest, revision = "" } = peers.findHead(release) ?? {};
  if (digest === undefined) return undefined;
  const own = peers.sets?.findSet(release);
  const waits: SuccessorWait[] = [];
  for (const claim of await listClaims({ ...ctx, rendered: { digest, revision } }, entries)) {
    const { name, release: other, set, behind, next } = claim;
    const isUnknown = behind || (next && !next.isCertain && next.ids.size > 0);
    // A set orders the removal of its own Releases.
    if (!isUnknown || (set && (set === own || set.spec.items?.pullRequests))) continue;
    if (await awaitsRemoval(ctx, claim, removed)) continue;
    if (other) peers.onAwaited(name);
    waits.push(toWait(ctx, claim));
  }
  return waits.find(({ isBrief }) => isBrief) ?? waits[0];
}

function toWait(ctx: Context, { name, release, behind = false, next }: PeerClaims): SuccessorWait {
  const { title, cause } = describeDelay(name, next?.reason ?? "NotReadYet");
  const { reason = "Progressing" } = findCondition(release?.status?.conditions, "Applied") ?? {};
  return {
    isBrief: behind && (reason === "Applied" || reason === "Progressing"),
    message: qualifyEstimate(ctx, `${title} may take over its objects (${cause})`),
  };
}

/** Whether the claimant or one of its ancestors is about to be deleted. It reads no commit before that. */
async function awaitsRemoval(
  { peers }: Context,
  { name, release, set }: PeerClaims,
  removed: ReadonlySet<string>,
): Promise<boolean> {
  if (release && set?.spec.onUnmatch === "Delete" && await peers.sets!.isUnmatched(release)) return true;
  const lineage = new Set([set ? getOwner(set)?.release : name]);
  for (const key of lineage) {
    const child = await peers.readRelease(key);
    if (!child || isDeletedOrRetired(child)) break;
    const parent = getOwner(child)?.release;
    if (removed.has(key!) || isStaleChild(await peers.readEntries(parent), child)) return true;
    lineage.add(parent);
  }
  return false;
}

function isChild({ group, kind }: ManagedEntry): boolean {
  return group === GROUP && kind === "Release";
}

/** Yields the removed children that have an application to uninstall, each with its own peers and objects. */
export async function* listRemovedChildren(
  ctx: Context,
  stale: readonly ManagedEntry[],
): AsyncGenerator<{ entry: ManagedEntry; child: Context; objects: ManagedEntry[] }> {
  for (const entry of ctx.release.spec.hub ? stale.filter(isChild) : []) {
    const release = await ignoreNotFound(ctx.client.get<Release>(RELEASES, entry));
    if (!release || !activeRender(release.status) || isOrphaned(release) || isDeletedOrRetired(release)) continue;
    const peers = await readPeersOf(ctx, release);
    yield { entry, child: { ...ctx, release, peers }, objects: await peers.readEntries(keyOf(release)) };
  }
}

/** The parent waits before it deletes a child, because a revert cannot undo a deletion that waits at its gate. */
export async function waitForSuccessorsOfChildren(ctx: Context, stale: readonly ManagedEntry[]): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  const removed = new Set(stale.filter(isChild).map((metadata) => keyOf({ metadata })));
  for await (const { entry, child, objects } of listRemovedChildren(ctx, stale)) {
    const wait = await findSuccessorWait(child, objects, removed);
    if (!wait) continue;
    const message = `waits because ${describeSuccessorWait(wait)}`;
    changes.set(entry, { action: "Wait", reason: wait.isBrief ? "NotReadYet" : "MayBeClaimed", message });
  }
  return changes;
}

export function describeSuccessorWait({ isBrief, message }: SuccessorWait): string {
  if (isBrief) return message;
  return `${message}. Let it continue, or set spec.pruneHandover: None on the waiting Release to uninstall the ` +
    "application, which can destroy its data";
}

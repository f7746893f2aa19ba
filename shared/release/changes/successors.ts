/**
 * Decides what an uninstall waits for, because it hands over only what another Release has rendered. The gates of the
 * uninstall, the prune of a parent and the deletions of a set all execute this decision.
 * @module
 */
import type { HistoryEntry } from "../../api/history/mod.ts";
import { getDefaultNamespace } from "../../cluster/apply/mod.ts";
import {
  type Application,
  type ChangedObject,
  type Claim,
  findClaims,
  formatApplication,
  getChildId,
  isSet,
  loadSetPreview,
  type NeighborContent,
  toRenderedContent,
} from "../../relations/mod.ts";
import { isStaleChild } from "../peers/peers.ts";
import {
  activeRender,
  getPullRequestRef,
  goesToHub,
  GROUP,
  isOrphaned,
  type Release,
  RELEASES,
  type ReleaseSet,
  SET_ROLLOUT,
} from "../../api/mod.ts";
import { isContainerKind } from "../../cluster/deletion/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { ignoreNotFound, keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { entryId, type ManagedEntry } from "../../status/inventory/mod.ts";
import { isDeletedOrRetired } from "../common/mod.ts";
import { readPeersOf } from "../peers/stored_peers.ts";
import type { ChangeSet } from "./change_set.ts";
import { listTemplates } from "./future_siblings.ts";
import { describeSign } from "./handover.ts";
import { describeDelay, isBeingRemoved, listLaterReceivers, type Receiver } from "./receivers.ts";
import type { HandoverInputs, Removal } from "./unrendered.ts";
import { waitForObservers } from "./observers.ts";
import { isAboutToShow } from "./pending_previews.ts";

type Context = Omit<HandoverInputs, "rendered">;

export interface SuccessorWait {
  /** Whether it is expected to end within moments. */
  isBrief: boolean;
  /** Whether the wait ends without action from a user. Unlike `isBrief`, this does not mean that it ends soon. */
  endsByItself?: boolean;
  message: string;
  /** The application that it waits for. */
  heldBy?: string;
  /**
   * Whether a wait that is not `isBrief` would also hold up other Releases. They already render some of the objects,
   * and could take those over now.
   */
  holdsHandover?: boolean;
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
  if (entries.length === 0) return undefined;
  const observers = await waitForObservers(ctx, entries, "uninstall");
  for (const change of observers.values()) {
    if (change.action === "Wait") {
      return { isBrief: change.reason === "NotReadYet", message: `each object ${change.message}` };
    }
  }
  // Only a commit can both move objects and cause an uninstall.
  const own = peers.sets?.findSet(release);
  const parent = await peers.readRelease(getOwner(own ?? release)?.release);
  const isRecreated = own && !own.metadata.deletionTimestamp && release.metadata.deletionTimestamp &&
    await peers.sets!.findNewestSpec(release);
  const isFromCommit = !isRecreated && !getPullRequestRef(release) && Boolean(parent || own?.spec.items?.git);
  const receivers = [
    ...await listSetReceivers(ctx, parent),
    ...isFromCommit ? await listUnrendered(ctx, entries, removed) : [],
  ];
  // Skip an object if another Release already deploys manifests that include it. That Release takes the object over,
  // even if further Releases may render it later. Releases that are being uninstalled too do not count.
  const owners = peers.list(release).filter((peer) => !removed.has(keyOf(peer.release)));
  const open = entries.filter((entry) => !owners.some(({ has }) => has(entryId(entry))));
  const waits = [...findClaims(receivers, open, "uninstall").values()].flatMap((claim) =>
    claim.state === "Unclaimed" ? [] : toWait(ctx, claim)
  );
  const wait = (isFromCommit && findPendingFetch(ctx, parent)) || (waits.find(({ isBrief }) => isBrief) ?? waits[0]);
  return wait && { ...wait, holdsHandover: !wait.isBrief && open.length < entries.length };
}

/** A removed or planned Release of a set is at an old revision, but the other sets must be compared with the newest one. */
export function withoutPosition(release: Release): Release {
  const { [SET_ROLLOUT]: _, ...annotations } = release.metadata.annotations ?? {};
  return { ...release, metadata: { ...release.metadata, annotations } };
}

/** Returns what the other sets of any source have yet to deploy to the cluster. An uninstall cannot hand objects over to that. */
async function listSetReceivers(
  { release, peers, peers: { sets }, client }: Context,
  parent: Release | undefined,
): Promise<Receiver[]> {
  if (!sets) return [];
  const isOther = (set: ReleaseSet): boolean => set !== sets.findSet(release) && !set.spec.items?.pullRequests;
  const future = await sets.listFutureReleases(release, peers.listAll(release), isOther);
  const candidates = [
    ...future.map(({ set, name = "", spec }) => ({ set, member: name, spec })),
    ...peers.list(release).map(({ release: member }) => ({ set: sets.findSet(member), member, spec: undefined })),
  ];
  const receivers: Receiver[] = [];
  for (const { set, member, spec } of candidates) {
    if (!set || !isOther(set) || await isBeingRemoved(peers, set)) continue;
    const add = (content: NeighborContent): unknown =>
      receivers.push({
        name: keyOf(set),
        application: set,
        reason: "NotCreated",
        content,
        ...typeof member !== "string" && { member },
      });
    const preview = await loadSetPreview(client, set, member);
    if (preview) {
      add(toRenderedContent(preview.objects.filter((object) => !isContainerKind(object)), preview.release));
      continue;
    }
    // The commit that removes a child can also change a set whose files are elsewhere, such as in a chart.
    const mayBeEdited = parent !== undefined && getOwner(set) !== undefined && !sets.sharesSource(set, release) &&
      (typeof member === "string" || await sets.describeBehind(member, release, true) !== undefined);
    const templates = mayBeEdited ? spec ? [{ ...release, spec }] : listTemplates(set, release) : [];
    add({
      type: "Unrendered",
      text: "",
      hasTemplates: mayBeEdited,
      namespaces: new Set(templates.map((one) => getDefaultNamespace(one, ""))),
      isChangedTogether: mayBeEdited && mayShareRollout(parent, release, set),
      isSameApplication: spec !== undefined && identifyApplication(spec) === identifyApplication(release.spec),
    });
  }
  return receivers;
}

/** Whether the parent's rollout that has removed the child may have changed the set too. */
function mayShareRollout({ status }: Release, child: Release, set: ReleaseSet): boolean {
  const find = ({ changes }: HistoryEntry, one: Application): ChangedObject | undefined =>
    changes?.find(({ object }) => object === getChildId(one));
  const rollout = status?.history?.findLast((entry) => find(entry, child));
  return !rollout || !find(rollout, child)!.removed || find(rollout, set) !== undefined;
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

/** Returns the neighbors without a Render of the newest revision. The others can get their objects. */
async function listUnrendered(
  ctx: Context,
  entries: readonly ManagedEntry[],
  removed: ReadonlySet<string>,
): Promise<Receiver[]> {
  const { release, peers } = ctx;
  const { digest, revision = "" } = peers.findHead(release) ?? {};
  if (digest === undefined) return [];
  const removal: Removal = { ...ctx, rendered: { digest, revision }, entries, cause: "uninstall" };
  const receivers: Receiver[] = [];
  for (const receiver of await listLaterReceivers(removal, peers.list(release))) {
    const { content, application } = receiver;
    // A set orders the removal of its own Releases.
    const isOrdered = isSet(application) &&
      (application === peers.sets!.findSet(release) || application.spec.items?.pullRequests);
    if (content.type === "Rendered" || isOrdered || await awaitsRemoval(ctx, receiver, removed)) continue;
    if (receiver.release) peers.waits.onAwaited(receiver.name);
    receivers.push(receiver);
  }
  return receivers;
}

function toWait(ctx: Context, claim: Exclude<Claim<Receiver>, { state: "Unclaimed" }>): SuccessorWait {
  const { application, release } = claim.by;
  const heldBy = formatApplication(application);
  if (claim.state === "Claimed" || (claim.state === "Possible" && claim.sign === "SameApplication")) {
    return {
      isBrief: false,
      message: `ReleaseSet ${application.metadata.name} is going to take over its objects`,
      heldBy,
    };
  }
  const { title, cause } = describeDelay(claim.by, ctx.release);
  const endsByItself = claim.state === "Possible" && isSet(application) &&
    isAboutToShow(ctx, application, release ?? claim.by.member);
  const message = `${title} may take over its objects (${
    endsByItself ? "its next revision is not rendered yet" : cause
  })`;
  if (claim.state === "Possible") {
    return { isBrief: false, endsByItself, message: `${message}, ${describeSign(ctx, claim.sign)}`, heldBy };
  }
  const { reason = "Progressing" } = findCondition(release?.status?.conditions, "Applied") ?? {};
  return { isBrief: reason === "Applied" || reason === "Progressing", message };
}

/** Whether the claimant or one of its ancestors is about to be deleted. It reads no commit before that. */
async function awaitsRemoval(
  { peers }: Context,
  { name, release, application }: Receiver,
  removed: ReadonlySet<string>,
): Promise<boolean> {
  const set = isSet(application) ? application : undefined;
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

/** Yields the removed children that have an application, each with its own peers and objects. */
export async function* listRemovedChildren(
  ctx: Context,
  stale: readonly ManagedEntry[],
): AsyncGenerator<{ entry: ManagedEntry; child: Context; objects: ManagedEntry[] }> {
  for (const entry of ctx.release.spec.hub ? stale.filter(isChild) : []) {
    const release = await ignoreNotFound(ctx.client.get<Release>(RELEASES, entry));
    if (!release || !activeRender(release.status) || isDeletedOrRetired(release)) continue;
    const peers = await readPeersOf(ctx, release);
    yield { entry, child: { ...ctx, release, peers }, objects: await peers.readEntries(keyOf(release)) };
  }
}

/** The parent waits before it deletes a child, because a revert cannot undo a deletion that waits at its gate. */
export async function waitForSuccessorsOfChildren(ctx: Context, stale: readonly ManagedEntry[]): Promise<ChangeSet> {
  const changes: ChangeSet = new Map();
  const removed = new Set(stale.filter(isChild).map((metadata) => keyOf({ metadata })));
  for await (const { entry, child, objects } of listRemovedChildren(ctx, stale)) {
    const wait = !isOrphaned(child.release) && await findSuccessorWait(child, objects, removed);
    if (!wait) continue;
    const message = `waits because ${describeSuccessorWait(wait, child.release)}`;
    changes.set(entry, {
      action: "Wait",
      reason: wait.isBrief ? "NotReadYet" : "MayBeClaimed",
      message,
      ...wait.endsByItself && { endsByItself: true },
      ...wait.heldBy && { heldBy: wait.heldBy },
      ...wait.holdsHandover && { givingChild: child.release },
    });
  }
  return changes;
}

export function describeSuccessorWait({ isBrief, endsByItself, message }: SuccessorWait, release: Release): string {
  return isBrief || endsByItself ? message : `${message}. ${describeForcedUninstall(release)}`;
}

export function describeForcedUninstall({ metadata: { namespace, name } }: Release): string {
  return "To uninstall the application now, which can destroy its data, set spec.pruneHandover: None: " +
    `kubectl patch releases.${GROUP} ${name} -n ${namespace} --type merge -p '{"spec":{"pruneHandover":"None"}}'`;
}

/** Lists the Releases, existing or not, that can receive a removed object, each with what is known about its content. @module */
import {
  getSourceRef,
  goesToHub,
  GROUP,
  isInOtherEnvironment,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
} from "../../api/mod.ts";
import { hasSetExpression } from "../../api/releaseset/mod.ts";
import {
  activePin,
  formatApproveCommand,
  formatSetHeadline,
  hasUnrecordedInputs,
  isCurrent,
  reasonHas,
} from "../../api/state/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { loadStoredObjects } from "../../hub/mod.ts";
import { isSameRevision, type SourceOverlap } from "../../hub/source_use/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import {
  type Application,
  formatApplication,
  getChildId,
  isSet,
  loadSetPreview,
  type Neighbor,
  type NeighborContent,
  toRenderedContent,
} from "../../relations/mod.ts";
import { entryId, type EntryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import type { Peer, PeerReleases } from "../peers/peers.ts";
import type { PeerDelayReason } from "../peers/recorded_render.ts";
import { listFutureSiblings, listTemplates } from "./future_siblings.ts";
import { selectUnplaced } from "./unplaced_children.ts";
import { describeEmpty, describeUnrendered, type HandoverInputs, type Removal } from "./unrendered.ts";

const MAX_ERROR_LENGTH = 300;

export interface Receiver extends Neighbor {
  /** The key of the Release, or of the set or parent that has yet to create it. */
  name: string;
  /** Undefined if it does not exist yet. */
  release?: Release;
  /** What a user has to look at: its set, the parent that has yet to apply it, or else the Release. */
  application: Application;
  /**
   * If the receiver is a ReleaseSet, the set's Release that may take the objects over. Unset if the set has yet to
   * create that Release.
   */
  member?: Release | undefined;
  /** Why it has not rolled the commit out. */
  reason: PeerDelayReason;
}

type Outlook = Pick<Receiver, "content" | "reason">;

export function toReceiver({ sets }: PeerReleases, { release, sharedIds }: Peer, outlook: Outlook): Receiver {
  return { name: keyOf(release), release, application: sets?.findSet(release) ?? release, sharedIds, ...outlook };
}

/** Returns the peers whose active Render has one of the objects. */
export function listOwners(peers: PeerReleases, others: readonly Peer[], objects: readonly EntryKey[]): Receiver[] {
  const ids = objects.map(entryId);
  return others.filter((peer) => ids.some(peer.has)).map((peer) =>
    toReceiver(peers, peer, {
      reason: "Applied",
      content: { type: "Rendered", has: (key) => peer.has(entryId(key)), isActive: true },
    })
  );
}

export function toPlannedContent(entries: readonly ManagedEntry[]): NeighborContent {
  const ids = new Set(entries.map(entryId));
  return { type: "Rendered", has: (key) => ids.has(entryId(key)) };
}

/** Returns those that may have other objects at the commit than in their active Render. */
export async function listLaterReceivers(ctx: Removal, others: readonly Peer[]): Promise<Receiver[]> {
  const { release, peers, entries } = ctx;
  const removed = new Set(goesToHub(release, GROUP) ? entries.map(entryId) : []);
  const receivers: Receiver[] = [];
  for (const peer of others.filter((one) => !removed.has(getChildId(one.release)))) {
    const outlook = await findOutlook(ctx, peer);
    if (outlook) receivers.push(toReceiver(peers, peer, outlook));
  }
  return [...receivers, ...await listFutureReceivers(ctx)];
}

async function findOutlook(ctx: Removal, peer: Peer): Promise<Outlook | undefined> {
  const { release, peers, peers: { sets }, client, rendered } = ctx;
  const { release: other, lastRendered, plannedEntries } = peer;
  const application = sets?.findSet(other) ?? other;
  const estimate = async (reason: PeerDelayReason, specs = [other], isLiteral = false): Promise<Outlook> => ({
    reason,
    content: await describeUnrendered(ctx, { application, specs, peer, isLiteral }),
  });
  const overlap = await findOverlap(ctx, other);
  if (!overlap) return peers.lacksRepository(other, release) ? await estimate("SourceFailed") : undefined;
  if (peers.awaitsPrune(other) && application === other) return undefined;
  if (plannedEntries) return { content: toPlannedContent(plannedEntries), reason: "Held" };
  if (isSameRevision(lastRendered, rendered) || (overlap !== "object" && await peers.hasCaughtUp(peer, release))) {
    const { next, isEmpty } = lastRendered!;
    if (isEmpty) {
      return { content: await describeEmpty(ctx, { application, specs: [other], peer }), reason: "EmptyRender" };
    }
    const objects = next && await loadStoredObjects(next.renderRef, other, client);
    return objects && { content: toRenderedContent(objects, other), reason: next!.reason };
  }
  const set = overlap !== "remote" ? sets?.findSet(other, release) : undefined;
  if (set && await isBeingRemoved(peers, set)) return undefined;
  // The parent may be waiting for this rollout, which therefore must not wait for the peer.
  const awaitsParent = overlap !== "remote" && mayAwaitParent(other, overlap);
  if (overlap === "object" && !awaitsParent && !isStuck(other) && !peers.isLeftFixed(other)) {
    return { content: { type: "Queued" }, reason: "NotReadYet" };
  }
  const reason = awaitsParent || isStuck(other) ? getDelayReason(other) : "OtherRevision";
  const preview = set && sets!.hasReadSource(set, release) ? await loadSetPreview(client, set, other) : undefined;
  if (preview) return { content: toRenderedContent(preview.objects, other), reason };
  // Its next spec can name another folder.
  if (set && await sets!.describeBehind(other, release, true)) {
    const spec = await sets!.findNewestSpec(other);
    return await estimate(reason, spec ? [{ ...other, spec }] : [other, ...listTemplates(set, other)]);
  }
  // A working peer that follows another ref, or none, may never reach this revision.
  return await estimate(reason, [other], (overlap === "remote" || peers.isLeftFixed(other)) && peers.isUpToDate(peer));
}

/** Such a set reads no further commit. */
export async function isBeingRemoved(peers: PeerReleases, set: ReleaseSet): Promise<boolean> {
  const entries = hasUnrecordedInputs(set) ? await peers.readEntries(getOwner(set)?.release) : [];
  return entries.some((entry) => entry.stale && entryId(entry) === getChildId(set));
}

/** A set may be about to give its Release the source. */
async function findOverlap({ release, peers }: HandoverInputs, other: Release): Promise<SourceOverlap | undefined> {
  const isShared = (one: Release): boolean => (peers.sourceOverlap(release, one) ?? "remote") !== "remote";
  const set = isShared(other) ? undefined : peers.sets?.findSet(other);
  if (set && listTemplates(set, other).some(isShared) && await peers.sets!.describeBehind(other, release, true)) {
    return "ref";
  }
  return peers.sourceOverlap(release, other);
}

/** Returns the Releases that a set or a parent has yet to create or change. */
async function listFutureReceivers(ctx: Removal): Promise<Receiver[]> {
  const { release, peers, peers: { sets }, client } = ctx;
  const receivers: Receiver[] = [];
  const isRelevant = (set: ReleaseSet): boolean =>
    sets!.sharesSource(set, release) || listTemplates(set, release).some((one) => lacksRepository(ctx, one));
  const future = await sets?.listFutureReleases(release, peers.listAll(release), isRelevant, true) ?? [];
  for (const { set, name, spec } of future) {
    if (spec?.source.chart || await isBeingRemoved(peers, set)) continue;
    const preview = name && sets!.hasReadSource(set, release) ? await loadSetPreview(client, set, name) : undefined;
    const specs = spec ? [{ metadata: set.metadata, spec } as Release] : listTemplates(set, release);
    const content = preview
      ? toRenderedContent(preview.objects, preview.release)
      : await describeUnrendered(ctx, { application: set, specs });
    receivers.push({ name: keyOf(set), application: set, content, reason: "NotCreated" });
  }
  for (const { parent, future, unplaced } of await listFutureSiblings(ctx)) {
    const application = unplaced ?? parent;
    const content = await describeUnrendered(ctx, { application, specs: future ? [future] : [] });
    const name = keyOf(application);
    if (!unplaced) receivers.push({ name, application, content, reason: "ChildNotCreated" });
    else if (content.isChangedTogether && content.text && (await selectUnplaced(client, [unplaced])).length > 0) {
      // An application can lack its Cluster for months, so it only claims what its files name.
      const named = { ...content, hasTemplates: false, isChangedTogether: false };
      receivers.push({ name, application, content: named, reason: "NoCluster" });
    }
  }
  return receivers;
}

/** A template with an expression in its source names no GitRepository yet. */
function lacksRepository({ release, peers }: HandoverInputs, template: Release): boolean {
  return !hasSetExpression(JSON.stringify(getSourceRef(template))) && peers.lacksRepository(template, release);
}

export interface UnreadyReceiver extends Receiver {
  /** Whether it has never had a Render. */
  isNew: boolean;
  /** Whether it waits for more than Convoy's own work. */
  isStalled: boolean;
}

/** For an uninstall, which need not come from a commit: returns the new peers of any source, and those of its own that are behind. */
export function listUnreadyReceivers(
  { release, peers, wallTime }: Uses<"release" | "peers" | "wallTime">,
): UnreadyReceiver[] {
  const identify = ({ spec }: Release): unknown => [spec.source, spec.render];
  return peers.list(release).flatMap((peer) => {
    const { release: other, release: { spec, status } } = peer;
    const { status: applied, reason } = findCondition(status?.conditions, "Applied") ?? {};
    const isNew = status?.renderRef === undefined && !status?.next && peer.entries().length === 0;
    const describe = (content: NeighborContent, isNew: boolean, isQueued: boolean): UnreadyReceiver => ({
      ...toReceiver(peers, peer, { content, reason: "NotReadYet" }),
      isNew,
      isStalled: !isQueued,
    });
    if (isNew && (isSameHelmRelease(release, other) || equalJson(identify(release), identify(other)))) {
      return describe({ type: "Unrendered", hasTemplates: true, isSameApplication: true }, true, false);
    }
    if (isNew && applied !== "False" && !isInOtherEnvironment(other, release)) {
      return describe({ type: "Queued" }, true, peers.isInBacklog(other));
    }
    if (
      activePin(other, wallTime) || !peers.sourceOverlap(release, other) || peers.isUpToDate(peer) ||
      peers.awaitsPrune(other)
    ) return [];
    const isQueued = peers.isInBacklog(other) ||
      (applied !== "False" && !spec.suspend && peers.hasUnattemptedRevision(other));
    return isQueued || (reason !== "SourceFailed" && reason !== "RenderFailed")
      ? describe({ type: "Queued" }, false, isQueued)
      : [];
  });
}

/** Whether the two Releases explicitly name the same Helm release. */
export function isSameHelmRelease(a: Release, b: Release): boolean {
  const identity = ({ metadata, spec: { render } }: Release) =>
    `${render.targetNamespace || "default"}/${render.helm?.releaseName ?? metadata.name}`;
  return [a, b].some(({ spec }) => spec.render.helm?.releaseName || spec.source.chart) && identity(a) === identity(b);
}

/** The Release of a set waits for the set's parent only if it follows the commits itself. */
function mayAwaitParent(release: Release, overlap: SourceOverlap): boolean {
  const isFollowingMember = overlap === "object" && release.metadata.labels?.[RELEASE_SET] !== undefined;
  return (isFollowingMember || getOwner(release) !== undefined) &&
    findCondition(release.status?.conditions, "Applied")?.reason === "WaitingForDependency";
}

/** Whether a pin, a hold or a failure may keep the Release from reading a new revision. A hold hides render errors. */
function isStuck(release: Release): boolean {
  const { status, reason } = findCondition(release.status?.conditions, "Applied") ?? {};
  if (activePin(release) || release.spec.suspend || status === "False") return true;
  return reasonHas(reason, "holdsRender") && !reasonHas(reason, "waitsForReleases");
}

/** Determines from its spec and status why a Release has not read the revision. */
function getDelayReason(release: Release): PeerDelayReason {
  const { metadata, spec, status } = release;
  if (activePin(release)) return "Pinned";
  if (spec.suspend) return "Suspended";
  const applied = findCondition(status?.conditions, "Applied");
  return applied && isCurrent(applied, { metadata }) ? applied.reason as PeerDelayReason : "NotReadYet";
}

const DELAY_MESSAGES: Partial<Record<PeerDelayReason, string>> = {
  NotReadYet: "it has not read that revision yet",
  OtherRevision: "its source is at another revision",
  NotCreated: "it may still create a Release on this cluster",
  ChildNotCreated: "it has yet to apply a Release or ReleaseSet that may deploy to this cluster",
  NoCluster: "it names a Cluster that does not exist, or selects none",
  Pinned: "it is pinned",
  Held: "it has a hold",
};

/** Names the application that a user has to look at, and quotes its error if it has one. */
export function describeDelay(
  { application, release, reason }: Receiver,
  asking: Release,
): { title: string; cause: string } {
  const failure = findCondition(application.status?.conditions, isSet(application) ? "RolloutSucceeded" : "Applied");
  const hasFailed = failure?.status === "False" || (isSet(application) && failure?.reason === "WaitingForSource");
  const title = formatApplication(hasFailed ? application : release ?? application);
  if (!hasFailed) {
    return {
      title,
      cause: describeSetGate(application, failure?.reason) ?? DELAY_MESSAGES[reason] ?? `it reports ${reason}`,
    };
  }
  const text = isSet(application) ? formatSetHeadline(application) : failure.message;
  const isReadable = application.metadata.namespace === asking.metadata.namespace;
  return { title, cause: `it reports ${failure.reason}${isReadable ? `: ${text.slice(0, MAX_ERROR_LENGTH)}` : ""}` };
}

function describeSetGate(application: Application, reason: string | undefined): string | undefined {
  if (!isSet(application)) return undefined;
  const target = `${application.metadata.name} -n ${application.metadata.namespace}`;
  if (application.spec.suspend) return `the set is paused: run "convoy unpause releaseset/${target}"`;
  return reason === "WaitingForApproval"
    ? `the set needs an approval: run "${formatApproveCommand(application)} -n ${application.metadata.namespace}"`
    : undefined;
}

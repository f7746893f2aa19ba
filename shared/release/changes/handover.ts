/** Decides which stale objects are handed over to other Releases, and which must wait for them. @module */
import { NO_ARTIFACTS } from "../peers/stored_peers.ts";
import { listReceivers } from "../peers/sharing.ts";
import type { Peer } from "../peers/peers.ts";
import type { PeerDelayReason } from "../peers/recorded_render.ts";
import { goesToHub, GROUP, type Release, RELEASE_SET, type ReleaseSet } from "../../api/mod.ts";
import { activePin, isCurrent, listSteps, reasonHas } from "../../api/state/mod.ts";
import { keyOf, type KubeClient, type Unstructured } from "../../kube/client/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { entryId, type EntryKey, entryKey, type ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { getSourceArtifact, isSameRevision, type SourceOverlap } from "../../hub/source_use/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import type { Rendered } from "../render/renderer.ts";
import { listFutureSiblings, listTemplates } from "./future_siblings.ts";
import { mightRender, readSourceText } from "./might_render.ts";
import type { ArtifactStore } from "../../render/artifact/mod.ts";
import type { ChangeSet, ObjectChange } from "./change_set.ts";
import { readAwaitedRevision } from "../../api/preview/mod.ts";
import { RenderStoreError } from "../../render/pipeline/mod.ts";
import { getInstallPreviews, getInstallRender } from "../diff/mod.ts";

/** The objects that another Release claims. */
export interface PeerClaims {
  name: string;
  /** Undefined if it does not exist yet. */
  release?: Release;
  set?: ReleaseSet | undefined;
  /** The entry IDs of the peer's active Render. */
  ids: Iterable<string>;
  /** Whether the peer is about to read the revision that removed the objects. */
  behind?: boolean;
  /** The entry IDs that the peer may claim with a Render that it cannot roll out yet, and the reason for the delay. */
  next?: { ids: ReadonlySet<string>; reason: PeerDelayReason; isCertain?: boolean } | undefined;
}

export type HandoverDecision =
  /** The named Release claims the object now. */
  | { to: string }
  /** The named Release may claim the object later. */
  | { waitsFor: string; reason: PeerDelayReason };

/**
 * Returns the decisions by entry ID. Objects without a decision may be pruned.
 *
 * @param stale entry IDs of the removed objects
 * @param waits whether `spec.pruneHandover` is Wait
 */
export function planHandover(
  stale: ReadonlySet<string>,
  others: readonly PeerClaims[],
  waits: boolean,
): Map<string, HandoverDecision> {
  const result = new Map<string, HandoverDecision>();
  for (const { name, ids } of others) {
    for (const id of ids) if (stale.has(id) && !result.has(id)) result.set(id, { to: name });
  }
  if (!waits) return result;
  for (const { name, next } of others) {
    if (!next) continue;
    for (const id of stale) {
      if (next.ids.has(id) && !result.has(id)) result.set(id, { waitsFor: name, reason: next.reason });
    }
  }
  const behind = others.find((peer) => peer.behind);
  if (!behind) return result;
  for (const id of stale) {
    if (!result.has(id)) result.set(id, { waitsFor: behind.name, reason: "NotReadYet" });
  }
  return result;
}

export type Revision = Pick<Rendered, "digest" | "revision">;

function* listEntryIds(peer: Peer): Generator<string> {
  for (const entry of selectShared(peer, peer.entries())) yield entryId(entry);
}

function selectShared<T extends EntryKey>({ sharedIds }: Peer, keys: readonly T[]): readonly T[] {
  return sharedIds ? keys.filter((key) => sharedIds.has(entryId(key))) : keys;
}

export type HandoverInputs = Uses<"release" | "peers" | "client"> & {
  rendered: Revision;
  artifacts: Pick<ArtifactStore, "files">;
};

/**
 * Finds the removed objects that peers claim or may still claim, and registers the wait for those peers. A pinned Render
 * has no digest and waits for no peer.
 */
export async function decideHandovers(inputs: HandoverInputs, stale: readonly ManagedEntry[]): Promise<ChangeSet> {
  const ctx = { ...inputs, rendered: findRemovingRevision(inputs) };
  const { release, peers, rendered } = ctx;
  const waits = release.spec.pruneHandover === "Wait" && rendered.digest !== undefined && stale.length > 0;
  const others = await listClaims(ctx, stale, waits);
  const existing = others.filter((one) => one.release);
  const decisions = planHandover(new Set(stale.map(entryId)), others, waits);
  const isBehind = existing.some(({ behind }) => behind);
  const awaited = existing.filter(({ behind, next }) => isBehind ? behind : next?.ids.size);
  peers.wait(keyOf(release), decisions.size > 0 ? awaited.map(({ name }) => name) : [], !isBehind);
  const changes: ChangeSet = new Map();
  for (const entry of stale) {
    const decision = decisions.get(entryId(entry));
    const isClaimed = others.some(({ next }) => next?.isCertain && next.ids.has(entryId(entry)));
    if (decision) changes.set(entry, toChange(ctx, decision, isClaimed));
  }
  return changes;
}

/**
 * Returns a revision that has the change which removed the objects. A reused snapshot is older than that change, so the
 * files of the peers in it cannot show a move, and the newest commit takes its place.
 */
function findRemovingRevision({ release, peers, rendered }: HandoverInputs): Revision {
  const isOlder = rendered.digest !== undefined &&
    getSourceArtifact(release, peers.sources)?.digest === rendered.digest &&
    peers.sets?.reusesSnapshot(release, rendered.revision);
  const head = isOlder ? peers.findHead(release) : undefined;
  return head?.digest && head.revision ? { digest: head.digest, revision: head.revision } : rendered;
}

/** @param includesPending whether to include what the Releases may claim later */
export async function listClaims(
  ctx: HandoverInputs,
  entries: readonly ManagedEntry[],
  includesPending = true,
): Promise<PeerClaims[]> {
  const claims: PeerClaims[] = [];
  for (const peer of await listReceivers(ctx.peers, ctx.release, entries)) {
    const { release } = peer;
    const isRemoved = goesToHub(ctx.release, GROUP) &&
      entries.some((entry) => entry.kind === "Release" && keyOf({ metadata: entry }) === keyOf(release));
    const pending = includesPending && !isRemoved && await findPendingClaims(ctx, peer, selectShared(peer, entries));
    claims.push({
      name: keyOf(release),
      release,
      set: ctx.peers.sets?.findSet(release),
      ids: listEntryIds(peer),
      ...pending,
    });
  }
  return includesPending ? [...claims, ...await listFutureClaims(ctx, entries)] : claims;
}

/** Determines what an existing peer claims with a revision that it has not rolled out. */
async function findPendingClaims(
  ctx: HandoverInputs,
  peer: Peer,
  stale: readonly ManagedEntry[],
): Promise<Pick<PeerClaims, "behind" | "next">> {
  const { release, peers, client, rendered } = ctx;
  const { release: other, lastRendered, plannedEntries } = peer;
  const overlap = await findOverlap(ctx, other);
  if (!overlap && peers.lacksRepository(other, release)) {
    return { next: { ids: await estimateClaims(ctx, other, stale), reason: "SourceFailed" } };
  }
  if (!overlap || (peers.awaitsPrune(other) && !peers.sets?.findSet(other))) return {};
  if (plannedEntries) {
    return { next: { ids: new Set(selectShared(peer, plannedEntries).map(entryId)), reason: "Held", isCertain: true } };
  }
  if (isSameRevision(lastRendered, rendered) || (overlap !== "object" && await peers.hasCaughtUp(peer, release))) {
    const { next } = lastRendered!;
    const objects = next && await loadStoredObjects(next.renderRef, other, client);
    return { next: objects && claimObjects(other, objects, stale, next.reason) };
  }
  // The peer waits for its parent to update its spec, so it may claim any object. The objects are held, but this
  // rollout does not wait for them, because that parent may be waiting for this rollout.
  if (overlap !== "remote" && mayAwaitParent(other, overlap) && !peers.awaitsPrune(other)) {
    return { next: { ids: new Set(stale.map(entryId)), reason: "WaitingForDependency" } };
  }
  // A peer that is about to read the revision delays the pruning of all stale objects, because the wait is short. A
  // peer that may take longer delays only the objects that it might render.
  if (overlap === "object" && !isStuck(other) && !peers.awaitsPrune(other)) return { behind: true };
  const reason = isStuck(other) ? getDelayReason(other) : "OtherRevision";
  const set = overlap !== "remote" ? peers.sets?.findSet(other, release) : undefined;
  const preview = set && peers.sets!.hasReadSource(set, release) ? await loadSetPreview(client, set, other) : undefined;
  if (preview) return { next: claimObjects(other, preview.objects, stale, reason) };
  // Its next spec can name another folder.
  if (set && await peers.sets!.describeBehind(other, release, true)) {
    return { next: { ids: new Set(stale.map(entryId)), reason } };
  }
  // A working peer that follows another ref, or none, may never reach this revision, and must not hold every object.
  const followsOtherRef = (overlap === "remote" || peers.isLeftFixed(other)) && peers.isUpToDate(peer);
  return { next: { ids: await estimateClaims(ctx, other, stale, followsOtherRef), reason } };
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

/** Determines the claims of the Releases that a set or a parent has yet to create or change. */
async function listFutureClaims(ctx: HandoverInputs, stale: readonly ManagedEntry[]): Promise<PeerClaims[]> {
  const { release, peers, peers: { sets }, client } = ctx;
  const existing = peers.listAll(release);
  const claims: PeerClaims[] = [];
  const isRelevant = (set: ReleaseSet): boolean => sets!.sharesSource(set, release);
  for (const { set, name, spec } of await sets?.listFutureReleases(release, existing, isRelevant) ?? []) {
    if (spec?.source.chart) continue;
    const preview = name && sets!.hasReadSource(set, release) ? await loadSetPreview(client, set, name) : undefined;
    const future = spec && { metadata: set.metadata, spec } as Release;
    const next: PeerClaims["next"] = preview
      ? claimObjects(preview.release, preview.objects, stale, "NotCreated")
      : { ids: await estimateClaims(ctx, future, stale), reason: "NotCreated" };
    claims.push({ name: keyOf(set), set, ids: [], next });
  }
  for (const { parent, future } of await listFutureSiblings(ctx)) {
    const ids = await estimateClaims(ctx, future, stale);
    claims.push({ name: parent, ids: [], next: { ids, reason: "ChildNotCreated" } });
  }
  return claims;
}

/**
 * Returns what a waiting set has rendered from its newest revision for one of its Releases, if it has.
 * @param member the Release, or its name if the set has yet to create it
 */
export async function loadSetPreview(
  client: KubeClient,
  set: ReleaseSet,
  member: Release | string,
): Promise<{ release: Release; objects: readonly Unstructured[] } | undefined> {
  // Such a preview is not renewed for a new commit.
  if (set.spec.strategy.commits === "Follow") return undefined;
  if (typeof member !== "string") {
    const { revision, preview } = readAwaitedRevision(member) ?? {};
    if (revision !== set.status?.revision || !preview?.renderRef) return undefined;
    const objects = await loadStoredObjects(preview.renderRef, member, client);
    return objects && { release: member, objects };
  }
  try {
    for (const { pending } of listSteps(set)) {
      if (!pending?.previewRef || pending.revision !== set.status?.revision) continue;
      const preview = (await getInstallPreviews(client, set, pending.previewRef)).find(({ name }) => name === member);
      if (!preview?.renderRef) continue;
      const { release, render: { objects } } = await getInstallRender(client, set, preview.renderRef);
      return { release, objects };
    }
  } catch (error) {
    if (!(error instanceof RenderStoreError)) throw error;
  }
}

function claimObjects(
  other: Release,
  objects: readonly Unstructured[],
  stale: readonly ManagedEntry[],
  reason: PeerDelayReason,
): PeerClaims["next"] {
  return {
    ids: new Set(stale.map(entryKey).filter(createManifestFinder(objects, other)).map(entryId)),
    reason,
    isCertain: true,
  };
}

/** @param other undefined if its spec is unknown */
async function estimateClaims(
  { release, peers, artifacts, rendered: { digest = "", revision } }: HandoverInputs,
  other: Release | undefined,
  stale: readonly ManagedEntry[],
  literalOnly = false,
): Promise<Set<string>> {
  if (!other || peers.isPartial(release)) return new Set(stale.map(entryId));
  const isSameBranch = (peers.sourceOverlap(release, other) ?? "remote") !== "remote";
  // The files of a Release that has left its set are usually removed with it.
  const hasLeftSet = peers.isLeftFixed(other) || await peers.sets?.isUnmatched(other);
  const expectsFolder = isSameBranch && !hasLeftSet;
  const source = await readSourceText(other, { digest, revision, lastUpdateTime: "" }, artifacts, expectsFolder);
  return new Set(stale.filter((entry) => mightRender(other, entryKey(entry), source, literalOnly)).map(entryId));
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
  Pinned: "it is pinned",
  Held: "it has a hold",
};

export function describeDelay(name: string, reason: PeerDelayReason): { kind: string; title: string; cause: string } {
  const kind = reason === "NotCreated" ? "ReleaseSet" : "Release";
  return { kind, title: `${kind} ${name}`, cause: DELAY_MESSAGES[reason] ?? `it reports ${reason}` };
}

/** A dry run must not promise a wait that the controller may find unnecessary. */
export function qualifyEstimate({ artifacts }: Pick<HandoverInputs, "artifacts">, message: string): string {
  if (artifacts !== NO_ARTIFACTS) return message;
  return `${message}, but only if its files may contain the objects, which a dry run cannot check`;
}

function toChange(ctx: HandoverInputs, decision: HandoverDecision, isClaimed: boolean): ObjectChange {
  if ("to" in decision) return { action: "HandOver", ...decision };
  const { waitsFor, reason } = decision;
  const { kind, title, cause } = describeDelay(waitsFor, reason);
  const message = `waits for ${title} to take it over or proceed without it at ${ctx.rendered.revision} (${cause})`;
  if (reason === "NotReadYet") return { action: "Wait", reason, message };
  if (isClaimed) return { action: "Wait", reason: "Claimed", message };
  const fix =
    `if that ${kind} is stuck, fix or resume it, or set spec.pruneHandover: None to delete the object and any data in it`;
  return { action: "Wait", reason: "MayBeClaimed", message: `${qualifyEstimate(ctx, message)}: ${fix}` };
}

/** Whether the two Releases explicitly name the same Helm release. */
export function isSameHelmRelease(a: Release, b: Release): boolean {
  const identity = ({ metadata, spec: { render } }: Release) =>
    `${render.targetNamespace || "default"}/${render.helm?.releaseName ?? metadata.name}`;
  return [a, b].some(({ spec }) => spec.render.helm?.releaseName || spec.source.chart) && identity(a) === identity(b);
}

/** Returns the key of the Release that has each object in its active Render, or else in its next one, by entry ID. */
export async function findClaims(
  { release, peers, client }: Uses<"release" | "peers" | "client">,
  objects: readonly EntryKey[],
  includesNext = true,
): Promise<Map<string, string>> {
  const others = await listReceivers(peers, release, objects);
  const claims: PeerClaims[] = others.map((peer) => ({ name: keyOf(peer.release), ids: listEntryIds(peer) }));
  for (const { release: other, plannedEntries } of includesNext ? peers.list(release) : []) {
    if (plannedEntries) claims.push({ name: keyOf(other), ids: plannedEntries.map(entryId) });
    const next = other.status?.next && await loadStoredObjects(other.status.next.renderRef, other, client);
    if (next) {
      claims.push({
        name: keyOf(other),
        ids: objects.map(entryKey).filter(createManifestFinder(next, other)).map(entryId),
      });
    }
  }
  const decisions = planHandover(new Set(objects.map(entryId)), claims, false);
  return new Map([...decisions].flatMap(([id, decision]) => "to" in decision ? [[id, decision.to]] : []));
}

/** Decides which stale objects are handed over to other Releases, and which must wait for them. @module */
import type { Peer, PeerDelayReason } from "../peers/peers.ts";
import type { Release, ReleaseSet } from "../../api/mod.ts";
import { activePin, isCurrent } from "../../api/state/mod.ts";
import { keyOf, type KubeClient } from "../../kube/client/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { entryId, type EntryKey, entryKey, formatObjectRef, type ManagedEntry } from "../../status/inventory/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import type { Uses } from "../context.ts";
import { isSameRevision } from "../../hub/source_use/mod.ts";
import { createManifestFinder, loadStoredObjects } from "../../hub/mod.ts";
import type { Rendered } from "../render/renderer.ts";
import { listFutureSiblings } from "./future_siblings.ts";
import { mightRender, readSourceText } from "./might_render.ts";

/** The objects that another Release on the same cluster claims. */
export interface PeerClaims {
  name: string;
  /** The entry IDs of the peer's active Render. */
  ids: Iterable<string>;
  /** Whether the peer is about to read the revision that removed the objects. */
  behind?: boolean;
  /** The entry IDs that the peer may claim with a Render that it cannot roll out yet, and the reason for the delay. */
  next?: { ids: ReadonlySet<string>; reason: PeerDelayReason } | undefined;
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

export function* listEntryIds({ entries }: Peer): Generator<string> {
  for (const entry of entries()) yield entryId(entry);
}

/**
 * Finds the removed objects that peers claim or may still claim, and registers the wait for those peers.
 *
 * @param rendered a pinned Render has no digest and waits for no peer
 */
export async function decideHandovers(
  { release, peers, client, artifacts }: Uses<"release" | "peers" | "client" | "artifacts">,
  stale: readonly ManagedEntry[],
  rendered: Revision,
): Promise<Map<string, HandoverDecision>> {
  const { digest, revision } = rendered;
  const waits = release.spec.pruneHandover === "Wait" && digest !== undefined;
  const artifact = { digest: digest ?? "", revision, lastUpdateTime: "" };
  const isPartial = peers.isPartial(release);
  const awaited: Peer[] = [];
  const others: PeerClaims[] = [];
  for (const peer of peers.list(release)) {
    const { release: other, lastRendered } = peer;
    const overlap = waits ? peers.sourceOverlap(release, other) : undefined;
    const isRead = isSameRevision(lastRendered, rendered) ||
      (overlap !== undefined && overlap !== "object" && await peers.hasCaughtUp(peer, release));
    // A peer that is about to read the revision delays the pruning of all stale objects, because the wait is short. A
    // peer that may take longer delays only the objects that it might render.
    const awaitsParent = (overlap === "object" || overlap === "ref") && !isRead && mayAwaitParent(other);
    const behind = overlap === "object" && !isRead && !isStuck(other) && !awaitsParent;
    let next: PeerClaims["next"];
    // The peer waits for its parent to update its spec, so it may claim any object. The objects are held, but this
    // rollout does not wait for them, because that parent may be waiting for this rollout.
    if (awaitsParent) next = { ids: new Set(stale.map(entryId)), reason: "WaitingForDependency" };
    else if (overlap && isRead && lastRendered?.next) {
      const ids = await findInRender(other, lastRendered.next.renderRef, stale, client);
      if (ids.size > 0) next = { ids, reason: lastRendered.next.reason };
    } else if (overlap && !isRead && !behind) {
      const source = isPartial ? undefined : await readSourceText(other, artifact, artifacts);
      // A working peer that follows another ref may never reach this revision, and must not hold every object indefinitely.
      const followsOtherRef = overlap === "remote" && peers.isUpToDate(peer);
      const ids = new Set(
        stale.filter((entry) => mightRender(other, entryKey(entry), source, followsOtherRef)).map(entryId),
      );
      const reason = overlap === "object" || isStuck(other) ? getDelayReason(other) : "OtherRevision";
      if (ids.size > 0) next = { ids, reason };
    }
    if (behind || next) awaited.push(peer);
    others.push({ name: keyOf(other), ids: listEntryIds(peer), behind, next });
  }
  const existing = peers.listAll(release);
  const isRelevant = (set: ReleaseSet) => waits && peers.sets!.sharesSource(set, release);
  for (const { set, spec } of await peers.sets?.listFutureReleases(release, existing, isRelevant) ?? []) {
    if (spec?.source.chart) continue;
    const future = { spec } as Release;
    const source = spec && !isPartial ? await readSourceText(future, artifact, artifacts) : undefined;
    const ids = new Set(stale.filter((entry) => !source || mightRender(future, entryKey(entry), source)).map(entryId));
    others.push({ name: keyOf(set), ids: [], next: { ids, reason: "NotCreated" } });
  }
  const siblings = waits && stale.length > 0
    ? await listFutureSiblings(client, release, peers.sets?.findSet(release), existing)
    : [];
  for (const { parent, future } of siblings) {
    // Expressions in a set's template can select any source and folder.
    const isKnown = !JSON.stringify(future.spec.source).includes("${{");
    if (future.spec.source.chart || (isKnown && !peers.sourceOverlap(release, future))) continue;
    const source = isKnown && !isPartial ? await readSourceText(future, artifact, artifacts) : undefined;
    const ids = new Set(stale.filter((entry) => mightRender(future, entryKey(entry), source)).map(entryId));
    others.push({ name: parent, ids: [], next: { ids, reason: "ChildNotCreated" } });
  }
  const key = keyOf(release);
  const result = planHandover(new Set(stale.map(entryId)), others, waits);
  const isBehind = others.some((claims) => claims.behind);
  const keys = awaited.map((peer) => keyOf(peer.release)).filter((k) =>
    !isBehind || others.some((claims) => claims.name === k && claims.behind)
  );
  peers.wait(key, result.size > 0 ? keys : [], !isBehind);
  return result;
}

/** Returns the IDs of the stale entries that a peer's stored Render contains. */
export async function findInRender(
  other: Release,
  renderRef: string,
  stale: readonly ManagedEntry[],
  client: KubeClient,
): Promise<Set<string>> {
  const find = createManifestFinder(await loadStoredObjects(renderRef, other, client) ?? [], other);
  return new Set(stale.filter((entry) => find(entryKey(entry))).map(entryId));
}

function mayAwaitParent(release: Release): boolean {
  return getOwner(release) !== undefined &&
    findCondition(release.status?.conditions, "Applied")?.reason === "WaitingForDependency";
}

/** Whether a pin, a suspension or a failure may keep the Release from reading a new revision. */
function isStuck(release: Release): boolean {
  const { spec, status } = release;
  return activePin(release) !== undefined || spec.suspend ||
    findCondition(status?.conditions, "Applied")?.status === "False";
}

/** Determines from its spec and status why a Release has not read the revision. */
function getDelayReason(release: Release): PeerDelayReason {
  const { metadata, spec, status } = release;
  if (activePin(release)) return "Pinned";
  if (spec.suspend) return "Suspended";
  const applied = findCondition(status?.conditions, "Applied");
  return applied?.status === "False" && isCurrent(applied, { metadata })
    ? applied.reason as PeerDelayReason
    : "NotReadYet";
}

const DELAY_MESSAGES: Partial<Record<PeerDelayReason, string>> = {
  NotReadYet: "it has not read that revision yet",
  OtherRevision: "its source is at another revision",
  NotCreated: "it may still create a Release on this cluster",
  ChildNotCreated: "it has yet to create a Release or ReleaseSet that may deploy to this cluster",
  Pinned: "it is pinned",
};

/** Describes the objects that wait for peers. They are `pending` if the peer is about to read the revision, and else `held`. */
export function describeWaits(
  entries: readonly ManagedEntry[],
  decisions: ReadonlyMap<string, HandoverDecision>,
  revision: string,
): { pending: string[]; held: string[] } {
  const pending: string[] = [];
  const held: string[] = [];
  const byDecision = Map.groupBy(entries, (entry) => JSON.stringify(decisions.get(entryId(entry))));
  for (const group of byDecision.values()) {
    const decision = decisions.get(entryId(group[0]!));
    const names = formatList(group.map(formatObjectRef));
    if (!decision || "to" in decision) continue;
    const { waitsFor, reason } = decision;
    const cause = DELAY_MESSAGES[reason] ?? `it reports ${reason}`;
    const kind = reason === "NotCreated" ? "ReleaseSet" : "Release";
    const text =
      `${names} waits for ${kind} ${waitsFor} to take it over or proceed without it at ${revision} (${cause})`;
    const fix =
      `if that ${kind} is stuck, fix or resume it, or set spec.pruneHandover: None to delete the object and any data in it`;
    if (reason === "NotReadYet") pending.push(text);
    else held.push(`${text}: ${fix}`);
  }
  return { pending, held };
}

/** Whether the two Releases explicitly name the same Helm release. */
export function isSameHelmRelease(a: Release, b: Release): boolean {
  const identity = ({ metadata, spec: { render } }: Release) =>
    `${render.targetNamespace || "default"}/${render.helm?.releaseName ?? metadata.name}`;
  return [a, b].some(({ spec }) => spec.render.helm?.releaseName || spec.source.chart) && identity(a) === identity(b);
}

/** Returns the key of the Release that has each object in its current or next Render, by entry ID. */
export async function findClaims(
  { release, peers, client }: Uses<"release" | "peers" | "client">,
  objects: readonly EntryKey[],
): Promise<Map<string, string>> {
  const claims = new Map<string, string>();
  const ids = new Set(objects.map(entryId));
  for (const { release: other, entries } of peers.list(release)) {
    const next = other.status?.next && await loadStoredObjects(other.status.next.renderRef, other, client);
    const claimed = [...entries(), ...(next ? objects.filter(createManifestFinder(next, other)) : [])];
    for (const id of claimed.map(entryId)) if (ids.has(id)) claims.set(id, keyOf(other));
  }
  return claims;
}

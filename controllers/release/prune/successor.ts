/** Finds the Releases that take over from one that is deleted or retired. @module */
import { isInOtherEnvironment, type Release } from "../../../shared/api/mod.ts";
import { activePin } from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { Blocked, conditionStatus } from "../../../shared/release/common/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import type { Uses } from "../context.ts";
import type { Peer } from "../../../shared/release/peers/peers.ts";
import { isSameHelmRelease } from "../../../shared/release/changes/handover.ts";

/** How long an uninstall waits for a peer that might take over its objects but has not rendered its source. */
const HANDOVER_TIMEOUT_MS = 120_000;

/**
 * Waits until the possible successors have rendered their sources, so that {@link findClaims} knows their objects.
 *
 * @param hasHooks also waits for existing Releases to render a new commit, which otherwise only the deletion of objects does
 */
export function waitForSuccessors(
  ctx: Uses<"release" | "peers" | "now" | "wallTime" | "hookCache">,
  hasHooks: boolean,
): Blocked | undefined {
  const { release, peers, now, hookCache } = ctx;
  const { spec, metadata: { generation } } = release;
  if (spec.pruneHandover !== "Wait") return undefined;
  const others = peers.list(release);
  const unrendered = others.filter(isUnrendered).map((peer) => peer.release);
  const isCopy = (other: Release) => equalJson([spec.source, spec.render], [other.spec.source, other.spec.render]);
  const certain = unrendered.filter((other) => isSameHelmRelease(release, other) || isCopy(other)).map(keyOf);
  const unsure = unrendered.filter((other) =>
    conditionStatus(other.status ?? {}, "Applied") !== "False" && !isInOtherEnvironment(other, release)
  );
  // These may be unrelated to this Release, so the wait for them times out. Neither a busy machine nor downtime of the
  // controller uses the timeout up.
  const isBusy = unsure.some((other) => peers.isInBacklog(other));
  if (isBusy || !hookCache.successorWait || hookCache.successorWait.generation !== generation) {
    hookCache.successorWait = { generation, since: now };
  }
  const isOverdue = now - hookCache.successorWait.since >= HANDOVER_TIMEOUT_MS;
  const possible = isOverdue ? [] : unsure.map(keyOf);
  const names = [...new Set([...certain, ...possible, ...(hasHooks ? findPendingPeers(ctx) : [])])];
  if (names.length === 0) return undefined;
  const hint =
    ". Fix that Release, or set spec.pruneHandover: None to uninstall the application, which can destroy its data";
  const message = `Release ${formatList(names)} may take over objects, but has not rendered its source yet`;
  return new Blocked("Deleting", message + (certain.length > 0 ? hint : ""), isOverdue ? 5000 : 500);
}

function isUnrendered({ release: { status }, entries }: Peer): boolean {
  return status?.renderRef === undefined && !status?.next && entries().length === 0;
}

/**
 * Returns the peers that an uninstall waits for, because they may be about to claim its objects.
 *
 * The wait for a peer in Convoy's own backlog has no deadline, so that it cannot expire while Convoy is busy
 * or down. For other peers, the deadline follows from stored timestamps. A peer that is pinned or has failed
 * to render is not awaited.
 */
export function findPendingPeers({ release, peers, wallTime }: Uses<"release" | "peers" | "wallTime">): string[] {
  if (release.spec.pruneHandover !== "Wait") return [];
  const requestedAt = release.metadata.deletionTimestamp ?? release.status?.lifecycle?.requestedAt;
  const pending = peers.list(release).filter((peer) => {
    const other = peer.release;
    const { spec, status } = other;
    if (activePin(other, wallTime) || !peers.sourceOverlap(release, other) || peers.isUpToDate(peer)) return false;
    if (peers.awaitsPrune(other)) return false;
    const applied = findCondition(status?.conditions, "Applied");
    if (!applied || peers.isInBacklog(other)) return true;
    if (applied.reason === "SourceFailed" || applied.reason === "RenderFailed") return false;
    if (applied.status !== "False" && !spec.suspend && peers.hasUnattemptedRevision(other)) return true;
    return [requestedAt, status?.reconciledAt].some((time) =>
      time && Math.abs(wallTime - Date.parse(time)) < HANDOVER_TIMEOUT_MS
    );
  }).map((peer) => keyOf(peer.release));
  for (const key of pending) peers.onAwaited(key);
  return pending;
}

/** Plans the deletion of Releases whose clusters or items left the set, with safeguards against mass deletion. @module */
import { durationMs, type Release, type ReleaseSetSpec, type ReleaseSetStatus, SET_REVISION } from "../../api/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import { resolveCount } from "../steps/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { formatCount } from "../../base/format/mod.ts";
import type { Uninstalls } from "./uninstalls.ts";

const MAX_LISTED_RELEASES = 20;
/** How many times the status records the progress of `deletionDelay`. */
const CHECKPOINTS = 4;
const MOVE_NOTE =
  ". If an item was renamed and its objects are all taken over by a new Release, its old Release is deleted in its step, and needs no approval";

export interface RemovalInput {
  spec: Pick<ReleaseSetSpec, "onUnmatch" | "maxDelete" | "deletionDelay" | "approvals" | "suspend" | "items">;
  /** Releases of the set whose clusters or items are no longer selected. */
  unmatched: readonly Release[];
  /** The `memberKey` of each desired Release. */
  matched: readonly string[];
  /** The names of the selected clusters. */
  selected: readonly string[];
  /** The stored value of `status.unmatched`. */
  before: ReleaseSetStatus["unmatched"];
  /** The set plans for the first time after a restore. */
  restored?: boolean;
  /** The items may be outdated or have the same name, so nothing is deleted. */
  isOutdated?: boolean | undefined;
  /** Names the limit of the Release that manages the set, if the deletion exceeds it. */
  parentLimit?: string | undefined;
  uninstalls?: Uninstalls | undefined;
  /**
   * Returns how much of `deletionDelay` has passed, in ms.
   * @param checkpointMs the progress that the status records, or undefined to restart the delay
   */
  measure(checkpointMs: number | undefined): number;
  /** The current time in ms since the epoch. */
  now: number;
}

/** The Releases to delete now, and the next value of `status.unmatched`. */
export interface Removal {
  delete: Release[];
  status?: NonNullable<ReleaseSetStatus["unmatched"]>;
  /** The Releases whose deletion requires approval, and why. */
  blocked?: { message: string; releases: readonly Release[] };
  /**
   * Only `maxDelete` of the set or of its parent blocks the deletion. A Release whose objects are all taken over by
   * other Releases can still be deleted, because that deletes no object.
   */
  isOnlyLimited?: boolean;
  /** The Releases that a new one may replace under another name. They are not deleted until that is known. */
  undecided?: ReadonlySet<Release> | undefined;
  /** When `deletionDelay` ends, in ms since the epoch. */
  requeueAt?: number;
  /** The Releases that wait for that time. */
  delayed?: readonly Release[];
}

/** Applies `onUnmatch`, `maxDelete`, `deletionDelay` and any approval to the unmatched Releases. */
export function planRemoval(input: RemovalInput): Removal {
  const { spec, unmatched, matched, before, restored, isOutdated, now } = input;
  const { doubt, undecided } = input.uninstalls ?? {};
  if (unmatched.length === 0) return { delete: [] };
  const names = unmatched.map((r) => r.metadata.name).sort();
  // The Release of a removed item is unmatched before its cluster leaves, so the names do not show that change. It
  // ends the wait for the cluster's step and for a handover.
  const selected = new Set(input.selected);
  const isOnSelected = (release: Release): boolean => selected.has(release.spec.cluster.name);
  const selection = sha256(JSON.stringify([...selected].sort())).slice(0, 12);
  const mayHaveLeft = (before?.selection ?? selection) !== selection && !unmatched.every(isOnSelected);
  const isSame = !restored && !mayHaveLeft && before !== undefined && names.length <= before.count &&
    (before.count <= MAX_LISTED_RELEASES
      ? names.every((name) => before.releases.includes(name))
      // The stored list of Releases is truncated, so compare the selected clusters instead.
      : before.id === computeApprovalId(before.since, matched));
  const since = isSame ? before.since : rfc3339(now);
  const id = computeApprovalId(since, matched);
  // After a restore, a deletion needs a new approval. Users may have corrected the labels or the selector, or withdrawn
  // an approval, after the backup was taken.
  const afterRestore = restored || before?.afterRestore;
  const waitedSeconds = isSame ? before.waitedSeconds ?? 0 : undefined;
  const status: Removal["status"] = {
    count: names.length,
    releases: names.slice(0, MAX_LISTED_RELEASES),
    since,
    ...(waitedSeconds && { waitedSeconds }),
    id,
    ...(unmatched.some(isOnSelected) && { selection }),
    ...(afterRestore && { afterRestore }),
  };
  const elapsed = input.measure(waitedSeconds && waitedSeconds * 1000);
  // The set never deletes a Release that has its label but that it has never written.
  const deletable = unmatched.filter((r) => !r.metadata.deletionTimestamp && r.metadata.annotations?.[SET_REVISION]);
  if (spec.onUnmatch === "Keep" || deletable.length === 0 || spec.suspend || isOutdated) return { delete: [], status };
  if (spec.approvals?.deletion?.id === id) return { delete: deletable, status };
  const limit = resolveCount(spec.maxDelete, matched.length + unmatched.length);
  // Terminating Releases count toward maxDelete, because an unreachable cluster can delay deletion for a long time.
  const terminating = unmatched.filter((r) => r.metadata.deletionTimestamp).length;
  if (afterRestore || doubt || input.parentLimit || matched.length === 0 || deletable.length + terminating > limit) {
    const allowed = `spec.maxDelete allows ${limit}${terminating > 0 ? `, and ${terminating} are being deleted` : ""}`;
    const cause = afterRestore
      ? "the set was restored from a backup that may be outdated"
      : matched.length === 0
      ? `no ${spec.items ? "Release" : "cluster"} would be left`
      : input.parentLimit ?? (deletable.length + terminating > limit ? allowed : undefined);
    const isOnlyLimited = !afterRestore && !doubt && matched.length > 0;
    const blocked =
      `${formatCount(deletable.length, "Release")} would be deleted, because their clusters${
        spec.items ? " or items" : ""
      } left the set; ${[cause, doubt].filter(Boolean).join("; ")}. ` +
      "Unless deletionPolicy is Orphan, this deletes the objects that no other Release takes over, and the data in them. " +
      `Correct spec.clusters or the clusters' labels${
        spec.items ? ", restore the items" : ""
      }, or approve the deletion${isOnlyLimited && spec.items ? MOVE_NOTE : ""}`;
    return { delete: [], status, blocked: { message: blocked, releases: deletable }, isOnlyLimited };
  }
  const delay = durationMs(spec.deletionDelay);
  const checkpoint = Math.floor(Math.floor(Math.min(1, elapsed / delay) * CHECKPOINTS) * delay / CHECKPOINTS / 1000);
  if (checkpoint > 0) status.waitedSeconds = checkpoint;
  const remaining = delay - elapsed;
  if (remaining <= 0) return { delete: deletable.filter((release) => !undecided?.has(release)), status, undecided };
  // Rounded, so that the time in the status does not change with each reconcile.
  return { delete: [], status, undecided, delayed: deletable, requeueAt: Math.round((now + remaining) / 1000) * 1000 };
}

/**
 * Computes the ID that a deletion approval refers to. It is stable while Releases are deleted, so an approval survives
 * a crash. It changes when another cluster leaves the set, or when the same clusters leave again later.
 */
function computeApprovalId(since: string, matched: readonly string[]): string {
  return sha256(JSON.stringify([since, ...[...matched].sort()])).slice(0, 12);
}

/** The time by which a Release's timeouts and retries are measured. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { isActionRunning, rolloutStatus } from "../../../shared/release/common/mod.ts";

/** If the wall clock and the monotonic clock diverge by more than this, the wall clock is considered to have jumped. */
const JUMP_MS = 2_000;
/**
 * How far a stored timestamp may be in the future without indicating that the wall clock was set back. Each rollout's
 * start time is at least a second after the previous one's, so rollouts in quick succession are slightly ahead.
 */
const AHEAD_MS = 30_000;

/**
 * A clock that protects a Release's timeouts from jumps of the wall clock. Timeouts count from timestamps in the
 * status, so a jump would shorten or extend them.
 *
 * Normally this clock equals the wall clock. After a jump, it continues at the pace of the monotonic clock. It returns
 * to the wall clock once the running work has finished and the wall clock has caught up with the stored timestamps.
 */
export class SteadyClock {
  /** The last time minus the monotonic time at that moment. */
  #offset: number | undefined;

  /** Returns the time in ms since the epoch, and whether earlier readings are no longer comparable with it. */
  read(release: Release, wallTime: number, monotonic: number): { now: number; hasJumped: boolean } {
    const steady = this.#offset === undefined ? wallTime : Math.round(monotonic + this.#offset);
    const latest = findLatestTimestamp(release);
    const isAhead = latest > wallTime + AHEAD_MS;
    const continues = Math.abs(steady - wallTime) > JUMP_MS && (isAhead || isBusy(release));
    const now = continues ? steady : isAhead ? latest : wallTime;
    this.#offset = now - monotonic;
    return { now, hasJumped: Math.abs(now - steady) > JUMP_MS };
  }
}

function isBusy({ status = {} }: Release): boolean {
  const { history, remediation } = status;
  return (history !== undefined && rolloutStatus(status) === "Unknown") || isActionRunning(status) ||
    (remediation?.nextRetryAt ?? remediation?.rollbackAt) !== undefined;
}

function findLatestTimestamp({ metadata, status }: Release): number {
  const rollout = status?.history?.at(-1);
  const times = [
    metadata.deletionTimestamp,
    rollout?.startedAt,
    rollout?.finishedAt,
    status?.lifecycle?.startedAt,
    ...(status?.corrections ?? []).map(({ time }) => time),
  ];
  return times.reduce((latest, time) => Math.max(latest, time ? Date.parse(time) : 0), 0);
}

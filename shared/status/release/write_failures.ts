/** Detects writes that Convoy's API server keeps rejecting, as opposed to failures that a retry fixes. @module */
import { shortenMessage } from "../../base/format/mod.ts";
import { describeRejectedWrite } from "../../kube/client/mod.ts";

const MIN_ATTEMPTS = 3;
const MIN_DURATION_MS = 10_000;
const MAX_MESSAGE_LENGTH = 1_000;

/** Counts, for each Release, the reconciles that failed because the API server rejected a write. */
export class WriteFailures {
  readonly #streaks = new Map<string, { since: number; attempts: number }>();

  /**
   * Counts a failed reconcile if Convoy's API server has rejected a write.
   * @param now the monotonic time
   * @returns a message for the Release's status, once there have been `MIN_ATTEMPTS` rejections and the first is at
   * least `MIN_DURATION_MS` old
   */
  record(key: string, error: unknown, now: number): string | undefined {
    const message = describeRejectedWrite(error);
    if (!message) return undefined;
    const streak = this.#streaks.getOrInsert(key, { since: now, attempts: 0 });
    const isLasting = ++streak.attempts >= MIN_ATTEMPTS && now - streak.since >= MIN_DURATION_MS;
    return isLasting ? shortenMessage(message, MAX_MESSAGE_LENGTH) : undefined;
  }

  forget(key: string): void {
    this.#streaks.delete(key);
  }
}

/** An injectable clock, so that tests do not have to sleep. @module */
import { setImmediate, setTimeout as delay } from "node:timers/promises";

/** Provides timers and two measures of time, both in milliseconds. */
export interface Clock {
  /** The wall-clock time since the Unix epoch. It can jump in both directions, so use it only for timestamps. */
  now(): number;
  /** The time since an arbitrary origin. It never jumps, so use it for intervals. It is valid only in this process. */
  monotonic(): number;
  /** Calls `callback` once after `ms` milliseconds. Returns a function that cancels the timer. */
  after(ms: number, callback: () => void): () => void;
  /**
   * Resolves when the caller may go on with work that does no I/O. Promises alone never let timers and sockets run, so a
   * long sequence of such work would keep a process from renewing its Leases. Simulated time does not need this.
   */
  awaitTimeSlice?(): Promise<void>;
}

const TIME_SLICE_MS = 50;
/** Deno runs dozens of immediates and due timers in a row without reading its sockets, so a pause needs a real delay. */
const PAUSE_MS = 2;
/** The current turn of the event loop, from the first call of `awaitTimeSlice` in it. */
let turn: { startedAt: number; ended: Promise<void>; pause?: Promise<void> } | undefined;

/** The real clock. Timer delays are capped at 2^31−1 milliseconds, the limit of `setTimeout`. */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  after(ms, callback) {
    const id = setTimeout(callback, Math.min(ms, 2 ** 31 - 1));
    return () => clearTimeout(id);
  },
  async awaitTimeSlice() {
    while (turn && performance.now() - turn.startedAt > TIME_SLICE_MS) {
      await (turn.pause ??= turn.ended.then(() => delay(PAUSE_MS)));
    }
    turn ??= { startedAt: performance.now(), ended: setImmediate().then(() => turn = undefined) };
  },
};

const TIMEOUT_PARTS = 4;

/**
 * Like {@link Clock.after}, for a timeout on a peer's response. The time is split into consecutive timers, so that a
 * pause of this process, such as a garbage collection, uses up only one of them. A response that arrived during the
 * pause is then read before the timeout expires.
 */
export function startPeerTimeout(clock: Clock, ms: number, onTimeout: () => void): () => void {
  let cancel: () => void;
  const wait = (parts: number): void => {
    cancel = clock.after(ms / TIMEOUT_PARTS, parts > 1 ? () => wait(parts - 1) : onTimeout);
  };
  wait(TIMEOUT_PARTS);
  return () => cancel();
}

/** Resolves after `ms` milliseconds on the given clock. Rejects with the signal's reason if aborted. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const onAbort = () => {
      cancel();
      reject(signal!.reason);
    };
    const cancel = clock.after(ms, () => {
      signal?.removeEventListener("abort", onAbort);
      resolve();
    });
    signal?.addEventListener("abort", onAbort, { once: true });
  });
}

/**
 * Returns a function that gives an upper bound of the time since this call. The monotonic clock stops while the machine
 * sleeps, and the wall clock can be set back, so it takes the larger of the two. Use it where expiring late is unsafe.
 */
export function startExpiryTimer(clock: Clock): () => number {
  const wall = clock.now();
  const monotonic = clock.monotonic();
  return () => Math.max(clock.now() - wall, clock.monotonic() - monotonic);
}

/** Returns the `perf` option of an LRUCache. That library never expires an entry that was added at time 0. */
export function cacheClock(clock: Clock): { now(): number } {
  return { now: () => clock.monotonic() + 1 };
}

/** Formats a timestamp like metav1.Time, as RFC 3339 in UTC with second precision. */
export function rfc3339(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, -".000Z".length)}Z`;
}

/** Formats a time with microseconds, like Kubernetes' MicroTime. */
export function formatMicroTime(ms: number): string {
  return new Date(ms).toISOString().replace("Z", "000Z");
}

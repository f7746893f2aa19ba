/** Deletes Events a fixed time after their last change, like kube-apiserver, and caps their total number. @module */
import { getObject } from "../../shared/base/json_fields/mod.ts";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import { scan, type Storage, StorageConflict } from "../storage/mod.ts";
import { parseJsonObject } from "../../shared/base/json/mod.ts";

interface ExpireEventsOptions {
  storage: Storage;
  clock: Clock;
  logger: Logger;
  /** Maximum number of Events. Beyond it, the oldest are deleted early. @default 20_000 */
  max?: number;
  /** Time from the last change of an Event until it is deleted. @default EVENT_TTL_SECONDS */
  ttlSeconds?: number | undefined;
}

const PREFIX = "/core/events/";
/** Default lifetime of an Event, matching kube-apiserver. */
export const EVENT_TTL_SECONDS = 3_600;

/** Maximum number of deletes per batch, so that many expiring Events do not delay other writes. */
const BATCH_SIZE = 100;
/** Delay between batches and between retries. */
const PAUSE_MS = 1_000;

/** Starts expiring Events. Returns a function that stops it and waits for the current batch. */
export async function expireEvents(options: ExpireEventsOptions): Promise<() => Promise<void>> {
  // Storage with native TTLs expires Events itself, and sweeps by several servers would only conflict.
  if (options.storage.expires) return async () => {};
  const expiry = new EventExpiry(options);
  await expiry.start();
  return () => expiry.stop();
}

class EventExpiry {
  readonly #options: ExpireEventsOptions & { max: number };
  /** Expiry times by storage key, earliest first. An update moves its key to the end. */
  #due = new Map<string, { revision: number; at: number }>();
  #cancelWatch = () => {};
  #cancelRestart = () => {};
  #timer: { at: number; cancel(): void } | undefined;
  #busy = false;
  #sweeping: Promise<void> = Promise.resolve();
  #stopped = false;

  constructor(options: ExpireEventsOptions) {
    this.#options = { max: 20_000, ...options };
  }

  async start(): Promise<void> {
    const { storage, clock, logger, ttlSeconds = EVENT_TTL_SECONDS } = this.#options;
    const ttlMs = ttlSeconds * 1000;
    const now = clock.now();
    const dueIfNew = clock.monotonic() + ttlMs;
    const found: [string, { revision: number; at: number }][] = [];
    const revision = await scan(
      storage,
      PREFIX,
      ({ key, value, revision }) =>
        void found.push([key, { revision, at: dueIfNew - Math.max(0, now - (parseLastChange(value) ?? now)) }]),
      (error) => logger.error("A stored Event is unreadable and will not expire", error),
    );
    this.#due = new Map(found.sort(([, a], [, b]) => a.at - b.at));
    const cancel = await storage.watch(PREFIX, revision, (event) => {
      this.#due.delete(event.key);
      if (event.type !== "DELETE") {
        this.#due.set(event.key, { revision: event.revision, at: clock.monotonic() + ttlMs });
      }
      this.#schedule();
    }, (error) => {
      if (this.#stopped) return;
      logger.error("Lost the watch on Events; restarting it", error);
      this.#scheduleRestart();
    });
    if (this.#stopped) return cancel();
    this.#cancelWatch = cancel;
    this.#schedule();
  }

  #scheduleRestart(): void {
    if (this.#stopped) return;
    this.#cancelRestart = this.#options.clock.after(PAUSE_MS, () => {
      this.start().catch((error) => {
        this.#options.logger.error("Failed to list Events for expiry; retrying", error);
        this.#scheduleRestart();
      });
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#cancelWatch();
    this.#cancelRestart();
    this.#timer?.cancel();
    await this.#sweeping;
  }

  /** Schedules a sweep for the earliest expiry, unless an earlier sweep is already scheduled. */
  #schedule(pause = 0): void {
    const first = this.#due.values().next().value;
    if (this.#stopped || this.#busy || !first) return;
    const now = this.#options.clock.monotonic();
    const at = Math.max(now + pause, this.#due.size > this.#options.max ? now : first.at);
    if (this.#timer && this.#timer.at <= at) return;
    this.#timer?.cancel();
    const cancel = this.#options.clock.after(at - now, () => {
      this.#timer = undefined;
      this.#busy = true;
      this.#sweeping = this.#sweep().then(() => {
        this.#busy = false;
        this.#schedule(PAUSE_MS);
      });
    });
    this.#timer = { at, cancel };
  }

  async #sweep(): Promise<void> {
    const { storage, clock, max, logger } = this.#options;
    const now = clock.monotonic();
    const batch: Promise<unknown>[] = [];
    const failed: [string, { revision: number; at: number }][] = [];
    let size = this.#due.size;
    for (const [key, { revision, at }] of this.#due) {
      if (batch.length >= BATCH_SIZE || (at > now && size <= max)) break;
      this.#due.delete(key);
      size--;
      batch.push(
        storage.delete(key, revision).catch((error) => {
          // The Event was updated or deleted concurrently, and the watch will report that change.
          if (error instanceof StorageConflict) return;
          failed.push([key, { revision, at }]);
          if (failed.length === 1) logger.error("Failed to delete expired Events; retrying", error);
        }),
      );
    }
    await Promise.all(batch);
    if (failed.length > 0) this.#due = new Map([...failed.filter(([key]) => !this.#due.has(key)), ...this.#due]);
  }
}

/** Returns the latest timestamp in a stored Event, in ms since the epoch. */
function parseLastChange(value: string): number | undefined {
  const event = parseJsonObject(value);
  if (!event) return undefined;
  const metadata = getObject(event, "metadata");
  const series = getObject(event, "series");
  const times = [event["lastTimestamp"], event["eventTime"], series["lastObservedTime"], metadata["creationTimestamp"]]
    .map((time) => typeof time === "string" ? Date.parse(time) : NaN)
    .filter((time) => !Number.isNaN(time));
  return times.length > 0 ? Math.max(...times) : undefined;
}

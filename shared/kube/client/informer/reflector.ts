/**
 * The reflector keeps a sink in sync with one resource by listing and watching it.
 *
 * - A 410 response or event triggers a relist. The sink compares the list with its cache to find missed deletions.
 * - A watch that reaches its timeout resumes from the last bookmark or event without a relist.
 * - A watch that ends early without an event is retried with backoff. The third such failure in a row triggers a
 * relist.
 * - A watch that outlasts its timeout may have lost events, and triggers a relist.
 * - A list that is older than the last observed resource version is discarded.
 * - The reflector also relists periodically, because servers have been known to drop events silently.
 *
 * @module
 */
import { MAX_RETRY_AFTER_MS } from "../../../base/net/mod.ts";
import { Backoff, type BackoffOptions, type Clock, type Logger, sleep } from "../../../base/runtime/mod.ts";
import { type KubeClient, UnexpectedResponseError, type WatchEvent } from "../contract.ts";
import { isStatus, toStatusError } from "../http/response.ts";
import { StatusError } from "../status.ts";
import { isOlder, keyOf, type KubeObject, type Resource } from "../types.ts";
import { isKubeMessage } from "../kube_messages.ts";

/** Receives the objects and changes that a reflector observes. */
interface ReflectorSink<T> {
  /** Replaces all objects with a consistent snapshot. Objects that are missing from it have been deleted. */
  replace(objects: T[], version: string): void;
  set(object: T): void;
  delete(object: T): void;
  /** Converts each object of a snapshot as it arrives, so that a list is never held in memory in its original form. */
  prepare?(object: T): T;
  /** Called when a list or watch fails. The sink may be stale until {@link onLive} is called. */
  onLost?(error: Error): void;
  /** Called when a watch is established and the sink is current. */
  onLive?(): void;
}

/** Where a reflector is in the history of its resource. The reflector updates it, so that another one can continue. */
export interface ReflectorPosition {
  /** The last observed resource version, or "" before the first list. */
  version: string;
  /** The sink may already contain changes up to this later version, so their intermediate states are not delivered. */
  replayUntil: string;
}

export interface ReflectorOptions {
  client: KubeClient;
  resource: Resource;
  clock: Clock;
  logger: Logger;
  namespace?: string;
  labelSelector?: string;
  fieldSelector?: string;
  /** Allows the server to omit `metadata.managedFields`. */
  dropManagedFields?: boolean;
  /** Number of objects per list page. @default 500 */
  pageSize?: number;
  /**
   * Relist interval, multiplied by a random factor between 1 and 2. The relist waits for the current watch to end.
   * @default 3_600_000
   */
  relistMs?: number;
  /** Whether `sendInitialEvents` is tried before a list. @default true */
  watchList?: boolean;
  /** Time without events or bookmarks after which a watch is resumed with a new request. @default no limit */
  idleMs?: number;
  /** The server-side watch timeout, which is multiplied by a random factor between 1 and 2. @default 300 */
  timeoutSeconds?: number;
  backoff?: BackoffOptions;
  /** Returns a lower limit for the delay after a failure. */
  minRetryMs?: () => number;
  /** Returns a random number in [0, 1). @default Math.random */
  random?: () => number;
}

/** A watch that stays open for this long resets the backoff. */
const STABLE_MS = 5_000;
/** A watch that ends sooner than this without any event counts as a failure. */
const EARLY_MS = 30_000;
/** How long a watch may stay open beyond its server-side timeout before the client aborts it. */
const OVERDUE_MS = 30_000;
/** Number of consecutive watch failures that triggers a relist. */
const MAX_WATCH_FAILURES = 3;
/** Number of consecutive stale lists after which the server is assumed to have been restored from a backup. */
const MAX_STALE_LISTS = 10;
/** Timeout for the initial events. A server that ignores `sendInitialEvents` never sends the closing bookmark. */
const INITIAL_MS = 60_000;

/**
 * Thrown by a client's `watch` when it now points to a different server. The reflector then relists and accepts the
 * result regardless of its resource version.
 */
export class ServerChangedError extends Error {
  override readonly name = "ServerChangedError";
}

/** Runs until the signal is aborted; never throws. It starts with a list, unless the position has a version. */
export async function runReflector<T extends KubeObject>(
  options: ReflectorOptions,
  sink: ReflectorSink<T>,
  position: ReflectorPosition,
  signal: AbortSignal,
): Promise<void> {
  await new Reflector(options, sink, position, signal).run();
}

class Reflector<T extends KubeObject> {
  readonly #options: ReflectorOptions;
  readonly #sink: ReflectorSink<T>;
  readonly #signal: AbortSignal;
  readonly #backoff: Backoff;
  readonly #position: ReflectorPosition;
  #mustList: boolean;
  #watchList: boolean;
  /** Forces the next snapshot to come from a list, even if the server supports `sendInitialEvents`. */
  #listOnce = false;
  #watchFailures = 0;
  #staleLists = 0;
  /** The time of the next periodic relist, on the monotonic clock. */
  #relistAt: number;

  constructor(options: ReflectorOptions, sink: ReflectorSink<T>, position: ReflectorPosition, signal: AbortSignal) {
    this.#options = options;
    this.#sink = sink;
    this.#signal = signal;
    this.#position = position;
    this.#mustList = position.version === "";
    this.#relistAt = this.#mustList ? 0 : this.#nextRelistTime();
    this.#watchList = options.watchList ?? true;
    this.#backoff = new Backoff({ random: options.random ?? Math.random, ...options.backoff });
  }

  async run(): Promise<void> {
    while (!this.#signal.aborted) {
      try {
        if (this.#mustList && (!this.#watchList || this.#listOnce)) await this.#list();
        await this.#watch();
      } catch (error) {
        if (this.#signal.aborted) return;
        const wait = Math.max(this.#handleFailure(error), this.#backoff.next(), this.#options.minRetryMs?.() ?? 0);
        this.#sink.onLost?.(error instanceof Error ? error : new Error(String(error)));
        this.#options.logger.debug("Watch failed", {
          resource: this.#options.resource.plural,
          error: error instanceof Error ? error.message : String(error),
          waitMs: Math.round(wait),
        });
        await sleep(this.#options.clock, wait, this.#signal).catch(() => {});
      }
    }
  }

  /** Decides how to recover from a failure. Returns the delay that the server requested, in milliseconds. */
  #handleFailure(error: unknown): number {
    const initial = this.#mustList;
    if (!(error instanceof StatusError)) {
      if (error instanceof InitialEventsTimeoutError) this.#watchList = false;
      if (error instanceof ServerChangedError) {
        this.#position.version = "";
        this.#mustList = true;
      }
      if (error instanceof OverdueWatchError) this.#mustList = this.#listOnce = true;
      // A watch can open on a proxy's page. Only a list then shows whether the API server responds.
      const isFruitless = error instanceof ShortWatchError ||
        error instanceof UnexpectedResponseError && error.code === 200;
      if (isFruitless && ++this.#watchFailures >= MAX_WATCH_FAILURES) {
        this.#watchFailures = 0;
        this.#mustList = true;
        this.#listOnce = true;
      }
      return 0;
    }
    if (error.code === 410) {
      this.#mustList = true;
    } else if (isTooLarge(error)) {
      this.#mustList = true;
      this.#listOnce = true;
    } else if (initial && this.#watchList && [400, 405, 422, 500, 501].includes(error.code)) {
      // The server does not support `sendInitialEvents`, so fall back to a list.
      this.#watchList = false;
    } else if (!initial && ++this.#watchFailures >= MAX_WATCH_FAILURES) {
      this.#watchFailures = 0;
      this.#mustList = true;
    }
    return Math.min((Number(error.status.details?.retryAfterSeconds) || 0) * 1000, MAX_RETRY_AFTER_MS);
  }

  /** Performs a consistent, paginated list and passes the complete result to the sink. */
  async #list(): Promise<void> {
    const { client, resource, pageSize = 500 } = this.#options;
    let objects: T[] = [];
    let version = "";
    let next: string | undefined;
    let limit: number | undefined = pageSize;
    do {
      try {
        const page = await client.list<T>(resource, {
          ...this.#selection(),
          signal: this.#signal,
          ...(limit ? { limit } : {}),
          ...(next ? { continue: next } : {}),
        });
        for (const item of page.items) {
          // Some servers omit apiVersion and kind from list items.
          item.apiVersion ??= page.apiVersion;
          item.kind ??= resource.kind;
          objects.push(this.#sink.prepare?.(item) ?? item);
        }
        version = page.metadata.resourceVersion;
        next = page.metadata.continue || undefined;
      } catch (error) {
        // If the continue token has expired, list again without pagination.
        if (!next || !(error instanceof StatusError) || error.code !== 410) throw error;
        objects = [];
        next = undefined;
        limit = undefined;
        continue;
      }
      if (next === undefined) break;
    } while (!this.#signal.aborted);
    this.#accept(objects, version);
  }

  #accept(objects: T[], version: string): void {
    // A list that was canceled is incomplete.
    this.#signal.throwIfAborted();
    if (isOlder(version, this.#position.version)) {
      if (++this.#staleLists < MAX_STALE_LISTS) {
        throw new StaleListError(this.#options.resource.plural, version, this.#position.version);
      }
      this.#options.logger.info(
        "Accepting an older resource version because the server appears to have been restored from a backup",
        { resource: this.#options.resource.plural, version, seen: this.#position.version },
      );
    }
    this.#relistAt = this.#nextRelistTime();
    this.#staleLists = 0;
    this.#listOnce = false;
    this.#position.version = version;
    this.#position.replayUntil = "";
    this.#mustList = false;
    this.#sink.replace(objects, version);
  }

  #nextRelistTime(): number {
    const { clock, relistMs = 3_600_000, random = Math.random } = this.#options;
    return clock.monotonic() + relistMs * (1 + random());
  }

  async #watch(): Promise<void> {
    const { client, resource, clock, idleMs, timeoutSeconds = 300, random = Math.random } = this.#options;
    const seconds = Math.round(timeoutSeconds * (1 + random()));
    const initial = this.#mustList ? new Map<string, T>() : undefined;
    const replayed = new Map<string, WatchEvent<T>>();
    const abort = new AbortController();
    const onAbort = () => abort.abort(this.#signal.reason);
    this.#signal.addEventListener("abort", onAbort, { once: true });
    const overdueMs = seconds * 1000 + OVERDUE_MS;
    let stopOverdue = clock.after(overdueMs, () => abort.abort(new Error("the watch was not opened in time")));
    const stopInitial = initial
      ? clock.after(INITIAL_MS, () => abort.abort(new InitialEventsTimeoutError(resource.plural)))
      : () => {};
    const started = clock.monotonic();
    let events = 0;
    let open = false;
    let isIdle = false;
    let activeAt = started;
    let stopIdle = () => {};
    const checkIdle = (limitMs: number): void => {
      const remainingMs = activeAt + limitMs - clock.monotonic();
      isIdle = remainingMs <= 0;
      if (isIdle) abort.abort();
      else stopIdle = clock.after(remainingMs, () => checkIdle(limitMs));
    };
    try {
      const stream = await client.watch<T>(resource, {
        ...this.#selection(),
        allowWatchBookmarks: true,
        timeoutSeconds: seconds,
        signal: abort.signal,
        ...(initial
          ? { sendInitialEvents: true, resourceVersionMatch: "NotOlderThan" as const }
          : { resourceVersion: this.#position.version }),
      });
      open = true;
      stopOverdue();
      stopOverdue = clock.after(overdueMs, () => abort.abort(new OverdueWatchError()));
      activeAt = clock.monotonic();
      if (idleMs) checkIdle(idleMs);
      if (!initial) this.#sink.onLive?.();
      for await (const event of stream) {
        if (this.#signal.aborted) return;
        events++;
        activeAt = clock.monotonic();
        if (this.#mustList) {
          if (this.#handleInitialEvent(event, initial!)) {
            stopInitial();
            this.#sink.onLive?.();
          }
        } else if (isOlder(this.#position.version, this.#position.replayUntil)) {
          this.#handleReplayedEvent(event, replayed);
        } else this.#handleEvent(event);
      }
      // kube-apiserver sends bookmarks only every minute, so silence also ends a replay.
      if (isIdle && !this.#signal.aborted) this.#endReplay(replayed);
      // An aborted watch ends without an error, so throw the timeout that caused the abort.
      if (abort.signal.aborted && !isIdle && !this.#signal.aborted) throw abort.signal.reason;
    } finally {
      stopOverdue();
      stopIdle();
      stopInitial();
      this.#signal.removeEventListener("abort", onAbort);
      if (open && !this.#mustList && clock.monotonic() - started >= STABLE_MS) this.#backoff.reset();
    }
    if (this.#signal.aborted) return;
    const durationMs = clock.monotonic() - started;
    if (this.#mustList) throw new ShortWatchError(resource.plural);
    if (events === 0 && !isIdle && durationMs < Math.min(EARLY_MS, seconds * 500)) {
      throw new ShortWatchError(resource.plural);
    }
    this.#watchFailures = 0;
    if (clock.monotonic() >= this.#relistAt) this.#mustList = true;
    // Back off to avoid a busy loop with a server that closes the watch after every event.
    if (durationMs < 1000) await sleep(clock, this.#backoff.next(), this.#signal).catch(() => {});
  }

  /** Collects one initial event. Returns true when the initial events are complete. */
  #handleInitialEvent(event: WatchEvent<T>, into: Map<string, T>): boolean {
    switch (event.type) {
      case "ADDED":
      case "MODIFIED":
        into.set(keyOf(event.object), this.#sink.prepare?.(event.object) ?? event.object);
        return false;
      case "DELETED":
        into.delete(keyOf(event.object));
        return false;
      case "ERROR":
        throw toWatchError(event);
      case "BOOKMARK": {
        if (event.object.metadata.annotations?.["k8s.io/initial-events-end"] !== "true") return false;
        this.#accept([...into.values()], event.object.metadata.resourceVersion ?? "");
        into.clear();
        return true;
      }
    }
  }

  /** Collects the last event of each object, and delivers them all when the replay is complete. */
  #handleReplayedEvent(event: WatchEvent<T>, into: Map<string, WatchEvent<T>>): void {
    if (event.type === "ERROR") throw toWatchError(event);
    const { resourceVersion = "" } = event.object.metadata;
    const { replayUntil } = this.#position;
    into.set(event.type === "BOOKMARK" ? "" : keyOf(event.object), event);
    if (!isOlder(resourceVersion, replayUntil)) this.#endReplay(into);
    else if (event.type === "BOOKMARK") {
      // The server lacks a version that the sink has seen, as it would after a restore from a backup.
      this.#mustList = true;
      throw new StaleListError(this.#options.resource.plural, resourceVersion, replayUntil);
    }
  }

  #endReplay(replayed: Map<string, WatchEvent<T>>): void {
    for (const event of replayed.values()) this.#handleEvent(event);
    replayed.clear();
  }

  #handleEvent(event: WatchEvent<T>): void {
    if (event.type === "ERROR") throw toWatchError(event);
    const version = event.object.metadata.resourceVersion;
    if (event.type === "DELETED") this.#sink.delete(event.object);
    else if (event.type !== "BOOKMARK") this.#sink.set(event.object);
    if (version && !isOlder(version, this.#position.version)) this.#position.version = version;
  }

  #selection(): Pick<ReflectorOptions, "namespace" | "labelSelector" | "fieldSelector" | "dropManagedFields"> {
    const { namespace, labelSelector, fieldSelector, dropManagedFields } = this.#options;
    return {
      ...(dropManagedFields ? { dropManagedFields } : {}),
      ...(namespace ? { namespace } : {}),
      ...(labelSelector ? { labelSelector } : {}),
      ...(fieldSelector ? { fieldSelector } : {}),
    };
  }
}

class ShortWatchError extends Error {
  override readonly name = "ShortWatchError";
  constructor(plural: string) {
    super(`The watch of ${plural} was closed early and without an event`);
  }
}

class OverdueWatchError extends Error {
  override readonly name = "OverdueWatchError";
  constructor() {
    super("the server did not close the watch after its timeout");
  }
}

class StaleListError extends Error {
  override readonly name = "StaleListError";
  constructor(plural: string, version: string, seen: string) {
    super(
      `The list of ${plural} has resource version ${version}, which is older than the last observed version ${seen}`,
    );
  }
}

class InitialEventsTimeoutError extends Error {
  override readonly name = "InitialEventsTimeoutError";
  constructor(plural: string) {
    super(`Timed out waiting for the initial watch events of ${plural}`);
  }
}

function toWatchError(event: { object: unknown }): Error {
  return isStatus(event.object) ? toStatusError(event.object) : new Error("The watch ended with an error");
}

/** Reports whether an error is a 504 with the cause ResourceVersionTooLarge. */
function isTooLarge(error: StatusError): boolean {
  return error.code === 504 &&
    (error.status.details?.causes?.some((c) => c.reason === "ResourceVersionTooLarge") === true ||
      isKubeMessage(error.message, "ResourceVersionTooLarge"));
}

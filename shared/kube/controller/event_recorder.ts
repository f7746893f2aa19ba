/** Sends core/v1 Events in the background, with aggregation, rate limiting and a bounded queue. @module */
import {
  backoffDelay,
  type Clock,
  ExpiringCache,
  type Logger,
  type Metrics,
  rfc3339,
  sleep,
} from "../../base/runtime/mod.ts";
import { hasReason, ignoreReasons, type KubeClient, type KubeObject, RateLimiter, StatusError } from "../client/mod.ts";
import type { EventRecorder } from "./contract.ts";
import { type CoreEvent, EVENTS } from "./resources.ts";
import { runInTerm } from "./term.ts";

export interface EventRecorderOptions {
  client: KubeClient;
  clock: Clock;
  logger: Logger;
  metrics?: Metrics;
  /** Name of the reporting component, such as `convoy-controller-manager`. */
  component: string;
  /** Identity of the reporting process. */
  instance: string;
  /** Maximum number of queued events. Further events are dropped and counted. @default 1000 */
  queueSize?: number;
  /** Maximum burst of events per object. @default 25 */
  burst?: number;
  /** Sustained rate of events per object, per second. @default 1/60 */
  qps?: number;
}

export interface StoppableRecorder extends EventRecorder {
  /** Flushes queued events for at most `ms`, then stops recording. */
  stop(ms?: number): Promise<void>;
}

interface Entry {
  objectKey: string;
  event: CoreEvent;
  /** Whether the Event has been created on the server. */
  sent: boolean;
  queued: boolean;
}

const MAX_MESSAGE_LENGTH = 1024;
const MAX_ATTEMPTS = 4;
/** A repetition after a longer pause is a new Event. This exceeds the default resync and the longest retry delay. */
const SERIES_GAP_MS = 900_000;
/** While more Events than the backlog are queued, a batch of them is sent concurrently. */
const BACKLOG = 100;
const BATCH = 32;

/** Creates a recorder. Events with the same object, type, reason and message are merged into one Event with a count. */
export function createEventRecorder(options: EventRecorderOptions): StoppableRecorder {
  const abort = new AbortController();
  const { qps = 1 / 60, burst = 25, clock } = options;
  const recent = new ExpiringCache<Entry>({ max: 4096, ttl: SERIES_GAP_MS }, clock);
  // A limiter that has refilled equals a new one.
  const refillMs = Math.ceil(1000 * burst / qps);
  const limiters = new ExpiringCache<RateLimiter>({ max: 4096, ttl: refillMs, updateAgeOnGet: true }, clock);
  const queue: Entry[] = [];
  const counter = options.metrics?.counter(
    "convoy_events_total",
    "Number of Kubernetes Events recorded, by delivery result",
    ["result"],
  );
  let sending: Promise<void> | undefined;

  function record(involved: KubeObject, type: "Normal" | "Warning", reason: string, message: string): void {
    const text = message.length > MAX_MESSAGE_LENGTH ? message.slice(0, MAX_MESSAGE_LENGTH - 1) + "…" : message;
    const { namespace, name, uid } = involved.metadata;
    const objectKey = [involved.apiVersion, involved.kind, namespace ?? "", name, uid ?? ""].join("\n");
    let limiter = limiters.get(objectKey);
    if (!limiter) limiters.set(objectKey, limiter = new RateLimiter(qps, burst, clock));
    if (!limiter.tryAcquire()) return void counter?.inc({ result: "limited" });
    const id = [objectKey, type, reason, text].join("\n");
    let entry = recent.get(id);
    if (entry) {
      entry.event.count++;
      entry.event.lastTimestamp = rfc3339(options.clock.now());
    } else {
      entry = { objectKey, event: newEvent(involved, type, reason, text), sent: false, queued: false };
    }
    if (entry.queued) return;
    if (queue.length >= (options.queueSize ?? 1000)) return void counter?.inc({ result: "dropped" });
    recent.set(id, entry);
    entry.queued = true;
    queue.push(entry);
    // Send in a microtask so that duplicates recorded in the same tick share one request. All roles share the queue.
    sending ??= Promise.resolve().then(() => runInTerm(undefined, drain)).finally(() => sending = undefined);
  }

  function newEvent(involved: KubeObject, type: "Normal" | "Warning", reason: string, message: string): CoreEvent {
    const { namespace, name, uid, resourceVersion } = involved.metadata;
    const now = rfc3339(options.clock.now());
    const suffix = crypto.randomUUID().replaceAll("-", "").slice(0, 16);
    return {
      apiVersion: "v1",
      kind: "Event",
      // Events about cluster-scoped objects belong in the default namespace.
      metadata: { namespace: namespace ?? "default", name: `${name.slice(0, 230)}.${suffix}` },
      involvedObject: {
        apiVersion: involved.apiVersion,
        kind: involved.kind,
        name,
        ...(namespace ? { namespace } : {}),
        ...(uid ? { uid } : {}),
        ...(resourceVersion ? { resourceVersion } : {}),
      },
      type,
      reason: reason.slice(0, 128),
      message,
      count: 1,
      firstTimestamp: now,
      lastTimestamp: now,
      source: { component: options.component },
      reportingComponent: options.component,
      reportingInstance: options.instance,
    };
  }

  async function drain(): Promise<void> {
    while (queue.length > 0) {
      const batch = queue.splice(0, queue.length > BACKLOG ? BATCH : 1);
      await Promise.all(Map.groupBy(batch, ({ objectKey }) => objectKey).values().map(sendInOrder));
    }
  }

  async function sendInOrder(entries: readonly Entry[]): Promise<void> {
    for (const entry of entries) {
      entry.queued = false;
      try {
        await send(entry);
        counter?.inc({ result: "sent" });
      } catch (error) {
        counter?.inc({ result: "failed" });
        if (!abort.signal.aborted) {
          options.logger.debug("Failed to send event", { reason: entry.event.reason, error: String(error) });
        }
      }
    }
  }

  async function send(entry: Entry): Promise<void> {
    for (let attempt = 0;; attempt++) {
      abort.signal.throwIfAborted();
      try {
        return await sendOnce(entry);
      } catch (error) {
        const isPermanent = error instanceof StatusError && error.code < 500 && error.code !== 429;
        if (isPermanent || attempt + 1 >= MAX_ATTEMPTS) throw error;
        await sleep(options.clock, backoffDelay(attempt, { minMs: 1000 }), abort.signal);
      }
    }
  }

  async function sendOnce(entry: Entry): Promise<void> {
    const { event } = entry;
    if (entry.sent) {
      const body = { count: event.count, lastTimestamp: event.lastTimestamp };
      try {
        await options.client.patch(EVENTS, event.metadata, { type: "merge", body }, { signal: abort.signal });
        return;
      } catch (error) {
        // The Event may have expired on the server, in which case it is created again.
        if (!hasReason(error, "NotFound")) throw error;
        entry.sent = false;
      }
    }
    // AlreadyExists means that an earlier attempt succeeded but its response was lost.
    await ignoreReasons(options.client.create(EVENTS, event, { signal: abort.signal }), "AlreadyExists");
    entry.sent = true;
  }

  return {
    event(involved, type, reason, message) {
      if (abort.signal.aborted) return;
      try {
        record(involved, type, reason, message);
      } catch (error) {
        options.logger.error("Failed to record event", error);
      }
    },
    async stop(ms = 2000) {
      const cancel = options.clock.after(ms, () => abort.abort(new Error("The event recorder was stopped")));
      await sending;
      cancel();
      abort.abort(new Error("The event recorder was stopped"));
    },
  };
}

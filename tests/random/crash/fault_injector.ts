/**
 * Intercepts requests from Convoy's processes to all API servers, names each write and injects a fault at one.
 * @module
 */
import {
  type Transport,
  TransportError,
  type TransportRequest,
  type TransportResponse,
} from "../../../shared/kube/client/mod.ts";
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { isTrue, parseRequest, type RequestInfo } from "../../../apiserver/generic/mod.ts";

/**
 * - `before`: kills the process before the write reaches the server.
 * - `after`: kills the process after the write is stored, before the response arrives.
 * - `stale`: pauses all watches of the written resource for long enough that reconciles run on stale caches.
 * - `lost`: drops the write's watch event. This violates the watch contract but has happened on real servers. Convoy
 *   recovers at its next periodic relist, which the test triggers early.
 */
export const FAULT_KINDS = ["before", "after", "stale", "lost"] as const;
/** The additional kind `away` acts like `before`, but restarts the process only after the script's next step. */
export type FaultKind = typeof FAULT_KINDS[number] | "away";

export interface Fault {
  kind: FaultKind;
  /** The name of the write, as recorded in a fault-free run. */
  write: string;
}

/** The time for which a `stale` fault pauses watches. */
const STALE_MS = 12_000;
/** The time between a dropped event and the relist. */
const RELIST_MS = 60_000;
const EXPIRED = { kind: "Status", apiVersion: "v1", metadata: {}, status: "Failure", reason: "Expired", code: 410 };

export class FaultInjector {
  /** The names of all writes so far, in order. */
  readonly writes: string[] = [];
  /** The current script step, which is part of each write's name. */
  phase = "start";
  /** Whether the fault has been injected. */
  hit = false;
  /** The number of requests in flight, excluding watches. */
  inFlight = 0;
  /** Increases with every request, response and watch event. */
  activity = 0;
  readonly #counts = new Map<string, number>();
  readonly #streams = new Set<Stream>();
  #lost: { streams: Set<Stream>; event?: string } | undefined;

  /** If `neverLists` is set, no relist follows a dropped event. */
  constructor(readonly fault: Fault | undefined, private readonly clock: Clock, private readonly neverLists = false) {}

  /** Wraps a process's transport. `life.die` must kill the process immediately. */
  transport(process: string, side: string, inner: Transport, life: { dead: boolean; die(): void }): Transport {
    return {
      ...(inner.server ? { server: inner.server } : {}),
      request: async (request) => {
        if (life.dead) throw createKilledError();
        const info = parseRequest(request.method, request.path);
        if (info?.verb === "watch") {
          const stream = new Stream(this, formatResourceId(side, info), `${process} ${request.path.split("?")[0]}`);
          return stream.wrap(await inner.request(request), this.#streams);
        }
        this.inFlight++;
        this.activity++;
        try {
          const response = await this.#exchange(process, side, request, info, inner, life);
          // A killed process must not receive the response.
          if (life.dead) throw createKilledError();
          return response;
        } finally {
          this.inFlight--;
          this.activity++;
        }
      },
      close: () => inner.close(),
    };
  }

  async #exchange(
    process: string,
    side: string,
    request: TransportRequest,
    info: RequestInfo | undefined,
    inner: Transport,
    life: { dead: boolean; die(): void },
  ): Promise<TransportResponse> {
    if (!info || !isWrite(info)) return await inner.request(request);
    const kind = this.#recordWrite(`${process}: ${describeWrite(side, info, request)}`);
    if (kind === "before" || kind === "away") {
      life.die();
      throw createKilledError();
    }
    if (kind === "lost") this.#lost = { streams: new Set(this.#findStreams(formatResourceId(side, info))) };
    if (kind === "stale") this.#pauseWatches(formatResourceId(side, info));
    const response = await inner.request(request);
    if (kind === "after") {
      life.die();
      throw createKilledError();
    }
    return response;
  }

  /** Records a write under a unique name and returns the fault to inject at it, if any. */
  #recordWrite(text: string): FaultKind | undefined {
    const id = `${this.phase}, ${text}`;
    const count = (this.#counts.get(id) ?? 0) + 1;
    this.#counts.set(id, count);
    const name = count === 1 ? id : `${id} #${count}`;
    this.writes.push(name);
    if (this.hit || this.fault?.write !== name) return undefined;
    this.hit = true;
    return this.fault.kind;
  }

  /** Whether a `stale` fault is currently pausing a watch. */
  get hasPausedWatches(): boolean {
    return [...this.#streams].some((s) => s.isPaused);
  }

  #pauseWatches(id: string): void {
    const streams = this.#findStreams(id);
    for (const stream of streams) stream.pause();
    this.clock.after(STALE_MS, () => streams.forEach((s) => s.resume()));
  }

  /** Returns the watches of a resource, or all watches if the resource has none. */
  #findStreams(id: string): Stream[] {
    const all = [...this.#streams];
    const own = all.filter((s) => s.id === id);
    return own.length > 0 ? own : all;
  }

  /** Whether to drop a watch event. A `lost` fault drops the next event from every watch of its resource. */
  shouldDrop(stream: Stream, line: string): boolean {
    const lost = this.#lost;
    if (!lost?.streams.has(stream)) return false;
    const event = parseJson(line) as JsonObject;
    if (event.type === "BOOKMARK") return false;
    const id = `${stream.id} ${getResourceVersion(event)}`;
    lost.event ??= id;
    if (lost.event !== id) return false;
    lost.streams.delete(stream);
    // The client may have renewed its watch by then, from a version after the dropped event.
    const expire = () => this.#streams.forEach((open) => open.client === stream.client && open.expire());
    if (!this.neverLists) this.clock.after(RELIST_MS, expire);
    return true;
  }
}

class Stream {
  readonly #expired = Promise.withResolvers<IteratorResult<string>>();
  #held: PromiseWithResolvers<void> | undefined;
  /** `id` names the resource. `client` also names the process, and stays the same when a watch is renewed. */
  constructor(private readonly tap: FaultInjector, readonly id: string, readonly client: string) {}

  get isPaused(): boolean {
    return this.#held !== undefined;
  }
  pause(): void {
    this.#held ??= Promise.withResolvers();
  }
  resume(): void {
    this.#held?.resolve();
    this.#held = undefined;
  }
  /** Sends 410 Expired, which makes the client relist. */
  expire(): void {
    this.#expired.resolve({ done: false, value: JSON.stringify({ type: "ERROR", object: EXPIRED }) });
  }

  wrap(response: TransportResponse, streams: Set<Stream>): TransportResponse {
    const lines = async function* (this: Stream): AsyncGenerator<string> {
      streams.add(this);
      const source = response.lines()[Symbol.asyncIterator]();
      try {
        for (;;) {
          const next = await Promise.race([source.next(), this.#expired.promise]);
          if (next.done) return;
          this.tap.activity++;
          await this.#held?.promise;
          if (!this.tap.shouldDrop(this, next.value)) yield next.value;
        }
      } finally {
        streams.delete(this);
        source.return?.().catch(() => {});
      }
    };
    return { ...response, text: () => response.text(), lines: () => lines.call(this) };
  }
}

function createKilledError(): TransportError {
  return new TransportError("The process was killed");
}

function isWrite(info: RequestInfo): boolean {
  return ["create", "update", "patch", "delete", "deletecollection"].includes(info.verb) &&
    !isTrue(info.query.get("dryRun")) && info.isResourceRequest;
}

function formatResourceId(side: string, info: RequestInfo): string {
  return `${side} ${info.resource}`;
}

function getResourceVersion({ object }: JsonObject): string {
  const metadata = isObject(object) ? object.metadata : undefined;
  return isObject(metadata) ? String(metadata.resourceVersion) : "";
}

/** Names a write consistently across runs by omitting generated names. */
function describeWrite(side: string, info: RequestInfo, request: TransportRequest): string {
  const manager = info.query.get("fieldManager");
  let name = info.name;
  if (info.resource === "events" || info.verb === "create") {
    const body = JSON.parse(request.body ?? "{}");
    name = info.resource === "events" ? body.reason ?? "again" : body.metadata?.name ?? "";
  }
  if (info.resource === "renders") name = `${name.slice(0, 14)}${/\.\d+$/.exec(name)?.[0] ?? ""}`;
  const path = [info.resource, name, info.subresource].filter(Boolean).join("/");
  return `${info.verb} ${path} on ${side}${manager ? ` as ${manager}` : ""}`;
}

/**
 * A client that lists and watches a resource, resumes from its last resourceVersion, and relists after HTTP 410.
 * @module
 */
import type { ObservedState, WatchLog } from "../history/mod.ts";
import { type HttpClient, type JsonResponse, NoResponseError, NotSentError } from "./http.ts";
import { matchesWorkloadSelector, SELECTOR, toObservedState, type WorkloadResource } from "./objects.ts";
import type { Recorder } from "./recorder.ts";
import { pause } from "./workload.ts";

export interface WatcherOptions {
  number: number;
  resource: WorkloadResource;
  /** Receives the initial state through the watch (`sendInitialEvents`) instead of a list. */
  streaming: boolean;
  /** Watches only the objects that match {@link SELECTOR}. */
  selecting: boolean;
}

/** Watches one resource and records what it receives until it is stopped. */
export class Watcher {
  readonly log: WatchLog;
  readonly #stop = new AbortController();
  #cursor: number | undefined;
  #done: Promise<void> | undefined;

  constructor(readonly options: WatcherOptions, readonly http: HttpClient, readonly recorder: Recorder) {
    this.log = recorder.watch({
      client: options.number,
      scope: `${options.resource.plural}/`,
      ...(options.selecting ? { selects: matchesWorkloadSelector } : {}),
      entries: [],
    });
  }

  start(): void {
    this.#done = this.#run();
  }

  /** The latest revision that this watcher has received. */
  get cursor(): number {
    return this.#cursor ?? 0;
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        if (this.#cursor === undefined && !this.options.streaming) await this.#list();
        else await this.#watch();
      } catch (error) {
        if (signal.aborted) return;
        if (isResponse(error)) {
          if (error.status === 410) this.#expire();
          else if (error.status < 500 && error.status !== 429) {
            this.recorder.reportUnexpected(
              `watch ${this.options.resource.plural}: ${error.status} ${error.body?.message}`,
            );
          }
        } else if (
          !(error instanceof NotSentError || error instanceof NoResponseError) && !(error as { code?: string }).code
        ) {
          // Broken streams cause many kinds of errors, so report only those that indicate a bug in the test.
          if (error instanceof TypeError || error instanceof SyntaxError) this.recorder.reportUnexpected(String(error));
        }
      }
      await pause();
    }
  }

  async #list(): Promise<void> {
    const { resource, selecting } = this.options;
    const invoked = this.recorder.tick();
    const response = await this.http.send("GET", resource.base + (selecting ? `?labelSelector=${SELECTOR}` : ""));
    if (response.status !== 200) throw response;
    const items = new Map<string, ObservedState>();
    for (const item of response.body.items) {
      items.set(`${resource.plural}/${item.metadata.name}`, toObservedState(item));
    }
    this.#recordInitialState(Number(response.body.metadata.resourceVersion), items, invoked);
  }

  #recordInitialState(revision: number, items: Map<string, ObservedState>, invoked: number): void {
    const at = this.recorder.tick();
    this.log.entries.push({ entry: "state", revision, items, invoked, at });
    this.#cursor = revision;
    if (!this.options.selecting) {
      const { number, resource } = this.options;
      this.recorder.history.lists.push({
        client: number,
        scope: `${resource.plural}/`,
        invoked,
        returned: at,
        revision,
        items,
      });
    }
  }

  async #watch(): Promise<void> {
    const { resource, selecting, streaming } = this.options;
    const query = new URLSearchParams({ watch: "true", allowWatchBookmarks: "true" });
    if (selecting) query.set("labelSelector", SELECTOR);
    let initial: Map<string, ObservedState> | undefined;
    const invoked = this.recorder.tick();
    if (this.#cursor === undefined && streaming) {
      initial = new Map();
      query.set("sendInitialEvents", "true");
      query.set("resourceVersionMatch", "NotOlderThan");
    } else {
      query.set("resourceVersion", String(this.#cursor));
      this.log.entries.push({ entry: "resumed", from: this.#cursor!, at: this.recorder.tick() });
    }
    for await (const line of this.http.lines(`${resource.base}?${query}`, this.#stop.signal)) {
      const { type, object } = JSON.parse(line);
      if (type === "ERROR") {
        if (object.code !== 410) throw { status: object.code, body: object } satisfies JsonResponse;
        if (initial) return;
        return this.#expire();
      }
      const at = this.recorder.tick();
      if (type === "BOOKMARK") {
        const revision = Number(object.metadata.resourceVersion);
        if (initial && object.metadata.annotations?.["k8s.io/initial-events-end"] === "true") {
          this.#recordInitialState(revision, initial, invoked);
          initial = undefined;
        } else if (!initial) {
          this.log.entries.push({ entry: "bookmark", revision, at });
          this.#cursor = revision;
        }
        continue;
      }
      const key = `${resource.plural}/${object.metadata.name}`;
      const seen = this.#observe(object);
      if (initial) initial.set(key, seen);
      else {
        this.log.entries.push({ entry: "event", type, key, seen, at });
        this.#cursor = seen.revision;
      }
    }
  }

  #observe(object: unknown): ObservedState {
    try {
      return toObservedState(object);
    } catch (error) {
      this.recorder.reportUnexpected(String(error));
      return { revision: 0, content: "torn|", uid: "" };
    }
  }

  #expire(): void {
    if (this.#cursor === undefined) return;
    this.log.entries.push({ entry: "expired", from: this.#cursor, at: this.recorder.tick() });
    this.#cursor = undefined;
  }
}

function isResponse(error: unknown): error is JsonResponse {
  return typeof error === "object" && error !== null && "status" in error;
}

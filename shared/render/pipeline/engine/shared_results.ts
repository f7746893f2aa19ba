/** Runs identical engine jobs only once. @module */
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { ExpiringCache, limitEntries } from "../../../base/runtime/mod.ts";
import type { EngineLimits } from "./contract.ts";
import { EngineFailure } from "./failure.ts";

const MAX_BYTES = 16 * 2 ** 20;
const MAX_ENTRIES = 10_000;
/** Bounds the age of the time that `date` prints for an argument that is not a time, which the engine does not report. */
const TTL_MS = 600_000;
/** Identical jobs that were queued elsewhere share a timeout for this long. A later retry runs again. */
const TIMEOUT_TTL_MS = 60_000;

export interface JobResult {
  output: Uint8Array;
  /** False if another run of the job would have another output. */
  isRepeatable: boolean;
}

type RunJob = (signal: AbortSignal, onWait: (isWaiting: boolean) => void) => Promise<JobResult>;

interface SharedRun {
  result: Promise<JobResult>;
  abort: AbortController;
  callers: Set<EngineLimits>;
  isWaiting: boolean;
}

/**
 * Caches the encoded results of encoded jobs. An engine can read nothing but its job, so the job covers every input:
 * decrypted files, values, the release's name and revision, capabilities and the responses to `lookup`. A caller
 * therefore only receives what it could compute itself.
 */
export class SharedResults {
  readonly #results = new ExpiringCache<Uint8Array>({ maxSize: MAX_BYTES, ttl: TTL_MS });
  /** By job, tenant and time limit. A job that joined another tenant's would wait in that tenant's queue. */
  readonly #running = new Map<string, SharedRun>();
  readonly #timeouts = new LRUCache<string, EngineFailure>({ ...limitEntries(MAX_ENTRIES), ttl: TIMEOUT_TTL_MS });

  /**
   * Returns the output of an identical job that has run or is running, or else calls `run`. Do not modify the output.
   * Identical jobs also share a failure. A run is canceled when the signals of all its callers have aborted.
   */
  async get(job: Uint8Array, limits: EngineLimits, run: RunJob): Promise<Uint8Array> {
    const { signal = new AbortController().signal, tenant, timeoutMs, onWait = () => {} } = limits;
    signal.throwIfAborted();
    const digest = createHash("sha256").update(job).digest("base64");
    const known = this.#results.get(digest);
    if (known) return known;
    const key = `${digest} ${tenant} ${timeoutMs}`;
    const timeout = this.#timeouts.get(key);
    if (timeout) throw timeout;
    const joined = this.#running.get(key);
    const { output, isRepeatable } = await this.#await(key, joined ?? this.#start(key, digest, run), signal, onWait);
    return isRepeatable || !joined ? output : (await run(signal, onWait)).output;
  }

  #start(key: string, digest: string, run: RunJob): SharedRun {
    const state = { abort: new AbortController(), callers: new Set<EngineLimits>(), isWaiting: false };
    const onWait = (isWaiting: boolean): void => {
      state.isWaiting = isWaiting;
      for (const caller of state.callers) caller.onWait?.(isWaiting);
    };
    const shared = Object.assign(state, { result: run(state.abort.signal, onWait) });
    this.#running.set(key, shared);
    shared.result.then(({ output, isRepeatable }) => {
      this.#forget(key, shared);
      if (isRepeatable) {
        this.#results.set(digest, output, { size: Math.max(output.length, Math.ceil(MAX_BYTES / MAX_ENTRIES)) });
      }
    }, (error) => {
      this.#forget(key, shared);
      if (error instanceof EngineFailure && error.kind === "TimedOut") this.#timeouts.set(key, error);
    });
    return shared;
  }

  #await(key: string, shared: SharedRun, signal: AbortSignal, onWait: EngineLimits["onWait"]): Promise<JobResult> {
    const caller = { onWait };
    shared.callers.add(caller);
    onWait?.(shared.isWaiting);
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        reject(signal.reason);
        shared.callers.delete(caller);
        if (shared.callers.size > 0) return;
        this.#forget(key, shared);
        shared.abort.abort(signal.reason);
      };
      signal.addEventListener("abort", leave);
      shared.result.then(resolve, reject).finally(() => signal.removeEventListener("abort", leave));
    });
  }

  #forget(key: string, shared: SharedRun): void {
    if (this.#running.get(key) === shared) this.#running.delete(key);
  }

  clear(): void {
    this.#results.clear();
    this.#timeouts.clear();
  }
}

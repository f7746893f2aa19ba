/** Runs identical engine jobs only once. @module */
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";

const MAX_BYTES = 16 * 2 ** 20;
const MAX_ENTRIES = 10_000;
/** Bounds the age of the time that `date` prints for an argument that is not a time, which the engine does not report. */
const TTL_MS = 600_000;

export interface JobResult {
  output: Uint8Array;
  /** False if another run of the job would have another output. */
  isRepeatable: boolean;
}

/**
 * Caches the encoded results of encoded jobs. An engine can read nothing but its job, so the job covers every input:
 * decrypted files, values, the release's name and revision, capabilities and the responses to `lookup`. A caller
 * therefore only receives what it could compute itself.
 */
export class SharedResults {
  readonly #results = new LRUCache<string, Uint8Array>({ max: MAX_ENTRIES, maxSize: MAX_BYTES, ttl: TTL_MS });
  /** Each promise resolves to undefined if its job failed or is not repeatable. */
  readonly #running = new Map<string, Promise<Uint8Array | undefined>>();

  /** Returns the output of an identical job that has run or is running, or else calls `run`. Do not modify the output. */
  async get(job: Uint8Array, run: () => Promise<JobResult>): Promise<Uint8Array> {
    const key = createHash("sha256").update(job).digest("base64");
    const known = this.#results.get(key) ?? this.#running.get(key);
    if (known) return await known ?? (await run()).output;
    const running = run();
    const shared = running.then(({ output, isRepeatable }) => {
      if (!isRepeatable) return undefined;
      this.#results.set(key, output, { size: output.length });
      return output;
    }, () => undefined);
    this.#running.set(key, shared.finally(() => this.#running.delete(key)));
    return (await running).output;
  }

  clear(): void {
    this.#results.clear();
  }
}

/** Bridges the time in which a source controller fetches the artifacts of a lost process again. @module */
import { LRUCache } from "lru-cache";
import { type Clock, limitEntries } from "../../base/runtime/mod.ts";
import { NotReadyError } from "../../kube/controller/mod.ts";
import type { ArtifactRef } from "./contract.ts";
import { ArtifactError } from "./error.ts";

/** Time without any recovered artifact after which a missing one is a failure. It is twice the default fetch timeout. */
const GRACE_MS = 120_000;
/** Time that a caller waits for a download, which then continues in the background. */
const WAIT_MS = 1_000;
/** Time for which no caller waits for a peer after it has been slow. */
const SLOW_PEER_MS = 30_000;

/** An artifact is not stored locally, but is expected soon. This says nothing about the health of its source. */
export class ArtifactPendingError extends NotReadyError {}

interface MissingArtifact {
  since: number;
  requestedAt: number;
  /** The error of the last download. */
  error?: unknown;
}

/** Tracks the artifacts that were requested but are not stored locally. */
export class ArtifactRecovery {
  readonly #missing = new LRUCache<string, MissingArtifact>(limitEntries(50_000));
  readonly #slowUntil = new LRUCache<string, number>({ max: 100 });
  #recoveredAt = -Infinity;

  constructor(private readonly clock: Clock) {}

  /**
   * Returns the result of a download that finishes quickly, so that a dead peer never occupies a worker.
   * @throws ArtifactPendingError, or the download's error once the grace period has ended
   */
  async wait<T>(ref: ArtifactRef, download: Promise<T>): Promise<T> {
    const now = this.clock.monotonic();
    const known = this.#missing.get(ref.digest);
    const peer = URL.parse(ref.url ?? "")?.host ?? "";
    const missing: MissingArtifact = known && now - known.requestedAt < 2 * GRACE_MS
      ? known
      : { since: now, requestedAt: now };
    missing.requestedAt = now;
    this.#missing.set(ref.digest, missing);

    const { promise, resolve } = Promise.withResolvers<T | undefined>();
    download.then((result) => {
      this.#slowUntil.delete(peer);
      resolve(result);
    }, (error) => {
      missing.error = error;
      resolve(undefined);
    });
    if (now >= (this.#slowUntil.get(peer) ?? 0)) {
      const result = await promise.finally(this.clock.after(WAIT_MS, () => {
        this.#slowUntil.set(peer, now + SLOW_PEER_MS);
        resolve(undefined);
      }));
      if (result !== undefined) return result;
    }
    const { error, since } = missing;
    if (error instanceof ArtifactError && now - Math.max(since, this.#recoveredAt) >= GRACE_MS) throw error;
    const retryMs = Math.min(5_000, Math.max(250, (now - since) / 2));
    throw new ArtifactPendingError(`Waiting for the artifact of ${ref.revision} to become available`, retryMs);
  }

  /** Records a stored artifact. Recovering a lost one extends the grace period of those that are queued behind it. */
  recordStored(digest: string): void {
    const missing = this.#missing.get(digest);
    const now = this.clock.monotonic();
    if (missing?.error && now - Math.max(missing.since, this.#recoveredAt) < GRACE_MS) this.#recoveredAt = now;
    this.#missing.delete(digest);
  }
}

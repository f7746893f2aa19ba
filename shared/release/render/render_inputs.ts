/** Loads the inputs of a render other than the source and `spec.render`: referenced values and capabilities. @module */
import { LRUCache } from "lru-cache";
import { clusterKey, type Release, SECRETS_FROM } from "../../api/mod.ts";
import { canonicalJson } from "../../base/json/mod.ts";
import { type Clock, limitEntries } from "../../base/runtime/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { type Capabilities, RenderError } from "../../render/pipeline/mod.ts";
import { Blocked, catchTargetErrors, FAST_POLL_MS, POLL_MS } from "../common/mod.ts";
import {
  MissingValuesError,
  type ReadOptions,
  type ReferencedValues,
  type ReferenceWatches,
  ValuesError,
  ValuesPendingError,
  ValuesReader,
} from "../../render/inputs/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { withEntryValues } from "./converted_job.ts";

/**
 * How long a cluster's capabilities are cached. They rarely change, and many Releases share a cluster. No watch reports
 * a change, so a reconcile reads them again after this time. A sync request and a change of a chart bypass the cache.
 */
const CACHE_MS = 60_000;

export interface RenderInputs extends ReferencedValues {
  /** Digest of the target's capabilities, or "" if the chart is not known to use them. */
  target: string;
}

export class RenderInputLoader {
  readonly #values: ValuesReader;
  readonly #capabilities = new LRUCache<string, { at: number; read: Promise<Capabilities> }>(limitEntries(10_000));
  /** The latest capabilities digest of each Release whose chart uses them, by UID. */
  readonly #capabilityDigests = new LRUCache<string, string>(limitEntries(50_000));

  constructor(client: KubeClient, private readonly clock: Clock, watches?: ReferenceWatches) {
    this.#values = new ValuesReader(client, clock, watches);
  }

  /**
   * Reads the inputs. The capabilities of an unreachable target count as unchanged.
   * @param refresh bypasses the caches
   * @param refreshValues bypasses only the cache of referenced data
   * @returns Blocked if referenced data is missing, invalid or not generated yet
   * @throws TargetError if referenced data is on an unreachable target
   */
  async read(
    release: Release,
    target: () => Promise<Target>,
    { refresh = false, refreshValues = false, onRead }:
      & { refresh?: boolean; refreshValues?: boolean }
      & Pick<ReadOptions, "onRead">,
  ): Promise<RenderInputs | Blocked> {
    const referenced = await this.#values.read(withEntryValues(release), refresh || refreshValues, target, { onRead })
      .catch((error) => {
        if (error instanceof ValuesPendingError) {
          return new Blocked("WaitingForDependency", error.message, FAST_POLL_MS);
        }
        if (!(error instanceof ValuesError || error instanceof RenderError)) throw error;
        return new Blocked("RenderFailed", error.message + describeCopy(release, error), POLL_MS);
      });
    if (referenced instanceof Blocked) return referenced;
    if (this.usesCapabilities(release)) {
      await catchTargetErrors(release, () => this.capabilities(release, target, refresh));
    }
    return { ...referenced, target: this.#capabilityDigests.get(release.metadata.uid ?? "") ?? "" };
  }

  /** Whether the Release's last render may depend on the target's capabilities. */
  usesCapabilities({ metadata: { uid = "" } }: Release): boolean {
    return this.#capabilityDigests.has(uid);
  }

  /** Whether the target has other capabilities than the Release last read. @throws TargetError if it is unreachable */
  async hasNewCapabilities(release: Release, target: Target): Promise<boolean> {
    const { uid = "" } = release.metadata;
    const known = this.#capabilityDigests.get(uid);
    await this.capabilities(release, () => Promise.resolve(target), true);
    return this.#capabilityDigests.get(uid) !== known;
  }

  evictRelease(uid: string): void {
    this.#capabilityDigests.delete(uid);
  }

  evictCluster(key: string): void {
    this.#capabilities.delete(key);
  }

  /** Returns the target's capabilities. @throws TargetError if it is unreachable */
  async capabilities(release: Release, target: () => Promise<Target>, refresh = false): Promise<Capabilities> {
    const key = clusterKey(release);
    const at = this.clock.monotonic();
    let entry = this.#capabilities.get(key);
    if (!entry || refresh || at - entry.at >= CACHE_MS) {
      const isOutdated = refresh || entry !== undefined;
      const read = target().then(async (cluster) => {
        if (isOutdated) cluster.invalidateDiscovery();
        return await cluster.capabilities();
      });
      this.#capabilities.set(key, entry = { at, read });
      read.catch(() => this.#capabilities.delete(key));
    }
    const found = await entry.read;
    this.#capabilityDigests.set(release.metadata.uid ?? "", sha256(canonicalJson(found)));
    return found;
  }
}

/**
 * Returns advice to append to the error if the missing Secret is one that `convoy bootstrap` copies from Argo CD or
 * Flux. Otherwise returns an empty string.
 */
function describeCopy({ metadata, spec }: Release, error: Error): string {
  const copies = metadata.annotations?.[SECRETS_FROM] ?? "";
  if (!spec.convertedFrom || !(error instanceof MissingValuesError) || !copies.includes(`"${error.objectName}"`)) {
    return "";
  }
  return `. To copy it from the cluster, run "convoy bootstrap --from ${spec.convertedFrom.tool.toLowerCase()}" with --copy-secrets`;
}

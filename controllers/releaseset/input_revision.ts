/** Makes a change to what expressions read, such as a Cluster's label, start a new rollout. @module */
import type { ReleaseSetStatus } from "../../shared/api/mod.ts";
import { sha256 } from "../common/mod.ts";
import type { ObservedCluster } from "./observe/cluster_state.ts";

type Inputs = NonNullable<ReleaseSetStatus["inputs"]>;

/** Tracks the desired Releases of one set with expressions. */
export class InputRevision {
  /** The digest of each cluster's Releases when the stored status was computed, and in the latest reconcile. */
  #known = new Map<string, Map<string, string>>();

  /**
   * Returns the next `status.inputs`. A cluster that joins or leaves does not change its revision, so that it neither
   * reopens steps nor invalidates an approval. If that happens during a restart, the revision changes, which is safe.
   */
  next(clusters: readonly ObservedCluster[], stored: Inputs | undefined): Inputs {
    const digests = new Map(clusters.map(({ cluster, members }) => [
      cluster,
      members.map(({ item, content }) => `${item} ${content?.digest}`).join(),
    ]));
    const digest = sha256(JSON.stringify([...digests])).slice(0, 12), before = stored && this.#known.get(stored.digest);
    this.#known = new Map([[digest, digests]]);
    if (before) this.#known.set(stored.digest, before);
    if (stored?.digest === digest) return stored;
    const common = [...digests].filter(([cluster]) => before?.has(cluster));
    const isSame = common.length > 0 && common.every(([cluster, value]) => before!.get(cluster) === value);
    return { digest, revision: isSame ? stored!.revision : digest };
  }
}

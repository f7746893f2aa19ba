/**
 * Looks up the custom resources of Argo CD and Flux, such as Applications and Kustomizations. All Releases share one
 * watch for each kind and cluster.
 * @module
 */
import { clusterKey, getClusterRef, type Release } from "../../shared/api/mod.ts";
import { DEPLOYER_GROUPS } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { Targets } from "../../shared/cluster/target/mod.ts";
import { listRecordedReleases, readSwitchDeadline, readToolState } from "../../shared/convert/follow/tool_state.ts";
import { keyOf, type Unstructured } from "../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../shared/status/inventory/mod.ts";
import { LiveObjects, type Observation } from "../live/mod.ts";
import { listUnprunedByTool } from "./removed_objects.ts";
import { ToolIndex } from "./tool_index.ts";

/**
 * Watches Argo CD and Flux objects for Releases. The `reader` argument of each method is a Release whose `spec.cluster`
 * is the Cluster that runs the tool.
 */
export class ToolWatches {
  readonly #named: LiveObjects;
  /**
   * The watches that `search` uses. Their events fill `#index`. `lookUp` uses `#named` instead, so Convoy builds no
   * index for a cluster that no Release searches.
   */
  readonly #searched: LiveObjects;
  readonly #index = new ToolIndex();

  /** @param enqueue is called with a Release's key when its result from `lookUp` or `search` may have changed */
  constructor(private readonly targets: Targets, clock: Clock, enqueue: (release: string) => void) {
    this.#named = new LiveObjects(targets, clock, {
      onChange({ release, object, old }) {
        if (isRelevant(object, old)) enqueue(release);
      },
      onWatchStateChange: enqueue,
    }, "Foreign");
    this.#searched = new LiveObjects(targets, clock, {
      onChange() {},
      onObject: (cluster, object, old) =>
        this.#index.update(cluster, object, old, isRelevant(object, old)).forEach(enqueue),
      onWatchStateChange: enqueue,
    }, "Foreign");
  }

  /**
   * Watches the Argo CD or Flux objects that `entries` name, and returns the cached state of each, in the same order.
   * @throws TargetError
   */
  async lookUp(reader: Release, entries: EntryKey[]): Promise<Observation[]> {
    const { namespace, name } = getClusterRef(reader);
    this.#endSearch(keyOf(reader));
    return entries.map((await this.#named.attach(keyOf(reader), namespace, name, entries, false)).lookup);
  }

  /**
   * Returns the Argo CD or Flux objects that match one of `marks`. A mark is a key of {@link ToolIndex}, such as the ID
   * of a Deployment that both the Release and an Application deploy. The list also has one entry for each kind whose
   * watch has failed or has not synced.
   * @throws TargetError
   */
  async search(reader: Release, marks: string[]): Promise<Observation[]> {
    const key = keyOf(reader);
    const { namespace, name } = getClusterRef(reader);
    this.#named.detach(key);
    const target = await this.targets.get(namespace, name);
    const kinds: EntryKey[] = [];
    // Skip the kinds that the cluster does not serve, such as Flux's kinds on a cluster with only Argo CD. Their
    // watches would keep failing and retrying.
    for (const [kind, group] of DEPLOYER_GROUPS) {
      if (await target.resourceFor({ group, kind })) kinds.push({ group, kind, namespace: "", name: "" });
    }
    this.#index.follow(key, clusterKey(reader), marks);
    const { lookup } = await this.#searched.attach(key, namespace, name, kinds, false);
    const found = this.#index.find(key, (entry) => getObject(lookup(entry)));
    return [
      ...found.map((object) => ({ kind: "object", object } as const)),
      ...kinds.map(lookup).filter(({ kind }) => kind === "pending" || kind === "unwatchable"),
    ];
  }

  detach(release: string): void {
    this.#named.detach(release);
    this.#endSearch(release);
  }

  close(): void {
    this.#named.close();
    this.#searched.close();
  }

  #endSearch(release: string): void {
    this.#searched.detach(release);
    this.#index.unfollow(release);
  }
}

export function getObject(observation: Observation): Unstructured | undefined {
  return observation.kind === "object" ? observation.object : undefined;
}

/**
 * Whether a watch event creates or deletes the Argo CD or Flux object, or changes a part of it that Convoy reads. This
 * filters out Argo CD's frequent routine updates of an Application's status.
 */
function isRelevant(object: Unstructured | undefined, old: Unstructured | undefined): boolean {
  const summarize = (
    one: Unstructured,
  ) => [readToolState(one), readSwitchDeadline(one), listRecordedReleases(one), listUnprunedByTool(one)];
  return !object || !old || !equalJson(summarize(old), summarize(object));
}

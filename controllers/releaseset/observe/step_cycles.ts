/**
 * Finds deadlocks between `dependsOn` or cluster waves and the steps of sets. For example, web-a waits for db-a, but
 * the set db updates cluster a only after db-b, which waits for web-b, which the set web updates only after web-a. No
 * single Release can detect such a cycle.
 * @module
 */
import { type Release, type ReleaseSet, tenantKey } from "../../../shared/api/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import type { SetOrder, SetOrderDeps } from "../../../shared/releaseset/order/mod.ts";
import { owningSetKey, setLabel } from "../../../shared/releaseset/names.ts";

const BY_TENANT = "step-cycles-by-tenant";
const WAITING = "step-cycles-waiting-by-set";
/** Limits the search, which is repeated in each reconcile. */
const MAX_WAITING_PER_SET = 20;

/** A Release that another one waits for. It may not exist yet. */
interface Awaited {
  name: string;
  cluster: string;
  release?: Release;
  /** The set that has to update or create it first. */
  set?: ReleaseSet | undefined;
}

export class StepCycles {
  readonly #order: SetOrder;

  constructor(private readonly deps: SetOrderDeps & { releases: Informer<Release> }, order: SetOrder) {
    this.#order = order;
    deps.releases.addIndex(BY_TENANT, (release) => [tenantKey(release)]);
    deps.releases.addIndex(WAITING, (release) => isWaiting(release) ? [owningSetKey(release) ?? ""] : []);
  }

  /** Describes a cycle that keeps the set from continuing. */
  async describe(set: ReleaseSet): Promise<string | undefined> {
    const queue = this.#listWaiting(set).map((release) => ({ release, path: [release.metadata.name], start: release }));
    const seen = new Set(queue.map(({ release }) => keyOf(release)));
    for (const { release, path, start } of queue) {
      for (const awaited of await this.#listAwaited(release)) {
        // A set updates the Releases of one cluster together.
        const blockers = awaited.set
          ? this.#listWaiting(awaited.set).filter(({ spec }) => spec.cluster.name !== awaited.cluster)
          : [];
        if (blockers.includes(start)) {
          return `these Releases wait for each other, because their ReleaseSets update the clusters in different orders: ` +
            `${[...path, awaited.name, start.metadata.name].join(" -> ")}. ` +
            "Give the clusters the same order in each set's spec.strategy.steps, or change dependsOn or clusterWave";
        }
        for (const next of [...blockers, ...awaited.release && isWaiting(awaited.release) ? [awaited.release] : []]) {
          if (seen.has(keyOf(next))) continue;
          seen.add(keyOf(next));
          queue.push({ release: next, path: [...new Set([...path, awaited.name, next.metadata.name])], start });
        }
      }
    }
    return undefined;
  }

  #listWaiting({ metadata }: ReleaseSet): Release[] {
    return this.deps.releases.byIndex(WAITING, `${metadata.namespace}/${setLabel(metadata.name)}`)
      .sort((a, b) => a.metadata.name < b.metadata.name ? -1 : 1).slice(0, MAX_WAITING_PER_SET);
  }

  async #listAwaited(release: Release): Promise<Awaited[]> {
    const { releases } = this.deps;
    const { dependsOn = [], clusterWave, cluster } = release.spec;
    const existing = releases.byIndex(BY_TENANT, tenantKey(release));
    const named = dependsOn.map(({ name }) => releases.get(`${release.metadata.namespace}/${name}`));
    const awaited: Awaited[] = [];
    for (const other of [...named, ...existing.filter(({ spec }) => spec.clusterWave < clusterWave)]) {
      if (!other || other.spec.observeOnly) continue;
      const set = await this.#order.describeBehind(other, release) ? this.#order.findSet(other) : undefined;
      awaited.push({ name: other.metadata.name, cluster: other.spec.cluster.name, release: other, set });
    }
    const future = named.includes(undefined) ? await this.#order.listFutureReleases(release, existing, () => true) : [];
    const missing = future.filter(({ name }) => dependsOn.some((dependency) => dependency.name === name));
    for (const { name, set } of [...missing, ...await this.#order.listFutureLowerWaves(release, existing)]) {
      if (name) awaited.push({ name, cluster: cluster.name, set });
    }
    return awaited;
  }
}

function isWaiting({ status }: Release): boolean {
  const reason = findCondition(status?.conditions, "Applied")?.reason;
  return reason === "WaitingForDependency" || reason === "WaitingForClusterWave";
}

/**
 * Lets `dependsOn` and cluster waves order upgrades between ReleaseSets. A set updates its Releases step by step, so a
 * dependency can be healthy and still lack the change that its dependent needs, or not exist yet. This module tells the
 * Release controller when that is so.
 * @module
 */
import { LRUCache } from "lru-cache";
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  getEnvironment,
  getHeadCommit,
  getPullRequestRef,
  parseCommit,
  type Release,
  RELEASE_SET,
  type ReleaseSet,
  SET_ITEM,
  SET_REVISION,
  SET_ROLLOUT,
} from "../../api/mod.ts";
import { selectsCluster } from "../../api/releaseset/mod.ts";
import { findRecord, listSteps, parseStepRevision, type StepRevision } from "../../api/state/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import { ignoreNotFound, type Informer, keyOf } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { releaseName, setLabel } from "../../hub/mod.ts";
import { type HubDeps, loadRevision, type PinnedRelease, resolveSet, type SetRevision } from "../resolve/mod.ts";
import { isSameRevision, type SourceDeps } from "../../hub/source_use/mod.ts";
import {
  type Followed,
  getFollowed,
  getItemsSource,
  isSameSource,
  listFollowed,
  qualify,
  readHead,
} from "./followed.ts";
import { findRequiredRevision, hasReadInputs, type Position } from "./required_revision.ts";

const BY_LABEL = "set-order-by-label";
const BY_NAMESPACE = "set-order-by-namespace";
const MAX_CACHED_REVISIONS = 500;

export interface SetOrderDeps extends SourceDeps, HubDeps {
  sets: Informer<ReleaseSet>;
  clusters: Pick<Informer<Cluster>, "get">;
}

/** A Release that a set is going to create. The spec is unknown if the set cannot build it, and the name too while the set reads its inputs. */
export interface FutureRelease {
  set: ReleaseSet;
  name?: string;
  spec?: Release["spec"] | undefined;
}

export class SetOrder {
  /** For each set, the keys of the Releases to enqueue when it next changes. */
  #readers: Map<string, Set<string>> | undefined;
  readonly #revisions = new LRUCache<string, Promise<SetRevision | undefined>>({ max: MAX_CACHED_REVISIONS });

  constructor(private readonly deps: SetOrderDeps) {
    deps.sets.addIndex(BY_LABEL, ({ metadata }) => [`${metadata.namespace}/${setLabel(metadata.name)}`]);
    deps.sets.addIndex(BY_NAMESPACE, ({ metadata }) => [metadata.namespace ?? ""]);
  }

  /**
   * Watches the sets, and enqueues the Releases that depend on the progress of a changed one. Returns a function that
   * stops watching.
   */
  follow(enqueue: (key: string) => void): () => void {
    const readers = this.#readers = new Map<string, Set<string>>();
    const notify = (set: ReleaseSet): void => {
      readers.get(keyOf(set))?.forEach((key) => enqueue(key));
      readers.delete(keyOf(set));
    };
    const summarize = (set: ReleaseSet): unknown => [
      set.status?.observedGeneration ?? 0,
      set.status?.sources?.map(({ revision = "" }) => revision) ?? [],
      set.status?.revision ?? "",
      set.status?.itemsRevision ?? "",
      findCondition(set.status?.conditions, "RolloutSucceeded")?.reason ?? "",
      listSteps(set).map(({ revision, trigger }) => `${revision} ${trigger}`),
      set.status?.records?.filter(({ hold }) => hold) ?? [],
    ];
    return this.deps.sets.addHandler({
      onUpdate: (old, set) => void (equalJson(summarize(old), summarize(set)) || notify(set)),
      onDelete: notify,
    });
  }

  /** Returns the set that updates a Release. `reader` is enqueued when that set changes. */
  findSet({ metadata }: Release, reader?: Release): ReleaseSet | undefined {
    const label = metadata.labels?.[RELEASE_SET];
    const [set] = label === undefined ? [] : this.deps.sets.byIndex(BY_LABEL, `${metadata.namespace}/${label}`);
    if (!set || set.metadata.deletionTimestamp) return undefined;
    if (reader) this.#subscribe(set, reader);
    return set;
  }

  /** Whether a pin or a rollback of its step gave the Release its spec. */
  isForced(release: Release): boolean {
    const set = this.findSet(release, release);
    const update = getLastUpdate(release);
    const step = set && update && listSteps(set)[update.step - 1];
    // With `commits: Follow`, the Release also rolls out new commits. Once it has applied the spec, a rollout no longer
    // comes from the pin or the rollback.
    if (set?.spec.strategy.commits === "Follow" && release.status?.appliedGeneration === release.metadata.generation) {
      return false;
    }
    const passed = set && findRecord(set, release.spec.cluster.name)?.passed?.[0];
    return [step?.revision, passed?.revision].includes(update?.revision) &&
      (step?.trigger === "Pin" || step?.trigger === "Rollback");
  }

  /**
   * Returns why `release` must wait for `other`, or undefined if it need not. It must wait while the set of `other` has
   * not yet given it a change that was made before, or together with, the revision of `release`. Changes that do not
   * affect `other` are ignored. `release` is enqueued when the result may have changed.
   * @param needsNewest also requires the changes that came after that revision
   */
  async describeBehind(other: Release, release: Release, needsNewest = false): Promise<string | undefined> {
    const set = this.findSet(other, release);
    if (!set) return undefined;
    if (getEnvironment(other) === getEnvironment(release) && getHeadCommit(other) !== getHeadCommit(release)) {
      return `ReleaseSet ${set.metadata.name} deploys another commit of the pull request to that Release`;
    }
    const index = findRequiredRevision(this.deps, set, needsNewest ? undefined : this.#locate(release));
    if (index === undefined) return `ReleaseSet ${set.metadata.name} has not read its newest inputs yet`;
    const accepted = set.status!.revisions!.slice(0, index + 1).map(({ revision }) => revision);
    if (accepted.includes(getLastUpdate(other)?.revision ?? "")) return undefined;
    const cluster = await this.#getCluster(other);
    if (!cluster || !selectsCluster(set.spec.clusters, cluster)) return undefined;
    const { labels, annotations } = other.metadata;
    for (const id of accepted) {
      const desired = await this.#resolve(set, id, cluster);
      const content = desired?.find(({ item }) => item === labels?.[SET_ITEM])?.content;
      // A Release that has left its set gets no further update.
      if (desired && !content && id === accepted[0]) return undefined;
      if (content && "digest" in content && content.digest === annotations?.[SET_REVISION]) return undefined;
    }
    return `ReleaseSet ${set.metadata.name} has not updated it to revision ${accepted.at(-1)} yet`;
  }

  /**
   * Lists the Releases that sets are still going to create on the Release's cluster, up to its revision.
   *
   * @param existing the Releases of its namespace on that cluster
   * @param includesInvalid also lists those that need a repair of the set's template, overrides or variables
   */
  async listFutureReleases(
    release: Release,
    existing: readonly Release[],
    isRelevant: (set: ReleaseSet) => boolean,
    includesInvalid = false,
  ): Promise<FutureRelease[]> {
    const sets = this.deps.sets.byIndex(BY_NAMESPACE, release.metadata.namespace ?? "");
    const cluster = this.deps.clusters.get(clusterKey(release));
    if (!cluster || sets.length === 0) return [];
    const bySet = Map.groupBy(existing, ({ metadata }) => metadata.labels?.[RELEASE_SET]);
    const names = new Set(existing.map(({ metadata }) => metadata.name));
    const found: FutureRelease[] = [];
    for (const set of sets) {
      const { metadata, spec } = set;
      if (this.excludes(set, release) || metadata.deletionTimestamp || !isRelevant(set)) continue;
      this.#subscribe(set, release);
      const items = bySet.get(setLabel(metadata.name))?.map((other) => other.metadata.labels?.[SET_ITEM]) ?? [];
      if (!spec.items && items.length > 0) continue;
      if (spec.items?.pullRequests) {
        const desired = await listEnvironmentReleases(this.deps, set, cluster, release);
        found.push(...desired.filter(({ name }) => !names.has(name)));
        continue;
      }
      const index = findRequiredRevision(this.deps, set, this.#locate(release));
      if (index === undefined) {
        if (!spec.template.spec.observeOnly) found.push({ set });
        continue;
      }
      const retained = set.status!.revisions!.slice(0, index + 1).filter(({ renderRef }) => renderRef);
      const [newest = [], required = []] = await Promise.all(
        [0, -1].map((i) => this.#resolve(set, retained.at(i)?.revision ?? "", cluster)),
      );
      for (const { item, content } of required) {
        const name = releaseName(metadata.name, cluster.metadata.name, item);
        if (items.includes(item) || names.has(name) || !newest.some((other) => other.item === item)) continue;
        if ("digest" in content) found.push({ set, name, spec: content.spec as Release["spec"] });
        else if (content.reason === "InvalidItem" || content.reason === "SourceNotReady") found.push({ set, name });
        else if (includesInvalid && content.reason !== "NotInRevision") found.push({ set, name });
      }
    }
    return found.filter(({ spec }) => !spec?.observeOnly);
  }

  /** Whether the set is known not to select the Release's cluster. */
  excludes({ metadata, spec: { clusters } }: ReleaseSet, release: Release): boolean {
    const cluster = this.deps.clusters.get(clusterKey(release));
    if (!cluster) return false;
    return (clusters.namespace ?? metadata.namespace) !== cluster.metadata.namespace ||
      !selectsCluster(clusters, cluster);
  }

  /** Whether the set's newest revision no longer includes this Release. It is false if that revision cannot be read. */
  async isUnmatched(release: Release): Promise<boolean> {
    const set = this.findSet(release);
    if (!set) return false;
    if (this.excludes(set, release)) return true;
    const cluster = await this.#getCluster(release);
    const desired = cluster && await this.#resolve(set, set.status?.revision ?? "", cluster);
    return desired?.every(({ item }) => item !== release.metadata.labels?.[SET_ITEM]) ?? false;
  }

  /** Returns the spec that the Release's set wants for it, once the set has read its inputs. */
  async findNewestSpec(release: Release): Promise<Release["spec"] | undefined> {
    const set = this.findSet(release);
    const cluster = set && hasReadInputs(this.deps, set) && await this.#getCluster(release);
    const desired = cluster ? await this.#resolve(set, set.status!.revision!, cluster) : undefined;
    const { content } = desired?.find(({ item }) => item === release.metadata.labels?.[SET_ITEM]) ?? {};
    return content && "digest" in content ? content.spec as Release["spec"] : undefined;
  }

  /** Like {@link listFutureReleases}, for those in a lower cluster wave. */
  async listFutureLowerWaves(release: Release, existing: readonly Release[]): Promise<FutureRelease[]> {
    const isLower = ({ clusterWave = 0 }: { clusterWave?: number | undefined }): boolean =>
      clusterWave < release.spec.clusterWave;
    const mayBeLower = ({ spec }: ReleaseSet): boolean => isLower(spec.template.spec) || spec.overrides !== undefined;
    const future = release.spec.clusterWave > 0 ? await this.listFutureReleases(release, existing, mayBeLower) : [];
    return future.filter(({ set, spec }) => isLower(spec ?? set.spec.template.spec));
  }

  /** Whether the set's newest revision has every change up to the newest commit of the Release's source. */
  hasReadSource(set: ReleaseSet, release: Release): boolean {
    return hasReadInputs(this.deps, set) && this.sharesSource(set, release);
  }

  /** Whether a commit or an artifact of the Release's source can change the set. */
  sharesSource(set: ReleaseSet, release: Release): boolean {
    const source = getFollowed(this.deps, release);
    return source.kind !== "HelmRegistry" && listSetSources(set).some((other) => this.haveSameHead(source, other));
  }

  /** Whether a commit that the Release reads can also change the data of the set's items. */
  sharesItemFiles(set: ReleaseSet, release: Release): boolean {
    const items = set.spec.items?.git?.files && getItemsSource(set);
    return items !== undefined && listFollowed(this.deps, release).some((source) => this.haveSameHead(source, items));
  }

  /** Whether the sources are the same, or have fetched the same commit last. */
  haveSameHead(a: Followed, b: Followed): boolean {
    return isSameSource(a, b) ||
      isSameRevision({ digest: "", revision: readHead(this.deps, a) }, { revision: readHead(this.deps, b) });
  }

  /**
   * Whether the set promotes a revision to the Release through the snapshot of an earlier commit, which has the same files.
   * @param snapshot the revision of the Release's GitRepository
   */
  reusesSnapshot(release: Release, snapshot: string | undefined): boolean {
    const position = this.#locate(release);
    if (!position || !release.spec.source.git || getHeadCommit(release) || this.isForced(release)) return false;
    const { sources = [] } = position.set.status!.revisions![position.index]!;
    return !sources.some(({ revision }) => parseCommit(revision) === parseCommit(snapshot));
  }

  /** Returns the revision that a set's Release deploys, or undefined if the Release follows its sources. */
  #locate(release: Release): Position | undefined {
    const set = this.findSet(release, release);
    const id = getLastUpdate(release)?.revision;
    const index = set?.status?.revisions?.findIndex(({ revision }) => revision === id) ?? -1;
    return index < 0 || set!.spec.strategy.commits === "Follow" ? undefined : { set: set!, index };
  }

  #subscribe(set: ReleaseSet, reader: Release): void {
    this.#readers?.set(keyOf(set), (this.#readers.get(keyOf(set)) ?? new Set<string>()).add(keyOf(reader)));
  }

  /** A shard caches only its own Clusters. */
  async #getCluster(release: Release): Promise<Cluster | undefined> {
    const key = clusterKey(release);
    const [namespace, name] = key.split("/") as [string, string];
    return this.deps.clusters.get(key) ??
      await ignoreNotFound(this.deps.client.get<Cluster>(CLUSTERS, { namespace, name }));
  }

  /** Returns undefined if the revision is not retained. */
  async #resolve(set: ReleaseSet, id: string, cluster: Cluster): Promise<readonly PinnedRelease[] | undefined> {
    const renderRef = set.status?.revisions?.find(({ revision }) => revision === id)?.renderRef;
    if (!renderRef) return undefined;
    const key = `${set.metadata.uid} ${renderRef}`;
    const loading = this.#revisions.get(key) ?? loadRevision(this.deps.client, set, id);
    this.#revisions.set(key, loading);
    let revision: SetRevision | undefined;
    try {
      revision = await loading;
    } finally {
      if (!revision) this.#revisions.delete(key);
    }
    return revision?.resolveCluster(cluster);
  }
}

function getLastUpdate({ metadata }: Release): StepRevision | undefined {
  return parseStepRevision(metadata.annotations?.[SET_ROLLOUT]);
}

/** The status lists no source before the first reconcile, or with `commits: Follow`. */
function listSetSources(set: ReleaseSet): Followed[] {
  const { items, template: { spec: { source } } } = set.spec;
  const named = [items?.git, source.git && { ...source.git, namespace: source.namespace }].flatMap((git) =>
    git ? { kind: "GitRepository" as const, name: git.repository, namespace: git.namespace } : []
  );
  return qualify(set, [...set.status?.sources ?? [], ...named]);
}

/**
 * Lists the Releases that the set wants for the pull request of `release`. They are built from the last listing, because
 * the set records a revision only after it has fetched the commit. A spec that depends on a ConfigMap is unknown.
 */
async function listEnvironmentReleases(
  deps: HubDeps,
  set: ReleaseSet,
  cluster: Cluster,
  release: Release,
): Promise<{ set: ReleaseSet; name: string; spec: Release["spec"] | undefined }[]> {
  const ref = getPullRequestRef(release);
  const { namespace = set.metadata.namespace, repository } = set.spec.items!.pullRequests!;
  const listing = deps.repositories.get(`${namespace}/${repository}`)?.status?.pullRequests;
  if (!ref || listing?.target !== ref.target) return [];
  const pullRequests = { ...listing, items: listing.items.filter(({ number }) => number === ref.number) };
  const view = { ...deps, pullRequests, listClusters: () => [cluster], getConfigMap: () => undefined };
  const result = await resolveSet(view, set);
  if ("error" in result) return [];
  return result.resolved.resolveCluster(cluster).releases.map(({ item, content }) => ({
    set,
    name: releaseName(set.metadata.name, cluster.metadata.name, item),
    spec: "spec" in content ? content.spec as Release["spec"] : undefined,
  }));
}

/** Runs a {@link SupplyCheck} for callers that have no caches: the API server and the CLI. @module */
import {
  type Cluster,
  CLUSTERS,
  getClusterRef,
  getPullRequestRef,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  listSourceUses,
  matchesRevision,
  parseCommit,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../api/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import {
  getRolloutCondition,
  isVacant,
  listFetchedRevisions,
  listFileInputs,
  listReferences,
  listSuppliers,
} from "../../api/state/mod.ts";
import { getOwner } from "../../cluster/target/mod.ts";
import { parseReleaseKey } from "../../hub/mod.ts";
import {
  ifReadable,
  ignoreForbidden,
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type KubeObject,
  type ObjectKey,
  type Resource,
} from "../../kube/client/mod.ts";
import { getFollowed, getItemsSource } from "../../releaseset/order/mod.ts";
import { type BranchCommit, getMemberSetKey, getSetKey } from "./branch_inputs.ts";
import type { SupplyHub } from "./deliveries.ts";
import { SupplyCheck, type SupplyLag } from "./supply_check.ts";

/** Each selection makes the API server scan all Releases, so more Clusters are read with one list. */
const MAX_SELECTED_CLUSTERS = 10;

export interface SupplyQuery {
  /** By default, or if it is no commit, the last commit that the reader's source has fetched. */
  revision: string | undefined;
  clock: Clock;
  signal: AbortSignal;
}

/**
 * Read the results of the readers afterward, so that they reflect what the suppliers have applied.
 * @param readers of one namespace
 * @throws StatusError if the client may not read that namespace or a supplier
 */
export async function readSupplyLags(
  client: KubeClient,
  readers: readonly Release[],
  { revision, clock, signal }: SupplyQuery,
): Promise<SupplyLag[]> {
  const hub = new StoredHub(client, readers[0]!.metadata.namespace!, signal);
  await hub.load(readers);
  const snapshot = { releases: [...hub.releases.values()], sets: [...hub.sets.values()], now: clock.now() };
  const checks = new Map<string | undefined, SupplyCheck>();
  const lags: SupplyLag[] = [];
  for (const reader of readers.map((one) => hub.releases.get(keyOf(one)) ?? one)) {
    await clock.awaitTimeSlice?.();
    const named = revision === undefined ? undefined : findCommit(hub, reader, revision);
    const commit = named ?? findCommit(hub, reader);
    const check = checks.getOrInsertComputed(
      commit && `${keyOf(commit.repository)} ${commit.sha}`,
      () => new SupplyCheck(hub, snapshot, commit),
    );
    for (const lag of await check.listLags(reader)) {
      // Another Release's problem with a commit that the user has not named is only worth a warning.
      lags.push(named || lag.state === "Waiting" ? lag : { ...lag, state: "Behind" });
    }
    lags.push(...explainMissing(hub, reader));
  }
  return lags;
}

/** Warns of missing values that a user could take for deployed. */
function* explainMissing(hub: StoredHub, reader: Release): Generator<SupplyLag> {
  const lag = { reader: reader.metadata.name, state: "Behind" } as const;
  for (
    const { kind, name, version, supplier = "" } of [reader, hub.findSet(reader)].flatMap((one) =>
      listReferences(one?.status)
    )
  ) {
    if (version !== "Missing") continue;
    if (hub.releases.get(supplier)?.spec.desiredState === "Retired") {
      yield { ...lag, message: `Release ${supplier} is retired, so ${kind} ${name} is missing from the values` };
    } else if (hub.isPartial) {
      yield { ...lag, message: `You may not list the Releases of other namespaces, which could add ${kind} ${name}` };
    }
  }
}

/** Searches the sources of the reader, and then those of its ancestors. */
function findCommit(hub: SupplyHub, reader: Release, revision?: string): BranchCommit | undefined {
  if (getPullRequestRef(reader)) return undefined;
  const lineage = new Set([reader]);
  for (const release of lineage) {
    const set = hub.findSet(release);
    lineage.add(hub.releases.get(getOwner(set ?? release)?.release ?? "") ?? release);
    for (const { use, read } of listFileInputs(release).filter(({ use }) => use.spec.source.git)) {
      const repository = hub.repositories.get(keyOf({ metadata: getFollowed(hub, use) }));
      const records = release.status?.history?.flatMap((entry) => [entry, ...entry.equalRevisions ?? []]) ?? [];
      const ofSet = set?.status?.revisions?.flatMap(({ equalSourceRevisions = [] }) => equalSourceRevisions) ?? [];
      const known = [...listFetchedRevisions(repository), ...records.map(read), ...ofSet];
      const sha = parseCommit(known.find((one) => revision === undefined || matchesRevision(one, revision)));
      if (repository && sha) return { repository, sha };
    }
  }
  return undefined;
}

class StoredHub implements SupplyHub {
  readonly releases = new Map<string, Release>();
  readonly sets = new Map<string, ReleaseSet>();
  readonly clusters = new Map<string, Cluster>();
  readonly repositories = new Map<string, GitRepository>();
  readonly registries = { HelmRegistry: new Map(), OCIRegistry: new Map() };
  /** Whether the Releases or sets of other namespaces are unknown. */
  isPartial = false;
  readonly #loaded = new Map<string, Promise<unknown>>();

  constructor(readonly client: KubeClient, private readonly namespace: string, private readonly signal: AbortSignal) {}

  readonly findSet = (member: Release): ReleaseSet | undefined => this.sets.get(getMemberSetKey(member));

  /** Reads parents before sets, and sets before Releases, so that what each has applied is visible. */
  async load(readers: readonly Release[]): Promise<void> {
    const { client, signal } = this;
    await this.#listReleases("spec.hub.scope!=");
    for (const set of await this.#list<ReleaseSet>(RELEASE_SETS)) {
      this.sets.set(getSetKey(set), set);
    }
    if (new Set(readers.map(({ spec }) => spec.cluster.name)).size > MAX_SELECTED_CLUSTERS) {
      await this.#listReleases("");
    }
    const chain = new Map(readers.map((one) => [keyOf(one), one]));
    for (const release of chain.values()) {
      await this.#listReleases(`spec.cluster.name=${release.spec.cluster.name}`);
      await this.#get(CLUSTERS, getClusterRef(release), this.clusters);
      const current = [this.releases.get(keyOf(release)) ?? release, this.findSet(release)];
      const references = current.flatMap((one) => listReferences(one?.status));
      if (references.some(({ clusterNamespace, version }) => !clusterNamespace && isVacant(version))) {
        await this.#loadHost();
      }
      for (const key of listSuppliers(...current).flatMap((text) => parseReleaseKey(text) ?? [])) {
        const supplier = this.releases.get(keyOf({ metadata: key })) ??
          await ignoreNotFound(client.get<Release>(RELEASES, key, { signal }));
        if (supplier) chain.set(keyOf(supplier), this.releases.getOrInsert(keyOf(supplier), supplier));
      }
    }
    const isAwaited = chain.values().some(({ status }) =>
      listReferences(status).some(({ version }) => isVacant(version))
    );
    if (isAwaited) await this.#loadExamples();
    const suppliers = new Set(listSuppliers(...[...chain.values()].flatMap((one) => [one, this.findSet(one)])));
    for (const use of [...this.releases.values()].flatMap(listSourceUses)) {
      await this.#loadSource(use, suppliers.has(keyOf(use)));
    }
    for (const items of [...this.sets.values()].flatMap((set) => getItemsSource(set) ?? [])) {
      await this.#get(GIT_REPOSITORIES, items, this.repositories);
    }
  }

  /** The Releases that an unfinished set has updated show what it is going to deploy. */
  async #loadExamples(): Promise<void> {
    const unfinished = this.sets.values().filter((set) => getRolloutCondition(set)?.status !== "True");
    for (const { status } of unfinished) {
      // A step updates its clusters in name order.
      const [cluster] = (status?.records ?? []).filter(({ step }) => step === 1).flatMap(({ clusters }) =>
        Object.keys(clusters)
      ).sort();
      if (cluster) await this.#listReleases(`spec.cluster.name=${cluster}`);
    }
  }

  /** The Releases on the cluster that hosts the hub can apply its ConfigMaps and Secrets. */
  async #loadHost(): Promise<void> {
    await this.#loaded.getOrInsertComputed("host", async () => {
      for (
        const cluster of (await ignoreForbidden(this.#list<Cluster>(CLUSTERS)) ?? []).filter(({ spec }) =>
          spec.inCluster
        )
      ) {
        this.clusters.set(keyOf(cluster), cluster);
        await this.#listReleases(`spec.cluster.name=${cluster.metadata.name}`);
      }
    });
  }

  async #loadSource(use: Release, isRequired: boolean): Promise<void> {
    const { resource, namespace, name } = getSourceRef(use);
    const objects = use.spec.source.git
      ? this.repositories
      : this.registries[resource.kind as "HelmRegistry" | "OCIRegistry"];
    await this.#get(resource, { namespace, name }, objects, isRequired);
    await this.#get(resource, getFollowed(this, use), objects);
  }

  async #listReleases(fieldSelector: string): Promise<void> {
    if (this.#loaded.has("")) return;
    await this.#loaded.getOrInsertComputed(fieldSelector, async () => {
      for (const release of await this.#list<Release>(RELEASES, fieldSelector)) {
        this.releases.getOrInsert(keyOf(release), release);
      }
    });
  }

  /** Lists all namespaces, or only that of the readers if the client may not. */
  async #list<T extends KubeObject>(resource: Resource, fieldSelector = ""): Promise<T[]> {
    const { client, namespace, signal } = this;
    const options = { fieldSelector, signal, dropManagedFields: true };
    const all = await ignoreForbidden(client.list<T>(resource, options));
    this.isPartial ||= !all && resource !== CLUSTERS;
    return (all ?? await client.list<T>(resource, { ...options, namespace })).items;
  }

  /** Adds the object if it exists, and if the client may read it or must. */
  async #get<T extends KubeObject>(
    resource: Resource,
    key: ObjectKey,
    objects: Map<string, T>,
    isRequired = false,
  ): Promise<void> {
    const id = keyOf({ metadata: key });
    const request = this.#loaded.getOrInsertComputed(
      `${resource.kind} ${id}`,
      () => this.client.get(resource, key, { signal: this.signal }),
    );
    const object = await (isRequired ? ignoreNotFound(request) : ifReadable(request));
    if (object) objects.set(id, object as T);
  }
}

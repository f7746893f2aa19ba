/** Loads a view for callers that have no caches: the API server and the CLI. @module */
import {
  type Cluster,
  CLUSTERS,
  getClusterRef,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  listGeneratorNames,
  listSourceUses,
  OCI_REGISTRIES,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SET,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
} from "../api/mod.ts";
import { getRolloutCondition, isVacant, listReferences, listSuppliers } from "../api/state/mod.ts";
import { getOwner } from "../cluster/target/mod.ts";
import { parseReleaseKey, setLabel } from "../hub/mod.ts";
import {
  ifReadable,
  ignoreForbidden,
  ignoreNotFound,
  keyOf,
  type KubeClient,
  type KubeObject,
  type ObjectKey,
  type Resource,
} from "../kube/client/mod.ts";
import { getFollowed, listReadSources } from "../releaseset/order/mod.ts";
import { entryId, managedEntries } from "../status/inventory/mod.ts";
import { getMemberSetKey, getSetKey } from "./branch_inputs.ts";
import { listValueSuppliers } from "./changed.ts";
import {
  type Application,
  createView,
  formatApplication,
  isChildId,
  isSet,
  type RelationView,
  toSnapshot,
} from "./view.ts";

/** Each selection makes the API server scan all Releases, so more Clusters are read with one list. */
const MAX_SELECTED_CLUSTERS = 10;

export class StoredHub {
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

  readonly listRepositories = (): Iterable<GitRepository> => this.repositories.values();

  toView(): RelationView {
    const releases = toSnapshot(RELEASES, this.releases.values());
    return createView({ ...this, releases, sets: toSnapshot(RELEASE_SETS, this.sets.values()) });
  }

  /** Reads an application with its sources, and with the Releases that apply its manifest and its values. */
  async loadManagers(application: Application): Promise<void> {
    const chain = new Map([[formatApplication(application), application]]);
    for (const one of chain.values()) {
      if (isSet(one)) this.sets.set(getSetKey(one), one);
      else this.releases.set(keyOf(one), one);
      await this.#loadSources(one);
      const name = one.metadata.labels?.[RELEASE_SET];
      if (name) await this.#get(RELEASE_SETS, { namespace: one.metadata.namespace!, name }, this.sets);
      const keys = [getOwner(one)?.release ?? "", ...listValueSuppliers(one)];
      for (const key of keys.flatMap((text) => parseReleaseKey(text) ?? [])) {
        await this.#get(RELEASES, key, this.releases, true);
      }
      for (const next of [this.findSet(one as Release), ...keys.map((key) => this.releases.get(key))]) {
        if (next) chain.getOrInsert(formatApplication(next), next);
      }
    }
  }

  async loadMembers(set: ReleaseSet): Promise<void> {
    const { namespace = "", name } = set.metadata;
    const options = { namespace, labelSelector: `${RELEASE_SET}=${setLabel(name)}`, signal: this.signal };
    const { items } = await this.client.list<Release>(RELEASES, { ...options, dropManagedFields: true });
    for (const member of items) this.releases.set(keyOf(member), member);
  }

  /**
   * Reads a ReleaseSet and its Releases. If any of them reads values from a ConfigMap or Secret, or takes values that
   * another Release generates, it also reads all other Releases and sets, because any of those could provide the
   * values.
   */
  async loadSet({ metadata }: ReleaseSet): Promise<void> {
    const set = await this.client.get<ReleaseSet>(RELEASE_SETS, metadata, { signal: this.signal });
    await this.loadManagers(set);
    await this.loadMembers(set);
    const members = [...this.releases.values()].filter((one) => this.findSet(one) === set);
    if (
      [set, ...members].some(({ status }) => listReferences(status).length > 0) ||
      members.some((one) => listGeneratorNames(one).length > 0)
    ) {
      return await this.loadAll();
    }
    for (const member of members) await this.#loadSources(member);
  }

  /** Reads everything. Releases come first, so that the other objects show what those have applied. */
  async loadAll(): Promise<void> {
    await this.#listReleases("");
    await ignoreForbidden(this.#listSets());
    const kinds: [Resource, Map<string, KubeObject>][] = [
      [CLUSTERS, this.clusters],
      [GIT_REPOSITORIES, this.repositories],
      [HELM_REGISTRIES, this.registries.HelmRegistry],
      [OCI_REGISTRIES, this.registries.OCIRegistry],
    ];
    for (const [resource, objects] of kinds) {
      for (const one of await ignoreForbidden(this.#list(resource)) ?? []) objects.set(keyOf(one), one);
    }
    if (!this.isPartial) return;
    for (const parent of this.releases.values().filter(({ spec }) => spec.hub)) await this.#loadChildren(parent);
    for (const one of [...this.releases.values(), ...this.sets.values()]) await this.#loadSources(one);
  }

  /** A user who may not list all namespaces can still read some. */
  async #loadChildren({ metadata }: Release): Promise<void> {
    const inventory = await ignoreNotFound(this.client.get<ReleaseInventory>(RELEASE_INVENTORIES, metadata));
    for (const entry of managedEntries(inventory).filter((one) => isChildId(entryId(one)))) {
      const isRelease = entry.kind === RELEASES.kind;
      const known: Map<string, KubeObject> = isRelease ? this.releases : this.sets;
      if (!known.has(keyOf({ metadata: entry }))) {
        await this.#get(isRelease ? RELEASES : RELEASE_SETS, entry, known, true);
      }
    }
  }

  async #loadSources(application: Application): Promise<void> {
    for (const use of isSet(application) ? [] : listSourceUses(application)) await this.#loadSource(use, false);
    for (const source of isSet(application) ? listReadSources(application) : []) {
      if (source.kind === "GitRepository") await this.#get(GIT_REPOSITORIES, source, this.repositories);
    }
  }

  /** Reads parents before sets, and sets before Releases, so that what each has applied is visible. */
  async loadSuppliers(readers: readonly Release[]): Promise<void> {
    const { client, signal } = this;
    await this.#listReleases("spec.hub.scope!=");
    await this.#listSets();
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
    for (const set of this.sets.values()) await this.#loadSources(set);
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

  async #listSets(): Promise<void> {
    for (const set of await this.#list<ReleaseSet>(RELEASE_SETS)) this.sets.set(getSetKey(set), set);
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

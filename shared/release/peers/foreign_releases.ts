/** Watches the Releases of other shards that this shard's Releases wait for through `spec.dependsOn`. @module */
import { type Release, RELEASES } from "../../api/mod.ts";
import {
  createInformer,
  dropManagedFields,
  ignoreNotFound,
  type Informer,
  InformerCache,
  keyOf,
} from "../../kube/client/mod.ts";
import type { RoleContext, Shard } from "../../role/mod.ts";
import { addIndexes, Blocked, dependencyKeys } from "../common/mod.ts";

const WITH_DEPENDENCIES = "release-with-dependencies";
/** Changes within this time start and stop watches together. */
const DEBOUNCE_MS = 100;
const RETRY_MS = 1_000;

type Deps = Pick<RoleContext, "client" | "clock" | "logger">;

/** Returns the informer in which a Release's dependencies and dependents are found. */
export function relatedReleases(
  { releases, foreign }: { releases: Informer<Release>; foreign?: ForeignReleases | undefined },
): Informer<Release> {
  return foreign?.releases ?? releases;
}

export class ForeignReleases {
  /** Enqueues a Release. Set by the controller. */
  enqueue: (key: string) => void = () => {};
  /** The shard's own Releases and the watched ones. */
  readonly releases: Informer<Release>;
  readonly #cache: InformerCache<Release>;
  /** By `NAMESPACE FIELD_SELECTOR`. */
  readonly #watches = new Map<string, { informer: Informer<Release>; abort: AbortController }>();
  readonly #removers: (() => void)[];
  #cancelUpdate: (() => void) | undefined;

  constructor(private readonly deps: Deps, private readonly own: Informer<Release>, private readonly shard: Shard) {
    this.#cache = new InformerCache(RELEASES, deps.logger);
    this.releases = this.#cache.toInformer(own);
    addIndexes(this.releases);
    own.addIndex(WITH_DEPENDENCIES, ({ spec }) => spec.dependsOn?.length ? [""] : []);
    this.#removers = [this.#follow(shard.listedReleases), shard.onChange(() => this.#scheduleUpdate())];
  }

  /** Whether it is not yet known if all of a Release's dependencies exist. */
  isLoading(release: Release): boolean {
    return this.#listForeignKeys(release).some((key) => !this.#watches.get(byName(key))?.informer.synced);
  }

  /**
   * Returns `Blocked` unless the cached dependencies from other shards have the same generation as on the API server.
   * They come from separate watches, so a change of this Release can arrive before an earlier change of its dependency.
   */
  async confirmDependencies(release: Release, signal: AbortSignal): Promise<Blocked | undefined> {
    for (const key of this.#listForeignKeys(release)) {
      const [namespace, name] = key.split("/") as [string, string];
      const cached = this.releases.get(key)?.metadata;
      const live = (await ignoreNotFound(this.deps.client.get(RELEASES, { namespace, name }, { signal })))?.metadata;
      if (live && live.uid === cached?.uid && live.generation === cached?.generation) continue;
      return new Blocked("WaitingForDependency", `spec.dependsOn waits for ${name} (it has just changed)`, RETRY_MS);
    }
    return undefined;
  }

  close(): void {
    this.#cancelUpdate?.();
    for (const remove of this.#removers) remove();
    for (const { abort } of this.#watches.values()) abort.abort();
  }

  #follow(informer: Informer<Release>): () => void {
    const merge = (release: Release) => this.#merge(release);
    return informer.addHandler({ onAdd: merge, onUpdate: (_old, release) => merge(release), onDelete: merge });
  }

  /** Copies the current version of a Release from the first informer that has it. */
  #merge(release: Release): void {
    const key = keyOf(release);
    const old = this.#cache.get(key);
    const current = this.shard.listedReleases.get(key) ?? this.#watches.get(byName(key))?.informer.get(key) ??
      this.#watches.get(byCluster(release))?.informer.get(key);
    if (current === old) return;
    if (current) this.#cache.set(current);
    else this.#cache.remove(release);
    if (current?.metadata.generation !== old?.metadata.generation) this.#scheduleUpdate();
  }

  #scheduleUpdate(): void {
    this.#cancelUpdate ??= this.deps.clock.after(DEBOUNCE_MS, () => {
      this.#cancelUpdate = undefined;
      const needed = this.#listNeededWatches();
      const started = [...needed.difference(this.#watches)].map((id) => this.#startWatch(id));
      // Reconcile the dependents once the new watches have synced. A Release that they find can complete a dependency
      // cycle, even if it is several steps away from this shard's Releases.
      if (started.length > 0) Promise.allSettled(started).then(() => this.#enqueueDependents());
      for (const [id, { informer, abort }] of this.#watches) {
        if (needed.has(id)) continue;
        abort.abort();
        this.#watches.delete(id);
        for (const release of informer.list()) this.#merge(release);
      }
    });
  }

  /**
   * Returns the IDs of the watches that are needed. Besides direct dependencies, they cover the dependencies and lower
   * cluster waves of each foreign Release, because a cycle can lead through those.
   */
  #listNeededWatches(): Set<string> {
    const needed = new Set<string>();
    const reached = new Set(this.own.byIndex(WITH_DEPENDENCIES, ""));
    for (const release of reached) {
      for (const key of this.#listForeignKeys(release)) {
        const dependency = this.releases.get(key);
        needed.add(byName(key));
        if (dependency) reached.add(dependency);
      }
      if (release.spec.clusterWave === 0 || this.own.get(keyOf(release))) continue;
      needed.add(byCluster(release));
      for (const other of this.#watches.get(byCluster(release))?.informer.list() ?? []) {
        if (other.spec.clusterWave < release.spec.clusterWave) reached.add(other);
      }
    }
    return needed;
  }

  #enqueueDependents(): void {
    for (const release of this.own.byIndex(WITH_DEPENDENCIES, "")) {
      if (this.#listForeignKeys(release).length > 0) this.enqueue(keyOf(release));
    }
  }

  #listForeignKeys(release: Release): string[] {
    return dependencyKeys(release).filter((key) => !this.own.get(key));
  }

  /** Resolves when the watch has synced. */
  #startWatch(id: string): Promise<void> {
    const { client, clock, logger } = this.deps;
    const abort = new AbortController();
    const [namespace, fieldSelector] = id.split(" ") as [string, string];
    const informer = createInformer<Release>({
      ...{ client, clock, logger, namespace, fieldSelector },
      resource: RELEASES,
      signal: abort.signal,
      transform: dropManagedFields,
      backoff: { maxMs: RETRY_MS },
    });
    this.#watches.set(id, { informer, abort });
    this.#follow(informer);
    informer.start();
    return informer.whenSynced();
  }
}

function byName(key: string): string {
  return key.replace("/", " metadata.name=");
}

function byCluster({ metadata, spec }: Release): string {
  return `${metadata.namespace} spec.cluster.name=${spec.cluster.name}`;
}

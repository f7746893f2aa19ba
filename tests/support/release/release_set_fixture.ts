/** Test fixture for the ReleaseSet reconciler. @module */
import assert from "node:assert/strict";
import { servedKinds } from "../../../apiserver/mod.ts";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import type { Action } from "../../../shared/kube/controller/mod.ts";
import {
  type Condition,
  createKubeClient,
  type Informer,
  keyOf,
  type KubeClient,
  type KubeObject,
  type Resource,
} from "../../../shared/kube/client/mod.ts";
import { type ApiServerOptions, createApiHandler, inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { WriteThroughCache } from "../../../shared/status/release/mod.ts";
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import { addIndexes } from "../../../controllers/releaseset/indexes.ts";
import type { CheckReader } from "../../../shared/releaseset/steps/mod.ts";
import { ReleaseSetReconciler } from "../../../controllers/releaseset/reconcile.ts";

const NS = "default";
const KEY = `${NS}/web`;

/** An informer cache that changes only when the test refreshes it. */
class Cache<T extends KubeObject> {
  readonly #objects = new Map<string, T>();
  readonly #indexes = new Map<string, (object: T) => string[]>();
  addIndex = (name: string, indexer: (object: T) => string[]) => void this.#indexes.set(name, indexer);
  get = (key: string) => this.#objects.get(key);
  list = () => [...this.#objects.values()];
  byIndex = (name: string, value: string) =>
    [...this.#objects.values()].filter((o) => this.#indexes.get(name)!(o).includes(value));

  /** Replaces the contents. Unchanged objects keep their identity, as in an informer. */
  replace(items: readonly T[]): void {
    const before = new Map(this.#objects);
    this.#objects.clear();
    for (const item of items) {
      const old = before.get(keyOf(item));
      const isSame = old?.metadata.resourceVersion === item.metadata.resourceVersion;
      this.#objects.set(keyOf(item), isSame ? old! : item);
    }
  }
}

/** A reconciler on an in-process API server. The test controls the caches, the clock and the Release statuses. */
export class ReleaseSetFixture {
  readonly clock = new FakeClock();
  readonly storage = new MemoryStorage();
  /** Admits each write, if it is set. */
  admit: ApiServerOptions["admit"];
  readonly #api = createApiHandler({
    kinds: servedKinds(),
    storage: this.storage,
    admit: (object, old, request) => this.admit?.(object, old, request),
    admitIsReadOnly: true,
    checkNamespaces: false,
    clock: this.clock,
  });
  readonly #transport = inProcessTransport(this.#api, { name: "test", groups: ["system:masters"] });
  readonly client = createKubeClient(this.#transport);
  /** Requests of the reconciler, as `METHOD path`. */
  readonly log: string[] = [];
  /** Called before each request of the reconciler. Throwing makes the request fail. */
  onRequest: (request: { method: string; path: string }) => void = () => {};
  /** Stands in for the queries of checks. */
  readCheck: CheckReader = ({ check: { name }, revision }) => ({ name, revision, state: "Pending" });
  readonly events: string[] = [];
  readonly releases = new Cache<Release>();
  readonly clusters = new Cache<Cluster>();
  readonly sets = new Cache<ReleaseSet>();
  readonly repositories = new Cache<GitRepository>();
  #reconciler: ReleaseSetReconciler;

  constructor() {
    addIndexes(this as unknown as Parameters<typeof addIndexes>[0]);
    this.#reconciler = this.#start();
  }

  #start(): ReleaseSetReconciler {
    const client: KubeClient = createKubeClient({
      ...this.#transport,
      request: (request) => {
        this.log.push(`${request.method} ${request.path.split("?")[0]!.split("/").slice(6).join("/")}`);
        this.onRequest(request);
        return this.#transport.request(request);
      },
    });
    const informer = <T extends KubeObject>(cache: Cache<T>) => cache as unknown as Informer<T>;
    return new ReleaseSetReconciler({
      client,
      clock: this.clock,
      writeCache: new WriteThroughCache(),
      events: { event: (_, type, reason, message) => void this.events.push(`${type} ${reason}: ${message}`) },
      sets: informer(this.sets),
      releases: informer(this.releases),
      clusters: informer(this.clusters),
      repositories: informer(this.repositories),
      inventories: informer(new Cache()),
      grants: informer(new Cache()),
      listGrants: () => [],
      checks: { reader: () => (request) => this.readCheck(request), forget() {} },
      registries: { HelmRegistry: informer(new Cache()), OCIRegistry: informer(new Cache()) },
      // A fake artifact digest lists the version of each folder, such as `web=1 api=2`.
      artifacts: {
        pathDigest: ({ digest }, path) => Promise.resolve(digest.split(" ").find((p) => p.startsWith(path))!),
        files({ digest }) {
          if (digest === "unreadable") return Promise.reject(new ArtifactError("Corrupt", "the artifact is damaged"));
          return Promise.resolve(
            digest.split(" ").map((entry) => {
              const [path = "", text] = entry.split("=");
              return { path, read: () => Promise.resolve(new TextEncoder().encode(text)) };
            }),
          );
        },
      },
    });
  }

  /** Simulates a process restart, which discards the reconciler's in-memory state. */
  async restart(): Promise<void> {
    this.#reconciler = this.#start();
    await this.refreshCache();
  }

  /** Refreshes all caches from the API server. */
  async refreshCache(): Promise<void> {
    this.releases.replace((await this.client.list<Release>(RELEASES, { namespace: NS })).items);
    this.clusters.replace((await this.client.list<Cluster>(CLUSTERS, { namespace: NS })).items);
    this.repositories.replace((await this.client.list<GitRepository>(GIT_REPOSITORIES, { namespace: NS })).items);
    this.sets.replace((await this.client.list<ReleaseSet>(RELEASE_SETS, { namespace: NS })).items);
  }

  /** Reconciles once without refreshing the caches. */
  async reconcile(): Promise<Action> {
    const { idleUntil: _, ...action } = await this.#reconciler.reconcile(KEY, new AbortController().signal);
    return action;
  }

  /** Refreshes the caches, reconciles and advances the clock by one second, `n` times. */
  async runReconciles(n = 1): Promise<void> {
    for (let i = 0; i < n; i++) {
      await this.refreshCache();
      await this.reconcile();
      await this.#reconciler.snapshots.deleteUnused(new AbortController().signal);
      await this.clock.advance(1000);
    }
  }

  async #apply<T extends KubeObject>(resource: Resource, name: string, spec: object, labels = {}): Promise<T> {
    const object = { apiVersion: API_VERSION, kind: resource.kind, metadata: { name, namespace: NS, labels }, spec };
    return await this.client.apply<T>(resource, object, { fieldManager: "ann", force: true });
  }

  /** Creates or updates Clusters and sets their Reachable condition. */
  async applyClusters(names: string[], labels: Record<string, string> = {}, reachable = true): Promise<void> {
    for (const name of names) {
      const cluster = await this.#apply<Cluster>(CLUSTERS, name, { kubeconfigSecretRef: { name } }, labels);
      const conditions = [this.#condition("Reachable", reachable ? "True" : "False", cluster)];
      await this.client.update(CLUSTERS, { ...cluster, status: { conditions } }, { subresource: "status" });
    }
  }

  /** Simulates a commit to the GitRepository `apps`. `content` becomes the artifact's digest. */
  async push(commit: string, content: string, ready: "True" | "False" = "True"): Promise<void> {
    const spec = { url: "https://git.example/apps.git", ref: { branch: "main" } };
    await this.#setArtifact(
      await this.#apply<GitRepository>(GIT_REPOSITORIES, "apps", spec),
      `main@sha1:${commit}`,
      content,
      ready,
    );
    this.#commits.set(commit, content);
  }
  readonly #commits = new Map<string, string>();

  /** Simulates the GitRepository controller fetching the set's snapshots. */
  async fetch(): Promise<void> {
    const { items } = await this.client.list<GitRepository>(GIT_REPOSITORIES, { namespace: NS });
    for (const repository of items) {
      const commit = repository.spec.ref?.commit;
      if (commit && !repository.status?.artifact) {
        await this.#setArtifact(repository, `sha1:${commit}`, this.#commits.get(commit)!);
      }
    }
  }

  async #setArtifact(
    repository: GitRepository,
    revision: string,
    digest: string,
    ready: "True" | "False" = "True",
  ): Promise<void> {
    const artifact = { revision, digest, lastUpdateTime: rfc3339(this.clock.now()) };
    const status = { artifact, conditions: [this.#condition("Ready", ready, repository)] };
    await this.client.update(GIT_REPOSITORIES, { ...repository, status }, { subresource: "status" });
  }

  /** Applies the set `web`, which by default selects all clusters and uses `strategy.commits: Follow`. */
  async set(
    { strategy, ...spec }: { strategy?: object; [field: string]: unknown } = {},
    path = "v1",
  ): Promise<ReleaseSet> {
    return await this.#apply<ReleaseSet>(RELEASE_SETS, "web", {
      clusters: { selector: {} },
      template: { spec: { source: { git: { repository: "apps", path } } } },
      strategy: { commits: "Follow", ...strategy },
      ...spec,
    });
  }

  /** Marks the Releases on the named clusters, or on all clusters, as succeeded or failed. */
  async finishRollouts(status: "True" | "False", names?: string[]): Promise<void> {
    const { items } = await this.client.list<Release>(RELEASES, { namespace: NS });
    for (const release of items) {
      if (names && !names.includes(release.spec.cluster.name)) continue;
      const before = release.status?.conditions as Condition[] | undefined;
      const isUpToDate = before?.every((c) =>
        c.status === status && c.observedGeneration === release.metadata.generation
      );
      if (before && isUpToDate) continue;
      const conditions = ["Applied", "RolloutSucceeded", "Healthy", "InSync"].map((t) =>
        this.#condition(t, status, release)
      );
      await this.client.update(RELEASES, { ...release, status: { conditions } }, { subresource: "status" });
    }
  }

  /** Sets Applied=Unknown with a reason on the Releases of the named clusters, or on all Releases. */
  async leaveUnapplied(reason: string, names?: string[]): Promise<void> {
    for (const release of (await this.client.list<Release>(RELEASES, { namespace: NS })).items) {
      if (names && !names.includes(release.spec.cluster.name)) continue;
      const conditions = [{ ...this.#condition("Applied", "False", release), status: "Unknown", reason }];
      await this.client.update(RELEASES, { ...release, status: { conditions } }, { subresource: "status" });
    }
  }

  /** Sets Healthy=False on the Releases of the named clusters. */
  async markUnhealthy(names: string[]): Promise<void> {
    for (const release of await Promise.all(names.map((name) => this.release(name)))) {
      const others = ((release.status?.conditions ?? []) as Condition[]).filter((c) => c.type !== "Healthy");
      const conditions = [...others, this.#condition("Healthy", "False", release)];
      await this.client.update(RELEASES, { ...release, status: { conditions } }, { subresource: "status" });
    }
  }

  #condition(type: string, status: "True" | "False", { metadata }: KubeObject): Condition {
    const lastTransitionTime = rfc3339(this.clock.now());
    return {
      type,
      status,
      reason: "Test",
      message: "set by the test",
      observedGeneration: metadata.generation,
      lastTransitionTime,
    };
  }

  /** Returns the stored set. `outcome` is the status and reason of its RolloutSucceeded condition. */
  async read(): Promise<ReleaseSet & { outcome: string }> {
    const set = await this.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "web" });
    const condition = set.status?.conditions?.find((c) => c.type === "RolloutSucceeded");
    return { ...set, outcome: `${condition?.status} ${condition?.reason}` };
  }

  async release(cluster: string): Promise<Release> {
    return await this.client.get<Release>(RELEASES, { namespace: NS, name: `web-${cluster}` });
  }

  /** Returns the source path of each Release, as `cluster:path`. */
  async paths(): Promise<string> {
    const { items } = await this.client.list<Release>(RELEASES, { namespace: NS });
    return items.map((r) => `${r.spec.cluster.name}:${r.spec.source.git?.path}`).sort().join(" ");
  }

  async assertState(expected: string, paths: string): Promise<void> {
    const { outcome, status } = await this.read();
    assert.deepEqual([outcome, await this.paths()], [expected, paths], JSON.stringify(status));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#api.close();
  }
}

/** The objects in the hub that a ReleaseSet is resolved against, as they are now or after a change. @module */
import {
  type Cluster,
  CLUSTERS,
  CONFIG_MAPS,
  type ConfigMap,
  type GitRepository,
  type Grant,
  type GrantLister,
  type PullRequestsStatus,
} from "../../api/mod.ts";
import {
  ignoreNotFound,
  type Informer,
  keyOf,
  type KubeClient,
  type KubeObject,
  type Unstructured,
} from "../../kube/client/mod.ts";
import type { ArtifactStore } from "../../render/artifact/mod.ts";

export interface HubView {
  artifacts: Pick<ArtifactStore, "files">;
  repositories: Pick<Informer<GitRepository>, "get">;
  listGrants: GrantLister;
  /** The Grants that give access to a repository's items, if they differ from `listGrants`. */
  listSourceGrants?: GrantLister;
  /** Replaces the current listing of the repository that has the set's pull requests. */
  pullRequests?: PullRequestsStatus;
  /** The result may include Clusters of other namespaces. */
  listClusters(namespace: string, signal?: AbortSignal): readonly Cluster[] | Promise<readonly Cluster[]>;
  getConfigMap(namespace: string, name: string, signal?: AbortSignal): Promise<ConfigMap | undefined> | undefined;
}

export interface HubDeps extends Pick<HubView, "artifacts" | "repositories" | "listGrants"> {
  client: KubeClient;
}

/** Returns a view that reads each ConfigMap, and the Clusters of each namespace, once from the API server. */
export function viewHub({ client, artifacts, repositories, listGrants }: HubDeps): HubView {
  const clusters = new Map<string, Cluster[]>();
  const maps = new Map<string, ConfigMap | undefined>();
  return {
    artifacts,
    repositories,
    listGrants,
    async listClusters(namespace, signal) {
      if (!clusters.has(namespace)) {
        clusters.set(namespace, (await client.list<Cluster>(CLUSTERS, { namespace, ...signal && { signal } })).items);
      }
      return clusters.get(namespace)!;
    },
    async getConfigMap(namespace, name, signal) {
      const key = `${namespace}/${name}`;
      if (!maps.has(key)) {
        maps.set(
          key,
          await ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, { namespace, name }, signal && { signal })),
        );
      }
      return maps.get(key);
    },
  };
}

/** An object before and after a change. Undefined means that it does not exist. */
export interface HubChange<T extends KubeObject = Unstructured> {
  kind: string;
  key: string;
  before: T | undefined;
  after: T | undefined;
}

/** The changes of one apply or merge, by kind and `namespace/name`. */
export class HubChanges {
  readonly #changes = new Map<string, HubChange<KubeObject>>();

  add(change: HubChange | undefined): void {
    if (change) this.#changes.set(`${change.kind} ${change.key}`, change);
  }

  get<T extends KubeObject = Unstructured>(kind: string, key: string): HubChange<T> | undefined {
    return this.#changes.get(`${kind} ${key}`) as HubChange<T> | undefined;
  }

  /** Returns the changes of one kind, or of all kinds. */
  list<T extends KubeObject = Unstructured>(kind?: string): HubChange<T>[] {
    return [...this.#changes.values()].filter((change) => !kind || change.kind === kind) as HubChange<T>[];
  }

  /** Returns the objects of a kind as they will be, by `namespace/name`. */
  applyToObjects<T extends KubeObject>(kind: string, live: Iterable<T>): Map<string, T> {
    const objects = new Map(Array.from(live, (object) => [keyOf(object), object]));
    for (const { key, after } of this.list<T>(kind)) {
      if (after) objects.set(key, after);
      else objects.delete(key);
    }
    return objects;
  }

  /** Returns the hub as it will be. Its repositories stay as they are, because other files would need a fetch. */
  applyToView(live: HubView): HubView {
    const list = <T extends KubeObject>(kind: string, namespace: string, objects: readonly T[]): T[] =>
      [...this.applyToObjects(kind, objects).values()].filter(({ metadata }) => metadata.namespace === namespace);
    return {
      ...live,
      listGrants: (namespace) => list<Grant>("Grant", namespace, live.listGrants(namespace)),
      listClusters: async (namespace, signal) => list("Cluster", namespace, await live.listClusters(namespace, signal)),
      getConfigMap: async (namespace, name, signal) => {
        const change = this.get<ConfigMap>("ConfigMap", `${namespace}/${name}`);
        return change ? change.after : await live.getConfigMap(namespace, name, signal);
      },
    };
  }
}

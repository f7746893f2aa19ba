/** Watches the Secrets, ConfigMaps and generating Releases that Releases reference, without caching their data. @module */
import { type Release, RELEASES } from "../../api/mod.ts";
import type { Clock, Logger } from "../../base/runtime/mod.ts";
import {
  createInformer,
  type KubeClient,
  type KubeObject,
  type Resource,
  type StartableInformer,
} from "../../kube/client/mod.ts";

/** Further objects on a target cluster are polled. */
export const MAX_WATCHES_PER_CLUSTER = 50;
/** The interval at which Releases read an object that has no working watch. */
export const UNWATCHED_POLL_MS = 60_000;

export interface WatchedObject {
  client: KubeClient;
  /** The key of the target cluster, or "" for Convoy's own API server. */
  cluster: string;
  resource: Resource;
  namespace: string;
  name: string;
}

interface Summary extends KubeObject {
  /** Changes with each update that concerns the Releases which follow the object. */
  version: string;
}

/** One watch. It covers a namespace of Convoy's API server, or one object of a target cluster. */
interface Scope {
  cluster: string;
  /** The most recent client. An earlier one may belong to a Cluster that was deleted and created again. */
  client: KubeClient;
  /** The keys of Releases, by the name of the object that they reference. */
  releases: Map<string, Set<string>>;
  /** Unset while the cluster has too many watches. */
  informer?: StartableInformer<Summary>;
  abort: AbortController;
  cancelPoll?: (() => void) | undefined;
}

export class ReferenceWatches {
  /** Receives the key of each Release whose referenced data may have changed. */
  enqueue: (release: string) => void = () => {};
  readonly #scopes = new Map<string, Scope>();
  readonly #followed = new Map<string, readonly WatchedObject[]>();
  readonly #watchCounts = new Map<string, number>();

  constructor(private readonly deps: { clock: Clock; logger: Logger }) {}

  /** Replaces the objects that a Release follows. Call it before reading them, so that no change is missed. */
  follow(release: string, objects: readonly WatchedObject[]): void {
    const isKept = new Set(objects.map(objectId));
    for (const object of this.#followed.get(release) ?? []) {
      if (!isKept.has(objectId(object))) this.#remove(release, object);
    }
    for (const object of objects) this.#add(release, object);
    if (objects.length > 0) this.#followed.set(release, objects);
    else this.#followed.delete(release);
  }

  /**
   * Returns a string that changes whenever this class's watch sees the object change. Returns "absent" if the object
   * does not exist, and "unknown" if its watch is missing, has not synced yet or has been lost.
   */
  getVersion(object: WatchedObject): string {
    const { informer } = this.#scopes.get(scopeId(object)) ?? {};
    if (!informer?.synced || informer.isLost) return "unknown";
    return informer.get(`${object.namespace}/${object.name}`)?.version ?? "absent";
  }

  close(): void {
    for (const release of [...this.#followed.keys()]) this.follow(release, []);
  }

  #add(release: string, object: WatchedObject): void {
    const { cluster, client, name } = object;
    const id = scopeId(object);
    const scope: Scope = this.#scopes.get(id) ?? { cluster, client, releases: new Map(), abort: new AbortController() };
    this.#scopes.set(id, Object.assign(scope, { client }));
    scope.releases.set(name, (scope.releases.get(name) ?? new Set<string>()).add(release));
    if (scope.informer) return;
    if (cluster && (this.#watchCounts.get(cluster) ?? 0) >= MAX_WATCHES_PER_CLUSTER) this.#poll(scope);
    else this.#start(scope, object);
  }

  #remove(release: string, object: WatchedObject): void {
    const scope = this.#scopes.get(scopeId(object));
    const releases = scope?.releases.get(object.name);
    if (!scope || !releases?.delete(release)) return;
    if (releases.size === 0) scope.releases.delete(object.name);
    if (scope.releases.size > 0) return;
    this.#stop(scope);
    this.#scopes.delete(scopeId(object));
  }

  #start(scope: Scope, { cluster, client, resource, namespace, name }: WatchedObject): void {
    const informer = createInformer<Summary>({
      ...this.deps,
      client: {
        ...client,
        list: (resource, options) => scope.client.list(resource, options),
        watch: (resource, options) => scope.client.watch(resource, options),
      },
      resource,
      namespace,
      ...(cluster && { fieldSelector: `metadata.name=${name}`, backoff: { minMs: 1000, maxMs: UNWATCHED_POLL_MS } }),
      signal: scope.abort.signal,
      transform(object) {
        const { apiVersion, kind, metadata: { name, uid = "", resourceVersion = "" } } = object;
        const version = resource === RELEASES ? describeProgress(object as KubeObject as Release) : resourceVersion;
        return { apiVersion, kind, metadata: { namespace, name, uid, resourceVersion }, version };
      },
      onLost: () => this.#poll(scope),
    });
    const notify = ({ metadata }: KubeObject) => scope.releases.get(metadata.name)?.forEach((key) => this.enqueue(key));
    informer.addHandler({
      onAdd: notify,
      onUpdate: (old, object) => old.version === object.version ? undefined : notify(object),
      onDelete: notify,
    });
    // An object may be deleted between its first read and the initial list, which then has no event for it.
    informer.whenSynced(scope.abort.signal).then(() => this.#notifyAll(scope), () => {});
    scope.informer = informer;
    this.#count(cluster, 1);
    informer.start();
  }

  #stop({ cluster, informer, abort, cancelPoll }: Scope): void {
    abort.abort();
    cancelPoll?.();
    if (informer) this.#count(cluster, -1);
  }

  /** Enqueues the Releases at an interval until the scope has a working watch. */
  #poll(scope: Scope): void {
    if (scope.abort.signal.aborted) return;
    scope.cancelPoll ??= this.deps.clock.after(UNWATCHED_POLL_MS, () => {
      scope.cancelPoll = undefined;
      if (scope.informer?.synced && !scope.informer.isLost) return;
      this.#notifyAll(scope);
      this.#poll(scope);
    });
  }

  #notifyAll({ releases }: Scope): void {
    for (const keys of releases.values()) keys.forEach((key) => this.enqueue(key));
  }

  #count(cluster: string, change: number): void {
    const count = (this.#watchCounts.get(cluster) ?? 0) + change;
    if (count > 0) this.#watchCounts.set(cluster, count);
    else this.#watchCounts.delete(cluster);
  }
}

/** Summarizes what a generating Release has rendered and applied. Its other status changes are frequent and irrelevant. */
function describeProgress({ metadata: { uid }, status }: Release): string {
  const { attemptedRevision, sourceRender, renderRef, waves } = status ?? {};
  const applied = waves?.map((w) => w.applied === w.objects);
  return [uid, attemptedRevision, sourceRender?.revision, sourceRender?.renderRef, renderRef, applied].join();
}

function objectId({ cluster, resource, namespace, name }: WatchedObject): string {
  return `${cluster} ${resource.kind} ${namespace}/${name}`;
}

function scopeId(object: WatchedObject): string {
  return objectId(object.cluster ? object : { ...object, name: "" });
}

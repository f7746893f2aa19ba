/**
 * The interfaces of target cluster connections, which all roles of a process share. Only this package reads kubeconfig
 * Secrets. An unreachable cluster delays only its own Releases.
 * @module
 */
import type { Grant, IgnoreRule } from "../../api/mod.ts";
import type { CredentialExpiry, KubeClient, KubeObject, Resource, Unstructured } from "../../kube/client/mod.ts";

/** Thrown when a target cluster cannot be used. `reason` is suitable as a condition reason. */
export class TargetError extends Error {
  override readonly name = "TargetError";
  /** Set if the cause is the Cluster's configuration or credentials. */
  readonly problem?: TargetProblem;
  constructor(
    readonly reason: "ClusterNotFound" | "ClusterUnreachable" | "Suspended" | "NotGranted",
    /** The message without the retry countdown, for use in a status. */
    readonly summary: string,
    options?: ErrorOptions & { problem?: TargetProblem; retryInSeconds?: number | undefined },
  ) {
    super(
      summary + (options?.retryInSeconds === undefined ? "" : ` (retrying in ${options.retryInSeconds} s)`),
      options,
    );
    if (options?.problem) this.problem = options.problem;
  }
}

export type TargetProblem = "SecretNotFound" | "SecretKeyMissing" | "KubeconfigInvalid" | "CredentialsRefused";

export interface ProbeResult {
  /** The cluster's Kubernetes version. */
  version: string;
  /** The number of API resources that the cluster serves. */
  resources: number;
  /** The UID of the kube-system namespace, if readable. It identifies the cluster regardless of its address. */
  id?: string;
}

/** The validity period of a Cluster's credentials, with their source for use in messages. */
export interface TargetExpiry extends CredentialExpiry {
  source: string;
}

export interface GroupKind {
  group: string;
  kind: string;
  version?: string;
}

/** A connection to one target cluster, with its discovery cache and shared watches. */
export interface Target {
  /** `namespace/name` of the Cluster object. */
  readonly key: string;
  /** The client for the cluster. Requests fail fast with a TargetError while the circuit breaker is open. */
  readonly client: KubeClient;
  /** The Grant that confines `client`, if this is a Release's view of the target. */
  readonly grant?: Grant;
  /** The target that this one confines. See `unconfined()`. */
  readonly unconfined?: Target;
  /** The Cluster's current `spec.drift.ignore`, which applies to all its Releases. */
  readonly ignoreRules?: readonly IgnoreRule[] | undefined;
  /** Maps a kind to its resource, or to undefined if it is not served. A cache miss refreshes discovery once. */
  resourceFor(groupKind: GroupKind): Promise<Resource | undefined>;
  /** Returns the Kubernetes version and the served API versions and kinds, for Helm's `.Capabilities`. */
  capabilities(): Promise<{ kubeVersion: string; apiVersions: string[] }>;
  /** Increases when the cluster is replaced or restored from a backup, after which applied objects may be missing. */
  readonly epoch: number;
  /** Returns the UID of the kube-system namespace, or undefined if it cannot be read. Cached while connected. */
  identify(): Promise<string | undefined>;
  /** Returns the time on the cluster's clock in milliseconds since the epoch, or undefined if no response has shown it. */
  serverTime?(): number | undefined;
  /** Clears the discovery cache, for example after a CRD was applied. */
  invalidateDiscovery(): void;
  /** Confirms that the discovery cache lacks no kind of this group, or of any. @throws DiscoveryError until it can */
  confirmDiscovery(group?: string): Promise<void>;
  /**
   * Subscribes to the objects of a resource that have Convoy's owner label, and returns a function that unsubscribes.
   * The shared watch starts on first use and stops `idleMs` after its last handler is removed.
   */
  watch(resource: Resource, handler: TargetWatchHandler, scope?: WatchScope): () => void;
  /** Returns an object from the shared watch's cache, if present. @throws TargetError if the cache is not synced */
  cached(resource: Resource, key: string, scope?: WatchScope): Unstructured | undefined;
}

/** Narrows a shared watch, which otherwise covers the whole cluster. */
export interface WatchScope {
  namespace?: string;
  /** Selects one object. It is polled, so `get` is the only permission needed. */
  name?: string;
  /** Includes the objects without Convoy's owner label. */
  unlabeled?: boolean;
}

/** `removed` means that the Cluster was deleted or moved to another shard. The handler must then drop its state for it. */
export type TargetChangeHandler = (key: string, reachable: boolean, removed?: boolean) => void;

/** Receives the events of a shared watch. After `onLost`, the cache is stale until the next `onSynced`. */
export interface TargetWatchHandler {
  onChange(object: Unstructured, old: Unstructured | undefined): void;
  onDelete(object: Unstructured): void;
  onSynced?(): void;
  onLost?(error: Error): void;
}

/** The registry of target clusters that the roles of one process share. */
export interface Targets {
  /** Returns the target for a Cluster. @throws TargetError if the Cluster is missing, suspended or misconfigured */
  get(namespace: string, cluster: string): Promise<Target>;
  /** Registers a handler for added and removed targets and for changes to their credentials or reachability. */
  onChange(handler: TargetChangeHandler): () => void;
  /** Tests a Cluster's connection immediately. @throws TargetError if the cluster cannot be used */
  probe(cluster: KubeObject): Promise<ProbeResult>;
  /** Returns the expiry of the credentials in use for the Cluster `namespace/name`, if known. */
  getExpiry(key: string): TargetExpiry | undefined;
  close(): void;
}

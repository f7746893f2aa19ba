/** Follows the objects of one kind on one cluster, in the widest scope that the credentials allow. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { isDenied, type Target, TargetError, type WatchScope } from "../../shared/cluster/target/mod.ts";
import { keyOf, type Resource, StatusError, type Unstructured } from "../../shared/kube/client/mod.ts";
import type { EntryKey } from "../../shared/status/inventory/mod.ts";

/** The result of looking up the live object of an inventory entry. */
export type Observation =
  /** `isPolled` is set if the credentials may not watch the object. It is then polled, so changes are seen late. */
  | { kind: "object"; object: Unstructured; isPolled?: true }
  | { kind: "absent"; isPolled?: true }
  /** The watch has not synced yet. */
  | { kind: "pending" }
  /** The cluster does not serve the kind. */
  | { kind: "unserved" }
  /** The object can be neither watched nor polled, or discovery failed for the kind. */
  | { kind: "unwatchable"; message: string };

interface KindHandler {
  onChange(object: Unstructured | undefined, old: Unstructured | undefined, initial: boolean): void;
  onWatchStateChange(release: string): void;
}

interface Subscription {
  releases: Set<string>;
  synced: boolean;
  error: Error | undefined;
  stop(): void;
}

/** A cluster is considered unreachable if a watch has not synced within this time. */
const SYNC_GRACE_MS = 20_000;

/**
 * Follows one kind with a cluster-wide watch. While the cluster denies that watch, it watches each namespace, and while
 * that is denied too, it polls each object. A denied scope stays subscribed, so that it takes over again as soon as the
 * permission is granted. Releases that need the same scope share its subscription.
 */
export class KindWatch {
  readonly #subscriptions = new Map<string, Subscription>();
  readonly #scopesByRelease = new Map<string, Set<string>>();

  constructor(
    private readonly target: Target,
    readonly resource: Resource,
    private readonly clock: Clock,
    private readonly handler: KindHandler,
    /**
     * Which objects are watched:
     * - `Owned`: objects that Convoy has applied. Only these have the label that names their Release.
     * - `Observed`: objects that an observe-only Release compares with its manifests, but has not applied.
     * - `Foreign`: another tool's own resources, such as Argo CD Applications. These are never polled.
     */
    private readonly objects: "Owned" | "Observed" | "Foreign" = "Owned",
  ) {}

  /**
   * Sets the objects that a Release follows. Call it again after each `onWatchStateChange`, because only this method
   * subscribes to a narrower scope after a wider one was denied.
   */
  follow(release: string, entries: readonly EntryKey[]): void {
    const ids = new Set<string>();
    for (const entry of entries) {
      for (const scope of this.#listScopes(entry)) {
        const id = scopeId(scope);
        const subscription = this.#subscriptions.get(id) ?? this.#subscribe(scope);
        ids.add(id);
        subscription.releases.add(release);
        if (!isDenied(subscription.error)) break;
      }
    }
    for (const id of this.#scopesByRelease.get(release)?.difference(ids) ?? []) {
      const { releases, stop } = this.#subscriptions.get(id)!;
      releases.delete(release);
      if (releases.size === 0) stop();
    }
    if (ids.size > 0) this.#scopesByRelease.set(release, ids);
    else this.#scopesByRelease.delete(release);
  }

  /** Whether one of the Release's watches has failed in a way that suggests an outage of the cluster. */
  isDisconnected(release: string): boolean {
    return [...this.#scopesByRelease.get(release) ?? []].some((id) => {
      const { error } = this.#subscriptions.get(id)!;
      return error !== undefined && !affectsOnlyItsObjects(error);
    });
  }

  lookup(entry: EntryKey): Observation {
    const scopes = this.#listScopes(entry);
    const objectScope = scopes.at(-1)!;
    const errorOf = (scope: WatchScope) => this.#subscriptions.get(scopeId(scope))?.error;
    const scope = scopes.find((scope) => !isDenied(errorOf(scope))) ?? objectScope;
    const error = errorOf(scope);
    if (affectsOnlyItsObjects(error)) {
      const verb = scope.name ? "get" : "watch";
      return { kind: "unwatchable", message: `cannot ${verb} ${this.resource.plural}: ${error.message}` };
    }
    try {
      const object = this.target.cached(
        this.resource,
        keyOf({ metadata: { ...objectScope, name: entry.name } }),
        scope,
      );
      const polled = scope.name ? { isPolled: true as const } : {};
      return object ? { kind: "object", object, ...polled } : { kind: "absent", ...polled };
    } catch (error) {
      if (error instanceof TargetError) return { kind: "pending" };
      throw error;
    }
  }

  stop(): void {
    for (const subscription of this.#subscriptions.values()) subscription.stop();
    this.#scopesByRelease.clear();
  }

  /** Returns the scopes that contain an object, widest first. */
  #listScopes({ namespace, name }: EntryKey): WatchScope[] {
    const scopes = this.resource.namespaced ? [{}, { namespace }, { namespace, name }] : [{}, { name }];
    if (this.objects === "Owned") return scopes;
    // For a namespaced kind, skip the cluster-wide scope if the objects are `Observed`. They lack Convoy's label, so a
    // cluster-wide watch could not filter by label, and would cache every object of that kind.
    return (this.objects === "Observed" ? scopes.slice(-2) : scopes.slice(0, -1)).map((scope) => ({
      ...scope,
      unlabeled: true,
    }));
  }

  #subscribe(scope: WatchScope): Subscription {
    const subscription: Subscription = {
      releases: new Set(),
      synced: false,
      error: undefined,
      stop: () => {
        this.#subscriptions.delete(scopeId(scope));
        cancelTimeout();
        unsubscribe();
      },
    };
    const setState = (error?: Error): void => {
      cancelTimeout();
      subscription.synced ||= !error;
      subscription.error = error;
      for (const release of subscription.releases) this.handler.onWatchStateChange(release);
    };
    const cancelTimeout = this.clock.after(SYNC_GRACE_MS, () => setState(new Error("the watch did not sync")));
    const unsubscribe = this.target.watch(this.resource, {
      onChange: (object, old) => this.handler.onChange(object, old, !subscription.synced),
      onDelete: (object) => this.handler.onChange(undefined, object, !subscription.synced),
      onSynced: setState,
      onLost: setState,
    }, scope);
    this.#subscriptions.set(scopeId(scope), subscription);
    return subscription;
  }
}

/**
 * Reports whether a watch error is a response of the API server. The cluster is then reachable, and the cause is
 * specific to the request, such as RBAC or a failing conversion webhook.
 */
function affectsOnlyItsObjects(error: Error | undefined): error is StatusError {
  return error instanceof StatusError;
}

function scopeId({ namespace = "", name = "" }: WatchScope): string {
  return `${namespace}/${name}`;
}

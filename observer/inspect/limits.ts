/** Keeps the requests of users from starving the loops, which share the connection to a target cluster. @module */
import { clusterKey, type Release, tenantKey } from "../../shared/api/mod.ts";
import { runAsTenant, Semaphore } from "../../shared/base/runtime/mod.ts";
import { failure, type KubeClient } from "../../shared/kube/client/mod.ts";

/** Concurrent requests to one cluster. The loops have at least four unless the cluster throttles Convoy. */
const MAX_CLUSTER_REQUESTS = 3;
/** Concurrent requests for the Releases of one namespace on one cluster. */
const MAX_ACTIVE = { documents: 32, logs: 200 };
const READ_ONLY = "The inspect role does not change target clusters";

export class InspectLimits {
  readonly #active = new Map<string, number>();
  readonly #clusters = new Map<string, { slots: Semaphore; users: number }>();

  /**
   * Counts a request until `signal` aborts, and returns the slots for its requests to the cluster.
   * @throws StatusError 429
   */
  admit(release: Release, type: keyof typeof MAX_ACTIVE, signal: AbortSignal): Semaphore {
    signal.throwIfAborted();
    const tenant = `${type} ${tenantKey(release)}`;
    const count = this.#active.get(tenant) ?? 0;
    if (count >= MAX_ACTIVE[type]) {
      const subject = `${count} ${type} of namespace ${release.metadata.namespace}`;
      throw failure(429, "TooManyRequests", `${subject} are being read from this cluster; try again later`, {
        retryAfterSeconds: 1,
      });
    }
    const key = clusterKey(release);
    const cluster = this.#clusters.get(key) ?? { slots: new Semaphore(MAX_CLUSTER_REQUESTS), users: 0 };
    this.#active.set(tenant, count + 1);
    this.#clusters.set(key, cluster);
    cluster.users++;
    signal.addEventListener("abort", () => {
      const rest = this.#active.get(tenant)! - 1;
      if (rest > 0) this.#active.set(tenant, rest);
      else this.#active.delete(tenant);
      if (--cluster.users === 0) this.#clusters.delete(key);
    });
    return cluster.slots;
  }
}

/** Returns a client whose requests wait for a slot, and which sends only reads and dry runs. A log takes no slot. */
export function limitClient(client: KubeClient, slots: Semaphore, signal: AbortSignal, namespace: string): KubeClient {
  async function limit<T>(send: () => Promise<T>, isAllowed: boolean | undefined): Promise<T> {
    if (!isAllowed) throw new TypeError(READ_ONLY);
    return await slots.run(() => runAsTenant(namespace, send), signal, namespace);
  }
  return {
    ...client,
    get: (r, key, options) => limit(() => client.get(r, key, options), true),
    list: (r, options) => limit(() => client.list(r, options), true),
    raw: (request) => limit(() => client.raw(request), request.method === "GET"),
    create: (r, object, options) => limit(() => client.create(r, object, options), options?.dryRun),
    update: (r, object, options) => limit(() => client.update(r, object, options), options?.dryRun),
    patch: (r, key, patch, options) => limit(() => client.patch(r, key, patch, options), options?.dryRun),
    apply: (r, object, options) => limit(() => client.apply(r, object, options), options.dryRun),
    delete: () => Promise.reject(new TypeError(READ_ONLY)),
  };
}

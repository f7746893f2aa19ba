/** Lets work that must not delay rollouts use their connections, for reads and dry runs only. @module */
import { getRateLimit } from "../../api/mod.ts";
import { type Clock, PausableTimer, Semaphore } from "../../base/runtime/mod.ts";
import { failure, type KubeClient, RateLimiter } from "../../kube/client/mod.ts";
import { type GrantDeps, withClient } from "./confine.ts";
import { formatClusterName } from "./connection.ts";
import type { Target, Targets } from "./contract.ts";
import { unreachableError } from "./guarded_client.ts";

/** A cluster starts with ten concurrent requests, and high latency never lowers that below four. */
const MAX_IN_FLIGHT = 2;
/** The share of a Cluster's `spec.qps` and `spec.burst`. */
const RATE_SHARE = 0.2;
/** Longer than a webhook may take, and shorter than the client's own timeout, which counts toward the circuit breaker. */
const TIMEOUT_MS = 35_000;

type BackgroundDeps = Pick<GrantDeps, "clusters"> & { clock: Clock };
type RequestOptions = { signal?: AbortSignal | undefined; dryRun?: boolean | undefined };

/** Returns read-only views of the targets. All users of the result share a small part of each cluster's limits. */
export function createBackgroundTargets(targets: Targets, deps: BackgroundDeps): Targets {
  const views = new WeakMap<Target, Target>();
  return {
    ...targets,
    async get(namespace, name) {
      const target = await targets.get(namespace, name);
      return views.getOrInsertComputed(target, () => withClient(target, createBackgroundClient(target, deps)));
    },
  };
}

function createBackgroundClient({ client, key }: Target, { clusters, clock }: BackgroundDeps): KubeClient {
  const slots = new Semaphore(MAX_IN_FLIGHT);
  let rate: { qps: number; limiter: RateLimiter } | undefined;
  /** After a timeout, requests fail immediately for a while. Otherwise each of them would wait for its own. */
  let retryAt = -Infinity;
  const timeoutError = () =>
    unreachableError(formatClusterName(key), new Error(`no response in ${TIMEOUT_MS / 1000}s`));

  async function awaitToken(signal: AbortSignal | undefined): Promise<void> {
    const limit = getRateLimit(clusters.get(key)?.spec);
    if (!limit) return;
    const { qps, burst } = limit;
    if (rate?.qps !== qps) rate = { qps, limiter: new RateLimiter(qps * RATE_SHARE, burst * RATE_SHARE, clock) };
    await rate.limiter.acquire(signal);
  }

  async function send<O extends RequestOptions, T>(options: O, call: (options: O) => Promise<T>): Promise<T> {
    using cleanup = new DisposableStack();
    cleanup.defer(await slots.acquire(options.signal));
    if (clock.monotonic() < retryAt) throw timeoutError();
    await awaitToken(options.signal);
    const timeout = new AbortController();
    const timer = new PausableTimer(clock, TIMEOUT_MS, () => {
      retryAt = clock.monotonic() + TIMEOUT_MS;
      timeout.abort(timeoutError());
    });
    cleanup.defer(() => timer.stop());
    const signal = options.signal ? AbortSignal.any([options.signal, timeout.signal]) : timeout.signal;
    return await timer.run(() => call({ ...options, signal }));
  }

  const reject = (): Promise<never> => Promise.reject(failure(403, "Forbidden", "This connection is read-only"));
  const dryRun: typeof send = (options, call) => options.dryRun ? send(options, call) : reject();
  return {
    get: (r, key, options = {}) => send(options, (o) => client.get(r, key, o)),
    list: (r, options = {}) => send(options, (o) => client.list(r, o)),
    create: (r, object, options = {}) => dryRun(options, (o) => client.create(r, object, o)),
    update: (r, object, options = {}) => dryRun(options, (o) => client.update(r, object, o)),
    patch: (r, key, patch, options = {}) => dryRun(options, (o) => client.patch(r, key, patch, o)),
    apply: (r, object, options) => dryRun(options, (o) => client.apply(r, object, o)),
    delete: (r, key, options = {}) => dryRun(options, (o) => client.delete(r, key, o)),
    raw: (request) => request.method === "GET" ? send(request, (o) => client.raw(o)) : reject(),
    watch: reject,
    close() {},
  };
}

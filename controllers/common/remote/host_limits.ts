/**
 * Applies a namespace's host limit to everything that its sources fetch. A loop enters the namespace once, and the HTTP
 * client, git and the API clients read the limit themselves, so that no caller in between can omit it.
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import type { HostPolicy } from "../../../shared/base/net/mod.ts";
import type { NamespaceLimits } from "../../../shared/role/mod.ts";

const scope = new AsyncLocalStorage<HostPolicy | undefined>();

/**
 * Runs `fetch`, and the asynchronous work that it starts, under the host limit of a namespace.
 * @param key the namespace, or the `namespace/name` of a source
 */
export function withHostLimit<T>(limits: NamespaceLimits | undefined, key: string, fetch: () => T): T {
  return limits ? scope.run(limits.getHostPolicy(key.split("/")[0]!), fetch) : fetch();
}

/** Returns the limit of the enclosing {@link withHostLimit}, if it has one. */
export function getHostLimit(): HostPolicy | undefined {
  return scope.getStore();
}

/** Returns a reconciler that runs each reconcile under the host limit of its source's namespace. */
export function limitHosts<Rest extends unknown[], Result>(
  limits: NamespaceLimits | undefined,
  reconciler: { reconcile(key: string, ...rest: Rest): Result },
): typeof reconciler {
  return { reconcile: (key, ...rest) => withHostLimit(limits, key, () => reconciler.reconcile(key, ...rest)) };
}

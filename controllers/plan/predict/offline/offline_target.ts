/** Provides a fake client and target in place of a cluster that a plan cannot reach. @module */
import type { Release } from "../../../../shared/api/mod.ts";
import type { Target, Targets } from "../../../../shared/cluster/target/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { failure, type KubeClient, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { createScopeLookup } from "../../../../shared/render/pipeline/mod.ts";

/** Returns a client for which no object exists, and that refuses every write. */
export function createEmptyClient(): KubeClient {
  const missing = (): Promise<never> => Promise.reject(failure(404, "NotFound", "There is no cluster to read"));
  const refuse = (): Promise<never> => Promise.reject(failure(403, "Forbidden", "There is no cluster to write to"));
  return {
    get: missing,
    list: missing,
    raw: missing,
    watch: refuse,
    create: refuse,
    update: refuse,
    patch: refuse,
    apply: refuse,
    delete: refuse,
    close() {},
  };
}

/** Wraps `get` as a `Targets` registry. Its `probe` rejects, and its other methods do nothing. */
export function toTargets(get: Targets["get"]): Targets {
  const probe = (): Promise<never> => Promise.reject(new Error("A plan does not probe clusters"));
  return { get, probe, onChange: () => () => {}, getExpiry: () => undefined, close() {} };
}

/**
 * Returns a fake cluster that serves every kind, and whose only objects are the given manifests of the Release. A
 * custom kind counts as namespaced unless a CRD among them defines its scope.
 */
export function createOfflineTarget(release?: Release, objects: readonly Unstructured[] = []): Target {
  const empty = createEmptyClient();
  const findScope = createScopeLookup(objects);
  const find = release && createManifestFinder(objects, release);
  const get: KubeClient["get"] = (resource, key) => {
    const found = find?.({ ...resource, namespace: "", ...key });
    return found ? Promise.resolve(found as never) : empty.get(resource, key);
  };
  return {
    key: "",
    epoch: 0,
    client: { ...empty, get },
    resourceFor: ({ group, kind, version = "v1" }) =>
      Promise.resolve({ group, version, kind, plural: kind, namespaced: findScope(group, kind) !== "Cluster" }),
    capabilities: () =>
      Promise.reject(new Error("Cannot read the capabilities of a cluster without a connection to it")),
    identify: () => Promise.resolve(undefined),
    confirmDiscovery: () => Promise.resolve(),
    invalidateDiscovery() {},
    watch: () => () => {},
    cached: () => undefined,
  };
}

/** Builds the response of `releases/log`. @module */
import type * as z from "zod";
import type { LiveKey, LogQuery } from "../../shared/api/live/mod.ts";
import { checkGrantedNamespace, clusterKey, getServiceAccount, type Release } from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { impersonation } from "../../shared/cluster/apply/mod.ts";
import { PODS } from "../../shared/cluster/health/mod.ts";
import { findOwnedObject, listRoots, openLog, toLiveNode, truncateLines } from "../../shared/cluster/inspect/mod.ts";
import { requireGrant } from "../../shared/cluster/target/mod.ts";
import { failure, ignoreNotFound, isOlder, keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import { entryId } from "../../shared/status/inventory/mod.ts";
import { type Inspection, notOwned } from "./access.ts";
import type { LOG_QUERY } from "./query.ts";

/** The interval at which a log without new lines is checked for lost access. */
const RECHECK_MS = 1_000;
/** How long a cache may lag behind the object that a request has read. */
const MAX_CACHE_LAG_MS = 10_000;
const MAX_NAMES = 10;

/** The result throws as soon as the Release may no longer read the log. @throws StatusError */
export async function inspectLog(
  inspection: Inspection,
  query: z.output<typeof LOG_QUERY>,
): Promise<AsyncIterable<Uint8Array>> {
  const { reader, release, inventory, clock } = inspection;
  const key = { group: "", kind: "Pod", namespace: query.namespace, name: query.pod };
  const owned = await findOwnedObject(reader, release, listRoots(inventory), key, inspection.signal);
  if (!owned) throw notOwned(release, key);
  const pod = toLiveNode(owned.chain[0]!, clock.now());
  const names = pod.containers!.map(({ name }) => name);
  const container = query.container || pod.defaultContainer || "";
  if (!names.includes(container)) {
    const message = `Pod ${pod.name} has no container ${JSON.stringify(container)}; use ${
      formatNames(names, MAX_NAMES)
    }`;
    throw failure(400, "BadRequest", message);
  }

  const checkAccess = createAccessCheck(inspection, key.namespace, owned.root);
  const revoked = new AbortController();
  const signal = AbortSignal.any([inspection.signal, revoked.signal]);
  const chunks = await openLog(reader.client, { ...query, container } as LogQuery, signal);
  // A log is requested by name, so another Pod could have taken that name in the meantime.
  const current = await ignoreNotFound(reader.client.get(PODS, key, { signal }));
  if (current?.metadata.uid !== pod.uid) throw notOwned(release, key);

  function poll(): void {
    try {
      checkAccess();
      stopPolling = clock.after(RECHECK_MS, poll);
    } catch (error) {
      revoked.abort(error);
    }
  }
  signal.throwIfAborted();
  let stopPolling = clock.after(RECHECK_MS, poll);
  inspection.signal.addEventListener("abort", () => stopPolling());
  async function* readChecked(): AsyncIterable<string> {
    for await (const chunk of chunks) {
      checkAccess();
      yield chunk;
    }
  }
  return truncateLines(readChecked(), query.truncate === false ? Infinity : undefined);
}

/** Returns a function that throws if the caches show that the request would be rejected now. It sends no requests. */
function createAccessCheck(inspection: Inspection, namespace: string, root: LiveKey): () => void {
  const { releases, inventories, clusters, clock } = inspection;
  const key = keyOf(inspection.release);
  const describeIdentity = (release: Release): string => {
    const grant = requireGrant(inspection, release);
    const denied = grant && checkGrantedNamespace(grant, namespace);
    if (denied) throw failure(403, "Forbidden", denied);
    const cluster = clusters.get(clusterKey(release));
    const account = grant ? getServiceAccount(grant, release) : impersonation(release);
    return JSON.stringify([release.metadata.uid, cluster?.metadata.uid, cluster?.spec.suspend === true, account]);
  };
  const identity = describeIdentity(inspection.release);
  const getRelease = followCache(clock, inspection.release, () => releases.get(key));
  const getInventory = followCache(clock, inspection.inventory!, () => inventories.get(key));
  let checked = inspection.inventory;
  return () => {
    const release = getRelease();
    const inventory = getInventory();
    if (!release || inventory !== checked && !listRoots(inventory).has(entryId(root))) {
      throw notOwned(inspection.release, root);
    }
    checked = inventory;
    if (describeIdentity(release) === identity) return;
    throw failure(
      403,
      "Forbidden",
      `The Cluster or ServiceAccount of Release ${key} has changed; request the log again`,
    );
  };
}

/**
 * Returns a getter for the latest version of an object, which is `read` until the cache has caught up with it. A cache never
 * catches up with an object that was deleted in the meantime, so the wait is limited.
 */
function followCache<T extends KubeObject>(clock: Clock, read: T, getCached: () => T | undefined): () => T | undefined {
  const deadline = clock.monotonic() + MAX_CACHE_LAG_MS;
  let hasCaughtUp = false;
  const get = (): T | undefined => {
    const cached = getCached();
    hasCaughtUp ||= cached !== undefined && !isOlder(cached.metadata.resourceVersion!, read.metadata.resourceVersion!);
    if (hasCaughtUp) return cached;
    return clock.monotonic() < deadline ? read : undefined;
  };
  get();
  return get;
}

/** Lets an informer watch a resource that the server does not serve. @module */
import {
  failure,
  hasReason,
  type KubeClient,
  type KubeList,
  type KubeObject,
  type Resource,
  type WatchEvent,
  type WatchOptions,
} from "../../kube/client/mod.ts";
import { type Clock, sleep } from "../../base/runtime/mod.ts";

/** The interval between checks of whether a missing resource is served again. */
const RECHECK_MS = 30_000;

/**
 * Wraps a client so that an unserved resource appears empty. The client reports 404 only if discovery lacks the
 * resource. A watch of an unserved resource periodically ends with 410 to force a relist.
 */
export function emptyWhenUnserved(client: KubeClient, clock: Clock): KubeClient {
  return {
    ...client,
    async list<T extends KubeObject>(resource: Resource, options?: Parameters<KubeClient["list"]>[1]) {
      try {
        return await client.list<T>(resource, options);
      } catch (error) {
        if (!hasReason(error, "NotFound")) throw error;
        return { apiVersion: "v1", kind: "List", metadata: { resourceVersion: "" }, items: [] } as KubeList<T>;
      }
    },
    async watch<T extends KubeObject>(resource: Resource, options: WatchOptions = {}) {
      try {
        return await client.watch<T>(resource, options);
      } catch (error) {
        if (!hasReason(error, "NotFound")) throw error;
        // The resource was served before, so force a relist to clear its cached objects.
        if (!options.sendInitialEvents && options.resourceVersion) throw expiredError(resource);
        return emptyWatch<T>(resource, options, clock);
      }
    },
  };
}

function expiredError(resource: Resource): Error {
  return failure(410, "Expired", `The server no longer serves ${resource.plural}`);
}

async function* emptyWatch<T extends KubeObject>(
  resource: Resource,
  options: WatchOptions,
  clock: Clock,
): AsyncIterable<WatchEvent<T>> {
  if (options.sendInitialEvents) {
    const annotations = { "k8s.io/initial-events-end": "true" };
    yield { type: "BOOKMARK", object: { apiVersion: "v1", kind: resource.kind, metadata: { name: "", annotations } } };
  }
  await sleep(clock, RECHECK_MS, options.signal);
  throw expiredError(resource);
}

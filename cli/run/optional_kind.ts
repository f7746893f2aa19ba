/** Lets a process watch a kind that an older API server does not have. @module */
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { emptyWhenUnserved } from "../../shared/cluster/target/mod.ts";
import { apiVersionOf, failure, type KubeClient, type Resource, StatusError } from "../../shared/kube/client/mod.ts";

/**
 * Wraps a client so that a resource appears empty while discovery lists its group without it. The error alone does not
 * show this: an older server responds with 403, because its built-in roles do not have the resource either.
 */
export function emptyWhenUndiscovered(client: KubeClient, clock: Clock): KubeClient {
  const rethrow = (resource: Resource) => async (error: unknown): Promise<never> => {
    if (!(error instanceof StatusError)) throw error;
    const path = `/apis/${apiVersionOf(resource)}`;
    const { resources } = await client.raw<{ resources: { name: string }[] }>({ method: "GET", path });
    if (resources.some(({ name }) => name === resource.plural)) throw error;
    throw failure(404, "NotFound", `The server does not serve ${resource.plural}`);
  };
  return emptyWhenUnserved({
    ...client,
    list: (resource, options) => client.list<never>(resource, options).catch(rethrow(resource)),
    watch: (resource, options) => client.watch<never>(resource, options).catch(rethrow(resource)),
  }, clock);
}

/** Simulated target clusters that are reached without a socket. @module */
import { type ApiHandler, inProcessTransport } from "../../../apiserver/generic/mod.ts";
import type { SimCluster } from "../../../apiserver/simcluster/cluster.ts";
import { type Transport, TransportError } from "../../../shared/kube/client/mod.ts";

export const ADMIN = { name: "admin", groups: ["system:masters", "system:authenticated"] };

/** Connects as an administrator, who may impersonate. Each request goes to the cluster that `find` then returns. */
export function connectSimCluster(find: () => SimCluster): Transport {
  const handle: ApiHandler["handle"] = async (request) => {
    const name = request.headers["impersonate-user"];
    try {
      return await find().handle({ ...request, user: name ? { name, groups: ["system:authenticated"] } : ADMIN });
    } catch (error) {
      throw new TransportError(`Cannot reach the target: ${(error as Error).message}`);
    }
  };
  return inProcessTransport({ handle, close: () => Promise.resolve() }, ADMIN);
}

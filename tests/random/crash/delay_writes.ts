/** Simulates a bug in which a process treats a write as complete before sending it. @module */
import { failure, type Transport, type TransportRequest } from "../../../shared/kube/client/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { parseRequest, type RequestInfo } from "../../../apiserver/generic/mod.ts";

/** Selects the writes to delay, and the delay between the simulated response and the real request. */
export interface WriteDelay {
  ms: number;
  matches(info: RequestInfo): boolean;
}

/** Wraps a transport to delay the selected writes. Reads return 404 for an object whose deletion is delayed. */
export function delayWrites(inner: Transport, clock: Clock, delay: WriteDelay): Transport {
  const pendingDeletions = new Set<string>();
  const request = async (r: TransportRequest) => {
    const path = r.path.split("?")[0]!;
    if (r.method === "GET" && pendingDeletions.has(path)) {
      const { status } = failure(404, "NotFound", "not found", { name: path.split("/").at(-1)! });
      return { status: 404, headers: {}, text: async () => JSON.stringify(status), async *lines() {} };
    }
    const info = parseRequest(r.method, r.path);
    if (!info || r.method === "GET" || info.query.has("dryRun") || !delay.matches(info)) return await inner.request(r);
    const response = await inner.request(asDryRun(r));
    if (r.method === "DELETE") pendingDeletions.add(path);
    const { signal: _, ...later } = r;
    clock.after(delay.ms, () => {
      inner.request(later).catch(() => {}).finally(() => pendingDeletions.delete(path));
    });
    return response;
  };
  return { ...(inner.server ? { server: inner.server } : {}), request, close: () => inner.close() };
}

/** If a DELETE request has a body, the server reads `dryRun` from the body and ignores the query. */
function asDryRun(r: TransportRequest): TransportRequest {
  if (r.method === "DELETE" && r.body) {
    return { ...r, body: JSON.stringify({ ...JSON.parse(r.body), dryRun: ["All"] }) };
  }
  return { ...r, path: `${r.path}${r.path.includes("?") ? "&" : "?"}dryRun=All` };
}

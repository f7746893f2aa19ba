/** Sends the API server's own requests for Secrets and Events to the host. @module */
import type { Transport, TransportRequest } from "../../shared/kube/client/mod.ts";
import type { ApiHandler, ServerRequest, ServerResponse } from "../generic/mod.ts";

export const HOST_TIMEOUT_MS = 10_000;

/** Forwards the core group with the server's own credentials. It must never receive the requests of clients. */
export function proxyCoreGroup(api: ApiHandler, host: Transport): ApiHandler {
  const reads = new Map<string, Promise<ServerResponse>>();
  async function forward({ method, path, headers, body }: ServerRequest): Promise<ServerResponse> {
    const response = await host.request({
      method: method as TransportRequest["method"],
      path,
      headers,
      ...(typeof body === "string" && { body }),
      signal: AbortSignal.timeout(HOST_TIMEOUT_MS),
    });
    return { status: response.status, headers: response.headers, body: await response.text() };
  }
  return {
    close: () => api.close(),
    handle(request) {
      const { method, path } = request;
      if (!path.startsWith("/api/")) return api.handle(request);
      if (method !== "GET") return forward(request);
      // Each anonymous webhook request reads a Secret, so concurrent reads share one request to the host.
      return reads.getOrInsertComputed(path, () => forward(request).finally(() => reads.delete(path)));
    },
  };
}

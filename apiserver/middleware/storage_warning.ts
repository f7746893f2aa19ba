/** Reports storage that rejects writes. @module */
import { API_VERSION } from "../../shared/api/mod.ts";
import { type ApiHandler, warningHeader } from "../generic/mod.ts";
import type { Storage } from "../storage/mod.ts";

/** The start of the warning, by which `convoy check` recognizes it. */
export const CANNOT_WRITE = "Writes fail: ";

/**
 * Adds a warning to the discovery document of Convoy's API group, which also reaches clients through a host cluster.
 * `/readyz` must keep passing, or a load balancer would also cut off the reads and deletions that still work.
 */
export function withStorageWarning(api: ApiHandler, storage: Storage): ApiHandler {
  return {
    async handle(request) {
      const response = await api.handle(request);
      const isDiscovery = response.status === 200 && request.path.split("?")[0] === `/apis/${API_VERSION}`;
      const problem = isDiscovery ? storage.describeWriteProblem?.() : undefined;
      if (problem) response.headers["warning"] = warningHeader([CANNOT_WRITE + problem]);
      return response;
    },
    close: () => api.close(),
  };
}

/** Limits a handler to the UI, for the listener that an Ingress or a Gateway publishes. @module */
import { failure } from "../../shared/kube/client/mod.ts";
import type { ApiHandler } from "../generic/mod.ts";
import { isUsedByUi } from "./loopback.ts";
import { isUiPath } from "./static_files.ts";

/** Returns whether the shared listener serves a path without a token. */
export function isPublicUiPath(path: string): boolean {
  return path === "/" || isUiPath(path);
}

/** @param ui a result of `withUi` */
export function restrictToUi(ui: ApiHandler): ApiHandler {
  return {
    close: () => ui.close(),
    async handle(request) {
      const path = request.path.split("?", 1)[0]!;
      // The health checks of cloud load balancers request "/" and take a redirect for a failure. The page redirects.
      if (path === "/") return await ui.handle({ ...request, path: "/ui/" });
      if (isUiPath(path)) return await ui.handle(request);
      const url = URL.parse(`http://localhost${request.path}`);
      // The handler reads the path as it was sent, without resolving dot segments or dropping a fragment.
      if (url?.pathname !== path || url.hash || !isUsedByUi(request.method, url)) {
        throw failure(403, "Forbidden", `${request.method} ${path} is not part of the web UI: use kubectl instead`);
      }
      const response = await ui.handle(request);
      // NGINX would otherwise delay the events of a watch and the lines of a log.
      return { ...response, headers: { ...response.headers, "x-accel-buffering": "no" } };
    },
  };
}

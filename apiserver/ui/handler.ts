/** Adds the UI to the API server's request handler. @module */
import type { Logger } from "../../shared/base/runtime/mod.ts";
import { failure } from "../../shared/kube/client/mod.ts";
import type { ApiHandler } from "../generic/mod.ts";
import { isCrossSite } from "./cross_site.ts";
import type { ListNamespaces } from "./namespaces.ts";
import { OidcRelay, type UiOidcOptions } from "./oidc_relay.ts";
import type { UiSettings } from "./settings.ts";
import { createResponse, isUiPath, serveStaticFile } from "./static_files.ts";

const NAMESPACES_PATH = "/ui/namespaces.json";

export interface UiOptions {
  oidc: UiOidcOptions | undefined;
  listNamespaces: ListNamespaces;
  logger: Logger;
}

export function withUi(api: ApiHandler, { oidc, listNamespaces, logger }: UiOptions): ApiHandler {
  const relay = oidc && new OidcRelay(oidc, logger);
  const settings: UiSettings = relay
    ? {
      oidc: {
        issuer: oidc.issuerUrl,
        clientId: oidc.clientId,
        scopes: relay.scopes,
        ...oidc.scopes && { hasExactScopes: true },
      },
    }
    : {};
  return {
    async handle(request) {
      const { method, headers, body } = request;
      const path = request.path.split("?", 1)[0]!;
      // The UI uses no cookies, but a browser can attach an installed client certificate to any site's request.
      if (isCrossSite(headers) && !(isUiPath(path) && path !== NAMESPACES_PATH && method === "GET")) {
        throw failure(403, "Forbidden", "Requests from other sites are not allowed");
      }
      if (!isUiPath(path)) return await api.handle(request);
      if (method === "GET" && path === NAMESPACES_PATH) {
        if (!request.user.groups.includes("system:authenticated")) throw failure(401, "Unauthorized", "Unauthorized");
        return createResponse(200, "application/json", JSON.stringify(await listNamespaces(request.user)));
      }
      if (relay && method === "GET" && path === "/ui/oidc/discovery") return await relay.discover();
      if (relay && method === "POST") {
        const form = new URLSearchParams(typeof body === "string" ? body : new TextDecoder().decode(body));
        if (path === "/ui/oidc/token") return await relay.exchange(form);
        if (path === "/ui/oidc/revoke") return await relay.revoke(form);
      }
      return await serveStaticFile({ method, path, headers }, settings);
    },
    close: () => api.close(),
  };
}

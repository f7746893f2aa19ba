/** Starts the listener of `--ui-listen`, which serves only the web UI and its requests. @module */
import { GROUP } from "../../shared/api/mod.ts";
import { type Logger, parseListenAddress } from "../../shared/base/runtime/mod.ts";
import type { ApiHandler } from "../generic/mod.ts";
import { type HttpsOptions, servePlainHttp } from "../serving/mod.ts";
import { isPublicUiPath, restrictToUi, type UiOptions, withUi } from "../ui/mod.ts";
import { toClientHost } from "./listen_hosts.ts";

export interface SharedUiOptions extends Pick<HttpsOptions, "authenticator" | "limiter" | "onRejected"> {
  /** The address as `HOST:PORT`. */
  listen: string;
  api: ApiHandler;
  /** In aggregated mode, serves the requests outside Convoy's group. */
  host: ApiHandler | undefined;
  ui: UiOptions;
  logger: Logger;
}

/** Impersonation is denied on this listener, because it has no authorizer. @throws Error if it cannot start */
export async function startSharedUi(
  { listen, api, host, ui, ...options }: SharedUiOptions,
): Promise<{ url: string; close(): Promise<void> }> {
  const address = parseListenAddress(listen);
  const routed: ApiHandler = {
    handle: (request) => (host && !request.path.startsWith(`/apis/${GROUP}/`) ? host : api).handle(request),
    close: () => api.close(),
  };
  const { port, close } = await servePlainHttp({
    ...options,
    handler: restrictToUi(withUi(routed, ui)),
    hostname: address.host,
    port: address.port,
    allowsAnonymous: isPublicUiPath,
  });
  const url = `http://${toClientHost(address.host)}:${port}`;
  options.logger.info("Web UI is listening", { url });
  return { url, close };
}

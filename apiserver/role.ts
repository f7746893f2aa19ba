/** Runs the API server as a role and writes kubeconfigs for its clients. @module */
import type { StartApiServerOptions } from "./startup/contract.ts";
import { whenAborted } from "../shared/kube/controller/mod.ts";
import {
  IDENTITIES,
  type LocalInspector,
  type NamespaceLimits,
  resolveIdentity,
  type ServerRole,
} from "../shared/role/mod.ts";
import { inProcessTransport } from "./generic/mod.ts";
import { startApiServer } from "./start.ts";

export interface ApiServerRoleOptions {
  dataDir: string;
  apiServer: StartApiServerOptions;
  localInspector?: LocalInspector;
  namespaceLimits?: NamespaceLimits;
  /** Path to write the administrator's kubeconfig to. */
  kubeconfigOut?: string;
  /** Additional kubeconfigs to write, each with its own client certificate. */
  issue: { identity: string; file: string }[];
  /** Additional kubeconfigs to write, each with a ServiceAccount token. */
  issueToken: { identity: string; file: string }[];
}

/** Serves Convoy's API over TLS, and directly to the loops of the same process. */
export const apiServerRole: ServerRole<ApiServerRoleOptions> = {
  name: "apiserver",
  async run({ options, clock, logger, metrics, signal, draining, ready }) {
    const { dataDir, kubeconfigOut: kubeconfig } = options;
    const server = await startApiServer({
      ...options.apiServer,
      monitorObserver: true,
      localInspector: options.localInspector,
      namespaceLimits: options.namespaceLimits,
      dataDir,
      clock,
      logger,
      metrics,
      signal,
      draining,
    });
    try {
      if (kubeconfig) await server.writeKubeconfig(kubeconfig, { user: "convoy-admin", groups: IDENTITIES.admin! });
      for (const { identity, file } of options.issue) await server.writeKubeconfig(file, resolveIdentity(identity));
      for (const { identity, file } of options.issueToken) {
        await server.writeTokenKubeconfig(file, `convoy-${identity}`);
      }
      ready({
        checkReady: server.checkStorage,
        readyFields: {
          url: server.url,
          ...(server.uiUrl ? { uiUrl: server.uiUrl } : {}),
          ...(kubeconfig ? { kubeconfig } : {}),
        },
        // In aggregated mode, the loops connect to the host, which also serves their Secrets, Events and Leases.
        ...(!options.apiServer.aggregated && {
          connect(identity: string) {
            const { user, groups } = resolveIdentity(identity);
            return inProcessTransport(server.handler, { name: user, groups: [...groups, "system:authenticated"] });
          },
        }),
      });
      await whenAborted(signal);
    } finally {
      await server.close();
    }
  },
};

/** Finds the kubeconfig and connects client commands to Convoy's API server. @module */
import { findKnownName } from "./known_name.ts";
import { dirname, join } from "node:path";
import { GROUP, type Release, RELEASE_SETS, RELEASES, requireConvoyApi } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import {
  createKubeClient,
  hasReason,
  ignoreForbidden,
  isKubeMessage,
  type KubeClient,
  kubeconfigTransport,
  parseErrorResponse,
  parseKubeconfig,
  StatusError,
  type Transport,
} from "../../shared/kube/client/mod.ts";
import { kubectlKubeconfigFiles, type LoadedKubeconfig, loadKubeconfig } from "./kubeconfig.ts";
import { UsageError } from "./output.ts";
import { startTimeout } from "./timeout.ts";
import { formatNames, parseWarnings } from "../../shared/base/format/mod.ts";
import { formatMemberSelector } from "../../shared/hub/mod.ts";
import { DEFAULT_DATA_DIR, restoreLink, suggestKubeconfig } from "./data_directory.ts";

export interface ConnectOptions {
  kubeconfig?: string;
  context?: string;
  namespace?: string;
  /** Receives the warnings of each successful response, even if it has none. */
  onWarnings?(warnings: string[]): void;
}

export interface ApiConnection {
  /** The API client, which the caller must close. */
  client: KubeClient;
  /** The connection that the client uses. */
  transport: Transport;
  clock: Clock;
  namespace: string;
  /** The kubeconfig's settings. */
  context: ReturnType<typeof parseKubeconfig>;
  /** Sends a GET request and returns the plain text response. @throws StatusError, TransportError */
  text(path: string): Promise<string>;
}

const TEXT_TIMEOUT_MS = 60_000;

/** Runs `action` with a connection to Convoy's API server, and then closes the connection. */
export async function withConnection<T>(
  options: ConnectOptions,
  clock: Clock,
  action: (api: ApiConnection) => Promise<T>,
): Promise<T> {
  const api = await connect(options, clock);
  try {
    return await action(api);
  } catch (error) {
    throw await explainNotFound(api, error);
  } finally {
    api.client.close();
  }
}

/** Adds the namespace to the error for a missing object of Convoy. Returns a SetNameError or a KnownNameError if the name means another object. */
export async function explainNotFound(
  { client, namespace }: Pick<ApiConnection, "client" | "namespace">,
  error: unknown,
): Promise<unknown> {
  if (!hasReason(error, "NotFound") || !isKubeMessage(error.message, "NotFound")) return error;
  const { group, kind, name } = error.status.details ?? {};
  if (group !== GROUP) return error;
  if (kind === RELEASES.plural && name && await client.get(RELEASE_SETS, { namespace, name }).catch(() => undefined)) {
    const members = await ignoreForbidden(
      client.list<Release>(RELEASES, { namespace, labelSelector: formatMemberSelector(name) }),
    );
    // A Release with the name of its set may have just been deleted.
    return new SetNameError(name, members?.items.filter(({ metadata }) => metadata.name !== name) ?? []);
  }
  const known = kind === RELEASES.plural && name &&
    await findKnownName({ client, namespace }, name).catch(() => undefined);
  if (known) return known;
  return new StatusError({ ...error.status, message: `${error.message} in namespace "${namespace}"` });
}

/** @throws UsageError if no kubeconfig can be found or read */
export async function connect(options: ConnectOptions, clock: Clock): Promise<ApiConnection> {
  const kubeconfig = {
    ...await loadKubeconfig(await findKubeconfigFiles(options.kubeconfig)),
    ...(options.context ? { context: options.context } : {}),
  };
  const config = parseKubeconfig(kubeconfig.text, kubeconfig);
  const server = requireConvoyApi(kubeconfigTransport(kubeconfig.text, { ...kubeconfig, clock }));
  const transport: Transport = {
    ...server,
    close: () => server.close(),
    async request(request) {
      const response = await server.request(request);
      if (response.status === 200) options.onWarnings?.(parseWarnings(response.headers.warning));
      return response;
    },
  };
  return {
    client: createKubeClient(transport, { userAgent: "convoy-cli", clock }),
    transport,
    clock,
    namespace: options.namespace ?? config.namespace ?? "default",
    context: config,
    async text(path) {
      const headers = { accept: "text/plain", "user-agent": "convoy-cli" };
      using timeout = startTimeout(clock, TEXT_TIMEOUT_MS);
      const response = await transport.request({ method: "GET", path, headers, signal: timeout.signal });
      const text = await response.text();
      if (response.status !== 200) throw parseErrorResponse(response.status, text, `GET ${path.split("?")[0]}`);
      return text;
    },
  };
}

/** Returns a client for a cluster in the user's kubeconfig. The caller must close it. */
export function createClient(kubeconfig: LoadedKubeconfig, clock: Clock): KubeClient {
  const transport = kubeconfigTransport(kubeconfig.text, { ...kubeconfig, clock });
  return createKubeClient(transport, { userAgent: "convoy-cli", clock });
}

/** Returns the kubeconfig files for Convoy's API server. @throws UsageError if there are none */
export async function findKubeconfigFiles(explicit: string | undefined): Promise<string[]> {
  const named = explicit || Deno.env.get("CONVOY_KUBECONFIG");
  const local = join(DEFAULT_DATA_DIR, "kubeconfig");
  restoreLink(dirname(named || local), { onlyInUse: true });
  if (named) return [named];
  const fallback = kubectlKubeconfigFiles();
  if (await Deno.stat(local).then((s) => s.isFile, () => false)) {
    if (fallback[0] && await isOtherConvoyKubeconfig(fallback[0], local)) {
      console.error(`warning: using ${local} instead of $KUBECONFIG; set CONVOY_KUBECONFIG or --kubeconfig to choose`);
    }
    return [local];
  }
  if (fallback.length > 0) return fallback;
  throw new UsageError(
    `Cannot find Convoy's API server: ${suggestKubeconfig()}`,
  );
}

/** `$KUBECONFIG` usually selects a target cluster, so only a kubeconfig that Convoy issued indicates a mix-up. */
async function isOtherConvoyKubeconfig(file: string, local: string): Promise<boolean> {
  const [text, localText] = await Promise.all([file, local].map((path) => Deno.readTextFile(path).catch(() => "")));
  return text !== localText && /^current-context: convoy$/m.test(text!);
}

/** No Release has the name, but a set does. */
export class SetNameError extends Error {
  constructor(readonly setName: string, readonly members: readonly Release[]) {
    const choices = members.map(({ metadata, spec }) => `${metadata.name} (on ${spec.cluster.name})`);
    super(
      `"${setName}" is a ReleaseSet, and this command needs one cluster. ` +
        (members.length > 0 ? `Name one of its Releases: ${formatNames(choices, 10)}` : "It has no Release yet"),
    );
  }
}

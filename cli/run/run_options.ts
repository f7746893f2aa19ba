/** Validates the flags of `convoy run` and converts them to process options. @module */
import { isIPv6 } from "node:net";
import { hostname } from "node:os";
import { join, resolve } from "node:path";
import { describeReadError, readTextFileSync } from "../../shared/base/text/mod.ts";
import type { ApiServerRoleOptions } from "../../apiserver/mod.ts";
import type { SimClusterRoleOptions } from "../../apiserver/simcluster/mod.ts";
import { SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { HostAllowlist } from "../../shared/base/net/mod.ts";
import { PluginAllowlist } from "../../shared/base/programs/mod.ts";
import { IDENTITIES, NamespaceLimits, type RoleOptions, TOKEN_IDENTITIES } from "../../shared/role/mod.ts";
import { type AccessFlags, completeAccessOptions } from "./access_options.ts";
import { completeEtcdOptions, type EtcdFlags } from "./etcd_options.ts";
import { formatFlag, parseInteger } from "../common/flags.ts";
import { completeKeyOptions, HOST_KEY_FLAGS, KEY_FLAGS, type KeyFlags } from "./key_options.ts";
import { UsageError } from "../common/output.ts";
import { checkShardable, selectRoles } from "./roles.ts";

/** The unvalidated flags of `convoy run`, as parsed by commander. */
export interface RunFlags extends AccessFlags, EtcdFlags, KeyFlags {
  role: string[];
  storage?: string;
  listen: string;
  history?: string;
  eventTtl?: string;
  encryptionProviderConfig?: string;
  tokenFile?: string;
  kubeconfig?: string;
  kubeconfigOut?: string;
  aggregated?: boolean;
  localCluster?: string;
  issue: string[];
  issueToken?: string[];
  dataDir: string;
  metricsListen: string;
  inspectListen?: string;
  advertiseAddress?: string;
  systemNamespace?: string;
  shutdownDelay?: string;
  leaderElect?: boolean;
  sharded?: boolean;
  simclusters: string;
  workers?: string;
  workersPerCluster?: string;
  resync: string;
  credentialPlugins?: string;
  namespaceLimits?: string;
  allowExecPlugins?: boolean;
  allowFileRepositories?: boolean;
  notificationHosts?: string;
  uiUrl?: string;
  logFormat: string;
  logLevel: string;
}

export interface RunOptions extends ApiServerRoleOptions, SimClusterRoleOptions, RoleOptions {
  /** Names of the selected roles, in start order. */
  roles: string[];
  /** Path of the API server's kubeconfig, for processes without the apiserver role. */
  kubeconfig?: string;
  /** `HOST:PORT` of the metrics and health endpoints. They are disabled when this is unset. */
  metricsListen?: string;
  systemNamespace: string;
  /** Time for which the servers keep serving after the stop signal, while the process reports that it is not ready. */
  shutdownDelayMs: number;
  leaderElect: boolean;
  /** Whether the shardable roles work on only a share of the Clusters. It implies `leaderElect`. */
  sharded: boolean;
  logFormat: "text" | "json";
  logLevel: "info" | "debug" | "error";
}

/** Flags that are rejected without the apiserver role. */
const SERVER_FLAGS = [
  "storage",
  "history",
  "eventTtl",
  "encryptionProviderConfig",
  "tokenFile",
  "kubeconfigOut",
  ...KEY_FLAGS,
  "aggregated",
  "localCluster",
] as const;
/** Flags for tokens that only a standalone server accepts. */
const STANDALONE_FLAGS = ["tokenFile", "issueToken"] as const;

/** Validates the flags and fills in defaults that depend on other flags. @throws UsageError naming the invalid flag */
export function completeRunOptions(flags: RunFlags): RunOptions {
  const roles = selectRoles(flags.role);
  const withServer = roles.some(({ name }) => name === "apiserver");
  if (withServer && flags.kubeconfig && !flags.aggregated && !HOST_KEY_FLAGS.some((name) => flags[name])) {
    throw new UsageError("Cannot use --kubeconfig with the apiserver role: the process uses its own API server");
  }
  if (
    !withServer && !flags.kubeconfig && roles.some(({ group }) => group) && !Deno.env.get("KUBERNETES_SERVICE_HOST")
  ) {
    throw new UsageError(
      "Cannot start without an API server: pass --kubeconfig, add the apiserver role or run in a pod",
    );
  }
  if (flags.sharded) checkShardable(roles);
  const serverFlag = SERVER_FLAGS.find((name) => flags[name]);
  if (!withServer && serverFlag) {
    throw new UsageError(`Cannot use ${formatFlag(serverFlag)} without the apiserver role`);
  }
  const standaloneFlag = STANDALONE_FLAGS.find((name) => flags[name]?.length);
  if (flags.aggregated && standaloneFlag) {
    throw new UsageError(
      `Cannot use ${formatFlag(standaloneFlag)} with --aggregated: the host cluster verifies tokens`,
    );
  }
  if (flags.aggregated && flags.oidcIssuerUrl && !flags.uiListen) {
    throw new UsageError(
      "Cannot use --oidc-issuer-url with --aggregated: the host cluster verifies tokens, except those sent to the --ui-listen address",
    );
  }
  if (flags.allowExecPlugins && flags.credentialPlugins) {
    throw new UsageError("Cannot use --allow-exec-plugins with --credential-plugins: it would bypass the allowlist");
  }
  // The path must be absolute because subprocesses such as git run in other working directories.
  const dataDir = resolve(flags.dataDir);
  const storage = flags.storage ?? `sqlite:${join(dataDir, "convoy.db")}`;
  if (storage !== "memory" && !/^(sqlite|etcd):.+/.test(storage)) {
    throw new UsageError(
      `Cannot use the storage "${storage}": --storage takes memory, sqlite:FILE or etcd:https://HOST:PORT,…`,
    );
  }
  const etcd = completeEtcdOptions(flags, storage);
  const systemNamespace = parseNamespace(flags.systemNamespace ?? SYSTEM_NAMESPACE);
  const metricsListen = flags.metricsListen === "none"
    ? undefined
    : parseAddress("--metrics-listen", flags.metricsListen);
  const inspectListen = flags.inspectListen === undefined
    ? (metricsListen ?? "127.0.0.1:0").replace(/\d+$/, "0")
    : parseAddress("--inspect-listen", flags.inspectListen);
  const limits = flags.namespaceLimits === undefined
    ? {}
    : { namespaceLimits: parseFile(flags.namespaceLimits, "--namespace-limits", NamespaceLimits) };
  return {
    ...limits,
    systemNamespace,
    roles: roles.map((role) => role.name),
    apiServer: {
      storage,
      systemNamespace,
      ...(etcd ? { etcd } : {}),
      listen: parseAddress("--listen", flags.listen),
      ...(flags.uiListen === undefined ? {} : { uiListen: parseAddress("--ui-listen", flags.uiListen) }),
      ...(flags.history === undefined ? {} : { history: parseInteger("--history", flags.history, 100, 10_000_000) }),
      ...(flags.eventTtl === undefined
        ? {}
        : { eventTtlSeconds: parseInteger("--event-ttl", flags.eventTtl, 60, 604_800) }),
      ...(flags.encryptionProviderConfig ? { encryptionProviderConfig: flags.encryptionProviderConfig } : {}),
      ...(flags.tokenFile ? { tokenFile: flags.tokenFile } : {}),
      ...(flags.aggregated ? { aggregated: true } : {}),
      ...(withServer && flags.kubeconfig ? { hostKubeconfig: flags.kubeconfig } : {}),
      ...(flags.localCluster ? { localCluster: flags.localCluster } : {}),
      ...completeKeyOptions(flags),
      ...completeAccessOptions(flags, withServer),
    },
    ...(flags.kubeconfig ? { kubeconfig: flags.kubeconfig } : {}),
    ...(withServer ? { kubeconfigOut: flags.kubeconfigOut ?? join(flags.dataDir, "kubeconfig") } : {}),
    issue: flags.issue.map((text) => parseIssue("--issue", text, Object.keys(IDENTITIES))),
    issueToken: (flags.issueToken ?? []).map((text) => parseIssue("--issue-token", text, TOKEN_IDENTITIES)),
    dataDir,
    ...(metricsListen ? { metricsListen } : {}),
    // Only etcd lets API servers in other processes share the storage.
    ...(!withServer || storage.startsWith("etcd:") ? { inspectListen } : {}),
    localInspector: {},
    ...(flags.advertiseAddress === undefined ? {} : { advertiseAddress: parseHost(flags.advertiseAddress) }),
    shutdownDelayMs: parseInteger("--shutdown-delay", flags.shutdownDelay ?? "0", 0, 600) * 1000,
    leaderElect: flags.leaderElect === true || flags.sharded === true,
    sharded: flags.sharded === true,
    simclusters: parseInteger("--simclusters", flags.simclusters, 0, 10_000),
    workers: flags.workers === undefined ? undefined : parseInteger("--workers", flags.workers, 1, 1000),
    workersPerCluster: flags.workersPerCluster === undefined
      ? undefined
      : parseInteger("--workers-per-cluster", flags.workersPerCluster, 1, 1000),
    resyncMs: parseInteger("--resync", flags.resync, 1, 86_400) * 1000,
    ...(flags.credentialPlugins
      ? { credentialPlugins: parseFile(flags.credentialPlugins, "--credential-plugins", PluginAllowlist) }
      : {}),
    allowExecPlugins: flags.allowExecPlugins === true,
    allowFileProtocol: flags.allowFileRepositories === true,
    ...(flags.uiUrl && { uiUrl: parseUiUrl(flags.uiUrl) }),
    ...(flags.notificationHosts === undefined ? {} : { notificationHosts: parseHosts(flags.notificationHosts) }),
    healthWriteMs: 1000,
    driftSweepMs: 600_000,
    logFormat: parseChoice("--log-format", flags.logFormat, ["text", "json"] as const),
    logLevel: parseChoice("--log-level", flags.logLevel, ["info", "debug", "error"] as const),
    // Containers can share a host name, and the PID in each of them is 1.
    identity: `${hostname()}_${crypto.randomUUID().slice(0, 8)}_${Deno.pid}`,
  };
}

function parseFile<T>(file: string, flag: string, parser: { parse(text: string): T }): T {
  try {
    return parser.parse(readTextFileSync(file));
  } catch (error) {
    throw new UsageError(`Cannot use "${file}" (${flag}): ${describeReadError(error)}`);
  }
}

function parseUiUrl(text: string): string {
  if (/^https?:\/\/[^\s?#@|<>]+$/.test(text) && URL.canParse(text)) return text;
  throw new UsageError("--ui-url takes an address without credentials or a query, such as https://convoy.example.com");
}

function parseHosts(text: string): HostAllowlist {
  try {
    return new HostAllowlist(text === "none" ? [] : text.split(",").map((entry) => entry.trim()).filter(Boolean));
  } catch (error) {
    throw new UsageError(`Cannot use --notification-hosts: ${(error as Error).message}`);
  }
}

function parseIssue(flag: string, text: string, allowed: readonly string[]): { identity: string; file: string } {
  const [identity, file] = [text.slice(0, text.indexOf("=")), text.slice(text.indexOf("=") + 1)];
  if (!text.includes("=") || !file || !allowed.includes(identity)) {
    throw new UsageError(
      `Cannot issue "${text}": ${flag} takes IDENTITY=FILE with one of ${allowed.join(", ")}`,
    );
  }
  return { identity, file };
}

function parseAddress(flag: string, text: string): string {
  const at = text.lastIndexOf(":");
  const host = text.slice(0, at).replace(/^\[|\]$/g, "");
  const port = Number(text.slice(at + 1));
  if (at < 0 || !host || !Number.isInteger(port) || port < 0 || port > 65535) {
    throw new UsageError(`Cannot listen on "${text}": ${flag} takes HOST:PORT, where port 0 selects a free port`);
  }
  return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
}

function parseNamespace(text: string): string {
  if (/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(text)) return text;
  throw new UsageError(`Cannot use "${text}": --system-namespace takes up to 63 lowercase letters, digits and hyphens`);
}

function parseHost(text: string): string {
  const host = text.replace(/^\[(.*)\]$/, "$1");
  if (isIPv6(host) && host !== "::") return `[${host}]`;
  if (/^[\w.-]+$/.test(host) && host !== "0.0.0.0") return host;
  throw new UsageError(
    `Cannot advertise "${text}": --advertise-address takes a reachable IP address or host name, without a port`,
  );
}

function parseChoice<T extends string>(flag: string, text: string, allowed: readonly T[]): T {
  const found = allowed.find((a) => a === text);
  if (!found) throw new UsageError(`Cannot use "${text}": ${flag} takes ${allowed.join(", ")}`);
  return found;
}

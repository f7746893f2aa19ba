/** The options of an API server, and the handle of a running one. @module */
import type { Clock, Logger, Metrics } from "../../shared/base/runtime/mod.ts";
import type { LocalInspector } from "../../shared/role/mod.ts";
import type { AuditOptions, LimitOptions, TlsOptions, TokenOptions } from "../auth/mod.ts";
import type { KeyOptions } from "./credentials.ts";
import type { ApiHandler } from "../generic/mod.ts";
import type { OpenStorageOptions, Storage } from "../storage/mod.ts";

export interface StartApiServerOptions {
  /** Listen address as `HOST:PORT`. Port 0 selects a free port. @default "127.0.0.1:0" */
  listen?: string;
  /** Listen address of the shared web UI, which uses plain HTTP behind a proxy that terminates TLS. @default none */
  uiListen?: string;
  /** Storage backend: `memory`, `sqlite:FILE`, `sqlite::memory:` or `etcd:https://HOST:PORT,…`. @default "memory" */
  storage?: string;
  etcd?: OpenStorageOptions["etcd"];
  /** Namespace of Convoy's own Secrets and ServiceAccounts. @default "convoy-system" */
  systemNamespace?: string;
  /** Number of changes retained so that watches can resume. The default depends on the storage backend. */
  history?: number;
  /** Time from the last change of an Event until it is deleted. @default 3600 */
  eventTtlSeconds?: number | undefined;
  /** Path of an EncryptionConfiguration that selects the resources to encrypt at rest. @default no encryption */
  encryptionProviderConfig?: string;
  /** Wraps the storage so that tests can observe it or inject faults. */
  wrapStorage?(storage: Storage): Storage;
  /** Path of the host cluster's kubeconfig. @default the pod's ServiceAccount */
  hostKubeconfig?: string;
  /** Serves only Convoy's group, behind the host's kube-apiserver. @default false */
  aggregated?: boolean;
  /**
   * Whether to monitor the heartbeats that the controller manager and the observer write to Leases. If a process stops
   * sending heartbeats, its conditions are marked as stale in table cells and `Warning` headers.
   * @default false
   */
  monitorObserver?: boolean;
  /** The `inspect` role of this process. Other replicas are found through their Leases. */
  localInspector?: LocalInspector | undefined;
  /** Name of a Cluster for the host, which is created in the system namespace if it is missing. */
  localCluster?: string;
  /** Path of a CSV file with static bearer tokens. */
  tokenFile?: string;
  /** Settings for ServiceAccount and OpenID Connect tokens. */
  tokens?: Omit<TokenOptions, "tokenFile">;
  /** Externally issued certificates. By default the server generates its own. */
  tls?: TlsOptions;
  /** Audit log settings. Auditing is disabled when this is unset. */
  audit?: AuditOptions;
  limits?: LimitOptions;
  /** Allows system:anonymous on every path. By default it reaches only health, version and webhooks. */
  anonymousAuth?: boolean;
  /** Certificates are stored in `pki/` under this directory. If unset, they are generated at every start. */
  dataDir?: string;
  /** Additional DNS names and IP addresses for the serving certificate. */
  hosts?: readonly string[];
  /** Server URL in issued kubeconfigs. @default the listen address */
  advertiseUrl?: string;
  keys?: KeyOptions;
  /** Clock for object timestamps and Event expiry. Sockets always use real time. @default systemClock */
  clock?: Clock;
  logger?: Logger;
  /** Registry for the server's metrics. By default the server creates its own. */
  metrics?: Metrics;
  /** Cancels the wait for etcd during startup, which then rejects with the signal's reason. */
  signal?: AbortSignal;
  /** Makes /readyz fail once it aborts, while requests are still served. */
  draining?: AbortSignal;
}

export interface RunningApiServer {
  /** URL at which clients on this machine can reach the server. */
  url: string;
  /** URL of the shared web UI. It is set only if `uiListen` is. */
  uiUrl: string | undefined;
  /** PEM certificates that clients must trust to verify the server. */
  caPem: string;
  /** Handles requests from the same process without authentication. Callers set `request.user` themselves. */
  handler: ApiHandler;
  /** Returns a kubeconfig with full permissions. It contains a credential, so write it with mode 0600. */
  adminKubeconfig(): Promise<string>;
  /** Returns a kubeconfig with a new client certificate that is valid for one year. */
  kubeconfigFor(user: string, groups: readonly string[]): Promise<string>;
  /** Writes a kubeconfig with a new client certificate, with mode 0600, and renews it while the server runs. */
  writeKubeconfig(file: string, identity: { user: string; groups: readonly string[] }): Promise<void>;
  /**
   * Writes a kubeconfig for a ServiceAccount in the system namespace. Its token is stored in FILE.token and refreshed
   * while the server runs.
   */
  writeTokenKubeconfig(file: string, serviceAccount: string): Promise<void>;
  /** Rejects if the storage cannot be read. */
  checkStorage(): Promise<void>;
  /** Resolves when background workers have caught up with all writes made so far. */
  settled(): Promise<void>;
  /** Ends watches and requests, stops the background workers, then closes the storage. */
  close(): Promise<void>;
}

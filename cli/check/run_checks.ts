/** Runs the checks of `convoy check` in order. All of them only read. @module */
import { CANNOT_COMPACT, CANNOT_WRITE } from "../../apiserver/mod.ts";
import {
  API_VERSION,
  CLUSTERS,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  NOTIFICATIONS,
  OCI_REGISTRIES,
} from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { hasReason, StatusError } from "../../shared/kube/client/mod.ts";
import { type ApiConnection, connect, type ConnectOptions } from "../common/connect.ts";
import { checkKubeconfig, checkServingCertificate } from "./certificates.ts";
import { checkDeployers } from "./deployers.ts";
import { type Finding, notChecked, passed } from "./finding.ts";
import { checkObjects, getRoleName } from "./objects.ts";
import { checkRoles } from "./roles.ts";
import { checkApiService, checkPermissions, checkVersion } from "./server.ts";

export interface CheckOptions extends ConnectOptions {
  systemNamespace?: string;
  /** The time limit of each check. */
  timeoutMs: number;
}

const SKIPPED: Finding = {
  check: "other checks",
  result: "unknown",
  message: "version, permissions, roles, Clusters, sources and Notifications cannot be checked without Convoy's API",
};

const STORAGE_FIX = 'Fix the cause that the storage check names, and run "convoy check" again. Convoy needs no restart';

const COMPACTION_FIX = "Correct this before etcd reaches its quota and rejects writes. See docs/operations/storage.md";

const ROLES_UNKNOWN: Finding = {
  check: "roles",
  result: "unknown",
  message: "heartbeats and Leases cannot be renewed while the storage fails",
  fix: STORAGE_FIX,
};

export async function* runChecks(options: CheckOptions, clock: Clock): AsyncIterable<Finding> {
  const warnings: string[] = [];
  let api: ApiConnection;
  try {
    api = await connect({ ...options, onWarnings: (latest) => warnings.push(...latest) }, clock);
  } catch (error) {
    const fix = "Select a valid kubeconfig with --kubeconfig and --context";
    return yield* [{ check: "kubeconfig", result: "failed", message: (error as Error).message, fix }, SKIPPED];
  }
  try {
    yield* checkInstallation(api, options, warnings);
  } finally {
    api.client.close();
  }
}

/** @param warnings receives the warnings of the server's responses */
async function* checkInstallation(
  api: ApiConnection,
  options: CheckOptions,
  warnings: readonly string[],
): AsyncIterable<Finding> {
  const { client, context: { server } } = api;
  const attempt = (check: string, work: Promise<Finding | Finding[]>, onError = notChecked): Promise<Finding[]> =>
    limitTime(work, options.timeoutMs, api.clock).then((found) => [found].flat(), (error) => [onError(check, error)]);
  const get = <T>(path: string) => client.raw<T>({ method: "GET", path });

  let isStandalone = false;
  const [connection] = await attempt(
    "connection",
    get<{ gitVersion: string }>("/version").then(({ gitVersion }) => {
      isStandalone = gitVersion.endsWith("+convoy");
      return passed("connection", `${server} (${isStandalone ? "standalone" : `Kubernetes ${gitVersion}`})`);
    }),
    connectionFailed,
  );
  yield connection!;
  yield* await attempt("kubeconfig CA", checkKubeconfig(api));
  const certificate = isStandalone || connection!.result !== "ok" ? "server certificate" : "host's certificate";
  const serving = await attempt(certificate, checkServingCertificate(certificate, api));
  // Without a connection, only a certificate that explains the failure is of interest.
  if (connection!.result !== "ok") return yield* [...serving.filter(({ result }) => result === "failed"), SKIPPED];
  yield* serving;
  if (!isStandalone) yield* await attempt("APIService", checkApiService(client, api.clock.now()));
  const served = get(`/apis/${API_VERSION}`).then(() => passed("API", `${API_VERSION} is served`));
  const [discovery] = await attempt("API", served, connectionFailed);
  yield discovery!;
  if (discovery!.result !== "ok") return yield SKIPPED;

  const cannotWrite = warnings.find((text) => text.startsWith(CANNOT_WRITE));
  const storage: Finding[] = cannotWrite
    ? [{ check: "storage", result: "failed", message: cannotWrite, fix: STORAGE_FIX }]
    : isStandalone
    ? await attempt("storage", checkStorage(api))
    : [];
  yield* storage;
  const cannotCompact = warnings.find((text) => text.startsWith(CANNOT_COMPACT));
  if (cannotCompact) yield { check: "compaction", result: "warning", message: cannotCompact, fix: COMPACTION_FIX };
  const isStorageBroken = storage.some(({ result }) => result === "failed");
  yield* await attempt("version", checkVersion(client));
  yield* await attempt("permissions", checkPermissions(api));
  const roles = isStorageBroken
    ? [ROLES_UNKNOWN]
    : await attempt("roles", checkRoles(api, options.systemNamespace, isStandalone));
  yield* isStorageBroken ? roles : mergeRoles(roles);
  for (const resource of [CLUSTERS, GIT_REPOSITORIES, HELM_REGISTRIES, OCI_REGISTRIES, NOTIFICATIONS]) {
    const isRoleRunning = roles.some(({ check, result }) => check === getRoleName(resource) && result === "ok");
    const allNamespaces = options.namespace === undefined;
    const findings = await attempt(resource.plural, checkObjects(api, resource, { allNamespaces, isRoleRunning }));
    // No status is current, and no other fix can be stored.
    yield* findings.map((finding) => isStorageBroken && finding.fix ? { ...finding, fix: STORAGE_FIX } : finding);
  }
  yield* await attempt("migration", checkDeployers(api, options.namespace === undefined));
}

function checkStorage(api: ApiConnection): Promise<Finding> {
  return api.text("/readyz").then(
    () => passed("storage", "the API server can read it, and reports no failing writes"),
    (error): Finding => {
      if (!(error instanceof StatusError) || error.code < 500) throw error;
      const fix = "Check the API server's log, and its disk or etcd";
      return { check: "storage", result: "failed", message: `the API server is not ready: ${error.message}`, fix };
    },
  );
}

function connectionFailed(check: string, error: unknown): Finding {
  const fix = hasReason(error, "Unauthorized", "Forbidden")
    ? "The server rejects your credentials: sign in again, or get a new kubeconfig"
    : "Check that Convoy is running, and that --kubeconfig and --context point to it";
  return { check, result: "failed", message: (error as Error).message, fix };
}

/** Combines the roles that have the same finding into one line. */
function mergeRoles(findings: Finding[]): Finding[] {
  return [...Map.groupBy(findings, ({ message, fix }) => `${message}\n${fix}`).values()].map((group) => ({
    ...group[0]!,
    check: "roles",
    message: `${group[0]!.message} (${group.map(({ check }) => check).join(", ")})`,
  }));
}

function limitTime<T>(work: Promise<T>, ms: number, clock: Clock): Promise<T> {
  const { promise, reject } = Promise.withResolvers<never>();
  const cancel = clock.after(ms, () => reject(new Error(`no response within ${ms / 1000} s`)));
  return Promise.race([work, promise]).finally(cancel);
}

/** Assembles an API server from storage, authentication, admission, the served kinds and TLS. @module */
import { listCertificateHosts, toClientHost } from "./startup/listen_hosts.ts";
import { instrumentAuthenticator, openInstrumentedStorage } from "./middleware/instrumentation.ts";
import type { RunningApiServer, StartApiServerOptions } from "./startup/contract.ts";
import { releaseSourceRead, setSourceRead, withLiveReads } from "./convoy/mod.ts";
import { hostname } from "node:os";
import { createMetrics, parseListenAddress, silentLogger, systemClock } from "../shared/base/runtime/mod.ts";
import {
  type ApiHandler,
  type ApiServer,
  type ApiServerOptions,
  type Authorizer,
  createApiHandler,
} from "./generic/mod.ts";
import {
  certificateAuthenticator,
  type HttpsOptions,
  isHealthOrVersion,
  serveHttps,
  unionAuthenticator,
  withImpersonation,
} from "./serving/mod.ts";
import { findUnservedResources, loadEncryptionFile, recordVersion } from "./storage/mod.ts";
import { openAdmission, openRecorder } from "./convoy/admission/mod.ts";
import { openRestoreGate, serveBackups } from "./backup/mod.ts";
import { expireEvents } from "./maintenance/expire_events.ts";
import { withFencing } from "./middleware/fencing.ts";
import {
  bearerAuthenticator,
  countDecisions,
  createAuthFailureLog,
  createRequestLimiter,
  DEFAULT_MAX_TOKEN_SECONDS,
  maintainTokenFile,
  openAccess,
  openAudit,
  openTokens,
} from "./auth/mod.ts";
import { createOuterHandler } from "./middleware/outer_handler.ts";
import { SYSTEM_NAMESPACE } from "../shared/api/mod.ts";
import { isWebhookPath, openWebhookReceiver } from "./convoy/webhooks/mod.ts";
import { createKubeClient } from "../shared/kube/client/mod.ts";
import { Credentials } from "./startup/credentials.ts";
import { withStorageWarning } from "./middleware/storage_warning.ts";
import { awaitStorage } from "./startup/await_storage.ts";
import { servedKinds } from "./served_kinds.ts";
import { createNamespaces, maintainDefaultAccounts } from "./maintenance/namespaces.ts";
import { withActionPreviews } from "./convoy/previews/mod.ts";
import { planReads, releaseReads, releaseSetReads } from "./convoy/renders/mod.ts";
import { openAggregation } from "./aggregated/mod.ts";
import { connectToHost } from "./startup/host.ts";
import { createLocalCluster } from "./startup/local_cluster.ts";
import { startSharedUi } from "./startup/shared_ui.ts";
import { refuseNewerStore } from "./startup/newer_store.ts";
import { switchMode } from "./startup/switch_mode.ts";
import { rewriteStale } from "./maintenance/rewrite_stale.ts";
import { createNamespaceLister, isUiPath, withUi } from "./ui/mod.ts";
import { LEASES } from "../shared/kube/controller/mod.ts";
import type { NamespaceLimits } from "../shared/role/mod.ts";
import { HeartbeatMonitor, HEARTBEATS } from "../shared/status/heartbeat/mod.ts";
import { StaleHistory } from "./middleware/stale_history.ts";
import { listStoredLeases, readStoredLease, withStaleColumns, withStaleWarnings } from "./middleware/stale_results.ts";

type ServerOptions = StartApiServerOptions & { namespaceLimits?: NamespaceLimits | undefined };

/** Starts the API server. @throws Error if the address, storage, certificates or token file cannot be used */
export async function startApiServer(options: ServerOptions = {}): Promise<RunningApiServer> {
  const cleanups: (() => Promise<void>)[] = [];
  const stop = async () => {
    const errors: unknown[] = [];
    // Continue after a failed cleanup, so that the storage is always closed.
    for (let cleanup = cleanups.pop(); cleanup; cleanup = cleanups.pop()) {
      await cleanup().catch((error) => void errors.push(error));
    }
    if (errors.length > 0) throw errors[0];
  };
  try {
    return await start(options, cleanups, stop);
  } catch (error) {
    await stop().catch(() => {});
    throw error;
  }
}

async function start(
  options: ServerOptions,
  cleanups: (() => Promise<void>)[],
  stop: () => Promise<void>,
): Promise<RunningApiServer> {
  const { clock = systemClock, logger = silentLogger, metrics = createMetrics({ process: false }) } = options;
  const { systemNamespace = SYSTEM_NAMESPACE } = options;
  const { host, port } = parseListenAddress(options.listen ?? "127.0.0.1:0");

  const { keys = {} } = options;
  const usesHost = keys.secret || keys.apiService || keys.issueSecrets;
  const hostClient = usesHost
    ? createKubeClient(await connectToHost(options.hostKubeconfig), { requestTimeoutMs: 15_000 })
    : undefined;
  cleanups.push(async () => hostClient?.close());
  const credentials = new Credentials({
    ...keys,
    hostClient,
    namespace: systemNamespace,
    dataDir: options.dataDir,
    hosts: listCertificateHosts(host, options),
    tls: options.tls ?? {},
    maxTokenMs: (options.tokens?.maxTokenSeconds ?? DEFAULT_MAX_TOKEN_SECONDS) * 1000,
    logger,
    metrics,
  });
  cleanups.push(() => credentials.stop());
  await credentials.secret?.loadCodec();
  const encryption = options.encryptionProviderConfig === undefined
    ? credentials.secret
    : loadEncryptionFile(options.encryptionProviderConfig, logger);
  const opened = await openInstrumentedStorage(options.storage ?? "memory", clock, metrics, {
    ...(options.history === undefined ? {} : { history: { count: options.history } }),
    ...(encryption ? { codec: encryption.codec } : {}),
    ...(options.etcd ? { etcd: options.etcd } : {}),
    logger,
  });
  cleanups.push(() => opened.close());
  const storage = options.wrapStorage?.(opened) ?? opened;
  await awaitStorage(storage, { logger, signal: options.signal });
  await credentials.start(encryption === credentials.secret ? storage : undefined);
  await refuseNewerStore(storage);
  await recordVersion(storage);
  const oidc = options.tokens?.oidc;
  const tokens = await openTokens({
    ...options.tokens,
    ...(oidc && options.uiListen ? { oidc: { ...oidc, reservesSystemNames: true } } : {}),
    ...(options.tokenFile === undefined ? {} : { tokenFile: options.tokenFile }),
  }, { storage, dataDir: options.dataDir, keys: credentials.tokenKeys(), logger });
  const { verifier, audiences } = tokens;
  const aggregation = options.aggregated
    ? await openAggregation(await connectToHost(options.hostKubeconfig), { storage, systemNamespace, clock, logger })
    : undefined;
  if (aggregation) cleanups.push(aggregation.close);
  const bearer = bearerAuthenticator(verifier, audiences);
  const authenticator = aggregation?.createAuthenticator(() => credentials.clientCaPem) ??
    unionAuthenticator([certificateAuthenticator(() => Date.now()), bearer]);
  const audit = options.audit && await openAudit(options.audit, { metrics, logger });
  if (audit) cleanups.push(() => audit.close());
  const wrap = (authorizer: Authorizer) => audit?.audit.authorizer(authorizer) ?? authorizer;
  const access = aggregation ? undefined : await openAccess({ storage, logger, verifier, audiences, metrics, wrap });
  const authorizer = access?.authorizer ?? wrap(countDecisions(aggregation!.authorizer, metrics));
  const recorder = openRecorder(() => loopback, { clock, logger, metrics, instance: hostname() });
  const admission = await openAdmission({
    storage,
    clock,
    logger,
    authorizer,
    readFromHost: aggregation?.read,
    recordEvent: recorder.record,
    namespaceLimits: options.namespaceLimits,
  });
  cleanups.push(() => admission.close());
  const admit: ApiServerOptions["admit"] = async (object, old, request) => {
    await access?.admit(object, old, request);
    await admission.admit(object, old, request);
  };
  const readLease = (name: string) => {
    const key = { namespace: systemNamespace, name };
    return aggregation ? aggregation.read(LEASES, key) : readStoredLease(storage, key);
  };
  const listLeases = (label: string, value: string) =>
    aggregation?.list(LEASES, systemNamespace, `${label}=${value}`) ??
      listStoredLeases(storage, systemNamespace, label, value);
  const heartbeats = options.monitorObserver
    ? new HeartbeatMonitor({ readLease, listLeases, clock, logger, metrics })
    : undefined;
  const staleness = heartbeats && new StaleHistory(heartbeats, storage);
  const monitoring = new AbortController();
  heartbeats?.run(monitoring.signal, HEARTBEATS);
  cleanups.push(async () => monitoring.abort());
  const reads = {
    Release: withLiveReads({
      ...releaseReads(() => api, authorizer, (release) => staleness?.describeStale("drift", release)),
      source: releaseSourceRead(() => api, authorizer, clock),
    }, {
      api: () => loopback,
      localInspector: options.localInspector,
      listLeases,
      systemNamespace,
      isAggregated: aggregation !== undefined,
      clock,
    }),
    ReleaseSet: { ...releaseSetReads(() => api, authorizer), source: setSourceRead(() => api, clock) },
    Plan: planReads(() => api, authorizer),
  };
  const kinds = [
    ...servedKinds(tokens.accounts.action, reads, systemNamespace, options.eventTtlSeconds),
    ...access?.kinds ?? [],
  ].map((kind) => staleness ? withStaleColumns(kind, staleness) : kind);
  if (encryption && options.encryptionProviderConfig) {
    const served = kinds.map((kind) => (kind.group ? `${kind.plural}.${kind.group}` : kind.plural));
    for (const resource of findUnservedResources(encryption.codec.rules, served)) {
      logger.error(
        "The encryption configuration names a resource that is not served, so the entry has no effect. Use names such as secrets or renders.convoy.kumodo.io",
        undefined,
        { file: options.encryptionProviderConfig, resource },
      );
    }
  }
  const readyChecks = {
    storage: async () => void await storage.currentRevision(),
    shutdown: async () => options.draining?.throwIfAborted(),
  };
  const gated = await openRestoreGate(storage, { clock, logger });
  cleanups.push(() => gated.close());
  const api: ApiServer = createApiHandler({
    kinds,
    storage: gated,
    authorizer,
    admit,
    admitIsReadOnly: true,
    onDeleted: admission.onDeleted,
    explainUnknown: admission.explainUnknown,
    clock,
    logger,
    readyChecks,
    // Frequent bookmarks let the loops distinguish a quiet watch from a dead server.
    bookmarkMs: 5_000,
    ...aggregation?.handlerOptions(kinds),
  });
  const loopback = aggregation?.loopback(api) ?? api;
  cleanups.push(() => api.close(), recorder.stop);
  await switchMode({ storage, api, kinds, aggregation, logger });
  if (access) {
    cleanups.push(() => access.close());
    await createNamespaces(api, systemNamespace);
    await access.start(api, systemNamespace);
    cleanups.push(await maintainDefaultAccounts({ storage, api, clock, logger }));
  }
  if (options.localCluster) await createLocalCluster(api, systemNamespace, options.localCluster);
  cleanups.push(await expireEvents({ storage, clock, logger, ttlSeconds: options.eventTtlSeconds }));
  if (encryption) cleanups.push(rewriteStale({ storage, file: encryption, kinds, clock: systemClock, logger }));

  const previewed = withActionPreviews(api, { authorizer, clock, logger });
  const fenced = withFencing(withStorageWarning(previewed, storage), { systemNamespace, readLease, clock });
  const outerHandler = createOuterHandler({
    api: serveBackups(staleness ? withStaleWarnings(fenced, staleness) : fenced, {
      storage,
      codec: encryption?.codec,
      aggregated: aggregation !== undefined,
      readFromHost: aggregation?.read,
    }, authorizer),
    authorizer,
    metrics,
    kinds,
    logger,
    issuer: { ...tokens, url: () => advertiseUrl },
  });
  const webhooks = await openWebhookReceiver({ api: loopback, systemNamespace, storage, clock, logger, metrics });
  cleanups.push(() => webhooks.close());
  const audited = (inner: ApiHandler) => audit?.audit.wrap(inner) ?? inner;
  const handler = webhooks.wrap(audited(outerHandler));
  const logRejection = createAuthFailureLog(logger, systemClock);
  const limiter = createRequestLimiter(options.limits ?? {}, metrics);
  const onRejected: HttpsOptions["onRejected"] = (request, status) => {
    if (!isWebhookPath(request.path)) audit?.audit.recordRejection(request, status);
  };
  const clientCaPem = () => credentials.clientCaPem + (aggregation?.proxyCaPem() ?? "");
  const ui = { oidc, listNamespaces: createNamespaceLister(storage, authorizer), logger };
  const https = await serveHttps({
    // In aggregated mode, only the listener of the shared UI serves the Events and access reviews that the UI needs.
    handler: aggregation ? handler : withUi(handler, ui),
    authenticator: instrumentAuthenticator(authenticator, metrics, logRejection),
    authorizer,
    limiter,
    server: credentials.server,
    clientCaPem: clientCaPem(),
    hostname: host,
    port,
    logger,
    allowsAnonymous: (path) =>
      options.anonymousAuth === true || isHealthOrVersion(path) || isWebhookPath(path) ||
      !aggregation && isUiPath(path),
    bodyLimit: webhooks.bodyLimit,
    onRejected,
  });
  cleanups.push(() => https.close());
  credentials.onChange = () => https.renew(credentials.server, clientCaPem());
  aggregation?.onProxyCaChange(credentials.onChange);
  // The certificates may have changed while the listener was starting.
  credentials.onChange();

  const idTokens = tokens.oidcVerifier && bearerAuthenticator(tokens.oidcVerifier, audiences);
  const uiAuthenticator = aggregation?.createTokenAuthenticator(idTokens) ?? unionAuthenticator([bearer]);
  const sharedUi = options.uiListen === undefined ? undefined : await startSharedUi({
    listen: options.uiListen,
    api: audited(outerHandler),
    host: aggregation && audited(aggregation.createHostHandler(authorizer)),
    authenticator: instrumentAuthenticator(uiAuthenticator, metrics, logRejection),
    ui,
    limiter,
    onRejected,
    logger,
  });
  if (sharedUi) cleanups.push(sharedUi.close);

  const url = `https://${toClientHost(host)}:${https.port}`;
  const { advertiseUrl = url } = options;
  const kubeconfigFor = (user: string, groups: readonly string[]) =>
    credentials.issueKubeconfig(advertiseUrl, { user, groups });
  for (const { name, identity } of keys.issueSecrets ?? []) {
    await credentials.maintainKubeconfigSecret(name, advertiseUrl, identity);
  }
  logger.info("API server is listening", { url });
  return {
    url,
    uiUrl: sharedUi?.url,
    get caPem() {
      return credentials.caPem;
    },
    handler: withImpersonation(handler, authorizer),
    adminKubeconfig: () => kubeconfigFor("convoy-admin", ["system:masters"]),
    kubeconfigFor,
    writeKubeconfig: (file, identity) => credentials.maintainKubeconfigFile(file, advertiseUrl, identity),
    async writeTokenKubeconfig(file, name) {
      const stop = await maintainTokenFile({
        accounts: tokens.accounts,
        namespace: systemNamespace,
        name,
        file,
        clock: systemClock,
        logger,
      });
      cleanups.push(async () => stop());
      await credentials.maintainTokenKubeconfig(file, advertiseUrl, name);
    },
    checkStorage: readyChecks.storage,
    async settled() {
      await api.settled();
      await access?.settled();
    },
    close: stop,
  };
}

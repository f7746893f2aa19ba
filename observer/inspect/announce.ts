/** Keeps the role's listener running with the current keys, and announces its address in a Lease. @module */
import { hostname } from "node:os";
import { type Secret, SECRETS, SYSTEM_NAMESPACE } from "../../shared/api/mod.ts";
import { formatMicroTime, parseListenAddress } from "../../shared/base/runtime/mod.ts";
import { createInformer, ignoreNotFound } from "../../shared/kube/client/mod.ts";
import { type Lease, LEASES } from "../../shared/kube/controller/mod.ts";
import {
  type Announcement,
  formatAnnouncement,
  INSPECT_LABEL,
  INSPECT_SECRET,
  type InspectKeys,
  inspectLeaseName,
  type Inspector,
  parseInspectKeys,
  type RoleContext,
} from "../../shared/role/mod.ts";
import { type Listener, startListener } from "./listener.ts";

const RENEW_MS = 5_000;
const RETRY_MS = 1_000;
/** API servers wait for a successor until the Lease expires. This covers the failover after a crash. */
const LEASE_SECONDS = 30;
/** The successor of a role that was stopped needs less time. */
const HANDOVER_SECONDS = 5;

/** Runs until the role stops. A failure is logged and retried, so it affects neither other roles nor readiness. */
export async function serveAndAnnounce(ctx: RoleContext, inspector: Inspector, listen: string): Promise<void> {
  const { client, clock, logger, shard, signal, options: { systemNamespace = SYSTEM_NAMESPACE } } = ctx;
  const secrets = createInformer<Secret>({
    client,
    clock,
    logger,
    signal,
    resource: SECRETS,
    namespace: systemNamespace,
    fieldSelector: `metadata.name=${INSPECT_SECRET}`,
    backoff: { maxMs: 1_500 },
  });
  let changed = Promise.withResolvers<void>();
  const wake = () => changed.resolve();
  secrets.addHandler({ onAdd: wake, onUpdate: wake, onDelete: wake });
  secrets.start();
  signal.addEventListener("abort", wake);
  const unsubscribe = shard?.onChange(wake);
  let keys: InspectKeys | undefined;
  let listener: Listener | undefined;
  let problem: string | undefined;
  let renewedAt = clock.monotonic();
  while (!signal.aborted) {
    changed = Promise.withResolvers();
    const [current] = Array.from(secrets.list(), parseInspectKeys);
    if (JSON.stringify(current) !== JSON.stringify(keys)) {
      await listener?.close();
      listener = undefined;
      keys = current;
    }
    try {
      // The first API server that needs the role creates the keys.
      listener ??= keys && await startListener(listen, keys, inspector, logger);
      problem = undefined;
    } catch (error) {
      if (!problem) {
        logger.error("Cannot listen on the --inspect-listen address, so live objects and logs are unavailable", error, {
          listen,
        });
      }
      const { message } = ((error as Error).cause ?? error) as Error;
      problem = `it cannot listen on ${listen}: ${message}; check --inspect-listen`;
    }
    const address = listener && `${getAdvertisedHost(ctx, listen)}:${listener.port}`;
    let delayMs = RENEW_MS;
    try {
      await writeLease(ctx, { address, problem }, keys, LEASE_SECONDS, signal);
      renewedAt = clock.monotonic();
    } catch (error) {
      delayMs = RETRY_MS;
      if (!signal.aborted && clock.monotonic() - renewedAt > 2 * LEASE_SECONDS * 1000) {
        renewedAt = clock.monotonic();
        logger.error(
          "Cannot announce the observer's address in its Lease, so live objects and logs may be unavailable",
          error,
        );
      }
    }
    await changed.promise.finally(clock.after(delayMs, wake));
  }
  unsubscribe?.();
  await listener?.close();
  const late = new AbortController();
  await writeLease(ctx, {}, keys, HANDOVER_SECONDS, late.signal).catch(() => {})
    .finally(clock.after(RETRY_MS, () => late.abort()));
  await secrets.done;
}

function getAdvertisedHost({ options }: RoleContext, listen: string): string {
  if (options.advertiseAddress) return options.advertiseAddress;
  const { host } = parseListenAddress(listen);
  if (host === "0.0.0.0" || host === "::") return hostname();
  return host.includes(":") ? `[${host}]` : host;
}

async function writeLease(
  { client, clock, options, shard, signal: stopped }: RoleContext,
  announcement: Announcement,
  keys: InspectKeys | undefined,
  leaseDurationSeconds: number,
  signal: AbortSignal,
): Promise<void> {
  const key = { namespace: options.systemNamespace ?? SYSTEM_NAMESPACE, name: inspectLeaseName(shard?.index) };
  const stored = await ignoreNotFound(client.get<Lease>(LEASES, key, { signal }));
  if (stopped.aborted && stored?.spec?.holderIdentity !== options.identity) return;
  const lease: Lease = {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: {
      ...stored?.metadata,
      ...key,
      labels: { [INSPECT_LABEL]: "true" },
      annotations: formatAnnouncement({ ...announcement, buckets: shard?.buckets }, keys),
    },
    spec: {
      holderIdentity: options.identity,
      leaseDurationSeconds,
      renewTime: formatMicroTime(clock.now()),
    },
  };
  await (stored ? client.update(LEASES, lease, { signal }) : client.create(LEASES, lease, { signal }));
}

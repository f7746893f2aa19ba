/** Previews a request that changes a Release, such as a rollback or a mutation. @module */
import { isRestartable } from "../../../shared/release/common/queries.ts";
import {
  activeRender,
  findNewApproval,
  matchesRevision,
  PRUNE_CONFIRMED,
  type Release,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { activePin, readReleaseState, reasonHas } from "../../../shared/api/state/mod.ts";
import { formatObjectRef, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { overridesKey } from "../../../shared/cluster/apply/mod.ts";
import { TargetError } from "../../../shared/cluster/target/mod.ts";
import { hasReason, StatusError, TransportError } from "../../../shared/kube/client/mod.ts";
import { type CommandIo, releasePath } from "../shared.ts";
import type { ApiConnection } from "../../common/connect.ts";
import { connectToLiveCluster, type LiveCluster } from "../../target/live_cluster.ts";
import { addHubError, ClusterAccessError } from "../../target/connection.ts";
import { compareWithCluster, type DiffResult, readInventory, readStoredSide, type Side } from "./compare.ts";
import { compareThroughHub } from "./hub_diff.ts";

/**
 * Returns what the Release's rollout of this side would change on the cluster, or the reason why the cluster cannot be read.
 * @param release the result of the request's dry run
 */
export function previewOnCluster(
  api: ApiConnection,
  release: Release,
  side: Side,
  limitMs?: number,
): Promise<DiffResult | string> {
  const compare = (cluster: LiveCluster, signal: AbortSignal): Promise<DiffResult> =>
    compareWithCluster(api, cluster, release, side, { format: "text", signal });
  return tryOnCluster(api, release, compare, limitMs);
}

/** Returns the result of `read`, or the reason why the Release's cluster cannot be read from here. */
export async function tryOnCluster<T extends object | undefined>(
  api: ApiConnection,
  release: Release,
  read: (cluster: LiveCluster, signal: AbortSignal) => Promise<T>,
  limitMs?: number,
): Promise<T | string> {
  const abort = new AbortController();
  const { promise: timeout, resolve } = Promise.withResolvers<string>();
  const late = `Cluster ${release.spec.cluster.name} did not respond in time`;
  const cancelTimer = limitMs === undefined ? undefined : api.clock.after(limitMs, () => resolve(late));
  const run = async (): Promise<T> => {
    const { signal } = abort;
    const cluster = await connectToLiveCluster(api, release, signal);
    try {
      return await read(cluster, signal);
    } finally {
      cluster.close();
    }
  };
  try {
    return await Promise.race([run(), timeout]);
  } catch (error) {
    const types = [ClusterAccessError, StatusError, TargetError, TransportError];
    if (types.some((type) => error instanceof type)) return (error as Error).message;
    throw error;
  } finally {
    cancelTimer?.();
    abort.abort();
  }
}

/** Prints the changes and the hooks that follow from a request. @param release the result of the request's dry run */
export async function printRequestPreview(api: ApiConnection, release: Release, io: CommandIo): Promise<void> {
  const { namespace = "", name } = release.metadata;
  const warn = (text: string): void => io.printError(`warning: release "${name}": ${text}`);
  const to = selectPlannedRender(release, warn, api.clock.now());
  if (to === undefined) return warn("nothing has been rendered yet, so there is no preview");
  const side = await readStoredSide(api.client, release, to).catch((error) => {
    if (error instanceof StatusError && error.code === 403) return error.message;
    throw error;
  });
  const result = typeof side === "string" ? side : await previewOnCluster(api, release, side);
  if (typeof result !== "string") return printPreview(result, io);
  const path = releasePath(namespace, name);
  const hub = await canHubPreview(api, release, to)
    ? await compareThroughHub(api.client, path, { from: "live", to, isInventoryOnly: false, format: "text" })
    : {};
  if (hub.result) return printPreview(hub.result, io);
  const query = new URLSearchParams({
    from: activeRender(release.status) ? "latest" : "none",
    to,
    ...activePin(release, api.clock.now()) && { pin: "true" },
  });
  const text = await api.text(`${path}/diff?${query}`);
  const { message } = hub.error ? addHubError(new Error(result), hub.error) : { message: result };
  io.printError(`warning: ${message}. Comparing the Renders instead, without changes that were made on the cluster`);
  printPreview({ text }, io);
}

/** The hub previews the stored Release, so the request must not change how the Render `to` is rolled out. */
async function canHubPreview({ client, clock }: ApiConnection, planned: Release, to: string): Promise<boolean> {
  const { namespace = "", name, annotations } = planned.metadata;
  const stored = await client.get<Release>(RELEASES, { namespace, name }).catch((error) => {
    if (!hasReason(error, "Forbidden")) throw error;
  });
  if (!stored) return false;
  const now = clock.now();
  // A pin makes the rollout of the pending Render a rollback, which has other hooks.
  const pinsNext = activePin(planned, now) !== undefined && to === planned.status?.next?.renderRef;
  return !pinsNext && overridesKey(stored, now) === overridesKey(planned, now) &&
    stored.metadata.annotations?.[PRUNE_CONFIRMED] === annotations?.[PRUNE_CONFIRMED];
}

/** Returns the Render that the Release would deploy, and warns about a newer one that would keep waiting. */
function selectPlannedRender(release: Release, warn: (text: string) => void, now: number): string | undefined {
  const { spec, status } = release;
  const pin = activePin(release, now);
  if (pin) return pin.renderRef ?? status?.renders?.findLast(({ revision }) => revision === pin.revision)?.renderRef;
  const active = activeRender(status)?.renderRef;
  const applied = readReleaseState(release).conditions.Applied.stored;
  const next = status?.next;
  if (["SourceFailed", "RenderFailed", "EmptyRender"].includes(applied?.reason ?? "")) {
    warn(`the newest revision cannot be deployed: ${applied!.reason}: ${applied!.message}`);
  }
  if (!next) return active;
  const isMeant = (target: string | undefined): boolean =>
    target === undefined || target === next.renderRef || matchesRevision(next.revision, target);
  const approval = findNewApproval(release);
  const override = spec.freezeOverride?.generation === release.metadata.generation ? spec.freezeOverride : undefined;
  const isApproved = (approval && isMeant(approval.target)) || status.approval?.renderRef === next.renderRef;
  const cause = spec.syncPolicy === "Manual" && !isApproved
    ? "a sync"
    : status.freeze && !(override && isMeant(override.revision))
    ? "the end of the freeze"
    : reasonHas(applied?.reason, "waitsForReleases") && `other Releases: ${applied!.message}`;
  if (cause) warn(`revision ${next.revision} would keep waiting for ${cause}`);
  return cause ? active : next.renderRef;
}

/** Lists the workloads that a restart covers. @throws Error if there are none, because the restart would fail */
export async function printRestartPreview(api: ApiConnection, release: Release, io: CommandIo): Promise<void> {
  const workloads = managedEntries(await readInventory(api.client, release))
    .filter((entry) => !entry.stale && isRestartable(entry)).sort((a, b) => (a.wave ?? 0) - (b.wave ?? 0));
  if (workloads.length === 0) {
    throw new Error(
      `Cannot restart release "${release.metadata.name}": it has no Deployment, StatefulSet or DaemonSet`,
    );
  }
  for (const entry of workloads) io.print(`${formatObjectRef(entry)} would be restarted`);
}

export function printPreview({ text, warnings = [] }: Pick<DiffResult, "text" | "warnings">, io: CommandIo): void {
  if (text !== "") io.print(text.trimEnd());
  for (const warning of warnings) io.printError(`warning: ${warning}`);
}

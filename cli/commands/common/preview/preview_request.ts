/** Previews a request that changes a Release, such as a rollback or a mutation. @module */
import { Blocked, selectRestarted } from "../../../../shared/release/common/mod.ts";
import { activeRender, PRUNE_CONFIRMED, type Release, RELEASES, type RenderRow } from "../../../../shared/api/mod.ts";
import { activePin, pickRevisions, readReleaseState, reasonHas } from "../../../../shared/api/state/mod.ts";
import { type EntryKey, formatObjectRef, managedEntries } from "../../../../shared/status/inventory/mod.ts";
import { overridesKey } from "../../../../shared/cluster/apply/mod.ts";
import { TargetError } from "../../../../shared/cluster/target/mod.ts";
import { hasReason, ignoreForbidden, StatusError, TransportError } from "../../../../shared/kube/client/mod.ts";
import { type CommandIo, releasePath } from "../shared.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { connectToLiveCluster, type LiveCluster } from "../../../target/live_cluster.ts";
import { addHubError, ClusterAccessError } from "../../../target/connection.ts";
import {
  compareThroughHub,
  compareWithCluster,
  type DiffResult,
  readInventory,
  readRender,
  readStoredSide,
  type Side,
} from "./compare.ts";
import { findPinnedRender } from "../../../../shared/release/desired/mod.ts";
import { unlessForbidden } from "../../../../shared/cluster/deletion/mod.ts";
import { type HoldContext, listRolloutHolds } from "../../../../shared/release/preview/preview_holds.ts";
import { NO_ARTIFACTS, readSurroundings } from "../../../../shared/release/peers/stored_peers.ts";
import { formatPlanText } from "../../../../shared/api/plan/mod.ts";
import { readReview, reportSync } from "../../../../shared/api/preview/mod.ts";
import { createDiffReader } from "./await_previews.ts";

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
  const to = await selectPlannedRender(api, release, warn);
  if (to === undefined) return warn("nothing has been rendered yet, so there is no preview");
  const side = await readStoredSide(api.client, release, to).catch((error) => {
    if (error instanceof StatusError && error.code === 403) return error.message;
    throw error;
  });
  const withReview = to === release.status?.next?.renderRef && !activePin(release, api.clock.now());
  const options = { format: "text", withReview } as const;
  const print = (result: Pick<DiffResult, "text" | "warnings" | "review">): void => {
    if (result.review) io.print(formatPlanText(reportSync(release, result.review)));
    printPreview(result, io);
  };
  const result = typeof side === "string"
    ? side
    : await tryOnCluster(api, release, (cluster, signal) =>
      compareWithCluster(api, cluster, release, side, { ...options, signal }));
  if (typeof result !== "string") return print(result);
  const path = releasePath(namespace, name);
  const hub = await canHubPreview(api, release, to)
    ? await compareThroughHub(api.client, path, { ...options, from: "live", to })
    : {};
  if (hub.result) return print(hub.result);
  const query = {
    from: activeRender(release.status) ? "latest" : "none",
    to,
    ...activePin(release, api.clock.now()) && { pin: "true" },
  };
  const request = { resource: "releases", name, query } as const;
  const reader = createDiffReader(api, release.metadata);
  const stored = withReview
    ? { text: "", review: await readReview(reader, request) }
    : { text: await reader.text(request) };
  const { message } = hub.error ? addHubError(new Error(result), hub.error) : { message: result };
  io.printError(`warning: ${message}. Comparing the Renders instead, without changes that were made on the cluster`);
  print(stored);
}

/** The hub previews the stored Release, so the request must not change how the Render `to` is rolled out. */
async function canHubPreview({ client, clock }: ApiConnection, planned: Release, to: string): Promise<boolean> {
  const { namespace = "", name, annotations } = planned.metadata;
  const stored = await ignoreForbidden(client.get<Release>(RELEASES, { namespace, name }));
  if (!stored) return false;
  const now = clock.now();
  // A pin makes the rollout of the pending Render a rollback, which has other hooks.
  const pinsNext = activePin(planned, now) !== undefined && to === planned.status?.next?.renderRef;
  return !pinsNext && overridesKey(stored, now) === overridesKey(planned, now) &&
    stored.metadata.annotations?.[PRUNE_CONFIRMED] === annotations?.[PRUNE_CONFIRMED];
}

/** Returns the Render that the Release would deploy, and warns about everything that would hold it or a newer one. */
async function selectPlannedRender(
  api: ApiConnection,
  release: Release,
  warn: (text: string) => void,
): Promise<string | undefined> {
  const { status = {} } = release;
  const { next, attemptedValuesRevision } = status;
  const applied = readReleaseState(release).conditions.Applied.stored;
  const pin = activePin(release, api.clock.now());
  if (!pin && ["SourceFailed", "RenderFailed", "EmptyRender"].includes(applied?.reason ?? "")) {
    warn(`the newest revision cannot be deployed: ${applied!.reason}: ${applied!.message}`);
  }
  const active = activeRender(status);
  const pinned = pin && findPinnedRender(pin, status);
  if (pinned instanceof Blocked) return pin!.renderRef;
  const row = pinned ?? next ?? active;
  if (!row) return undefined;
  const listHolds = async (row: RenderRow, isFromSource: boolean): Promise<Blocked[]> => {
    const revisions = pickRevisions({ valuesRevision: attemptedValuesRevision, ...row });
    const rendered = { ...revisions, renderRef: row.renderRef, ...isFromSource && { digest: "" } };
    const { objects = [] } = await unlessForbidden(readRender(api.client, release, row.renderRef)) ?? {};
    const holds = await readHolds(api, release, (hub) => listRolloutHolds(hub, { rendered, objects }, revisions), warn);
    for (const { message } of holds) warn(`revision ${row.revision} would keep waiting: ${message}`);
    return holds;
  };
  if (pinned && next && next.renderRef !== pinned.renderRef) await listHolds(next, true);
  const holds = await listHolds(row, !pinned);
  // A wait for other Releases can end at any moment, so its changes belong to this request.
  const follows = pinned !== undefined || holds.every(({ reason }) => reasonHas(reason, "waitsForReleases"));
  return (follows ? row : active ?? row).renderRef;
}

/** Returns the holds. If the user may not read what a gate needs, it warns and returns none. */
export async function readHolds(
  { client, clock }: ApiConnection,
  release: Release,
  list: (ctx: HoldContext) => Promise<Blocked[]>,
  warn: (text: string) => void = () => {},
): Promise<Blocked[]> {
  const ctx = {
    client,
    release,
    wallTime: clock.now(),
    inventory: () => undefined,
    artifacts: NO_ARTIFACTS,
    signal: new AbortController().signal,
  };
  try {
    return await list({
      ...ctx,
      ...await readSurroundings(client, release, release.status?.next !== undefined),
    });
  } catch (error) {
    if (!hasReason(error, "Forbidden")) throw error;
    warn(`cannot check what the rollout would wait for: ${(error as Error).message}`);
    return [];
  }
}

/** Lists the workloads that a restart covers. @throws Error if there are none, because the restart would fail */
export async function printRestartPreview(api: ApiConnection, release: Release, io: CommandIo): Promise<void> {
  for (const entry of await listRestarted(api, release, release.spec.lifecycle?.workload)) {
    io.print(`${formatObjectRef(entry)} would be restarted`);
  }
}

/** Returns the workloads that `convoy restart` would restart. @throws Error if no workload matches */
export async function listRestarted(
  api: ApiConnection,
  release: Release,
  workload: string | undefined,
): Promise<EntryKey[]> {
  const entries = managedEntries(await readInventory(api.client, release)).filter((entry) => !entry.stale);
  const selected = selectRestarted(entries, workload);
  if ("failed" in selected) throw new Error(`Cannot restart release "${release.metadata.name}": ${selected.failed}`);
  return selected;
}

export function printPreview({ text, warnings = [] }: Pick<DiffResult, "text" | "warnings">, io: CommandIo): void {
  if (text !== "") io.print(text.trimEnd());
  for (const warning of warnings) io.printError(`warning: ${warning}`);
}

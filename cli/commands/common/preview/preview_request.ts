/** Previews a request that changes a Release, such as a rollback or a mutation. @module */
import { activeRender, PRUNE_CONFIRMED, type Release, RELEASES } from "../../../../shared/api/mod.ts";
import { activePin } from "../../../../shared/api/state/mod.ts";
import { overridesKey } from "../../../../shared/cluster/apply/mod.ts";
import { TargetError } from "../../../../shared/cluster/target/mod.ts";
import { ignoreForbidden, StatusError, TransportError } from "../../../../shared/kube/client/mod.ts";
import { type CommandIo, releasePath } from "../shared.ts";
import type { ApiConnection } from "../../../common/connect.ts";
import { connectToLiveCluster, type LiveCluster } from "../../../target/live_cluster.ts";
import { addHubError, ClusterAccessError } from "../../../target/connection.ts";
import { compareThroughHub, compareWithCluster, type DiffResult, readStoredSide, type Side } from "./compare.ts";
import { formatPlanText } from "../../../../shared/api/plan/mod.ts";
import { type Previewed, readReview, reportSync } from "../../../../shared/api/preview/mod.ts";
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

/**
 * Prints the changes and the hooks of the rollout that the server has planned in a dry run.
 * @param planned the result of the dry run
 */
export async function printRequestPreview(
  api: ApiConnection,
  { preview, ...release }: Previewed<Release>,
  io: CommandIo,
): Promise<void> {
  const { namespace = "", name } = release.metadata;
  // If no rollout is planned, the server's warnings already say why.
  const { to } = preview?.rollouts[0] ?? {};
  if (to === undefined) return;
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
  io.printError(
    `warning: ${message}. Comparing the Renders instead, so changes made directly on the cluster are not shown`,
  );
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

export function printPreview({ text, warnings = [] }: Pick<DiffResult, "text" | "warnings">, io: CommandIo): void {
  if (text !== "") io.print(text.trimEnd());
  for (const warning of warnings) io.printError(`warning: ${warning}`);
}

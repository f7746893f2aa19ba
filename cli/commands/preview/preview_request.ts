/** Previews a request that changes a Release, such as a rollback or a mutation. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { TargetError } from "../../../shared/cluster/target/mod.ts";
import { StatusError, TransportError } from "../../../shared/kube/client/mod.ts";
import { type CommandIo, releasePath } from "../shared.ts";
import type { ApiConnection } from "../../common/connect.ts";
import { connectToLiveCluster } from "../../target/live_cluster.ts";
import { ClusterAccessError } from "../../target/connection.ts";
import { compareWithCluster, type DiffResult, readStoredSide, type Side } from "./compare.ts";

/**
 * Returns what the Release's rollout of this side would change on the cluster, or the reason why the cluster cannot be read.
 * @param release the result of the request's dry run
 */
export async function previewOnCluster(
  api: ApiConnection,
  release: Release,
  side: Side,
  limitMs?: number,
): Promise<DiffResult | string> {
  const abort = new AbortController();
  const { promise: timeout, resolve } = Promise.withResolvers<string>();
  const late = `Cluster ${release.spec.cluster.name} did not respond in time`;
  const timer = limitMs === undefined ? undefined : setTimeout(() => resolve(late), limitMs);
  const compare = async (): Promise<DiffResult> => {
    const { signal } = abort;
    const cluster = await connectToLiveCluster(api, release, signal);
    try {
      return await compareWithCluster(api.client, cluster, release, side, { format: "text", signal });
    } finally {
      cluster.close();
    }
  };
  try {
    return await Promise.race([compare(), timeout]);
  } catch (error) {
    const types = [ClusterAccessError, StatusError, TargetError, TransportError];
    if (types.some((type) => error instanceof type)) return (error as Error).message;
    throw error;
  } finally {
    clearTimeout(timer);
    abort.abort();
  }
}

/** Prints the changes and the hooks of a rollback. @param release the result of the request's dry run */
export async function printRollbackPreview(api: ApiConnection, release: Release, io: CommandIo): Promise<void> {
  const { namespace = "", name } = release.metadata;
  const to = release.spec.pin!.renderRef!;
  const side = await readStoredSide(api.client, release, to).catch((error) => {
    if (error instanceof StatusError && error.code === 403) return error.message;
    throw error;
  });
  const result = typeof side === "string" ? side : await previewOnCluster(api, release, side);
  if (typeof result !== "string") return printPreview(result, io);
  io.printError(`warning: ${result}. Comparing the Renders instead`);
  const query = new URLSearchParams({ from: "latest", to, pin: "true" });
  printPreview({ text: await api.text(`${releasePath(namespace, name)}/diff?${query}`) }, io);
}

export function printPreview({ text, warnings = [] }: Pick<DiffResult, "text" | "warnings">, io: CommandIo): void {
  if (text !== "") io.print(text.trimEnd());
  for (const warning of warnings) io.printError(`warning: ${warning}`);
}

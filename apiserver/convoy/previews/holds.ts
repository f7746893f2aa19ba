/**
 * Warns about anything that keeps an action from taking effect on a Release's cluster, such as a pause or an unready
 * dependency. Convoy calls these obstacles holds. Also warns about the other Releases that wait for this Release.
 * @module
 */
import {
  activeRender,
  type Cluster,
  clusterKey,
  CLUSTERS,
  getClusterRef,
  getRestoreState,
  isHubOnly,
  type Release,
  RELEASES,
  type RenderRow,
} from "../../../shared/api/mod.ts";
import { NOTE } from "../../../shared/api/preview/mod.ts";
import { formatNamespaceFlag, hasRefusedManifests, pickRevisions } from "../../../shared/api/state/mod.ts";
import { unlessForbidden } from "../../../shared/cluster/deletion/mod.ts";
import { hasReason, ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { type Blocked, isPassive } from "../../../shared/release/common/mod.ts";
import { listLowerWaves } from "../../../shared/release/gates/cluster_wave.ts";
import { isolateRelease, readSurroundings } from "../../../shared/release/peers/stored_peers.ts";
import { createHoldContext, listRolloutHolds } from "../../../shared/release/preview/preview_holds.ts";
import { tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import type { PreviewContext } from "./context.ts";
import { listNames } from "./effects.ts";

/**
 * Reads the Release's Cluster. Returns undefined if there is none or the user may not read it. Users often may not read
 * a Cluster that belongs to another namespace, even though a Grant lets their Releases deploy to it.
 */
export async function readCluster({ client }: PreviewContext, release: Release): Promise<Cluster | undefined> {
  if (isHubOnly(release)) return undefined;
  return await unlessForbidden(ignoreNotFound(client.get<Cluster>(CLUSTERS, getClusterRef(release))));
}

/**
 * Returns why an unpaused Release cannot write to its cluster, as a phrase such as "is on a paused Cluster", or
 * undefined if it can. If `cluster` is undefined, only the Release's status is used.
 */
export function describeClusterHold(
  { action }: PreviewContext,
  { status }: Release,
  cluster: Cluster | undefined,
): string | undefined {
  const { reason = "" } = findCondition(status?.conditions, "Applied") ?? {};
  const isPaused = cluster ? cluster.spec.suspend : reason === "Suspended" && action !== "unpause";
  if (isPaused) return "is on a paused Cluster";
  const isDown = findCondition(cluster?.status?.conditions, "Reachable")?.status === "False";
  if (isDown || reason === "ClusterUnreachable") return "is on an unreachable Cluster";
  const isRefused = reason === "ClusterNotFound" || (reason === "NotGranted" && !hasRefusedManifests(status));
  return isRefused ? `reports ${reason}` : undefined;
}

/** Returns a warning if the action is accepted but cannot change the cluster yet, for example because of a pause. */
export function describeInactive(
  ctx: PreviewContext,
  release: Release,
  cluster: Cluster | undefined,
): string | undefined {
  const { metadata: { name }, spec, status } = release;
  const flag = formatNamespaceFlag(release);
  const describe = (state: string, until: string): string =>
    `release "${name}" ${state}, so its cluster does not change until ${until}`;
  if (spec.suspend) return describe("is paused", `"convoy unpause ${name}${flag}"`);
  if (spec.observeOnly) {
    return describe(
      "only observes",
      spec.convertedFrom ? `"convoy switch ${name}${flag}"` : "spec.observeOnly is removed",
    );
  }
  if (spec.desiredState === "Retired" && ctx.action !== "retire") {
    return describe("is retired", `"convoy resume ${name}${flag}"`);
  }
  const hold = describeClusterHold(ctx, release, cluster);
  if (hold) return describe(hold, "that is resolved");
  const state = getRestoreState(release);
  const { reason } = findCondition(status?.conditions, "Applied") ?? {};
  // A Release that was restored from a backup cannot change the cluster until its first rollout can run, so warn until
  // then. Other blocked Releases can still apply their earlier manifests, but a restored Release has none.
  if (!state || (state.checked && (reason === "Progressing" || reason === "Applied"))) return undefined;
  return describe(
    "was restored from a backup",
    `its first rollout can run. "convoy status ${name}${flag}" shows what it waits for`,
  );
}

/**
 * Returns everything that would delay the rollout of the rendered version `row`, such as an unready dependency. It runs
 * the same checks as the Release controller.
 * @param isFromSource true if `row` comes from the Release's source, and false if a pin selects it
 */
export async function listHolds(
  ctx: PreviewContext,
  release: Release,
  cluster: Cluster | undefined,
  row: RenderRow,
  isFromSource: boolean,
): Promise<Blocked[]> {
  const { client, hub, now } = ctx;
  const { metadata, spec, status = {} } = release;
  const { renderRef } = row;
  const isNew = renderRef !== activeRender(status)?.renderRef;
  // A rollout waits for the Releases in `dependsOn` and for Releases with a lower `clusterWave`, but only before it
  // starts. Reading those Releases is expensive, so read them only if a rollout may be about to start.
  const mayWait = ctx.action === "resume" || (isNew && !spec.pin) ||
    (ctx.isDryRun && (spec.dependsOn?.length ?? 0) > 0);
  const read = (): ReturnType<typeof readSurroundings> =>
    readSurroundings(client, release, ctx.isDryRun && status.next !== undefined);
  const surroundings = mayWait && await read().catch((error) => {
    if (!hasReason(error, "Forbidden")) throw error;
    ctx.warn(`cannot check which Releases the rollout would wait for: ${error.message}`);
  });
  const render = isNew && await ctx.mayDiff() ? await tryGetRender(hub, metadata, renderRef) : undefined;
  const revisions = pickRevisions({ valuesRevision: status.attemptedValuesRevision, ...row });
  const rendered = { ...revisions, renderRef, ...isFromSource && { digest: "" } };
  const context = createHoldContext(client, release, now, surroundings || isolateRelease(client, release, cluster));
  return await listRolloutHolds(context, { rendered, objects: render?.objects ?? [] }, revisions);
}

/**
 * Warns about the Releases that roll out after this one, because they depend on it or have a higher `clusterWave` on
 * the same cluster. They start no rollout while this Release is paused.
 */
export async function warnAboutSuccessors(ctx: PreviewContext, release: Release): Promise<void> {
  const { namespace = "", name } = release.metadata;
  if (isPassive(release)) return;
  // Search other clusters for dependent Releases only in a dry run. A real command may pause thousands of Releases, and
  // each of these requests would list the whole namespace.
  const scope = ctx.isDryRun ? {} : { fieldSelector: `spec.cluster.name=${release.spec.cluster.name}` };
  const { items = [] } = await unlessForbidden(ctx.client.list<Release>(RELEASES, { namespace, ...scope })) ?? {};
  const successors = items.filter((other) =>
    !isPassive(other) && (other.spec.dependsOn?.some((dependency) => dependency.name === name) ||
      (clusterKey(other) === clusterKey(release) && listLowerWaves(other, [release]).length > 0))
  );
  if (ctx.action === "pause") {
    const names = listNames(successors);
    if (!names) return;
    return ctx.warn(
      `while release "${name}" is paused, these Releases start no new rollout, because they depend on it or are in a later cluster wave: ${names}`,
    );
  }
  const names = listNames(
    successors.filter(({ status }) =>
      ["WaitingForDependency", "WaitingForClusterWave"].includes(
        findCondition(status?.conditions, "Applied")?.reason ?? "",
      )
    ),
  );
  if (names) ctx.warn(`${NOTE}these Releases wait for release "${name}", and can roll out once it is ready: ${names}`);
}

/**
 * Previews the holds that keep an action from taking effect on a Release's cluster, such as a pause, and finds the
 * other Releases that wait for this Release.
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
 * Reads the Release's Cluster. Returns undefined if there is none or the user may not read it, which is usual for a
 * Cluster that another namespace has granted.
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

/** Returns a warning if the Release stores the request but applies nothing now, for example while it is paused. */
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
  // A Release that was restored from a backup applies nothing while its first rollout is blocked, because it has no
  // earlier Render to keep applying.
  if (!state || (state.checked && (reason === "Progressing" || reason === "Applied"))) return undefined;
  return describe(
    "was restored from a backup",
    `its first rollout can run. "convoy status ${name}${flag}" shows what it waits for`,
  );
}

/**
 * Returns the holds that would delay the rollout of the Render in `row`, using the controller's own gates.
 * @param isFromSource false for a pinned Render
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
  // Dependencies and cluster waves delay only the start of a rollout. Reading those other Releases is expensive, so do
  // it only if a rollout may be about to start.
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

/** Warns about the Releases that wait for this one. Pausing it holds their rollouts, and unpausing it frees them. */
export async function warnAboutSuccessors(ctx: PreviewContext, release: Release): Promise<void> {
  const { namespace = "", name } = release.metadata;
  if (isPassive(release)) return;
  // A command may pause thousands of Releases, so only a dry run searches other clusters for dependents.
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

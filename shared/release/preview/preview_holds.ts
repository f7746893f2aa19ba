/** Asks the controller's gates what a rollout or an uninstall would wait for. @module */
import { type Mode, readFreeze, type Revisions, selectMode } from "../../api/state/mod.ts";
import type { GateContext, Uses } from "../context.ts";
import { Blocked } from "../common/mod.ts";
import { type PendingRollout, planApply } from "../desired/mod.ts";
import { DELETION_GATES, evaluateGates, RETIREMENT_GATES, ROLLOUT_GATES } from "../gates/gates.ts";
import { clusterKey, isHubOnly, isOrphaned, type Release, SYNC_REQUESTED_AT } from "../../api/mod.ts";
import { OBSERVING_HOLD } from "../../api/plan/mod.ts";
import { bindFreeze } from "../gates/freeze.ts";
import { bindApproval } from "../gates/manual_sync.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { KubeClient } from "../../kube/client/mod.ts";
import { NO_ARTIFACTS, type Surroundings } from "../peers/stored_peers.ts";

export type HoldContext = Omit<GateContext, "status">;

/**
 * Returns the context in which a preview checks what would keep the Release from rolling out. The context provides no
 * source files and no inventory (the Release's list of its objects).
 * @param wallTime the current time, in ms since the epoch
 */
export function createHoldContext(
  client: KubeClient,
  release: Release,
  wallTime: number,
  surroundings: Surroundings,
): HoldContext {
  const { signal } = new AbortController();
  return { client, release, wallTime, inventory: () => undefined, artifacts: NO_ARTIFACTS, signal, ...surroundings };
}

const PASSIVE_HOLDS: Readonly<Record<Exclude<Mode, "Manage">, Blocked>> = {
  Observe: new Blocked("ObserveOnly", OBSERVING_HOLD),
  Retire: new Blocked("Retired", "The Release is retired"),
  Delete: new Blocked("Deleting", "The Release is being deleted"),
};

/** @param fetched what a new sync request or freeze override would cover */
export async function listRolloutHolds(
  base: HoldContext,
  { rendered, objects }: Pick<PendingRollout, "rendered" | "objects">,
  fetched?: Revisions,
): Promise<Blocked[]> {
  const mode = selectMode(base.release);
  if (mode !== "Manage") return [PASSIVE_HOLDS[mode]];
  const ctx = bindRequests(base, fetched);
  const plan = planApply(ctx, rendered.renderRef, undefined);
  const rollout = { rendered, objects, plan, isFallback: rendered.isFallback === true, cluster: { change: undefined } };
  return [...await Array.fromAsync(evaluateGates(ctx, ROLLOUT_GATES, rollout)), ...readRestoreHold(ctx.release)];
}

export async function listUninstallHolds(base: HoldContext, mode: "Retire" | "Delete"): Promise<Blocked[]> {
  if (mode === "Delete" && isOrphaned(base.release)) return [];
  const gates = mode === "Delete" ? DELETION_GATES : RETIREMENT_GATES;
  return await Array.fromAsync(evaluateGates(bindRequests(base, undefined), gates, undefined));
}

/** Returns the context with the status that the controller has once it has seen the Release's requests. */
function bindRequests(ctx: HoldContext, fetched: Revisions | undefined): GateContext & Uses<"syncRequest"> {
  const { release, clusters, wallTime } = ctx;
  const inputs = { ...ctx, syncRequest: release.metadata.annotations?.[SYNC_REQUESTED_AT] };
  const findSource = (): Revisions | Blocked => fetched ?? new Blocked("SourceFailed", "Nothing was fetched");
  // A user may be unable to read a Cluster that another namespace has granted.
  const cluster = isHubOnly(release) ? undefined : clusters.get(clusterKey(release));
  const freeze = bindFreeze(inputs, cluster ? readFreeze(cluster, wallTime) : release.status?.freeze, findSource);
  const status = { ...release.status, freeze };
  return {
    ...inputs,
    release: { ...release, status },
    status: bindApproval({ ...inputs, status }, findSource) ?? status,
  };
}

/** The check after a restore compares Secret values with the cluster, so only the controller runs it. */
function readRestoreHold({ status }: Release): Blocked[] {
  const applied = findCondition(status?.conditions, "Applied");
  return applied?.reason === "RestoreBlocked" ? [new Blocked(applied.reason, applied.message)] : [];
}

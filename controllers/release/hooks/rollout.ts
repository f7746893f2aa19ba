/** Selects, tracks and cleans up the hooks of a rollout. @module */
import {
  activeRender,
  appliedRender,
  durationMs,
  type HookRecord,
  type ReleaseInventory,
} from "../../../shared/api/mod.ts";
import { type HookPhase, runsToCompletion } from "../../../shared/render/pipeline/mod.ts";
import { getDefaultHookTimeout, rolloutPhases, selectHooks } from "../../../shared/release/diff/mod.ts";
import { entryId, formatObjectRef, hookId, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import {
  Blocked,
  earliestRequeue,
  isDeletedOrRetired,
  isHealthUnreachable,
  isRolloutSucceeded,
  POLL_MS,
  rolloutStatus,
} from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import { type ApplyItem, findLegacySyncHooks } from "../../../shared/release/desired/mod.ts";
import { applyDeletePolicies, pruneRemovedHooks } from "./cleanup.ts";
import { type HookContext, type HookDeps, hookStates } from "./context.ts";
import { formatHooks, type HookState, nextHookStep } from "./plan.ts";
import { finishTime, getHookTimeouts } from "./state.ts";
import { checkOwnership, formatOwner } from "../../../shared/cluster/apply/mod.ts";
import { isContainerKind } from "../../../shared/cluster/deletion/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findReadable, hasStartedHook } from "../../../shared/release/changes/delete_hooks.ts";
import { isRejection } from "../../../shared/release/changes/takeover.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { mayHaveOwner } from "../apply/watched.ts";

export interface RolloutHooks {
  all: HookState[];
  requeueAfter: number | undefined;
  /** Whether a hook may still have to run or be cleaned up. */
  hasWork: boolean;
}

export function rolloutHookContext(
  ctx: HookDeps & Uses<"status" | "now" | "rendered" | "objects" | "healthOutage">,
): HookContext {
  const { release, status, now, objects, rendered: { renderRef, mask } } = ctx;
  const { spec } = release;
  const last = status.history?.at(-1);
  const startedAt = Date.parse(activeRender(status)?.time ?? "") || 0;
  const legacy = findLegacySyncHooks(ctx, renderRef, objects);
  const hooks = selectHooks(objects, activePhases(ctx), { ...last, action: last?.action ?? "Upgrade" })
    .filter((hook) => !legacy.includes(hook.object))
    .map((hook) => {
      const timeout = spec.waves?.find(({ wave }) => wave === hook.sync?.wave)?.timeout;
      return timeout ? { timeout: durationMs(timeout), ...hook } : hook;
    });
  const attemptedAt = Math.max(startedAt, Date.parse(last?.attemptStartedAt ?? last?.startedAt ?? "") || 0);
  // After an outage, the controller can reconnect before the health loop, whose last result is then out of date.
  const isUnobserved = rolloutStatus(status) === "False"
    ? isHealthUnreachable(status) && last?.result === "TimedOut"
    : isHealthUnreachable(status) || ctx.healthOutage !== undefined;
  return {
    ...ctx,
    hooks,
    mask,
    operation: { renderRef, startedAt, attemptedAt, now, ...getHookTimeouts(release), isUnobserved },
  };
}

function activePhases({ release, status }: Uses<"release" | "status">): HookPhase[] {
  return isRolloutSucceeded(status) || activeRender(status)?.hooksCompleted ? [] : rolloutPhases(release);
}

/**
 * Cleans up finished hooks and returns the state of all hooks.
 *
 * @param isHealthy whether all regular objects are applied and healthy
 */
export async function checkHooks(ctx: HookContext & Uses<"objects">, isHealthy: boolean): Promise<RolloutHooks> {
  const isPruning = await pruneRemovedHooks(ctx, ctx.objects);
  // Read the states before the cleanup. A hook that finishes in between must not count as finished yet, or the rollout
  // would succeed without cleaning it up.
  const all = hookStates(ctx);
  await applyDeletePolicies(ctx, isHealthy);
  return {
    all,
    hasWork: isPruning ||
      all.some(({ phase, state }) => phase === "OnFailure" || phase === "Sync" || state !== "succeeded"),
    requeueAfter: earliestRequeue(...all.map((hook) => hook.requeueAfter)),
  };
}

/**
 * Returns when the last hook that delayed the rollout's objects ended, in ms, or `now` while one is running. The
 * rollout's timeout counts from that time, because each hook has a timeout of its own.
 */
export function getHooksEndTime(
  inventory: ReleaseInventory | undefined,
  { release, status, now, wallTime }: Uses<"release" | "status" | "now" | "wallTime">,
): number {
  const renderRef = activeRender(status)?.renderRef;
  const phases = ["PreApply", "Sync", ...(release.spec.postHooks === "AfterApply" ? ["PostApply"] : [])];
  const getEndTime = (record: HookRecord): number => {
    const startedAt = Date.parse(record.startedAt!);
    const { timeoutSeconds } = record;
    if (!runsToCompletion(record)) return startedAt;
    const timeout = timeoutSeconds ? timeoutSeconds * 1000 : getDefaultHookTimeout(release);
    const finishedAt = finishTime(record);
    if (finishedAt === undefined) return Math.min(now, startedAt + timeout);
    // The health loop records the end by the wall clock, so convert it to the clock of `now`. An end in the future was
    // recorded before the wall clock was set back, and needs no conversion.
    return Math.min(now, finishedAt > wallTime ? finishedAt : finishedAt + now - wallTime);
  };
  const started = recordedHooks(inventory).filter((r) => r.renderRef === renderRef && r.startedAt);
  return Math.max(0, ...started.filter((record) => phases.includes(record.phase)).map(getEndTime));
}

/** Runs the OnFailure hooks. If one of them fails, that is only reported as an event. */
export async function runFailureHooks(
  ctx: HookContext,
  start: (hooks: readonly HookState[]) => Promise<void>,
): Promise<void> {
  const next = nextHookStep("OnFailure", hookStates(ctx));
  if (next?.do === "hooks") {
    await start(next.start);
    return await runFailureHooks(ctx, start);
  }
  for (const hook of next?.do === "fail" ? next.hooks : []) {
    if (!ctx.hookCache.isFirstReport(`${hookId(hook)} ${ctx.operation.attemptedAt}`)) continue;
    ctx.events.event(ctx.release, "Warning", "HookFailed", formatHooks([hook]));
  }
}

/**
 * Blocks a first rollout or a move while the objects belong to another Release. Its hooks would otherwise run against that
 * Release's application before the apply finds the conflict.
 */
export async function checkOwnershipBeforeHooks(
  ctx: HookContext & Uses<"status" | "peers">,
  items: readonly ApplyItem[],
): Promise<Blocked | undefined> {
  const { release, status, hooks, peers } = ctx;
  const isFirst = status.renderRef === undefined && !hasStartedHook(ctx);
  const applied = appliedRender(status)?.inputs?.release;
  const isMoving = applied !== undefined && applied !== activeRender(status)?.inputs?.release;
  if (!(isFirst || isMoving) || !hooks.some(({ phase }) => phase === "PreApply" || phase === "Sync")) return;
  const others = peers.list(release, true);
  const listed = new Set(others.flatMap((peer) => peer.entries().map(entryId)));
  // Check the objects that are in another Release's inventory. In a first rollout, also check every object that may
  // have an owner label. Its owner may be a deleted Release, which has no inventory.
  const candidates = items.filter((item) =>
    !isContainerKind(item.object) && (listed.has(item.id) || (isFirst && mayHaveOwner(ctx.target, item)))
  );
  const objects = await mapLimit(candidates, (item) =>
    findReadable(ctx, item).catch((error) => {
      if (listed.has(item.id) || !isRejection(error)) throw error;
    }));
  for (const [index, item] of candidates.entries()) {
    const found = objects[index];
    if (!found || checkOwnership(found.live, release) !== "other") continue;
    const owner = formatOwner(found.live);
    const message = `${
      formatObjectRef(item)
    } belongs to Release ${owner}; no hook runs until that Release hands it over`;
    return others.some((peer) => keyOf(peer.release) === owner && isDeletedOrRetired(peer.release))
      ? new Blocked("Progressing", message, 1000)
      : new Blocked("OwnershipConflict", message, POLL_MS);
  }
}

/** Combines apply results and health into the result of a rollout. @module */
import {
  hasPruneRequest,
  type InventoryEntry,
  PRUNE_REQUESTS,
  type ReleaseInventory,
  type ReleaseStatus,
} from "../../../shared/api/mod.ts";
import {
  entryId,
  type EntryKey,
  entryKey,
  formatObjectRef,
  managedEntries,
} from "../../../shared/status/inventory/mod.ts";
import {
  earliestRequeue,
  isHealthyOrSuspended,
  isRolloutSucceeded,
  rolloutStatus,
} from "../../../shared/release/common/mod.ts";
import { type AppliedReason, appliedStatus, MAX_UNAPPLIED } from "../../../shared/api/state/mod.ts";
import { isRejected, type Rejection } from "../apply/apply.ts";
import type { Uses } from "../context.ts";
import { getHooksEndTime } from "../hooks/rollout.ts";
import { findRolloutBystanders } from "./bystanders.ts";
import {
  addHealthStates,
  computeWaves,
  evaluateRollout,
  findWaveDeadline,
  type RolloutEntry,
  type RolloutInput,
  rolloutStart,
  type RolloutVerdict,
  type Wave,
} from "./evaluate.ts";
import { getRolloutTimeout } from "./timeout.ts";
import { discountRepair, findUnusableHealth } from "./usable_health.ts";
import { formatList } from "../../../shared/base/format/mod.ts";

/** Limits the size of `status.keptFields`. */
const MAX_KEPT_OBJECTS = 20;

export interface RolloutResult {
  applied: { reason: AppliedReason; message: string };
  entries: readonly RolloutEntry[];
  waves: Wave[];
  verdict: RolloutVerdict;
  /** Set once the target has accepted every object. */
  completed: { renderRef: string; source: ReleaseStatus["source"] } | undefined;
  /** The new `status.corrections`, or undefined to keep them. */
  corrections?: ReleaseStatus["corrections"];
  unapplied?: ReleaseStatus["unapplied"];
  /** The new `status.unpruned`. */
  unpruned?: string | undefined;
  keptFields?: ReleaseStatus["keptFields"];
  deferredPrune?: string | undefined;
  heldBy?: string[] | undefined;
  isPruning?: boolean | undefined;
  unconfirmedSets?: ReleaseStatus["unconfirmedSets"];
  /** The IDs of the objects that the target has refused. */
  rejected?: string[];
  rejections?: Rejection[] | undefined;
  requeueAfter: number | undefined;
  /** Whether a hook that precedes workloads has not succeeded. */
  hooksPending?: boolean;
  /** Whether OnFailure hooks are still running, which a retry or a rollback must not cut short. */
  awaitsFailureHooks?: boolean;
  /** Why the health in `entries` is stale, if it is. */
  healthOutage?: string | undefined;
}

/** Joins objects with their apply results, and with their health where it is up to date. */
export function rolloutEntries(
  ctx: Uses<"status" | "applyCache" | "healthOutage">,
  items: readonly (EntryKey & { id: string; wave: number })[],
  inventory: ReleaseInventory | undefined,
  renderRef: string,
): RolloutEntry[] {
  const { status, applyCache: { results } } = ctx;
  const recorded = inventory?.inventory ?? [];
  const unusable = findUnusableHealth(ctx, recorded, renderRef);
  const degraded = new Set(status.degradedBeforeRollout);
  const entries = items.map((item) => {
    const result = results.get(item.id);
    const applied = result?.state === "accepted";
    const degradedBeforeRollout = degraded.has(item.id) && !(applied && result.modified);
    return { ...entryKey(item), wave: item.wave, applied, degradedBeforeRollout };
  });
  // The health loop assesses an unchanged object before its wave is applied. Ignore that result until then, so that the
  // object cannot fail the rollout ahead of its wave.
  const isUsable = (entry: InventoryEntry): boolean =>
    !unusable.has(entryId(entry)) && (!entry.unchanged || ctx.applyCache.isAccepted(entryId(entry)));
  return addHealthStates(entries, recorded.filter(isUsable).map((entry) => discountRepair(ctx, entry)), renderRef);
}

interface Observations extends Omit<RolloutResult, "waves" | "verdict">, Pick<RolloutInput, "hooks" | "pruning"> {
  /** Whether all failures are server errors, which do not fail the rollout yet. */
  isTransient?: boolean;
}

/** Computes `status.waves` and the value of `RolloutSucceeded` from the observations of a reconcile. */
export function toRolloutResult(
  ctx: Uses<
    "release" | "status" | "now" | "inventory" | "applyCache" | "wallTime" | "healthOutage" | "healthRecoveredAt"
  >,
  { hooks, pruning, isTransient, ...result }: Observations,
): RolloutResult {
  const { release: { spec }, status, now, applyCache: { results } } = ctx;
  const isRunning = rolloutStatus(status) === "Unknown";
  if (isTransient && isRunning) result.applied = { reason: "Progressing", message: result.applied.message };
  const { applied, entries } = result;
  const hasStarted = (wave: number) => entries.some((entry) => entry.wave === wave && results.has(entryId(entry)));
  const waves = computeWaves(entries, status.waves ?? [], now, hasStarted);
  for (const wave of result.completed ? [] : waves) {
    const unapplied = entries.filter((entry) => entry.wave === wave.wave && !entry.applied).map(entryId);
    if (unapplied.some((id) => isRejected(results.get(id)))) wave.unapplied = unapplied.slice(0, MAX_UNAPPLIED);
  }
  // Timeouts start again after an outage of the health loop, and after a child's promotion, which has its own timeouts.
  const promotedAt = managedEntries(ctx.inventory()).filter(({ stale }) => !stale).reduce(
    (latest, entry) => Math.max(latest, entry.isPromoting ? now : Date.parse(entry.promotedAt ?? "") || 0),
    0,
  );
  const recoveredAt = isRunning ? Math.max(ctx.healthRecoveredAt, promotedAt) : 0;
  const notBefore = Math.max(getHooksEndTime(ctx.inventory(), ctx), recoveredAt);
  const isBystander = findRolloutBystanders(ctx);
  // Until all is applied, a lower wave can be what the rollout waits for.
  const isIgnored = (entry: RolloutEntry): boolean =>
    result.completed !== undefined && !hooks && !isHealthyOrSuspended(entry.state) && entry.state !== undefined &&
    isBystander(entry);
  const startedAt = Math.max(rolloutStart(status) ?? now, notBefore);
  const verdict = evaluateRollout({
    entries: entries.filter((entry) => !isIgnored(entry)),
    applied: { status: judgeApply(result), message: applied.message },
    succeeded: isRolloutSucceeded(status),
    startedAt,
    timeout: getRolloutTimeout(ctx, waves, startedAt),
    waveDeadline: findWaveDeadline(waves, spec.waves, now, notBefore),
    hooks,
    pruning,
    healthOutage: isRunning ? ctx.healthOutage : undefined,
    now,
  });
  // A user has confirmed deletions that were held back. The rollout has already succeeded, which is final, so
  // only Applied can report that they are in progress.
  const isDeleting = pruning?.pending.length && isRolloutSucceeded(status) &&
    PRUNE_REQUESTS.some((one) => hasPruneRequest(ctx.release, status, one));
  if (isDeleting && applied.reason === "Applied") result.applied = { reason: "Progressing", message: applied.message };
  const requeueAfter = earliestRequeue(result.requeueAfter, verdict.requeueAfter);
  const unpruned = pruning?.held.length ? formatList(pruning.held) : undefined;
  const keptFields = collectKeptFields(ctx, entries);
  return { ...result, unpruned, keptFields, waves, verdict, requeueAfter, healthOutage: ctx.healthOutage };
}

/**
 * Returns `status.keptFields`, which lists the fields that keep their live value because the cluster cannot change them
 * back, such as the size of an expanded volume. An object that this reconcile has not applied keeps its previous entry.
 */
function collectKeptFields(
  { status, applyCache: { results } }: Uses<"status" | "applyCache">,
  entries: readonly RolloutEntry[],
): ReleaseStatus["keptFields"] {
  const kept = entries.flatMap((entry) => {
    const result = results.get(entryId(entry));
    const fields = (result?.state === "accepted" ? result.kept : undefined) ??
      status.keptFields?.find(({ object }) => object === formatObjectRef(entry))?.fields;
    return fields?.length ? { object: formatObjectRef(entry), fields: [...fields] } : [];
  });
  return kept.length > 0 ? kept.slice(0, MAX_KEPT_OBJECTS) : undefined;
}

/** A wait for a confirmation does not fail the rollout before its timeout. */
function judgeApply({ applied, unapplied, rejected }: Observations): RolloutInput["applied"]["status"] {
  if (applied.reason !== "PruneBlocked") return appliedStatus(applied.reason);
  if (!unapplied) return "True";
  return rejected?.length ? "False" : "Unknown";
}

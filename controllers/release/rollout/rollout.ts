/** One reconcile of a rollout: write the inventory, apply, prune, evaluate. @module */
import {
  entryId,
  entryKey,
  formatObjectRef,
  managedEntries,
  membershipWriter,
} from "../../../shared/status/inventory/mod.ts";
import { type ApplySummary, isRejected, summarizeApply } from "../apply/apply.ts";
import { checkMovingAutoscalers } from "../apply/autoscalers.ts";
import { correctDrift } from "../apply/correct.ts";
import { installCrds } from "../apply/crds.ts";
import { createNamespace } from "../apply/namespace.ts";
import { listCorrectable, selectObjects } from "../apply/select.ts";
import { selectUnchanged } from "../apply/unchanged.ts";
import { listUnapplied, toResults } from "../apply/withheld.ts";
import { GROUP } from "../../../shared/api/mod.ts";
import type { Withheld } from "../../../shared/release/gates/withheld.ts";
import { awaitsDependency } from "../caches/apply_cache.ts";
import { correctsDrift } from "../caches/drift_cache.ts";
import { type Blocked, earliestRequeue, POLL_MS, requeueDelay } from "../../../shared/release/common/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import type { RolloutContext, Uses } from "../context.ts";
import type { ApplyItem, DesiredState } from "../../../shared/release/desired/mod.ts";
import { checkOwnershipBeforeHooks, rolloutHookContext, runFailureHooks } from "../hooks/rollout.ts";
import { hookStates } from "../hooks/context.ts";
import { formatHooks, type HookState, nextHookStep } from "../hooks/plan.ts";
import type { HooksVerdict } from "./evaluate.ts";
import { executePlan, type Execution, startHooksInNamespaces } from "./execute.ts";
import { planInventory, type Step } from "./plan.ts";
import { rolloutEntries, type RolloutResult, toRolloutResult } from "./result.ts";
import type { PruneResult } from "../caches/prune_cache.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { dropEntries, handOver, type HandoverContext } from "../prune/handover.ts";
import type { StaleObjects } from "../prune/types.ts";
import { loadOrRecoverEntries } from "../prune/remove_all.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import { findUnchangedManifests } from "../../../shared/release/changes/unchanged_manifests.ts";
import { nameRender } from "../../../shared/api/state/mod.ts";

/** Server errors fail the rollout after this many attempts in a row, which takes about a minute. */
const MAX_TRANSIENT_ATTEMPTS = 4;
/** A first rollout of up to this many objects, without hooks, skips the status write before the apply. */
const MAX_QUICK_OBJECTS = 20;

/** Advances the rollout until it has to wait. */
export async function reconcileRollout(
  ctx: RolloutContext,
  desired: DesiredState,
  withheld: Withheld,
): Promise<RolloutResult | Blocked> {
  const { release, status, now, applyCache: cache, rendered: { renderRef } } = ctx;
  const revision = nameRender(ctx, ctx.rendered);
  const { items, objects, plan, inputs, source } = desired;
  const isRetryDue = selectObjects(ctx, desired);
  for (const [id, { state }] of cache.results) if (state === "withheld") cache.results.delete(id);
  const allowed = items.filter(({ id }) => !withheld.objects.has(id));
  await selectUnchanged(ctx, desired);
  const stale = await writeInventory(ctx, items, withheld);
  const isQuick = status.renders?.length === 1 && items.length <= MAX_QUICK_OBJECTS && items.length === objects.length;
  // A chart always needs the checkpoint, which records its Render in the status. After a crash without it, the chart
  // would be rendered again, and could generate other values than those already applied, such as a new password.
  const isChart = ctx.rendered.digests !== undefined;
  if (plan.rollout && (isChart || !isQuick)) {
    await ctx.checkpoint(`Applying ${formatCount(objects.length, "object")} of ${revision}`);
  }
  const undecided = cache.results.size < items.length ? await checkMovingAutoscalers(ctx, stale.entries) : undefined;
  if (undecided) return undecided;
  const corrects = plan.scope === "Drifted" && correctsDrift(release);
  const blocked = !corrects && cache.results.size < items.length ? await createNamespace(ctx) : undefined;
  if (blocked) return blocked;
  const missingCrds = plan.scope !== "Drifted" && cache.results.size === 0 ? await installCrds(ctx) : undefined;
  if (missingCrds) return missingCrds;
  const withHooks = { ...ctx, ...rolloutHookContext(ctx) };
  const conflict = await checkOwnershipBeforeHooks(withHooks, allowed);
  if (conflict) return conflict;
  for (const [id, result] of toResults(withheld)) cache.results.set(id, result);

  const countAccepted = () => items.filter((item) => cache.isAccepted(item.id)).length;
  const acceptedBefore = countAccepted();
  // Drift is corrected before the planner runs. The planner stops at a wave with a rejected object, which would keep
  // the objects of later waves from being corrected.
  const correctable = listCorrectable(ctx, desired);
  const correction = corrects || correctable.length > 0 ? await correctDrift(ctx, correctable) : undefined;
  const execution = await executePlan(withHooks, items, stale, withheld);
  const { next, hooks, pruned } = execution;
  const summary = summarizeApply(allowed, cache.results, revision, describeWait(next));
  const isComplete = summary.complete && withheld.objects.size === 0;
  cache.hasYielded = next.do === "apply";
  if (isComplete) cache.dryRuns.clear();

  const hasFailures = cache.results.size > countAccepted();
  if (hasFailures && isRetryDue) {
    const attempts = countAccepted() > acceptedBefore ? 0 : cache.retry.attempts + 1;
    // No watch reports that a missing namespace or kind has appeared, so objects that wait for one are retried more
    // often than rejected objects.
    const delay = summary.onlyWaiting
      ? requeueDelay(attempts, POLL_MS)
      : requeueDelay(attempts + 4, corrects || cache.results.values().some(awaitsDependency) ? POLL_MS : 300_000);
    cache.retry = { attempts, dueAt: now + delay };
  }
  const requeueAfter = earliestRequeue(
    execution.requeueAfter,
    correction?.blocked?.requeueAfter,
    withheld.unconfirmed?.requeueAfter,
    hasFailures ? cache.retry.dueAt - now : undefined,
  );
  const isSettled = isComplete && requeueAfter === undefined && next.do === "nothing" && !hooks.hasWork;
  cache.settled = isSettled ? { inputs, renderRef } : undefined;

  const pruning = pruned ?? { pending: stale.entries.map(formatObjectRef), held: [] };
  const corrections = correction?.corrections ?? status.corrections;
  const untilDue = ctx.driftCache.untilDue({ release, status: { corrections }, now }, managedEntries(ctx.inventory()));
  // No commit counts as harmless while objects await pruning: they may be children, or move to another Release.
  const { reads: _, ...withoutReads } = source;
  const isPruned = pruning.pending.length + pruning.held.length === 0;
  const isTransient = summary.onlyTransient === true && cache.retry.attempts < MAX_TRANSIENT_ATTEMPTS;
  const rejected = items.map(({ id }) => id).filter((id) => {
    const reason = withheld.objects.get(id)?.reason;
    return reason ? reason === "NotGranted" : !summary.onlyTransient && isRejected(cache.results.get(id));
  });
  const result = toRolloutResult(ctx, {
    applied: correction?.blocked ?? addWithheld(describeApplied(summary, execution, pruning), summary, withheld),
    unapplied: release.spec.hub && listUnapplied(items, cache.results, isTransient),
    corrections,
    entries: rolloutEntries(ctx, items, execution.inventory, renderRef),
    completed: isComplete ? { renderRef, source: isPruned ? source : withoutReads } : undefined,
    hooks: evaluateHooks(next, hooks.all),
    pruning,
    // It lasts until the objects are gone, also while pruning is not due.
    deferredPrune: pruned?.deferred ?? (pruning.pending.length > 0 ? status.deferredPrune : undefined),
    heldBy: pruned?.heldBy ?? (pruning.pending.length > 0 ? status.heldBy : undefined),
    unconfirmedSets: pruned?.unconfirmedSets,
    isPruning: pruning.held.length > 0 && (pruning.pending.length > 0 || pruned?.endsByItself) || undefined,
    rejected,
    rejections: summary.rejections,
    isTransient: isTransient && withheld.objects.size === 0,
    requeueAfter: isSettled ? untilDue : earliestRequeue(requeueAfter ?? POLL_MS, correction && untilDue),
  });
  result.hooksPending = hooks.all.some(({ phase, state }) =>
    ["PreApply", "Sync"].includes(phase) && state !== "succeeded"
  );
  if (result.verdict.status === "False") {
    await runFailureHooks(withHooks, (batch) => startHooksInNamespaces(withHooks, items, batch));
    result.awaitsFailureHooks = nextHookStep("OnFailure", hookStates(withHooks))?.do === "wait";
  }
  return result;
}

function describeApplied(
  summary: ApplySummary,
  { next, hooks }: Execution,
  { blocked, pending, held }: Pick<PruneResult, "blocked" | "pending" | "held">,
): RolloutResult["applied"] {
  if (next.do === "fail" && next.phase !== "PostApply" && next.phase !== "Test") {
    return { reason: "HookFailed", message: formatHooks(next.hooks) };
  }
  // Sync hooks are part of the apply, so higher cluster waves wait for them.
  const isSyncPending = hooks.all.some((hook) => hook.sync && hook.state !== "succeeded");
  if (summary.complete && isSyncPending) {
    return { reason: "Progressing", message: `${summary.message}; ${describeWait(next)}` };
  }
  if (blocked) return blocked;
  if (!summary.complete || pending.length + held.length === 0) return summary;
  // Do not say "to be deleted" while the rollout waits for hooks or objects. The prune step checks for volumes and
  // objects in use, so it may still keep some of the removed objects.
  const label = next.do === "wait" ? "removed from the Render" : "to be deleted";
  const message = [
    summary.message,
    ...pending.length > 0 ? [`${label}: ${formatList(pending)}`] : [],
    ...held.length > 0 ? [`not deleted: ${formatList(held)}`] : [],
  ].join("; ");
  return { reason: summary.reason, message };
}

/** A wait for a confirmation comes first, because a user can confirm only what `Applied` reports. */
function addWithheld(
  applied: RolloutResult["applied"],
  summary: ApplySummary,
  { unconfirmed, refused }: Withheld,
): RolloutResult["applied"] {
  if (!unconfirmed && !refused) return applied;
  const limit = unconfirmed ?? (applied.reason === "PruneBlocked" ? applied : undefined);
  const failure = applied.reason === "HookFailed" ? applied : summary.complete ? undefined : summary;
  const parts = [limit, refused, failure].filter((part) => part !== undefined);
  return { reason: parts[0]!.reason, message: parts.map(({ message }) => message).join(". ") };
}

/** Explains why the remaining objects have not been sent. */
function describeWait(next: Step): string | undefined {
  if (next.do === "apply") return "the remaining objects are being applied";
  if (next.do !== "wait" || next.for === "objects") return undefined;
  if (next.for === "hooks") return `waiting for ${formatHooks(next.hooks)}`;
  const causes = next.objects.flatMap((object) => object.cause ? `${formatObjectRef(object)}: ${object.cause}` : []);
  return `the steps after wave ${next.wave} wait for ${formatList(next.objects.map(formatObjectRef))} to be healthy` +
    (causes.length > 0 ? ` (${formatList(causes)})` : "");
}

/** Returns what the hooks contribute to `RolloutSucceeded`, given the step at which the reconcile stopped. */
function evaluateHooks(next: Step, all: readonly HookState[]): HooksVerdict | undefined {
  if (next.do === "fail") return { failed: formatHooks(next.hooks) };
  if (next.do !== "wait") return undefined;
  if (next.for === "hooks") return { pending: `Waiting for ${formatHooks(next.hooks)}` };
  const pending = all.filter((hook) => hook.phase !== "OnFailure" && hook.state !== "succeeded");
  if (pending.length === 0) return undefined;
  // `spec.postHooks` does not affect tests, so the hint below would mislead.
  if (pending.every(({ phase }) => phase === "Test")) {
    const objects = formatList(next.objects.map(formatObjectRef));
    return { upcoming: `Waiting for the new Pods of ${objects} before ${formatHooks(pending)}` };
  }
  const hint = `Not run until all objects are healthy: ${formatHooks(pending)}. ` +
    "If the objects need a hook to become healthy, set spec.postHooks: AfterApply";
  return { upcoming: `Waiting for ${formatHooks(pending)}`, hint };
}

/**
 * Writes the inventory ahead of the apply, so that a crash leaves no untracked objects.
 * Records the Render's objects and the stale ones, and hands over stale objects that another Release claims.
 */
async function writeInventory(
  ctx: HandoverContext & Uses<"status" | "rendered" | "objects" | "client" | "writer" | "inventory">,
  all: readonly ApplyItem[],
  withheld: Withheld,
): Promise<StaleObjects> {
  const { release, rendered: { digest, revision, renderRef, isFallback } } = ctx;
  const known = await loadOrRecoverEntries(ctx);
  // An entry would let the observer read a refused object, and other Releases hand it over.
  const listed = new Set(known.map(entryId));
  const isOmitted = ({ id }: ApplyItem): boolean =>
    withheld.objects.get(id)?.reason === "NotGranted" && !listed.has(id);
  const items = all.filter((item) => !isOmitted(item));
  const unchanged = await findUnchangedManifests(ctx, items, known);
  const { entries, stale } = planInventory(renderRef, items, known);
  const marked = entries.map((entry) => ({
    ...entry,
    unchanged: entry.unchanged || unchanged.has(entryId(entry)),
    stale: entry.renderRef !== renderRef,
  }));
  await membershipWriter.run({ writer: ctx.writer, release, inventory: ctx.inventory(), entries: marked });
  // Peers would take a missing entry as proof that their object has not moved here, and delete it.
  const hidesClaim = all.some((item) => isOmitted(item) && item.group !== GROUP);
  if (digest !== undefined && !isFallback && !hidesClaim) {
    ctx.peers.recordRender(keyOf(release), { generation: release.metadata.generation, digest, revision, renderRef });
  }
  if (stale.length === 0) return { entries: [], handoverErrors: new Map() };
  const { ids, handoverErrors } = await handOver(ctx, stale);
  // An object that has become a hook leaves the inventory but is not pruned.
  const find = createManifestFinder(ctx.objects, release, { hooks: true });
  const dropped = ids.union(new Set(stale.filter((entry) => find(entryKey(entry))).map(entryId)));
  await dropEntries(ctx, dropped);
  return { entries: stale.filter((entry) => !dropped.has(entryId(entry))), handoverErrors };
}

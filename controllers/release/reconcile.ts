/** The steps of one reconcile of a Release, in order. @module */
import { getRestoreState } from "../../shared/api/mod.ts";
import { msUntilExpiry } from "../../shared/cluster/apply/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import type { Action } from "../../shared/kube/controller/mod.ts";
import { membershipWriter } from "../../shared/status/inventory/mod.ts";
import { RELIST_POLL_MS } from "../common/mod.ts";
import { CacheStore } from "./caches/cache_store.ts";
import { Blocked, catchTargetErrors } from "./common/blocked.ts";
import { earliestRequeue } from "./common/requeue.ts";
import type { ReconcileContext, ReconcilerDeps } from "./context.ts";
import { deferSync } from "./desired/defer_sync.ts";
import { resolveDesired } from "./desired/select_render.ts";
import { ensureFinalizer, finalize } from "./modes/delete.ts";
import { reconcileApproval, recordApproval, spendApproval } from "./status/approval.ts";
import { maskRolloutResult, recordHold } from "./status/rollout_condition.ts";
import { blockWhileObserving, reconcileObservation } from "./modes/observe.ts";
import { evaluateAction, reconcileAction } from "./lifecycle/action.ts";
import { retire } from "./modes/retire.ts";
import { reconcileNextRender } from "./next_render.ts";
import { checkPreconditions } from "./preconditions.ts";
import { checkUninstallingEdits } from "./prune/fleet_limit.ts";
import {
  awaitsInformers,
  awaitSource,
  checkDeletion,
  checkRetirement,
  checkRollout,
  finishCatchUp,
  isUnchecked,
  needsFullApply,
} from "./gates/restore.ts";
import { selectBlocked } from "./desired/rollback.ts";
import { deleteExpiredRenders } from "./retention.ts";
import { reconcileRollout } from "./rollout/rollout.ts";
import { evaluateSettled } from "./rollout/settled.ts";
import { withoutStaleDrift } from "./stale_results.ts";
import { StatusBuilder } from "./status/builder.ts";
import { computeStatus, type Outcome, recordCheckpoint } from "./status/compute.ts";
import { emitStatusEvents } from "./status/events.ts";
import { migrateStatus } from "./status/migrate.ts";
import { checkProgress } from "./status/progress.ts";
import { endRemediation, recordAttemptRequest, recordRemediation } from "./status/remediation.ts";
import { recordRequests } from "./status/requests.ts";
import { recordStart } from "./status/start.ts";
import { StatusThrottle } from "./status/throttle.ts";

const isAlways = (): boolean => true;

/** Reconciles Releases. Different keys may run concurrently, but each key only once at a time. */
export class ReleaseReconciler {
  readonly #caches = new CacheStore();
  readonly #throttle = new StatusThrottle();

  constructor(private readonly deps: ReconcilerDeps) {}

  /** Reconciles one Release. */
  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const before = this.deps.inventories.get(key), after = await this.#runSteps(key, signal);
    // A rollout that has yielded continues ahead of those that have not started, because its timeout is running.
    const when = after === 1 ? isAlways : checkProgress(this.deps, key, before, this.#throttle.dueAt(key));
    return after === undefined ? { await: "change", when } : { after, when };
  }

  /** Returns the requeue delay in ms, or undefined to wait for a change. */
  async #runSteps(key: string, signal: AbortSignal): Promise<number | undefined> {
    const { deps } = this, { writeCache } = deps.writer, cached = deps.releases.get(key);
    if (!cached) return this.#forget(key);
    const release = deferSync(deps, await ensureFinalizer(deps, writeCache.newest(cached), signal));
    if (awaitsInformers(deps, release) || deps.foreign?.isLoading(release)) return RELIST_POLL_MS;
    if (isUnchecked(release)) this.#caches.forget(key);
    const builder = new StatusBuilder(release, deps.clock.now()), { status, now } = builder;
    const inventory = () =>
      withoutStaleDrift(deps, release, writeCache.latest("ReleaseInventory", key, deps.inventories.get(key)));
    const ctx: ReconcileContext = { ...deps, ...this.#caches.get(release), release, status, now, signal, inventory };
    ctx.healthOutage = deps.heartbeats?.describeStale("health", release);
    migrateStatus(release, status, now);

    if (release.metadata.deletionTimestamp) {
      const blocked = await checkDeletion(ctx) ?? await finalize(ctx);
      return blocked && await this.#report(ctx, builder, { blocked });
    }
    if (deps.shard) {
      const stored = writeCache.latest("ReleaseInventory", key, deps.inventories.get(key));
      await membershipWriter.recordCluster({ writer: deps.writer, release, inventory: stored });
    }
    await recordApproval(ctx, builder);
    recordHold(builder);
    recordRequests(builder);
    recordAttemptRequest(builder);
    const result = await catchTargetErrors(release, () => converge(ctx, builder));
    const outcome = await reconcileObservation(ctx, builder, result instanceof Blocked ? { blocked: result } : result);
    await reconcileApproval(ctx, builder, outcome.blocked);
    const requeueAfter = await this.#report(ctx, builder, outcome);

    // Renders are stored and deleted last, so that a failure here cannot delay the status.
    const next = await reconcileNextRender(ctx, outcome.blocked), renders = await deleteExpiredRenders(ctx);
    if (next !== status.next || renders !== status.renders) {
      Object.assign(status, { next, renders });
      await builder.write(ctx);
    }
    if (outcome.rollout || outcome.retirement) await finishCatchUp(ctx);
    return earliestRequeue(requeueAfter, msUntilExpiry(release, now));
  }

  /** Computes and writes the status, and emits events for its changes. Returns the requeue delay. */
  async #report(ctx: ReconcileContext, builder: StatusBuilder, outcome: Outcome): Promise<number | undefined> {
    const observedSince = ctx.healthOutage ? ctx.now : ctx.heartbeats?.recoveredAt("health", ctx.release);
    const requeueAfter = earliestRequeue(
      computeStatus(builder, outcome, ctx.inventory(), observedSince),
      recordRemediation(builder, outcome, ctx.healthOutage !== undefined),
    );
    maskRolloutResult(builder);
    const delay = this.#throttle.writeDelay(keyOf(ctx.release), builder.base, builder.status, ctx.now);
    // The delay counts from the start of the reconcile, which may have taken long.
    const remaining = delay > 0 ? ctx.now + delay - ctx.clock.now() : 0;
    if (remaining > 0) return earliestRequeue(requeueAfter, remaining);
    this.#throttle.forget(keyOf(ctx.release));
    await builder.write(ctx);
    emitStatusEvents(ctx, ctx.release, builder.status);
    return requeueAfter;
  }

  #forget(key: string): undefined {
    this.#caches.forget(key);
    this.#throttle.forget(key);
    this.deps.peers.forget(key);
    this.deps.references.follow(key, []);
    this.deps.waitingForCharts.delete(key);
  }
}

/** Moves the target cluster towards the desired state. */
async function converge(ctx: ReconcileContext, builder: StatusBuilder): Promise<Outcome | Blocked> {
  const cluster = await checkPreconditions(ctx);
  if (cluster instanceof Blocked) return cluster;
  if (ctx.release.spec.observeOnly) return blockWhileObserving(ctx.release);
  const { target } = cluster;
  if (ctx.release.spec.desiredState === "Retired") {
    return await checkRetirement({ ...ctx, target }) ?? await retire({ ...ctx, target });
  }
  const unfetched = awaitSource(ctx);
  if (unfetched) return unfetched;

  const { desired, ...outcome } = await resolveDesired(ctx, cluster);
  // The fallback of a restored Release may be older than what is deployed.
  if (!desired || (outcome.blocked && getRestoreState(ctx.release))) return outcome;
  if (!outcome.blocked) {
    endRemediation(builder, "settledRef" in desired ? desired.settledRef : desired.rendered.renderRef);
  }
  if ("settledRef" in desired) {
    const rollout = evaluateSettled(ctx, desired, outcome.blocked !== undefined);
    return { ...outcome, rollout, action: evaluateAction(ctx.status, rollout) };
  }

  const outdated = await checkRollout({ ...ctx, target }, desired);
  if (outdated) return { ...outcome, blocked: outdated };
  if (needsFullApply(ctx.release, desired)) desired.plan.scope = "All";
  if (!outcome.blocked) spendApproval(builder);
  await recordStart(ctx, builder, desired, cluster);
  const checkpoint = (message: string) => {
    recordCheckpoint(builder, message);
    return builder.write(ctx);
  };
  const rolloutCtx = { ...ctx, target, rendered: desired.rendered, objects: desired.objects, checkpoint };
  const rollout = await checkUninstallingEdits(rolloutCtx, desired.items) ??
    await reconcileRollout(rolloutCtx, desired);
  if (rollout instanceof Blocked) return { ...outcome, blocked: selectBlocked(outcome.blocked, rollout) };
  if (rollout.corrections) builder.status.corrections = rollout.corrections;
  return { ...outcome, rollout, action: await reconcileAction(rolloutCtx, desired.items, rollout) };
}

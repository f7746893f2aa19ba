/** The steps of one reconcile of a Release, in order. @module */
import { type Mode as ModeName, selectMode } from "../../shared/api/state/mod.ts";
import { msUntilExpiry } from "../../shared/cluster/apply/mod.ts";
import type { Action } from "../../shared/kube/controller/mod.ts";
import { WriteFailures, WriteThrottle } from "../../shared/status/release/mod.ts";
import { RELIST_POLL_MS } from "../common/mod.ts";
import { CacheStore } from "./caches/cache_store.ts";
import { Blocked, catchTargetErrors, earliestRequeue } from "../../shared/release/common/mod.ts";
import type { ReconcileContext, ReconcilerDeps } from "./context.ts";
import { EntryValueMigration } from "./entry_value_migration.ts";
import { checkGates, type Decision, type Mode } from "./modes/mode.ts";
import { finishCatchUp } from "./restore/restore.ts";
import { load } from "./load.ts";
import { deleteMode } from "./modes/delete.ts";
import { manageMode } from "./modes/manage.ts";
import { observeMode } from "./modes/observe.ts";
import { retireMode } from "./modes/retire.ts";
import { renderForApproval, retainRenders } from "./next_render.ts";
import { handOverBeforeDeletion } from "./lifecycle/uninstall.ts";
import { reviewPostponedDeletion } from "./prune/postponed_deletion.ts";
import { recordChildReads } from "./records/child_reads.ts";
import { CommitRecorder } from "./records/recorder.ts";
import { computeStatus } from "./status/compute.ts";
import { clearFailedWrite, reportFailedWrite } from "./status/failed_write.ts";
import { recordFailures } from "./status/failures.ts";
import { report } from "./status/report.ts";
import { markSettling } from "./status/settling.ts";
import { type ReconcileTrace, ReleaseTracer } from "./tracing/release_tracer.ts";

const MODES: Readonly<Record<ModeName, Mode<unknown>>> = {
  Delete: deleteMode,
  Retire: retireMode,
  Observe: observeMode,
  Manage: manageMode,
};

/** Reconciles Releases. Different keys may run concurrently, but each key only once at a time. */
export class ReleaseReconciler {
  readonly #caches = new CacheStore();
  readonly #recorder = new CommitRecorder();
  readonly #throttle = new WriteThrottle();
  readonly #failures = new WriteFailures();
  readonly #entryValues = new EntryValueMigration();
  readonly #tracer = new ReleaseTracer();

  constructor(private readonly deps: ReconcilerDeps) {}

  /** Reconciles one Release. */
  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    using _ = this.deps.commits.track(key);
    const after = await this.#runSteps(key, signal).catch((error) => this.#reportError(key, error));
    if (after === undefined) return { await: "change" };
    // A delay of 1 ms means that work remains, as when a rollout has yielded its worker. Such a Release, and one with a
    // delayed status write, gets priority over Releases whose rollout has not started.
    return { after, priority: after === 1 || this.#throttle.dueAt(key) !== undefined };
  }

  /** Returns the requeue delay in ms, or undefined to wait for a change. */
  async #runSteps(key: string, signal: AbortSignal): Promise<number | undefined> {
    this.deps.valueReads.delete(key);
    const cached = this.deps.releases.get(key);
    if (!cached) return this.#forget(key);
    // The role's signal aborts as soon as a shutdown starts, while a reconcile gets time to finish and store its result.
    const writer = { ...this.deps.writer, signal };
    const ctx = await load({ ...this.deps, writer }, this.#caches, cached, signal);
    if (!ctx) return RELIST_POLL_MS;
    // If this Release converts an Argo CD or Flux repository, first move any possibly secret values from its spec to a
    // Secret. Rendering would otherwise copy them into the Releases that it generates.
    const entryValuesRetry = await this.#entryValues.run(ctx);
    if (entryValuesRetry === 1) return 1;
    const deletionPoll = await reviewPostponedDeletion(ctx);
    if (deletionPoll === 1) return 1;
    using trace = this.#tracer.begin(ctx);

    const mode = MODES[selectMode(ctx.release)];
    await this.#recorder.restoreBase(ctx);
    const decision = await decide(ctx, mode, trace);
    const outcome = await mode.act(ctx, decision);
    if (!outcome) return undefined;
    const approvalCandidate = await renderForApproval(ctx, outcome);
    const result = { ...decision.attempt, ...outcome, approvalCandidate };
    const computed = computeStatus(ctx, result);
    const withFailures = await recordFailures(ctx, markSettling(ctx.status, computed.status, ctx.inventory()), result);
    const { status, requeueAfter } = await this.#recorder.record(ctx, withFailures, result);
    const writeDelay = await report(ctx, this.#throttle, status);

    // Renders are stored and deleted last, so that a failure here cannot delay the status.
    const parentPoll = await retainRenders({ ...ctx, status }, outcome.blocked);
    await handOverBeforeDeletion({ ...ctx, status });
    await finishCatchUp({ ...ctx, status }, outcome);
    this.#failures.forget(key);
    await clearFailedWrite(ctx);
    const childReadsDelay = await recordChildReads(ctx);
    const untilFreezeEnd = status.freeze && Date.parse(status.freeze.expiresAt) - ctx.wallTime;
    return earliestRequeue(
      computed.requeueAfter,
      requeueAfter,
      writeDelay,
      parentPoll,
      childReadsDelay,
      deletionPoll,
      entryValuesRetry,
      msUntilExpiry(ctx.release, ctx.wallTime),
      untilFreezeEnd,
    );
  }

  async #reportError(key: string, error: unknown): Promise<never> {
    const message = this.#failures.record(key, error, this.deps.clock.monotonic());
    const release = this.deps.releases.get(key);
    // Ignore a failure to write the report. The original error is more useful, so that one is thrown and logged.
    if (message && release) await reportFailedWrite(this.deps, release, message).catch(() => {});
    throw error;
  }

  #forget(key: string): undefined {
    this.#failures.forget(key);
    this.#caches.forget(key);
    this.#recorder.forget(key);
    this.#entryValues.forget(key);
    this.#throttle.forget(key);
    this.#tracer.forget(key, this.deps.clock.now());
    this.deps.peers.forget(key);
    this.deps.references.follow(key, []);
    this.deps.waitingForCharts.delete(key);
  }
}

/** Selects what the mode acts on, such as a Render, and checks the mode's gates. */
async function decide<T>(ctx: ReconcileContext, mode: Mode<T>, trace?: ReconcileTrace): Promise<Decision<T>> {
  const decision = await catchTargetErrors(ctx.release, async () => {
    const selection = await mode.select(ctx);
    trace?.recordRender(selection);
    return await checkGates(ctx, mode, selection);
  });
  return decision instanceof Blocked ? { blocked: decision } : decision;
}

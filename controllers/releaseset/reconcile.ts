/** The steps of one reconcile of a ReleaseSet, in order. @module */
import { SetOrder } from "../../shared/releaseset/order/mod.ts";
import { pendingSetFetch, type Release, type ReleaseSet } from "../../shared/api/mod.ts";
import { RESTORED_SET_MESSAGE } from "../../shared/api/state/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import type { Action } from "../../shared/kube/controller/mod.ts";
import { haveRelisted, RELIST_POLL_MS } from "../common/mod.ts";
import { decide, type Decision } from "./decide.ts";
import type { SetDeps } from "./deps.ts";
import { execute } from "./execute.ts";
import { findIdleDeadline } from "./idle/idle_deadline.ts";
import { IDLE_MS, type Outcome } from "./idle/idle_sets.ts";
import { listAbandonedSnapshots } from "./indexes.ts";
import { load, type Pass, SetCaches } from "./load.ts";
import { StepCycles } from "./observe/step_cycles.ts";
import { report, writeStatus } from "./report.ts";
import { canContinue, resolveNewest } from "./resolve.ts";
import { awaitSnapshots } from "./restored_sources.ts";
import type { InputWait } from "./revisions/current_inputs.ts";
import { deleteAbandonedSnapshots } from "./sources/delete_unused_pins.ts";
import { hasUnlistedImage } from "./sources/images.ts";
import { deleteAbandonedReferences } from "./sources/reference_store.ts";
import { SharedSnapshots } from "./sources/shared_snapshots.ts";
import { waitingStatus } from "./status.ts";

/**
 * The requeue delay of a *busy* ReleaseSet. A set is busy while it has work in progress, such as a rollout. It must
 * poll the informer cache, because changes in the status of its Releases trigger no reconcile.
 */
const BUSY_MS = 1_000;
/** Many busy sets poll less often, because their polls would slow down the rollouts that they wait for. */
const MS_PER_BUSY_SET = 20;

export class ReleaseSetReconciler {
  readonly snapshots: SharedSnapshots;
  readonly #caches: SetCaches;
  readonly #order: SetOrder;
  readonly #cycles: StepCycles;
  /** The keys of the sets whose last reconcile found work in progress. */
  readonly #busy = new Set<string>();

  constructor(private readonly deps: SetDeps) {
    this.snapshots = new SharedSnapshots(deps);
    this.#caches = new SetCaches(deps, this.snapshots);
    this.#order = new SetOrder(deps);
    this.#cycles = new StepCycles(deps, this.#order);
  }

  async reconcile(key: string, signal: AbortSignal): Promise<Outcome> {
    const { deps } = this;
    this.#busy.delete(key);
    const cached = deps.sets.get(key);
    if (!cached || cached.metadata.deletionTimestamp) return await this.#forget(key, signal);
    const set = deps.writeCache.newest(cached);
    const informers = [deps.releases, deps.clusters, deps.grants, deps.repositories, ...Object.values(deps.registries)];
    const restoredAt = set.status?.restoreRevision;
    const isOutdated = restoredAt !== undefined && !haveRelisted(informers, restoredAt);
    const pass = isOutdated ? undefined : await load(deps, this.#caches.get(key, set), set, signal);
    if (!pass || await awaitSnapshots(deps, pass)) {
      return await this.#wait(
        set,
        { reason: "WaitingForSource", message: RESTORED_SET_MESSAGE },
        RELIST_POLL_MS,
        signal,
      );
    }
    if (pass.revisions.isRestoring) return { after: this.#markBusy(set) };

    const newest = await resolveNewest(deps, pass);
    if (!newest) return { after: this.#markBusy(set) };
    if ("message" in newest && !canContinue(pass)) return await this.#wait(set, newest, IDLE_MS, signal);
    const inputs = "message" in newest ? undefined : newest;
    if (inputs && pendingSetFetch(set) && hasUnlistedImage(set, inputs.sources.sources)) pass.sync = undefined;
    await pass.cache.store.include(pass.revisions, pass.selected);

    const decision = await decide(deps, pass, inputs, this.#order);
    if (!decision) return { after: this.#markBusy(set) };
    const cycle = await this.#cycles.describe(set);
    if (cycle) decision.plan.message += `; ${cycle}`;
    // The status is written first, so that a stale set causes a conflict before any Release changes.
    const written = await report(deps, pass, newest, decision);
    const hasUpdated = await execute(deps, pass, decision, written);
    const action = this.#requeue(pass, decision, hasUpdated || written.stored.status!.clusters!.progressing > 0);
    const idleUntil = this.#busy.has(key) ? undefined : findIdleDeadline(deps, pass, inputs, decision);
    return idleUntil === undefined ? action : { ...action, idleUntil };
  }

  /**
   * Whether an informer event only reports an update that the ReleaseSet itself has made to the Release. Such an event
   * needs no reconcile, because a set that has just updated a Release is requeued soon anyway.
   */
  takeOwnWrite(set: ReleaseSet, release: Release): boolean {
    return this.#caches.peek(keyOf(set))?.writer.takeOwnWrite(release) ?? false;
  }

  #requeue({ set, now }: Pass, { plan, fleet, removals }: Decision, isUpdating: boolean): Action {
    const { heartbeats } = this.deps;
    const isBusy = isUpdating || removals.pending?.reason === "WaitingForSuccessor" ||
      plan.progress.steps.some(({ state }) => state === "Progressing") ||
      (heartbeats?.isStarting && heartbeats.describeStale("drift"));
    const due = Math.min(plan.requeueAt ?? Infinity, fleet.removal.requeueAt ?? Infinity) - now;
    return { after: Math.max(100, Math.min(isBusy ? this.#markBusy(set) : IDLE_MS, due)) };
  }

  /** Returns the delay of the set's next poll. */
  #markBusy(set: ReleaseSet): number {
    this.#busy.add(keyOf(set));
    return Math.min(IDLE_MS, Math.max(BUSY_MS, this.#busy.size * MS_PER_BUSY_SET));
  }

  async #wait(set: ReleaseSet, cause: InputWait, after: number, signal: AbortSignal): Promise<Action> {
    await writeStatus(this.deps, set, waitingStatus(set, cause, this.deps.clock.now()), signal);
    return { after };
  }

  /**
   * Cleans up after a deleted ReleaseSet: its caches, running checks, Git snapshots, and stored copies of ConfigMap and
   * Secret data. Its Releases are not deleted here. If a parent Release has pruned the set, that parent deletes them.
   */
  async #forget(key: string, signal: AbortSignal): Promise<Action> {
    const { client, checks } = this.deps;
    this.#caches.forget(key);
    checks.forget(key);
    await deleteAbandonedSnapshots(client, key, listAbandonedSnapshots(this.deps, key), signal);
    await deleteAbandonedReferences(client, key, signal);
    return { await: "change" };
  }
}

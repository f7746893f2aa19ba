/** Maintains the `pods` field of one workload's inventory entry, and decides when to read its Pods. @module */
import type { InventoryEntry } from "../../../shared/api/mod.ts";
import { POD_SETTLE_MS } from "../../../shared/api/state/mod.ts";
import { type Clock, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { findSelfEnding, type Reading } from "./pod_history.ts";
import { advancePeriod, judgePods, type Period, type Trial } from "./verdict.ts";
import type { PodSample, WantedPods } from "../../live/mod.ts";

export type PodFacts = NonNullable<InventoryEntry["pods"]>;

/** The intervals between reads while a Pod is awaited or has just been started, and during a fault or a soak period. */
export const AWAIT_POLL_MS = 10_000;
export const POLL_MS = 30_000;
/** How long before the end of a soak period the Pods are read for the last time. */
export const LAST_READ_MS = 1_000;
/** Each Pod delays the next read by this much, so that a large workload is not listed for every change of its status. */
export const MS_PER_POD = 10;
/** The tolerance for comparing a Pod's creation time with a rollout's start. Both are stored in whole seconds. */
const ROUNDING_MS = 2_000;
/** An exit that nobody was watching for is history after this time, if the Pods are ready. */
const OLD_EXIT_MS = 120_000;

export interface WorkloadState {
  wanted: WantedPods;
  resourceVersion: string | undefined;
  /** Whether its status says that its Pods are updated and ready. */
  isHealthy: boolean;
  /** Whether its status says that its Pods have been ready, also if they no longer are. */
  wasHealthy?: boolean;
  hasReadyPod?: boolean;
  /** Whether another object of the Release, which the Pods may need, is starting. */
  isRestStarting?: boolean;
  /** The start of a rollout that has not been assessed yet, if everything before it has passed. */
  cleanStart?: string | undefined;
  /** Whether a step of a ReleaseSet has yet to pass the Render. */
  isUnproven?: boolean;
  /** Whether the Render has replaced another, and its revision has yet to pass some step. */
  isOnTrial?: boolean;
  /** The Render that is being rolled out, if any. */
  rollout: string | undefined;
  /** Whether the Release is carrying out `convoy restart` or `convoy resume`. */
  isRestarting?: boolean;
  isNewRender: boolean;
  /** Whether a ReleaseSet relies on the Pods after they have settled. */
  isSetMember: boolean;
  /** The end of the running soak period, in ms since the epoch. */
  soakEndsAt: number | undefined;
  timeoutMs: number;
  settleMs?: number | undefined;
  /** The start of the last rollout, in ms since the epoch. */
  rolloutStartedAt?: number | undefined;
  /** The time on the cluster's clock. */
  targetTime: number;
  readPods(): Promise<PodSample[] | { error: string; isDenied: boolean }>;
}

/** Private times are monotonic. After a restart of the process, a workload that was settling starts its 30 seconds again. */
export class PodTracker {
  #trial: Trial = { pods: [] };
  #lastRead: { at: number; resourceVersion: string | undefined; pods: number } | undefined;
  /** On the cluster's clock. */
  #restReadyAt = -Infinity;

  constructor(private readonly clock: Clock, public facts: PodFacts) {}

  /** Whether the workload does not serve yet, for another reason than a crash loop. */
  get isStarting(): boolean {
    const { phase, replicas, isDown, fault, isTolerated } = this.facts;
    if (replicas === 0 || fault || isTolerated) return false;
    return phase === "Untested" ||
      (isDown === true &&
        this.#trial.pods.every(({ wasReady, exit }) => !wasReady || exit === "Routine" || exit === "Isolated"));
  }

  /** Updates `facts`. Returns the ms until the next update is needed. */
  async update(workload: WorkloadState): Promise<number> {
    this.#restReadyAt = workload.isRestStarting ? Infinity : Math.min(this.#restReadyAt, workload.targetTime);
    const before = this.facts;
    this.#markUnchanged(workload);
    this.#followSpec(workload);
    this.#followAction(before, workload);
    this.#set({ endsItself: before.endsItself });
    if (this.#untilRead(workload) <= 0) await this.#read(workload);
    else if (this.#lastRead?.resourceVersion !== workload.resourceVersion && !workload.isHealthy && !this.facts.fault) {
      this.#set({ isRoutine: true, unknown: this.facts.unknown ?? "its Pods are changing" });
    }
    if (!this.#needsPods(workload)) {
      const isScalingDown = workload.isSetMember && workload.wanted.replicas === 0 && !workload.isHealthy;
      this.#set({ isRoutine: isScalingDown || undefined, unknown: undefined });
      this.#forgetPods();
    }
    const { isHealthy, hasReadyPod } = workload;
    const { phase, replicas, isTolerated } = this.facts;
    const isDown = phase !== "Untested" && replicas > 0 && !isHealthy && !hasReadyPod;
    this.#set({ isDown: isDown || undefined, isTolerated: isTolerated && !isHealthy || undefined });
    return Math.max(1, this.#untilRead(workload));
  }

  /** A workload counts as unchanged from the start of a rollout until that starts Pods of it. */
  #markUnchanged({ cleanStart: since }: WorkloadState): void {
    const { template, instance, replicas, phase, startedBy, readyAt, unchanged } = this.facts;
    if (!since || since === unchanged?.since || startedBy || phase === "Untested") return;
    this.facts = { template, instance, replicas, phase: "Stable", ...readyAt && { readyAt }, unchanged: { since } };
    this.#forgetPods();
  }

  #followSpec(
    { wanted, rollout, isHealthy, wasHealthy, isNewRender, targetTime, resourceVersion }: WorkloadState,
  ): void {
    const before = this.facts;
    const startsPods = wanted.template !== before.template ||
      (rollout && wanted.replicas > 0 &&
        (wanted.instance !== before.instance || (isNewRender && wanted.replicas > before.replicas)));
    // Scaling crashed Pods away by hand does not make their rollout a success.
    const staysFailed = before.fault && before.startedBy && !rollout;
    if (startsPods || (wanted.replicas === 0 && before.phase !== "Stable" && !staysFailed)) {
      const isEdited = rollout !== undefined && rollout === before.startedBy &&
        (before.isEdited || wanted.template !== before.template);
      this.facts = { ...wanted, phase: "Untested", ...isEdited && { isEdited } };
      this.#forgetPods();
    } else if (isNewRender && isHealthy && !before.startedBy && (before.phase === "Stable" || before.fault)) {
      // Earlier restarts are not the fault of this Render.
      this.facts = { ...wanted, phase: "Stable", readyAt: rfc3339(targetTime) };
      this.#set({ unchanged: before.unchanged });
      this.#forgetPods();
      this.#lastRead = { at: -Infinity, resourceVersion, pods: 0 };
    } else this.#set({ ...wanted, ...isNewRender && !before.startedBy && { isEdited: undefined } });
    if (wanted.instance !== before.instance) {
      // A restart has not succeeded while Pods fail.
      this.#set({ isTolerated: undefined, unchanged: this.facts.unchanged && { since: this.facts.unchanged.since } });
    }
    if (this.facts.phase !== "Untested" || wanted.replicas === 0) return;
    this.#set({ startedBy: rollout ?? this.facts.startedBy });
    if (!isHealthy && !wasHealthy) return;
    this.#set({ phase: "Settling" });
    this.#lastRead = undefined;
  }

  /**
   * Enters the phase `Settling` once `convoy restart` or `convoy resume` has started Pods and they are ready. In that
   * phase, Convoy checks that the Pods stay up for a while, as it does after a rollout.
   */
  #followAction(before: PodFacts, { wanted, isRestarting, isHealthy }: WorkloadState): void {
    const startsPods = isRestarting && (wanted.instance !== before.instance || before.replicas === 0);
    this.#set({ isRestarted: (wanted.replicas > 0 && (startsPods || this.facts.isRestarted)) || undefined });
    if (!this.facts.isRestarted || this.facts.phase !== "Stable" || !isHealthy) return;
    this.#set({ phase: "Settling", readyAt: undefined });
    this.#forgetPods();
  }

  /** Until the Pods of a rollout are ready, the rollout's own timeout judges them. */
  #needsPods({ isSetMember, rollout, cleanStart, isHealthy }: WorkloadState): boolean {
    const { phase, replicas, startedBy, unchanged } = this.facts;
    if (replicas === 0) return false;
    if (phase === "Untested") return isSetMember && !startedBy;
    return phase === "Settling" || isSetMember ||
      ((rollout ?? cleanStart ?? unchanged?.problem) !== undefined && !isHealthy);
  }

  #untilRead(workload: WorkloadState): number {
    if (!this.#needsPods(workload)) return Infinity;
    const { resourceVersion, isHealthy, soakEndsAt } = workload;
    const { phase, unknown, isRoutine, startedBy, fault, endsItself } = this.facts;
    const now = this.clock.monotonic();
    const isIdle = phase === "Stable" && isHealthy && !unknown && !isRoutine && soakEndsAt === undefined;
    // A process that starts does not list the Pods of every workload, but only of those that an older version recorded.
    if (isIdle && (endsItself !== undefined || workload.isUnproven)) {
      this.#lastRead ??= { at: -Infinity, resourceVersion, pods: 0 };
    }
    const last = this.#lastRead;
    if (!last) return 0;
    if (last.resourceVersion !== resourceVersion) return last.at + last.pods * MS_PER_POD - now;
    // No event shows that Pods have stopped ending themselves.
    if (isIdle) return endsItself ? last.at + Math.max(OLD_EXIT_MS, last.pods * MS_PER_POD) - now : Infinity;
    const interval = Math.max(last.pods * MS_PER_POD, unknown || (startedBy && !fault) ? AWAIT_POLL_MS : POLL_MS);
    const beforeSoakEnd = now + (soakEndsAt ?? Infinity) - LAST_READ_MS - this.clock.now();
    return Math.min(
      last.at + interval,
      ...[this.#trial.period?.endsAt ?? Infinity, beforeSoakEnd].filter((time) => time > last.at),
    ) - now;
  }

  async #read(workload: WorkloadState): Promise<void> {
    const { isHealthy, resourceVersion, isSetMember } = workload;
    const now = this.clock.monotonic();
    const unwatchedMs = now - (this.#lastRead?.at ?? -Infinity);
    const pods = await workload.readPods();
    this.#lastRead = { at: now, resourceVersion, pods: Array.isArray(pods) ? pods.length : 0 };
    const readyAt = this.facts.readyAt === undefined ? undefined : Date.parse(this.facts.readyAt);
    if (!Array.isArray(pods) && (!pods.isDenied || (isSetMember && this.facts.phase !== "Stable"))) {
      return this.#set({ unknown: pods.error, isRoutine: (!pods.isDenied && !isHealthy) || undefined });
    }
    if (
      !Array.isArray(pods) ||
      (pods.length === 0 && (isHealthy || (readyAt === undefined && this.facts.phase !== "Untested")))
    ) {
      // Only the workload's status describes its Pods, and it does not show why one is not ready.
      this.#set({ unknown: undefined, isRoutine: undefined, isTolerated: undefined });
      const period = this.#getPeriod();
      if (period && !isHealthy) period.quietSince = undefined;
      return this.#setPeriod(
        period && advancePeriod(period, now, isHealthy ? -Infinity : Infinity, workload.settleMs),
        now,
      );
    }
    const running = pods.filter(({ state }) => state !== "Disrupted");
    if (readyAt === undefined && this.#hasStartedNoPod(running, workload)) this.#setPeriod(undefined, now);
    this.#judge({ pods, now, readyAt }, workload, unwatchedMs);
    if (running.length > 0 && running.every(({ state }) => state === "Ready")) {
      this.#set({ readyAt: rfc3339(running.reduce((latest, pod) => Math.max(latest, pod.readyAt), readyAt ?? 0)) });
    }
  }

  /**
   * Whether all Pods were created before the rollout and have been ready for at least `POD_SETTLE_MS`. That happens
   * when Convoy takes over a running workload, or when a rollout reverts a version that never became ready.
   */
  #hasStartedNoPod(running: readonly PodSample[], workload: WorkloadState): boolean {
    const { isHealthy, isSetMember, targetTime, rolloutStartedAt = -Infinity } = workload;
    if (!isHealthy || isSetMember || this.facts.fault || this.facts.restart) return false;
    const start = rolloutStartedAt + targetTime - this.clock.now() - ROUNDING_MS;
    return running.length > 0 &&
      running.every((pod) =>
        pod.state === "Ready" && pod.createdAt < start && pod.readyAt <= targetTime - POD_SETTLE_MS
      );
  }

  #judge(reading: Pick<Reading, "pods" | "now" | "readyAt">, workload: WorkloadState, unwatchedMs: number): void {
    const { isHealthy, targetTime, timeoutMs, isUnproven, soakEndsAt } = workload;
    const { phase, unchanged, fault, endsItself } = this.facts;
    const oldPodsEnded = workload.isOnTrial && !unchanged ? endsItself : undefined;
    const { now, readyAt } = reading;
    const isHistory = isHealthy && phase === "Stable" && unwatchedMs > OLD_EXIT_MS && !isUnproven &&
      soakEndsAt === undefined;
    const before = {
      ...this.#trial,
      period: this.#getPeriod(),
      baseline: unchanged && { ...unchanged, since: Date.parse(unchanged.since) + targetTime - this.clock.now() },
    };
    const { pods, period, baseline, evictions = 0, verdict, isTolerated } = judgePods(before, {
      ...reading,
      timeoutMs,
      settleMs: workload.settleMs,
      oldPodsEnded,
      wasHealthy: isHealthy || (phase === "Settling" && readyAt === undefined),
      restReadyAt: this.#restReadyAt,
      ignoredUntil: isHistory ? targetTime - OLD_EXIT_MS : -Infinity,
    });
    // The loop can be late, as after an outage. The container's own times then show whether it ran for long enough.
    const isLate = !fault && readyAt !== undefined && pods.some(({ exit }) => exit === "Late" || exit === "Isolated") &&
      now - (before.period?.quietSince ?? -Infinity) > POD_SETTLE_MS + AWAIT_POLL_MS;
    Object.assign(this.#trial, { pods, evictions });
    // Pods that are being compared with the old ones must not become the standard, or they would excuse themselves.
    if (workload.isSetMember && oldPodsEnded !== false && phase !== "Untested") {
      this.#set({ endsItself: findSelfEnding(pods, targetTime) ?? endsItself ?? (isUnproven ? undefined : false) });
    }
    this.#setPeriod(period, now);
    this.#set({
      ...isLate && { startedBy: undefined },
      unchanged: unchanged && omitUnset({ ...baseline, since: unchanged.since }),
      unknown: verdict.result === "NotYet" ? verdict.cause : undefined,
      isRoutine: verdict.result !== "Failed" && !isHealthy || undefined,
      isTolerated,
    });
  }

  #getPeriod(): Period | undefined {
    const { phase, fault, restart } = this.facts;
    return phase === "Settling" ? { ...this.#trial.period, fault, restart } : undefined;
  }

  #setPeriod(period: Period | undefined, now: number): void {
    const { fault, restart, endsAt = Infinity } = period ?? {};
    if (period && (endsAt !== this.#trial.period?.endsAt || !this.facts.settlesAt)) {
      const remainingMs = endsAt === Infinity ? POD_SETTLE_MS : endsAt - now;
      this.#set({ phase: "Settling", settlesAt: rfc3339(this.clock.now() + remainingMs) });
    } else if (!period && this.facts.phase === "Settling") {
      this.#set({ phase: "Stable", settlesAt: undefined, startedBy: undefined, isRestarted: undefined });
    }
    this.#set({ fault, restart: fault ? undefined : restart });
    this.#trial.period = period;
  }

  #forgetPods(): void {
    this.#trial = { pods: [] };
    this.#lastRead = undefined;
  }

  /** An undefined value removes its field. */
  #set(changes: Partial<PodFacts>): void {
    this.facts = omitUnset({ ...this.facts, ...changes });
  }
}

export function omitUnset<T extends object>(fields: T): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T;
}

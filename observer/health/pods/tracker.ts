/** Maintains the `pods` field of one workload's inventory entry, and decides when to read its Pods. @module */
import type { InventoryEntry } from "../../../shared/api/mod.ts";
import { POD_SETTLE_MS } from "../../../shared/api/state/mod.ts";
import { type Clock, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { type PodFindings, PodHistory } from "./pod_history.ts";
import type { PodSample, WantedPods } from "../../live/mod.ts";

export type PodFacts = NonNullable<InventoryEntry["pods"]>;

/** The intervals between reads while a Pod is awaited or has just been started, and during a fault or a soak period. */
const AWAIT_POLL_MS = 10_000;
const POLL_MS = 30_000;
/** How long before the end of a soak period the Pods are read for the last time. */
const LAST_READ_MS = 1_000;
/** Each Pod delays the next read by this much, so that a large workload is not listed for every change of its status. */
const MS_PER_POD = 10;
/** An exit that nobody was watching for is history after this time, if the Pods are ready. */
const OLD_EXIT_MS = 120_000;
/** A container that has run for this long was not in a crash loop. The kubelet resets its backoff after the same time. */
const CRASH_LOOP_MS = 600_000;

export interface WorkloadState {
  wanted: WantedPods;
  resourceVersion: string | undefined;
  /** Whether its status says that its Pods are updated and ready. */
  isHealthy: boolean;
  /** The Render that is being rolled out, if any. */
  rollout: string | undefined;
  isNewRender: boolean;
  /** Whether a ReleaseSet relies on the Pods after they have settled. */
  isSetMember: boolean;
  /** The end of the running soak period, in ms since the epoch. */
  soakEndsAt: number | undefined;
  timeoutMs: number;
  /** The time on the cluster's clock. */
  targetTime: number;
  readPods(): Promise<PodSample[] | { error: string; isDenied: boolean }>;
}

/** Private times are monotonic. After a restart of the process, a workload that was settling starts its 30 seconds again. */
export class PodTracker {
  #history = new PodHistory();
  #lastRead: { at: number; resourceVersion: string | undefined; pods: number } | undefined;
  /** Since when a settling workload has had no fault. */
  #quietSince: number | undefined;
  #settlesAt = Infinity;
  /** The longest time for which a container of a crash loop ran during the current fault. */
  #crashedRunMs = 0;

  constructor(private readonly clock: Clock, public facts: PodFacts) {}

  /** Updates `facts`. Returns the ms until the next update is needed. */
  async update(workload: WorkloadState): Promise<number> {
    this.#followSpec(workload);
    if (this.#untilRead(workload) <= 0) await this.#read(workload);
    else if (this.#lastRead?.resourceVersion !== workload.resourceVersion && !workload.isHealthy && !this.facts.fault) {
      this.#set({ isRoutine: true, unknown: this.facts.unknown ?? "its Pods are changing" });
    }
    if (!this.#needsPods(workload)) {
      const isScalingDown = workload.isSetMember && workload.wanted.replicas === 0 && !workload.isHealthy;
      this.#set({ isRoutine: isScalingDown || undefined, unknown: undefined });
      this.#forgetPods();
    }
    return Math.max(1, this.#untilRead(workload));
  }

  #followSpec({ wanted, rollout, isHealthy, isNewRender, targetTime, resourceVersion }: WorkloadState): void {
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
      this.#forgetPods();
      this.#lastRead = { at: this.clock.monotonic(), resourceVersion, pods: 0 };
    } else this.#set({ ...wanted, ...isNewRender && !before.startedBy && { isEdited: undefined } });
    if (this.facts.phase !== "Untested" || wanted.replicas === 0) return;
    this.#set({ startedBy: rollout ?? this.facts.startedBy });
    if (!isHealthy) return;
    this.#set({ phase: "Settling" });
    this.#lastRead = undefined;
  }

  /** Until the Pods of a rollout are ready, the rollout's own timeout judges them. */
  #needsPods({ isSetMember, rollout, isHealthy }: WorkloadState): boolean {
    const { phase, replicas, startedBy } = this.facts;
    if (replicas === 0) return false;
    if (phase === "Untested") return isSetMember && !startedBy;
    return phase === "Settling" || isSetMember || (rollout !== undefined && !isHealthy);
  }

  #untilRead(workload: WorkloadState): number {
    if (!this.#needsPods(workload)) return Infinity;
    const { resourceVersion, isHealthy, soakEndsAt } = workload;
    const { phase, unknown, isRoutine, startedBy, fault } = this.facts;
    const now = this.clock.monotonic();
    const isIdle = phase === "Stable" && isHealthy && !unknown && !isRoutine && soakEndsAt === undefined;
    // A process that starts does not list the Pods of every workload.
    if (isIdle) this.#lastRead ??= { at: -Infinity, resourceVersion, pods: 0 };
    const last = this.#lastRead;
    if (!last) return 0;
    if (last.resourceVersion !== resourceVersion) return last.at + last.pods * MS_PER_POD - now;
    if (isIdle) return Infinity;
    const interval = Math.max(last.pods * MS_PER_POD, unknown || (startedBy && !fault) ? AWAIT_POLL_MS : POLL_MS);
    const beforeSoakEnd = now + (soakEndsAt ?? Infinity) - LAST_READ_MS - this.clock.now();
    return Math.min(last.at + interval, ...[this.#settlesAt, beforeSoakEnd].filter((time) => time > last.at)) - now;
  }

  async #read(workload: WorkloadState): Promise<void> {
    const { isHealthy, resourceVersion, timeoutMs, isSetMember } = workload;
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
      this.#set({ unknown: undefined, isRoutine: undefined });
      if (!isHealthy) this.#quietSince = undefined;
      return this.#settle(now, isHealthy ? -Infinity : Infinity);
    }
    const findings = this.#history.update(pods, { now, readyAt, isHealthy, timeoutMs });
    this.#judge(findings, pods, workload, now, unwatchedMs);
    const running = pods.filter(({ state }) => state !== "Disrupted");
    if (running.length > 0 && running.every(({ state }) => state === "Ready")) {
      this.#set({ readyAt: rfc3339(running.reduce((latest, pod) => Math.max(latest, pod.readyAt), readyAt ?? 0)) });
    }
  }

  #judge(
    findings: PodFindings,
    pods: readonly PodSample[],
    { isHealthy, targetTime }: WorkloadState,
    now: number,
    unwatchedMs: number,
  ): void {
    const { crash, overdue, awaited, upSince, hasLapse } = findings;
    const isOld = crash && isHealthy && this.facts.phase === "Stable" &&
      Math.min(unwatchedMs, targetTime - (crash.finishedAt || targetTime)) > OLD_EXIT_MS;
    const fault = (isOld ? undefined : crash?.message) ?? overdue;
    if (fault) {
      // The loop can be late, as after an outage. The container's own times then show whether it ran for long enough.
      const isLate = crash && !this.facts.fault &&
        now - (this.#quietSince ?? -Infinity) > POD_SETTLE_MS + AWAIT_POLL_MS &&
        crash.finishedAt - (crash.startedAt || Infinity) > POD_SETTLE_MS && this.facts.readyAt !== undefined;
      this.#set({ phase: "Settling", fault: this.facts.fault ?? fault, ...isLate && { startedBy: undefined } });
      this.#quietSince = undefined;
    }
    this.#crashedRunMs = this.facts.fault ? Math.max(this.#crashedRunMs, ...pods.map(measureCrashedRun)) : 0;
    // A Pod that replaces a crashed one must become ready before the fault can end.
    const awaitsReplacement = this.facts.fault && awaited && this.#quietSince === undefined;
    this.#settle(now, hasLapse || awaitsReplacement ? Infinity : upSince);
    const unknown = awaited ?? (upSince === Infinity ? "no Pod is ready" : undefined);
    this.#set(
      this.facts.fault ? { unknown: undefined, isRoutine: undefined } : { unknown, isRoutine: !isHealthy || undefined },
    );
  }

  /** Ends the phase Settling once a Pod has been up without any fault for 30 seconds, and twice as long as a crashed one. */
  #settle(now: number, upSince: number): void {
    if (this.facts.phase !== "Settling") return;
    if (upSince !== Infinity) this.#quietSince ??= now;
    const periodMs = Math.max(POD_SETTLE_MS, Math.min(2 * this.#crashedRunMs, CRASH_LOOP_MS));
    const settlesAt = Math.max(upSince, this.#quietSince ?? now) + periodMs;
    if (now >= settlesAt) this.#set({ phase: "Stable", settlesAt: undefined, startedBy: undefined, fault: undefined });
    else if (settlesAt !== this.#settlesAt || !this.facts.settlesAt) {
      this.#set({ settlesAt: rfc3339(this.clock.now() + Math.min(settlesAt - now, periodMs)) });
    }
    this.#settlesAt = settlesAt;
  }

  #forgetPods(): void {
    this.#history = new PodHistory();
    this.#lastRead = undefined;
    this.#quietSince = undefined;
    this.#settlesAt = Infinity;
    this.#crashedRunMs = 0;
  }

  /** An undefined value removes its field. */
  #set(changes: Partial<PodFacts>): void {
    const fields = Object.entries({ ...this.facts, ...changes }).filter(([, value]) => value !== undefined);
    this.facts = Object.fromEntries(fields) as PodFacts;
  }
}

function measureCrashedRun({ lastExit }: PodSample): number {
  const ms = lastExit?.startedAt && !lastExit.isLost ? lastExit.finishedAt - lastExit.startedAt : 0;
  return ms < CRASH_LOOP_MS ? ms : 0;
}

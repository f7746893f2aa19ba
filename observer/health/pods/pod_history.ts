/** Compares successive samples of a Pod, and classifies its exits. @module */
import { POD_SETTLE_MS } from "../../../shared/api/state/mod.ts";
import type { Exit, PodSample } from "../../live/mod.ts";

/** A container that has run for this long was not in a crash loop. The kubelet resets its backoff after the same time. */
export const CRASH_LOOP_MS = 600_000;
/** A Service takes a moment to reach a Pod that has become ready. */
const ENDPOINT_DELAY_MS = 10_000;

/**
 * - `Routine`: the cluster caused it, or the container ended itself after a stable run.
 * - `Short`: it ended itself within ten minutes, and those of the old version did not.
 * - `Dependent`: the rest of the Release was starting.
 * - `Early`, `Late`, `Isolated`: the container was up for under 30 seconds, for under ten minutes, or for longer.
 */
type ExitKind = "Routine" | "Short" | "Dependent" | "Early" | "Late" | "Isolated";

export interface KnownPod extends PodSample {
  /** The monotonic time since which the Pod has been seen in this state without a further exit, or has been starting. */
  since: number;
  wasReady: boolean;
  /** Set if the Pod had been ready, and `lastExit` is new or the Pod has not been ready since. */
  exit: ExitKind | undefined;
  /** The exits of these kinds since the last longer run. A `Short` one counts as late. */
  earlyExits: number;
  lateExits: number;
  /** Whether it was evicted for its own storage within ten minutes of its start, and since the previous reading. */
  isJustEvicted: boolean;
}

/** One list of a workload's Pods. Times are in ms, and on the cluster's clock unless they are monotonic. */
export interface Reading {
  pods: readonly PodSample[];
  /** The monotonic time. */
  now: number;
  /** When all Pods were ready. It replaces the samples that an earlier process took. */
  readyAt: number | undefined;
  /** Whether the workload's status has just shown all Pods as ready. */
  wasHealthy: boolean;
  /** How long a Pod may take to become ready. */
  timeoutMs: number;
  /**
   * How long newly started Pods must stay up before they count as stable.
   * @default POD_SETTLE_MS
   */
  settleMs?: number | undefined;
  /** When the Release's other objects finished starting. It is Infinity while one of them is still starting. */
  restReadyAt: number;
  /** An exit before this time is history. */
  ignoredUntil: number;
  /** Whether the old Pods ended themselves within ten minutes. Unset if there is nothing to compare these with. */
  oldPodsEnded?: boolean | undefined;
}

export function followPod(pod: PodSample, known: KnownPod | undefined, reading: Reading): KnownPod {
  const { now, readyAt, wasHealthy, restReadyAt } = reading;
  const isReady = pod.state === "Ready";
  // The workload's status can show a readiness that has ended before the Pod was first read.
  const wasBrieflyReady = !known && wasHealthy && !isReady && pod.exits > 0;
  const exits = known
    ? Math.max(0, pod.exits - known.exits)
    : Number(wasBrieflyReady || (pod.lastExit?.finishedAt ?? 0) > (readyAt ?? Infinity));
  // After a disruption the Pod starts again, and may have to wait for its dependencies like a new one.
  const isDisrupted = pod.state === "Disrupted" || (exits > 0 && pod.lastExit!.cause === "Lost");
  const wasReady = !isDisrupted && (known?.wasReady ?? (wasBrieflyReady || pod.createdAt <= (readyAt ?? -Infinity)));
  const kind = wasReady && exits > 0 ? classifyExit(pod, known, reading) : undefined;
  const awaitsRest = wasReady && !isReady && restReadyAt === Infinity;
  const { earlyExits = 0, lateExits = 0 } = known ?? {};
  return {
    ...pod,
    since: known?.state === pod.state && !(isReady && exits > 0) && !awaitsRest ? known.since : now,
    wasReady: wasReady || isReady,
    exit: kind ?? (wasReady && !isReady ? known?.exit : undefined),
    earlyExits: kind === "Early" ? earlyExits + exits : kind && kind !== "Dependent" ? 0 : earlyExits,
    lateExits: kind === "Late" || kind === "Short" ? lateExits + exits : kind === "Isolated" ? 0 : lateExits,
    isJustEvicted: pod.hasExceededStorage && pod.unreadyAt - pod.createdAt < CRASH_LOOP_MS &&
      (known ? !known.hasExceededStorage : pod.createdAt > (readyAt ?? Infinity)),
  };
}

function classifyExit(pod: PodSample, known: KnownPod | undefined, reading: Reading): ExitKind {
  const { restReadyAt, ignoredUntil, oldPodsEnded } = reading;
  const exit = pod.lastExit!;
  const run = classifyRun(exit, known?.state === "Ready" ? known.readyAt : 0);
  const isCompared = oldPodsEnded !== undefined && run !== "Early" && isShortRun(exit);
  // Without that excuse, a container that its liveness probe may have stopped has crashed.
  const kind = !isCompared ? run : oldPodsEnded ? "Routine" : run === "Routine" ? "Short" : run;
  if (kind === "Routine" || (exit.finishedAt || Infinity) < ignoredUntil) return "Routine";
  if (exit.cause === "OutOfMemory") return kind;
  if (pod.isResizing || (known && (known.isResizing || known.size !== pod.size))) return "Routine";
  return exit.finishedAt <= restReadyAt + ENDPOINT_DELAY_MS ? "Dependent" : kind;
}

/** Classifies an exit by the container's own record. */
export function classifyRun({ startedAt, finishedAt, cause }: Exit, readyAt = 0): ExitKind {
  const upMs = finishedAt - Math.max(startedAt, readyAt);
  if (cause === "Lost") return "Routine";
  if (upMs < POD_SETTLE_MS) return "Early";
  if (upMs < CRASH_LOOP_MS) return cause === "Completed" ? "Routine" : "Late";
  return cause === "Completed" || cause === "Stopped" ? "Routine" : "Isolated";
}

/** Whether the container exited with 0 after a run that was stable, but too short to reset the kubelet's backoff. */
export function isShortRun({ startedAt, finishedAt, cause }: Exit): boolean {
  const upMs = finishedAt - startedAt;
  return (cause === "Completed" || cause === "Stopped") && upMs >= POD_SETTLE_MS && upMs < CRASH_LOOP_MS;
}

/** Returns whether the Pods end themselves within ten minutes, or undefined if they are too young to show that. */
export function findSelfEnding(pods: readonly KnownPod[], targetTime: number): boolean | undefined {
  const running = pods.filter(({ state }) => state !== "Disrupted");
  const young = running.filter(({ state, readyAt }) => state !== "Ready" || targetTime - readyAt < CRASH_LOOP_MS);
  if (young.some(({ lastExit }) => lastExit && isShortRun(lastExit))) return true;
  if (pods.some(({ isJustEvicted }) => isJustEvicted)) return true;
  return young.length < running.length ? false : undefined;
}

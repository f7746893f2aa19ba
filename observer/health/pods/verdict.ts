/** Decides what the Pods of a workload show about a revision. docs/reference/health.md has the rules. @module */
import { POD_SETTLE_MS } from "../../../shared/api/state/mod.ts";
import type { PodSample } from "../../live/mod.ts";
import { classifyRun, CRASH_LOOP_MS, followPod, isShortRun, type KnownPod, type Reading } from "./pod_history.ts";

/** A Pod with this many exits in a row keeps exiting. */
const MAX_EARLY_EXITS = 3;
const MAX_LATE_EXITS = 2;

export type Verdict =
  | { result: "Passed" }
  /** Without a cause, the Pods only have to stay up. */
  | { result: "NotYet"; cause: string | undefined }
  | { result: "Failed"; cause: string };

/** How a workload that the revision has not changed behaved before. */
export interface Baseline {
  /** The start of the rollout, in ms on the cluster's clock. */
  since: number;
  failingPods?: number | undefined;
  restarts?: boolean | undefined;
  problem?: string | undefined;
}

/** The time for which the Pods must stay up. Its times are monotonic. */
export interface Period {
  /** What has failed the workload. It stands until the period ends. */
  fault?: string | undefined;
  /** The exit that began the period again. */
  restart?: string | undefined;
  quietSince?: number | undefined;
  /** Infinity while no Pod is up. */
  endsAt?: number;
  /** The longest time for which a container ran before an exit that may recur. */
  crashedRunMs?: number;
}

/** What the readings so far have shown. */
export interface Trial {
  pods: readonly KnownPod[];
  /** Unset once the Pods have stayed up. */
  period?: Period | undefined;
  /** Unset if the revision has changed the workload. */
  baseline?: Baseline | undefined;
  /** How many Pods were evicted for their own storage, although the old ones were not. */
  evictions?: number;
}

/** Returns the trial after one more reading. `isTolerated` means that it passes with Pods that were failing before. */
export function judgePods(before: Trial, reading: Reading): Trial & { verdict: Verdict; isTolerated: boolean } {
  const known = new Map(before.pods.map((pod) => [pod.uid, pod]));
  const pods = reading.pods.map((sample) => followPod(sample, known.get(sample.uid), reading));
  const baseline = before.baseline && extendBaseline(before.baseline, pods);
  const counted = baseline ? omitOldFaults(pods, baseline) : pods;
  const hasOldFault = counted.length < pods.length;
  const evicted = pods.filter(({ isJustEvicted }) => isJustEvicted && reading.oldPodsEnded === false);
  const evictions = (before.evictions ?? 0) + evicted.length;
  const eviction = evicted[0] && `Pod ${evicted[0].name} was evicted for exceeding its storage limit`;
  const fault = counted.map((pod) => findFault(pod, !baseline, reading)).find(Boolean) ??
    (evictions >= MAX_LATE_EXITS ? eviction : undefined);
  const restart = counted.find(({ exit }) => exit && exit !== "Routine")?.lastExit?.message ?? eviction;
  const awaited = findAwaited(counted, known);
  const upSince = counted.filter(({ state }) => state === "Ready")
    .reduce((earliest, { since }) => Math.min(earliest, since), hasOldFault ? -Infinity : Infinity);

  let { period } = before;
  if (fault || restart) period = { ...period, fault: period?.fault ?? fault, restart, quietSince: undefined };
  if (period) {
    const runs = [
      ...counted.filter(({ exit }) => period!.fault || exit === "Short").map((pod) => measureCrashedRun(pod, reading)),
      ...evicted.map(({ createdAt, unreadyAt }) => unreadyAt - createdAt),
    ];
    // Pods whose exits have become routine would never stay up for that long.
    const isExcused = counted.some((pod) => pod.exits > (known.get(pod.uid)?.exits ?? 0) && isExcusedRun(pod, reading));
    period = { ...period, crashedRunMs: Math.max(isExcused ? 0 : period.crashedRunMs ?? 0, ...runs) };
  }
  const hasLapse = counted.some(({ state, wasReady }) => state === "NotReady" && wasReady);
  // A Pod that replaces a crashed one must become ready before the period can begin.
  const awaitsReplacement = (period?.fault ?? period?.restart) && awaited && period?.quietSince === undefined;
  period &&= advancePeriod(period, reading.now, hasLapse || awaitsReplacement ? Infinity : upSince, reading.settleMs);

  const cause = period?.restart ?? awaited ?? (upSince === Infinity ? "no Pod is ready" : undefined);
  const verdict: Verdict = period?.fault
    ? { result: "Failed", cause: period.fault }
    : period || cause
    ? { result: "NotYet", cause }
    : { result: "Passed" };
  return { pods, period, baseline, evictions, verdict, isTolerated: hasOldFault && verdict.result === "Passed" };
}

/** Returns undefined once a Pod has been up without any exit for 30 seconds, and twice as long as a crashed one. */
export function advancePeriod(
  period: Period,
  now: number,
  upSince: number,
  settleMs: number = POD_SETTLE_MS,
): Period | undefined {
  const quietSince = period.quietSince ?? (upSince === Infinity ? undefined : now);
  const lengthMs = Math.max(settleMs, Math.min(2 * (period.crashedRunMs ?? 0), CRASH_LOOP_MS));
  const endsAt = Math.max(upSince, quietSince ?? now) + lengthMs;
  return now >= endsAt ? undefined : { ...period, quietSince, endsAt };
}

function findFault(pod: KnownPod, isChanged: boolean, { now, timeoutMs }: Reading): string | undefined {
  const { name, state, exit, lastExit, wasReady, since } = pod;
  const isOwn = exit === "Early" || exit === "Late" || exit === "Isolated";
  const isCrash = isChanged && (exit !== "Early" || lastExit!.cause === "OutOfMemory");
  const keepsExiting = pod.earlyExits >= MAX_EARLY_EXITS || pod.lateExits >= MAX_LATE_EXITS;
  if (exit === "Short" && keepsExiting) return `${lastExit!.message}, and keeps ending within ten minutes`;
  if (isOwn && (isCrash || keepsExiting)) return lastExit!.message;
  const limitMs = isChanged && wasReady && !exit ? POD_SETTLE_MS : timeoutMs;
  const isOverdue = state === "NotReady" && now - since >= limitMs;
  return isOverdue ? `Pod ${name} has not been ready for ${Math.round(limitMs / 1000)}s` : undefined;
}

/** Describes a Pod that may still turn out to have a fault. */
function findAwaited(pods: readonly KnownPod[], before: ReadonlyMap<string, KnownPod>): string | undefined {
  const unscheduled = pods.find(({ state }) => state === "Unscheduled");
  if (unscheduled) return `Pod ${unscheduled.name} cannot be scheduled`;
  // Under constant scaling some Pod is always starting. It is not awaited while the ones before it keep becoming ready.
  const provenUntil = pods.filter(({ state }) => state === "Ready").flatMap(({ uid }) => before.get(uid) ?? [])
    .filter(({ state }) => state === "NotReady").reduce((latest, { since }) => Math.max(latest, since), -Infinity);
  const awaited = pods.filter(({ state }) => state === "NotReady")
    .find((pod) => provenUntil === -Infinity || pod.since <= provenUntil || pod.wasReady || pod.exits > 0);
  return awaited && `Pod ${awaited.name} is not ready yet`;
}

/** Uses only the Pods' own times, so that a late reading cannot turn a new fault into an old one. */
function extendBaseline({ since, failingPods = 0, restarts, problem }: Baseline, pods: readonly KnownPod[]): Baseline {
  const failing = pods.filter((pod) => wasFailing(pod, since));
  const restarting = pods.find(({ lastExit }) =>
    lastExit && classifyRun(lastExit) === "Late" && lastExit.finishedAt <= since &&
    since - lastExit.finishedAt < CRASH_LOOP_MS
  );
  const example = failing[0] ?? restarting ?? pods.find(({ exit }) => exit === "Late" || exit === "Isolated");
  return {
    since,
    failingPods: Math.max(failingPods, failing.length) || undefined,
    restarts: restarts || restarting !== undefined || undefined,
    problem: problem ?? (example && (example.lastExit?.message ?? `Pod ${example.name} is not ready`)),
  };
}

function wasFailing(pod: PodSample, time: number): boolean {
  const { lastExit, exits, unreadyAt } = pod;
  if (isDown(pod) && unreadyAt <= time - POD_SETTLE_MS) return true;
  return exits >= MAX_EARLY_EXITS && classifyRun(lastExit!) === "Early" && lastExit!.startedAt <= time &&
    lastExit!.finishedAt >= time - CRASH_LOOP_MS &&
    (isDown(pod) ? unreadyAt <= time + POD_SETTLE_MS : pod.readyAt > time - POD_SETTLE_MS);
}

/** Returns the Pods that are not failing in the way in which some did before. */
function omitOldFaults(pods: readonly KnownPod[], { failingPods = 0, restarts }: Baseline): readonly KnownPod[] {
  const others = pods.filter(({ exit }) => !(restarts && exit === "Late"));
  const working = others.filter((pod) => !isDown(pod) && !pod.exit);
  return others.length - working.length <= failingPods ? working : others;
}

function isDown({ state }: PodSample): boolean {
  return state === "NotReady" || state === "Unscheduled";
}

function isExcusedRun({ lastExit }: PodSample, { oldPodsEnded }: Reading): boolean {
  return oldPodsEnded !== false && lastExit?.cause === "Completed" && isShortRun(lastExit);
}

function measureCrashedRun(pod: PodSample, reading: Reading): number {
  const lastExit = isExcusedRun(pod, reading) ? undefined : pod.lastExit;
  const ms = lastExit?.startedAt && lastExit.cause !== "Lost" ? lastExit.finishedAt - lastExit.startedAt : 0;
  return ms < CRASH_LOOP_MS ? ms : 0;
}

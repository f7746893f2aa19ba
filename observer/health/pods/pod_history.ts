/** Compares successive samples of a workload's Pods, to tell faults from routine activity. @module */
import { POD_SETTLE_MS } from "../../../shared/api/state/mod.ts";
import type { PodSample } from "../../live/mod.ts";

interface KnownPod extends PodSample {
  /** The monotonic time since which the Pod has been seen in this state without a further exit, or has been starting. */
  since: number;
  wasReady: boolean;
  crash: PodSample["lastExit"];
}

interface Reading {
  /** The monotonic time. */
  now: number;
  /** The time on the cluster's clock when all Pods were ready. It replaces the samples that an earlier process took. */
  readyAt: number | undefined;
  /** Whether the workload reports all its Pods as ready. */
  isHealthy: boolean;
  /** How long a new Pod may take to become ready, in ms. */
  timeoutMs: number;
}

export interface PodFindings {
  /** A new exit of a Pod that had been ready, or one after which it is not ready yet. */
  crash: PodSample["lastExit"];
  /** Describes a Pod that is not ready in time. */
  overdue: string | undefined;
  /** Describes a Pod that may still turn out to have a fault. */
  awaited: string | undefined;
  /** The monotonic time since which the longest-running Pod has been up, or Infinity if none is. */
  upSince: number;
  /** Whether a Pod has lost its readiness for a reason of its own. */
  hasLapse: boolean;
}

export class PodHistory {
  #pods = new Map<string, KnownPod>();

  update(samples: readonly PodSample[], reading: Reading): PodFindings {
    const before = this.#pods;
    const pods = samples.map((sample) => followPod(sample, before.get(sample.uid), reading));
    this.#pods = new Map(pods.map((pod) => [pod.uid, pod]));
    const ready = pods.filter(({ state }) => state === "Ready");
    const unready = pods.filter(({ state }) => state === "NotReady");
    const limit = ({ wasReady }: KnownPod): number => wasReady ? POD_SETTLE_MS : reading.timeoutMs;
    const overdue = unready.find((pod) => reading.now - pod.since >= limit(pod));
    // Under constant scaling some Pod is always starting. It is not awaited while the ones before it keep becoming ready.
    const provenUntil = ready.flatMap(({ uid }) => before.get(uid) ?? []).filter(({ state }) => state === "NotReady")
      .reduce((latest, { since }) => Math.max(latest, since), -Infinity);
    const awaited = pods.find(({ state }) => state === "Unscheduled") ??
      unready.find((pod) => provenUntil === -Infinity || pod.since <= provenUntil || pod.wasReady || pod.exits > 0);
    return {
      crash: pods.find(({ crash }) => crash)?.crash,
      overdue: overdue && `Pod ${overdue.name} has not been ready for ${Math.round(limit(overdue) / 1000)}s`,
      awaited: awaited &&
        `Pod ${awaited.name} ${awaited.state === "Unscheduled" ? "cannot be scheduled" : "is not ready yet"}`,
      upSince: ready.reduce((earliest, { since }) => Math.min(earliest, since), Infinity),
      hasLapse: unready.some(({ wasReady }) => wasReady),
    };
  }
}

function followPod(pod: PodSample, known: KnownPod | undefined, { now, readyAt, isHealthy }: Reading): KnownPod {
  const isReady = pod.state === "Ready";
  // The workload's status can show a readiness that has ended before the Pod was first read.
  const wasBrieflyReady = !known && isHealthy && !isReady && pod.exits > 0;
  const hasExited = known
    ? pod.exits > known.exits
    : wasBrieflyReady || (pod.lastExit?.finishedAt ?? 0) > (readyAt ?? Infinity);
  // After a disruption the Pod starts again, and may have to wait for its dependencies like a new one.
  const isDisrupted = pod.state === "Disrupted" || (hasExited && pod.lastExit!.isLost);
  const wasReady = !isDisrupted && (known?.wasReady ?? (wasBrieflyReady || pod.createdAt <= (readyAt ?? -Infinity)));
  const isCrashed = wasReady && (hasExited || (!isReady && known?.crash !== undefined));
  return {
    ...pod,
    since: known?.state === pod.state && !(isReady && hasExited) ? known.since : now,
    wasReady: wasReady || isReady,
    crash: isCrashed ? pod.lastExit : undefined,
  };
}

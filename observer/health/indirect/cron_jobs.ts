/** Judges a changed CronJob by the Jobs that it starts while its revision is promoted. @module */
import { getField, getNumber, getString } from "../../../shared/base/json_fields/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { assess } from "../../../shared/cluster/health/mod.ts";
import { type KubeClient, type Resource, StatusError } from "../../../shared/kube/client/mod.ts";
import { digestSpec } from "../../live/mod.ts";
import type { EntryCache } from "../cache.ts";
import type { LiveObject } from "../causes/finder.ts";
import type { Standing } from "../standing.ts";
import { AWAIT_POLL_MS, LAST_READ_MS, type PodFacts, POLL_MS } from "../pods/tracker.ts";

const JOBS: Resource = { group: "batch", version: "v1", plural: "jobs", kind: "Job", namespaced: true };

interface CronJobState extends Standing {
  /** Whether the rollout has created the CronJob. */
  isNew: boolean;
  now: number;
  targetTime: number;
  cached: Pick<EntryCache, "idleJobs">;
  listJobs(): Promise<LiveObject[]>;
}

/** Returns the facts, in which `readyAt` is the time of the change, and the ms until the Jobs must be read again. */
export async function followCronJob(
  cronJob: LiveObject,
  known: PodFacts | undefined,
  state: CronJobState,
): Promise<[PodFacts, number]> {
  const template = digestSpec(getField(cronJob, "spec", "jobTemplate") ?? {});
  const isChanged = known ? known.template !== template : state.isNew;
  const readyAt = isChanged
    ? rfc3339(state.targetTime)
    : state.cleanStart && state.cleanStart > (known?.readyAt ?? "")
    ? undefined
    : known?.readyAt;
  const facts: PodFacts = { template, instance: "", replicas: 0, phase: "Stable", ...readyAt && { readyAt } };
  if (!readyAt || !state.isPromoting) return [facts, Infinity];
  try {
    const jobs = (await state.listJobs()).filter(({ metadata }) =>
      metadata.ownerReferences?.some(({ uid }) => uid === cronJob.metadata.uid) &&
      readCreation(metadata) > Date.parse(readyAt)
    );
    Object.assign(facts, judgeJobs(jobs, state, isChanged ? undefined : known?.fault));
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    const advice = error.code === 403
      ? "allow Convoy's identity on the cluster to list jobs in its namespace"
      : `listing jobs failed with ${error.code}`;
    if (error.code !== 403 || hasOpenRun(cronJob, readyAt)) facts.unknown = `its Jobs cannot be read; ${advice}`;
  }
  // A Job that starts or ends changes the CronJob's status. Its failing Pods do not.
  const untilLastRead = state.soakEndsAt === undefined ? Infinity : state.soakEndsAt - LAST_READ_MS - state.now;
  const interval = facts.unknown ? AWAIT_POLL_MS : state.soakEndsAt === undefined ? Infinity : POLL_MS;
  return [facts, untilLastRead > 0 ? Math.min(untilLastRead, interval) : interval];
}

/** Whether the CronJob's own status shows a run since the change that has not succeeded. */
function hasOpenRun(cronJob: LiveObject, changedAt: string): boolean {
  const read = (field: string): number => Date.parse(getString(cronJob, "status", field) ?? "") || 0;
  return read("lastScheduleTime") > Math.max(Date.parse(changedAt), read("lastSuccessfulTime"));
}

/** The newest result decides. A failure outlasts its Job, which the history limit may delete. */
function judgeJobs(
  jobs: readonly LiveObject[],
  { targetTime, timeoutMs, cached }: CronJobState,
  fault: string | undefined,
): Pick<PodFacts, "fault" | "unknown"> {
  const before = cached.idleJobs;
  cached.idleJobs = new Map();
  let unknown: string | undefined;
  for (const job of jobs.toSorted((a, b) => readCreation(a.metadata) - readCreation(b.metadata))) {
    const { state } = assess(job);
    const count = (field: string): number => getNumber(job, "status", field) ?? 0;
    const name = `Job ${job.metadata.name}`;
    if (state === "Healthy") [fault, unknown] = [undefined, undefined];
    else if (state === "Degraded") fault = `${name} has failed`;
    else if (state === "Progressing" && count("ready") + count("succeeded") === 0) {
      // A Job whose image cannot be pulled never fails. One that is ending or was evicted has no ready Pod either.
      const isOverdue = targetTime - cached.idleJobs.getOrInsert(name, before?.get(name) ?? targetTime) >= timeoutMs;
      unknown = `${name} has no running Pod`;
      if (isOverdue && count("active") > 0) fault = unknown;
    }
  }
  return fault ? { fault } : unknown ? { unknown } : {};
}

function readCreation({ creationTimestamp = "" }: LiveObject["metadata"]): number {
  return Date.parse(creationTimestamp);
}

export async function listJobs(client: KubeClient, namespace: string, signal: AbortSignal): Promise<LiveObject[]> {
  const { items } = await client.list<LiveObject>(JOBS, { namespace, signal });
  return items.map((job) => Object.assign(job, { apiVersion: "batch/v1", kind: "Job" }));
}

/** Judges a CronJob of a ReleaseSet by the results of its runs. docs/reference/health.md has the rule. @module */
import { POD_SETTLE_MS } from "../../../shared/api/state/mod.ts";
import { getField, getItems, getNumber, getString } from "../../../shared/base/json_fields/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { assess } from "../../../shared/cluster/health/mod.ts";
import { type KubeClient, type Resource, StatusError } from "../../../shared/kube/client/mod.ts";
import { digestSpec, type LiveObject } from "../../live/mod.ts";
import type { EntryCache } from "../cache.ts";
import type { Standing } from "../standing.ts";
import { AWAIT_POLL_MS, LAST_READ_MS, omitUnset, type PodFacts, POLL_MS } from "../pods/tracker.ts";

const JOBS: Resource = { group: "batch", version: "v1", plural: "jobs", kind: "Job", namespaced: true };

interface CronJobState extends Standing {
  now: number;
  targetTime: number;
  cached: Pick<EntryCache, "waitingSince">;
  listJobs(): Promise<LiveObject[]>;
}

type Runs = NonNullable<PodFacts["runs"]>;

interface Run {
  name: string;
  /** In ms on the cluster's clock. */
  startedAt: number;
  /** An `Idle` run has no ready Pod. A `Retrying` one has, but an earlier Pod has failed. */
  state: "Succeeded" | "Failed" | "Idle" | "Retrying" | "Running";
}

/** Returns the facts, in which `readyAt` is the arrival of the version, and the ms until the Jobs must be read again. */
export async function followCronJob(
  cronJob: LiveObject,
  known: PodFacts | undefined,
  state: CronJobState,
): Promise<[PodFacts, number]> {
  const { soak, soakEndsAt = Infinity, isPromoting, now } = state;
  const { readyAt, runs: stored } = openRecord(known, state);
  // Between promotions, the CronJob's own status is enough.
  const jobs = isPromoting || state.isNewRender ? await readJobs(cronJob, state) : [];
  const all = addLastRun(Array.isArray(jobs) ? jobs : [], cronJob);
  const own = all.filter(({ startedAt }) => startedAt > parseTime(readyAt));
  const { runs: current, awaited } = recordRuns(stored, own, state);
  const succeededAt = parseTime(getString(cronJob, "status", "lastSuccessfulTime"));
  const runs = omitUnset(recordOldFailure(current, all, readyAt, succeededAt, state));

  const isAtStake = runs.result !== "Succeeded" && !runs.failingSince;
  const failure = runs.result && `${runs.problem}, and no run of this version has succeeded`;
  const isUnread = !Array.isArray(jobs) && (!jobs.isDenied || own.length > 0);
  const isFault = (soak === "Over" && !isUnread) || (isPromoting && known?.fault && !state.isNewRender);
  const fault = isAtStake && isFault ? failure : undefined;
  const unknown = !isAtStake || !soak || fault ? undefined : isUnread ? jobs.error : failure ?? awaited;
  const template = digestSpec(getField(cronJob, "spec", "jobTemplate") ?? {});
  const facts: PodFacts = { template, instance: "", replicas: 0, phase: "Stable", readyAt, runs, fault, unknown };
  // A Job that starts or ends changes the CronJob's status. Its failing Pods do not.
  const interval = unknown ? AWAIT_POLL_MS : soak ? POLL_MS : Infinity;
  const untilLastRead = soakEndsAt - LAST_READ_MS - now;
  return [omitUnset(facts), untilLastRead > 0 ? Math.min(untilLastRead, interval) : interval];
}

/** Begins the record of a new version. It inherits only what happened under versions that passed. */
function openRecord(known: PodFacts | undefined, state: CronJobState): { readyAt: string | undefined; runs: Runs } {
  const { isNewRender, cleanStart, isUnproven, targetTime, now } = state;
  const { readyAt, runs } = known ?? {};
  if (isNewRender) {
    const { failingSince, problem }: Runs = runs?.failingSince ? runs : {};
    const passed = cleanStart
      ? omitUnset({ from: readyAt, until: rfc3339(Date.parse(cleanStart) + targetTime - now) })
      : runs?.passed;
    return { readyAt: rfc3339(targetTime), runs: { failingSince, problem, passed } };
  }
  if (runs || !isUnproven) return { readyAt, runs: runs ?? {} };
  // An older version of Convoy began this promotion, and recorded only when the template changed.
  const until = readyAt ?? rfc3339(targetTime);
  return { readyAt: until, runs: { passed: { until } } };
}

/** Records the runs of the current version, because the history limits delete their Jobs. */
function recordRuns(stored: Runs, own: readonly Run[], state: CronJobState): { runs: Runs; awaited?: string } {
  const { cached, targetTime, timeoutMs } = state;
  // A Job whose image cannot be pulled never fails. One that is ending or was evicted has no ready Pod either.
  const waiting = own.findLast(({ state }) => state === "Idle" || state === "Retrying");
  cached.waitingSince = waiting && (cached.waitingSince ?? targetTime);
  const isOverdue = targetTime - (cached.waitingSince ?? Infinity) >= timeoutMs;
  const failed = own.find(({ state }) => state === "Failed" || (state === "Idle" && isOverdue));
  const result = own.some(({ state }) => state === "Succeeded") ? "Succeeded" : stored.result ?? (failed && "Failed");
  const problem = stored.problem ?? (failed && describeRun(failed));
  return { runs: { ...stored, result, problem }, ...waiting && !isOverdue && { awaited: describeRun(waiting) } };
}

/** Records a failure under a version that passed, until a later run succeeds. Its run may end after that version was replaced. */
function recordOldFailure(
  runs: Runs,
  all: readonly Run[],
  readyAt: string | undefined,
  succeededAt: number,
  state: CronJobState,
): Runs {
  const { targetTime, isUnproven, isPromoting, soak } = state;
  const successes = all.filter(({ state }) => state === "Succeeded").map(({ startedAt }) => startedAt);
  const isUnresolved = (time: number): boolean => time >= succeededAt && successes.every((success) => time > success);
  if (runs.failingSince && isUnresolved(Date.parse(runs.failingSince))) return runs;
  const hasPassed = (time: number): boolean =>
    time > parseTime(readyAt)
      ? !isUnproven && !soak
      : time > parseTime(runs.passed?.from) && time <= parseTime(runs.passed?.until);
  const failed = all.find(({ startedAt, state }) =>
    (state === "Failed" || (state === "Idle" && targetTime - startedAt >= POD_SETTLE_MS)) && hasPassed(startedAt) &&
    isUnresolved(startedAt)
  );
  if (failed) return { ...runs, failingSince: rfc3339(failed.startedAt), problem: describeRun(failed) };
  return { ...runs, failingSince: undefined, problem: isPromoting ? runs.problem : undefined };
}

function parseTime(time: string | undefined): number {
  return time ? Date.parse(time) : -Infinity;
}

function describeRun({ name, state }: Run): string {
  return `${name} ${state === "Failed" ? "has failed" : state === "Idle" ? "has no running Pod" : "is retrying"}`;
}

/** Returns the runs that still have a Job, oldest first. */
async function readJobs(
  cronJob: LiveObject,
  state: CronJobState,
): Promise<Run[] | { error: string; isDenied: boolean }> {
  try {
    return (await state.listJobs())
      .filter(({ metadata }) => metadata.ownerReferences?.some(({ uid }) => uid === cronJob.metadata.uid))
      .map(toRun).sort((a, b) => a.startedAt - b.startedAt);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    const isDenied = error.code === 403;
    const advice = isDenied
      ? "allow Convoy's identity on the cluster to list jobs in its namespace"
      : `listing jobs failed with ${error.code}`;
    return { error: `its Jobs cannot be read; ${advice}`, isDenied };
  }
}

function toRun(job: LiveObject): Run {
  const { name, creationTimestamp = "" } = job.metadata;
  const run = { name: `Job ${name}`, startedAt: Date.parse(creationTimestamp) };
  const { state } = assess(job);
  const count = (field: string): number => getNumber(job, "status", field) ?? 0;
  if (state === "Healthy" || state === "Degraded") {
    return { ...run, state: state === "Healthy" ? "Succeeded" : "Failed" };
  }
  if (state !== "Progressing" || count("succeeded") > 0) return { ...run, state: "Running" };
  return { ...run, state: count("ready") === 0 ? "Idle" : count("failed") > 0 ? "Retrying" : "Running" };
}

/** Adds the last scheduled run from the CronJob's own status, unless its Job is among the runs. */
function addLastRun(runs: readonly Run[], cronJob: LiveObject): readonly Run[] {
  const read = (field: string): number => Date.parse(getString(cronJob, "status", field));
  const startedAt = read("lastScheduleTime");
  if (!startedAt || runs.some((run) => run.startedAt >= startedAt)) return runs;
  const isActive = getItems(cronJob, "status", "active").length > 0;
  const state = read("lastSuccessfulTime") >= startedAt ? "Succeeded" : isActive ? "Running" : "Failed";
  return [...runs, { name: `the run of ${rfc3339(startedAt)}`, startedAt, state }];
}

export async function listJobs(client: KubeClient, namespace: string, signal: AbortSignal): Promise<LiveObject[]> {
  const { items } = await client.list<LiveObject>(JOBS, { namespace, signal });
  return items.map((job) => Object.assign(job, { apiVersion: "batch/v1", kind: "Job" }));
}

/** Simulates the Job controller. @module */
import { getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { createTimedRollout, RESOURCES, type SimController } from "./contract.ts";
import { buildCondition, getName, getNamespace, getNumber, getUid, hasBrokenImage } from "./fields.ts";
import { podNames, syncPods } from "./pods.ts";

const NO_READY_PODS = { ready: 0, terminating: 0, uncountedTerminatedPods: {} };

const isFinished = (status: JsonObject) =>
  getItems(status, "conditions").some((c) =>
    ["Complete", "Failed"].includes(getString(c, "type")) && c["status"] === "True"
  );

/** A Job runs for `delays.job`, then completes, or fails if its pods crash. */
export const jobs: SimController = {
  resource: RESOURCES.Job,
  async reconcile(object, ctx) {
    const spec = getObject(object, "spec");
    const before = getObject(object, "status");
    if (isFinished(before)) return undefined;
    const { now, delays } = ctx;
    if (spec["suspend"] === true) {
      await ctx.store.writeStatus(RESOURCES.Job, object, {
        conditions: [
          buildCondition(before, "Suspended", "True", "JobSuspended", "Job suspended", now, "lastProbeTime"),
        ],
        ...NO_READY_PODS,
      });
      return undefined;
    }
    const completions = getNumber(spec, "completions", 1);
    const parallelism = Math.min(getNumber(spec, "parallelism", 1), completions);
    const startTime = getString(before, "startTime") || rfc3339(now);
    // startTime is truncated to seconds, so the exact end time is cached in memory.
    const rollout = ctx.rollouts.getOrInsertComputed(getUid(object), () =>
      createTimedRollout(
        (getString(before, "startTime") ? Date.parse(startTime) : now) + delays.job,
      ));
    const crash = ctx.faults.crashes("Job", getNamespace(object), getName(object)) ||
      hasBrokenImage(getObject(spec, "template"));
    if (ctx.children) {
      const names = podNames(object, now < rollout.readyAt ? parallelism : completions);
      await syncPods(object, getObject(spec, "template"), names, ctx);
    }
    if (now < rollout.readyAt) {
      await ctx.store.writeStatus(RESOURCES.Job, object, { startTime, active: parallelism, ...NO_READY_PODS });
      return rollout.readyAt - now;
    }
    const buildStatus = crash ? buildFailedStatus : buildCompleteStatus;
    await ctx.store.writeStatus(RESOURCES.Job, object, buildStatus(object, startTime, now));
    return undefined;
  },
};

function buildCompleteStatus(object: JsonObject, startTime: string, now: number): JsonObject {
  const before = getObject(object, "status");
  const message = "Reached expected number of succeeded pods";
  const build = (type: string) =>
    buildCondition(before, type, "True", "CompletionsReached", message, now, "lastProbeTime");
  return {
    conditions: [build("SuccessCriteriaMet"), build("Complete")],
    startTime,
    completionTime: rfc3339(now),
    succeeded: getNumber(getObject(object, "spec"), "completions", 1),
    ...NO_READY_PODS,
  };
}

function buildFailedStatus(object: JsonObject, startTime: string, now: number): JsonObject {
  const before = getObject(object, "status");
  const message = "Job has reached the specified backoff limit";
  const build = (type: string) =>
    buildCondition(before, type, "True", "BackoffLimitExceeded", message, now, "lastProbeTime");
  return {
    conditions: [build("FailureTarget"), build("Failed")],
    startTime,
    failed: getNumber(getObject(object, "spec"), "backoffLimit", 6) + 1,
    ...NO_READY_PODS,
  };
}

/** Health rules for Pod, Job and CronJob. @module */
import { getField, getItems, getNumber, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import {
  degradeAfterTimeout,
  degraded,
  formatCondition,
  getCondition,
  healthy,
  matchCondition,
  progressing,
  suspended,
  unknown,
} from "./helpers.ts";
import type { Assessment, HealthContext } from "./types.ts";

/** Matches the reasons of a waiting container that indicate a failure rather than a normal startup. */
export const CONTAINER_FAILURE =
  /^(Err.*|.*Error|.*BackOff|InvalidImageName|RegistryUnavailable|ContainerCannotRun|DeadlineExceeded)$/;

/** A Pod is Healthy once it is ready or, unless its restart policy is Always, once it has succeeded. */
export function assessPod(object: JsonObject, ctx: HealthContext): Assessment {
  const phase = getString(object, "status", "phase");
  if (phase === "Succeeded") return healthy("completed");
  const reason = [getString(object, "status", "reason"), getString(object, "status", "message")].filter(Boolean).join(
    ": ",
  );
  if (phase === "Failed") return degraded(reason || describeFailedContainer(object) || "failed");
  if (phase === "Unknown") return unknown(reason || "the Pod's node is unreachable");

  for (
    const [list, label] of [["initContainerStatuses", "init container"], ["containerStatuses", "container"]] as const
  ) {
    for (const container of getItems(object, "status", list)) {
      // A container in a crash loop alternates between terminated and waiting.
      const crashedAgain = getNumber(container, "restartCount") &&
        getNumber(container, "state", "terminated", "exitCode");
      const waiting = crashedAgain ? "CrashLoopBackOff" : getString(container, "state", "waiting", "reason");
      if (!CONTAINER_FAILURE.test(waiting)) continue;
      // Other messages change with every retry, or contain the output of a lifecycle hook.
      const detail = waiting === "CreateContainerConfigError"
        ? getString(container, "state", "waiting", "message")
        : "";
      return degraded(`${label} ${getString(container, "name")}: ${waiting}${detail ? `: ${detail}` : ""}`);
    }
  }
  const scheduled = matchCondition(object, "PodScheduled", "False");
  if (scheduled) {
    const gated = scheduled.reason === "SchedulingGated";
    return gated
      ? suspended(formatCondition(scheduled))
      : degradeAfterTimeout(formatCondition(scheduled), scheduled.since, ctx);
  }
  const initContainers = getItems(object, "spec", "initContainers").filter((container) =>
    getString(container, "restartPolicy") !== "Always"
  );
  if (phase !== "Running") {
    const statuses = getItems(object, "status", "initContainerStatuses");
    const unfinished = initContainers.filter((container) => {
      const status = statuses.find((s) => getString(s, "name") === getString(container, "name"));
      return !status || getNumber(status, "state", "terminated", "exitCode") !== 0;
    });
    if (phase === "Pending" && unfinished.length > 0) {
      return progressing(
        `${initContainers.length - unfinished.length} of ${initContainers.length} init containers done`,
      );
    }
    return progressing(phase ? "containers are not running yet" : "not scheduled yet");
  }
  const policy = getString(object, "spec", "restartPolicy") || "Always";
  if (policy === "Never") {
    const failed = describeFailedContainer(object);
    if (failed) return degraded(failed);
  }
  // Like a Job, a Pod that runs to completion is not Healthy until it has finished.
  if (policy !== "Always") return progressing("waiting for the Pod to complete");
  const ready = getCondition(object, "Ready");
  if (ready?.status === "True") return healthy();
  const statuses = getItems(object, "status", "containerStatuses");
  const readyCount = statuses.filter((container) => getField(container, "ready") === true).length;
  if (statuses.length > 0 && readyCount < statuses.length) {
    return progressing(`${readyCount} of ${statuses.length} containers ready`);
  }
  return progressing(ready ? formatCondition(ready) : "not ready yet");
}

/** Whether the cluster has ended a Pod that runs to completion, so that its failure is no result. */
export function isLostPod(pod: JsonObject): boolean {
  if (getString(pod, "status", "phase") === "Succeeded") return false;
  return getString(pod, "metadata", "deletionTimestamp") !== "" ||
    (getString(pod, "status", "phase") === "Failed" && matchCondition(pod, "DisruptionTarget", "True") !== undefined) ||
    ["Evicted", "NodeLost", "NodeShutdown", "Terminated"].includes(getString(pod, "status", "reason"));
}

function describeFailedContainer(object: JsonObject): string {
  for (const list of ["initContainerStatuses", "containerStatuses"]) {
    for (const container of getItems(object, "status", list)) {
      const code = getNumber(container, "state", "terminated", "exitCode");
      if (code === undefined || code === 0) continue;
      // The termination message is the container's own output, which may contain secrets.
      const detail = getString(container, "state", "terminated", "reason");
      return `container ${getString(container, "name")} exited with code ${code}${detail ? `: ${detail}` : ""}`;
    }
  }
  return "";
}

export function assessJob(object: JsonObject): Assessment {
  const done = getNumber(object, "status", "succeeded") ?? 0;
  const completions = getNumber(object, "spec", "completions");
  const failed = matchCondition(object, "Failed", "True");
  if (failed) return degraded(formatCondition(failed));
  if (matchCondition(object, "Complete", "True")) return healthy(`completed, ${done} succeeded`);
  const failing = matchCondition(object, "FailureTarget", "True");
  if (failing) return progressing(`failing: ${formatCondition(failing)}`);
  if (matchCondition(object, "SuccessCriteriaMet", "True")) {
    return progressing("succeeded, waiting for the remaining Pods to terminate");
  }
  const suspend = getField(object, "spec", "suspend");
  if (suspend === true || matchCondition(object, "Suspended", "True")) {
    // If the spec has resumed the Job, the Suspended condition is stale.
    return suspend === false ? progressing("waiting for the Job controller to resume the Job") : suspended("suspended");
  }
  if (getNumber(object, "spec", "parallelism") === 0) return suspended("paused because spec.parallelism is 0");
  if (!getString(object, "status", "startTime")) return progressing("not started yet");
  return progressing(
    `${done}${completions === undefined ? "" : ` of ${completions}`} succeeded, ` +
      `${getNumber(object, "status", "active") ?? 0} active, ${getNumber(object, "status", "failed") ?? 0} failed`,
  );
}

/** A CronJob is Healthy unless it is suspended. Its Jobs are not part of the Release and are not assessed. */
export function assessCronJob(object: JsonObject): Assessment {
  return getField(object, "spec", "suspend") === true ? suspended("suspended") : healthy();
}

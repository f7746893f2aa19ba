/**
 * Describes why a Pod is failing. A description stays the same across retries and replicas. It never quotes output of a
 * container, probe, registry or volume driver, which could contain secrets.
 * @module
 */
import { getField, getItems, getNumber, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { matchCondition } from "./helpers.ts";

const PULL_FAILURES: readonly [RegExp, string][] = [
  [/no match for platform|no matching manifest/i, "not built for the node's platform"],
  [/too ?many ?requests/i, "rate limited"],
  [/unauthorized|denied|forbidden|authorization failed/i, "access denied"],
  [/not found|manifest unknown/i, "not found"],
  [/x509:|tls:/, "TLS error"],
  [/dial tcp|i\/o timeout/, "registry unreachable"],
];
const MISSING_VOLUME_SOURCE = /(secret|configmap) "[^"]+" not found|references non-existent \w+ key: [\w.-]+/;
/** The exit codes of a process that SIGKILL or SIGTERM ended. */
const KILLED = [137, 143];
/** How long a restarted container must run before its last exit no longer explains why it is not ready. */
const RECENT_RESTART_MS = 60_000;

/** Whether the kubelet has evicted the Pod for exceeding one of its own storage limits, and not for its node's sake. */
export function hasExceededStorage(pod: JsonObject): boolean {
  return getString(pod, "status", "reason") === "Evicted" &&
    /exceeds the (total )?limit|exceeded its local ephemeral storage limit/.test(getString(pod, "status", "message"));
}

/** Returns why a Pod is failing, or undefined if nothing is wrong so far. `events` are the Pod's, newest first. */
export function describePod(pod: JsonObject, events: readonly JsonObject[], now: number): string | undefined {
  const reason = getString(pod, "status", "reason");
  if (reason) {
    const resource = /low on resource: [\w-]+/.exec(getString(pod, "status", "message"));
    return `pod failed (${reason})${resource ? `: the node was ${resource[0]}` : ""}`;
  }
  const unscheduled = matchCondition(pod, "PodScheduled", "False");
  if (unscheduled) {
    const detail = unscheduled.message.slice(0, 2000).replace(
      /[\s.,]*((no new claims to deallocate|preemption:).*)?$/s,
      "",
    );
    return `pod cannot be scheduled (${unscheduled.reason}): ${detail}`;
  }
  for (const [list, label] of [["initContainer", "init container"], ["container", "container"]]) {
    for (const status of getItems(pod, "status", `${list}Statuses`)) {
      const name = getString(status, "name");
      const spec = getItems(pod, "spec", `${list}s`).find((container) => container.name === name) ?? {};
      const own = events.filter((event) => getString(event, "involvedObject", "fieldPath").endsWith(`{${name}}`));
      const restartPolicy = getString(spec, "restartPolicy") || getString(pod, "spec", "restartPolicy") || "Always";
      const isSidecar = list === "initContainer" && spec.restartPolicy === "Always";
      // The kubelet kills the sidecars of a finished Pod.
      if (isSidecar && getString(pod, "status", "phase") === "Failed") continue;
      const cause = describeContainer({
        spec,
        status,
        messages: own.map((event) => getString(event, "message")),
        restarts: restartPolicy !== "Never",
        mayComplete: list === "initContainer" ? !isSidecar : restartPolicy !== "Always",
        isTerminating: getString(pod, "metadata", "deletionTimestamp") !== "",
      }, now);
      if (cause) return `${label} ${name} ${cause}`;
    }
  }
  const unready = matchCondition(pod, "Ready", "False");
  if (unready?.reason === "ReadinessGatesNotReady") return `pod is not ready: ${unready.message}`;
  return describeSetup(pod, events);
}

interface Container {
  spec: JsonObject;
  status: JsonObject;
  /** The messages of the container's Events. */
  messages: string[];
  restarts: boolean;
  /** Whether exit code 0 is a success. */
  mayComplete: boolean;
  isTerminating: boolean;
}

function describeContainer(container: Container, now: number): string | undefined {
  const { spec, status } = container;
  const reason = getString(status, "state", "waiting", "reason");
  const message = getString(status, "state", "waiting", "message");
  if (/Image|^RegistryUnavailable$|^SignatureValidationFailed$/.test(reason)) {
    const detail = PULL_FAILURES.find(([pattern]) => pattern.test(message))?.[1];
    // The kubelet alternates between these two reasons.
    const stable = reason === "ErrImagePull" ? "ImagePullBackOff" : reason;
    return `cannot pull image ${getString(spec, "image")} (${stable})${detail ? `: ${detail}` : ""}`;
  }
  if (reason === "CreateContainerConfigError") return `cannot start (${reason}): ${message.replace(/ \(pod: .*/s, "")}`;
  const runningMs = now - Date.parse(getString(status, "state", "running", "startedAt"));
  // Report the last exit of a Job's container even though it is ready. The container is ready during each retry, and
  // its Pod is deleted as soon as the last retry starts, so there may be no later chance.
  if (status.ready) return container.mayComplete && runningMs < RECENT_RESTART_MS ? describeExit(container) : undefined;
  const probe = getField(status, "state", "running") ? describeProbe(container, runningMs) : undefined;
  if (probe && runningMs > RECENT_RESTART_MS) return probe;
  return describeExit(container) ?? probe ?? (/Err|BackOff/.test(reason) ? `cannot start (${reason})` : undefined);
}

function describeExit({ spec, status, messages, restarts, mayComplete, isTerminating }: Container): string | undefined {
  const exit = ["state", "lastState"].map((field) => ({
    code: getNumber(status, field, "terminated", "exitCode"),
    reason: getString(status, field, "terminated", "reason"),
  })).find(({ code, reason }) =>
    // Deleting a Pod kills its containers, which does not explain the original failure.
    code !== undefined && !(isTerminating && KILLED.includes(code) && reason !== "OOMKilled")
  );
  if (!exit || exit.code === 0 && mayComplete) return undefined;
  const probe = exit.reason !== "OOMKilled" &&
    messages.map((text) => /^Container \S+ failed (liveness|startup) probe/.exec(text)?.[1]).find(Boolean);
  // Container runtimes sometimes report an OOM kill as an ordinary SIGKILL.
  const limit = exit.code === 137 && exit.reason === "Error" && getString(spec, "resources", "limits", "memory");
  const hint = limit ? `, possibly out of memory (limit ${limit})` : "";
  return `${restarts ? "is crashing (CrashLoopBackOff)" : "failed"} with exit code ${exit.code} ` +
    `(${exit.reason || "Error"})${probe ? ` after failing its ${probe} probe` : hint}`;
}

function describeProbe({ spec, status, messages }: Container, runningMs: number): string | undefined {
  const type = status.started === false && spec.startupProbe ? "startup" : "readiness";
  const probe = spec[`${type}Probe`];
  const isReported = messages.some((text) => text.toLowerCase().startsWith(`${type} probe `));
  // Events expire, and the credentials may not allow reading them. Without one, infer the failure from a container that
  // has been running for longer than its probe allows.
  const allowedSeconds = (getNumber(probe, "initialDelaySeconds") ?? 0) +
    (getNumber(probe, "periodSeconds") ?? 10) * (getNumber(probe, "failureThreshold") ?? 3);
  return isReported || probe && runningMs > allowedSeconds * 1000 ? `is failing its ${type} probe` : undefined;
}

/** Describes a failure to set up the volumes or the sandbox, which only Events report. */
function describeSetup(pod: JsonObject, events: readonly JsonObject[]): string | undefined {
  if (getString(pod, "status", "phase") !== "Pending" || matchCondition(pod, "PodReadyToStartContainers", "True")) {
    return undefined;
  }
  // The kubelet creates the sandbox after it has mounted the volumes, so any mount failures are already resolved.
  if (events.some((event) => event.reason === "FailedCreatePodSandBox")) {
    return "pod sandbox cannot be created (FailedCreatePodSandBox)";
  }
  const causes = events.flatMap((event) => {
    const reason = getString(event, "reason");
    const message = getString(event, "message");
    const volume = /^Failed(Mount|AttachVolume|MapVolume)$/.test(reason) && /for volume "([^"]+)"/.exec(message)?.[1];
    const detail = MISSING_VOLUME_SOURCE.exec(message)?.[0];
    return volume ? [`volume ${volume} cannot be mounted (${reason})${detail ? `: ${detail}` : ""}`] : [];
  });
  // Several volumes fail in turn, so the order of their Events must not matter.
  return causes.sort().find((cause) => MISSING_VOLUME_SOURCE.test(cause)) ?? causes[0];
}

/**
 * Describes a rejected Pod creation. The Pod's generated name and the current quota usage are omitted, so that the
 * description stays the same across retries.
 */
export function describeRejection(message: string): string {
  const detail = message
    .replace(/^.*?(Error creating|create .*? failed error): /i, "")
    .replace(/^.*?pods? "[^"]*" is (forbidden|invalid): /i, "")
    .replace(/, used: \S+,/, ",");
  return `pod cannot be created (FailedCreate): ${detail}`;
}

/** Whether a message includes the cause of a container that has run, and therefore has a log. */
export function hasContainerLog(message: string): boolean {
  return /exit code|is crashing|probe/.test(message);
}

/** Whether a cause is that of a container that crashes, or that cannot be pulled or started. */
export function isContainerFailure(message: string): boolean {
  return /exit code|cannot pull image|cannot start/.test(message);
}

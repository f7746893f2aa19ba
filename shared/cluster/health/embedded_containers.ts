/** Reads the container states that an operator has copied from its Pods into a custom object's status. @module */
import { getField, getNumber, getString } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import type { CustomStatus } from "./custom_status.ts";
import { degraded, type Field, healthy, progressing } from "./helpers.ts";
import { CONTAINER_FAILURE } from "./pods.ts";
import type { Assessment } from "./types.ts";

/** The reasons that only the kubelet uses, so that they are recognizable outside a container state. */
const KUBELET_FAILURE =
  /^(Init:)?(CrashLoopBackOff|ImagePullBackOff|ErrImage\w+|InvalidImageName|(Create|Run)Container\w*Error)$/;
const REASON_FIELD = /^(?!last|previous)\w*(reason|state|status|phase)$/i;

/** Returns the worst state of the embedded containers, or undefined if there are none or they no longer matter. */
export function assessContainers({ sections, summary, isStopped, hasCompleted }: CustomStatus): Assessment | undefined {
  if (isStopped || summary?.type === "Succeeded" && summary.status === "True") return undefined;
  const isReady = summary?.status === "True" || hasCompleted;
  const results = sections.flatMap((section) =>
    findFailure(section, isReady) ?? (isReady ? [] : assessState(section) ?? [])
  );
  return results.find(({ state }) => state === "Degraded") ?? results.find(({ state }) => state === "Progressing") ??
    results[0];
}

/** The messages are omitted, because they change with every retry and can contain the container's output. */
function findFailure({ path, value, parent }: Field<JsonObject>, isReady: boolean): Assessment | undefined {
  const waiting = getString(value, "waiting", "reason");
  const reason = CONTAINER_FAILURE.test(waiting)
    ? waiting
    : Object.keys(value).filter((name) => REASON_FIELD.test(name)).map((name) => getString(value, name))
      .find((text) => KUBELET_FAILURE.test(text));
  // The kubelet alternates between these two reasons.
  if (reason) return degraded(`${path}: ${reason.replace("ErrImagePull", "ImagePullBackOff")}`);
  const exitCode = getNumber(value, "terminated", "exitCode");
  if (!exitCode) return undefined;
  // A container in a crash loop alternates between terminated and waiting.
  if (getNumber(parent, "restartCount")) return degraded(`${path}: CrashLoopBackOff`);
  return isReady ? undefined : degraded(`${path}: the container exited with code ${exitCode}`);
}

function assessState({ path, value, parent }: Field<JsonObject>): Assessment | undefined {
  const waiting = getString(value, "waiting", "reason");
  if (waiting) return progressing(`${path}: ${waiting}`);
  if (!isObject(value.running) || Object.keys(value.running).some((name) => name !== "startedAt")) return undefined;
  return getField(parent, "ready") === false
    ? progressing(`${path}: the container is not ready`)
    : healthy("the containers are running");
}

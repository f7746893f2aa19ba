/** Assesses hooks that are custom resources and run to completion, such as a Tekton PipelineRun. @module */
import type { JsonObject } from "../../shared/base/json/mod.ts";
import {
  alwaysReportsRun,
  assess,
  type Assessment,
  assessOnTarget,
  type CompiledHealthRules,
  isBlank,
  isIgnored,
} from "../../shared/cluster/health/mod.ts";
import { type Target, unconfined } from "../../shared/cluster/target/mod.ts";
import { parseApiVersion, type Unstructured } from "../../shared/kube/client/mod.ts";

/**
 * How long a hook without a status counts as Progressing, in case a controller is about to write one. A hook can stay
 * Progressing for longer if the schema in its CRD shows that a status is expected.
 */
const FIRST_STATUS_MS = 10_000;

/**
 * Assesses a hook of a custom kind. The result is Healthy only if its run has succeeded, or if objects of its kind get
 * no status. `startedAt` and `now` are in ms since the epoch.
 */
export async function assessCustomHook(
  target: Target,
  object: Unstructured,
  { rules, startedAt, now }: { rules: CompiledHealthRules; startedAt: number; now: number },
): Promise<Assessment> {
  const result = alwaysReportsRun(parseApiVersion(object.apiVersion).group, object.kind)
    ? assess(object, { rules, now: unconfined(target).serverTime?.() ?? now })
    : await assessOnTarget(target, object, { rules, now });
  if (result.isUnverified) return { state: "Progressing", message: result.message };
  const after = startedAt + FIRST_STATUS_MS - now;
  const content = object as unknown as JsonObject;
  return result.state === "Healthy" && after > 0 && isBlank(content.status) && !isIgnored(content)
    ? { state: "Progressing", message: "waiting for its first status", after }
    : result;
}

/** Assesses the hooks of custom kinds that run to completion. @module */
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
 * How long a hook without a status counts as Progressing, in case a controller is about to write one. This applies if
 * the status schema in the hook's CRD does not already tell Convoy to wait.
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

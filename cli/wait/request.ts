/** Waits for the effect of a pin, a mutation or the end of a pause on a Release. @module */
import type { Release } from "../../shared/api/mod.ts";
import { hasExpired, readReleaseState, reasonHas } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import type { Progress } from "../../shared/relations/mod.ts";
import type { WaitOptions } from "./poll.ts";
import { waitForRollout } from "./rollout.ts";

type RequestField = "pin" | "mutations" | "suspend";

/** @param requested the response to the request that changed `field` */
export function waitForRequest(
  client: KubeClient,
  requested: Release,
  field: RequestField,
  options: WaitOptions,
): Promise<Release> {
  return waitForRollout(client, requested, {
    ...options,
    isSynced: true,
    timeoutMessage: `Release "${requested.metadata.name}" has stored the request, but was not rolled out`,
    evaluateFirst: (current) => evaluateRequest(requested, current, field, options.clock.now()),
  });
}

/** Returns undefined if the rollout of the desired revision decides the result. */
function evaluateRequest(
  requested: Release,
  current: Release,
  field: RequestField,
  now: number,
): Progress<Release> | undefined {
  const { metadata: { name, generation }, spec, status = {} } = current;
  if (!equalJson(spec[field], requested.spec[field])) {
    return { failed: `The request for release "${name}" was replaced: spec.${field} has changed` };
  }
  const { conditions: { Applied: { current: applied } }, holds } = readReleaseState(current);
  if (!applied) return undefined;
  const isExpired = field === "pin" ? spec.pin && !status.pin : field === "mutations" &&
    spec.mutations?.some(({ expiresAt = "" }) =>
      hasExpired(current, { expiresAt }, now) &&
      Date.parse(expiresAt) > Date.parse(requested.status?.reconciledAt ?? "")
    );
  if (isExpired) return { failed: `The request for release "${name}" has expired: see spec.${field}` };
  // While a newer Render is blocked, mutations are applied to the active one.
  const isBehind = holds.includes("Behind") && !holds.includes("Stopped") && !reasonHas(applied.reason, "needsUser");
  const last = status.history?.at(-1);
  if (field !== "mutations" || !isBehind || !last) return undefined;
  if (status.appliedGeneration !== generation && status.applyingGeneration !== generation) return undefined;
  if (last.result === "Progressing") return { pending: `the mutations are being rolled out at ${last.revision}` };
  if (last.result !== "Succeeded") {
    return { failed: `Rollout of release "${name}" failed: ${last.result}: ${last.message ?? last.revision}` };
  }
  return status.appliedGeneration === generation ? { done: current } : undefined;
}

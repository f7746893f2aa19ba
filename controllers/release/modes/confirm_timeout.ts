/** Keeps an unnoticed outage from failing a revision. @module */
import type { Target } from "../../../shared/cluster/target/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { Blocked, catchTargetErrors } from "../../../shared/release/common/blocked.ts";
import { rolloutStatus } from "../../../shared/release/common/queries.ts";
import type { Uses } from "../context.ts";
import type { Outcome } from "../status/outcome.ts";

/**
 * Sends one request before a running rollout fails for lack of time. A connection that drops packets looks like a
 * cluster on which nothing changes, until a ping fails. Returns a blocked outcome if the cluster does not respond.
 */
export async function confirmTimeout(
  { release, status, signal }: Uses<"release" | "status" | "signal">,
  target: Target,
  outcome: Outcome,
): Promise<Outcome> {
  const { rollout, action: _, ...rest } = outcome;
  const mayBeTimeout = ["TimedOut", "HookFailed"].includes(rollout?.verdict.reason ?? "");
  if (!mayBeTimeout || rolloutStatus(outcome.started ?? status) !== "Unknown") return outcome;
  const result = await catchTargetErrors(
    release,
    () =>
      target.client.raw({ method: "GET", path: "/version", signal }).catch((error) => {
        if (!(error instanceof StatusError)) throw error;
      }),
  );
  return result instanceof Blocked ? { ...rest, blocked: result } : outcome;
}

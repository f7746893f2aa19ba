/** Waits for a Plan to finish. @module */
import { PLAN_UNFINISHED, PLANS } from "../../shared/api/mod.ts";
import type { ServedPlanReport } from "../../shared/api/plan/mod.ts";
import { collectionPath, StatusError } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { poll, type PollOptions } from "../wait/poll.ts";

/** A running plan role acknowledges a Plan immediately. This allows for a change of the leader. */
const START_TIMEOUT_MS = 30_000;
const NOT_STARTED =
  'no plan role has picked it up. Check with "convoy check" that the controller manager runs that role';

/** @throws Error if the Plan does not finish in time */
export function awaitReport(
  { client, namespace, clock }: ApiConnection,
  name: string,
  options: Pick<PollOptions, "timeoutMs" | "startedAt">,
): Promise<ServedPlanReport> {
  const path = `${collectionPath(PLANS, namespace)}/${encodeURIComponent(name)}/diff`;
  const startDeadline = clock.monotonic() + START_TIMEOUT_MS;
  return poll<ServedPlanReport>(async (signal) => {
    try {
      return { done: await client.raw<ServedPlanReport>({ method: "GET", path, signal }) };
    } catch (error) {
      const cause = error instanceof StatusError ? error.status.details?.causes?.[0] : undefined;
      if (cause?.reason !== PLAN_UNFINISHED) throw error;
      if (cause.message) return { pending: cause.message };
    }
    return clock.monotonic() < startDeadline
      ? { pending: NOT_STARTED }
      : { failed: `Plan "${name}" did not start: ${NOT_STARTED}` };
  }, {
    ...options,
    clock,
    timeoutMessage: `Plan "${name}" did not finish`,
    timeoutNote: `To keep waiting, run "convoy plan plan/${name} -n ${namespace}"`,
  });
}

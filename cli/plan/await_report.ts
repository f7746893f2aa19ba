/** Waits for a Plan to finish. @module */
import { type Plan, PLANS } from "../../shared/api/mod.ts";
import type { ServedPlanReport } from "../../shared/api/plan/mod.ts";
import { collectionPath } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { poll, type PollOptions } from "../wait/poll.ts";

/** A running plan role acknowledges a Plan immediately. This allows for a change of the leader. */
const START_TIMEOUT_MS = 30_000;
const NOT_STARTED =
  'no plan role has picked it up. Check with "convoy check" that the controller manager runs that role';

/** @throws Error if the Plan does not finish in time */
export function awaitReport(
  { client, namespace }: ApiConnection,
  name: string,
  options: Pick<PollOptions, "timeoutMs" | "startedAt">,
): Promise<ServedPlanReport> {
  const path = `${collectionPath(PLANS, namespace)}/${encodeURIComponent(name)}/diff`;
  const startDeadline = performance.now() + START_TIMEOUT_MS;
  return poll<ServedPlanReport>(async (signal) => {
    const { status } = await client.get<Plan>(PLANS, { namespace, name }, { signal });
    if (status?.result) return { done: await client.raw<ServedPlanReport>({ method: "GET", path, signal }) };
    const progress = status?.conditions?.find(({ type }) => type === "Succeeded");
    if (progress) return { pending: progress.message || progress.reason };
    return performance.now() < startDeadline
      ? { pending: NOT_STARTED }
      : { failed: `Plan "${name}" did not start: ${NOT_STARTED}` };
  }, {
    ...options,
    timeoutMessage: `Plan "${name}" did not finish`,
    timeoutNote: `To keep waiting, run "convoy plan plan/${name} -n ${namespace}"`,
  });
}

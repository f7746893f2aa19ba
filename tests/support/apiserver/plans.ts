/** Plans for tests that run an API server without the plan role. @module */
import { API_VERSION, type Plan, PLANS, SYSTEM_NAMESPACE } from "../../../shared/api/mod.ts";
import { type PlanReport, readPlanResult, readPlanVerdict } from "../../../shared/api/plan/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { putPlanReport } from "../../../shared/release/diff/mod.ts";

export function buildPlan(name: string, spec: Partial<Plan["spec"]> = {}, namespace = "default"): Plan {
  const metadata = { namespace, name };
  return { apiVersion: API_VERSION, kind: "Plan", metadata, spec: { source: { name: "apps" }, ref: "fix", ...spec } };
}

/** Stores a report and the status that refers to it. */
export async function finishPlan(client: KubeClient, plan: Plan, parts: Partial<PlanReport> = {}): Promise<void> {
  const report = { examined: 1, releases: [], diffs: [], notChecked: [], ...parts };
  const reportRef = await putPlanReport(client, plan, report, SYSTEM_NAMESPACE);
  const body = {
    status: {
      result: readPlanResult(report),
      verdict: readPlanVerdict(report),
      baseCommit: report.baseCommit,
      reportRef,
    },
  };
  const { namespace = "", name } = plan.metadata;
  await client.patch(PLANS, { namespace, name }, { type: "merge", body }, { subresource: "status" });
}

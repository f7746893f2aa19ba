/** Shows what a Plan is about and how it ended. @module */
import type { JSX } from "preact";
import type { GitRepository, Plan } from "../../../../../shared/api/mod.ts";
import { toPlanOutcome } from "../../../../../shared/api/plan/mod.ts";
import { Badge } from "../../components/mod.ts";
import { findCondition } from "../common/conditions.tsx";
import { formatCount } from "../common/format.ts";
import { OUTCOME_STYLES } from "../common/report.tsx";

export function PlanBadge({ plan }: { plan: Plan }): JSX.Element {
  const { result, verdict } = plan.status ?? {};
  if (!result) return <Badge tone="progress">{formatPlanState(plan)}</Badge>;
  return <Badge {...OUTCOME_STYLES[toPlanOutcome(result, verdict)]}>{formatPlanState(plan)}</Badge>;
}

export function formatPlanState(plan: Plan): string {
  const { result, verdict } = plan.status ?? {};
  return result ? toPlanOutcome(result, verdict) : findCondition(plan, "Succeeded")?.reason ?? "Pending";
}

export function formatCommit(ref: string): string {
  return /^[0-9a-f]{40,}$/.test(ref) ? ref.slice(0, 7) : ref;
}

export function describePlannedChange({ spec: { pullRequest, ref, files } }: Plan): string {
  if (pullRequest) return `pull request #${pullRequest}`;
  return formatCommit(ref) + (files?.length ? ` with ${formatCount(files.length, "local file")}` : "");
}

/** Whether the repository has moved past the commit into which the plan merged the change. */
export function isPlanOutdated({ metadata, status }: Plan, repository: GitRepository | undefined): boolean {
  const artifact = repository?.status?.artifact;
  if (!artifact || !status?.baseCommit || artifact.revision.endsWith(status.baseCommit)) return false;
  // A plan fetches the branch itself, so its base can be newer than an artifact from before it.
  return Date.parse(artifact.lastUpdateTime) >= Date.parse(metadata.creationTimestamp!);
}

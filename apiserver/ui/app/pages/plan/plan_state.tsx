/** Shows what a Plan is about and how it ended. @module */
import type { JSX } from "preact";
import type { GitRepository, Plan } from "../../../../../shared/api/mod.ts";
import type { PlanResult } from "../../../../../shared/api/plan/mod.ts";
import { Badge, type IconName, type Tone } from "../../components/mod.ts";
import { findCondition } from "../common/conditions.tsx";
import { formatCount } from "../common/format.ts";

/** A plan with changes needs a review, so it has no check mark. */
export const RESULT_STYLES: Record<PlanResult, { tone: Tone; icon: IconName }> = {
  Unchanged: { tone: "ok", icon: "ok" },
  Changed: { tone: "progress", icon: "Plans" },
  Failing: { tone: "bad", icon: "bad" },
  Incomplete: { tone: "warn", icon: "warn" },
};

export function PlanBadge({ plan }: { plan: Plan }): JSX.Element {
  const result = plan.status?.result;
  if (result) return <Badge {...RESULT_STYLES[result]}>{result}</Badge>;
  return <Badge tone="progress">{findCondition(plan, "Succeeded")?.reason ?? "Pending"}</Badge>;
}

export function formatCommit(ref: string): string {
  return /^[0-9a-f]{40,}$/.test(ref) ? ref.slice(0, 7) : ref;
}

export function describeChange({ spec: { pullRequest, ref, files } }: Plan): string {
  if (pullRequest) return `pull request #${pullRequest}`;
  return formatCommit(ref) + (files?.length ? ` with ${formatCount(files.length, "local file")}` : "");
}

/** Whether the repository has moved past the commit into which the plan merged the change. */
export function isOutdated({ metadata, status }: Plan, repository: GitRepository | undefined): boolean {
  const artifact = repository?.status?.artifact;
  if (!artifact || !status?.baseCommit || artifact.revision.endsWith(status.baseCommit)) return false;
  // A plan fetches the branch itself, so its base can be newer than an artifact from before it.
  return Date.parse(artifact.lastUpdateTime) >= Date.parse(metadata.creationTimestamp!);
}

/** The list of ReleaseSets. @module */
import type { JSX } from "preact";
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { formatSetHeadline, readSetHeadline } from "../../../../../shared/api/state/mod.ts";
import { useList } from "../../api/hooks.ts";
import { RELEASE_SETS } from "../../api/resources.ts";
import { type Column, PageHeader } from "../../components/mod.ts";
import { useNamespace } from "../../namespace.ts";
import { ConditionBadge, findCondition } from "../common/conditions.tsx";
import { ObjectList } from "../common/object_list.tsx";
import { ClusterBar } from "./cluster_bar.tsx";
import { StaleBanner } from "./stale_banner.tsx";

const ROLLOUT = "RolloutSucceeded";

const COLUMNS: Column<ReleaseSet>[] = [
  { title: "Rollout", width: "12rem", cell: (set) => <ConditionBadge condition={findCondition(set, ROLLOUT)} /> },
  {
    title: "Clusters",
    width: "16rem",
    isSecondary: true,
    cell: ({ status }) =>
      status?.clusters && (
        <div class="inline-progress">
          <ClusterBar status={status} />
          {status.clusters.succeeded} of {status.clusters.total} succeeded
        </div>
      ),
  },
  {
    title: "Status",
    isSecondary: true,
    cell: (set) => <span class="muted" title={formatSetHeadline(set)}>{readSetHeadline(set).summary}</span>,
  },
];

export function ReleaseSetsPage(): JSX.Element {
  const namespace = useNamespace();
  const sets = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  return (
    <>
      <PageHeader title="ReleaseSets" subtitle="Rollouts across many clusters" />
      <StaleBanner namespace={namespace} />
      <ObjectList label="ReleaseSets" value={sets} resourceOf={() => RELEASE_SETS} columns={COLUMNS}>
        A ReleaseSet rolls out one application to many clusters in steps.
      </ObjectList>
    </>
  );
}

/** The list of Plans, newest first. @module */
import type { JSX } from "preact";
import type { Plan } from "../../../../../shared/api/mod.ts";
import { type Loaded, useList } from "../../api/hooks.ts";
import { PLANS } from "../../api/resources.ts";
import { type Column, PageHeader } from "../../components/mod.ts";
import { useNamespace } from "../../namespace.ts";
import { ObjectList } from "../common/object_list.tsx";
import { Time } from "../../components/time.tsx";
import { describePlannedChange, formatPlanState, PlanBadge } from "./plan_state.tsx";

const getRequester = ({ spec }: Plan): string => spec.requester?.username ?? "Convoy";

const COLUMNS: Column<Plan>[] = [
  {
    title: "Change",
    sortBy: describePlannedChange,
    cell: (plan) => plan.spec.pullRequest ? `#${plan.spec.pullRequest}` : describePlannedChange(plan),
  },
  { title: "Result", width: "11rem", sortBy: formatPlanState, cell: (plan) => <PlanBadge plan={plan} /> },
  {
    title: "Repository",
    width: "14%",
    isSecondary: true,
    sortBy: ({ spec }) => spec.source.name,
    cell: ({ spec }) => spec.source.name,
  },
  { title: "Requested by", width: "15%", isSecondary: true, sortBy: getRequester, cell: getRequester },
  {
    title: "Created",
    width: "8rem",
    isSecondary: true,
    sortBy: ({ metadata }) => metadata.creationTimestamp,
    cell: (plan) => <Time at={plan.metadata.creationTimestamp} />,
  },
];

export function PlansPage(): JSX.Element {
  return (
    <>
      <PageHeader title="Plans" subtitle="What a branch or a pull request would do to every cluster" />
      <PlanList plans={useList<Plan>(PLANS, { namespace: useNamespace() })} />
    </>
  );
}

export function PlanList({ plans }: { plans: Loaded<Plan[]> }): JSX.Element {
  return (
    <ObjectList
      label="Plans"
      value={plans}
      resourceOf={() => PLANS}
      columns={COLUMNS}
      rankOf={({ metadata }) => -Date.parse(metadata.creationTimestamp!)}
      keywordsOf={(plan) => `${describePlannedChange(plan)} ${plan.spec.source.name} ${getRequester(plan)}`}
      statesOf={(plan) => [formatPlanState(plan)]}
    >
      Open a GitRepository under <a href="/ui/sources">Sources</a>, and select Plan. Plans are deleted after a day.
    </ObjectList>
  );
}

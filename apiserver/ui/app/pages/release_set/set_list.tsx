/** The list of ReleaseSets. @module */
import type { JSX } from "preact";
import { useCallback, useMemo } from "preact/hooks";
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  describeDeployed,
  formatSetVersions,
  listStepClusters,
  listSteps,
  OVERALL_STATES,
  readSetHeadline,
} from "../../../../../shared/api/state/mod.ts";
import { useList, useStale } from "../../api/hooks.ts";
import { RELEASE_SETS } from "../../api/resources.ts";
import { type Column, PageHeader } from "../../components/mod.ts";
import { findApplications, SET_LABEL, useFleetReleases } from "../../fleet/applications.ts";
import type { FleetApplication } from "../../fleet/model.ts";
import { useNamespace } from "../../namespace.ts";
import { objectHref, withQuery } from "../../router.ts";
import { ActionLink } from "../actions/action_bar.tsx";
import { findCondition } from "../common/conditions.tsx";
import { formatCount } from "../common/format.ts";
import { ObjectList } from "../common/object_list.tsx";
import { ApplicationBadge, describeApplication } from "./application_state.tsx";
import { ClusterBar } from "./cluster_bar.tsx";
import { Revision } from "./revision.tsx";
import { listSetActions } from "./set_actions.ts";
import { StaleBanner } from "./stale_banner.tsx";
import { formatStepName } from "./steps.ts";

const AWAITING = "Awaiting approval";

const COLUMNS: Column<ReleaseSet>[] = [
  {
    title: "Version",
    width: "17%",
    isSecondary: true,
    sortBy: formatSetVersions,
    cell: (set) => <code class="set-versions" title={formatSetVersions(set)}>{formatSetVersions(set)}</code>,
  },
  {
    title: "Clusters",
    width: "10rem",
    isSecondary: true,
    sortBy: ({ status }) => status?.clusters?.total ?? 0,
    cell: ({ status }) =>
      status?.clusters && (
        <div class="step-progress small">
          {status.clusters.succeeded} of {status.clusters.total} succeeded
          <ClusterBar status={status} />
        </div>
      ),
  },
];

export function ReleaseSetsPage(): JSX.Element {
  const namespace = useNamespace();
  const sets = useList<ReleaseSet>(RELEASE_SETS, { namespace });
  const releases = useFleetReleases(namespace, useStale(namespace), SET_LABEL);
  const applications = useMemo(
    () => new Map(findApplications(releases.data ?? [], sets.data ?? []).map((one) => [one.set, one])),
    [sets.data, releases.data],
  );
  // Among sets in the same state, those that wait for an approval come first.
  const rankOf = useCallback(
    (set: ReleaseSet): number =>
      OVERALL_STATES.indexOf(applications.get(set)!.state) * 2 + Number(!awaitsApproval(set)),
    [applications],
  );
  const statesOf = useCallback(
    (set: ReleaseSet): string[] => [...awaitsApproval(set) ? [AWAITING] : [], applications.get(set)!.state],
    [applications],
  );
  const columns: Column<ReleaseSet>[] = [
    {
      title: "State",
      width: "7rem",
      sortBy: rankOf,
      cell: (set) => releases.data && <ApplicationBadge {...applications.get(set)!} />,
    },
    { title: "Status", cell: (set) => <Status {...applications.get(set)!} /> },
    ...COLUMNS,
  ];
  const awaiting = sets.data?.filter(awaitsApproval).length;
  return (
    <>
      <PageHeader title="ReleaseSets" subtitle="Rollouts across many clusters">
        {!!awaiting && <a class="button" href={withQuery({ state: AWAITING })}>{awaiting} awaiting approval</a>}
      </PageHeader>
      <StaleBanner namespace={namespace} />
      <div class="stack set-list">
        <ObjectList
          wraps
          label="ReleaseSets"
          value={sets}
          resourceOf={() => RELEASE_SETS}
          columns={columns}
          rankOf={rankOf}
          statesOf={statesOf}
          clustersOf={(set) => listStepClusters(set)}
        >
          A ReleaseSet rolls out one application to many clusters in steps. Commit one to Git, or choose another
          namespace.
        </ObjectList>
      </div>
    </>
  );
}

function listAwaitingSteps(set: ReleaseSet): StepStatus[] {
  return listSteps(set).filter(({ state, nextRevision }) => state === "WaitingForApproval" && nextRevision);
}

function countBlockedDeletions(set: ReleaseSet): number {
  return findCondition(set, "DeletionBlocked") ? set.status?.unmatched?.count ?? 0 : 0;
}

function awaitsApproval(set: ReleaseSet): boolean {
  return listAwaitingSteps(set).length > 0 || countBlockedDeletions(set) > 0;
}

/**
 * Shows the state of a ReleaseSet and its pending approvals. It lists the approvals even if the set has a more urgent
 * state, such as Failing.
 */
function Status(application: FleetApplication): JSX.Element {
  const set = application.set!;
  const steps = listAwaitingSteps(set);
  const deletions = countBlockedDeletions(set);
  const isOnlyApproval = application.state === "Waiting" && steps.includes(readSetHeadline(set).step!);
  const text = describeApplication(application);
  const actions = awaitsApproval(set) ? listSetActions(set, Date.now()) : [];
  function review(id: string): JSX.Element | undefined {
    const action = actions.find((action) => action.id === id);
    const page = objectHref(RELEASE_SETS, set.metadata.namespace!, set.metadata.name);
    return action && <ActionLink page={page} action={action} label="Review" />;
  }
  return (
    <>
      {!isOnlyApproval && <span class="muted" title={text}>{text}</span>}
      {listSteps(set).filter(({ deployed }) => deployed).map((step) => (
        <div key={step.step} class="step-deployed small">
          <bdi>{formatStepName(set, step)}</bdi>: {describeDeployed(set, step)}
        </div>
      ))}
      {steps.map((step) => (
        <div key={step.step} class="open-approval">
          <div>
            <strong>
              <bdi>{formatStepName(set, step)}</bdi> waits for approval
            </strong>{" "}
            <Revision set={set} id={step.nextRevision!} />
          </div>
          {review(`approve/${step.step}/${step.nextRevision}`)}
        </div>
      ))}
      {deletions > 0 && (
        <div class="open-approval">
          <strong>Deleting {formatCount(deletions, "Release")} waits for approval</strong>
          {review("deletion")}
        </div>
      )}
    </>
  );
}

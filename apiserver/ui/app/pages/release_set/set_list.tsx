/** The list of ReleaseSets. @module */
import { useCallback, useMemo } from "preact/hooks";
import { findApplications, SET_LABEL, useFleetReleases } from "../../fleet/applications.ts";
import { ApplicationBadge, describeApplication } from "./application_state.tsx";
import type { JSX } from "preact";
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { formatSetHeadline, formatSetVersions, OVERALL_STATES } from "../../../../../shared/api/state/mod.ts";
import { useList, useStale } from "../../api/hooks.ts";
import { RELEASE_SETS } from "../../api/resources.ts";
import { type Column, PageHeader } from "../../components/mod.ts";
import { useNamespace } from "../../namespace.ts";
import { ObjectList } from "../common/object_list.tsx";
import { ClusterBar } from "./cluster_bar.tsx";
import { StaleBanner } from "./stale_banner.tsx";

const COLUMNS: Column<ReleaseSet>[] = [
  {
    title: "Version",
    width: "17%",
    isSecondary: true,
    cell: (set) => <code title={formatSetVersions(set)}>{formatSetVersions(set)}</code>,
  },
  {
    title: "Clusters",
    width: "15rem",
    isSecondary: true,
    cell: ({ status }) =>
      status?.clusters && (
        <div class="inline-progress">
          <ClusterBar status={status} />
          {status.clusters.succeeded} of {status.clusters.total} succeeded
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
  const rankOf = useCallback((set: ReleaseSet): number => OVERALL_STATES.indexOf(applications.get(set)!.state), [
    applications,
  ]);
  const columns: Column<ReleaseSet>[] = [
    { title: "State", width: "7rem", cell: (set) => releases.data && <ApplicationBadge {...applications.get(set)!} /> },
    ...COLUMNS,
    {
      title: "Status",
      isSecondary: true,
      cell: (set) => (
        <span class="muted" title={formatSetHeadline(set)}>{describeApplication(applications.get(set)!)}</span>
      ),
    },
  ];
  return (
    <>
      <PageHeader title="ReleaseSets" subtitle="Rollouts across many clusters" />
      <StaleBanner namespace={namespace} />
      <ObjectList label="ReleaseSets" value={sets} resourceOf={() => RELEASE_SETS} columns={columns} rankOf={rankOf}>
        A ReleaseSet rolls out one application to many clusters in steps.
      </ObjectList>
    </>
  );
}

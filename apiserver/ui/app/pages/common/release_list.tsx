/** Lists the Releases that belong to a ReleaseSet, a Cluster or a source. @module */
import type { JSX } from "preact";
import { useCallback, useMemo } from "preact/hooks";
import type { Release } from "../../../../../shared/api/mod.ts";
import {
  formatVersionChange,
  listStateWords,
  OVERALL_STATES,
  type Overview,
  readImages,
  readNamedRevision,
  readReleaseState,
  summarizeRelease,
  summarizeVersion,
} from "../../../../../shared/api/state/mod.ts";
import { type ListOptions, useCanI, useList, useStale } from "../../api/hooks.ts";
import { RELEASES } from "../../api/resources.ts";
import { type Column, SIGNAL_TITLES, SIGNALS } from "../../components/mod.ts";
import { getMemberStep } from "../../fleet/model.ts";
import { findCondition, SignalBadge, StateBadge } from "./conditions.tsx";
import { formatCluster } from "./format.ts";
import { ObjectList } from "./object_list.tsx";
import { locateVersions, Version } from "./version.tsx";
import { VersionText } from "./version_text.tsx";

export interface ReleaseListProps extends Pick<ListOptions<Release>, "labelSelector" | "fieldSelector"> {
  namespace: string;
  /** Selects Releases. With it, the list covers all namespaces if the user may read them. */
  filter?(release: Release): boolean;
}

export function ReleaseList({ namespace, filter, ...selectors }: ReleaseListProps): JSX.Element {
  const canListAll = useCanI({ verb: "list", resource: RELEASES });
  const stale = useStale(namespace);
  const { data, error } = useList<Release>(RELEASES, {
    ...selectors,
    namespace: filter && canListAll ? "" : namespace,
    skip: filter !== undefined && canListAll === undefined,
  });
  const selected = useMemo(() => filter ? data?.filter(filter) : data, [data, filter]);
  const summarize = (release: Release): Overview => summarizeRelease(readReleaseState(release, stale));
  const statesOf = useCallback((release: Release): string[] => listStateWords(summarize(release)), [stale]);
  const columns: Column<Release>[] = [
    {
      title: "Cluster",
      width: "11%",
      isSecondary: true,
      sortBy: ({ spec }) => spec.cluster.name,
      cell: ({ spec }) => formatCluster(spec.cluster.name),
    },
    {
      title: "State",
      width: "12%",
      sortBy: (release) => OVERALL_STATES.indexOf(summarize(release).overall),
      cell: (release) => <StateBadge release={release} stale={stale} />,
    },
    {
      title: "Version",
      sortBy: (release) => formatVersionChange(summarizeVersion(release)),
      cell: (release) => (
        <VersionText change={summarizeVersion(release)} title={formatVersionChange(readImages(release), "\n")} />
      ),
    },
    ...SIGNALS.map((type) => ({
      title: SIGNAL_TITLES[type],
      width: "4.2rem",
      isSecondary: true,
      cell: (release: Release) => (
        <span class="icon-only" title={stale[type] ? "Stale" : findCondition(release, type)?.reason}>
          <SignalBadge type={type} condition={findCondition(release, type)} stale={stale[type]} />
        </span>
      ),
    })),
    {
      title: "Revision",
      width: "8rem",
      isSecondary: true,
      cell: (release) => <Version {...locateVersions(release)} revision={readNamedRevision(release)} />,
    },
  ];
  return (
    <ObjectList<Release>
      label="Releases"
      value={{ data: selected, error }}
      resourceOf={() => RELEASES}
      columns={columns}
      stepOf={getMemberStep}
      statesOf={statesOf}
      clustersOf={({ spec }) => [spec.cluster.name]}
      keywordsOf={(release) => formatVersionChange(readImages(release))}
    >
      None of the Releases that you may read belongs here.
    </ObjectList>
  );
}

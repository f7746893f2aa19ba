/** Groups the table of Releases into applications, and filters them. @module */
import { useMemo } from "preact/hooks";
import type { ReleaseSet } from "../../../../shared/api/mod.ts";
import { GROUP, HUB_CLUSTER, RELEASES } from "../../../../shared/api/browser/mod.ts";
import { OVERALL_STATES, readApplicationState, type StateWord } from "../../../../shared/api/state/mod.ts";
import { type Loaded, type StaleCauses, useList } from "../api/hooks.ts";
import { createMatcher } from "../matcher.ts";
import { createTableFormat, type FleetApplication, type FleetRelease, hasState, sortByUrgency } from "./model.ts";

export const SET_LABEL = `${GROUP}/release-set`;

export interface FleetFilter {
  /**
   * The search text. Its words are looked up in a Release's name, application, cluster and version, and in the author
   * and subject of its last change. Its label selectors match the labels of the Release and its ReleaseSet.
   */
  query?: string;
  cluster?: string;
  application?: string;
}

/** Watches the table of Releases. They are ordered by urgency. */
export function useFleetReleases(
  namespace: string,
  stale: StaleCauses,
  labelSelector = "",
  skip = false,
): Loaded<FleetRelease[]> {
  const format = useMemo(createTableFormat, []);
  // List again whenever `stale` changes. When a controller or the observer stops, the server starts to return "Stale"
  // in the table's cells, but sends no watch event.
  const list = useList(RELEASES, { namespace, labelSelector, skip, format, refresh: JSON.stringify(stale) });
  return { ...list, data: useMemo(() => list.data && sortByUrgency(list.data), [list.data]) };
}

/** Returns the applications that match, most urgent first, each with its matching Releases. */
export function findApplications(
  all: readonly FleetRelease[],
  sets: readonly ReleaseSet[],
  filter: FleetFilter = {},
): FleetApplication[] {
  const groups = Map.groupBy(
    all,
    ({ metadata, application, origin, cluster }) =>
      cluster === HUB_CLUSTER && !metadata.labels?.[SET_LABEL]
        ? metadata.uid!
        : `${metadata.namespace}/${origin || application}`,
  );
  const byKey = new Map(sets.map((set) => [`${set.metadata.namespace}/${set.metadata.name}`, set]));
  const matches = createFilter(filter);
  return [...new Set([...groups.keys(), ...byKey.keys()])].flatMap((key) => {
    const set = byKey.get(key);
    const releases = groups.get(key)?.filter((release) => matches(release, set)) ?? [];
    const isFound = groups.has(key)
      ? releases.length > 0
      : matches({ metadata: set!.metadata, application: set!.metadata.name }, set);
    return isFound ? { set, releases, state: readApplicationState(set, releases.map(({ state }) => state)) } : [];
  }).sort((a, b) => OVERALL_STATES.indexOf(a.state) - OVERALL_STATES.indexOf(b.state));
}

function createFilter(
  { query = "", cluster, application }: FleetFilter,
): (release: Partial<FleetRelease> & Pick<FleetRelease, "metadata">, set: ReleaseSet | undefined) => boolean {
  const matches = createMatcher(query);
  return (one, set) => {
    if ((cluster && one.cluster !== cluster) || (application && one.application !== application)) return false;
    if (!query.trim()) return true;
    const { metadata: { namespace, name, labels }, lastChange: { author, subject } = {} } = one;
    const text = [
      `${namespace}/${name}`,
      one.application,
      one.cluster,
      one.revision,
      one.chart,
      one.images,
      author,
      subject,
    ];
    return matches(text.join(" "), set?.metadata.labels ? { ...set.metadata.labels, ...labels } : labels);
  };
}

/** Returns the applications with a state or a flag. Each keeps the Releases that have it, or all if it is that of the set. */
export function filterByState(applications: readonly FleetApplication[], word: StateWord): FleetApplication[] {
  return applications.flatMap((application) => {
    const isOwn = application.state === word;
    const releases = isOwn || word !== "Ready" ? application.releases.filter((release) => hasState(release, word)) : [];
    return releases.length > 0 ? { ...application, releases } : isOwn ? application : [];
  });
}

/** Root Releases deploy to no cluster, so they are no applications of a team. */
export function isRoot({ set, releases }: FleetApplication): boolean {
  return !set && releases[0]!.cluster === HUB_CLUSTER;
}

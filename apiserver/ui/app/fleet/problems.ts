/**
 * Finds the problems that the Fleet page lists. Also loads the related objects, such as Clusters and sources.
 * @module
 */
import { useMemo } from "preact/hooks";
import type { ReleaseInventory, ReleaseSet } from "../../../../shared/api/mod.ts";
import { NOTIFICATIONS } from "../../../../shared/api/browser/mod.ts";
import { readApplicationState } from "../../../../shared/api/state/mod.ts";
import {
  listProblems,
  needsInventory,
  type Problem,
  type ProblemList,
  type Reporter,
} from "../../../../shared/api/state/problems/mod.ts";
import { type StaleCauses, useGetAll, useList } from "../api/hooks.ts";
import { apiPath, CLUSTERS, RELEASE_INVENTORIES, SOURCE_RESOURCES } from "../api/resources.ts";
import { SET_LABEL } from "./applications.ts";
import { CHILD_FAILING, type FleetApplication, type FleetRelease } from "./model.ts";

/**
 * The maximum number of ReleaseInventories to load. Each takes one request. The page loads the inventory of a parent
 * Release (one that applies other Releases) to find out which of its children cause a problem.
 */
const MAX_PARENTS = 30;
/** Matches a ReleaseSet's name that was shortened to fit in a Kubernetes label. Such a name ends with a digest. */
const SHORTENED_NAME = /^.{40,}-[0-9a-f]{10}$/;

/** The inputs of {@link findProblems} other than the Releases. The Fleet page's filters do not apply to them. */
export interface Surroundings {
  /** The ReleaseSets. Undefined while they load, or if the user may not list them. */
  sets: readonly ReleaseSet[] | undefined;
  /** The Clusters, sources and Notifications that the user may list. */
  objects: Reporter[];
  inventories: ReadonlyMap<string, ReleaseInventory | undefined>;
  staleness: StaleCauses;
}

export function useSurroundings(
  namespace: string,
  releases: readonly FleetRelease[] = [],
  sets: Surroundings["sets"],
  staleness: StaleCauses,
): Surroundings {
  const lists = [CLUSTERS, ...SOURCE_RESOURCES, NOTIFICATIONS].map((resource) =>
    useList<Reporter>(resource, { namespace, isSecondary: true }).data
  );
  const parents = releases.filter(needsInventory).slice(0, MAX_PARENTS);
  const { data } = useGetAll<ReleaseInventory>(
    parents.map(({ metadata: { namespace, name } }) => apiPath(RELEASE_INVENTORIES, namespace, name)),
    parents.map(({ metadata }) => metadata.resourceVersion).join(),
  );
  return useMemo(() => ({
    sets,
    objects: lists.flatMap((list) => list ?? []),
    inventories: new Map(data?.flatMap((one) => one ? [[toKey(one), one]] : [])),
    staleness,
  }), [...lists, data, sets, staleness]);
}

/**
 * Returns the problems of the applications, and of the Clusters, sources and Notifications.
 * @param isFiltered omits the Clusters, sources and Notifications, as `convoy status` does with a selector
 */
export function findProblems(
  applications: readonly FleetApplication[],
  { sets, objects, inventories, staleness }: Surroundings,
  isFiltered: boolean,
): ProblemList {
  const byKey = new Map(sets?.map((set) => [toKey(set), set]));
  return listProblems({
    releases: applications.flatMap(({ releases }) => releases),
    objects: [...applications.flatMap(({ set }) => set ?? []), ...isFiltered ? [] : objects],
    findSet({ metadata: { namespace, labels } }) {
      const name = labels?.[SET_LABEL] ?? "";
      return byKey.get(`${namespace}/${name}`) ?? (sets && !SHORTENED_NAME.test(name) ? "Missing" : undefined);
    },
    inventories,
    staleness,
    now: Date.now(),
  });
}

/**
 * Returns the applications that have the problem or are affected by it. If their ReleaseSet has the problem or is
 * affected, they keep all their Releases. Otherwise, they keep only the Releases that have it or are affected.
 */
export function filterByProblem(applications: readonly FleetApplication[], problem: Problem): FleetApplication[] {
  const keys = new Set(
    [...problem.objects, ...problem.affected].map((one) => `${one.kind} ${toKey({ metadata: one })}`),
  );
  return applications.flatMap((application) => {
    if (application.set && keys.has(`ReleaseSet ${toKey(application.set)}`)) return application;
    const releases = application.releases.filter((release) => keys.has(`Release ${toKey(release)}`));
    return releases.length > 0 ? { ...application, releases } : [];
  });
}

export function isRepeatingParent(release: FleetRelease, { repeatingParents }: ProblemList): boolean {
  return repeatingParents.size > 0 && repeatingParents.has(toKey(release));
}

/**
 * Shows a parent Release as Waiting instead of Failing if it fails only because a child fails. A child is a Release or
 * ReleaseSet that the parent applies. The page then shows each failure once, on the child.
 */
export function markFailingParents(applications: readonly FleetApplication[], list: ProblemList): FleetApplication[] {
  const isRepeating = (release: FleetRelease): boolean =>
    release.state === "Failing" && isRepeatingParent(release, list);
  const mark = (release: FleetRelease): FleetRelease => ({
    ...release,
    state: "Waiting",
    words: [CHILD_FAILING],
    tones: release.tones.map((tone) => tone === "bad" ? "unknown" : tone),
  });
  return applications.map((application) => {
    if (!application.releases.some(isRepeating)) return application;
    const releases = application.releases.map((release) => isRepeating(release) ? mark(release) : release);
    return {
      ...application,
      releases,
      state: readApplicationState(application.set, releases.map(({ state }) => state)),
    };
  });
}

function toKey({ metadata }: { metadata: { namespace?: string | undefined; name: string } }): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/**
 * Reads Convoy's objects and lists their problems, for when `convoy status` is run without an object's name.
 * @module
 */
import {
  type Cluster,
  CLUSTERS,
  getClusterRef,
  isDeletionRequested,
  NOTIFICATIONS,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SET,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
  type ReleaseSet,
  SOURCE_RESOURCES,
} from "../../shared/api/mod.ts";
import {
  type Flag,
  formatSetVersions,
  formatVersionChange,
  getColumnName,
  listStateWords,
  type OverallState,
  parseStaleWarnings,
  readApplicationName,
  readApplicationState,
  readReleaseState,
  type ReleaseState,
  type Staleness,
  type StateWord,
  summarizeRelease,
  summarizeVersion,
} from "../../shared/api/state/mod.ts";
import {
  inspectRelease,
  listProblems,
  needsInventory,
  type Problem,
  type ReleaseRow,
  type Reporter,
} from "../../shared/api/state/problems/mod.ts";
import {
  collectionPath,
  hasReason,
  ignoreForbidden,
  ignoreNotFound,
  keyOf,
  type KubeObject,
  type ListOptions,
  listQuery,
  type Resource,
} from "../../shared/kube/client/mod.ts";
import { type Application, getMemberSetKey, getSetKey, isSet } from "../../shared/relations/mod.ts";
import { listAll } from "../common/list_all.ts";
import type { Table } from "../common/output.ts";
import type { WarnedConnection } from "./connection.ts";
import { formatMemberSelector } from "../../shared/hub/mod.ts";

export interface FleetApplication {
  kind: string;
  namespace: string;
  name: string;
  state: OverallState;
  /** For a set, that of each step. */
  version: string;
}

export interface Fleet {
  /** For one ReleaseSet, the hooks that the last rollout of any of its Releases has skipped. */
  skippedHooks?: string[];
  /** The ReleaseSets, and the Releases that have no set and are no parents. */
  applications: FleetApplication[];
  /** The number of Releases in each state. */
  releases: Partial<Record<OverallState, number>>;
  /** The number of failing Releases among them that only report the failure of a listed child. */
  failingParents?: number;
  /** The number of Releases with each flag. */
  flags: Partial<Record<Flag, number>>;
  problems: Problem[];
  /** The resources that the user may not list. */
  unchecked: string[];
}

export interface FleetScope {
  /** Undefined selects all namespaces. */
  namespace: string | undefined;
  /** Limits the result to the matching Releases and ReleaseSets. */
  selector?: string | undefined;
  /** Limits the result to one ReleaseSet and its Releases. */
  releaseSet?: string | undefined;
  /** Limits the result to one Cluster and the Releases that it has in its own namespace. */
  cluster?: string | undefined;
  /** Limits the result to the Releases that have one of these states or flags. */
  states?: readonly StateWord[] | undefined;
}

export async function findProblems(api: WarnedConnection, scope: FleetScope): Promise<Fleet> {
  const { namespace, selector, releaseSet, cluster, states } = scope;
  const fleet: Fleet = { applications: [], releases: {}, flags: {}, problems: [], unchecked: [] };
  const query = { ...(namespace && { namespace }), labelSelector: selector ?? "" };
  async function list<T extends Reporter>(resource: Resource): Promise<T[]> {
    try {
      return await Array.fromAsync(listAll<T>(api.client, resource, query));
    } catch (error) {
      if (!hasReason(error, "Forbidden")) throw error;
      fleet.unchecked.push(resource.plural);
      return [];
    }
  }

  const allSets = releaseSet
    ? [await api.client.get<ReleaseSet>(RELEASE_SETS, { namespace: api.namespace, name: releaseSet })]
    : cluster
    ? []
    : await list<ReleaseSet>(RELEASE_SETS);
  const sets = new Map(allSets.map((set) => [getSetKey(set), set]));
  const isWhole = !releaseSet && !cluster && !selector && !states;
  const hasAllSets = isWhole && fleet.unchecked.length === 0;
  const rows: ReleaseRow[] = [];
  const memberStates = new Map<ReleaseSet, OverallState[]>();
  const releaseQuery = releaseSet ? { ...query, labelSelector: formatMemberSelector(releaseSet) } : query;
  for await (const state of listStates(api, releaseQuery, selector ? sets : new Map())) {
    const { release, release: { metadata } } = state;
    const target = getClusterRef(release);
    if (cluster && (target.name !== cluster || target.namespace !== namespace)) continue;
    const overview = summarizeRelease(state);
    if (states && !listStateWords(overview).some((word) => states.includes(word))) continue;
    fleet.releases[overview.overall] = (fleet.releases[overview.overall] ?? 0) + 1;
    for (const name of overview.flags) fleet.flags[name] = (fleet.flags[name] ?? 0) + 1;
    const skipped = releaseSet && release.status?.history?.at(-1)?.skippedHooks;
    if (skipped) fleet.skippedHooks = [...new Set([...fleet.skippedHooks ?? [], ...skipped])];
    const set = sets.get(getMemberSetKey(release));
    const isMember = metadata.labels?.[RELEASE_SET] && !isDeletionRequested(release);
    if (set) memberStates.getOrInsert(set, []).push(overview.overall);
    else if (!isMember && !release.spec.hub) fleet.applications.push(toApplication(release, overview.overall));
    rows.push({
      metadata,
      cluster: target.name,
      title: readApplicationName(release),
      findings: inspectRelease(state, overview),
    });
  }
  const staleness = parseStaleWarnings(api.getWarnings());
  const objects: Reporter[] = states ? [] : [...allSets];
  for (const set of states ? [] : allSets) {
    fleet.applications.push(toApplication(set, readApplicationState(set, memberStates.get(set) ?? [])));
  }
  if (cluster && !states) {
    objects.push(await api.client.get<Cluster>(CLUSTERS, { namespace: api.namespace, name: cluster }));
  }
  for (const resource of isWhole ? [CLUSTERS, ...SOURCE_RESOURCES, NOTIFICATIONS] : []) {
    objects.push(...await list(resource));
  }
  const inventories = new Map<string, ReleaseInventory | undefined>();
  for (const row of rows.filter(needsInventory)) {
    const request = api.client.get<ReleaseInventory>(RELEASE_INVENTORIES, row.metadata);
    inventories.set(keyOf(row), await ignoreForbidden(ignoreNotFound(request)));
  }
  const findSet = (row: ReleaseRow): ReleaseSet | "Missing" | undefined =>
    sets.get(getMemberSetKey(row as KubeObject & ReleaseRow)) ?? (hasAllSets ? "Missing" : undefined);
  const now = api.clock.now();
  const { problems, repeatingParents } = listProblems({
    releases: rows,
    objects,
    findSet,
    inventories,
    staleness,
    now,
  });
  const isFailingParent = (row: ReleaseRow): boolean =>
    repeatingParents.has(keyOf(row)) && row.findings[0]!.state === "Failing";
  return { ...fleet, problems, ...!states && { failingParents: rows.filter(isFailingParent).length } };
}

/** Yields the Releases that match the query, and those of these sets, which need not have the labels of their set. */
export async function* listStates(
  api: WarnedConnection,
  query: ListOptions,
  sets: ReadonlyMap<string, ReleaseSet>,
): AsyncGenerator<ReleaseState> {
  for (const options of [query, ...sets.size > 0 ? [{ ...query, labelSelector: RELEASE_SET }] : []]) {
    let stale: Map<string, Staleness> | undefined;
    for await (const release of listAll<Release>(api.client, RELEASES, options)) {
      if (!stale && api.getWarnings().length > 0) stale = await findStaleReleases(api, options);
      if (sets.has(getMemberSetKey(release)) === (options !== query)) {
        yield readReleaseState(release, stale?.get(keyOf(release)));
      }
    }
  }
}

function toApplication(application: Application, state: OverallState): FleetApplication {
  const { kind, metadata: { namespace = "", name } } = application;
  const version = isSet(application)
    ? formatSetVersions(application)
    : formatVersionChange(summarizeVersion(application), ", ");
  return { kind, namespace, name, state, version };
}

/** The warning of a list does not name the stale Releases, but the cells of its table do. */
export async function findStaleReleases(api: WarnedConnection, query: ListOptions): Promise<Map<string, Staleness>> {
  const causes = Object.entries(parseStaleWarnings(api.getWarnings()));
  const { columnDefinitions, rows } = await api.client.raw<Table>({
    method: "GET",
    path: collectionPath(RELEASES, query.namespace) + listQuery(query),
    accept: "application/json;as=Table;v=v1;g=meta.k8s.io",
  });
  return new Map(rows.map(({ cells, object }) => [
    keyOf({ metadata: object!.metadata! }),
    Object.fromEntries(
      causes.filter(([type]) =>
        cells[columnDefinitions.findIndex(({ name }) => name === getColumnName(type))] === "Stale"
      ),
    ),
  ]));
}

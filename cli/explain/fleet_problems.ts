/** Finds the Releases, ReleaseSets, Clusters, sources and Notifications that need attention. @module */
import {
  type Cluster,
  CLUSTERS,
  getClusterRef,
  GROUP,
  type HelmRegistry,
  type Notification,
  NOTIFICATIONS,
  ORIGINAL_REPOSITORY_ANNOTATION,
  PULL_REQUESTS_LISTED,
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
  awaitsFirstPush,
  describePartialApply,
  explainHolds,
  type Flag,
  formatSetVersions,
  formatShortHeadline,
  formatVersionChange,
  isCurrent,
  isEffectOfFailure,
  isExplainedBySet,
  isNewRootSource,
  listCausingChildren,
  listStateWords,
  type OverallState,
  type Overview,
  parseAwaitedParent,
  parseStaleWarnings,
  readApplicationState,
  readReleaseState,
  type ReleaseState,
  type Staleness,
  type StateWord,
  suggestSetCommands,
  summarizeFailure,
  summarizeRelease,
  summarizeVersion,
} from "../../shared/api/state/mod.ts";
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
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { type Application, getMemberSetKey, getSetKey, isSet } from "../../shared/relations/mod.ts";
import { listAll } from "../common/list_all.ts";
import type { Table } from "../common/output.ts";
import type { NamespaceFlag } from "./next_steps.ts";
import type { WarnedConnection } from "./connection.ts";
import { entryId } from "../../shared/status/inventory/mod.ts";
import { formatCount } from "../../shared/base/format/mod.ts";
import { formatMemberSelector } from "../../shared/hub/mod.ts";

interface Finding {
  state: OverallState;
  reason: string;
  message: string;
  /** The message as one sentence with its root cause, if that differs. */
  summary?: string | undefined;
  /** The commit that introduced the failure. */
  origin?: string | undefined;
  note?: string | undefined;
  /** The children that wait for this Release because of its failure. */
  waiting?: string[] | undefined;
  /** Whether another problem has the same cause. */
  isEffect?: boolean | undefined;
  /** The command to run. */
  next?: string;
  /** The namespace to run it in. The default is that of the object. */
  nextNamespace?: string | undefined;
}

export interface Problem extends Finding {
  kind: string;
  namespace: string;
  name: string;
  /** The name of a Release's Cluster. */
  cluster?: string;
  next: string;
}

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
  /** The holds that no problem reports, such as the pin of a ready Release. The reason is the name of the hold. */
  holds: Problem[];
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

export async function findProblems(api: WarnedConnection, scope: FleetScope, flag: NamespaceFlag): Promise<Fleet> {
  const { namespace, selector, releaseSet, cluster, states } = scope;
  const fleet: Fleet = { applications: [], releases: {}, flags: {}, problems: [], holds: [], unchecked: [] };
  const query = { ...(namespace && { namespace }), labelSelector: selector ?? "" };
  const add = (
    { kind, metadata: { namespace = "", name } }: KubeObject,
    { nextNamespace = namespace, ...finding }: Finding,
    cluster?: string,
    list = fleet.problems,
  ): Problem => {
    const next = finding.next ?? `convoy get ${kind.toLowerCase()} ${name} -o yaml`;
    list.push({
      ...finding,
      kind,
      namespace,
      name,
      ...(cluster && { cluster }),
      next: next + flag(nextNamespace),
    });
    return list.at(-1)!;
  };
  async function check<T extends KubeObject>(resource: Resource, inspect: (object: T) => Finding[]): Promise<void> {
    try {
      for await (const object of listAll<T>(api.client, resource, query)) {
        inspect(object).forEach((f) => add(object, f));
      }
    } catch (error) {
      // An older server does not have Notifications.
      if (resource === NOTIFICATIONS && hasReason(error, "NotFound")) return;
      if (!hasReason(error, "Forbidden")) throw error;
      fleet.unchecked.push(resource.plural);
    }
  }

  const sets = new Map<string, ReleaseSet>();
  if (releaseSet) {
    const set = await api.client.get<ReleaseSet>(RELEASE_SETS, { namespace: api.namespace, name: releaseSet });
    sets.set(getSetKey(set), set);
  } else if (!cluster) {
    await check<ReleaseSet>(RELEASE_SETS, (set) => {
      sets.set(getSetKey(set), set);
      return [];
    });
  }
  const parents: Problem[] = [];
  /** The Releases whose own manifests are not applied, by key. */
  const blocked = new Map<string, Problem>();
  const waits: { parent: string; findings: Problem[] }[] = [];
  const orphans: Release[] = [];
  const memberStates = new Map<ReleaseSet, OverallState[]>();
  const releaseQuery = releaseSet ? { ...query, labelSelector: formatMemberSelector(releaseSet) } : query;
  for await (const state of listStates(api, releaseQuery, selector ? sets : new Map())) {
    const { release } = state;
    const target = getClusterRef(release);
    if (cluster && (target.name !== cluster || target.namespace !== namespace)) continue;
    const overview = summarizeRelease(state);
    if (states && !listStateWords(overview).some((word) => states.includes(word))) continue;
    fleet.releases[overview.overall] = (fleet.releases[overview.overall] ?? 0) + 1;
    for (const name of overview.flags) fleet.flags[name] = (fleet.flags[name] ?? 0) + 1;
    const skipped = releaseSet && release.status?.history?.at(-1)?.skippedHooks;
    if (skipped) fleet.skippedHooks = [...new Set([...fleet.skippedHooks ?? [], ...skipped])];
    const set = sets.get(getMemberSetKey(release));
    if (set) memberStates.getOrInsert(set, []).push(overview.overall);
    else if (release.metadata.labels?.[RELEASE_SET] && !release.metadata.deletionTimestamp) {
      orphans.push({ ...release, status: {} });
    } else if (!release.spec.hub) fleet.applications.push(toApplication(release, overview.overall));
    const isEffect = !states && isExplainedBySet(set, release.spec.cluster.name, overview.overall) || undefined;
    const { problems, holds } = inspectRelease(state, overview);
    const added = problems.map((finding) => add(release, { ...finding, isEffect }, release.spec.cluster.name));
    const isUnhealthy = ["Failing", "Waiting"].includes(overview.overall) &&
      ["Healthy", "RolloutSucceeded"].includes(overview.cause!.type);
    if (release.spec.hub && isUnhealthy && overview.cause!.reason !== "HookFailed") {
      parents.push(...added);
    }
    const held = holds.map((finding) => {
      const isRepeated = isEffectOfFailure(finding.reason as Flag, overview) ||
        (finding.reason === "Observed" && problems.length > 0);
      const isEffect = !states && isRepeated || undefined;
      return add(release, { ...finding, isEffect }, release.spec.cluster.name, fleet.holds);
    });
    const { type, status, message = "" } = overview.cause ?? {};
    if (type === "Applied" && status === "False") blocked.set(keyOf(release), added[0]!);
    const parent = parseAwaitedParent(message);
    if (parent) waits.push({ parent, findings: [...added, ...held.filter(({ reason }) => reason === "Behind")] });
  }
  if (states) return fleet;
  const markEffects = async (): Promise<Fleet> => {
    for (const { parent, findings } of waits.filter(({ parent }) => blocked.has(parent))) {
      (blocked.get(parent)!.waiting ??= []).push(findings[0]!.name);
      for (const finding of findings) finding.isEffect = true;
    }
    for (const parent of parents) await referToChildren(api, parent, fleet.problems);
    const failing = parents.filter(({ isEffect, state }) => isEffect && state === "Failing");
    return { ...fleet, failingParents: new Set(failing.map((metadata) => keyOf({ metadata }))).size };
  };
  if (cluster) {
    const object = await api.client.get<Cluster>(CLUSTERS, { namespace: api.namespace, name: cluster });
    inspectCluster(object).forEach((finding) => add(object, finding));
    return await markEffects();
  }
  for (const set of sets.values()) {
    for (const finding of inspectReleaseSet(set, api.clock.now())) {
      const problem = add(set, finding);
      const parent = parseAwaitedParent(finding.message);
      if (parent) waits.push({ parent, findings: [problem] });
    }
    fleet.applications.push(toApplication(set, readApplicationState(set, memberStates.get(set) ?? [])));
  }
  if (releaseSet || selector) return await markEffects();
  for (const release of fleet.unchecked.length > 0 ? [] : orphans) {
    const set = release.metadata.labels![RELEASE_SET];
    const message = `ReleaseSet ${set} no longer exists. Its Releases keep running, and get no updates from it`;
    add(release, {
      state: "Waiting",
      reason: "SetNotFound",
      message,
      next: `convoy delete -l ${RELEASE_SET}=${set} --dry-run`,
    }, release.spec.cluster.name);
  }
  await check(CLUSTERS, inspectCluster);
  const copies: { copy: HelmRegistry; original: string; findings: Finding[] }[] = [];
  for (const resource of SOURCE_RESOURCES) {
    await check<HelmRegistry>(resource, (source) => {
      const original = source.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
      if (!original) return inspectSource(source);
      // A ReleaseSet's copies of a repository are not the user's to resume or wait for.
      const findings = requireTrue(source, "Ready").filter(({ state }) => state === "Failing");
      if (findings.length > 0) copies.push({ copy: source, original, findings });
      return [];
    });
  }
  const failing = new Set(
    fleet.problems.filter(({ kind, state }) => kind === "GitRepository" && state === "Failing")
      .map((metadata) => keyOf({ metadata })),
  );
  for (const { copy, original, findings } of copies) {
    if (!failing.has(`${copy.metadata.namespace}/${original}`)) findings.forEach((finding) => add(copy, finding));
  }
  await check<Notification>(NOTIFICATIONS, (notification) => requireTrue(notification, "Ready"));
  return await markEffects();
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

/** Marks the problem of a parent if it only repeats those of children that are listed too. */
async function referToChildren({ client }: WarnedConnection, parent: Problem, all: readonly Problem[]): Promise<void> {
  const inventory = await ignoreForbidden(ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, parent)));
  const failed = listCausingChildren(inventory, parent.state === "Failing");
  const listed = new Set(all.map((problem) => entryId({ ...problem, group: GROUP })));
  if (failed.length === 0 || !failed.every((entry) => listed.has(entryId(entry)))) return;
  parent.isEffect = true;
  if (parent.state === "Failing") {
    parent.message = `It manages ${formatCount(failed.length, "failing object")} of this list`;
  }
}

/** The reasons whose problem already reports a hold. */
const HOLD_REASONS: Partial<Record<string, Flag>> = {
  Suspended: "Paused",
  Stopped: "Stopped",
  Retired: "Retired",
  ObserveOnly: "Observed",
};

function inspectRelease(state: ReleaseState, overview: Overview): { problems: Finding[]; holds: Finding[] } {
  const { overall, cause } = overview;
  const { name } = state.release.metadata;
  const holds = explainHolds(state).map(({ hold, message, end }): Finding => ({
    state: overall,
    reason: hold,
    message,
    next: end?.command ?? `convoy ${hold === "Observed" ? "diff" : "status"} ${name}`,
  }));
  if (!cause) return { problems: [], holds };
  const { reason } = cause;
  const hold = holds.find((finding) =>
    finding.reason === (overall === "Differing" ? "Observed" : HOLD_REASONS[reason]) ||
    (finding.reason === "Behind" && finding.message === cause.message)
  );
  const message = hold && reason === "ObserveOnly" ? hold.message : cause.message;
  const next = hold?.next ?? (awaitsFirstPush(state.release) ? `convoy sync ${name} --wait` : `convoy status ${name}`);
  const note = isEffectOfFailure("Behind", overview) ? describePartialApply(state.release) : undefined;
  const problem: Finding = { state: overall, reason, message, note, next };
  return {
    problems: [{ ...problem, ...overall === "Failing" && summarizeFailure(state.release, cause) }],
    holds: holds.filter((finding) => finding !== hold),
  };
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
      causes.filter(([type]) => cells[columnDefinitions.findIndex(({ name }) => name === type)] === "Stale"),
    ),
  ]));
}

type Reporter = ReleaseSet | Cluster | HelmRegistry | Notification;

/** Reports a condition unless it is True for the current spec. */
function requireTrue(object: Reporter, type: string): Finding[] {
  const { spec, status } = object;
  const found = findCondition(status?.conditions, type);
  if (spec.suspend) return [{ state: "Paused", reason: "Suspended", message: "spec.suspend is true" }];
  if (!found) return [{ state: "Waiting", reason: "Pending", message: `${type} is not reported yet` }];
  if (!isCurrent(found, object)) {
    return [{ state: "Stale", reason: "Outdated", message: `The spec has changed since ${type} was reported` }];
  }
  const { reason, message } = found;
  return found.status === "True" ? [] : [{ state: found.status === "False" ? "Failing" : "Waiting", reason, message }];
}

/** Reports the conditions that indicate a problem when they are True. */
function requireFalse({ status }: Reporter, ...types: string[]): Finding[] {
  return (status?.conditions ?? []).filter((c) => types.includes(c.type) && c.status === "True")
    .map(({ reason, message }) => ({ state: "Waiting", reason, message }));
}

function inspectReleaseSet(set: ReleaseSet, now: number): Finding[] {
  const { name } = set.metadata;
  const [suggested] = suggestSetCommands(set, now);
  const next = suggested?.command ?? `convoy status releaseset/${name}`;
  // No Release reports these, because the set cannot write it.
  const unbuilt = (set.status?.problems ?? []).filter(({ reason }) =>
    ["InvalidTemplate", "InvalidItem"].includes(reason)
  )
    .map(({ cluster, item, reason, message }): Finding => ({
      state: "Failing",
      reason,
      message: `Cluster ${cluster}${item ? `, item ${item}` : ""}: ${message}`,
    }));
  return [
    ...requireTrue(set, "RolloutSucceeded").map((finding) => ({
      ...finding,
      summary: finding.state === "Stale" ? undefined : formatShortHeadline(set),
      next,
      nextNamespace: suggested?.namespace,
    })),
    ...unbuilt,
    ...requireFalse(set, "DeletionBlocked").map((one) => ({ ...one, next: `convoy approve ${name} --deletion` })),
    ...requireFalse(set, "DeletionPending"),
  ];
}

function inspectCluster(cluster: Cluster): Finding[] {
  return [
    ...requireTrue(cluster, "Reachable"),
    ...requireFalse(cluster, "CredentialsExpiring", "InClusterUnapproved", "Deleting"),
  ];
}

function inspectSource(source: HelmRegistry): Finding[] {
  const ready = requireTrue(source, "Ready");
  if (ready[0]?.reason === "RefNotFound") {
    const state = isNewRootSource(source) ? "Waiting" : ready[0].state;
    return [{ ...ready[0], state, next: `convoy sync gitrepo/${source.metadata.name}` }];
  }
  if (ready.length > 0) return ready;
  const failed = [...source.status?.artifacts ?? [], ...source.status?.dependencies ?? []].find((a) => a.reason);
  if (failed) return [{ state: "Failing", reason: failed.reason!, message: `${failed.name}: ${failed.message}` }];
  const listed = findCondition(source.status?.conditions, PULL_REQUESTS_LISTED);
  const expiring = requireFalse(source, "CredentialsExpiring");
  if (!listed || listed.reason === "Succeeded") return expiring;
  const { status, reason, message } = listed;
  return [{ state: status === "False" ? "Failing" : "Waiting", reason, message }, ...expiring];
}

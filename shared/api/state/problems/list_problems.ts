/** Groups the findings of all objects into a list of problems, for `convoy status` and the Fleet page. @module */
import { formatCount } from "../../../base/format/mod.ts";
import type { Release, ReleaseInventory, ReleaseSet } from "../../kinds/types.ts";
import { ORIGINAL_REPOSITORY_ANNOTATION, OWNER_ANNOTATION, RELEASE_SET } from "../../metadata_keys.ts";
import { isDeletionRequested } from "../../queries/deletion.ts";
import { listCausingChildren } from "../failures.ts";
import { OVERALL_STATES } from "../overview.ts";
import type { Staleness } from "../release_state.ts";
import { findHeadlineProblem, readSetHeadline } from "../set_headline.ts";
import { findClusterStep } from "../sets/set_actions.ts";
import type { Finding } from "./finding.ts";
import { inspectObject, type Reporter } from "./object_findings.ts";

/** The data about a Release that is available from its row in the API server's Table response. */
export interface ReleaseRow {
  metadata: Release["metadata"];
  cluster: string;
  /** For a converted Release, its name in Argo CD or Flux. */
  title?: string | undefined;
  findings: readonly Finding[];
}

export interface ProblemInput {
  releases: readonly ReleaseRow[];
  /** The ReleaseSets, Clusters, sources and Notifications. */
  objects: readonly Reporter[];
  /**
   * Returns the ReleaseSet that the Release's `release-set` label names. Returns `Missing` if that set is known not to
   * exist, and undefined if there is no such label or the set is unknown.
   */
  findSet(release: ReleaseRow): ReleaseSet | "Missing" | undefined;
  /** The inventories of the Releases for which {@link needsInventory} is true, by NAMESPACE/NAME. */
  inventories: ReadonlyMap<string, ReleaseInventory | undefined>;
  staleness: Staleness;
  /** In ms since the epoch. */
  now: number;
}

export interface ProblemObject {
  kind: string;
  namespace: string;
  name: string;
  /** The name of a Release's Cluster. */
  cluster?: string | undefined;
  /** For a converted Release, its name in Argo CD or Flux. */
  title?: string | undefined;
}

/** One cause, with all objects that report it. The messages and the command are taken from the first object. */
export interface Problem extends Omit<Finding, "signature" | "causedBy" | "explains" | "children"> {
  /** Identifies the problem, and does not change while the cause stays the same. */
  id: string;
  kind: string;
  objects: ProblemObject[];
  /** The other objects whose problem is an effect of this one. */
  affected: ProblemObject[];
}

export interface ProblemList {
  /**
   * Sorted with the most urgent first, and with holds such as pauses and pins last. A problem with `isEffect` only
   * repeats another one.
   */
  problems: Problem[];
  /** The Releases, as NAMESPACE/NAME, that fail or wait only because of their child Releases or ReleaseSets. */
  repeatingParents: Set<string>;
}

interface Entry extends Finding {
  object: ProblemObject;
  metadata: Release["metadata"];
  cause?: Entry | undefined;
}

/** The order of kinds in the list, which puts causes before their effects. */
const KINDS = ["Cluster", "GitRepository", "HelmRegistry", "OCIRegistry", "Release", "ReleaseSet", "Notification"];

const LAST_RESULT = "This is the last result, and may be outdated";

export function needsInventory({ findings }: ReleaseRow): boolean {
  return findings.some(({ children }) => children === "Inventory");
}

export function listProblems(input: ProblemInput): ProblemList {
  const members = new Map<ReleaseSet, Entry[]>();
  const releases = input.releases.flatMap((row) => {
    const set = input.findSet(row);
    const isOrphan = set === "Missing" && row.metadata.labels?.[RELEASE_SET] && !isDeletionRequested(row);
    const entries = toEntries(
      "Release",
      row,
      isOrphan ? [...row.findings, describeOrphan(row)] : row.findings,
      row.cluster,
    );
    if (typeof set === "object") members.getOrInsert(set, []).push(...entries);
    return entries;
  });
  const others = input.objects.flatMap((object) => {
    const entries = toEntries(object.kind, object, inspectObject(object, input.now));
    if (entries[0]) relateMembers(object as ReleaseSet, entries[0], members.get(object as ReleaseSet));
    return entries;
  });
  // A problem shows the message of its first object, so sort the objects to be independent of the caller's order.
  const all = [...releases, ...mergeCopies(others)].sort(({ object: a }, { object: b }) =>
    compare(a.namespace, b.namespace) || compare(a.name, b.name)
  );
  const repeatingParents = markRepeatingParents(all, input.inventories);
  const causes = new Map(all.flatMap((one) => (one.explains ?? []).map((id) => [id, one] as const)));
  for (const one of all) one.cause ??= causes.get(one.causedBy ?? "");
  return { problems: groupEntries(all, input.staleness.Applied !== undefined), repeatingParents };
}

function toEntries(
  kind: string,
  { metadata, title }: Pick<ReleaseRow, "metadata" | "title">,
  findings: readonly Finding[],
  cluster?: string,
): Entry[] {
  const object = { kind, namespace: metadata.namespace ?? "", name: metadata.name, cluster, ...title && { title } };
  return findings.map((finding) => ({ ...finding, object, metadata }));
}

function describeOrphan({ metadata }: ReleaseRow): Finding {
  const set = metadata.labels![RELEASE_SET]!;
  return {
    state: "Waiting",
    reason: "SetNotFound",
    message: `ReleaseSet ${set} no longer exists. Its Releases keep running, and get no updates from it`,
    next: `convoy delete -l ${RELEASE_SET}=${set} --dry-run`,
    signature: `${metadata.namespace}/${set}`,
  };
}

/**
 * Links the findings of a ReleaseSet and of its Releases, so that each problem is listed once.
 * - If a step has failed, the set's summary names one failure. The set's finding is listed, and the Releases with that
 *   same failure appear as affected by it.
 * - During a rollout, the set's finding is hidden instead, because the findings of its Releases have more detail.
 */
function relateMembers(set: ReleaseSet, rollout: Entry, members: readonly Entry[] | undefined): void {
  if (!members || rollout.type !== "RolloutSucceeded") return;
  const { step } = readSetHeadline(set);
  if (rollout.reason === "Progressing" && step?.queuedRevision === undefined) {
    rollout.isEffect = members.some(({ isHold, reason }) => !isHold && reason === "Progressing");
  }
  if (step?.reason !== "Failed") return;
  const failed = members.filter(({ state, isHold, causedBy, object }) =>
    state === "Failing" && !isHold && !causedBy?.startsWith("Cluster ") &&
    findClusterStep(set, object.cluster!) === step.step
  );
  const cluster = findHeadlineProblem(set, step)?.cluster;
  const named = failed.find(({ object }) => object.cluster === cluster) ?? failed[0];
  for (const one of failed) {
    if (one.reason === named!.reason && one.signature === named!.signature) one.cause = rollout;
  }
}

/**
 * Reports a failing GitRepository once. ReleaseSets create copies of a GitRepository to pin commits, and these fail
 * along with the original. If the original is failing, this drops the findings of its copies and moves their `explains`
 * entries to the original. A Release that fails because of a copy is then listed under the original.
 */
function mergeCopies(entries: Entry[]): Entry[] {
  const failing = new Map(
    entries.filter(({ state, object }) => object.kind === "GitRepository" && state === "Failing")
      .map((one) => [toKey(one.object), one]),
  );
  return entries.filter(({ metadata: { namespace, annotations }, explains = [] }) => {
    const original = failing.get(`${namespace}/${annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]}`);
    original?.explains?.push(...explains);
    return !original;
  });
}

/**
 * Avoids listing a problem twice, for a child and for its parent (the Release that applies the child). Sets `isEffect`
 * on a parent's health finding if every child that causes it has a finding of its own. Returns the parents whose
 * overall state comes from such a health finding.
 */
function markRepeatingParents(all: readonly Entry[], inventories: ProblemInput["inventories"]): Set<string> {
  const repeating = new Set<string>();
  const problems = all.filter(({ isHold, state }) => !isHold && state !== "Stale");
  const byOwner = Map.groupBy(problems, ({ metadata }) => metadata.annotations?.[OWNER_ANNOTATION]);
  for (const parent of problems.filter(({ children }) => children !== undefined)) {
    const key = toKey(parent.object);
    const isFailing = parent.state === "Failing";
    const listed = new Set(
      (byOwner.get(key) ?? []).filter(({ object, state }) =>
        object !== parent.object && !(isFailing && (state === "Waiting" || state === "Paused"))
      ).map(({ object }) => `${object.kind} ${toKey(object)}`),
    );
    const causing = listCausingChildren(inventories.get(key), isFailing);
    const count = parent.children === "Inventory" ? causing.length : parent.children!;
    if (count === 0 || listed.size < count || !causing.every((one) => listed.has(`${one.kind} ${toKey(one)}`))) {
      continue;
    }
    parent.isEffect = true;
    if (isFailing) parent.message = `It manages ${formatCount(count, "failing object")} of this list`;
    // A Release can have several findings, and only the one that determines its overall state has `explains`.
    if (parent.explains) repeating.add(key);
  }
  return repeating;
}

/**
 * Follows the `cause` links from `entry` to their end, and returns that entry. Returns undefined if `entry` has no
 * cause, if the links form a cycle, or if the last entry is itself hidden by `isEffect`.
 */
function findRootCause(entry: Entry): Entry | undefined {
  const chain = new Set([entry]);
  let last = entry;
  while (last.cause && !chain.has(last.cause)) chain.add(last = last.cause);
  return last === entry || last.cause || last.isEffect ? undefined : last;
}

/**
 * Groups the entries that have the same cause into problems.
 * @param isOld whether the controller manager is down. If so, each problem gets a note that it may be outdated, except
 * for the problems of Releases, whose findings already say so
 */
function groupEntries(all: readonly Entry[], isOld: boolean): Problem[] {
  const effects = new Map<Entry, ProblemObject[]>();
  for (const one of all) {
    const root = findRootCause(one);
    if (!root) continue;
    one.isEffect = true;
    // If a ReleaseSet waits for a failing source, the source's problem suggests the set's command. That command leads
    // to a rollback, which works without the source. The source's own command, `convoy get`, would only repeat the
    // error.
    if (one.reason === "WaitingForSource" && root.next.startsWith("convoy get ")) {
      Object.assign(root, { next: one.next, nextNamespace: one.object.namespace });
    }
    effects.getOrInsert(root, []).push(one.object);
  }
  const groups = Map.groupBy(
    all,
    ({ state, object, reason, origin, signature, isHold = false, isEffect = false }) =>
      [object.kind, state, reason, Number(isHold) + 2 * Number(isEffect), origin, signature].join(),
  );
  return [...groups].map(([id, entries]): Problem => {
    const { state, reason, message, summary, origin, note, type, next, nextNamespace, isHold, isEffect } = entries[0]!;
    const { kind } = entries[0]!.object;
    const notes = [entries.every((one) => one.note === note) && note, isOld && kind !== "Release" && LAST_RESULT];
    const objects = new Set(entries.map(({ object }) => object));
    return {
      ...{ id, kind, state, reason, message, summary, origin },
      ...{ note: notes.filter(Boolean).join(". ") || undefined, type, next, nextNamespace, isHold, isEffect },
      objects: [...objects],
      affected: [...new Set(entries.flatMap((one) => effects.get(one) ?? [])).difference(objects)],
    };
  }).sort((a, b) =>
    Number(a.isHold ?? false) - Number(b.isHold ?? false) ||
    OVERALL_STATES.indexOf(a.state) - OVERALL_STATES.indexOf(b.state) ||
    KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) ||
    b.objects.length - a.objects.length
  );
}

/** Counts the objects that a Cluster or a source affects, as in `300 Releases and 2 ReleaseSets`. */
export function countAffected({ kind, affected }: Pick<Problem, "kind" | "affected">): string | undefined {
  if (kind === "Release" || kind === "ReleaseSet" || affected.length === 0) return undefined;
  return [...Map.groupBy(affected, (one) => one.kind)].map(([kind, all]) => formatCount(all.length, kind)).join(
    " and ",
  );
}

function compare(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

function toKey({ namespace, name }: { namespace?: string | undefined; name: string }): string {
  return `${namespace}/${name}`;
}

/** The result of `convoy status` without a name, in which objects with the same problem form one group. @module */
import { OVERALL_STATES, type OverallState } from "../../shared/api/state/mod.ts";
import { countAffected, type Problem, type ProblemObject } from "../../shared/api/state/problems/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { formatRows } from "../common/output.ts";
import type { Fleet, FleetApplication } from "./fleet_problems.ts";
import type { NamespaceFlag } from "./next_steps.ts";

interface ProblemGroup extends Pick<Problem, "summary" | "origin" | "note" | "isEffect"> {
  state: OverallState;
  kind: string;
  reason: string;
  /** The message of the first object. */
  message: string;
  objects: Omit<ProblemObject, "kind">[];
  /** For a problem of a Release: the names of the Releases and ReleaseSets that wait for that Release. */
  waiting?: string[];
  /**
   * The other objects that the problem affects, such as the Releases on an unreachable Cluster.
   *
   * For a problem of a Release, these are the objects that `waiting` names. The report then includes this field only if
   * one of them has a `title`, which is its name in Argo CD or Flux.
   */
  affected?: ProblemObject[];
  /** The command that the report suggests as the next step, for the first entry of `objects`. */
  next: string;
}

export interface FleetReport extends Omit<Fleet, "problems"> {
  /**
   * Things that block rollouts but are not listed in `problems`, such as a freeze, or a pin that keeps a ready Release
   * at one version. The `reason` of each entry says which it is, such as `Frozen` or `Pinned`.
   */
  holds: ProblemGroup[];
  problems: ProblemGroup[];
}

const MAX_APPLICATIONS = 20;
const MAX_NAMES = 5;
const MAX_GROUPS_PER_REASON = 10;

export function buildFleetReport({ problems, ...rest }: Fleet, flag: NamespaceFlag): FleetReport {
  const select = (isHold: boolean): ProblemGroup[] =>
    problems.filter((one) => (one.isHold ?? false) === isHold).map((one) => toGroup(one, flag));
  return { ...rest, problems: select(false), holds: select(true) };
}

function toGroup(problem: Problem, flag: NamespaceFlag): ProblemGroup {
  const { state, kind, reason, message, summary, origin, note, isEffect, objects, affected } = problem;
  const toKey = ({ namespace, name, cluster, title }: ProblemObject) => ({
    namespace,
    name,
    ...(cluster && { cluster }),
    ...(title && { title }),
  });
  return {
    state,
    kind,
    reason,
    message,
    ...summary && summary !== message && { summary },
    ...origin && { origin },
    ...note && { note },
    ...kind === "Release" && affected.length > 0 && { waiting: affected.map(({ name }) => name) },
    ...(countAffected(problem) || affected.some(({ title }) => title)) &&
      { affected: affected.map((one) => ({ kind: one.kind, ...toKey(one) })) },
    ...isEffect && { isEffect },
    objects: objects.map(toKey),
    next: problem.next + flag(problem.nextNamespace ?? objects[0]!.namespace),
  };
}

/** @param options `wide` omits nothing, and `namespace` is undefined for all namespaces */
export function formatFleetReport(
  report: FleetReport,
  options: {
    wide: boolean;
    namespace?: string | undefined;
    selector?: string | undefined;
    cluster?: string | undefined;
    states?: readonly string[] | undefined;
  },
): string {
  const { releases, failingParents = 0, unchecked } = report;
  const { wide, namespace, selector, cluster, states } = options;
  const total = Object.values(releases).reduce((sum, count) => sum + count, 0);
  const counts = OVERALL_STATES.flatMap((state): [number, string][] =>
    state === "Failing"
      ? [[(releases[state] ?? 0) - failingParents, "failing"], [failingParents, "with a failing child"]]
      : [[releases[state] ?? 0, state.toLowerCase()]]
  ).flatMap(([count, text]) => count > 0 ? `${count} ${text}` : []);
  const filter = selector ? `matching "${selector}" ` : cluster ? `on Cluster "${cluster}" ` : "";
  const scope = `${states ? `with the state ${states.join(" or ")} ` : ""}${filter}in ${
    namespace ? `namespace "${namespace}"` : "all namespaces"
  }`;
  const formatSections = (all: ProblemGroup[], getTitle: (group: ProblemGroup) => [string, string]): string[] =>
    [...Map.groupBy(all, (g) => [g.state, g.kind, g.reason].join()).values()].flatMap((groups) => {
      const shown = wide ? groups : groups.slice(0, MAX_GROUPS_PER_REASON);
      const omitted = groups.slice(shown.length).flatMap((group) => group.objects);
      const [title, detail] = getTitle(groups[0]!);
      const rest = `${title}: ${formatCount(omitted.length, groups[0]!.kind)} with other messages (${detail})`;
      return [
        ...shown.map((group) =>
          formatGroup(group, title, detail, wide ? Infinity : MAX_NAMES, namespace === undefined)
        ),
        ...(omitted.length > 0 ? [`${rest}; -o wide lists all`] : []),
      ];
    });
  const select = (all: ProblemGroup[]): ProblemGroup[] =>
    wide ? all : all.filter(({ isEffect }) => states || !isEffect).map((one) => ({
      ...one,
      message: one.summary ?? one.message,
    }));
  const sections = [
    ...formatApplications(report.applications, wide, namespace === undefined),
    ...formatSections(select(report.problems), ({ state, reason }) => [state, reason]),
    ...formatSections(select(report.holds), ({ state, reason }) => [reason, state]),
  ];
  return [
    ...sections,
    [
      ...report.applications.some(({ kind }) => kind !== "Release")
        ? [formatApplicationCounts(report.applications)]
        : [],
      total === 0 ? `No Releases ${scope}.` : `${formatCount(total, "Release")} ${scope}: ${counts.join(", ")}.`,
      ...(unchecked.length > 0 ? [`Not checked, because you may not list them: ${unchecked.join(", ")}.`] : []),
    ].join("\n"),
  ].join("\n\n");
}

function formatApplicationCounts(all: readonly FleetApplication[]): string {
  const groups = Object.groupBy(all, ({ state }) => state);
  const counts = OVERALL_STATES.flatMap((state) =>
    groups[state] ? `${groups[state].length} ${state.toLowerCase()}` : []
  );
  return `${formatCount(all.length, "application")}: ${counts.join(", ")}.`;
}

/** Without a set, the counts of the Releases are those of the applications. */
function formatApplications(all: readonly FleetApplication[], wide: boolean, withNamespaces: boolean): string[] {
  if (all.every(({ kind }) => kind === "Release")) return [];
  const rows = all.toSorted((a, b) => OVERALL_STATES.indexOf(a.state) - OVERALL_STATES.indexOf(b.state)).slice(
    0,
    wide ? Infinity : MAX_APPLICATIONS,
  )
    .map(({ namespace, name, state, version }) => [withNamespaces ? `${namespace}/${name}` : name, state, version]);
  const rest = all.length > rows.length ? `\nand ${all.length - rows.length} more; -o wide lists all` : "";
  return [formatRows([["APPLICATION", "STATE", "VERSION"], ...rows]) + rest];
}

function formatGroup(
  group: ProblemGroup,
  title: string,
  detail: string,
  maxNames: number,
  withNamespaces: boolean,
): string {
  const { kind, message, origin, note, waiting, affected = [], objects, next } = group;
  const clusters = [...new Set(objects.flatMap(({ cluster }) => cluster ?? []))];
  const toName = ({ namespace, name, title, cluster }: ProblemGroup["objects"][number]): string => {
    if (!title) return withNamespaces ? `${namespace}/${name}` : name;
    const isPlaced = clusters.length === 1 && clusters[0] === cluster;
    return `${title}${withNamespaces ? ` (${namespace})` : ""}${isPlaced ? "" : ` on ${cluster}`}`;
  };
  const names = objects.map(toName);
  const subject = names.length === 1
    ? `${objects[0]!.title ? "" : `${kind} `}${names[0]}`
    : formatCount(names.length, kind);
  const place = clusters.length > 1 ? ` on ${clusters.length} clusters` : clusters[0] ? ` on ${clusters[0]}` : "";
  return [
    `${title}: ${subject}${place}${detail === title ? "" : ` (${detail})`}`,
    ...(names.length > 1 ? [formatNames(names, maxNames)] : []),
    message.replace(/\s+/g, " "),
    ...origin ? [origin] : [],
    ...note ? [note] : [],
    ...waiting
      ? [`Waiting for it: ${formatNames(affected.length > 0 ? affected.map(toName) : waiting, maxNames)}`]
      : [],
    ...affected.length > 0 && countAffected({ kind, affected })
      ? [`It affects ${countAffected({ kind, affected })}: ${formatNames(affected.map(toName), maxNames)}`]
      : [],
    `Next: ${next}`,
  ].join("\n  ");
}

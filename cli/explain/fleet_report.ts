/** The result of `convoy status` without a name, in which objects with the same problem form one group. @module */
import { OVERALL_STATES, type OverallState } from "../../shared/api/state/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { formatRows } from "../common/output.ts";
import type { Fleet, FleetApplication, Problem } from "./fleet_problems.ts";

interface ProblemGroup extends Pick<Problem, "summary" | "origin" | "note" | "waiting" | "isEffect"> {
  state: OverallState;
  kind: string;
  reason: string;
  /** The message of the first object. */
  message: string;
  objects: Pick<Problem, "namespace" | "name" | "cluster">[];
  /** The command that the report suggests as the next step, for the first entry of `objects`. */
  next: string;
}

export interface FleetReport extends Omit<Fleet, "problems" | "holds"> {
  holds: ProblemGroup[];
  problems: ProblemGroup[];
}

/** Causes come before their effects. */
const KINDS = ["Cluster", "GitRepository", "HelmRegistry", "OCIRegistry", "Release", "ReleaseSet", "Notification"];
const MAX_APPLICATIONS = 20;
const MAX_NAMES = 5;
const MAX_GROUPS_PER_REASON = 10;
/** Addresses, times and counts, which differ between clusters that have the same problem. */
const VARIABLE_TEXT = /\w+:\/\/\S+|\b\d+(\.\d+){3}(:\d+)?|\d{4}-\d\d-\d\dT\S+|\b\d+( of |\/)\d+|\b\d+(?= [a-z])/gi;

export function buildFleetReport({ problems, holds, ...rest }: Fleet): FleetReport {
  return { ...rest, problems: groupProblems(problems), holds: groupProblems(holds) };
}

function groupProblems(problems: readonly Problem[]): ProblemGroup[] {
  const groups = [...Map.groupBy(problems, getGroupKey).values()].map((members): ProblemGroup => {
    const { state, kind, reason, message, summary, origin, note, next } = members[0]!;
    const waiting = members.flatMap((one) => one.waiting ?? []);
    const objects = members.map(({ namespace, name, cluster }) => ({ namespace, name, ...(cluster && { cluster }) }));
    const isEffect = members.every((one) => one.isEffect);
    return {
      state,
      kind,
      reason,
      message,
      ...summary && summary !== message && { summary },
      ...origin && { origin },
      ...note && { note },
      ...waiting.length > 0 && { waiting },
      ...isEffect && { isEffect },
      objects,
      next,
    };
  });
  return groups.sort((a, b) =>
    OVERALL_STATES.indexOf(a.state) - OVERALL_STATES.indexOf(b.state) ||
    KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind) ||
    b.objects.length - a.objects.length
  );
}

function getGroupKey({ state, kind, reason, message, summary, origin, name, cluster = name }: Problem): string {
  // Each set waits for a revision of its own.
  if (kind === "ReleaseSet" && summary) return [state, kind, reason, name, summary].join();
  // The Cluster's own problem has the details of an outage.
  if (reason === "ClusterUnreachable") return [state, kind, reason].join();
  const names = new RegExp(`(?<![a-z0-9])(${RegExp.escape(name)}|${RegExp.escape(cluster)})(?![a-z0-9])`, "g");
  const text = origin ? summary ?? message : message;
  return [state, kind, reason, origin, text.replace(VARIABLE_TEXT, "*").replace(names, "*")].join();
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
  const problems = wide ? report.problems : report.problems.filter(({ isEffect }) => !isEffect).map((one) => ({
    ...one,
    message: one.summary ?? one.message,
  }));
  const sections = [
    ...formatApplications(report.applications, wide, namespace === undefined),
    ...formatSections(problems, ({ state, reason }) => [state, reason]),
    ...formatSections(report.holds.filter(({ isEffect }) => wide || !isEffect), ({ state, reason }) => [reason, state]),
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
  const { kind, message, origin, note, waiting, objects, next } = group;
  const names = objects.map(({ namespace, name }) => withNamespaces ? `${namespace}/${name}` : name);
  const clusters = [...new Set(objects.flatMap(({ cluster }) => cluster ?? []))];
  const subject = names.length === 1 ? `${kind} ${names[0]}` : formatCount(names.length, kind);
  const place = clusters.length > 1 ? ` on ${clusters.length} clusters` : clusters[0] ? ` on ${clusters[0]}` : "";
  return [
    `${title}: ${subject}${place}${detail === title ? "" : ` (${detail})`}`,
    ...(names.length > 1 ? [formatNames(names, maxNames)] : []),
    message.replace(/\s+/g, " "),
    ...origin ? [origin] : [],
    ...note ? [note] : [],
    ...waiting ? [`Waiting for it: ${formatNames(waiting, maxNames)}`] : [],
    `Next: ${next}`,
  ].join("\n  ");
}

/** Groups and orders a report for people. The terminal, Markdown and the web UI all show this model. @module */
import { formatCount, formatNames, formatObjectRef, replaceWord } from "../../base/format/mod.ts";
import { foldDiffs, MAX_UNFOLDED, type ShownDiff, splitSettings } from "./fold_diffs.ts";
import { formatHeadline, type PlanOutcome, readPlanOutcome } from "./headline.ts";
import { combineNotChecked } from "./not_checked.ts";
import { createRenamer, getSettingsKey, isFollowed, isRoot, listEditedSettings } from "./origin.ts";
import {
  type Consequence,
  type GapCause,
  MAX_BRIEF_LENGTH,
  MAX_DIFFS_LENGTH,
  OBSERVING_HOLD,
  type PlanDiff,
  type PlannedRelease,
  type PlanObject,
  type PlanReport,
  readGapCause,
  type ReviewedCommit,
} from "./report.ts";
import { formatSubject, listSubjects } from "./restrict.ts";
import { compareNames, describeScope, getApplication, type Member } from "./scope.ts";
import { describeVersionLabels, formatImageChange, formatVersions, shortenCommit } from "./versions.ts";
import { TOOL_NAMES } from "../state/mod.ts";
import { parseCommit } from "../queries/revision.ts";

export type SectionType = Consequence["type"] | PlannedRelease["action"] | "Chart" | "Hold" | GapCause;

/** Only `headline`, `caveat`, `title` and `counts` are free of text from the change. */
export interface PlanSummary {
  outcome: PlanOutcome;
  headline: string;
  /** With abbreviated hashes. */
  commits: ReviewedCommit[];
  /** What the reader must not conclude from the report. */
  caveat: string | undefined;
  sections: SummarySection[];
  diffs: SummaryDiff[];
  /** Whether `isFull` would unfold anything. */
  isFolded: boolean;
}

export interface SummarySection {
  type: SectionType;
  title: string;
  entries: SummaryEntry[];
}

export interface Scoped {
  /** Such as `web on prod`. Empty for the whole plan. */
  scope: string;
  /** All objects in the scope. */
  subjects: Member[];
  /** Those of them that are changed Releases. */
  releases: PlannedRelease[];
}

export interface SummaryEntry extends Scoped {
  object?: string | undefined;
  message?: string | undefined;
}

export interface SummaryDiff extends Scoped {
  /** Such as `1 added, 2 changed`. */
  counts: string;
  objects: PlanDiff["objects"];
  /** A unified diff. */
  text: string;
  /** Says what `text` omits: the changes of version labels, or those of the objects that are folded. */
  labels: string | undefined;
  /** Whether some of `objects` are folded. */
  isFolded: boolean;
  /** Set if `text` is incomplete. It names the limit, and how to see the rest. */
  truncation: string | undefined;
}

export interface SummaryOptions {
  /** Shows the diffs unfolded, with their version labels, and without the limit for one diff. */
  isFull?: boolean | undefined;
}

/** By the outcome of a plan, or by what an approval compares with. */
const CAVEATS: Partial<Record<PlanOutcome | "Broken" | NonNullable<PlanReport["comparedWith"]>, string>> = {
  "Passed with notes":
    "Some parts were not checked. They do not fail the plan, but can have effects that are not shown.",
  Incomplete: "Convoy could not check everything. Plan the change again when the causes below are resolved.",
  Broken: "The change affects an application that already fails to render, so its effect there is unknown.",
  Render:
    "This compares manifests, without a dry run. The cluster can still reject or protect an object, and an object that moves to another Release is not deleted.",
};

const MAX_ROOT_NAMES = 20;

/** The sections, in order. */
const TITLES: Record<SectionType, string> = {
  Reject: "Rejected",
  Failure: "Not checked because of an error",
  Broken: "Not checked until repaired or excluded",
  Unavailable: "Not checked",
  Unblock: "Waiting changes that the merge lets through",
  Chart: "Charts",
  Image: "Images",
  Uninstall: "Releases that are uninstalled",
  Delete: "Objects that are deleted",
  Recreate: "Objects that are deleted and created again",
  Restart: "Pods that restart",
  Hook: "Hooks that run",
  Install: "Releases that are installed",
  Keep: "Removed objects that stay on the cluster",
  Note: "Notes",
  Update: "Releases that change without a diff",
  Hold: "Not deployed immediately",
  Limitation: "Not checked before the merge",
};

/** One statement about some members. */
interface Finding extends Pick<SummaryEntry, "object" | "message"> {
  type: SectionType;
  members: Member[];
  key?: PlanObject | undefined;
}

export function summarizePlan(report: PlanReport, { isFull = false }: SummaryOptions = {}): PlanSummary {
  const describe = createScoper(report);
  // An approval has no option that unfolds its report.
  const folds = !isFull && !report.comparedWith;
  const merged = mergeSimilar(mergeEqual(listFindings(report, folds)));
  const listed = folds ? foldObjects(merged) : merged;
  const findings = Map.groupBy(listed, ({ type }) => type);
  const sections = (Object.keys(TITLES) as SectionType[]).filter((type) => findings.has(type)).map((type) => ({
    type,
    title: isFollowed(report) ? TITLES[type].replace("Releases", "Applications") : TITLES[type],
    entries: findings.get(type)!.map(({ members, object, message }) => ({ ...describe(members), object, message }))
      .sort(compareReach),
  }));
  const byDiff = Map.groupBy(report.releases, ({ diff }) => diff);
  const shown = report.diffs.map((diff, index) => selectText(diff, byDiff.get(index) ?? [], isFull)).flatMap(
    splitSettings,
  );
  const diffs = (folds ? foldDiffs(report, shown) : shown).map((
    { releases, title, objects, text, labels, folded, truncated },
  ) => ({
    ...describe(releases.map(toMember)),
    ...title && { scope: `${title} (${describe(releases.map(toMember)).scope})` },
    counts: countChanges(objects),
    objects,
    text,
    labels: [labels && describeVersionLabels(labels), folded].filter(Boolean).join(". ") || undefined,
    isFolded: folded !== undefined,
    truncation: truncated && describeTruncation(report, truncated, text),
  })).sort(compareReach);
  const outcome = readPlanOutcome(report);
  const isBroken = outcome === "Incomplete" && findings.has("Broken");
  const isClean = outcome === "Passed with notes" && !findings.has("Limitation");
  return {
    outcome,
    headline: formatHeadline(report),
    commits: listCommits(report).map((commit) => ({ ...commit, revision: shortenCommit(commit.revision) })),
    caveat: [
      describeRoots(report),
      describeCommitRanges(report),
      describeObservers(report),
      ...new Set(report.notChecked.filter(({ isCaveat }) => isCaveat).map(({ message }) => `${message}.`)),
      !isClean && CAVEATS[report.comparedWith ?? (isBroken ? "Broken" : outcome)],
    ].filter(Boolean)
      .join(" ") ||
      undefined,
    sections,
    diffs,
    isFolded: listed.length < merged.length || diffs.length < shown.length || diffs.some(({ isFolded }) => isFolded) ||
      (folds && report.releases.some(({ consequences }) => consequences.some(({ isExisting }) => isExisting))),
  };
}

/** Returns a function that describes a group of the report's Releases or ReleaseSets, as in `web on prod`. */
export function createScoper(report: PlanReport): (members: Member[]) => Scoped {
  const withNamespace = new Set(listSubjects(report).map(({ namespace }) => namespace)).size > 1;
  return (members) => ({
    scope: describeScope(members, withNamespace),
    subjects: members,
    releases: members.flatMap(({ release }) => release ?? []),
  });
}

function describeRoots({ roots = [] }: PlanReport): string | undefined {
  if (roots.length === 0) return undefined;
  const names = formatNames(roots.map(({ name }) => name), MAX_ROOT_NAMES);
  return `The plan covers the ${roots.length === 1 ? "entry point" : "entry points"} ${names}.`;
}

function describeObservers({ releases }: PlanReport): string | undefined {
  const observers = releases.filter(({ holds }) => holds?.includes(OBSERVING_HOLD));
  const { length } = observers;
  if (length === 0) return undefined;
  if (observers.every(({ origin }) => origin)) {
    const tools = [...new Set(observers.map(({ origin }) => TOOL_NAMES[origin!.tool]))].join(" or ");
    const isAll = length === releases.filter((release) => !isRoot(release)).length;
    const subject = isAll ? "this change" : `this change for ${formatCount(length, "application")}`;
    return `${tools} deploys ${subject}, so that tool decides which hooks run and which objects are recreated.`;
  }
  const subject = length === releases.length ? "this change" : `this change for ${formatCount(length, "Release")}`;
  return `Convoy only observes, and leaves ${subject} to another tool. That tool is responsible for running hooks, recreating objects and the protection of data.`;
}

/** A fetch reads only the last commit, which need not be the one that has made the change. */
function describeCommitRanges({ commits = [] }: PlanReport): string | undefined {
  const commands = [...Map.groupBy(commits, ({ since }) => parseCommit(since))].flatMap(([since, [newest]]) => {
    const head = parseCommit(newest!.revision);
    return since && head ? `"git log ${shortenCommit(since)}..${shortenCommit(head)}"` : [];
  });
  if (commands.length === 0) return undefined;
  return `Of the commits that arrived together, only the last is listed. To see all, run ${commands.join(" and ")}.`;
}

/** The report of an earlier version has only the hash. */
function listCommits({ commits, headCommit, baseCommit }: PlanReport): ReviewedCommit[] {
  if (commits) return commits;
  return headCommit && headCommit !== baseCommit ? [{ revision: headCommit }] : [];
}

/** Returns a text such as `Commit 1a2b3c4d: Fix the cart (renovate)`. */
export function describeCommit(
  { revision, subject, author }: ReviewedCommit,
  quote: (text: string) => string = String,
): string {
  return `Commit ${quote(revision)}${subject ? `: ${quote(subject)}` : ""}${author ? ` (${quote(author)})` : ""}`;
}

function selectText(diff: PlanDiff, releases: PlannedRelease[], isFull: boolean): ShownDiff {
  const brief = isFull && !diff.truncated ? undefined : diff.brief;
  const { text, truncated } = brief ?? diff;
  const sections = brief === diff.brief ? diff.sections : undefined;
  return {
    releases,
    objects: diff.objects,
    text,
    sections,
    labels: brief?.labels,
    truncated: truncated ? diff : undefined,
  };
}

export function describeTruncation({ comparedWith }: PlanReport, diff: PlanDiff, shown: string): string {
  const cause = shown
    ? `The diff is truncated at its limit of ${MAX_BRIEF_LENGTH / 1024} KiB`
    : `The diff is omitted: all diffs together exceed ${MAX_DIFFS_LENGTH / 2 ** 20} MiB, ` +
      "or the diff is shared with a Release that you may not see";
  if (comparedWith) return `${cause}. To see all of it, run "convoy diff" for the Release or its ReleaseSet`;
  return `${cause}. To see all of it, run "${diff.truncated ? "convoy diff RELEASE -f DIR" : "convoy plan --full"}"`;
}

/** Groups the entries that concern the same Releases. A scope alone can be ambiguous, because it omits names. */
export function groupByScope(entries: readonly SummaryEntry[]): SummaryEntry[][] {
  return [...Map.groupBy(entries, ({ subjects }) => subjects.map(formatSubject).join()).values()];
}

export function toMember(release: PlannedRelease): Member {
  return { kind: "Release", namespace: release.namespace, name: release.name, release, origin: release.origin };
}

function listFindings(report: PlanReport, countsOldWarnings: boolean): Finding[] {
  let oldWarnings = 0;
  const findings: Finding[] = [];
  const rename = createRenamer(report);
  const add = (type: SectionType, member?: Member, message?: string, object?: PlanObject): void =>
    void findings.push({
      type,
      members: member ? [member] : [],
      message: message && rename(message),
      object: object && formatObjectRef(object),
      key: object,
    });
  const members = new Map<string, Member>();
  const edited = listEditedSettings(report);
  for (const release of report.releases) {
    const { action, consequences, diff, charts = [], holds = [] } = release;
    const member = toMember(release);
    members.set(formatSubject(member), member);
    const isShown = diff !== undefined || (release.origin?.object && edited.has(getSettingsKey(release.origin.object)));
    if (action !== "Update" || (!isShown && consequences.length === 0)) add(action, member);
    for (const chart of charts) add("Chart", member, `${chart.name}: ${formatVersions(chart)}`);
    for (const { type, message, object, image, isExisting } of consequences) {
      if (isExisting && countsOldWarnings) oldWarnings++;
      else add(type, member, image ? `${image.name}: ${formatImageChange(image)}` : message, object);
    }
    for (const hold of holds) if (hold !== OBSERVING_HOLD) add("Hold", member, hold);
  }
  for (const note of report.notes ?? []) add("Note", undefined, note);
  if (oldWarnings > 0) {
    add(
      "Note",
      undefined,
      `Not shown: ${formatCount(oldWarnings, "warning")} that the cluster also gives without the change`,
    );
  }
  for (const part of combineNotChecked(report)) {
    const { subject, origin, message, object } = part;
    add(
      readGapCause(part),
      subject && (members.get(formatSubject(subject)) ?? { ...subject, origin }),
      message,
      object,
    );
  }
  return findings;
}

function getKey({ type, object, message, members: [member] }: Finding): string {
  // An install or an uninstall has no text, so each application keeps its own line.
  const release = object || message ? undefined : member?.release;
  return JSON.stringify([type, object, message, member?.kind, release && [release.namespace, getApplication(release)]]);
}

function merge(findings: Finding[]): Finding {
  const members = findings.flatMap((finding) => finding.members);
  return { ...findings[0]!, members: [...new Map(members.map((member) => [formatSubject(member), member])).values()] };
}

function mergeEqual(findings: Finding[]): Finding[] {
  return [...Map.groupBy(findings, getKey).values()].map(merge);
}

/** Merges the findings that differ only in the name of their own Release or cluster. A few are clearer as they are. */
function mergeSimilar(findings: Finding[]): Finding[] {
  return [...Map.groupBy(findings, (finding) => getKey(generalize(finding))).values()]
    .flatMap((group) => group.length > 3 ? merge(group.map(generalize)) : group);
}

/** Merges the findings that many applications have for their own objects. Every object that is destroyed keeps its name. */
function foldObjects(findings: Finding[]): Finding[] {
  const isDestructive = ({ type }: Finding): boolean => type === "Delete" || type === "Recreate";
  const omitName = ({ message, key }: Finding): string | undefined =>
    message && replaceWord(message, key?.name, "<name>");
  const groups = Map.groupBy(
    findings,
    (one, index) => one.key ? JSON.stringify([one.type, omitName(one), isDestructive(one) && one.key.kind]) : index,
  );
  return [...groups.values()].flatMap((group) => {
    const first = group[0]!;
    const merged = merge(group);
    const applications = new Set(merged.members.map(({ release, name }) => release ? getApplication(release) : name));
    if (group.length <= MAX_UNFOLDED || applications.size <= MAX_UNFOLDED) return group;
    const names = formatNames(group.map(({ object }) => object!), isDestructive(first) ? Infinity : MAX_UNFOLDED);
    const isEqual = group.every(({ message }) => message === first.message);
    return {
      ...merged,
      object: `${group.length} objects (${names})`,
      message: isEqual ? first.message : omitName(first),
    };
  });
}

function generalize(finding: Finding): Finding {
  if (finding.members.length !== 1) return finding;
  const { name, kind, release } = finding.members[0]!;
  const replace = (text: string | undefined): string | undefined =>
    text && replaceWord(replaceWord(text, name, `<${kind.toLowerCase()}>`), release?.cluster, "<cluster>");
  // The objects of different applications keep their names, because the scope lists only some applications.
  const keepsNames = (finding.object !== undefined || finding.type === "Chart") && release?.set === undefined;
  return keepsNames ? finding : { ...finding, object: replace(finding.object), message: replace(finding.message) };
}

/** Puts the entries about the whole plan first, and then those that concern the most Releases. */
function compareReach(a: Scoped, b: Scoped): number {
  return Number(!b.scope) - Number(!a.scope) || b.subjects.length - a.subjects.length || compareNames(a.scope, b.scope);
}

function countChanges(objects: PlanDiff["objects"]): string {
  const words = { Added: "added", TakenOver: "taken over", Changed: "changed", Removed: "removed" };
  return Object.entries(words).flatMap(([type, word]) => {
    const { length } = objects.filter(({ change }) => change === type);
    return length > 0 ? `${length} ${word}` : [];
  }).join(", ") || "no objects";
}

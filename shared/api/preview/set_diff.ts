/** Collects the previews of a ReleaseSet's waiting Releases, and groups the equal ones. @module */
import { SET_ITEM } from "../metadata_keys.ts";
import type { StepStatus } from "../release_set_status.ts";
import {
  describeStep,
  hasUnrecordedInputs,
  isCurrent,
  isHeldFromSet,
  listSteps,
  readReleaseState,
} from "../state/mod.ts";
import type { Release, ReleaseSet } from "../types.ts";
import { describeMissingPreview, readAwaitedRevision, type SetPreview } from "./awaited.ts";
import type { ImageChange } from "./images.ts";

/** The part of a ReleaseDiff that is compared. */
export interface ObjectsReport {
  objects: { group: string; kind: string; namespace: string; name: string; change: string }[];
  images?: ImageChange[] | undefined;
  notes?: unknown[] | undefined;
  hooks?: unknown[] | undefined;
}

export interface DiffSides {
  from: string;
  to: string;
}

/** Requests `releases/NAME/diff` for two sides, which the API server masks. */
export interface DiffReader {
  json(release: Release, sides: DiffSides): Promise<ObjectsReport>;
  text(release: Release, sides: DiffSides): Promise<string>;
}

export interface WaitingRelease {
  name: string;
  cluster: string;
  item?: string;
  step: number;
}

/** Releases with the same changed values. Their unchanged values may differ. */
export interface DiffGroup extends ObjectsReport {
  releases: WaitingRelease[];
  images: ImageChange[];
  settings: NonNullable<SetPreview["settings"]>;
  /** The unified diff of the first Release. */
  text: string;
}

export interface Commit {
  source: string;
  revision: string;
  subject?: string;
  author?: string;
}

/** The first names of `count` Releases. */
export interface ReleaseNames {
  count: number;
  names: string[];
}

export interface RevisionDiff {
  revision: string;
  steps: number[];
  /** The source revisions that the set has recorded since the revision of these steps, newest first. */
  commits: Commit[];
  /** The largest first. */
  groups: DiffGroup[];
  installed: ReleaseNames;
  removed: ReleaseNames;
}

export interface SetDiff {
  /** One entry for each revision that a selected step waits for. */
  revisions: RevisionDiff[];
  /** Why a part of the diff is missing. */
  problems: string[];
  /** Why a rollout can differ from the diff. */
  warnings: string[];
  /** `Unknown` takes precedence, so that a partial diff is never taken for the whole. */
  result: "Unchanged" | "Changed" | "Unknown";
}

export interface SetDiffOptions {
  /** By default all steps. */
  steps?: readonly number[] | undefined;
  /** The IDs of the revisions to show. By default, whichever each step waits for. */
  revisions?: readonly string[] | undefined;
}

type FindingType = "problem" | "incomplete" | "held";
type PendingStep = StepStatus & { pending: NonNullable<StepStatus["pending"]> };

const CONCURRENCY = 6;
const MAX_LISTED = 5;

/** Returns the steps that an approval of `step` lets a revision into: all up to the next one that needs its own. */
export function listApprovedSteps({ spec }: Pick<ReleaseSet, "spec">, step: number): number[] {
  const { steps = [] } = spec.strategy;
  const next = steps.findIndex(({ approval }, index) => index >= step && approval === "Required");
  return Array.from({ length: next < 0 ? steps.length + 1 : next }, (_, index) => index + 1);
}

/** @param releases those with the set's label */
export async function collectSetDiff(
  set: ReleaseSet,
  releases: readonly Release[],
  reader: DiffReader,
  options: SetDiffOptions = {},
): Promise<SetDiff> {
  const selected = listSteps(set).filter(({ step }) => options.steps?.includes(step) ?? true);
  const findings = new Findings();
  const problems = listSetProblems(set, selected, options);
  const waiting = selected.filter((step): step is PendingStep =>
    step.pending !== undefined && (options.revisions?.includes(step.pending.revision) ?? true)
  );
  const revisions: RevisionDiff[] = [];
  for (const [revision, steps] of Map.groupBy(waiting, ({ pending }) => pending.revision)) {
    const announced = steps.flatMap(({ step, pending }) => {
      const own = releases.filter((release) => {
        const awaited = readAwaitedRevision(release);
        return awaited?.revision === revision && awaited.step === step;
      });
      const missing = pending.updates - own.length;
      if (missing > 0) {
        problems.push(
          `${missing} of the ${pending.updates} outdated Releases of ${describeStep(set, step)} have no preview. ` +
            "Previews are made while the rollout waits. Try again, or see status.problems of the ReleaseSet",
        );
      }
      return own;
    });
    revisions.push({
      revision,
      steps: steps.map(({ step }) => step),
      commits: listCommits(set, steps, revision),
      groups: await groupDiffs(announced, reader, findings),
      installed: sumNames(steps.map(({ pending }) => [pending.installs, pending.installed])),
      removed: sumNames(steps.map(({ pending }) => [pending.removals, pending.removed])),
    });
  }
  problems.push(...findings.list("problem"));
  const isChanged = revisions.some(({ groups, installed, removed }) =>
    installed.count + removed.count > 0 || groups.some(({ objects, settings }) => objects.length + settings.length > 0)
  );
  const isUnknown = problems.length > 0 || (!isChanged && findings.list("incomplete").length > 0);
  const warnings = [...findings.list("incomplete"), ...findings.list("held")];
  return { revisions, problems, warnings, result: isUnknown ? "Unknown" : isChanged ? "Changed" : "Unchanged" };
}

/** Returns why the steps' status may not describe the revision that the user means. */
function listSetProblems(set: ReleaseSet, steps: readonly StepStatus[], { revisions }: SetDiffOptions): string[] {
  const rollout = set.status?.conditions?.find(({ type }) => type === "RolloutSucceeded");
  if (!isCurrent(set.status, set) || !rollout) return ["The controller has not reconciled the current spec. Try again"];
  if (steps.length === 0) return [`The ReleaseSet has not planned these steps: ${rollout.message}`];
  if (!revisions) {
    const isUnplanned = hasUnrecordedInputs(set);
    return isUnplanned ? [`The ReleaseSet has not recorded its newest inputs as a revision: ${rollout.message}`] : [];
  }
  if (steps.some(({ pending }) => pending && revisions.includes(pending.revision))) return [];
  const other = steps.find(({ pending, revision = "", ownClusters }) =>
    ownClusters !== 0 && (pending || !revisions.includes(revision))
  );
  if (!other) return [];
  const state = other.pending ? `waits for ${other.pending.revision}` : `has ${other.revision ?? "no revision"}`;
  return [`Only a revision that a step waits for has a preview, and ${describeStep(set, other.step)} ${state}`];
}

/** Collects the names of the Releases that share a message. */
class Findings {
  readonly #names: Record<FindingType, Map<string, string[]>> = {
    problem: new Map(),
    incomplete: new Map(),
    held: new Map(),
  };

  add(type: FindingType, { metadata }: Release, message: string): void {
    const names = this.#names[type].get(message) ?? [];
    names.push(metadata.name);
    this.#names[type].set(message, names);
  }

  list(type: FindingType): string[] {
    return [...this.#names[type]].map(([message, names]) => {
      const more = names.length > MAX_LISTED ? ` and ${names.length - MAX_LISTED} more` : "";
      return `Release ${names.sort().slice(0, MAX_LISTED).join(", ")}${more}: ${message}`;
    });
  }
}

async function groupDiffs(releases: readonly Release[], reader: DiffReader, findings: Findings): Promise<DiffGroup[]> {
  const groups = new Map<string, DiffGroup>();
  const sorted = releases.toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  for (let start = 0; start < sorted.length; start += CONCURRENCY) {
    const batch = sorted.slice(start, start + CONCURRENCY);
    const diffs = await Promise.allSettled(batch.map((release) => readDiff(release, reader, findings)));
    for (const [index, diff] of diffs.entries()) {
      try {
        if (diff.status === "rejected") throw diff.reason;
        const { key, member, readText, ...changes } = diff.value;
        if (!groups.has(key)) groups.set(key, { releases: [], ...changes, text: await readText() });
        groups.get(key)!.releases.push(member);
      } catch (error) {
        findings.add("problem", batch[index]!, error instanceof Error ? error.message : String(error));
      }
    }
  }
  return [...groups.values()].sort((a, b) => b.releases.length - a.releases.length);
}

interface ReleaseChanges extends Omit<DiffGroup, "releases" | "text"> {
  /** It is equal for Releases with the same changes. */
  key: string;
  member: WaitingRelease;
  readText(): Promise<string>;
}

/** @throws Error if the Release has no valid preview, or if a request fails */
async function readDiff(release: Release, reader: DiffReader, findings: Findings): Promise<ReleaseChanges> {
  const { metadata: { name, labels }, spec, status = {} } = release;
  const awaited = readAwaitedRevision(release)!;
  const { renderRef, settings = [], warning } = awaited.preview ?? {};
  if (!renderRef) throw new Error(describeMissingPreview(awaited));
  if (warning) findings.add("incomplete", release, warning);
  if (isHeldFromSet(readReleaseState(release))) {
    findings.add("held", release, "the ReleaseSet does not update it while it is paused, pinned, stopped or retired");
  }
  const observed = status.observedSince ? status.next?.renderRef : undefined;
  const sides = { from: observed ?? status.renderRef ?? "none", to: renderRef };
  const { objects, images = [], notes = [], hooks = [] } = await reader.json(release, sides);
  // The report lacks the content of an added object.
  const text = objects.some(({ change }) => change === "Added") ? await reader.text(release, sides) : undefined;
  const added = text?.split(/^(?=--- )/m).filter((part) => part.startsWith("--- /dev/null"))
    .map((part) => part.slice(part.indexOf("\n@@")));
  const changes = { objects, images, settings, notes, hooks };
  const item = labels?.[SET_ITEM];
  return {
    ...changes,
    key: JSON.stringify([changes, added], (_, value) => typeof value === "bigint" ? `${value}n` : value),
    member: { name, cluster: spec.cluster.name, ...item && { item }, step: awaited.step },
    readText: async () => text ?? await reader.text(release, sides),
  };
}

function listCommits({ status }: ReleaseSet, steps: readonly StepStatus[], revision: string): Commit[] {
  const all = status?.revisions ?? [];
  const indexOf = (id: string | undefined): number => all.findIndex((entry) => entry.revision === id);
  const newest = indexOf(revision);
  // A step that has started the revision names the one before it only as passed.
  const deployed = steps.map((step) =>
    indexOf([step.revision, step.passedRevision, step.previousRevision].find((id) => id && id !== revision))
  );
  const oldest = Math.max(...deployed);
  const toCommits = ({ sources = [] }: typeof all[number]): Commit[] =>
    sources.flatMap(({ name, revision, commit }) => revision ? { source: name, revision, ...commit } : []);
  const identify = ({ source, revision }: Commit): string => `${source} ${revision}`;
  const known = new Set(oldest < 0 ? [] : toCommits(all[oldest]!).map(identify));
  const commits = all.slice(newest, Math.max(oldest, newest + 1)).flatMap(toCommits);
  return [...new Map(commits.map((commit) => [identify(commit), commit])).values()]
    .filter((commit) => !known.has(identify(commit)));
}

function sumNames(parts: readonly (readonly [count: number, names: string[] | undefined])[]): ReleaseNames {
  return { count: parts.reduce((sum, [count]) => sum + count, 0), names: parts.flatMap(([, names = []]) => names) };
}

/** Finds the previews of a ReleaseSet's waiting Releases. @module */
import { RESTORED, SET_ITEM } from "../metadata_keys.ts";
import { parseCommit } from "../queries/revision.ts";
import { formatNames } from "../../base/format/mod.ts";
import type { StepStatus } from "../kinds/release_set_status.ts";
import {
  describeRevision,
  describeStep,
  findReleaseStep,
  formatNamespaceFlag,
  hasSameContent,
  hasUnrecordedInputs,
  isCurrent,
  isHeldFromSet,
  listShownSources,
  listSteps,
  mayInclude,
  readReleaseState,
  type StepRevision,
} from "../state/mod.ts";
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { describeMissingPreview, type InstallPreview, readAwaitedRevision, type SetPreview } from "./awaited.ts";

/** A request to the subresource `diff` of a Release or of its set. */
export interface DiffRequest {
  resource: "releases" | "releasesets";
  name: string;
  query: Record<string, string>;
}

/** Sends the requests to the set's namespace. The API server masks the responses. */
export interface DiffReader {
  json(request: DiffRequest): Promise<unknown>;
  text(request: DiffRequest): Promise<string>;
}

export interface WaitingRelease {
  name: string;
  cluster: string;
  item?: string;
  step: number;
}

export interface Commit {
  source: string;
  revision: string;
  subject?: string;
  author?: string;
  /** The revision of this source that the steps have. */
  since?: string;
}

/** The first names of `count` Releases. */
export interface ReleaseNames {
  count: number;
  names: string[];
}

export interface PendingRevision {
  revision: string;
  steps: number[];
  /** The source revisions that the set has recorded since the revision of these steps, newest first. */
  commits: Commit[];
  /** By the name of the Release. */
  previews: Preview[];
  installed: ReleaseNames;
  removed: ReleaseNames;
}

export interface SetPreviews {
  revisions: PendingRevision[];
  /** Why the previews may not cover the selected steps. */
  problems: string[];
  findings: Findings;
  /** The number of previews that the controllers are about to make. */
  unfinished: number;
}

export interface SetDiffOptions {
  /** By default all steps. */
  steps?: readonly number[] | undefined;
  /** The IDs of the revisions to show. By default, whichever each step waits for. */
  revisions?: readonly string[] | undefined;
}

/** A waiting Release, and the request for its diff. */
export interface Preview {
  member: WaitingRelease;
  revision: string;
  preview: Pick<SetPreview, "renderRef" | "error" | "warning" | "settings"> | undefined;
  request: DiffRequest;
}

type FindingType = "problem" | "incomplete" | "held";
type PendingStep = StepStatus & { pending: NonNullable<StepStatus["pending"]> };

const CONCURRENCY = 6;
const MAX_LISTED = 5;
/** A placeholder in a message about several Releases. It is replaced with the name and namespace of the first one. */
const FIRST_RELEASE = "{release}";
export const UNKNOWN_BASE = "The commits and changes are counted from the state that was restored from a backup. " +
  `To compare with the cluster, run "convoy diff ${FIRST_RELEASE} --from live --revision next"`;
const UNKNOWN_STATE = "the Release was restored from a backup, so its cluster may not run the step's revision. " +
  `To compare with the cluster, run "convoy diff ${FIRST_RELEASE}"`;

/** Returns the steps that an approval of `step` lets a revision into: all up to the next one that needs its own. */
export function listApprovedSteps({ spec }: Pick<ReleaseSet, "spec">, step: number): number[] {
  const { steps = [] } = spec.strategy;
  const next = steps.findIndex(({ approval }, index) => index >= step && approval === "Required");
  return Array.from({ length: next < 0 ? steps.length + 1 : next }, (_, index) => index + 1);
}

/** Warns a user who lets a revision into a step, if the step's diff is not that of this revision. */
export function describeUnshownRevision(set: ReleaseSet, { step, revision }: StepRevision): string | undefined {
  const status = listSteps(set)[step - 1];
  const shown = status?.pending?.revision;
  if (
    !status || status.ownClusters === 0 || hasSameContent(set, step, revision, shown) || revision === status.revision
  ) return undefined;
  const missing = `there is no preview of revision ${describeRevision(set, revision)} for ${describeStep(set, step)}`;
  if (!shown) return `${missing}, because that revision is not pending for the step`;
  return `${missing}, because "convoy diff" shows only the waiting revision ${describeRevision(set, shown)}`;
}

/** @param releases those with the set's label */
export async function listSetPreviews(
  set: ReleaseSet,
  releases: readonly Release[],
  reader: DiffReader,
  options: SetDiffOptions = {},
): Promise<SetPreviews> {
  const selected = listSteps(set).filter(({ step }) => options.steps?.includes(step) ?? true);
  const findings = new Findings(set);
  const problems = listSetProblems(set, selected, options);
  const waiting = selected.filter((step): step is PendingStep =>
    step.pending !== undefined && (options.revisions?.includes(step.pending.revision) ?? true)
  );
  const revisions: PendingRevision[] = [];
  let unfinished = isCurrent(set.status, set) ? 0 : 1;
  for (const [revision, steps] of Map.groupBy(waiting, ({ pending }) => pending.revision)) {
    const previews: Preview[] = [];
    for (const status of steps) {
      const { step, pending } = status;
      const updates = listUpdates(releases, { revision, step }, findings);
      const installs = await listInstalls(set, status, reader).catch((error) => {
        problems.push(`Cannot read the previews of the new Releases of ${describeStep(set, step)}: ${describe(error)}`);
      });
      const reportMissing = (total: number, found: number, state: string): void => {
        if (found >= total) return;
        if (makesPreviews(set, status)) unfinished += total - found;
        problems.push(
          `${total - found} of the ${total} ${state} Releases of ${describeStep(set, step)} have no preview. ` +
            "Previews are made while the rollout waits. Try again, or see status.problems of the ReleaseSet",
        );
      };
      reportMissing(pending.updates, updates.length, "outdated");
      if (installs) reportMissing(pending.installs, installs.length, "new");
      unfinished += updates.filter(({ preview }) => !preview).length;
      previews.push(...updates, ...installs ?? []);
    }
    revisions.push({
      revision,
      steps: steps.map(({ step }) => step),
      commits: listCommits(set, steps, revision),
      previews: previews.sort((a, b) => a.member.name < b.member.name ? -1 : 1),
      installed: sumNames(steps.map(({ pending }) => [pending.installs, pending.installed])),
      removed: sumNames(steps.map(({ pending }) => [pending.removals, pending.removed])),
    });
  }
  if (!options.revisions) reportRestored(set, releases, options, findings);
  return { revisions, problems, findings, unfinished };
}

/** A set previews all Releases of a step only while its rollout waits. */
export function makesPreviews({ status }: ReleaseSet, { state }: StepStatus): boolean {
  if (state !== "Pending") return state === "WaitingForApproval" || state === "Waiting";
  return status?.conditions?.find(({ type }) => type === "RolloutSucceeded")?.reason !== "Progressing";
}

/** Reads the previews concurrently, and passes the results to `add` in order. Each failure becomes a finding. */
export async function readPreviews<T>(
  previews: readonly Preview[],
  findings: Findings,
  read: (preview: Preview) => Promise<T>,
  add: (result: T, preview: Preview) => Promise<void>,
): Promise<void> {
  for (let start = 0; start < previews.length; start += CONCURRENCY) {
    const batch = previews.slice(start, start + CONCURRENCY);
    const results = await Promise.allSettled(batch.map(async (one) => {
      const { renderRef, warning } = one.preview ?? {};
      if (!renderRef) throw new Error(describeMissingPreview(one));
      if (warning) findings.add("incomplete", one.member.name, warning);
      return await read(one);
    }));
    for (const [index, result] of results.entries()) {
      try {
        if (result.status === "rejected") throw result.reason;
        await add(result.value, batch[index]!);
      } catch (error) {
        findings.add("problem", batch[index]!.member.name, describe(error));
      }
    }
  }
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
  const own = steps.filter(({ ownClusters }) => ownClusters !== 0);
  const other = own.find(({ pending }) => pending) ?? own.find(({ revision = "" }) => !revisions.includes(revision));
  if (!other) return [];
  const state = other.pending ? `waits for ${other.pending.revision}` : `has ${other.revision ?? "no revision"}`;
  return [`Only a step's pending revision has a preview, and ${describeStep(set, other.step)} ${state}`];
}

/** A restored Release that waits for no revision has no diff, but that does not show that its cluster is up to date. */
function reportRestored(
  set: ReleaseSet,
  releases: readonly Release[],
  { steps }: SetDiffOptions,
  findings: Findings,
): void {
  for (const release of releases) {
    const { metadata: { name, annotations }, spec } = release;
    if (annotations?.[RESTORED] === undefined || spec.observeOnly || readAwaitedRevision(release)) continue;
    const step = findReleaseStep(set, release);
    if (!steps || step === undefined || steps.includes(step)) findings.add("problem", name, UNKNOWN_STATE);
  }
}

/** Lists the Releases to which the set has announced the step's revision. */
function listUpdates(releases: readonly Release[], { revision, step }: StepRevision, findings: Findings): Preview[] {
  return releases.flatMap((release): Preview[] => {
    const awaited = readAwaitedRevision(release);
    if (awaited?.revision !== revision || awaited.step !== step) return [];
    const { metadata: { name, labels }, spec, status = {} } = release;
    if (isHeldFromSet(readReleaseState(release))) {
      findings.add("held", name, "the ReleaseSet does not update it while it is paused, pinned, stopped or retired");
    }
    const { preview } = awaited;
    const item = labels?.[SET_ITEM];
    const observed = status.observedSince ? status.next?.renderRef : undefined;
    const query = { from: observed ?? status.renderRef ?? "none", to: preview?.renderRef ?? "" };
    const member = { name, cluster: spec.cluster.name, ...item && { item }, step };
    return [{ member, revision, preview, request: { resource: "releases", name, query } }];
  });
}

/** Lists the Releases that the step creates, as far as the set has tried to render them. */
async function listInstalls(set: ReleaseSet, { step, pending }: PendingStep, reader: DiffReader): Promise<Preview[]> {
  const { revision, previewRef } = pending;
  if (!previewRef) return [];
  const list: DiffRequest = { resource: "releasesets", name: set.metadata.name, query: { step: `${step}`, revision } };
  const { items } = await reader.json(list) as { items: InstallPreview[] };
  return items.map(({ name, cluster, item, ...preview }) => ({
    member: { name, cluster, ...item && { item }, step },
    revision,
    preview,
    request: { ...list, query: { ...list.query, release: name } },
  }));
}

function describe(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Collects the names of the Releases that share a message. */
export class Findings {
  readonly #names: Record<FindingType, Map<string, string[]>> = {
    problem: new Map(),
    incomplete: new Map(),
    held: new Map(),
  };

  constructor(private readonly set: ReleaseSet) {}

  add(type: FindingType, name: string, message: string): void {
    const names = this.#names[type].get(message) ?? [];
    names.push(name);
    this.#names[type].set(message, names);
  }

  listFor(type: FindingType, name: string): string[] {
    return [...this.#names[type]].flatMap(([message, names]) => names.includes(name) ? message : []);
  }

  list(type: FindingType): string[] {
    return [...this.#names[type]].map(([message, names]) =>
      `Release ${formatNames(names.sort(), MAX_LISTED)}: ${
        message.replace(FIRST_RELEASE, names[0] + formatNamespaceFlag(this.set))
      }`
    );
  }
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
  const toCommits = (entry: typeof all[number]): Commit[] =>
    listShownSources(entry).flatMap(({ name, revision, commit }) =>
      revision ? { source: name, revision, ...commit } : []
    );
  const identify = ({ source, revision }: Commit): string => `${source} ${revision}`;
  const running = oldest < 0 ? [] : toCommits(all[oldest]!);
  const known = new Set(running.map(identify));
  const commits = all.slice(newest, Math.max(oldest, newest + 1))
    .filter((other) => mayInclude(all[newest]!, other)).flatMap(toCommits);
  // Each commit is listed once, even if it was read through two sources. That can happen when the ReleaseSet's own
  // manifest and the application that it deploys are in the same Git repository.
  const added = commits.filter((commit) => !known.has(identify(commit)));
  const toKey = (commit: Commit): string => commit.subject && parseCommit(commit.revision) || identify(commit);
  return [...new Map(added.map((commit) => [toKey(commit), commit])).values()]
    .map((commit) => {
      const since = running.find(({ source }) => source === commit.source)?.revision;
      return since && commit.subject !== undefined ? { ...commit, since } : commit;
    });
}

function sumNames(parts: readonly (readonly [count: number, names: string[] | undefined])[]): ReleaseNames {
  return { count: parts.reduce((sum, [count]) => sum + count, 0), names: parts.flatMap(([, names = []]) => names) };
}

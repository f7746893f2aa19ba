/** Builds the report of a plan for an approval or a manual sync, from the reviews of the pending Renders. @module */
import { formatCount, formatNames, formatObjectRef } from "../../base/format/mod.ts";
import type { Release, ReleaseSet } from "../kinds/types.ts";
import type {
  ChangedVersion,
  Consequence,
  NotChecked,
  PlanDiff,
  PlannedRelease,
  PlanObject,
  PlanReport,
} from "../plan/mod.ts";
import { activeRender } from "../queries/active_render.ts";
import { type CommitRange, findReleaseStep, hasSameContent, listSteps, type StepRevision } from "../state/mod.ts";
import { formatSetting } from "./awaited.ts";
import {
  type DiffReader,
  type DiffRequest,
  listApprovedSteps,
  listSetPreviews,
  type Preview,
  readPreviews,
  type ReleaseNames,
  type SetDiffOptions,
  UNKNOWN_BASE,
} from "./set_previews.ts";

/** The field `review` in the response of `releases/diff?review`. */
export interface ReleaseReview {
  comparedWith: NonNullable<PlanReport["comparedWith"]>;
  charts: ChangedVersion[];
  consequences: Consequence[];
  /** The added objects that the Release named `giver` has now. */
  takeovers: { object: PlanObject; giver: string }[];
  /** The objects that could not be compared. */
  unknown: Pick<NotChecked, "object" | "message">[];
  /** As in a ReleaseDiff. */
  incomplete?: string | undefined;
  warning?: string | undefined;
  /** Equal keys mean equal diffs. Unset if no object changes. */
  diffKey?: string;
  /** `review=summary` omits it. */
  diff?: PlanDiff;
}

export interface StepReport extends PlanReport {
  /** Whether every preview was read. */
  isComplete: boolean;
}

/** @throws Error if the request fails, or if the server ignores the parameter */
export async function readReview(
  reader: Pick<DiffReader, "json">,
  request: DiffRequest,
  detail: "true" | "summary" = "true",
): Promise<ReleaseReview> {
  const response = await reader.json({ ...request, query: { ...request.query, review: detail } });
  return (response as { review: ReleaseReview }).review;
}

/** Returns the report for the Render in `status.next`. */
export function reportSync({ metadata, spec, status }: Release, review: ReleaseReview): PlanReport {
  const { namespace = "", name } = metadata;
  const { comparedWith, charts, consequences, diff, unknown, incomplete, warning } = review;
  const next = status?.next;
  const active = activeRender(status);
  const release = { namespace, name, cluster: spec.cluster.name, charts, consequences, ...diff && { diff: 0 } };
  const doubts = [incomplete, warning].flatMap((message) => message ? { message } : []);
  return {
    comparedWith,
    commits: next?.commit && next.revision !== active?.revision
      ? [{ revision: next.revision, ...next.commit, since: active?.revision }]
      : [],
    examined: 1,
    releases: diff || consequences.length > 0 ? [{ ...release, action: active ? "Update" : "Install" }] : [],
    diffs: diff ? [diff] : [],
    notChecked: [...unknown, ...doubts].map((part) => ({
      ...part,
      cause: "Unavailable",
      subject: { kind: "Release", namespace, name },
    })),
  };
}

/** Selects what an approval lets through. */
export function selectApproved(set: ReleaseSet, { step, revision }: StepRevision): SetDiffOptions {
  const shown = listSteps(set)[step - 1]?.pending?.revision;
  return {
    steps: listApprovedSteps(set, step),
    revisions: [hasSameContent(set, step, revision, shown) ? shown! : revision],
  };
}

/** @param releases those with the set's label */
export async function reportApproval(
  set: ReleaseSet,
  releases: readonly Release[],
  reader: DiffReader,
  target: StepRevision,
): Promise<StepReport> {
  const { revisions, problems, findings } = await listSetPreviews(set, releases, reader, selectApproved(set, target));
  const { previews = [], commits = [], removed = { count: 0, names: [] } } = revisions[0] ?? {};
  const { namespace = "", name: setName } = set.metadata;
  const changed = listUninstalls(set, releases, removed);
  const diffs: PlanDiff[] = [];
  const indexes = new Map<string, number>();
  const handovers = new Map<string, string>();
  const holder = releases.find((one) => one.status?.heldBy && (findReleaseStep(set, one) ?? Infinity) < target.step);
  const read = ({ request }: Preview): Promise<ReleaseReview> => readReview(reader, request, "summary");
  await readPreviews(previews, findings, read, async (review, { member: { name, cluster }, preview, request }) => {
    const { charts, diffKey, incomplete, warning } = review;
    for (const { giver, object } of review.takeovers) handovers.set(`${giver} ${formatObjectRef(object)}`, name);
    if (incomplete) findings.add("problem", name, `${incomplete}. ${UNKNOWN_BASE}`);
    if (warning) findings.add("incomplete", name, warning);
    if (diffKey && !indexes.has(diffKey)) {
      indexes.set(diffKey, diffs.push((await readReview(reader, request)).diff!) - 1);
    }
    const settings = (preview?.settings ?? []).map((setting): Consequence => ({
      type: "Note",
      message: `Changed setting ${formatSetting(setting)}`,
    }));
    const consequences = [...review.consequences, ...settings, ...noteHeldDeletions(review, holder)];
    const action = request.resource === "releases" ? "Update" : "Install";
    if (!diffKey && consequences.length === 0 && action === "Update") return;
    const diff = diffKey ? { diff: indexes.get(diffKey)! } : {};
    const holds = findings.listFor("held", name);
    changed.push({ namespace, name, cluster, set: setName, action, charts, consequences, holds, ...diff });
  });
  problems.push(...findings.list("problem"));
  const waiting = new Set(
    releases.filter(({ spec }) => spec.pruneHandover === "Wait").map(({ metadata }) => metadata.name),
  );
  const unnamed = removed.count - removed.names.length;
  const omitted = unnamed > 0 ? [`The revision also uninstalls ${formatCount(unnamed, "more Release")}`] : [];
  return {
    comparedWith: "Render",
    // The versions of charts and images have their own sections.
    commits: commits.filter(({ subject, revision }) => subject !== undefined || revision.includes("sha1:")),
    examined: previews.length,
    releases: changed.map((release) => waiting.has(release.name) ? keepHandovers(release, handovers) : release),
    diffs,
    notChecked: [...problems, ...omitted, ...findings.list("incomplete")]
      .map((message) => ({ cause: "Unavailable", message })),
    isComplete: problems.length === 0,
  };
}

/** Returns the report without the commits of the range, which is shown next to it and also has those between two fetches. */
export function omitListedCommits(report: StepReport, { commits }: CommitRange): StepReport {
  return {
    ...report,
    commits: (report.commits ?? []).filter(({ revision }) => !commits.some(({ sha }) => revision.endsWith(sha))),
  };
}

/** The approval still covers such a deletion, which happens once the hold ends. */
function noteHeldDeletions({ consequences }: ReleaseReview, holder: Release | undefined): Consequence[] {
  if (!holder || !consequences.some(({ type }) => type === "Delete")) return [];
  const cause = `Release ${holder.metadata.name} keeps removed objects for ${formatNames(holder.status!.heldBy!)}`;
  return [{
    type: "Note",
    message: `${cause}. This step deletes those objects only after that Release has deleted them`,
  }];
}

/** The review of a Release cannot know what a Release that does not exist yet takes from it. */
function keepHandovers(release: PlannedRelease, handovers: ReadonlyMap<string, string>): PlannedRelease {
  const consequences = release.consequences.map((found): Consequence => {
    const receiver = found.type === "Delete" && handovers.get(`${release.name} ${formatObjectRef(found.object!)}`);
    return receiver ? { ...found, type: "Keep", message: `it is handed over to Release ${receiver}` } : found;
  });
  return { ...release, consequences };
}

function listUninstalls(set: ReleaseSet, releases: readonly Release[], { names }: ReleaseNames): PlannedRelease[] {
  return releases.filter(({ metadata }) => names.includes(metadata.name)).map(({ metadata, spec }) => ({
    namespace: metadata.namespace ?? "",
    name: metadata.name,
    cluster: spec.cluster.name,
    set: set.metadata.name,
    action: "Uninstall",
    consequences: [],
  }));
}

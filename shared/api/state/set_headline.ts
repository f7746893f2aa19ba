/** Says in one sentence what a ReleaseSet does or waits for. Its condition adds counts and commands. @module */
import { parseRootCause, parseVerdict } from "./stored_text.ts";
import { formatNames, shortenCommits, shortenMessage } from "../../base/format/mod.ts";
import { describePauseRequest } from "../history/mod.ts";
import type { ReleaseSetStatus, StepStatus } from "../kinds/release_set_status.ts";
import type { ReleaseSet } from "../kinds/types.ts";
import { parseCommit } from "../queries/revision.ts";
import { describeCommit } from "./commit_report.ts";
import { type DesignedWait, SET_HOLDS } from "./designed_wait.ts";
import { listSteps } from "./sets/promotion.ts";
import { describeStep, findClusterStep, type RevisionPlace, summarizeRevision } from "./sets/set_actions.ts";
import { getRolloutCondition } from "./sets/set_verdict.ts";

/** These problems hide the cause of an earlier failure. */
export const OUTAGES = ["ClusterUnreachable", "ClusterSuspended"];

const MAX_CAUSE_LENGTH = 240;
/** What precedes the expression that has failed in Helm's error: each template on the way, with its path twice. */
const TEMPLATE_ERROR = /Chart\.yaml: .*\/(\S+?):? executing "[^"]*" (?!.*error calling)/;
const FILE = /(?<![\w./-])[\w./-]+\.(?:ya?ml|json|tpl|txt|jsonnet|libsonnet)\b(?::\d+)*/g;

export interface SetHeadline {
  summary: string;
  /** Why the step has failed, or what ends its wait. */
  cause?: string | undefined;
  /** It is unset if the headline concerns the whole set or its inputs. */
  step?: StepStatus;
}

/** Selects the step that the set reports. What needs a user comes first, and a fault before a gate. */
export function selectHeadlineStep(steps: readonly StepStatus[], newest: string | undefined): StepStatus | undefined {
  const open = steps.filter(({ state }) => state !== "Done");
  const rolledBack = open.find(({ state }) => state === "RolledBack");
  const priorities: ((status: StepStatus) => boolean)[] = [
    ({ state }) => state === "Failed",
    ({ state, failedRevision }) => state === "RolledBack" && failedRevision === newest,
    ({ reason }) => reason === "RestoreBlocked",
    ({ reason }) => reason === "WaitingForClusters" || reason === "ClustersUnreachable",
    // The pin keeps a fix from the later step.
    ({ state, step }) => state === "Pinned" && step < (rolledBack?.step ?? 0),
    ({ state }) => state === "RolledBack",
    // The queued revision can be the fix for a stuck rollout, and no approval lets it through.
    ({ queuedRevision }) => queuedRevision !== undefined,
    ({ state }) => state === "WaitingForApproval",
    ({ state }) => state === "Pinned",
    ({ state }) => state !== "Pending",
  ];
  return priorities.flatMap((matches) => open.filter(matches))[0] ?? open[0];
}

/** @param number the step to describe instead of the most urgent one, unless the whole set is held */
export function readSetHeadline(set: ReleaseSet, number?: number): SetHeadline {
  const { reason, message = "Not reported yet" } = getRolloutCondition(set) ?? {};
  if (reason === "Suspended") return { summary: `The rollout is paused${describePauseRequest(set)}` };
  if (reason === "Succeeded" && set.spec.suspend) {
    return { summary: `${message}, and further updates are paused${describePauseRequest(set)}` };
  }
  const step = selectHeadlineStep(listSteps(set), set.status?.revision);
  if (!step || step.reason !== reason) return { summary: message };
  const shown = listSteps(set).find((one) => one.step === number && one.reason && one.state !== "Done") ?? step;
  return { ...explainStep(set, shown), step: shown };
}

/** Returns the summary and the cause as one line. */
export function formatSetHeadline(set: ReleaseSet): string {
  return formatHeadline(readSetHeadline(set));
}

/** Returns one sentence for a list. The set's own status has the details. */
export function formatShortHeadline(set: ReleaseSet, number?: number): string {
  const { summary, cause, step } = readSetHeadline(set, number);
  if (cause) return step?.queuedRevision ? summary : `${summary}: ${shortenCause(cause)}`;
  const { message = "", reason } = step ?? getRolloutCondition(set) ?? {};
  if (!message || !summary.endsWith(message)) return summary;
  return summary.slice(0, -message.length) + shortenCause(reason === "Failed" ? message : parseVerdict(message));
}

/** Returns the root cause as one line of at most `max` characters, which keeps the first file that it names. */
export function shortenCause(message: string, max: number = MAX_CAUSE_LENGTH): string {
  const text = shortenCommits(parseRootCause(message)).replace(/\s+/g, " ");
  if (text.length > max && TEMPLATE_ERROR.test(text)) {
    const compact = text.replace(TEMPLATE_ERROR, "$1 ");
    return compact.length > max ? `${compact.slice(0, max - 2).trimEnd()} …`.toWellFormed() : compact;
  }
  const short = shortenMessage(text, max);
  const files = Array.from(text.matchAll(FILE), ([path]) => path.slice(-Math.floor(max / 2)));
  // Helm's errors start with the chart's own file.
  const file = files.find((path) => path !== "Chart.yaml");
  if (!file || short.includes(file)) return short;
  return shortenMessage(text, max - file.length - 3).replace(" … ", ` … ${file} … `);
}

/** Says why a parent waits for the set. A held step does not delay a parent, so any other open step comes first. */
export function describeSetWait(set: ReleaseSet, wait?: DesignedWait): string {
  const headline = readSetHeadline(set);
  if (wait === "Held" || !headline.step) return formatHeadline(headline);
  const busy = listSteps(set).filter(({ reason }) => reason !== undefined && !SET_HOLDS.includes(reason));
  const step = selectHeadlineStep(busy, set.status?.revision);
  return formatHeadline(step ? explainStep(set, step) : headline);
}

function formatHeadline({ summary, cause }: SetHeadline): string {
  return cause ? `${summary}: ${cause}` : summary;
}

function explainStep(set: ReleaseSet, status: StepStatus): SetHeadline {
  const { step, reason, message, revision, nextRevision, queuedRevision, failedRevision } = status;
  const title = describeStep(set, step).replace(/^s/, "S");
  const entries = set.status?.history?.filter((entry) => entry.step === step) ?? [];
  const isDeployed = entries.at(-1)?.result === "Deployed";
  if (reason === "WaitingForApproval") {
    const cause = status.withheld && { cause: "It still has the changes that were rolled back" };
    return { summary: `${title} waits for approval of ${nameRevision(set, nextRevision)}`, ...cause };
  }
  if (queuedRevision) {
    const queued = nameRevision(set, queuedRevision);
    return {
      summary: `${title} is still rolling out ${nameRevision(set, revision, step)}, so ${queued} is queued`,
      cause: `To deploy it now, pin the step to revision ${queuedRevision} and then unpin it`,
    };
  }
  if (reason === "WaitingForSync") {
    return { summary: `${title} waits for a manual sync of its Releases`, cause: message };
  }
  if (reason === "Pinned" && isDeployed) return { summary: `${title} ${describePin(set, status)}` };
  if (reason === "RolledBack") {
    const verb = isDeployed ? "was rolled back" : "is rolling back";
    const failure = entries.findLast((entry) => entry.revision === failedRevision && entry.result === "Failed");
    return {
      summary: `${title} ${verb} from ${nameFailure(set, step, failedRevision)}`,
      cause: failure?.message && parseRootCause(failure.message),
    };
  }
  const failure = reason === "Failed" ? explainFailure(set, status, title) : undefined;
  if (failure) return failure;
  return {
    summary: message ? `${title}: ${message}` : `${title} is rolling out ${nameRevision(set, revision, step)}`,
  };
}

/**
 * Says who pinned or rolled back a step, and to which revision. It omits the commit's author, whom a reader could
 * mistake for the user who set the pin.
 */
function describePin(set: ReleaseSet, { step, revision }: StepStatus): string {
  const pin = set.spec.pins?.find((pin) => pin.step === step && pin.revision === revision);
  const by = pin?.by ? ` by ${pin.by}` : "";
  const target = nameRevision(set, revision, step, false);
  return pin?.rollbackTo === undefined
    ? `is pinned${by} to ${target}`
    : `was rolled back${by}, and is pinned to ${target}`;
}

/** Returns the entry of `status.problems` that explains a step's failure in the set's one-line summary. */
export function findHeadlineProblem(
  set: ReleaseSet,
  { step, trigger, failedClusters = [] }: StepStatus,
): NonNullable<ReleaseSetStatus["problems"]>[number] | undefined {
  return set.status?.problems?.filter(({ reason }) => !OUTAGES.includes(reason))
    .find(({ cluster }) =>
      trigger === "Pin" ? findClusterStep(set, cluster) === step : failedClusters.includes(cluster)
    );
}

function explainFailure(set: ReleaseSet, status: StepStatus, title: string): SetHeadline | undefined {
  const { step, trigger, revision, failedClusters = [] } = status;
  const isPinned = trigger === "Pin";
  const problem = findHeadlineProblem(set, status);
  if (!problem) return undefined;
  const { introducedBy } = problem;
  const origin = introducedBy
    ? describeCommit({ sha: parseCommit(introducedBy.revision) ?? introducedBy.revision, ...introducedBy.commit })
    : nameFailure(set, step, revision);
  const summary = isPinned
    ? `${title} ${describePin(set, status)}, which failed on ${problem.cluster}`
    : `${title} failed on ${formatNames(failedClusters)} with ${origin}`;
  return { summary, cause: parseRootCause(problem.message) };
}

/** A commit on top of a broken one fails too, so this also names the first of the step's latest failures. */
function nameFailure(set: ReleaseSet, step: number, id: string | undefined): string {
  const entries = set.status?.history?.filter((entry) => entry.step === step && entry.trigger === "Promotion") ?? [];
  const first = entries.slice(entries.findLastIndex(({ result }) => result === "Passed") + 1).find(({ result }) =>
    result === "Failed"
  );
  const since = first && first.revision !== id ? `, and has failed since ${nameRevision(set, first.revision)}` : "";
  return nameRevision(set, id) + since;
}

export function nameRevision(set: ReleaseSet, id: string | undefined, place?: RevisionPlace, hasAuthor = true): string {
  const { version, subject, author } = summarizeRevision(set, id, place);
  if (!version) return `revision ${id}`;
  return [version, subject && `"${subject}"`, hasAuthor && author && `by ${author}`].filter(Boolean).join(" ");
}

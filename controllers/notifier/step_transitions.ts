/** Compares the steps of ReleaseSets with the failures and approvals that were last reported. @module */
import {
  type Notification,
  type NotificationEvent,
  parseCommit,
  type Release,
  type ReleaseSet,
  type StepStatus,
} from "../../shared/api/mod.ts";
import {
  describeCommit,
  describeCommits,
  describeRevision,
  describeStep,
  findReleaseStep,
  formatApproveCommand,
  formatShortHeadline,
  formatStepVersions,
  getRevision,
  hasCurrentSteps,
  listNamingSources,
  listSteps,
  nameRevision,
  parseSetRevision,
  readSetHeadline,
} from "../../shared/api/state/mod.ts";
import { releaseName } from "../../shared/hub/mod.ts";
import { listCommits, type RelationView } from "../../shared/relations/mod.ts";
import { isSelected } from "./selection.ts";
import { maySelectSet } from "./set_outline.ts";
import { formatUiLink, truncate } from "./text.ts";
import { DELETED, isDeletion, type Subject, type Transition } from "./transitions.ts";

const MAX_COMMITS = 5;
const MAX_COMMIT_BYTES = 150;

interface ReportedStep {
  /** The revision that has failed, until the step passes another one. */
  failure: string;
  /** Whether a Release has reported that failure, and therefore reports its end. */
  isCovered: boolean;
  /** The content for which an approval was requested, until the step starts it. */
  approval: string;
}

/**
 * Returns the transitions, and the value of `status.reportedSteps` after they have been queued.
 * @param failing the Releases whose failure the receiver knows
 */
export function findStepTransitions(
  view: RelationView,
  notification: Notification,
  failing: ReadonlySet<Release>,
): { transitions: Transition[]; reported: string } {
  const { metadata, spec: { events }, status } = notification;
  const stored = new Map(status!.reportedSteps?.split(" ").map((entry) => [entry.split(":")[0], entry]));
  const transitions: Transition[] = [];
  const entries: string[] = [];
  const existing = new Set<string>();
  for (const set of view.listNeighbors(metadata.namespace!).sets) {
    for (const step of listSteps(set)) {
      const id = `${set.metadata.uid!.slice(-12)}/${step.step}`;
      existing.add(id);
      if (!stored.has(id) && !findFailedRevision(step) && step.state !== "WaitingForApproval") continue;
      const members = view.listMembers(set).filter((one) => findReleaseStep(set, one) === step.step);
      const selected = members.filter((one) => isSelected(notification, one));
      if (members.length > 0 ? selected.length === 0 : !maySelectSet(notification, set)) continue;
      const [, failure = "", covered, approval = ""] = stored.get(id)?.split(":") ?? [];
      const state = { failure, isCovered: covered === "1", approval };
      const failedAt = set.status!.history?.findLast((entry) =>
        entry.step === step.step && entry.result === "Failed" && entry.revision === findFailedRevision(step)
      )?.finishedAt;
      // A failure from before the Notification selected the step is old news.
      if (failedAt && failedAt < status!.since!) state.failure = findFailedRevision(step)!;
      const found = hasCurrentSteps(set)
        ? advance(state, set, step, selected.some((one) => failing.has(one)), events)
        : [];
      transitions.push(
        ...found.map((one) => ({ ...one, subject: describeSubject(set, step, selected, one.recovered) })),
      );
      if (state.failure || state.approval) {
        const { name, cluster } = describeSubject(set, step, selected, false);
        const names = state.failure && !state.isCovered ? [set.metadata.name, name, cluster] : [];
        entries.push([id, state.failure, Number(state.isCovered), state.approval, ...names].join(":"));
      }
    }
  }
  for (const entry of events.includes("Failed") ? stored.values() : []) {
    const [id = "", , , , releaseSet, name = "", cluster = ""] = entry.split(":");
    const step = Number(id.split("/")[1]);
    if (!releaseSet || existing.has(id)) continue;
    const set = view.sets.get(`${metadata.namespace}/${releaseSet}`);
    // Only current steps show that one is gone, and a successor's failure keeps the alert of that name open.
    if (set && (!hasCurrentSteps(set) || listSteps(set).length === 0)) {
      entries.push(entry);
      continue;
    }
    const isTaken = failing.values().some((release) => release.metadata.name === name) ||
      transitions.some((one) => one.event === "Failed" && one.subject.name === name);
    if (isTaken) continue;
    const subject = {
      name,
      cluster,
      revision: "",
      reason: DELETED,
      message: `Step ${step} was deleted`,
      releaseSet,
      step,
    };
    transitions.push({ event: "Failed", recovered: true, subject });
  }
  return { transitions, reported: entries.sort().join(" ") };
}

function findFailedRevision({ state, reason, revision, failedRevision }: StepStatus): string | undefined {
  return state === "RolledBack" ? failedRevision : state === "Failed" || reason === "Failed" ? revision : undefined;
}

/** A skip, a pin and a rollback are no evidence that the cause is fixed. */
function hasPassed({ status }: ReleaseSet, { step, state, passed, trigger }: StepStatus): boolean {
  const isSkipped = status!.history?.findLast((entry) => entry.step === step)?.result === "Skipped";
  return !isSkipped && (state === "Done" || (passed === true && trigger === "Promotion"));
}

/** Updates `state` to that of the step, and returns the transitions in between. */
function advance(
  state: ReportedStep,
  set: ReleaseSet,
  step: StepStatus,
  isCovered: boolean,
  events: readonly NotificationEvent[],
): Omit<Transition, "subject">[] {
  const found: Omit<Transition, "subject">[] = [];
  const failure = findFailedRevision(step);
  if (failure && failure !== state.failure) {
    if (!isCovered) found.push({ event: "Failed", recovered: false });
    Object.assign(state, { failure, isCovered: isCovered && (state.isCovered || !state.failure) });
  } else if (!failure && state.failure && hasPassed(set, step)) {
    if (!state.isCovered) found.push({ event: "Failed", recovered: true });
    state.failure = "";
  }
  const identify = (revision = ""): string => getRevision(set, revision)?.stepDigests?.[step.step] ?? revision;
  if (step.state === "WaitingForApproval" && events.includes("ApprovalNeeded")) {
    if (state.approval !== identify(step.nextRevision)) found.push({ event: "ApprovalNeeded", recovered: false });
    state.approval = identify(step.nextRevision);
  } else if (step.state === "Done") state.approval = "";
  return found.filter(({ event }) => events.includes(event));
}

/** Names a Release of the step, because a receiver may expect one in every entry. */
function describeSubject(
  set: ReleaseSet,
  status: StepStatus,
  members: readonly Release[],
  isRecovery: boolean,
): Subject {
  const { step, reason = "", clusterNames = [] } = status;
  const [member] = members.toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  const cluster = member?.spec.cluster.name ?? clusterNames[0] ?? "";
  const arriving = isRecovery ? undefined : findFailedRevision(status) ?? status.nextRevision;
  const id = arriving ?? status.revision;
  return {
    name: member?.metadata.name ?? releaseName(set.metadata.name, cluster),
    cluster,
    revision: listNamingSources(set, id, arriving ? undefined : step)[0]?.revision ?? "",
    reason: isRecovery ? "Succeeded" : reason,
    message: isRecovery
      ? `Revision ${describeRevision(set, id!, step)} has passed ${describeStep(set, step)}`
      : formatShortHeadline(set, step),
    releaseSet: set.metadata.name,
    step,
  };
}

/** A Release's revision is the head that was fetched, which can be another team's commit. */
function nameCommit(view: RelationView, release: Release, revision: string): string | undefined {
  const entry = release.status?.history?.findLast((one) => one.revision === revision);
  const set = view.findSet(release);
  const id = parseSetRevision(entry?.reason);
  if (set && id) return nameRevision(set, id);
  const { commit, revision: own } = entry?.changedBy ?? entry ?? {};
  const sha = parseCommit(own);
  return sha && commit && describeCommit({ sha, ...commit });
}

/** Adds the link to the entry of a message, to a failure its commit, and to an approval what it would deploy. */
export async function addDetails(
  view: RelationView,
  namespace: string,
  { event, recovered }: Omit<Transition, "subject">,
  subject: Subject,
  uiUrl: string | undefined,
): Promise<void> {
  const { name, releaseSet, step = 0 } = subject;
  if (isDeletion({ recovered }, subject)) return;
  const failed = event === "Failed" && !releaseSet ? view.releases.get(`${namespace}/${name}`) : undefined;
  const commit = failed && !recovered && nameCommit(view, failed, subject.revision);
  if (commit) subject.commits = [truncate(commit, MAX_COMMIT_BYTES)];
  const owner = failed && view.findSet(failed);
  const undone = owner &&
    listSteps(owner).find(({ step, state }) => state === "RolledBack" && step === findReleaseStep(owner, failed));
  // The Release is healthy again, but its application still needs a fix.
  if (undone && recovered) {
    subject.message = truncate(readSetHeadline(owner, undone.step).summary, 2 * MAX_COMMIT_BYTES);
  }
  const page = releaseSet ?? owner?.metadata.name;
  if (uiUrl) subject.url = formatUiLink(uiUrl, `${page ? "releasesets" : "releases"}/${namespace}/${page ?? name}`);
  const set = event === "ApprovalNeeded" ? view.sets.get(`${namespace}/${releaseSet}`) : undefined;
  const { revision: from = "", nextRevision: to } = (set && listSteps(set)[step - 1]) ?? {};
  if (!set || !to) return;
  subject.url &&= `${subject.url}?action=${encodeURIComponent(`approve/${step}/${to}/Approve`)}`;
  subject.command = `${formatApproveCommand(set, step)} -n ${namespace}`;
  const versions = [[step, from, "runs"], [step - 1, to, "has tested"]] as const;
  subject.versions = versions.flatMap(([number, id, verb]) => {
    const text = formatStepVersions(set, number, id);
    return text ? `${describeStep(set, number)} ${verb} ${text}` : [];
  }).join("; ");
  const range = await listCommits(view, set, { from, to }, MAX_COMMITS);
  if (range && !range.isUndone) {
    subject.commits = describeCommits(range).map((text) => truncate(text, MAX_COMMIT_BYTES));
  }
}

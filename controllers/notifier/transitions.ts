/** Compares Releases with their last reported state. @module */
import {
  describeRollback,
  type NotificationEvent,
  type NotificationMessage,
  type Release,
} from "../../shared/api/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { isFailedResult } from "../../shared/api/history/mod.ts";
import { type Problem, readSignals, type Staleness } from "../../shared/relations/mod.ts";
import { truncate } from "./text.ts";

/** At 21 bytes for each Release, `status.reported` stays below 420 kB without the names. */
export const MAX_RELEASES = 20_000;
/** Limits the names of the Releases with an open problem, which are needed after a deletion. */
const MAX_NAME_BYTES = 200_000;
/** The reason of a recovery that is only the end of its Release or step. */
export const DELETED = "Deleted";
const MAX_DETAIL_BYTES = 400;
/** The order is stored: an index is a bit in `status.reported`. */
const PROBLEMS: readonly Problem[] = ["Failed", "Degraded", "Unreachable", "Drifted"];

export interface Transition {
  event: NotificationEvent;
  recovered: boolean;
  subject: Subject;
}

export type Subject = NotificationMessage["groups"][number]["releases"][number];
type Cause = { reason: string; message: string; revision?: string };

interface ReportedState {
  /** One bit for each open problem. */
  problems: number;
  /** Start of the last rollout whose result was reported, in seconds. Start times always increase. */
  rollout: number;
}

interface Baseline {
  /** The value of `status.reported`. */
  reported: string;
  /** In ms. Earlier transitions of a Release without a reported state are old news. */
  since: number;
  /** Whether the namespace has a Release of this name, even one that is not selected. */
  exists(name: string): boolean;
}

/**
 * Returns the transitions among `events`, and the value of `status.reported` after they have been queued.
 * `failing` has the Releases whose failure the receiver then knows.
 */
export function findTransitions(
  releases: readonly Release[],
  events: readonly NotificationEvent[],
  { reported, since, exists }: Baseline,
  heartbeats: Staleness,
): { transitions: Transition[]; reported: string; failing: Set<Release> } {
  const failing = new Set<Release>();
  const stored = new Map(reported.split(" ").filter(Boolean).map((entry) => [entry.slice(0, 12), parseEntry(entry)]));
  const open = new Map(stored.values().filter(({ name }) => name).map((entry) => [entry.name, entry]));
  const transitions = [...open.values()].filter(({ name }) => !exists(name)).flatMap((entry) =>
    endProblems(entry, events)
  );
  let nameBytes = 0;
  const entries = releases.map((release) => {
    const id = release.metadata.uid!.slice(-12);
    const state = stored.get(id) ?? readStateAt(release, since);
    // The receiver knows a Release by its name, so a recreated one has to end the problems of its predecessor.
    state.problems |= open.get(release.metadata.name)?.problems ?? 0;
    const before = state.problems;
    const own = advance(state, release, events, heartbeats).filter(({ event }) => events.includes(event));
    transitions.push(...own);
    const isReported = (problem: Problem, i: number): boolean =>
      problem !== "Drifted" && events.includes(problem) &&
      ((before & 1 << i) !== 0 || own.some(({ event }) => event === problem));
    if (PROBLEMS.some(isReported)) failing.add(release);
    const isOpen = listOpenProblems(state, events).length > 0 && nameBytes < MAX_NAME_BYTES;
    const names = isOpen ? `:${release.metadata.name}:${release.spec.cluster.name}` : "";
    nameBytes += names.length;
    return id + state.problems.toString(16) + state.rollout.toString(36) + names;
  });
  return { transitions, reported: entries.sort().join(" "), failing };
}

function parseEntry(entry: string): ReportedState & Pick<Subject, "name" | "cluster"> {
  const [state, name = "", cluster = ""] = entry.split(":") as [string, string?, string?];
  return { problems: parseInt(state[12]!, 16), rollout: parseInt(state.slice(13), 36), name, cluster };
}

function listOpenProblems({ problems }: ReportedState, events: readonly NotificationEvent[]): Problem[] {
  return PROBLEMS.filter((problem, i) => (problems & 1 << i) !== 0 && events.includes(problem));
}

/** Returns a recovery for each open problem of a deleted Release. */
function endProblems(entry: ReturnType<typeof parseEntry>, events: readonly NotificationEvent[]): Transition[] {
  const { name, cluster } = entry;
  const subject = { name, cluster, revision: "", reason: DELETED, message: "The Release was deleted" };
  return listOpenProblems(entry, events).map((event) => ({ event, recovered: true, subject }));
}

/** Reconstructs the state of a Release at an earlier time from its timestamps. */
function readStateAt(release: Release, time: number): ReportedState {
  if (Date.parse(release.metadata.creationTimestamp ?? "") >= time) return { problems: 0, rollout: 0 };
  const isOld = (text: string | undefined): boolean => Date.parse(text ?? "") <= time;
  const signals = readSignals({ ...release, metadata: { ...release.metadata, annotations: {} } }, undefined);
  const last = release.status?.history?.findLast(({ finishedAt }) => isOld(finishedAt));
  return {
    problems: PROBLEMS.reduce((bits, p, i) => isOld(signals[p].present?.lastTransitionTime) ? bits | 1 << i : bits, 0),
    rollout: last ? toSeconds(last.startedAt) : 0,
  };
}

/** Updates `state` to that of the Release, and returns the transitions in between. */
function advance(
  state: ReportedState,
  release: Release,
  events: readonly NotificationEvent[],
  heartbeats: Staleness,
): Transition[] {
  const signals = readSignals(release, heartbeats);
  const found: Transition[] = [];
  const { history = [], conditions } = release.status ?? {};
  const add = (event: NotificationEvent, recovered: boolean, cause: Cause): void =>
    void found.push({ event, recovered, subject: describeRelease(release, cause, event === "Failed" && !recovered) });

  // The history shows a further failed rollout, and one that a newer revision has already replaced.
  const failed = history.findLast((row, i) => {
    // A retry replaces the entry of its first attempt, which may have been reported.
    const isRepeat = row.retries && state.rollout > toSeconds(history[i - 1]?.startedAt ?? "");
    const isRolledBack = row.rollbackOf && row.result === "Succeeded" && release.status?.remediation?.rollback;
    return (isFailedResult(row.result) || isRolledBack) && !isRepeat && toSeconds(row.startedAt) > state.rollout;
  });
  if (failed) {
    const { result, message = "", revision, rollbackOf } = failed;
    const rollback = rollbackOf && failed === history.at(-1) ? describeRollback(release.status!) : undefined;
    add("Failed", false, rollback ? { ...rollback, revision: rollbackOf! } : { reason: result, message, revision });
    state.problems |= 1;
    state.rollout = toSeconds(failed.startedAt);
  }
  const last = history.at(-1);
  // Report a recovery from `Failed` only after the Pods of a successful rollout have stayed up long enough. Search all
  // unreported rollouts for that, because with frequent commits the last rollout's Pods are always too new.
  const settled = history.findLast(({ result, isSettling, startedAt }) =>
    result === "Succeeded" && !isSettling && toSeconds(startedAt) > state.rollout
  );
  if (last?.isSettling && !settled) signals.Failed = { ...signals.Failed, absent: undefined };
  PROBLEMS.forEach((problem, i) => {
    const { present, absent } = signals[problem];
    const isOpen = (state.problems & 1 << i) !== 0;
    // The unhealthy objects of a failed rollout are the same news.
    const isCovered = problem === "Degraded" && events.includes("Failed") && (state.problems & 1) !== 0 &&
      findCondition(conditions, "RolloutSucceeded")?.status !== "True";
    const cause = isOpen ? !present && absent : !isCovered && present;
    if (!cause) return;
    add(problem, isOpen, cause);
    state.problems ^= 1 << i;
  });
  const { absent: success } = signals.Failed;
  // A rollout that times out after an apply error is not a second failure.
  if (signals.Failed.present && last?.result === "Progressing" && !last.rollbackOf) {
    state.rollout = toSeconds(last.startedAt);
  }
  if (success && last?.result === "Succeeded" && settled) {
    const isCovered = events.includes("Failed") && found.some(({ event }) => event === "Failed");
    // The rollout of a following root, like an observation, deploys no application.
    const hasDeployed = !release.spec.render.convert && !release.spec.observeOnly;
    if (!isCovered && hasDeployed) add("Succeeded", false, { ...success, revision: settled.revision });
    state.rollout = toSeconds(settled.startedAt);
  }
  return found;
}

/** Groups transitions for one message, problems first. @param max the number of Releases that a group lists */
export function groupTransitions(transitions: readonly Transition[], max: number): NotificationMessage["groups"] {
  const order: readonly NotificationEvent[] = [...PROBLEMS, "ApprovalNeeded", "Succeeded"];
  const rank = (one: Transition): number =>
    order.indexOf(one.event) +
    order.length * (isDeletion(one, one.subject) ? 2 : Number(one.recovered || one.event === "Succeeded"));
  return [...Map.groupBy(transitions, rank)].sort(([a], [b]) => a - b).map(([, members]) => ({
    event: members[0]!.event,
    recovered: members[0]!.recovered,
    count: members.length,
    releases: members.map(({ subject }) => subject).sort((a, b) => a.name < b.name ? -1 : 1).slice(0, max)
      .map((one) => ({
        ...one,
        revision: truncate(one.revision, MAX_DETAIL_BYTES),
        message: truncate(one.message, MAX_DETAIL_BYTES),
      })),
  }));
}

export function isDeletion({ recovered }: Pick<Transition, "recovered">, subject: Subject | undefined): boolean {
  return recovered && subject?.reason === DELETED;
}

function describeRelease(
  { metadata, spec, status }: Release,
  { revision, reason, message }: Cause,
  isFailure: boolean,
): Subject {
  const attempted = isFailure ? status?.attemptedRevision : undefined;
  return {
    name: metadata.name,
    cluster: spec.cluster.name,
    revision: revision ?? attempted ?? status?.source?.revision ?? "",
    reason,
    message,
  };
}

function toSeconds(time: string): number {
  return Math.floor(Date.parse(time) / 1000) || 0;
}

/** Decides what a rollback of a ReleaseSet gives each cluster, for the API server and its clients. @module */
import type { PassedContent, SetRecord } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { listActivePins, listSteps, type StepPin } from "./promotion.ts";
import { describeRevision, describeStep, formatStepFlags, getRevision, isNewerRevision } from "./set_actions.ts";
import { findLatestPass, locatePin } from "./set_records.ts";
import { formatNamespaceFlag } from "../namespace_flag.ts";

type SetState = Pick<ReleaseSet, "spec" | "status"> & Partial<Pick<ReleaseSet, "metadata">>;

export interface SetRollback {
  /** The newest revision that a cluster returns to. */
  revision: string;
  pins: Pick<StepPin, "step" | "revision" | "rollbackTo">[];
  /** The clusters that do not return to the revision of their step's pin. Those without a `revision` stay as they are. */
  exceptions: { clusters: string[]; revision: string | undefined }[];
  /** The clusters that an automatic rollback has already given their target. */
  returned: string[];
}

interface Position {
  record: SetRecord;
  passed: readonly PassedContent[];
  /** The last content that passed and differs from the one to undo. */
  previous: PassedContent | undefined;
  /** Whether an automatic rollback has returned the clusters to `previous`. */
  isReturned?: boolean | undefined;
}

interface Return {
  record: SetRecord;
  pass: PassedContent;
  /** Whether the clusters already run the rollback's target (`pass.revision`), and therefore do not change. */
  stays: boolean;
}

/**
 * Plans to undo the last change that reached the clusters. Each affected cluster returns to its previous successful
 * version, so a second rollback goes one version further back. If no rollback is possible, returns a string that
 * explains why.
 * @param step the step to roll back. By default, all steps
 * @param now in ms since the epoch
 * @param revision the revision to return to. A client previews a rollback without this parameter. If it then passes the
 * preview's target, it gets the previewed plan, in which a step that never ran the target returns to an older revision
 * @param isExact whether the user has chosen `revision` explicitly. The rollback is then refused if it would return a
 * step to a revision that has never succeeded there
 */
export function planRollback(
  set: SetState,
  step: number | undefined,
  now: number,
  revision?: string,
  isExact = false,
): SetRollback | string {
  if (set.spec.strategy.commits === "Follow") {
    return "with spec.strategy.commits: Follow, its revisions contain no commits. Revert the commit, roll back its " +
      `Releases, or return to an earlier configuration with "convoy pin --revision"`;
  }
  if (set.status?.revisions && !set.status.records) {
    return `the controller has not recorded which revisions passed on its clusters yet: try again, or use "convoy pin --revision"`;
  }
  const outdated = set.status?.conditions?.find(({ reason }) => reason === "PinOutdated");
  if (outdated) return outdated.message;
  const steps = listSteps(set).map((status) => status.step).filter((number) => number === (step ?? number));
  const positions = (set.status?.records ?? []).filter((record) => steps.includes(record.step!))
    .map((record) => locate(set, record, now));
  const previous = planPreviousReturn(set, steps, positions);
  if (revision === undefined) return previous;
  const isUnfinished = listActivePins(set, now).some((pin) =>
    steps.includes(pin.step) && isUnfinishedRollback(set, pin)
  );
  const isPrevious = typeof previous !== "string" && previous.revision === revision &&
    (!isExact || previous.returned.length > 0 || isUnfinished);
  return isPrevious ? previous : planNamedReturn(set, steps, positions, revision, now);
}

function planPreviousReturn(set: SetState, steps: number[], positions: readonly Position[]): SetRollback | string {
  const target = findLatestPass(positions.map(({ previous }) => previous));
  if (!target) return "no earlier revision has passed it";
  if (!isRetained(set, target)) {
    return `revision ${
      describeRevision(set, target.revision)
    } is no longer retained. Revert the later changes in the source instead`;
  }

  const returned = positions.flatMap(({ record, isReturned }) => isReturned ? Object.keys(record.clusters) : []);
  const rollback: SetRollback = { revision: target.revision, pins: [], exceptions: [], returned };
  for (const step of steps) {
    const members = positions.filter(({ record }) => record.step === step);
    const own = listReturns(set, members, target.last);
    // The revision of another step has not passed this one's gates.
    if (own.length === 0 && members.length > 0) {
      if (members.every(({ record }) => !record.passed && !record.unproven)) continue;
      return `no earlier revision that is retained has passed ${describeStep(set, step)}: ` +
        `roll the other steps back with --step, or use "convoy pin --revision"`;
    }
    const returning = own.filter(({ stays }) => !stays);
    const { revision } = findLatestPass((returning.length > 0 ? returning : own).map(({ pass }) => pass)) ??
      rollback.pins.at(-1) ?? target;
    addPin(rollback, { step, revision, rollbackTo: target.last }, own);
  }
  return rollback;
}

/**
 * Plans a rollback to the given revision. Steps that run a later revision return to it, and the other steps are pinned
 * to what they run now. If no rollback is possible, returns a string that explains why.
 */
function planNamedReturn(
  set: SetState,
  steps: number[],
  positions: readonly Position[],
  revision: string,
  now: number,
): SetRollback | string {
  const name = set.metadata?.name ?? "NAME";
  const refuse = (cause: string, step = steps.length === 1 ? steps[0] : undefined): string =>
    `revision ${describeRevision(set, revision)} ${cause}. To deploy or hold it anyway, run "convoy pin ` +
    `releaseset/${name}${step ? formatStepFlags(set, step, revision) : ` --revision ${revision}`}${
      formatNamespaceFlag(set)
    }"`;
  const rollback: SetRollback = { revision, pins: [], exceptions: [], returned: [] };
  let isEarlier = false;
  for (const step of steps) {
    const members = positions.filter(({ record }) => record.step === step);
    const pin = listActivePins(set, now).find((pin) => pin.step === step);
    const current = pin?.revision ?? listSteps(set)[step - 1]?.revision;
    const pass = findLatestPass(members.map(({ passed }) => passed.find((one) => one.revision === revision)));
    // A step is past `revision` if it runs a newer revision, or if it runs another one after `revision` succeeded
    // there. The second case arises when a Git revert restores `revision`, and so makes it the newest one again.
    const isPast = current !== revision && (pass !== undefined || isNewerRevision(set, current, revision));
    if (members.length === 0) rollback.pins.push({ step, revision });
    else if (!isPast) {
      if (current) {
        rollback.pins.push({ step, revision: current, ...pin?.rollbackTo && { rollbackTo: pin.rollbackTo } });
      }
    } else if (pass) {
      addPin(rollback, { step, revision, rollbackTo: pass.last }, listReturns(set, members, pass.last));
    } else if (hasSucceededInStep(set, step, revision)) rollback.pins.push({ step, revision });
    else return refuse(`has never succeeded in ${describeStep(set, step)}`, step);
    isEarlier ||= isPast && members.length > 0;
  }
  return isEarlier ? rollback : refuse(`is not earlier than the running one. ${describeRunning(set, steps, now)}`);
}

/**
 * Whether the set's history has an entry with the result Passed or Deployed for this revision and step.
 * `status.records` is not enough, because it keeps only the last few successful revisions, and drops those that were
 * rolled back.
 */
function hasSucceededInStep({ status }: SetState, step: number, revision: string): boolean {
  return (status?.history ?? []).some((entry) =>
    entry.step === step && entry.revision === revision && (entry.result === "Passed" || entry.result === "Deployed")
  );
}

function isRetained(set: SetState, pass: PassedContent | undefined): boolean {
  return Boolean(getRevision(set, pass?.revision)?.renderRef);
}

/**
 * Returns the rollback target of each group of clusters: the latest content that has succeeded on the group. Content
 * that first succeeded in a revision whose sequence number is above `sequence` does not count. Omits a group if it has
 * no target, or if the target is no longer stored.
 */
function listReturns(set: SetState, members: readonly Position[], sequence: number): Return[] {
  return members.flatMap(({ record, passed, previous }) => {
    const pass = passed.find(({ first }) => first <= sequence);
    return isRetained(set, pass) ? [{ record, pass: pass!, stays: pass === passed[0] && pass !== previous }] : [];
  });
}

function addPin(rollback: SetRollback, pin: SetRollback["pins"][number], own: readonly Return[]): void {
  rollback.pins.push(pin);
  const others = own.filter(({ pass }) => pass.revision !== pin.revision);
  for (const [revision, group] of Map.groupBy(others, ({ pass, stays }) => stays ? undefined : pass.revision)) {
    rollback.exceptions.push({ revision, clusters: group.flatMap(({ record }) => Object.keys(record.clusters)) });
  }
}

/**
 * Returns the value for the field `from` of a rollback request, which guards against concurrent changes. The value
 * lists the current revision of each step, separated by commas. A pinned step contributes its pin's revision.
 * @param step the only step to list. By default, all steps that have clusters are listed
 */
export function formatRollbackOrigin(set: SetState, step: number | undefined, now: number): string | undefined {
  const pins = listActivePins(set, now);
  return listSteps(set).filter((status) => step ? status.step === step : status.ownClusters !== 0)
    .map((status) => (pins.find((pin) => pin.step === status.step) ?? status).revision).join() || undefined;
}

/**
 * Describes the current revision of each of these steps. For a pinned step, it names the pin's revision, and the user
 * who pinned the step or rolled it back.
 */
export function describeRunning(set: SetState, steps: readonly number[], now: number): string {
  const pins = listActivePins(set, now);
  const shown = listSteps(set).filter(({ step, ownClusters }) => steps.includes(step) && ownClusters !== 0);
  return shown.map(({ step, revision, trigger }) => {
    const title = describeStep(set, step);
    const pin = pins.find((pin) => pin.step === step);
    if (!pin) {
      const state = trigger === "Rollback" ? "was rolled back automatically to" : "is at";
      return `S${title.slice(1)} ${revision ? `${state} ${describeRevision(set, revision, step)}` : "has no revision"}`;
    }
    const action = pin.rollbackTo === undefined ? `pinned ${title}` : `rolled ${title} back`;
    return `${pin.by ?? "A user"} has ${action} to ${describeRevision(set, pin.revision, step)}` +
      `${pin.at ? ` at ${pin.at}` : ""}${pin.reason ? ` (${pin.reason})` : ""}`;
  }).join(". ");
}

/** Whether the pin belongs to a rollback that is still pending or in progress. A failed rollback counts as finished. */
export function isUnfinishedRollback(set: SetState, { step, revision, rollbackTo }: StepPin): boolean {
  return rollbackTo !== undefined && (listSteps(set)[step - 1]?.revision !== revision ||
    set.status?.history?.findLast((entry) => entry.step === step)?.result === "Progressing");
}

export function hasUnfinishedRollback(set: SetState, now: number): boolean {
  return listActivePins(set, now).some((pin) => isUnfinishedRollback(set, pin));
}

function locate(set: SetState, record: SetRecord, now: number): Position {
  const { passed: all = [], unproven, failure, step } = record;
  const pin = listActivePins(set, now).find((pin) => pin.step === step);
  if (!pin) {
    // After an automatic rollback, the content to undo is still the one that failed, until a user has acted on the step.
    const isReturned = failure?.rolledBack &&
      set.status?.history?.findLast((entry) => entry.step === step)?.trigger !== "Unpin";
    return { record, passed: all, previous: all[unproven || isReturned ? 0 : 1], isReturned };
  }
  // The status may not show the pin yet.
  const sequence = locatePin(pin, all, getRevision(set, pin.revision)?.sequence);
  const passed = all.filter(({ first }) => first <= sequence);
  const isShown = listSteps(set)[step! - 1]?.revision === pin.revision;
  const isHotfix = pin.rollbackTo === undefined && (isShown ? unproven : sequence > (passed[0]?.last ?? 0));
  return { record, passed, previous: passed[isHotfix || isUnfinishedRollback(set, pin) ? 0 : 1] };
}

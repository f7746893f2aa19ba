/** Decides what a rollback of a ReleaseSet gives each cluster, for the API server and its clients. @module */
import { formatNames } from "../../../base/format/mod.ts";
import type { PassedContent, SetRecord } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { listActivePins, listSteps, type StepPin } from "./promotion.ts";
import { describeRevision, describeStep, getRevision } from "./set_actions.ts";
import { findLatestPass, locatePin } from "./set_records.ts";

type SetState = Pick<ReleaseSet, "spec" | "status">;

export interface SetRollback {
  /** The newest revision that a cluster returns to. */
  revision: string;
  pins: Required<Pick<StepPin, "step" | "revision" | "rollbackTo">>[];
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

/**
 * Plans to undo the last change that reached the clusters. Each cluster that got it returns to the previous content that
 * passed on it, so repeating the rollback goes further back. A string explains why that is not possible.
 *
 * @param step by default all steps
 * @param now in ms since the epoch
 */
export function planRollback(set: SetState, step: number | undefined, now: number): SetRollback | string {
  if (set.spec.strategy.commits === "Follow") {
    return "with spec.strategy.commits: Follow, its revisions contain no commits. Revert the commit, roll back its " +
      `Releases, or return to an earlier configuration with "convoy pin --revision"`;
  }
  if (set.status?.revisions && !set.status.records) {
    return `the controller has not recorded what passed on its clusters yet: try again, or use "convoy pin --revision"`;
  }
  const outdated = set.status?.conditions?.find(({ reason }) => reason === "PinOutdated");
  if (outdated) return outdated.message;
  const steps = listSteps(set).map((status) => status.step).filter((number) => number === (step ?? number));
  const positions = (set.status?.records ?? []).filter((record) => steps.includes(record.step!))
    .map((record) => locate(set, record, now));
  const target = findLatestPass(positions.map(({ previous }) => previous));
  if (!target) return "no earlier revision has passed it";
  const isRetained = (pass: PassedContent | undefined): boolean => Boolean(getRevision(set, pass?.revision)?.renderRef);
  if (!isRetained(target)) {
    return `revision ${
      describeRevision(set, target.revision)
    } is no longer retained. Revert its successors in the source instead`;
  }

  const returned = positions.flatMap(({ record, isReturned }) => isReturned ? Object.keys(record.clusters) : []);
  const rollback: SetRollback = { revision: target.revision, pins: [], exceptions: [], returned };
  for (const step of steps) {
    const members = positions.filter(({ record }) => record.step === step);
    const own = members.flatMap(({ record, passed, previous }) => {
      const pass = passed.find(({ first }) => first <= target.last);
      return isRetained(pass) ? [{ record, pass: pass!, stays: pass === passed[0] && pass !== previous }] : [];
    });
    // The revision of another step has not passed this one's gates.
    if (own.length === 0 && members.length > 0) {
      if (members.every(({ record }) => !record.passed && !record.unproven)) continue;
      return `no earlier revision that is retained has passed ${describeStep(set, step)}: ` +
        `roll the other steps back with --step, or use "convoy pin --revision"`;
    }
    const returning = own.filter(({ stays }) => !stays);
    const { revision } = findLatestPass((returning.length > 0 ? returning : own).map(({ pass }) => pass)) ??
      rollback.pins.at(-1) ?? target;
    rollback.pins.push({ step, revision, rollbackTo: target.last });
    const others = own.filter(({ pass }) => pass.revision !== revision);
    for (const [revision, group] of Map.groupBy(others, ({ pass, stays }) => stays ? undefined : pass.revision)) {
      rollback.exceptions.push({ revision, clusters: group.flatMap(({ record }) => Object.keys(record.clusters)) });
    }
  }
  return rollback;
}

export function describeRollbackExceptions(set: SetState, { exceptions, returned }: SetRollback): string[] {
  const lines = exceptions.map(({ clusters, revision }) =>
    revision
      ? `${formatNames(clusters)}: returns to ${describeRevision(set, revision)}, which passed there before`
      : `${formatNames(clusters)}: not affected by the last change, and not rolled back`
  );
  if (returned.length === 0) return lines;
  return [...lines, `${formatNames(returned)}: already rolled back automatically; roll back again to go further`];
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
  return { record, passed, previous: passed[isHotfix ? 0 : 1] };
}

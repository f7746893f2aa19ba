/** Selects the revision of one step: a pin, a rollback, the one that it has started, or the next one. @module */
import type { SetRevisionStatus } from "../../api/mod.ts";
import {
  findSkip,
  formatNamespaceFlag,
  isDiscardedFromStep,
  listActivePins,
  locatePin,
  type StepApproval,
  type StepPin,
} from "../../api/state/mod.ts";
import { asksForApproval, findStepApproval, recordStepDigests, spendApprovals } from "./approvals.ts";
import { getSoakMs, type StepContext, type StepResult } from "./context.ts";
import { advancePin, advanceReturn, advanceRollback, assignRollbackTargets, recheckForced } from "./forced.ts";
import { checkStart, UNAPPROVED } from "./gates.ts";
import { convertStepStatus, findCommonPass, recordHotfix, revokePasses } from "./passes.ts";
import {
  acceptFix,
  addRolledBack,
  endRollbackPin,
  keepWithheld,
  recordRollback,
  updateRollbacks,
} from "./rollback_end.ts";
import { advanceRollout, mayUpdate } from "./rollout.ts";
import { assignClusters } from "./step_clusters.ts";
import type { StepClusters, Verdict } from "./types.ts";
import { findObjection } from "./undone_changes.ts";

export function planStep(context: StepContext): StepResult {
  keepWithheld(context);
  delete context.record.status.withheld;
  recordStepDigests(context);
  const result = selectRevision(context);
  spendApprovals(context);
  updateRollbacks(context, result.clusters.own);
  return result;
}

function selectRevision(context: StepContext): StepResult {
  const { input, record, records } = context;
  const { status } = record;
  if (!input.progress.records || !status.revision || !status.passedRevision) {
    const { own } = assignClusters(context, status.revision ?? input.progress.revisions[0]!.revision);
    if (!input.progress.records) convertStepStatus(context, own);
    else status.passedRevision = findCommonPass(context, own) ?? status.passedRevision;
  }
  const pin = listActivePins(input, input.now).find(({ step }) => step === status.step);
  if (pin) return planPin(context, pin);
  if (status.trigger === "Pin") {
    const expired = input.spec.pins?.find(({ step }) => step === status.step);
    const request = input.changes?.findLast(({ trigger, detail }) =>
      trigger === "Unpin" && detail?.split(",").includes(String(status.step))
    );
    endRollbackPin(context);
    record.unpin(expired ? undefined : request ?? {});
  }
  acceptFix(context);
  if (input.isRetryRequested) retry(context);

  let result = advance(context);
  if (mustRollBack(result)) {
    const failure = { revision: status.revision!, step: status.step, rolledBack: true };
    for (const { cluster } of result.clusters.own) {
      if (!records.isProven(cluster, failure.revision)) records.get(cluster).failure = failure;
    }
    record.rollBack(
      result.running?.cause || result.running?.message || "It failed in a later step that uses these clusters",
    );
    result = advance(context);
  }
  spendApprovals(context);
  const next = selectNext(context);
  if (!next) return result;
  if (!isFree(context, result.running) && !mayEndWait(result, next)) {
    const queueHint = describeQueue(result, next);
    return queueHint ? { ...result, queueHint, queuedRevision: next.revision } : result;
  }

  const { revision } = next;
  const clusters = assignClusters(context, revision);
  if (repeatsFailure(context, revision, clusters)) {
    if (status.trigger === "Rollback") status.failedRevision = revision;
    else record.rollBack("It has the content of a revision that was rolled back", revision);
    return advance(context);
  }
  const skip = findSkip(input.spec, status.step, revision);
  const approval = findStepApproval(context, revision);
  const objection = skip ? undefined : findObjection(context, revision, clusters.own, approval);
  if (objection?.reason) status.withheld = { revision, reason: objection.reason };
  if (objection?.isFixComing) return result;
  const verdict = skip ? undefined : objection ? UNAPPROVED : checkStart(context, revision, clusters);
  record.noteGate(next, verdict?.reason);
  if (verdict) return { ...result, waiting: { revision, verdict, clusters } };

  recordHotfix(context, revision, clusters.own);
  // A retry also ends the failure of a substitute, which leaves the step once the usual cluster is back.
  const substitutes = status.retrying
    ? clusters.later.filter(({ cluster }) => records.get(cluster).failure?.step === status.step)
    : [];
  // The approval of an equal revision is recorded only once a cluster needs it.
  record.start(
    revision,
    asksForApproval(context) && approval?.revision === revision ? approval : undefined,
    clusters.own.length > 0,
  );
  for (const { cluster } of [...clusters.own, ...substitutes]) {
    if (records.get(cluster).failure?.rolledBack) records.get(cluster).failure = undefined;
  }
  // A failed check stands if the new revision changes nothing on the clusters.
  const isUnchanged = status.soak && clusters.own.length > 0 && clusters.own.every(({ current }) => current);
  status.checks = status.checks?.map((check) =>
    isUnchanged && check.state === "Failed" ? { ...check, revision } : check
  )
    .filter((check) => check.revision === revision);
  return advance(context);
}

/** Whether a new revision changes nothing on the clusters that were rolled back. Only a user's request tries that again. */
function repeatsFailure({ input, record, records }: StepContext, revision: string, { own }: StepClusters): boolean {
  const { step, retrying, passedRevision } = record.status;
  if (retrying || input.isRetryRequested || findSkip(input.spec, step, revision)) return false;
  const failed = own.filter(({ cluster }) => records.get(cluster).failure?.rolledBack);
  return failed.length > 0 && record.find(passedRevision)?.renderRef !== undefined &&
    failed.every(({ cluster }) => records.hasFailed(cluster, revision));
}

function planPin(context: StepContext, pin: StepPin): StepResult {
  const { record, records } = context;
  const { status } = record;
  const clusters = assignClusters(context, pin.revision);
  if (!record.find(pin.revision)?.renderRef) {
    const message =
      `The pinned revision ${pin.revision} is not retained: pin one from convoy history, or run convoy unpin`;
    return { context, clusters, running: { reason: "Failed", message }, isPinned: true };
  }
  if (status.trigger !== "Pin" || status.revision !== pin.revision) {
    if (pin.rollbackTo === undefined) recordHotfix(context, pin.revision, clusters.own);
    record.pin(pin, clusters.own.length > 0);
  }
  for (const { cluster } of clusters.own) {
    const stored = records.get(cluster);
    const { passed } = stored;
    records.revokeAfter(cluster, locatePin(pin, passed, record.revision!.sequence));
    // If a rollback goes back by more than one revision, also record the revisions in between as rolled back. Rolling
    // back one revision at a time would do the same.
    const skipped = passed.slice(stored.unproven ? 0 : 1, passed.length - stored.passed.length);
    if (pin.rollbackTo !== undefined) addRolledBack(stored, skipped.map(({ revision }) => revision));
  }
  recordRollback(context, clusters.own);
  const assigned = pin.rollbackTo === undefined ? { clusters } : assignRollbackTargets(context, clusters);
  return recheckForced({ context, ...assigned, running: advancePin(context, assigned.clusters, pin), isPinned: true });
}

function advance(context: StepContext): StepResult {
  const { input, record } = context;
  const { revision } = record;
  const clusters = assignClusters(context, (revision ?? input.progress.revisions[0]!).revision);
  if (!revision) return { context, clusters, running: undefined };
  const { trigger } = record.status;
  if (trigger === "Rollback" || (trigger === "Unpin" && revision !== input.progress.revisions[0])) {
    const assigned = assignRollbackTargets(context, clusters);
    if (trigger === "Rollback" || assigned.targets.size > 0) {
      const deploy = trigger === "Rollback" ? advanceRollback : advanceReturn;
      return recheckForced({ context, ...assigned, running: deploy(context, assigned.clusters) });
    }
  }
  return { context, clusters, running: advanceRollout(context, clusters) };
}

/** Retries the newest revision after a rollback or a failed check. Retrying an older one would only delay the newer. */
function retry({ input, record: { status } }: StepContext): void {
  const { revision: newest } = input.progress.revisions[0]!;
  if (status.failedRevision === newest) status.retrying = true;
  if (!status.checks?.some(({ state, revision }) => state === "Failed" && revision === newest)) return;
  delete status.checks;
  delete status.soak;
}

/** Whether `onFailure: Rollback` applies. If a later step has rejected the revision on this step's clusters, it also withdraws the pass. */
function mustRollBack({ context, running, clusters: { own } }: StepResult): boolean {
  const { input, record } = context;
  const { revision, passedRevision, previousRevision, passed, trigger } = record.status;
  if (input.spec.strategy.onFailure !== "Rollback" || input.spec.suspend || trigger !== "Promotion") return false;
  if (!passed) {
    const isAvailable = passedRevision !== revision && record.find(passedRevision)?.renderRef !== undefined;
    return running?.isFinalFailure === true && isAvailable;
  }
  const hasFailedLater = listSoakOnlySteps(context).some((later) =>
    later.failedRevision === revision && !later.retrying
  );
  if (!hasFailedLater || !record.find(previousRevision)?.renderRef) return false;
  record.withdraw();
  revokePasses(context, own, own);
  return true;
}

/** Lists the later steps that have no cluster of their own, and so soak each revision on those of earlier steps. */
function listSoakOnlySteps({ input, index }: StepContext): StepContext["record"]["status"][] {
  return input.progress.steps.filter(({ ownClusters, clusters }, i) => {
    const step = input.spec.strategy.steps?.[i];
    return i > index && step && getSoakMs(step) > 0 && ownClusters === 0 && clusters > 0;
  });
}

/** Whether the step may leave its revision for a newer one. With `onChange: Queue`, it first finishes its own. */
function isFree(context: StepContext, running: Verdict | undefined): boolean {
  const { input, record, index } = context;
  if (input.spec.strategy.onChange !== "Queue") return !input.isNewestUncertain;
  if (!running || record.status.trigger === "Rollback" || !mayUpdate(context)) return true;
  const { revision, passedSteps, discarded } = record.revision!;
  if (passedSteps === index) return running.isStuck === true;
  // A step can keep a newer revision from its pin, and then never takes this one.
  const isStoppedLater = input.progress.steps.some((later) =>
    (later.revision === revision && later.state === "Failed") || later.failedRevision === revision ||
    later.trigger === "Pin" || isDiscardedFromStep(later, record.revision) ||
    (later.step > index + 1 && record.isNewer(later.revision, revision))
  );
  if (isStoppedLater || discarded) return true;
  // The step keeps its revision for the later steps that soak it on these clusters. An approval may never come, so one
  // that selects all clusters soaks the revision on those of the approved step instead.
  const { state, ownClusters = 0 } = input.progress.steps[passedSteps] ?? {};
  const awaitsApproval = state === "WaitingForApproval" && ownClusters > 0;
  return listSoakOnlySteps(context).every(({ step }) =>
    passedSteps >= step || (awaitsApproval && !input.spec.strategy.steps![step - 1]!.clusters)
  );
}

/** Explains a wait that `isFree` causes, if it can be long: a broken rollout lasts until it times out. */
function describeQueue({ context, running }: StepResult, next: SetRevisionStatus): string | undefined {
  const { input, record, index } = context;
  if (input.spec.strategy.onChange !== "Queue") return undefined;
  const { revision, passedSteps } = record.revision!;
  const state = input.progress.steps[passedSteps]?.state;
  const isSoakedLater = passedSteps > index && (state === "WaitingForApproval" || state === "Waiting");
  const isRollingOut = passedSteps === index && running?.reason === "Progressing";
  if (!isSoakedLater && !isRollingOut && running?.reason !== "WaitingForSync") return undefined;
  const until = isSoakedLater ? "a later step has finished its soak period on these clusters" : "it has passed";
  const target = `releaseset/${input.metadata.name} --step ${index + 1}${formatNamespaceFlag(input)}`;
  return `Revision ${next.revision} is queued behind ${revision}, which step ${index + 1} keeps until ${until} ` +
    `(onChange: Queue). To deploy it now without the step's gates, run convoy pin ${target} --revision ${next.revision}, ` +
    `and then convoy unpin ${target}`;
}

/**
 * Whether a queued revision changes the order of the Releases on a cluster that waits for a dependency or a cluster wave.
 * Such a wait has no timeout, so a wrong `dependsOn` would otherwise block its own correction. Other revisions stay queued,
 * or frequent commits could keep the step from ever finishing one.
 */
function mayEndWait({ context: { input }, clusters }: StepResult, { revision }: SetRevisionStatus): boolean {
  const waiting = new Set(clusters.own.filter(({ stall }) => stall === "HeldBack").map(({ cluster }) => cluster));
  if (input.spec.strategy.onChange !== "Queue" || waiting.size === 0) return false;
  return input.observe(revision).some(({ cluster, members }) =>
    waiting.has(cluster) && members.some(({ changesOrder }) => changesOrder)
  );
}

/** Returns the newest revision that has passed the earlier steps, unless a user has approved or skipped an older one. */
function selectNext(context: StepContext): SetRevisionStatus | undefined {
  const { input, record } = context;
  const { spec, progress: { revisions } } = input;
  const { status } = record;
  // A revision that was recorded before the set had any cluster has nothing to promote.
  const isEmpty = input.observe(revisions[0]!.revision).every(({ members }) =>
    members.length > 0 && members.every(({ problem }) => problem?.reason === "NotInRevision")
  );
  if (isEmpty) return undefined;
  // After the steps were edited, a step has no revision yet, but must not go back behind the one that passed it.
  const own = status.revision ?? (status.passedRevision === revisions[0]!.revision ? undefined : status.passedRevision);
  const isNewEnough = (id: string): boolean => {
    const isRetried = id === status.failedRevision && status.retrying === true;
    // After a rollback, a revert can make the step's own revision the newest again, so the failed one is the baseline.
    if (status.trigger === "Rollback") return isRetried || record.isNewer(id, status.failedRevision);
    return record.isNewer(id, own) && (isRetried || id !== status.failedRevision);
  };
  const eligible = (spec.strategy.onChange === "Queue" ? revisions : revisions.slice(0, 1))
    .filter((candidate) =>
      candidate.renderRef && !record.isDiscarded(candidate) && record.mayRun(candidate) &&
      isNewEnough(candidate.revision)
    );
  const isAsked = asksForApproval(context);
  const findRequest = ({ revision }: SetRevisionStatus): StepApproval | undefined =>
    findSkip(spec, status.step, revision) ?? (isAsked ? findStepApproval(context, revision) : undefined);
  const requested = eligible.find((one) => findRequest(one)?.revision === one.revision) ?? eligible.find(findRequest);
  if (!requested || requested === eligible[0]) return eligible[0];
  // A reverted revision must not keep the newer ones from the step.
  const { own: clusters } = assignClusters(context, requested.revision);
  return findObjection(context, requested.revision, clusters, findRequest(requested))?.reason ? eligible[0] : requested;
}

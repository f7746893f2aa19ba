/** Records what each step has started, passed and withdrawn. No other module changes the progress of a revision. @module */
import type { SetHistoryEntry, SetRevisionStatus, StepStatus } from "../../api/mod.ts";
import {
  isDiscardedFromStep,
  isNewerRevision,
  SET_HOLDS,
  type StepApproval,
  type StepPin,
  type StepSkip,
} from "../../api/state/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import type { Progress } from "./types.ts";

type Trigger = SetHistoryEntry["trigger"];
type Details = Partial<Pick<SetHistoryEntry, "trigger" | "by" | "reason" | "approvedAt" | "message">>;

const MAX_MESSAGE_LENGTH = 500;
const MAX_OTHER_REVISIONS = 10;

/** The progress of one step. Its methods change `progress` in place. */
export class StepRecord {
  readonly status: StepStatus;

  /** The revisions that this step or an earlier one keeps from the later steps in this pass only. */
  readonly #held: Set<SetRevisionStatus>;

  constructor(
    private readonly progress: Progress,
    readonly index: number,
    private readonly now: number,
    private readonly previous?: StepRecord,
  ) {
    this.status = progress.steps[index]!;
    this.#held = new Set(previous && previous.#held);
  }

  /** The revision that the step's clusters have, or are being updated to. */
  get revision(): SetRevisionStatus | undefined {
    return this.find(this.status.revision);
  }

  /** The history entry of that revision. A step without clusters has none. */
  get entry(): SetHistoryEntry | undefined {
    const last = this.progress.history.findLast(({ step }) => step === this.status.step);
    return last?.revision === this.status.revision ? last : undefined;
  }

  /** Whether that revision has come through a pin, and has not passed the step. */
  get hasHotfix(): boolean {
    return ["Pin", "Unpin"].includes(this.entry?.trigger ?? "") && this.status.revision !== this.status.passedRevision;
  }

  find(id: string | undefined): SetRevisionStatus | undefined {
    return this.progress.revisions.find(({ revision }) => revision === id);
  }

  /** Whether the revision has passed every earlier step, and none of them has withdrawn it. */
  mayRun(revision: SetRevisionStatus): boolean {
    return revision.passedSteps >= this.index && !(this.previous && this.previous.#held.has(revision));
  }

  /** Whether the revision can no longer start in this step, except through a pin. */
  isDiscarded(revision: SetRevisionStatus | undefined): boolean {
    return !!revision?.discarded || isDiscardedFromStep(this.status, revision);
  }

  /** Whether the step's own revision may start on a cluster. After a pin, it can be one from before an edit of the steps. */
  mayDeploy(): boolean {
    const { revision } = this;
    return revision !== undefined &&
      (this.mayRun(revision) || (this.status.trigger === "Unpin" && !revision.withdrawn));
  }

  /** Whether the first revision was seen after the second one. */
  isNewer(id: string | undefined, other: string | undefined): boolean {
    return isNewerRevision({ status: this.progress }, id, other);
  }

  /** Records whether a revision waits as designed for this step, which readers need after a newer one has replaced it. */
  noteGate(revision: SetRevisionStatus, reason = ""): void {
    revision.heldStep = SET_HOLDS.includes(reason) ? this.status.step : undefined;
  }

  /** Starts a revision that has passed the earlier steps and this step's gates. */
  start(revision: string, approval: StepApproval | undefined, hasClusters: boolean): void {
    this.#switchTo(revision, "Promotion", hasClusters || approval ? {} : undefined);
    delete this.status.failedRevision;
    delete this.status.retrying;
    if (approval) this.approve(approval);
  }

  /** Remembers the approval of the step's revision, because the spec keeps only the last one. */
  approve({ by, at, reason }: StepApproval): void {
    this.status.approvedRevision = this.status.revision;
    // The entry of a revision that stayed after its pin names the pin's user, who is not the approver.
    const trigger = this.status.trigger === "Promotion" && { trigger: "Promotion" };
    Object.assign(this.entry ?? {}, { by, reason, approvedAt: at, ...trigger });
  }

  /**
   * Makes the step's revision the one that it returns to if a later revision fails.
   */
  setRollbackTarget(): void {
    const { status } = this;
    if (status.passedRevision !== status.revision) status.previousRevision = status.passedRevision;
    status.passedRevision = status.revision;
  }

  /**
   * Records that the step's revision has passed.
   * @param gateEdits who has weakened a gate while the revision was on its way
   */
  pass(skips: readonly StepSkip[], gateEdits: readonly string[] = []): void {
    const { status } = this;
    status.passed = true;
    delete status.failedClusters;
    const notes = skips.map(({ check, by, reason }) =>
      `${check === undefined ? "Skipped" : `Check ${check} waived`} by ${by}${reason ? `: ${reason}` : ""}`
    );
    this.conclude(
      skips.some(({ check }) => check === undefined) ? "Skipped" : "Passed",
      [...notes, ...gateEdits].join("; "),
    );
  }

  /** Takes a pass back, because the evidence for it no longer holds. */
  withdraw(): void {
    this.status.passed = false;
    delete this.status.soak;
  }

  /** Keeps the revisions from this sequence number up to the step's own from the later steps. */
  withdrawSince(sequence: number): void {
    for (const other of this.#listSince(sequence)) this.#withdraw(other);
  }

  /** Does the same without recording it, for a step that will not evaluate these revisions again. */
  holdSince(sequence: number): void {
    for (const other of this.#listSince(sequence)) this.#held.add(other);
  }

  /** Lets the later steps have the step's revision, or keeps it from them. */
  promote(isPromoted: boolean): void {
    const revision = this.revision!;
    if (!isPromoted) this.#keepFromLaterSteps(revision);
    else if (revision.passedSteps === this.index) {
      revision.passedSteps++;
      // A later step may have withdrawn it too.
      const later = this.progress.steps.slice(this.index + 1);
      if (later.every(({ trigger = "Promotion" }) => trigger === "Promotion")) delete revision.withdrawn;
    }
    if (revision.passedSteps < this.progress.steps.length) return;
    revision.finishedAt ??= rfc3339(this.now);
    this.progress.finishedSequence = revision.sequence;
  }

  /**
   * Keeps the step's revision from the later steps until it is approved. If it had already reached every cluster, it keeps
   * `finishedAt`, so that a cluster that joins does not make the steps evaluate it again.
   */
  holdForApproval(): void {
    const revision = this.revision!;
    revision.passedSteps = Math.min(revision.passedSteps, this.index);
  }

  /** Returns to the revision that passed the step last. */
  rollBack(cause: string, failedRevision = this.status.revision): void {
    if (failedRevision === this.status.revision) this.conclude("Failed", cause);
    this.status.failedRevision = failedRevision;
    this.#switchTo(this.status.passedRevision!, "Rollback", { message: cause.slice(0, MAX_MESSAGE_LENGTH) });
  }

  /** Switches to a pinned revision, and withdraws the revisions that the pin replaces from the later steps. */
  pin({ revision, rollbackTo, by, reason }: StepPin, hasClusters: boolean): void {
    const { status } = this;
    const isPrevious = revision !== status.passedRevision &&
      (revision === status.previousRevision || rollbackTo !== undefined);
    const isRollback = isPrevious || this.isNewer(status.passedRevision, revision);
    for (const other of this.progress.revisions) {
      const isUndone = isRollback && other.revision === status.passedRevision;
      if (isUndone || this.isNewer(other.revision, revision)) this.#withdraw(other);
    }
    if (isRollback) {
      const hasPassed = isPrevious || (this.find(revision)?.passedSteps ?? 0) > this.index;
      status.passedRevision = hasPassed ? revision : undefined;
      delete status.previousRevision;
    }
    const rollback: Details | undefined = this.isNewer(status.revision, revision) || isRollback ||
        (rollbackTo !== undefined && revision !== status.revision)
      ? { trigger: "Rollback", message: `Rollback from ${status.revision}` }
      : undefined;
    delete status.repeatsRollback;
    this.#switchTo(revision, "Pin", hasClusters ? { by, reason, ...rollback } : undefined);
  }

  /**
   * Ends a pin, and keeps its revision. A hotfix reaches no further cluster until it has passed the earlier steps.
   * @param request who removed the pin, or undefined if it has expired
   */
  unpin(request: Pick<Details, "by" | "reason"> | undefined): void {
    const { status, revision } = this;
    const { passedRevision } = status;
    const hasEntry = this.entry !== undefined;
    const details = { by: request?.by, reason: request?.reason, ...(!request && { message: "The pin expired" }) };
    if (revision && revision.revision !== passedRevision) {
      const { by, reason } = this.entry ?? {};
      this.start(revision.revision, undefined, hasEntry);
      const cause: Details = request ? { ...details, trigger: "Unpin" } : { ...details, trigger: "Pin", by, reason };
      if (hasEntry) Object.assign(this.entry!, cause);
      return;
    }
    const entry = hasEntry && passedRevision ? details : undefined;
    // A pin does not erase the failure that the step had rolled back.
    if (status.failedRevision && passedRevision) {
      return this.#switchTo(passedRevision, "Rollback", entry && { ...entry, trigger: "Unpin" });
    }
    delete status.failedRevision;
    this.#switchTo(passedRevision, "Unpin", entry);
    // Neither does it restore a pass that was taken back.
    status.passed = this.revision !== undefined &&
      (this.revision.passedSteps > this.index || !!this.revision.discarded);
    status.approvedRevision = passedRevision;
  }

  /** Records the clusters that get another revision than the history entry names. */
  noteTargets(targets: ReadonlyMap<string, string>): void {
    const { entry } = this;
    // A finished entry describes the past, whatever passes on the clusters later.
    if (!entry || entry.result === "Deployed") return;
    entry.otherRevisions = targets.size > 0
      ? Object.fromEntries([...targets].slice(0, MAX_OTHER_REVISIONS))
      : undefined;
    entry.omittedClusters = targets.size > MAX_OTHER_REVISIONS ? targets.size - MAX_OTHER_REVISIONS : undefined;
  }

  /** Sets the result in the history. */
  conclude(result: SetHistoryEntry["result"], message = ""): void {
    const { entry } = this;
    if (!entry || (entry.result === result && !message)) return;
    if (entry.result !== result) entry.finishedAt = result === "Progressing" ? undefined : rfc3339(this.now);
    const describesResult = entry.trigger === "Promotion" || (entry.trigger === "Pin" && entry.result === "Failed");
    // `stall` marks a revision as a bad target for a rollback. A retry changes the result from Failed to Progressing,
    // so keep the failure in `stall`. Clear `Overdue` once a newer revision supersedes the entry, because a rollout
    // that was only slow does not show that its revision is bad.
    if (entry.result === "Failed" && result === "Progressing") entry.stall = "Failed";
    if (result === "Superseded" && entry.stall === "Overdue") delete entry.stall;
    entry.result = result;
    if (message || describesResult) {
      entry.message = message.slice(0, MAX_MESSAGE_LENGTH) || undefined;
    }
  }

  #listSince(first: number): SetRevisionStatus[] {
    const last = this.revision!.sequence!;
    return this.progress.revisions.filter(({ sequence }) => sequence! >= first && sequence! <= last);
  }

  #withdraw(revision: SetRevisionStatus): void {
    revision.withdrawn = true;
    if (revision.sequence! <= (this.progress.finishedSequence ?? 0)) {
      this.progress.finishedSequence = revision.sequence! - 1;
    }
    this.#keepFromLaterSteps(revision);
  }

  #keepFromLaterSteps(revision: SetRevisionStatus): void {
    if (revision.passedSteps <= this.index) return;
    revision.passedSteps = this.index;
    delete revision.finishedAt;
  }

  /** @param details of the new history entry, or undefined to add none */
  #switchTo(revision: string | undefined, trigger: Trigger, details: Details | undefined): void {
    const { status } = this;
    if (this.entry?.result === "Progressing") this.conclude("Superseded");
    Object.assign(status, { revision, trigger, passed: false, approvedRevision: undefined, failedClusters: undefined });
    // A soak period continues if the revision changes none of the step's clusters.
    if (trigger !== "Promotion") delete status.soak;
    if (!details || revision === undefined) return;
    const { step, name } = status;
    const startedAt = rfc3339(this.now);
    this.progress.history.push({ step, name, revision, trigger, result: "Progressing", startedAt, ...details });
  }
}

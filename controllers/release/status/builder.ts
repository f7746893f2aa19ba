/** The working copy from which the functions in this folder build a new status. @module */
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import { type AppliedReason, appliedStatus } from "../../../shared/api/state/mod.ts";
import { findCondition, setCondition } from "../../../shared/kube/controller/mod.ts";
import type { ControllerCondition } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";

export type Condition = NonNullable<ReleaseStatus["conditions"]>[number];

/** What every computation of the status reads. */
export type StatusInputs = Uses<"release" | "now" | "wallTime" | "syncRequest"> & {
  statusWriter: { readonly written: Release };
};

/** A copy of a status, with setters for the controller's conditions. The original is never modified. */
export class StatusBuilder {
  /**
   * The status being built. It is a shallow copy, so assign only to its own fields and to those of `remediation` and
   * `lifecycle`. All other nested values are shared with the original and must be replaced, not modified.
   */
  readonly status: ReleaseStatus;
  readonly release: Release;
  readonly now: number;
  readonly wallTime: number;
  readonly syncRequest: string | undefined;
  /** The status as cached or as last written. */
  readonly written: ReleaseStatus;

  constructor({ release, now, wallTime, syncRequest, statusWriter }: StatusInputs, status: ReleaseStatus) {
    const { remediation, lifecycle } = status;
    this.status = {
      ...status,
      ...remediation && { remediation: { ...remediation } },
      ...lifecycle && { lifecycle: { ...lifecycle } },
    };
    this.release = release;
    this.now = now;
    this.wallTime = wallTime;
    this.syncRequest = syncRequest;
    this.written = statusWriter.written.status ?? {};
  }

  condition(type: ControllerCondition): Condition | undefined {
    return findCondition(this.status.conditions, type);
  }

  set(
    type: ControllerCondition,
    status: "True" | "False" | "Unknown",
    reason: string,
    message: string,
    observedGeneration = this.release.metadata.generation,
  ): void {
    const condition = { type, status, reason, message: message.slice(0, 4096), observedGeneration };
    // The transition time is relative to the stored status, because a value that was never written is not a transition.
    const next = findCondition(setCondition(this.written.conditions, condition, this.wallTime), type)!;
    const list = this.status.conditions ?? [];
    this.status.conditions = this.condition(type) ? list.map((c) => c.type === type ? next : c) : [...list, next];
  }

  /** Sets the `Applied` condition, whose status follows from the reason. */
  setApplied(reason: AppliedReason, message: string): void {
    this.set("Applied", appliedStatus(reason), reason, message);
  }

  remove(type: "LifecycleSucceeded" | "Delayed"): void {
    if (this.condition(type)) this.status.conditions = this.status.conditions!.filter((c) => c.type !== type);
  }
}

import type { Consequence, GapCause, PlanObject } from "../../../shared/api/plan/mod.ts";
import type { Prediction } from "./types.ts";
import { entryKey } from "../../../shared/status/inventory/mod.ts";
import { type BaseAttempt, excuseExistingFailure } from "./existing_failures.ts";

const POSSIBILITIES: Partial<Record<Consequence["type"], string>> = {
  Delete: "it may be deleted",
  Recreate: "it may be deleted and recreated",
  Reject: "it may be rejected",
};

/** Collects a prediction. Every message must already be redacted. */
export class Findings {
  readonly prediction: Prediction = {
    isChanged: false,
    consequences: [],
    holds: [],
    notChecked: [],
  };

  /** Set if the objects may not be the real ones. A destructive consequence or a rejection is then only a possibility. */
  isDoubtful = false;
  /** Set if the render lacked an input, which may be the only reason for a rejection. */
  lacksInputs = false;

  add(type: Consequence["type"], object: PlanObject | undefined, message?: string): void {
    this.prediction.isChanged = true;
    const possible = this.isDoubtful && POSSIBILITIES[type];
    if (possible) {
      const cause = type === "Reject" && !this.lacksInputs ? "Failure" : "Limitation";
      return this.addGap(cause, object, message ? `${possible}: ${message}` : possible);
    }
    this.prediction.consequences.push({
      type,
      ...object && { object: entryKey(object) },
      ...message && { message },
    });
  }

  addWarning(object: PlanObject, message: string, isExisting: boolean): void {
    this.prediction.isChanged = true;
    this.prediction.consequences.push({
      type: "Note",
      object: entryKey(object),
      message,
      ...isExisting && { isExisting },
    });
  }

  /** Adds a rejection, or only a note if the base meets it too. */
  addRejection(object: PlanObject | undefined, message: string, base: BaseAttempt): void {
    const existing = excuseExistingFailure({ message }, base);
    if (existing) this.addGap(existing.cause, object, existing.message);
    else this.add("Reject", object, message);
  }

  addHold(message: string | undefined): void {
    if (!message) return;
    this.prediction.holds.push(message);
    this.prediction.isRolloutHeld = true;
  }

  addGap(cause: GapCause, object: PlanObject | undefined, message: string): void {
    this.prediction.notChecked.push({ cause, ...object && { object: entryKey(object) }, message });
  }
}

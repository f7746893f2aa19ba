import type { Consequence, PlanObject } from "../../../shared/api/plan/mod.ts";
import type { Prediction } from "../../common/plan/mod.ts";

/** Collects a prediction. Every message must already be redacted. */
export class Findings {
  readonly prediction: Prediction = {
    isChanged: false,
    consequences: [],
    holds: [],
    notChecked: [],
    isTransient: false,
  };

  add(type: Consequence["type"], object: PlanObject | undefined, message?: string): void {
    this.prediction.isChanged = true;
    this.prediction.consequences.push({
      type,
      ...object && { object: toPlanObject(object) },
      ...message && { message },
    });
  }

  addHold(message: string | undefined): void {
    if (message) this.prediction.holds.push(message);
  }

  addNotChecked(object: PlanObject | undefined, message: string, isTransient = false): void {
    this.prediction.notChecked.push({ ...object && { object: toPlanObject(object) }, message });
    this.prediction.isTransient ||= isTransient;
  }
}

/** Drops all other fields, such as a manifest. */
export function toPlanObject({ group, kind, namespace, name }: PlanObject): PlanObject {
  return { group, kind, namespace, name };
}

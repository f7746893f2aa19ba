/** Reads the step that a request to a ReleaseSet names. @module */
import { findStep } from "../../../shared/api/state/mod.ts";
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import { failure, type StatusError } from "../../../shared/kube/client/mod.ts";
import type { FieldReader } from "./body.ts";

/** Reads the field `step`, which is a number or the name of a step. */
export function readStep(fields: FieldReader): number | string | undefined {
  const value = fields.raw("step");
  if (value === undefined) return undefined;
  if (typeof value === "number" && Number.isInteger(value) && value >= 1) return value;
  if (typeof value === "string" && value.length <= 63 && !/^\d*$/.test(value)) return value;
  const message = "Invalid value: must be a step number, starting at 1, or the name of a step";
  return void fields.fail("step", "FieldValueInvalid", message);
}

/** @throws StatusError 409 if the set has no such step */
export function resolveStep(set: ReleaseSet, step: number | string): number {
  const found = findStep(set, step);
  if (typeof found === "string") throw setConflict(set, found);
  return found;
}

export function setConflict({ metadata: { name } }: ReleaseSet, detail: string): StatusError {
  return failure(409, "Conflict", `The ReleaseSet "${name}" ${detail}`, { name });
}

/**
 * Decides whether the planned change has caused a failure, or whether the failure also occurs without the change.
 * @module
 */
import type { Release } from "../../../shared/api/mod.ts";
import type { Gap } from "../../../shared/api/plan/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";

/** What is known about the same operation without the change. */
export type BaseAttempt =
  /** It was not run. With the same inputs, it has the same result. */
  | { hasSameInputs: boolean }
  /** It was run. The error is undefined if it succeeded, or if there is no base. */
  | { error: string | undefined };

/** Returns the note that replaces the failure if the base has it too. An outage is never excused. */
export function excuseExistingFailure(
  { cause = "Failure", message }: Pick<Gap, "message"> & Partial<Pick<Gap, "cause">>,
  base: BaseAttempt,
): Gap | undefined {
  if (cause !== "Failure" || !failsAlike(message, base)) return undefined;
  return { cause: "Limitation", message: `it fails with and without the change: ${message}` };
}

/** Whether the Release's `Applied` condition says that the newest revision cannot be fetched or rendered. */
export function isUnrendered({ status }: Release): boolean {
  const applied = findCondition(status?.conditions, "Applied");
  return applied?.reason === "RenderFailed" || applied?.reason === "SourceFailed";
}

/** The errors of the engines have no identity but their text. A reason alone would let an old error excuse a new one. */
function failsAlike(error: string, base: BaseAttempt): boolean {
  if ("hasSameInputs" in base) return base.hasSameInputs;
  return base.error !== undefined && omitPositions(base.error) === omitPositions(error);
}

/** An edit above an error moves it to another line. */
function omitPositions(text: string): string {
  return text.replace(/(?<=\.(?:ya?ml|json|tpl|txt|\w+sonnet))(:\d+)+|\bline \d+/g, "");
}

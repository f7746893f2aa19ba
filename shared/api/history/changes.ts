/** The API server's record of who has changed an object. @module */
import { type Trigger, TRIGGERS } from "../triggers.ts";

export type { Trigger };

/** Annotation with the latest changes as JSON, oldest first. The API server ignores the value that a client sends. */
export const CHANGES = "convoy.kumodo.io/changes";
/** Annotation with the reason for the write that sets it. */
export const CHANGE_REASON = "convoy.kumodo.io/change-reason";
/** Annotation with the user for whom the ReleaseSet controller writes a Release. It is never stored. */
export const CHANGED_BY = "convoy.kumodo.io/changed-by";

/** Why a cluster was changed. */
export interface Cause {
  trigger: Trigger;
  by?: string | undefined;
  reason?: string | undefined;
  /** What the trigger concerns, such as `mutation hotfix`. */
  detail?: string | undefined;
}

export interface Change extends Cause {
  /** Increases with each change of the object. */
  id: number;
  at: string;
}

/** Returns the recorded changes. An annotation that an earlier version stored for a client can have any content. */
export function readChanges(
  { metadata }: { metadata: { annotations?: Record<string, string> | undefined } },
): Change[] {
  try {
    const changes: Change[] = JSON.parse(metadata.annotations?.[CHANGES] ?? "[]");
    return changes.filter(({ id, trigger, by, reason, detail }) =>
      Number.isSafeInteger(id) && TRIGGERS.includes(trigger) &&
      [by, reason, detail].every((text) => text === undefined || typeof text === "string")
    );
  } catch {
    return [];
  }
}

/** Whether a change of a ReleaseSet has removed or altered a gate, which `detail` then names. */
export function isGateEdit({ trigger, detail }: Cause): boolean {
  return trigger === "SpecChange" && detail !== undefined;
}

/** Returns a text such as ` by ann (incident 42)` for a paused object, or an empty one if its pause was not recorded. */
export function describePauseRequest(object: Parameters<typeof readChanges>[0]): string {
  const { by, reason } = readChanges(object).findLast(({ trigger }) => trigger === "Pause") ?? {};
  return `${by ? ` by ${by}` : ""}${reason ? ` (${reason})` : ""}`;
}

/** A gate holds a Release back. This module checks a mode's gates in order. @module */
import { Blocked } from "../../../shared/release/common/blocked.ts";
import { earliestRequeue } from "../../../shared/release/common/requeue.ts";
import type { ReconcileContext } from "../context.ts";
import { selectBlocked } from "../desired/rollback.ts";
import type { Attempt, Selection } from "../desired/selection.ts";

/** Returns `Blocked` if the mode must not act on the subject. */
export type Gate<T> = {
  // Declared as a method because TypeScript checks method parameters bivariantly. That allows modes with different
  // subjects to be listed in one table.
  check(ctx: ReconcileContext, subject: T): Blocked | undefined | Promise<Blocked | undefined>;
}["check"];

/** What a reconcile does. At least one of `subject` and `blocked` is set. */
export interface Decision<T> {
  /** What has passed all gates. If `blocked` is set too, it is the fallback. */
  subject?: T | undefined;
  /** Why the Release cannot move to its desired state. */
  blocked?: Blocked | undefined;
  attempt?: Attempt | undefined;
}

/** Checks the selected subject and, if that is blocked, its fallback. Both pass the same gates. */
export async function checkGates<T>(
  ctx: ReconcileContext,
  gates: readonly Gate<T>[],
  { subject, attempt, selectFallback }: Selection<T>,
): Promise<Decision<T>> {
  const blocked = await passGates(ctx, gates, subject);
  if (!(blocked instanceof Blocked)) return { subject: blocked, attempt };
  const selected = await selectFallback?.(blocked);
  if (selected === undefined) return { blocked, attempt };
  const fallback = await passGates(ctx, gates, selected);
  if (!(fallback instanceof Blocked)) return { subject: fallback, blocked, attempt };
  const { reason, message } = selectBlocked(blocked, fallback);
  const requeueAfter = earliestRequeue(blocked.requeueAfter, fallback.requeueAfter);
  return { blocked: new Blocked(reason, message, requeueAfter), attempt };
}

/** Returns the subject, or the first `Blocked`. */
export async function passGates<T>(
  ctx: ReconcileContext,
  gates: readonly Gate<T>[],
  subject: T | Blocked,
): Promise<T | Blocked> {
  if (subject instanceof Blocked) return subject;
  for (const gate of gates) {
    const blocked = await gate(ctx, subject);
    if (blocked) return blocked;
  }
  return subject;
}

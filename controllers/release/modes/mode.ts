/** The shape that the four modes of a Release share. @module */
import type { ReconcileContext } from "../context.ts";
import type { Attempt, Selection } from "../desired/select_render.ts";
import type { Outcome } from "../status/outcome.ts";
import { Blocked, earliestRequeue } from "../../../shared/release/common/mod.ts";
import { selectBlocked } from "../desired/rollback.ts";
import type { Gate } from "../../../shared/release/gates/gates.ts";

/** The steps of a reconcile that differ between modes. `T` is what the mode acts on, such as a Render on a cluster. */
export interface Mode<T> {
  /**
   * Selects what to act on, without changing the target cluster or the status.
   *
   * @throws TargetError
   */
  select(ctx: ReconcileContext): Promise<Selection<T>>;
  /** Returns the first hold of the gates that the selection must pass. */
  findHold: Gate<T, ReconcileContext>;
  /** Acts on the decision and returns the outcome, or undefined if the Release no longer exists. */
  act(ctx: ReconcileContext, decision: Decision<T>): Promise<Outcome | undefined>;
}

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
  { findHold }: Mode<T>,
  { subject, attempt, selectFallback }: Selection<T>,
): Promise<Decision<T>> {
  const pass = async (one: T | Blocked): Promise<T | Blocked> =>
    one instanceof Blocked ? one : await findHold(ctx, one) ?? one;
  const blocked = await pass(subject);
  if (!(blocked instanceof Blocked)) return { subject: blocked, attempt };
  const selected = await selectFallback?.(blocked);
  if (selected === undefined) return { blocked, attempt };
  const fallback = await pass(selected);
  if (!(fallback instanceof Blocked)) return { subject: fallback, blocked, attempt };
  const { reason, message } = selectBlocked(blocked, fallback);
  const requeueAfter = earliestRequeue(blocked.requeueAfter, fallback.requeueAfter);
  return { blocked: new Blocked(reason, message, requeueAfter), attempt };
}

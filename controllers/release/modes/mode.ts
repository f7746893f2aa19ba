/** The shape that the four modes of a Release share. @module */
import type { ReconcileContext } from "../context.ts";
import type { Selection } from "../desired/selection.ts";
import type { Decision, Gate } from "../gates/gate.ts";
import type { Outcome } from "../status/outcome.ts";

/** The steps of a reconcile that differ between modes. `T` is what the mode acts on, such as a Render on a cluster. */
export interface Mode<T> {
  /**
   * Selects what to act on, without changing the target cluster or the status.
   *
   * @throws TargetError
   */
  select(ctx: ReconcileContext): Promise<Selection<T>>;
  /** The checks that the selection must pass, in order of precedence. The first `Blocked` is reported. */
  gates: readonly Gate<T>[];
  /** Acts on the decision and returns the outcome, or undefined if the Release no longer exists. */
  act(ctx: ReconcileContext, decision: Decision<T>): Promise<Outcome | undefined>;
}

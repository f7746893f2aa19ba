/** The shape that the four modes of a Release share. @module */
import type { ReconcileContext } from "../context.ts";
import type { Selection } from "../desired/selection.ts";
import type { Decision, Gate } from "../gates/gate.ts";
import type { Outcome } from "../status/outcome.ts";

/** `T` is what the mode acts on, such as a Render on a cluster. */
export interface Mode<T> {
  /** Changes nothing. @throws TargetError */
  select(ctx: ReconcileContext): Promise<Selection<T>>;
  /** In order of precedence. The first `Blocked` is reported. */
  gates: readonly Gate<T>[];
  /** Returns undefined if the Release no longer exists. */
  act(ctx: ReconcileContext, decision: Decision<T>): Promise<Outcome | undefined>;
}

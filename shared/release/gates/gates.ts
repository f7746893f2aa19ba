/**
 * Lists everything that holds a Release back, in order of precedence. The controller reports the first hold, and plans and
 * dry runs list all of them. See "Adding a gate" in docs/development/architecture.md.
 * @module
 */
import { checkPromotion } from "./promotion.ts";
import { checkFreeze, checkFrozenUninstall } from "./freeze.ts";
import type { GateContext, Uses } from "../context.ts";
import type { Blocked } from "../common/mod.ts";
import { checkHubObjects } from "./hub_objects.ts";
import { checkGrantedObjects } from "./granted_objects.ts";
import { checkClusterPause, checkPause, checkPin } from "./pause.ts";
import { checkOrderIsPossible, checkPredecessors } from "./predecessors.ts";
import { checkApproval } from "./manual_sync.ts";
import { checkLeavingOwners, checkWaitingSuccessors } from "./leaving_owner.ts";
import type { PendingRollout } from "../desired/mod.ts";
import { checkDependents, checkHigherWaves } from "./deletion_order.ts";

/** Returns `Blocked` if the Release must not act on the subject. */
export type Gate<T, Context = GateContext> = {
  // Method parameters are checked bivariantly, which allows modes with different subjects to be listed in one table.
  check(ctx: Context, subject: T): Blocked | undefined | Promise<Blocked | undefined>;
}["check"];

/** These reject a Render, so waiting does not help. */
export const RENDER_GATES = {
  HubScope: ({ release }, { objects, target }) => checkHubObjects(objects, release, target.grant !== undefined),
  Grant: ({ release }, { objects, target }) => checkGrantedObjects(objects, release, target),
} satisfies Record<string, Gate<Uses<"objects" | "target">, Uses<"release">>>;

/** These make a valid Render wait. */
export const ROLLOUT_GATES = {
  Pause: checkPause,
  ClusterPause: checkClusterPause,
  Pin: checkPin,
  Cycle: checkOrderIsPossible,
  ManualSync: checkApproval,
  Freeze: checkFreeze,
  Promotion: checkPromotion,
  Predecessors: checkPredecessors,
  LeavingOwner: checkLeavingOwners,
} satisfies Record<string, Gate<PendingRollout>>;

export const RETIREMENT_GATES = {
  Pause: checkPause,
  ClusterPause: checkClusterPause,
  Freeze: checkFrozenUninstall,
} satisfies Record<string, Gate<unknown>>;

export const DELETION_GATES = {
  Freeze: checkFrozenUninstall,
  HigherWaves: checkHigherWaves,
  Dependents: checkDependents,
  Successor: checkWaitingSuccessors,
} satisfies Record<string, Gate<unknown>>;

/** Yields the holds in order. A gate is checked only when the next hold is requested. */
export async function* evaluateGates<T, Context>(
  ctx: Context,
  gates: NoInfer<Record<string, Gate<T, Context>>>,
  subject: T,
): AsyncGenerator<Blocked> {
  for (const gate of Object.values(gates)) {
    const blocked = await gate(ctx, subject);
    if (blocked) yield blocked;
  }
}

export async function findFirstHold<T, Context>(
  ctx: Context,
  gates: NoInfer<Record<string, Gate<T, Context>>>,
  subject: T,
): Promise<Blocked | undefined> {
  return (await evaluateGates(ctx, gates, subject).next()).value;
}

/**
 * Lists everything that holds a Release back, in order of precedence. The controller reports the first hold, and plans and
 * dry runs list all of them. See "Adding a gate" in docs/development/extending.md.
 *
 * `deno task docs` copies the comment of each gate to docs/reference/holds.md: its cause, the reasons of `Applied` that it
 * reports, and what ends it.
 * @module
 */
import { checkPromotion } from "./promotion.ts";
import { checkFreeze, checkFrozenUninstall } from "./freeze.ts";
import type { GateContext, Uses } from "../context.ts";
import type { Blocked } from "../common/mod.ts";
import { findOutOfScope } from "./hub_objects.ts";
import { findUngrantedObjects } from "./granted_objects.ts";
import { checkRefusals } from "./refusals.ts";
import { checkClusterPause, checkPause, checkPausedUninstall, checkPin } from "./pause.ts";
import { checkOrderIsPossible, checkPredecessors } from "./predecessors.ts";
import { checkApproval } from "./manual_sync.ts";
import { checkDeletionSuccessors, checkLeavingOwners, checkRetirementSuccessors } from "./leaving_owner.ts";
import type { PendingRollout } from "../desired/mod.ts";
import { checkDependents, checkHigherWaves } from "./deletion_order.ts";
import { checkResumed } from "./resume.ts";
import { checkOtherTool } from "./other_tool.ts";

/** Returns `Blocked` if the Release must not act on the subject. */
export type Gate<T, Context = GateContext> = {
  // Method parameters are checked bivariantly, which allows modes with different subjects to be listed in one table.
  check(ctx: Context, subject: T): Blocked | undefined | Promise<Blocked | undefined>;
}["check"];

/** These reject a Render, so waiting does not help. A parent withholds only the refused manifests. */
export const RENDER_GATES = {
  /**
   * An object for the hub exceeds [`spec.hub.scope`](docs/reference/gitops.md#permissions).
   * @reason NotGranted
   * @end Change the object or the scope.
   */
  HubScope: ({ release }, { objects, target }) =>
    checkRefusals(release, findOutOfScope(objects, release, target.grant !== undefined)),
  /**
   * An object exceeds the Release's [Grant](docs/reference/grants.md).
   * @reason NotGranted
   * @end Change the object or the Grant.
   */
  Grant: async ({ release }, { objects, target }) =>
    checkRefusals(release, await findUngrantedObjects(objects, release, target)),
  /**
   * A [switched application](docs/reference/following.md#switched-applications) has a controller of the tool that it comes from.
   * @reason NotGranted
   * @end Remove the controller, or switch the application back.
   */
  OtherTool: ({ release }, { objects }) => checkOtherTool(release, objects),
} satisfies Record<string, Gate<Uses<"objects" | "target">, Uses<"release">>>;

/** These make a valid Render wait. */
export const ROLLOUT_GATES = {
  /**
   * The Release is [paused](docs/reference/actions.md#pausing) (`spec.suspend`).
   * @reason Suspended
   * @end Run `convoy unpause NAME`.
   */
  Pause: checkPause,
  /**
   * Its Cluster is paused.
   * @reason Suspended
   * @end Run `convoy unpause cluster/NAME`.
   */
  ClusterPause: checkClusterPause,
  /**
   * The Release is [pinned](docs/reference/actions.md#pins), and has the flag `Pinned`.
   * @reason none
   * @end Run `convoy unpin NAME`.
   */
  Pin: checkPin,
  /**
   * Dependencies and cluster waves form a cycle.
   * @reason DependencyCycle
   * @end Change `dependsOn` or `clusterWave`.
   */
  Cycle: checkOrderIsPossible,
  /**
   * The Release has [manual sync](docs/reference/manual-sync.md), its source still has the changes that `convoy rollback` undid, or it
   * would change the [objects of a lost Release](docs/reference/manual-sync.md#objects-of-a-lost-release).
   * @reason WaitingForSync
   * @end Run `convoy sync NAME --revision REVISION`, or after a rollback `convoy unpin NAME --revision FIX`.
   */
  ManualSync: checkApproval,
  /**
   * The Cluster is [frozen](docs/reference/freezes.md).
   * @reason Frozen
   * @end Wait, or pass `--override-freeze`.
   */
  Freeze: checkFreeze,
  /**
   * A gate of its ReleaseSet has [closed again](docs/reference/release-sets.md#withdrawn-revisions).
   * @reason WaitingForPromotion
   * @end The gate opens.
   */
  Promotion: checkPromotion,
  /**
   * A [dependency](docs/reference/rollouts.md#dependencies) or a lower
   * [cluster wave](docs/reference/rollouts.md#cluster-waves) is not ready.
   * @reason WaitingForDependency WaitingForClusterWave
   * @end That Release becomes ready.
   */
  Predecessors: checkPredecessors,
  /**
   * An object [moves](docs/reference/pruning.md#moving-objects-between-releases) here from a Release that its
   * ReleaseSet has yet to delete or update.
   * @reason WaitingForDependency WaitingForPromotion
   * @end The set does so.
   */
  LeavingOwner: checkLeavingOwners,
  /**
   * A [hook](docs/reference/hooks.md#rollbacks-and-resumes) has to run first, and the workloads are stopped or still starting.
   * @reason WaitingForResume
   * @end Run `convoy resume NAME`.
   */
  Resume: checkResumed,
} satisfies Record<string, Gate<PendingRollout>>;

export const RETIREMENT_GATES = {
  /**
   * The Release is paused.
   * @reason Suspended
   * @end Run `convoy unpause NAME`.
   */
  Pause: checkPause,
  /**
   * Its Cluster is paused.
   * @reason Suspended
   * @end Run `convoy unpause cluster/NAME`.
   */
  ClusterPause: checkClusterPause,
  /**
   * The Cluster is frozen.
   * @reason Frozen
   * @end Wait, or pass `--override-freeze`.
   */
  Freeze: checkFrozenUninstall,
  /**
   * A manifest retires it, and a ReleaseSet or another Release may take over its objects.
   * @reason Deleting
   * @end That one renders the commit. `pruneHandover: None` deletes them instead, with their data.
   */
  Successor: checkRetirementSuccessors,
} satisfies Record<string, Gate<unknown>>;

export const DELETION_GATES = {
  /**
   * The Release is paused.
   * @reason Suspended
   * @end Run `convoy unpause NAME`, which uninstalls it.
   */
  Pause: checkPausedUninstall,
  /**
   * The Cluster is frozen.
   * @reason Frozen
   * @end Wait, or set [`spec.freezeOverride`](docs/reference/freezes.md#overriding-a-freeze).
   */
  Freeze: checkFrozenUninstall,
  /**
   * A Release of a higher cluster wave is being deleted too.
   * @reason Deleting
   * @end That deletion finishes.
   */
  HigherWaves: checkHigherWaves,
  /**
   * A dependent is being deleted too.
   * @reason Deleting
   * @end That deletion finishes.
   */
  Dependents: checkDependents,
  /**
   * A ReleaseSet or another Release may take over its objects.
   * @reason Deleting
   * @end That one renders the commit. `pruneHandover: None` deletes them instead, with their data.
   */
  Successor: checkDeletionSuccessors,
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

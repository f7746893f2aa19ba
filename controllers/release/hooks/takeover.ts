/**
 * Decides which hooks to skip in a Release's first rollout if the application is already running, for example because
 * Argo CD or Helm installed it. The decision is stored in `status.history`, and applies to the rest of the rollout.
 * @module
 */
import {
  type Blocked,
  catchTargetErrors,
  createToolConnector,
  readOrigin,
} from "../../../shared/release/common/mod.ts";
import type { DesiredState } from "../../../shared/release/desired/mod.ts";
import { rolloutPhases, selectHooks } from "../../../shared/release/diff/mod.ts";
import { findProvenPhases } from "../../../shared/release/takeover/proven_hooks.ts";
import type { ReconcileContext } from "../context.ts";

export async function withProvenPhases(ctx: ReconcileContext, desired: DesiredState): Promise<DesiredState | Blocked> {
  const { status, signal, events } = ctx;
  const { plan, objects, cluster: { target } } = desired;
  if (plan.rollout !== "Start" || (status.history && !status.observedSince)) return desired;
  const release = { ...ctx.release, status };
  const hooks = selectHooks(objects, rolloutPhases(release), desired);
  return await catchTargetErrors(release, async () => {
    const { phases: provenPhases, reason } = await findProvenPhases(
      {
        release,
        target,
        signal,
        readOrigin: () => readOrigin(release, (key) => ctx.peers.readRelease(key), createToolConnector(ctx)),
      },
      { objects, hooks },
    );
    if (provenPhases.length === 0) return desired;
    const message = `The ${provenPhases.join(" and ")} hooks do not run, because ${reason}`;
    events.event(release, "Normal", "HooksSkipped", message);
    return { ...desired, provenPhases };
  });
}

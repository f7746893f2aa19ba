/** Holds an upgrade whose hooks may need the workloads, such as a migration of their database, until those run again. @module */
import { activeRender, appliedRender, type Release } from "../../api/mod.ts";
import { installState } from "../../render/pipeline/mod.ts";
import { Blocked, FAST_POLL_MS, isActionRunning } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import { overridesDigest, type PendingRollout, settingsDigest } from "../desired/mod.ts";
import { holdsWorkloads, selectRolloutHooks } from "../diff/mod.ts";
import { formatNamespaceFlag } from "../../api/state/mod.ts";

/** Whether the last apply has scaled the workloads to zero, whatever `spec.desiredState` says now. */
export function wasStopped({ release, status, wallTime }: Uses<"release" | "status" | "wallTime">): boolean {
  const stopped: Release = { ...release, spec: { ...release.spec, desiredState: "Suspended" } };
  // Compute the digests that an apply with `desiredState: Suspended` would have recorded. One match is enough, because
  // the user may have changed a setting or an override while resuming, which changes one of the two digests.
  return status.appliedSettings === settingsDigest(stopped) ||
    status.appliedOverrides === overridesDigest(stopped, wallTime);
}

export function checkResumed(
  { release, status, wallTime }: Uses<"release" | "status" | "wallTime">,
  { plan, rendered, objects, cluster }: PendingRollout,
): Blocked | undefined {
  if (plan.rollout !== "Start" || rendered.isFallback || rendered.digest === undefined) return undefined;
  if (
    installState(status, cluster.change === "Replaced") !== "Installed" ||
    activeRender(status) !== appliedRender(status)
  ) return undefined;
  const isStopped = wasStopped({ release, status, wallTime });
  const last = status.history?.at(-1);
  // Without a record of the request, the history names only a change of the spec.
  const isResume = last?.trigger === "Resume" ||
    (last?.trigger === "SpecChange" && status.lifecycle?.action === "Resume" && isActionRunning(status));
  // A resume that fails or times out lets the upgrade start, because that may be the fix.
  if (!isStopped && !(isResume && last?.result === "Progressing")) return undefined;
  const target = { renderRef: rendered.renderRef, isPinned: false };
  const hook = selectRolloutHooks({ ...release, status }, undefined, objects, target, wallTime).hooks.find(
    holdsWorkloads,
  );
  if (!hook) return undefined;
  const message =
    `The rollout of ${rendered.revision} waits until the workloads run again after the suspension, because its ${hook.phase} hooks may need them`;
  return release.spec.desiredState === "Suspended"
    ? new Blocked(
      "WaitingForResume",
      `${message}: run "convoy resume ${release.metadata.name}${formatNamespaceFlag(release)}"`,
    )
    : new Blocked("WaitingForResume", message, FAST_POLL_MS);
}

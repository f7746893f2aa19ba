/** Derives `RolloutSucceeded`. It is only an output: the controller reads a rollout's result from the history. @module */
import { activeRender, describeRollback } from "../../../shared/api/mod.ts";
import { nameRender, needsSync } from "../../../shared/api/state/mod.ts";
import { isRolloutSucceeded } from "../../../shared/release/common/mod.ts";
import type { RolloutVerdict } from "../rollout/evaluate.ts";
import type { StatusBuilder } from "./builder.ts";

/**
 * Sets `RolloutSucceeded`. Call it after `Applied` and the history are updated, because it reads both. The condition
 * keeps its value if the rollout was not evaluated.
 *
 * A rollout's success is final once its Pods have stayed up, whatever its objects' health does later. It lasts until the
 * next rollout or a change of mutations.
 *
 * @param isFallback whether the verdict is about an earlier Render, because the desired one is blocked
 */
export function deriveRolloutSucceeded(
  builder: StatusBuilder,
  verdict: RolloutVerdict | undefined,
  isFallback: boolean,
): void {
  const { release, status } = builder;
  const stored = builder.condition("RolloutSucceeded");
  const applied = builder.condition("Applied")!;
  const active = activeRender(status);
  const revision = active && nameRender(builder, active);
  const rollback = describeRollback(status);
  const setUnknown = (reason: string, message: string) => builder.set("RolloutSucceeded", "Unknown", reason, message);
  const wasHeld = stored?.reason === "ObserveOnly" || stored?.reason === "WaitingForSync";
  // Keep reporting WaitingForSync while Applied reports a pause, an outage or a wait for another Release, because the
  // new Render is still not deployed.
  const waitsForSync = applied.reason === "WaitingForSync" ||
    (stored?.reason === "WaitingForSync" && applied.status === "Unknown" && needsSync(release));

  if (release.spec.observeOnly) setUnknown("ObserveOnly", "No rollout has started: spec.observeOnly is true");
  else if (status.observedSince || (wasHeld && applied.reason === "Retired")) {
    setUnknown("Progressing", `No rollout has started: ${applied.message}`);
  } else if (rollback) builder.set("RolloutSucceeded", "False", rollback.reason, rollback.message);
  else if (waitsForSync && isRolloutSucceeded(status)) {
    // Report Unknown, because `kubectl wait` would mistake True for the result of the newest revision.
    setUnknown("WaitingForSync", `New manifests have not been synced. The rollout of ${revision} succeeded`);
  } else if (verdict?.status === "True" && isFallback) {
    // The success is that of the fallback, so it is reported for an earlier generation. `kubectl wait` ignores such a
    // condition, and therefore does not take the blocked spec for rolled out.
    const message = `${verdict.message} at ${revision}; the newer desired state is not rolled out`;
    const generation = stored?.status === "True" ? stored.observedGeneration : (release.metadata.generation ?? 1) - 1;
    builder.set("RolloutSucceeded", "True", verdict.reason, message, generation);
  } else if (verdict) builder.set("RolloutSucceeded", verdict.status, verdict.reason, verdict.message);
}

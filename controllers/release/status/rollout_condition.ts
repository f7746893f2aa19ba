/** Keeps `RolloutSucceeded` from claiming success while a Release only observes, or waits for a sync. @module */
import { activeRender } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { hasSucceeded } from "../common/queries.ts";
import type { StatusBuilder } from "./builder.ts";

/** Starts an observation, and restores the result that {@link maskRolloutResult} hid from users. */
export function recordHold(builder: StatusBuilder): void {
  const { release, status, now } = builder;
  if (release.spec.observeOnly) status.observedSince ??= rfc3339(now);
  if (builder.condition("RolloutSucceeded")?.reason === "WaitingForSync") {
    builder.set("RolloutSucceeded", "True", "Succeeded", `Rolled out ${activeRender(status)?.revision}`);
  }
}

/** Sets the condition to Unknown, because `kubectl wait` would take True for the result of the newest revision. */
export function maskRolloutResult(builder: StatusBuilder): void {
  const { release, status } = builder, applied = builder.condition("Applied");
  // A pause, an outage or the wait for another Release does not deploy the Render either.
  const isStillHeld = findCondition(release.status?.conditions, "RolloutSucceeded")?.reason === "WaitingForSync" &&
    applied?.status === "Unknown" && applied.reason !== "Retired" && release.spec.syncPolicy === "Manual";
  // A retirement ends the observation without starting a rollout.
  if (status.observedSince || builder.condition("RolloutSucceeded")?.reason === "ObserveOnly") {
    const [reason, cause] = release.spec.observeOnly
      ? ["ObserveOnly", "spec.observeOnly is true"]
      : ["Progressing", applied?.message];
    builder.set("RolloutSucceeded", "Unknown", reason, `No rollout has started: ${cause}`);
  } else if (
    (applied?.reason === "WaitingForSync" || isStillHeld) && hasSucceeded(status) && !status.remediation?.rollback
  ) {
    const message = `A new Render has not been synced. The rollout of ${activeRender(status)?.revision} succeeded`;
    builder.set("RolloutSucceeded", "Unknown", "WaitingForSync", message);
  }
}

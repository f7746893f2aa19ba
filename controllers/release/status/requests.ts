/** Records the requests in a Release's spec and annotations in its status, before anything acts on them. @module */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import { activePin, describeUndone, listExpired, needsSync } from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { overlayIgnoredGeneration } from "../../../shared/render/pipeline/mod.ts";
import { resolveRetention } from "../../../shared/status/release/mod.ts";
import { StatusBuilder, type StatusInputs } from "./builder.ts";
import { recordAttemptRequest } from "./remediation.ts";
import { migrateRollback, migrateStatus } from "./upgrade.ts";
import { dropUnknownVersions } from "./versions.ts";

/** Returns the stored status with the current requests, and without those that were removed or have expired. */
export function recordRequests(inputs: StatusInputs): ReleaseStatus {
  const builder = new StatusBuilder(inputs, inputs.release.status ?? {});
  const { release: { metadata, spec }, status, wallTime } = builder;
  migrateStatus(builder);
  migrateRollback(builder);
  if (metadata.generation !== undefined) status.observedGeneration = metadata.generation;
  status.overlayIgnoredGeneration = overlayIgnoredGeneration(inputs.release);
  status.expired = listExpired(builder.release, [spec.pin, ...spec.mutations ?? []], wallTime);
  if (metadata.deletionTimestamp) return status;
  if (spec.observeOnly) status.observedSince ??= rfc3339(wallTime);
  dropUnknownVersions(builder);
  if (!needsSync({ metadata, spec, status })) delete status.approval;
  status.resolvedRetentionPolicy = resolveRetention(spec);
  const pin = activePin(builder.release, wallTime);
  if (pin) {
    const { at, rollback: _, ...rest } = pin;
    status.pin = { ...rest, ...(at === undefined ? {} : { since: at }) };
  } else delete status.pin;
  recordActionRequest(builder);
  recordRollbackEnd(builder);
  recordAttemptRequest(builder);
  return status;
}

function recordActionRequest(builder: StatusBuilder): void {
  const { release: { spec }, status, now } = builder;
  if (!spec.lifecycle) {
    delete status.lifecycle;
    builder.remove("LifecycleSucceeded");
    return;
  }
  const { action, id, by, at } = spec.lifecycle;
  if (status.lifecycle?.id === id && status.lifecycle.action === action) return;
  status.lifecycle = {
    action,
    id,
    ...(by === undefined ? {} : { by }),
    ...(at === undefined ? {} : { requestedAt: at }),
    startedAt: rfc3339(now),
  };
  builder.set("LifecycleSucceeded", "Unknown", "Progressing", `${action} has started`);
}

/**
 * Keeps the result of a rollback from describing the Release after its pin has ended. The status stays, because a client
 * may still be waiting for it. A failure keeps its cause until a later rollout has succeeded.
 */
function recordRollbackEnd(builder: StatusBuilder): void {
  const { release, status } = builder;
  const { action, finishedAt } = status.lifecycle ?? {};
  const result = builder.condition("LifecycleSucceeded");
  if (action !== "Rollback" || !finishedAt || !result || !describeUndone(release, status)) return;
  const last = status.history?.at(-1);
  const isSuperseded = last?.result === "Succeeded" && Date.parse(last.startedAt) >= Date.parse(finishedAt);
  if (result.status !== "True" && !(result.status === "False" && isSuperseded)) return;
  const outcome = result.status === "True" ? "succeeded" : "failed";
  const message =
    `An earlier rollback ${outcome} at ${finishedAt}. It no longer applies, because the Release is no longer pinned to that revision`;
  builder.set("LifecycleSucceeded", result.status, result.reason, message, result.observedGeneration);
}

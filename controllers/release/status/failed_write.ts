/**
 * Sets the condition `Delayed` when Convoy's API server keeps rejecting a write of the Release controller. The
 * condition is removed only at the end of a complete reconcile. Removing it while the status is computed would be too
 * early, because the rejected write can come after that.
 * @module
 */
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import { findCondition, setCondition } from "../../../shared/kube/controller/mod.ts";
import { StatusWriter } from "../common/status_writer.ts";
import type { ReconcileContext, ReconcilerDeps } from "../context.ts";

export function hasFailedWrite(status: ReleaseStatus | undefined): boolean {
  return findCondition(status?.conditions, "Delayed")?.reason === "WriteFailed";
}

/**
 * Adds the condition `Delayed` to the stored status. It changes no other field, because the newly computed status may
 * be the write that Convoy's API server rejects.
 */
export async function reportFailedWrite(deps: ReconcilerDeps, cached: Release, message: string): Promise<void> {
  const release = deps.writer.writeCache.newest(cached);
  const { status, metadata: { generation: observedGeneration } } = release;
  const delayed = { type: "Delayed", status: "True" as const, reason: "WriteFailed", message, observedGeneration };
  const conditions = setCondition(status?.conditions, delayed, deps.clock.now());
  await new StatusWriter(deps, release).write({ ...status, conditions });
}

export async function clearFailedWrite({ statusWriter }: ReconcileContext): Promise<void> {
  const { status } = statusWriter.written;
  if (!hasFailedWrite(status)) return;
  await statusWriter.write({ ...status, conditions: status!.conditions!.filter(({ type }) => type !== "Delayed") });
}

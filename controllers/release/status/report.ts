/** Writes the computed status, and emits events for its changes. @module */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { selectControllerDelay, type WriteThrottle } from "../../../shared/status/release/mod.ts";
import type { Uses } from "../context.ts";
import { emitStatusEvents } from "./events.ts";

/**
 * Writes the status and emits its events. A change that only reports progress may be delayed instead, to save writes.
 * In that case, returns the ms until the write is due.
 */
export async function report(
  ctx: Uses<"release" | "statusWriter" | "clock" | "startedAt" | "events" | "metrics" | "commits">,
  throttle: WriteThrottle,
  status: ReleaseStatus,
): Promise<number | undefined> {
  const { release, statusWriter, clock, startedAt } = ctx;
  if (ctx.commits.canWait(statusWriter.written, status)) return void throttle.forget(keyOf(release));
  const delay = throttle.delay(
    keyOf(release),
    selectControllerDelay(statusWriter.written.status ?? {}, status),
    startedAt,
  );
  // The delay counts from the start of the reconcile, which may have taken long.
  const remaining = delay > 0 ? startedAt + delay - clock.monotonic() : 0;
  if (remaining > 0) return Math.ceil(remaining);
  throttle.forget(keyOf(release));
  await statusWriter.write(status);
  emitStatusEvents(ctx, release, status);
  return undefined;
}

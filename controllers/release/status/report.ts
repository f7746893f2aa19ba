/** Writes the computed status, and emits events for its changes. @module */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import type { Uses } from "../context.ts";
import { emitStatusEvents } from "./events.ts";
import type { StatusThrottle } from "./throttle.ts";

/** Returns the ms until the write is due, if it only reports progress and is delayed. */
export async function report(
  ctx: Uses<"release" | "statusWriter" | "clock" | "wallTime" | "events" | "metrics">,
  throttle: StatusThrottle,
  status: ReleaseStatus,
): Promise<number | undefined> {
  const { release, statusWriter, clock, wallTime } = ctx;
  const delay = throttle.writeDelay(keyOf(release), statusWriter.written, status, wallTime);
  // The delay counts from the start of the reconcile, which may have taken long.
  const remaining = delay > 0 ? wallTime + delay - clock.now() : 0;
  if (remaining > 0) return remaining;
  throttle.forget(keyOf(release));
  await statusWriter.write(status);
  emitStatusEvents(ctx, release, status);
  return undefined;
}

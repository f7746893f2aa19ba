/** Logs the cause of authentication failures for the operator. Clients receive only a 401. @module */
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";

/** Minimum time between log lines, so that clients with invalid credentials cannot flood the log. */
const LOG_INTERVAL_MS = 1_000;

/** Creates a rate-limited logger. Each line includes the number of failures suppressed since the previous line. */
export function createAuthFailureLog(logger: Logger, clock: Clock): (cause: string) => void {
  let last = -Infinity;
  let suppressed = 0;
  return (cause) => {
    const now = clock.monotonic();
    if (now - last < LOG_INTERVAL_MS) {
      suppressed++;
      return;
    }
    logger.info("Authentication failed", { why: cause, ...(suppressed ? { leftOut: suppressed } : {}) });
    last = now;
    suppressed = 0;
  };
}

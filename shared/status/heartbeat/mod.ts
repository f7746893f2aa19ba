/**
 * Determines whether the results in a Release's status are current. Three loops write them: the drift loop (`InSync`),
 * the health loop (`Healthy`) and the Release controller. A loop that has stopped leaves its last results in the
 * status. So each loop renews a Lease with a `HeartbeatSender`, and readers of the results watch that Lease with a
 * `HeartbeatMonitor`. See docs/reference/stale-results.md.
 *
 * @example Without a heartbeat, the results of a loop are stale.
 * ```ts
 * import assert from "node:assert/strict";
 * import { createMetrics, silentLogger, systemClock } from "../../base/runtime/mod.ts";
 * import { HeartbeatMonitor } from "./mod.ts";
 *
 * const monitor = new HeartbeatMonitor({
 *   readLease: async () => undefined,
 *   listLeases: async () => [],
 *   clock: systemClock,
 *   logger: silentLogger,
 *   metrics: createMetrics({ process: false }),
 * });
 * const stop = new AbortController();
 * const running = monitor.run(stop.signal);
 * await new Promise<void>((resolve) => monitor.onChange(resolve));
 *
 * assert.match(monitor.describeStale("health")!, /the health loop has no recent heartbeat/);
 * stop.abort();
 * await running;
 * ```
 *
 * @module
 */
export {
  heartbeatLeaseName,
  type HeartbeatName,
  HEARTBEATS,
  listCoveredBuckets,
  LOOP_CONDITIONS,
  type LoopName,
  LOOPS,
  SHARD_LABEL,
} from "./lease.ts";
export { HeartbeatMonitor, type HeartbeatView } from "./monitor.ts";
export { HeartbeatSender } from "./sender.ts";

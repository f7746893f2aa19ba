/** Process utilities for time, backoff, logging, metrics, health endpoints and signal handling. @module */
export * from "./clock.ts";
export * from "./logger.ts";
export * from "./metrics.ts";
export { Backoff, backoffDelay, type BackoffOptions } from "./backoff.ts";
export { forEachLimit, inParallel } from "./concurrency.ts";
export { escapeControls } from "../format/mod.ts";
export { PausableTimer, pauseTimers } from "./pausable_timer.ts";
export { redactText } from "./redact.ts";
export { runAsTenant, Semaphore } from "./semaphore.ts";
export { parseListenAddress, serveHealth } from "./serve_health.ts";
export { stopOnSignals } from "./stop_signals.ts";
export { limitEntries } from "./limit_entries.ts";
export { trimSurrounding, trimTrailing } from "./trim.ts";
export { guardHttp2Sessions } from "./http2_guard.ts";
export { getScriptUrl, IS_BUNDLED, listAssets, readAsset } from "./assets.ts";
export { type CpuTime, cpuTimeBetween, readCpuTime } from "./cpu_time.ts";

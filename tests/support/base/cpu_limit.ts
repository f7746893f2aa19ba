/** Detects runaway computation independently of the machine's load. @module */
import assert from "node:assert/strict";
import { cpuTimeBetween, readCpuTime } from "../../../shared/base/runtime/mod.ts";

const LIMIT_MS = 60_000;

/** Returns a function that fails if this thread has computed for a minute since this call. */
export function startCpuLimit(): () => void {
  const start = readCpuTime();
  return () => {
    const usedMs = cpuTimeBetween(start, readCpuTime());
    assert.ok(usedMs < LIMIT_MS, `The work took ${usedMs} ms of CPU time, and the limit is ${LIMIT_MS} ms`);
  };
}

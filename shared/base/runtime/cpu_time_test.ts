import assert from "node:assert/strict";
import { cpuTimeBetween } from "./cpu_time.ts";

Deno.test("a thread's CPU time excludes other threads, and stays bounded if a reading fails", () => {
  const between = (start: number, end: number): number =>
    cpuTimeBetween({ thread: start, process: 9_000 }, { thread: end, process: 9_300 });
  assert.deepEqual([between(5_000, 5_100), between(0, 5_100), between(5_000, 0), between(0, 0)], [100, 300, 300, 300]);
});

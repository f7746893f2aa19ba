import assert from "node:assert/strict";
import process from "node:process";
import { CostBudget } from "./budget.ts";

/** Spends a whole budget. It is synchronous, so no other test sees the clocks that these tests replace. */
function spend(): void {
  const budget = new CostBudget(1_000_000);
  while (true) budget.charge(1_000);
}

Deno.test("time in which an evaluation waits for a busy machine does not count", () => {
  const { now } = performance;
  let ms = 0;
  performance.now = () => ms += 60_000;
  try {
    assert.throws(spend, /cost limit of 1,000,000/);
  } finally {
    performance.now = now;
  }
});

Deno.test("an evaluation that is slower than its cost suggests is stopped", () => {
  const { cpuUsage, threadCpuUsage } = process;
  let user = 0;
  process.cpuUsage = process.threadCpuUsage = () => ({ user: user += 100_000, system: 0 });
  try {
    assert.throws(spend, /time limit of 2s/);
  } finally {
    Object.assign(process, { cpuUsage, threadCpuUsage });
  }
});

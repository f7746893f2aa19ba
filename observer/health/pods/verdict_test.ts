import assert from "node:assert/strict";
import { type Exit, type PodSample, samplePod } from "../../live/mod.ts";
import type { Reading } from "./pod_history.ts";
import { judgePods, type Trial } from "./verdict.ts";

const READING = {
  readyAt: undefined,
  wasHealthy: false,
  timeoutMs: 300_000,
  restReadyAt: -Infinity,
  ignoredUntil: -Infinity,
};

/** Returns the verdicts without repetitions, up to the first failure. */
function listVerdicts(trial: Trial, readings: (Pick<Reading, "pods" | "now"> & Partial<Reading>)[]): string {
  const results: string[] = [];
  for (const reading of readings) {
    const { verdict } = trial = judgePods(trial, { ...READING, ...reading });
    if (results.at(-1) !== verdict.result) results.push(verdict.result);
    if (verdict.result === "Failed") break;
  }
  return results.join(" ");
}

// A kubelet wrote these statuses for the worker of tests/external/e2e/rough_starts.ts.
for (const [name, expected] of [["bad_setting", "NotYet Failed"], ["late_database", "NotYet Passed"]]) {
  Deno.test(`the recording ${name} gives ${expected}`, async () => {
    const text = await Deno.readTextFile(new URL(`testdata/${name}.jsonl`, import.meta.url));
    let restReadyAt = -Infinity;
    const readings = text.trim().split("\n").map((line) => {
      const { time, isDatabaseReady, status } = JSON.parse(line);
      restReadyAt = isDatabaseReady ? Math.min(restReadyAt, time) : Infinity;
      return { now: time, restReadyAt, pods: [samplePod({ status })] };
    });
    readings.push({ ...readings.at(-1)!, now: readings.at(-1)!.now + 30_000 });
    assert.equal(listVerdicts({ pods: [], period: {} }, readings), expected);
  });
}

/** A Pod that starts at second 1, and restarts at once after exits at these seconds. */
function sampleAt(second: number, exits: readonly number[], cause: Exit["cause"]): PodSample {
  const times = [1, ...exits.filter((time) => time <= second)].map((time) => time * 1000);
  const lastExit = times.length > 1
    ? { message: "exit", startedAt: times.at(-2)!, finishedAt: times.at(-1)!, cause }
    : undefined;
  return { ...samplePod({}), state: "Ready", readyAt: times.at(-1)!, exits: times.length - 1, lastExit };
}

/** An unchanged workload is judged from second 1000 on. */
const TIMELINES = [
  ["changed", "Error", [3, 6], "NotYet Passed"],
  ["changed", "Error", [9, 17, 25], "NotYet Failed"],
  ["changed", "OutOfMemory", [9], "NotYet Failed"],
  ["changed", "Error", [900], "NotYet Passed Failed"],
  ["changed", "Completed", [60, 120, 180], "NotYet Passed NotYet Failed"],
  ["changed", "Completed", [60], "NotYet Passed NotYet Passed"],
  ["changed", "Completed", [20, 60, 80, 120], "NotYet Passed NotYet Failed"],
  ["changed", "Completed", [610, 1220], "NotYet Passed"],
  ["changed, self-ending", "Completed", [60, 120, 180], "NotYet Passed"],
  ["changed, self-ending", "Stopped", [60, 120, 180], "NotYet Passed"],
  ["changed, self-ending", "Error", [60], "NotYet Passed Failed"],
  ["unchanged", "Completed", [1010, 1070, 1130], "Passed"],
  ["changed", "Stopped", [60], "NotYet Passed Failed"],
  ["changed", "Stopped", [900], "NotYet Passed"],
  ["unchanged", "OutOfMemory", [660, 1320, 1980], "Passed NotYet Passed NotYet Passed"],
  ["unchanged", "Error", [1010, 1070, 1130], "Passed NotYet Passed NotYet Passed Failed"],
  ["unchanged", "Completed", [1010, 1012, 1014, 1016], "Passed NotYet Failed"],
  ["unchanged", "Error", [890, 950, 1010, 1070, 1130], "Passed"],
  ["unchanged", "Error", [890, 950, 1010, 1012, 1014, 1016], "Passed NotYet Failed"],
  ["unchanged", "Error", [970, 980, 990, 1010, 1020, 1030, 1040], "Passed"],
] as const;

for (const [workload, cause, exits, expected] of TIMELINES) {
  Deno.test(`${workload} workload, ${cause} at ${exits.join(", ")}: ${expected}`, () => {
    const start = workload === "unchanged" ? 1000 : 1;
    const trial = workload === "unchanged" ? { baseline: { since: start * 1000 } } : { period: {} };
    const oldPodsEnded = workload === "unchanged" ? undefined : workload !== "changed";
    const readings = Array.from(
      { length: 1100 },
      (_, i) => ({ now: i * 1000, oldPodsEnded, pods: [sampleAt(start + i, exits, cause)] }),
    );
    assert.equal(listVerdicts({ pods: [], ...trial }, readings), expected);
  });
}

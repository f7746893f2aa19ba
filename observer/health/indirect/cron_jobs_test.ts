import assert from "node:assert/strict";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { LiveObject } from "../../live/mod.ts";
import type { PodFacts } from "../pods/tracker.ts";
import { followCronJob } from "./cron_jobs.ts";

const CRON_JOB = { metadata: { name: "report", uid: "1" } } as LiveObject;
const FAILED = { conditions: [{ type: "Failed", status: "True" }] };
const SUCCEEDED = { conditions: [{ type: "Complete", status: "True" }] };
const STUCK = { active: 1, ready: 0 };
const RUNNING = { active: 1, ready: 1 };

const time = (minute: number) => rfc3339(minute * 60_000);

/** The statuses of the Jobs, by the minute of their creation. */
type Jobs = Record<number, object>;

/** Returns the verdict after each reading. The version under test arrives in minute 10. */
async function judge(readings: [number, Jobs, object?][], stored?: Partial<PodFacts>): Promise<string> {
  const cached = {};
  const results: string[] = [];
  let known = stored as PodFacts | undefined;
  for (const [minute, jobs, standing] of readings) {
    const now = minute * 60_000;
    const items = Object.entries(jobs).map(([created, status]) => ({
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: { name: `run-${created}`, ownerReferences: [{ uid: "1" }], creationTimestamp: time(Number(created)) },
      status,
    }));
    [known] = await followCronJob(CRON_JOB, known, {
      ...minute === 10 ? { isNewRender: true, cleanStart: time(10) } : { soak: "Over" },
      ...{ isPromoting: true, isUnproven: true, timeoutMs: 300_000, now, targetTime: now, cached, ...standing },
      listJobs: () => Promise.resolve(items),
    } as never);
    results.push(known.fault ? "fault" : known.unknown ? "wait" : known.runs?.problem ? "named" : "ok");
  }
  return results.join(" ");
}

const CASES: [string, [number, Jobs, object?][], string][] = [
  ["cannot start", [[10, {}], [12, { 11: STUCK }], [16, { 11: STUCK }], [17, { 11: STUCK }]], "ok wait wait fault"],
  ["gets no Pod", [[10, {}], [12, { 11: {} }], [17, { 11: {} }]], "ok wait fault"],
  ["is replaced before it starts", [[10, {}], [12, { 11: STUCK }], [17, { 16: STUCK }]], "ok wait fault"],
  [
    "loses its Pod now and then",
    [[10, {}], [31, { 11: STUCK }], [32, { 11: RUNNING }], [40, { 11: STUCK }]],
    "ok wait ok wait",
  ],
  [
    "is retrying",
    [[10, {}], [12, { 11: { ...RUNNING, failed: 1 } }], [17, { 11: { ...RUNNING, failed: 1 } }]],
    "ok wait ok",
  ],
  ["could not start before either", [[10, { 5: STUCK }], [12, { 5: STUCK, 11: STUCK }]], "named named"],
  [
    "was already failing, and keeps only successful Jobs",
    [[10, { 3: SUCCEEDED, 5: FAILED }], [12, { 3: SUCCEEDED, 11: FAILED }]],
    "named named",
  ],
  ["had a run that failed after the change", [[10, { 9: RUNNING }], [12, { 9: FAILED, 11: FAILED }]], "ok named"],
  [
    "failed under a version that did not pass",
    [[10, { 5: FAILED }, { cleanStart: undefined }], [12, { 5: FAILED, 11: FAILED }]],
    "ok fault",
  ],
  [
    "fails before the soak ends",
    [[10, {}], [12, { 11: FAILED }, { soak: "Running" }], [13, {}], [14, {}, { soak: undefined }], [16, {
      15: SUCCEEDED,
    }]],
    "ok wait fault fault named",
  ],
  ["fails in a step without a soak", [[10, {}], [12, { 11: FAILED }, { soak: undefined }]], "ok named"],
];

for (const [name, readings, expected] of CASES) {
  Deno.test(`a CronJob that ${name}: ${expected}`, async () => assert.equal(await judge(readings), expected));
}

Deno.test("without a record of its runs, a CronJob's Jobs show whether it was already failing", async () => {
  for (const stored of [{}, { readyAt: time(10) }, { readyAt: time(10), fault: "Job run-11 has failed" }]) {
    assert.equal(await judge([[12, { 5: FAILED, 11: FAILED }]], stored), "named");
  }
  assert.equal(await judge([[12, { 5: SUCCEEDED, 11: FAILED }]], { readyAt: time(10) }), "fault");
  // The failure is older than a rollback.
  assert.equal(await judge([[10, { 5: FAILED }], [12, { 5: FAILED, 11: FAILED }]], { readyAt: time(7) }), "ok fault");
});

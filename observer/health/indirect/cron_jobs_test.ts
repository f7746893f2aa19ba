import assert from "node:assert/strict";
import type { LiveObject } from "../causes/finder.ts";
import { followCronJob } from "./cron_jobs.ts";

Deno.test("a Job is a fault only after a whole timeout without a running Pod", async () => {
  const cronJob = { metadata: { name: "report", uid: "1" } } as LiveObject;
  const metadata = { name: "run", ownerReferences: [{ uid: "1" }], creationTimestamp: "1970-01-01T00:00:01Z" };
  const cached = {};
  const results = [];
  let known;
  for (const [minute, ready] of [[0, 1], [30, 1], [31, 0], [32, 1], [40, 0], [44, 0], [45, 0]] as const) {
    const now = minute * 60_000;
    const job = { apiVersion: "batch/v1", kind: "Job", metadata, status: { active: 1, ready } };
    const state = { isNew: true, isPromoting: true, timeoutMs: 300_000, now, targetTime: now, cached };
    [known] = await followCronJob(cronJob, known, { ...state, listJobs: () => Promise.resolve([job]) } as never);
    results.push(known.fault ? "fault" : known.unknown ? "wait" : "ok");
  }
  assert.deepEqual(results, ["ok", "ok", "wait", "ok", "wait", "wait", "fault"]);
});

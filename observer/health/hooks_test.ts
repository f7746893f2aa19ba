import assert from "node:assert/strict";
import type { Unstructured } from "../../shared/kube/client/mod.ts";
import { hookRunAnnotations } from "../../shared/render/pipeline/mod.ts";
import { assessHook, hasFinished, hookEntry, runningHooks, type StartedHook } from "./hooks.ts";

const NOW = Date.UTC(2026, 0, 1, 0, 5);
const RUN = "2026-01-01T00:00:00Z";
const EARLIER = "2025-12-31T00:00:00Z";
const hook = (overrides: Partial<StartedHook> = {}): StartedHook => ({
  name: "migrate",
  phase: "PreApply",
  group: "batch",
  kind: "Job",
  namespace: "t1",
  renderRef: "R1",
  run: RUN,
  startedAt: "2026-01-01T00:00:10Z",
  ...overrides,
});
const job = (status: object, run = RUN): Unstructured => ({
  apiVersion: "batch/v1",
  kind: "Job",
  metadata: { name: "migrate", namespace: "t1", annotations: hookRunAnnotations({ phase: "PreApply", run }) },
  status,
} as unknown as Unstructured);
const assessObject = (object: Unstructured, h = hook()) => assessHook(h, { kind: "object", object }, NOW);
const finishedStatus = (type: string, lastTransitionTime = "2026-01-01T00:02:00Z") => ({
  startTime: "2026-01-01T00:00:00Z",
  conditions: [{ type, status: "True", reason: "Why", lastTransitionTime }],
});
const record = { name: "migrate", phase: "PreApply", assessedRun: RUN };

Deno.test("assessHook reports the state and message of a running, succeeded or failed Job", () => {
  assert.deepEqual(assessObject(job({ startTime: "x", active: 1 })), {
    ...record,
    state: "Running",
    message: "0 succeeded, 1 active, 0 failed",
  });
  assert.deepEqual(assessObject(job(finishedStatus("Complete"))), {
    ...record,
    state: "Succeeded",
    finishedAt: "2026-01-01T00:02:00Z",
    message: "completed, 0 succeeded",
  });
  assert.equal(assessObject(job(finishedStatus("Failed")))!.state, "Failed");
  assert.match(assessObject(job(finishedStatus("Failed")))!.message!, /Why/);
});

Deno.test("assessHook clamps the finish time between the start time and the current time", () => {
  const end = (at: string) => assessObject(job(finishedStatus("Complete", at)))!.finishedAt;
  assert.equal(end("2025-01-01T00:00:00Z"), "2026-01-01T00:00:10Z");
  assert.equal(end("2027-01-01T00:00:00Z"), "2026-01-01T00:05:00Z");
});

Deno.test("assessHook considers a Pod finished only in a terminal phase", () => {
  const pod = (status: object, restartPolicy = "OnFailure") => {
    const object = { ...job(status), apiVersion: "v1", kind: "Pod", spec: { restartPolicy } };
    return assessObject(object as unknown as Unstructured, hook({ group: "", kind: "Pod" }))!;
  };
  const waiting = (reason: string) => ({
    phase: "Pending",
    containerStatuses: [{ name: "c", state: { waiting: { reason } } }],
  });
  assert.deepEqual(pod(waiting("ErrImagePull")), { ...record, state: "Running", message: "container c: ErrImagePull" });
  assert.equal(pod({ ...waiting("CrashLoopBackOff"), phase: "Running" }).state, "Running");
  const ready = pod({ phase: "Running", conditions: [{ type: "Ready", status: "True" }] }, "Always");
  assert.deepEqual([ready.state, ready.finishedAt], ["Running", undefined]);
  assert.match(ready.message!, /restartPolicy/);
  assert.deepEqual(["Succeeded", "Failed"].map((phase) => pod({ phase }).state), ["Succeeded", "Failed"]);
});

Deno.test("assessHook ignores an object from a different run", () => {
  assert.equal(assessObject(job(finishedStatus("Complete"), EARLIER)), undefined);
  assert.equal(assessObject(job(finishedStatus("Complete")), hook({ phase: "PostApply" })), undefined);
});

Deno.test("assessHook fails a Job that was deleted before it finished and waits for an unsynced watch", () => {
  assert.deepEqual(assessHook(hook(), { kind: "absent" }, NOW), {
    ...record,
    state: "Failed",
    finishedAt: "2026-01-01T00:05:00Z",
    message: "was deleted before it finished",
  });
  assert.equal(assessHook(hook(), { kind: "pending" }, NOW), undefined);
  assert.equal(assessHook(hook(), { kind: "unwatchable", message: "forbidden" }, NOW)!.state, "Unknown");
});

Deno.test("assessHook reports kinds other than Job and Pod as succeeded once they are applied", () => {
  const found = assessHook(hook({ group: "", kind: "ConfigMap" }), { kind: "pending" }, NOW)!;
  assert.deepEqual([found.state, found.finishedAt], ["Succeeded", "2026-01-01T00:00:10Z"]);
});

Deno.test("runningHooks returns started hooks without a result for their current run", () => {
  const { startedAt: _, ...planned } = hook({ name: "planned" });
  const result = { state: "Succeeded" as const, finishedAt: "2026-01-01T00:01:00Z" };
  const hooks = [
    planned,
    hook({ name: "runs" }),
    hook({ name: "done", ...result, assessedRun: RUN }),
    hook({ name: "again", ...result, assessedRun: EARLIER }),
  ];
  const found = runningHooks({ apiVersion: "", kind: "", metadata: { name: "x" }, hooks } as never);
  assert.deepEqual(found.map((h) => h.name), ["runs", "again"]);
});

Deno.test("hookEntry extracts the object name from a qualified hook name", () => {
  const { group, kind, namespace, name } = hookEntry(hook({ name: "Job.batch/t1/migrate" }));
  assert.deepEqual([group, kind, namespace, name], ["batch", "Job", "t1", "migrate"]);
});

Deno.test("hasFinished uses the conditions of a Job and the phase of a Pod", () => {
  assert.deepEqual(
    [{}, { active: 1 }, finishedStatus("FailureTarget"), { phase: "Running" }].map((s) => hasFinished(job(s))),
    [
      false,
      false,
      false,
      false,
    ],
  );
  assert.ok(
    [finishedStatus("Complete"), finishedStatus("Failed"), { phase: "Succeeded" }].every((s) => hasFinished(job(s))),
  );
});

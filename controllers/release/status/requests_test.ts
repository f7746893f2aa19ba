import assert from "node:assert/strict";
import type { Release, ReleaseStatus } from "../../../shared/api/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { recordRequests } from "./requests.ts";

function record(spec: object, status: object = {}): ReleaseStatus {
  const release = {
    metadata: { name: "a", generation: 1 },
    spec: { render: {}, ...spec },
    status,
  } as unknown as Release;
  const now = Date.UTC(2026, 0, 1);
  return recordRequests({ release, now, wallTime: now, syncRequest: undefined, statusWriter: { written: release } });
}

const lifecycleCondition = (status: ReleaseStatus) => findCondition(status.conditions, "LifecycleSucceeded");

Deno.test("recordRequests() records a pin, and clears it when it is removed from the spec", () => {
  const pinned = record({ pin: { renderRef: "r1", reason: "hold", by: "ann", at: "2026-01-01T00:00:00Z" } });
  assert.deepEqual(pinned.pin, { renderRef: "r1", reason: "hold", by: "ann", since: "2026-01-01T00:00:00Z" });
  assert.equal("pin" in record({}, pinned), false);
  assert.ok(pinned.pin, "the stored status is not modified");
});

Deno.test("recordRequests() records a lifecycle action once, and keeps its result", () => {
  const spec = { lifecycle: { action: "Restart", id: "7", by: "ann", at: "2026-01-01T00:00:00Z" } };
  const started = record(spec);
  assert.deepEqual(started.lifecycle, {
    action: "Restart",
    id: "7",
    by: "ann",
    requestedAt: "2026-01-01T00:00:00Z",
    startedAt: "2026-01-01T00:00:00Z",
  });
  const condition = lifecycleCondition(started);
  assert.deepEqual([condition?.status, condition?.reason], ["Unknown", "Progressing"]);
  const finished = { ...started, conditions: [{ ...condition, status: "True", reason: "Succeeded" }] };
  assert.equal(lifecycleCondition(record(spec, finished))?.status, "True");
  const without = record({}, finished);
  assert.equal(lifecycleCondition(without), undefined);
  assert.equal("lifecycle" in without, false);
});

Deno.test("recordRequests() resolves the retention policy", () => {
  const status = record({ retentionPolicy: { count: 3, maxAge: "24h" } });
  assert.deepEqual(status.resolvedRetentionPolicy, { count: 3, maxAge: "24h" });
});

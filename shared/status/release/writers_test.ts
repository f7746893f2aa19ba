import assert from "node:assert/strict";
import type { Release, ReleaseStatus } from "../../api/mod.ts";
import { failure, type KubeClient, type KubeObject } from "../../kube/client/mod.ts";
import { createMetrics } from "../../base/runtime/mod.ts";
import {
  createWriterDeps,
  ownedStatusApplyConfig,
  statusChanged,
  writeHealth,
  writeInSync,
  writeReleaseStatus,
} from "./mod.ts";

const NOW = Date.UTC(2026, 0, 1, 12);
const EARLIER = "2025-12-31T00:00:00Z";

function release(status?: ReleaseStatus): Release {
  return {
    apiVersion: "convoy.kumodo.io/v1alpha1",
    kind: "Release",
    metadata: { name: "web", namespace: "t1", uid: "u1", resourceVersion: "7", generation: 3 },
    spec: { cluster: { name: "c" }, source: { git: { repository: "r", path: "." } } } as Release["spec"],
    ...(status ? { status } : {}),
  };
}

const condition = (type: string, status: "True" | "False" | "Unknown" = "True", generation = 3) => ({
  type,
  status,
  reason: "Because",
  message: "so",
  observedGeneration: generation,
  lastTransitionTime: EARLIER,
});

interface Sent {
  body: KubeObject & { status?: ReleaseStatus };
  options: Record<string, unknown>;
}

/** Creates a fake client that records apply patches. `onApply` can throw to simulate an API error. */
function createRecorder(onApply: () => void = () => {}) {
  const sent: Sent[] = [];
  const client = {
    async apply(_r: unknown, body: Sent["body"], options: Record<string, unknown>) {
      sent.push({ body, options });
      onApply();
      return { ...body, metadata: { ...body.metadata, resourceVersion: String(100 + sent.length) } };
    },
    async get() {
      return release();
    },
  } as unknown as KubeClient;
  return { sent, deps: createWriterDeps({ client, metrics: createMetrics() }) };
}

const full: ReleaseStatus = {
  conditions: ["Applied", "InSync", "Healthy", "RolloutSucceeded", "LifecycleSucceeded"].map((t) => condition(t)),
  observedGeneration: 3,
  reconciledAt: EARLIER,
  source: { revision: "main@1", digest: "sha256:1" },
  renderRef: "r1",
  waves: [{ wave: 0, objects: 1, applied: 1, healthy: 1 }],
  renders: [{ renderRef: "r1", revision: "main@1", time: EARLIER, size: 1, objects: 1 }],
  pin: { renderRef: "r1", reason: "hold" },
  lifecycle: { action: "Restart", id: "1" },
  resolvedRetentionPolicy: { count: 3 },
  healthSummary: { healthy: 1, progressing: 0, degraded: 0, suspended: 0, missing: 0, unknown: 0 },
};

Deno.test("ownedStatusApplyConfig() sends only the controller's fields", () => {
  const { status } = ownedStatusApplyConfig(release(full), full);
  assert.deepEqual(status.conditions?.map((c) => c.type), ["Applied", "RolloutSucceeded", "LifecycleSucceeded"]);
  assert.deepEqual(Object.keys(status).sort(), [
    "conditions",
    "lifecycle",
    "observedGeneration",
    "pin",
    "reconciledAt",
    "renderRef",
    "renders",
    "resolvedRetentionPolicy",
    "source",
    "waves",
  ]);
});

Deno.test("ownedStatusApplyConfig() omits pin, lifecycle and LifecycleSucceeded when they are unset", () => {
  const { status } = ownedStatusApplyConfig(release(), { conditions: [condition("Applied")] });
  assert.deepEqual(Object.keys(status).sort(), ["conditions", "resolvedRetentionPolicy"]);
  assert.deepEqual(status.resolvedRetentionPolicy, { count: 10 });
});

Deno.test("ownedStatusApplyConfig() does not send fields that a later version adds to the status", () => {
  const extended = { ...full, somethingNew: 1 } as ReleaseStatus;
  assert.ok(!("somethingNew" in ownedStatusApplyConfig(release(), extended).status));
});

Deno.test("statusChanged() ignores reconciledAt and the fields of other writers", () => {
  const other = {
    ...full,
    reconciledAt: "2026-01-01T00:00:00Z",
    healthSummary: { ...full.healthSummary!, degraded: 9 },
    conditions: full.conditions!.map((c) => c.type === "Healthy" ? condition("Healthy", "False") : c),
  };
  assert.equal(statusChanged(full, other), false);
  const { pin: _, ...unpinned } = full;
  assert.equal(statusChanged(full, unpinned), true);
  assert.equal(statusChanged(undefined, {}), false);
  assert.equal(statusChanged(full, { ...full, source: { revision: "main@2", digest: "sha256:1" } }), true);
});

Deno.test("writeReleaseStatus() sets reconciledAt only when it writes", async () => {
  const { sent, deps } = createRecorder();
  assert.equal(await writeReleaseStatus(deps, release(full), full, NOW), "skipped");
  assert.equal(sent.length, 0);
  assert.equal(await writeReleaseStatus(deps, release(full), { ...full, renderRef: "r2" }, NOW), "written");
  assert.equal(sent[0]!.body.status?.reconciledAt, "2026-01-01T12:00:00Z");
  const expected = { fieldManager: "convoy-release-controller", force: true, subresource: "status" };
  assert.deepEqual(sent[0]!.options, { ...expected, dropManagedFields: true });
  assert.equal(sent[0]!.body.metadata.uid, "u1");
});

Deno.test("writeInSync() skips on equal status, reason, message and generation, and keeps the transition time", async () => {
  const { sent, deps } = createRecorder();
  const result = { status: "True" as const, reason: "Because", message: "so" };
  assert.equal(await writeInSync(deps, release(full), result, NOW), "skipped");
  assert.equal(await writeInSync(deps, release(full), { ...result, message: "other" }, NOW), "written");
  assert.equal(sent[0]!.body.status?.conditions?.[0]?.lastTransitionTime, EARLIER);
  assert.deepEqual(Object.keys(sent[0]!.body.status!), ["conditions"]);
  const { sent: second, deps: fresh } = createRecorder();
  assert.equal(await writeInSync(fresh, release(full), { ...result, status: "False" }, NOW), "written");
  assert.equal(second[0]!.body.status?.conditions?.[0]?.lastTransitionTime, "2026-01-01T12:00:00Z");
  const { deps: third } = createRecorder();
  const nextGeneration = { ...release(full), metadata: { ...release().metadata, generation: 4 } };
  assert.equal(await writeInSync(third, nextGeneration, result, NOW), "written");
});

Deno.test("writeHealth() also compares healthSummary", async () => {
  const { sent, deps } = createRecorder();
  const result = { status: "True" as const, reason: "Because", message: "so" };
  assert.equal(await writeHealth(deps, release(full), result, full.healthSummary!, NOW), "skipped");
  const summary = { ...full.healthSummary!, healthy: 2 };
  assert.equal(await writeHealth(deps, release(full), result, summary, NOW), "written");
  assert.deepEqual(sent[0]!.body.status?.healthSummary, summary);
});

Deno.test("a status write to a deleted Release is skipped", async () => {
  const { deps } = createRecorder(() => {
    throw failure(404, "NotFound", "gone");
  });
  const result = { status: "False" as const, reason: "X", message: "" };
  assert.equal(await writeInSync(deps, release(full), result, NOW), "skipped");
});

Deno.test("a status write to a recreated Release is skipped, but other validation errors are thrown", async () => {
  const { deps } = createRecorder(() => {
    throw failure(422, "Invalid", "uid: field is immutable");
  });
  const result = { status: "False" as const, reason: "X", message: "" };
  const old = { ...release(full), metadata: { ...release().metadata, uid: "u0" } };
  assert.equal(await writeInSync(deps, old, result, NOW), "skipped");
  await assert.rejects(writeInSync(deps, release(full), result, NOW), /immutable/);
});

Deno.test("writeInSync() compares against its own last write while the informer cache is stale", async () => {
  const { sent, deps } = createRecorder();
  const cached = release(full);
  const good = { status: "True" as const, reason: "Because", message: "so" };
  await writeInSync(deps, cached, { ...good, status: "False" }, NOW);
  assert.equal(await writeInSync(deps, cached, good, NOW), "written");
  assert.equal(sent.length, 2);
});

Deno.test("written and skipped status writes are counted", async () => {
  const { deps } = createRecorder();
  await writeReleaseStatus(deps, release(full), full, NOW);
  await writeReleaseStatus(deps, release(full), { ...full, renderRef: "r2" }, NOW);
  const text = await deps.metrics.text();
  assert.match(text, /convoy_status_writes_total\{writer="convoy-release-controller",result="skipped"\} 1/);
  assert.match(text, /convoy_status_writes_total\{writer="convoy-release-controller",result="written"\} 1/);
});

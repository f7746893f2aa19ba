import assert from "node:assert/strict";
import { type Consequence, listPlannedObjects, type PlanDiff, type PlanReport } from "./mod.ts";

const WEB = { group: "apps", kind: "Deployment", namespace: "shop", name: "web" };
const OLD = { group: "", kind: "ConfigMap", namespace: "shop", name: "old" };

function buildReport(diff: PlanDiff, ...clusters: Consequence[][]): PlanReport {
  const releases = clusters.map((consequences, i) => (
    { namespace: "shop", name: `web-c${i}`, cluster: `c${i}`, action: "Update" as const, consequences, diff: 0 }
  ));
  return { examined: releases.length, releases, diffs: [diff], notChecked: [] };
}

Deno.test("listPlannedObjects: an object is listed once for the clusters that treat it alike", () => {
  const objects: PlanDiff["objects"] = [{ ...WEB, change: "Changed" }, { ...OLD, namespace: "", change: "Removed" }];
  const deletion: Consequence = { type: "Delete", object: OLD };
  const report = buildReport({ objects, text: "" }, [deletion], [deletion, { type: "Reject", object: WEB }], [
    { type: "Keep", object: OLD },
    { type: "Reject", message: "a cycle" },
  ]);
  assert.deepEqual(listPlannedObjects(report, false).map((one) => `${one.change} ${one.object?.name}: ${one.scope}`), [
    "Changed web: web on c0, c2",
    "Deleted old: web on c0, c1",
    "Rejected web: web on c1",
    "Kept old: web on c2",
    "Rejected undefined: web on c2",
  ]);
});

Deno.test("listPlannedObjects: omits version labels on request, but prefers a complete text", () => {
  const read = (diff: Partial<PlanDiff>, withLabels: boolean): unknown[] => {
    const report = buildReport({ objects: [{ ...WEB, change: "Changed" }], text: "full", ...diff }, []);
    const { text, truncation } = listPlannedObjects(report, withLabels)[0]!.diff!;
    return [text, truncation !== undefined];
  };
  const cut = { text: "brief", truncated: true };
  assert.deepEqual(read({ brief: { text: "brief" } }, false), ["brief", false]);
  assert.deepEqual(read({ brief: { text: "brief" } }, true), ["full", false]);
  assert.deepEqual(read({ brief: cut }, false), ["full", false]);
  assert.deepEqual(read({ brief: cut, text: "", truncated: true }, true), ["brief", true]);
});

import assert from "node:assert/strict";
import type { Release, ReleaseStatus } from "../../api/mod.ts";
import { isConfirmed, isOverLimit } from "./fleet_limit.ts";

Deno.test("isOverLimit() accepts a count or a percentage of the Release's previous objects", () => {
  const table: [number, number, number | string | undefined, boolean][] = [
    [5, 5, undefined, false],
    [5, 10, 5, false],
    [6, 10, 5, true],
    [1, 10, 0, true],
    [0, 10, 0, false],
    [1, 10, "0%", true],
    // 10% of 25 is 2.5, so two objects may be pruned but three may not.
    [2, 25, "10%", false],
    [3, 25, "10%", true],
    [25, 25, "100%", false],
  ];
  for (const [count, before, max, expected] of table) {
    assert.equal(isOverLimit(count, before, max), expected, `${count} of ${before} with ${max}`);
  }
});

Deno.test("isConfirmed(): applies to one rollout of one Render", () => {
  const row = (renderRef: string, time: string) => ({ renderRef, time, revision: "r", size: 1, objects: 1 });
  const status: ReleaseStatus = {
    renders: [row("sha256-a", "2026-01-01T00:00:00Z"), row("sha256-b", "2026-01-02T00:00:00Z")],
  };
  const release = (value?: string) =>
    ({ metadata: { name: "web", annotations: value ? { "convoy.kumodo.io/prune-confirmed": value } : {} } }) as Release;
  assert.equal(isConfirmed(release("sha256-b 2026-01-02T00:00:00Z"), status), true);
  assert.equal(isConfirmed(release("sha256-a 2026-01-01T00:00:00Z"), status), false);
  assert.equal(isConfirmed(release("sha256-b 2025-12-31T00:00:00Z"), status), false);
  assert.equal(isConfirmed(release(), status), false);
  assert.equal(isConfirmed(release(), {}), false);
});

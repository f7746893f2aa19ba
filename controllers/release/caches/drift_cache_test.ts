import assert from "node:assert/strict";
import type { Release } from "../../../shared/api/mod.ts";
import { entryId, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { nextCorrection } from "../../../shared/status/release/mod.ts";
import { DriftCache } from "./drift_cache.ts";

Deno.test("the status lists the 100 most corrected objects, and the others still back off", () => {
  const release = { spec: { interval: "5m", drift: { mode: "Correct" } } } as Release;
  const cache = new DriftCache();
  const drift = { state: "Drifted", checkedRenderRef: "r" };
  const entries = Array.from(
    { length: 300 },
    (_, i) => ({ kind: "Secret", name: `s${i}`, renderRef: "r", drift }) as ManagedEntry,
  );
  const all = entries.map((entry) => nextCorrection(entryId(entry), undefined, 0));
  all[299]!.count = 5;
  const corrections = cache.limitCorrections(all);
  assert.deepEqual([corrections.length, corrections[0]], [100, all[299]]);
  assert.deepEqual([1_000, 2_000].map((now) => cache.due({ release, status: { corrections }, now }, entries).length), [
    0,
    300,
  ]);
});

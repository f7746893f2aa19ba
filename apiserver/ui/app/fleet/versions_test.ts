import assert from "node:assert/strict";
import type { FleetRelease, Line } from "./model.ts";
import { compareRowVersions } from "./versions.ts";

function listLabels(...clusters: string[]): string[] {
  const releases = clusters.map((images) => ({ chart: "", images }) as FleetRelease);
  const { byRelease } = compareRowVersions({ releases: new Map(releases.map((one, i) => [`${i}`, one])) } as Line);
  return releases.map((one) => byRelease.get(one)!.running);
}

Deno.test("a version with many images is named by what sets it apart", () => {
  assert.deepEqual(listLabels("ads:1,cart:1,pay:1,db:7", "ads:2,cart:2,pay:2,db:7"), ["1 (3 images)", "2 (3 images)"]);
  assert.deepEqual(listLabels("cart:1,pay:1", "ads:1,cart:1,pay:1"), ["without ads", "ads:1"]);
  assert.deepEqual(listLabels("cart:1,pay:1", "cart:2,pay:1"), ["1", "2"]);
  assert.deepEqual(listLabels("cart:1", "ads:1"), ["1", "ads:1"]);
});

import assert from "node:assert/strict";
import { Random } from "../history/random.ts";
import { FEATURES, listMissedPairs, listPairs, planRuns } from "./pairs.ts";
import { parseScript } from "./script.ts";

Deno.test("seven planned runs contain every pair of features, and differ between seeds", () => {
  const plans = [100, 200, 300].map((seed) => planRuns(new Random(seed), 7));
  for (const runs of plans) assert.deepEqual(new Set(runs.flatMap((names) => listPairs(names))), new Set(listPairs()));
  assert.notDeepEqual(plans[0], plans[1]);
});

Deno.test("a pair is missed unless one script has used both features", () => {
  const missed = listMissedPairs(["app a soak; freeze c1; rollback a-c1", "app a set; drop a-c1"].map(parseScript));
  assert.deepEqual(listPairs().filter((pair) => !missed.includes(pair)), ["freeze + soak"]);
});

Deno.test("each script of a feature counts as a use of it", () => {
  for (const [name, { traits = [], scripts = [""] }] of Object.entries(FEATURES)) {
    const other = name === "queue" ? "soak" : "queue";
    for (const text of scripts) {
      const script = parseScript(`app a ${other} ${traits.join(" ")}; ${text} a`);
      assert.ok(!listMissedPairs([script]).includes(listPairs([name, other])[0]!), `${name}: ${text}`);
    }
  }
});

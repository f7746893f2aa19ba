/** A sample of the whole-system test. `deno task test:whole` runs many more seeds. */
import assert from "node:assert/strict";
import { runScript, runSeed } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed, test } from "./testing.ts";

test("random sequences of actions and faults pass all checks", async () => {
  for (const seed of [2, 4, 5]) assertPassed(await runSeed(seed));
});

test("the oracle reads the successes of every reporter", async () => {
  const result = await runScript(
    parseScript("app a child; app b; app c set; sleep 30; waitroot; sync b --wait; delete b; sleep 1"),
  );
  assertPassed(result);
  assert.deepEqual(result.reporters.toSorted(), [
    ...["Applied", "Healthy", "InSync", "ReleaseSet", "ReleaseSet history", "RolloutSucceeded", "UI"],
    ...[
      "commit status",
      "convoy history",
      "deletion",
      ...["images", "live Pods", "live diff", "live log", "live object"],
      "status",
      "status releaseset",
      "sync --wait",
      "tree",
      "wait",
      "wait root",
      "webhook",
    ],
  ]);
});

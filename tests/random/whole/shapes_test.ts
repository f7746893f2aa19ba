/** Runs a fixed script of the whole-system test (see README.md) that renames, moves and removes a ReleaseSet. */
import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("a set keeps its objects through moves, renames and restarts, until its removal is confirmed", async () => {
  const result = await runScript(parseScript(`
    app a shaped; sleep 30; reshape a moved; sleep 18; reshape a set; sleep 18
    reshape a renamed; sleep 8; confirmshape a; kill manager 5; sleep 40
    reshape a split; sleep 8; kill manager 5; confirmshape a; sleep 40; reshape a none; sleep 40; confirmshape a
  `));
  assertPassed(result);
  assert.deepEqual([result.counts["confirmed removals of sets"], result.counts["uninstalls of a removed set"]], [3, 2]);
});

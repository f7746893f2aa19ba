/** `convoy bootstrap` and `convoy create releaseset` in the whole-system test. */
import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("the setup commands change nothing on a hub with a pending approval", async () => {
  const result = await runScript(parseScript("app a child approval; sleep 18; commit a:own; setup"));
  assertPassed(result);
  assert.equal(result.counts["setup commands repeated"], 3);
});

/** Every run of the whole-system test defers the commits that do not affect a Release. */
import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("the oracle checks waits that succeed before the Release has recorded the commit", async () => {
  const result = await runScript(parseScript("app a child; app b child; sleep 58; commit a:own; sleep 17; sleep 1"));
  assertPassed(result);
  assert.ok(result.counts["waits that preceded the status"]! > 0);
});

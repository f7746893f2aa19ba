import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("a Release and a set are rolled back across an enlarged claim", async () => {
  const result = await runScript(parseScript(`
    app a stored correct; app b stored set helm; sleep 30; enlarge a; enlarge b; commit a:own b:own
  `));
  assertPassed(result);
  assert.equal(result.counts["rollbacks across an enlarged claim verified"], 2);
});

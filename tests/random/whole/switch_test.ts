/** `convoy switch` in the whole-system test. */
import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("a switch takes over a Release that matches its cluster, and no other", async () => {
  const result = await runScript(parseScript(`
    app a hook; app b helm; sleep 18; observe a; observe b; commit b:own; sleep 18
    switch a; switch b; commit a:own; sleep 18; observe a; sleep 18; switch a
  `));
  assertPassed(result);
  assert.equal(result.counts["switches"], 2);
});

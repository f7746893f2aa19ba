import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("a generated password survives upgrades, plans and rollbacks of a Release and a set", async () => {
  const result = await runScript(parseScript(`
    app a password; app b password set; sleep 40; commit a:own b:own; sleep 40; secret a; secret b; sleep 40
    plan a:own; sleep 18; rollback a; rollbackset b; sleep 18
  `));
  assertPassed(result);
  assert.ok(result.counts["generated passwords kept"]! >= 3);
});

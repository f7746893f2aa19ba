import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("a chart and its plans reflect the CRDs of its dependency and of a user, and ignore any other", async () => {
  const result = await runScript(parseScript(`
    app a; app b helm depends; sleep 18; crd b dependency; crd b dependency lib
    plan b:lib; crd b user; plan b:own; othercrd b; lookup b
  `));
  assertPassed(result);
  assert.equal(result.counts["CRDs of a dependency detected"], 2);
  assert.equal(result.counts["CRDs of a user detected"], 1);
  assert.equal(result.counts["plans verified in full"], 2);
  assert.equal(result.counts["unrelated CRDs ignored"], 1);
  assert.equal(result.counts["lookups repeated"], 1);
});

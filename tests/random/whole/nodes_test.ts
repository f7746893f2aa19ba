import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

for (
  const script of [
    "app a remediate; app b; sleep 40; losenode a 0",
    "app a set rollback settling; sleep 150; losenode a-c1 0; sleep 150; losenode a-c1 10",
  ]
) {
  Deno.test(`a lost node neither fails nor passes a rollout: ${script}`, async () => {
    const result = await runScript(parseScript(script));
    assertPassed(result);
    assert.equal(result.counts["nodes lost"], script.match(/losenode/g)!.length);
  });
}

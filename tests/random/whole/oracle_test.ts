/** Tests that the oracle detects deliberate bugs, and shrinks their scripts. */
import assert from "node:assert/strict";
import { INJECTED_BUGS } from "./injected_bugs.ts";
import { runScript } from "./run.ts";
import { formatScript, parseScript } from "./script.ts";
import { shrink } from "./shrink.ts";
import { assertPassed } from "./testing.ts";

for (const { description, script, tamper, rule } of Object.values(INJECTED_BUGS)) {
  Deno.test(`the oracle detects that ${description}`, async () => {
    assertPassed(await runScript(parseScript(script)));
    const { failure } = await runScript(parseScript(script), { tamper });
    assert.match(failure?.rule ?? "no failure", rule, failure?.message);
  });
}

Deno.test("a failing script shrinks to the lines and words that cause the failure", async () => {
  const options = { tamper: INJECTED_BUGS["ignored-pause"]!.tamper };
  const script = parseScript("app a keep; app b; sleep 18; mutate b; pause a; commit a:own b:lib; restart b");
  const shrunk = await shrink(await runScript(script, options), options);
  assert.equal(formatScript(shrunk.script), "app a; pause a; commit a:own");
});

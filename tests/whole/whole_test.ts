/** A sample of the whole-system test, and tests of its oracle. `deno task test:whole` runs many more seeds. */
import assert from "node:assert/strict";
import { INJECTED_BUGS } from "./injected_bugs.ts";
import { KNOWN_FAILURES } from "./known_failures.ts";
import { closeEngines } from "./platform/virtual_time.ts";
import { type RunResult, runScript, runSeed } from "./run.ts";
import { formatScript, parseScript } from "./script.ts";
import { shrink } from "./shrink.ts";

function test(name: string, run: () => Promise<void>): void {
  Deno.test(name, () => run().finally(closeEngines));
}

function assertPassed({ failure, script }: RunResult): void {
  assert.equal(
    failure,
    undefined,
    `${failure?.message}\ndeno task test:whole --trace --replay '${formatScript(script)}'`,
  );
}

test("random sequences of actions and faults pass all checks", async () => {
  for (const seed of [2, 4, 5]) assertPassed(await runSeed(seed));
});

test("the oracle reads the successes of every reporter", async () => {
  const result = await runScript(
    parseScript("app a child; app b; app c set; sleep 30; waitroot; sync b --wait; delete b; sleep 1"),
  );
  assertPassed(result);
  assert.deepEqual(result.reporters.toSorted(), [
    ...["Applied", "Healthy", "InSync", "ReleaseSet", "RolloutSucceeded", "UI"],
    ...["commit status", "deletion", "status", "sync --wait", "wait", "wait root", "webhook"],
  ]);
});

for (const { description, script, tamper, rule } of Object.values(INJECTED_BUGS)) {
  test(`the oracle detects that ${description}`, async () => {
    assertPassed(await runScript(parseScript(script)));
    const { failure } = await runScript(parseScript(script), { tamper });
    assert.match(failure?.rule ?? "no failure", rule, failure?.message);
  });
}

for (const [name, { description, script }] of Object.entries(KNOWN_FAILURES)) {
  test(`${name} is still a known failure: ${description}`, async () => {
    const result = await runScript(parseScript(script));
    assertPassed(result);
    assert.deepEqual(result.known, [name], "remove the entry from known_failures.ts if the failure is fixed");
  });
}

test("a failing script shrinks to the lines and words that cause the failure", async () => {
  const options = { tamper: INJECTED_BUGS["ignored-pause"]!.tamper };
  const script = parseScript("app a keep; app b; sleep 18; mutate b; pause a; commit a:own b:lib; restart b");
  const shrunk = await shrink(await runScript(script, options), options);
  assert.equal(formatScript(shrunk.script), "app a; pause a; commit a:own");
});

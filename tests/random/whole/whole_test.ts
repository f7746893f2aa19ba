/** A sample of the whole-system test. `deno task test:whole` runs many more seeds. */
import assert from "node:assert/strict";
import { runScript, runSeed } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

Deno.test("random sequences of actions and faults pass all checks", async () => {
  for (const seed of [2, 4, 5]) assertPassed(await runSeed(seed));
});

Deno.test("the oracle reads the successes of every reporter", async () => {
  const result = await runScript(
    parseScript("app a child; app b traced; app c set; sleep 30; waitroot; sync b --wait; delete b; sleep 1"),
  );
  assertPassed(result);
  assert.deepEqual(result.reporters.toSorted(), [
    ...["Applied", "Healthy", "InSync", "ReleaseSet", "ReleaseSet history", "RolloutSucceeded", "UI"],
    ...[
      "commit status",
      "convoy history",
      "deletion",
      "health span",
      ...["images", "live Pods", "live diff", "live log", "live object"],
      "rollout span",
      "status",
      "status --revision",
      "status releaseset",
      "sync --wait",
      "tree",
      "wait",
      "wait root",
      "webhook",
    ],
  ]);
});

const PLANNED = {
  "inputs outside the path, hooks and deletions":
    "app a kustomize hook; app b jsonnet keep; sleep 8; plan a:lib b:override; plan a:extra b:extra",
  "a chart's tests": "app a tested set; sleep 30; plan a:own; sleep 30; commit a:hook; sleep 18",
  "a moved object": "app a annex; sleep 8; plan a:move",
  "a child that is edited, removed and added":
    "app a child; sleep 18; plan a:tag; plan a:remove; confirm; sleep 8; plan a:add",
  "items and a values repository": "app a item; app b values; sleep 30; plan a:own b:values",
  "an input that another Release applies": "app a sibling; sleep 18; plan a:setting",
  "an input that another Release generates": "app a generated; sleep 18; plan a:setting",
  "a tenant with a Secret input": "app a helm secret tenant; sleep 8; plan a:own",
  "a step that needs an approval": "app a approval; sleep 18; approve a; sleep 18; plan a:own; approve a",
};

for (const [name, text] of Object.entries(PLANNED)) {
  Deno.test(`plans are complete and exact for ${name}`, async () => {
    const script = parseScript(text);
    const result = await runScript(script);
    assertPassed(result);
    assert.equal(result.counts["plans verified in full"], script.filter(([word]) => word === "plan").length);
  });
}

Deno.test("followed images pass holds and the steps of a set like other inputs", async () => {
  assertPassed(
    await runScript(parseScript(`
    app a tagged hook manual; app b tagged helm approval; sync a; sleep 30; approve b; sleep 18
    tag a polled; sync a --wait; tag b; sleep 18; rollback a; tag a; plan b:own; approve b; sleep 18
  `)),
  );
});

Deno.test("a denied host and another team's hanging fetches cause no false report", async () => {
  const script = "app a limited traced; sleep 8; neighbor; commit a:own; sync a --wait; deny 20; commit a:own; sync a";
  assertPassed(await runScript(parseScript(script)));
});

Deno.test("environments outlast a failing Git host, and end with a close, a removed label or their age", async () => {
  const result = await runScript(parseScript(`
    app a previews; open 1; open 2; open 3; open 4; sleep 8
    host empty 20; kill manager 5; sleep 20; host missing 5; sleep 40
    closepull 1; label 2; push 3 aged; sleep 40
  `));
  assertPassed(result);
  assert.equal(result.counts["environments removed"], 3);
});

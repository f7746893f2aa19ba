/** A following root in the whole-system test. */
import assert from "node:assert/strict";
import { runScript } from "./run.ts";
import { parseScript } from "./script.ts";
import { assertPassed } from "./testing.ts";

for (const [tool, traits] of [["Argo CD", "followed"], ["Flux", "followed kustomize"]]) {
  Deno.test(`a root follows a repository of ${tool} through a broken commit and a restart`, async () => {
    const result = await runScript(parseScript(`
      app a ${traits}; sleep 18; follow a toggle; sleep 8; follow a break; follow a edit; sleep 8; kill manager 5
      sleep 18; commit a:own; sleep 8; follow a repair late; plan a:own; follow a toggle
    `));
    assertPassed(result);
    assert.ok(result.counts["followed commits"]! >= 5);
  });

  Deno.test(`a local plan predicts the commits to a repository of ${tool}`, async () => {
    const result = await runScript(parseScript(`
      app a ${traits}; sleep 18; follow a toggle planned; follow a edit planned; follow a toggle planned
      follow a repair planned; follow a break planned; follow a repair planned
    `));
    assertPassed(result);
    assert.equal(result.counts["local plans"], 5);
  });

  Deno.test(`applications of ${tool} are switched in both directions, between commits and restarts`, async () => {
    const result = await runScript(parseScript(`
      app a ${traits}; sleep 18; handover a cart; follow a edit; sleep 18; handover a cart back; follow a edit; sleep 18
      follow a toggle; sleep 18; handover a root; follow a break; kill manager 5; follow a edit; sleep 18; follow a repair
      sleep 18; handover a root back; sleep 8; handover a cart; follow a edit
    `));
    assertPassed(result);
    assert.deepEqual([result.counts["followed switches"], result.counts["followed returns"]], [5, 4]);
  });

  Deno.test(`a killed switch from ${tool} is reported, and a restored application stays switched`, async () => {
    const result = await runScript(parseScript(`
      app a ${traits}; sleep 18; handover a cart 1; sleep 70; handover a cart; withdraw a 18; follow a edit; sleep 18
    `));
    assertPassed(result);
    assert.ok(result.counts["gaps with commands"]! >= 1);
    assert.deepEqual([result.counts["followed switches"], result.counts["followed withdrawals"]], [1, 1]);
  });
}

Deno.test("a return that is killed after it has resumed a HelmRelease, whose parent still skips it, is reported", async () => {
  const result = await runScript(parseScript(`
    app a followed kustomize; sleep 18; handover a cart; sleep 3; handover a cart back 13; sleep 70; follow a edit
  `));
  assertPassed(result);
  assert.ok(result.counts["gaps with commands"]! >= 1);
});

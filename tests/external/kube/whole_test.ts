/** A short run of the whole-system test, with a real control plane, git and registries. `CONVOY_SEED` selects it. */
import assert from "node:assert/strict";
import { startRealPlatform } from "../../harness/platform/real.ts";
import { runScript, runSeed } from "../../random/whole/run.ts";
import { formatScript, parseScript } from "../../random/whole/script.ts";
import { startEtcd } from "../../support/storage/etcd.ts";
import { realCluster, simulatedPods } from "./suite.ts";

/** Every source and every renderer. */
const APPS = parseScript(`
  app a jsonnet configmap child
  app b kustomize hook depends child
  app c values secret correct
  app d oci manual tenant
  app e helm set
`);

simulatedPods.test("a random sequence of actions and faults passes all checks on a real control plane", async () => {
  await using real = await realCluster();
  const { failure, script } = await runSeed(Number(Deno.env.get("CONVOY_SEED") ?? 1), {
    startPlatform: () => startRealPlatform(real),
    actions: Deno.env.get("CONVOY_LONG") ? 60 : 12,
    maxSleepSeconds: 8,
  }, APPS);
  assert.equal(failure, undefined, `${failure?.rule}: ${failure?.message}\n${formatScript(script)}`);
});

simulatedPods.test("a merge does exactly what its plan says on a real control plane", async () => {
  await using real = await realCluster();
  const script = parseScript("app p kustomize hook; wait p; plan p:own p:lib p:extra");
  const { failure, counts } = await runScript(script, { startPlatform: () => startRealPlatform(real) });
  assert.equal(failure, undefined, `${failure?.rule}: ${failure?.message}`);
  assert.equal(counts["plans verified in full"], 1);
});

simulatedPods.test("a force push is deployed, and is rolled back to a Render that only etcd holds", async () => {
  await using real = await realCluster();
  await using stack = new AsyncDisposableStack();
  const etcd = stack.adopt(await startEtcd(), (etcd) => etcd.stop());
  // The restart empties the controller's own cache of Renders.
  const script = parseScript(`
    app r; wait r; commit r:own; sync r --wait; forcepush r:own r:extra; sync r --wait
    compact r; kill manager 1; rollback r --wait
  `);
  const { failure, counts } = await runScript(script, {
    startPlatform: async () => ({ ...await startRealPlatform(real), storage: `etcd:${etcd.url}` }),
  });
  assert.equal(failure, undefined, `${failure?.rule}: ${failure?.message}`);
  assert.equal(counts["diffs verified after a compaction"], 1);
});

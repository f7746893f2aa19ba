/** Runs `convoy cluster add` with a simulated cluster as the target. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { runConvoy } from "../../harness/run_convoy.ts";
import { startSystem } from "../../harness/system.ts";

Deno.test("convoy cluster add registers a simulated cluster, and the hub connects with the new token", async () => {
  await using system = await startSystem();
  const file = join(system.dir, "target.kubeconfig");
  await Deno.writeTextFile(file, system.cluster("c1").kubeconfig());
  for (const flags of [["--name", "all"], ["--name", "limited", "--target-namespace", "default"]]) {
    const args = ["cluster", "add", "c1", "--target-kubeconfig", file, ...flags];
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...args);
    assert.equal(code, 0, err);
    assert.match(out, new RegExp(`Cluster default/${flags[1]} is reachable`));
  }
});

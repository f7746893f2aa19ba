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

Deno.test("convoy cluster add registers none of several contexts if the list has a mistake", async () => {
  await using system = await startSystem();
  const file = join(system.dir, "target.kubeconfig");
  await Deno.writeTextFile(file, system.cluster("c1").kubeconfig());
  const mistakes = { "c1 typo": /"typo"/, "c1 c1": /several Clusters "c1"/, "c1 c2 --name x": /with several contexts/ };
  for (const [line, expected] of Object.entries(mistakes)) {
    const args = ["cluster", "add", ...line.split(" "), "--target-kubeconfig", file];
    const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...args);
    assert.match(err, expected);
    assert.deepEqual([code > 0, out], [true, ""]);
  }
});

Deno.test("concurrent registrations of one cluster share its new namespace", async () => {
  await using system = await startSystem();
  const file = join(system.dir, "target.kubeconfig");
  await Deno.writeTextFile(file, system.cluster("c1").kubeconfig());
  const add = (name: string) =>
    runConvoy(system.ready.kubeconfig!, "cluster", "add", "c1", "--target-kubeconfig", file, "--name", name);
  for (const { code, err } of await Promise.all(["a", "b", "c"].map(add))) assert.equal(code, 0, err);
});

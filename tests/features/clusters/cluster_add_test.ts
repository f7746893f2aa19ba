/** Runs `convoy cluster add` with a simulated cluster as the target. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, startSystem } from "../../harness/system.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { SECRETS } from "../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";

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

Deno.test("convoy cluster add replaces a cluster under its name only with --replace", async () => {
  await using system = await startSystem({ clusters: ["old", "new"] });
  async function add(context: string, ...flags: string[]) {
    const file = join(system.dir, `${context}.kubeconfig`);
    await Deno.writeTextFile(file, system.cluster(context).kubeconfig());
    const args = ["cluster", "add", context, "--target-kubeconfig", file, "--name", "prod", ...flags];
    return await runConvoy(system.ready.kubeconfig!, ...args);
  }
  async function runs(context: string) {
    const client = await system.cluster(context).client();
    const found = ignoreNotFound(client.get(CONFIG_MAPS, { namespace: "apps", name: "web" }));
    return await found.finally(() => client.close()) !== undefined;
  }
  assert.doesNotMatch((await add("old")).err, /warning|error/);
  await system.repository.commit({ "web/ns.yaml": namespace(), "web/c.yaml": configMap("web", { a: "1" }) });
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await eventually(() => runs("old"));

  assert.match((await add("new")).err, /points to a different cluster.*--replace/);
  const preview = await add("new", "--replace", "--dry-run");
  assert.match(preview.err, /installs its Releases on the new cluster/);
  assert.equal(await runs("new"), false);
  assert.equal((await add("new", "--replace")).code, 0);
  await eventually(() => runs("new"));
  assert.equal(await runs("old"), true);

  // A user who wrote the new kubeconfig into the Secret has left the old ID there.
  const body = { metadata: { annotations: { "convoy.kumodo.io/cluster-id": "old" } } };
  await system.client.patch(SECRETS, { namespace: NS, name: "prod-kubeconfig" }, { type: "merge", body });
  assert.equal((await add("new")).code, 0);
  assert.match((await add("old")).err, /points to a different cluster/);
});

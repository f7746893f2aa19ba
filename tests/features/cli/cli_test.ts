/** Tests the output and exit codes of CLI commands against a running Convoy. */
import assert from "node:assert/strict";
import { formatRows } from "../../../cli/common/output.ts";
import { RELEASES } from "../../../shared/api/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { runConvoy as run } from "../../harness/run_convoy.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, hasCondition } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("get, sync and events support each output format and distinguish success, failure and usage errors", async () => {
  await using system = await startVirtualSystem();
  const commit = await system.repository.commit({
    "web/ns.yaml": namespace(),
    "web/c.yaml": configMap("cfg", { a: "1" }),
  });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const kubeconfig = system.ready.kubeconfig!;
  // Scripts search the tables for a full commit hash.
  for (const resource of ["releases", "gitrepositories", "renders"]) {
    assert.match((await run(kubeconfig, "get", resource, "-o", "wide")).out, new RegExp(` main@sha1:${commit} `));
  }
  assert.match((await run(kubeconfig, "get", "gitrepositories")).out, new RegExp(` main@sha1:${commit} `));
  const table = await run(kubeconfig, "get", "releases");
  assert.match(
    table.out,
    /^NAME +CLUSTER +STATE +APPLIED +INSYNC +HEALTHY +ROLLOUT +AGE\nweb +c1 +Ready +True +True +True +True +\w+$/,
  );
  assert.match((await run(kubeconfig, "get", "rel", "web", "-o", "wide")).out, / AGE +REVISION +VERSION .* MESSAGE\n/);
  const [head] = (await run(kubeconfig, "get", "releases", "-A")).out.split("\n");
  const ordinary = [
    "monitoring",
    "cert-manager-prod-eu",
    "prod-eu-1",
    "Ready,Observed,Matching",
    ...Array(4).fill("Unknown"),
    "2d12h",
  ];
  const [, row] = formatRows([head!.split(/ +/), ordinary]).split("\n");
  assert.equal(head!.split(/ +/).length, ordinary.length);
  assert.ok(row!.length <= 120, row);
  assert.equal((await run(kubeconfig, "get", "rel", "-o", "name")).out, "releases.convoy.kumodo.io/web");
  assert.equal(JSON.parse((await run(kubeconfig, "get", "rel", "web", "-o", "json")).out).metadata.name, "web");
  assert.match((await run(kubeconfig, "get", "rel", "web", "-o", "yaml")).out, /^ {2}name: web$/m);
  const synced = await run(kubeconfig, "sync", "web", "--wait", "--timeout", "20");
  const printed = `release "web" synced\nrevision: main@sha1:${await system.repository.head()}`;
  assert.deepEqual([synced.code, synced.out, synced.err], [0, printed, ""]);
  assert.match((await run(kubeconfig, "events", "web")).out, /RolloutSucceeded +release\/web/);
  const missing = await run(kubeconfig, "sync", "nope");
  assert.equal(missing.code, 1);
  assert.match(missing.err, /NotFound.*"nope" not found in namespace "default"/);
  assert.equal((await run(kubeconfig, "get", "release/web", "-o", "name")).out, "releases.convoy.kumodo.io/web");
  for (const command of ["wait rel/web", "diff Release/web", "history releases.convoy.kumodo.io/web", "--version"]) {
    assert.equal((await run(kubeconfig, ...command.split(" "))).code, 0, command);
  }
  assert.match((await run(kubeconfig, "retire", "cluster/web")).err, /Use NAME or release\/NAME/);
  for (
    const invalidArgs of [["get", "nopes"], ["get", "rel", "-o", "xml"], ["get", "--nope"], ["nope"], [
      "get",
      "rel/web",
      "x",
    ]]
  ) {
    assert.equal((await run(kubeconfig, ...invalidArgs)).code, 2, invalidArgs.join(" "));
  }
  const { err } = await run(kubeconfig, "get", "nopes");
  const offered = /the server has (.*)/.exec(err)![1]!.trim().split(", ");
  assert.deepEqual(offered.filter((name) => /^(events|releases)$|reviews$/.test(name)), ["releases"]);
});

Deno.test("pin, mutate, history and the lifecycle commands act on the Release and report invalid input", async () => {
  await using system = await startVirtualSystem();
  await system.repository.commit({ "web/ns.yaml": namespace(), "web/app.yaml": deployment("web") });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const convoy = (...args: string[]) => run(system.ready.kubeconfig!, ...args);
  const restarted = await convoy("restart", "web", "--wait", "--reason", "new certificates");
  assert.deepEqual([restarted.code, restarted.out], [0, 'release "web": Restart: 1 workload restarted'], restarted.err);
  assert.match((await convoy("rollback", "web")).err, /no earlier successful Render is retained/);
  assert.match((await convoy("history", "web")).out, /^STARTED .*\n\S+ +\S+ +Succeeded +main@sha1:/);
  assert.equal((await convoy("pin", "web", "--reason", "freeze", "--for", "1h")).out, 'release "web" is pinned');
  const { spec, status } = await system.release("web");
  assert.deepEqual([spec.pin?.renderRef, spec.pin?.reason], [status?.renderRef, "freeze"]);
  assert.ok(Date.parse(spec.pin!.expiresAt!) > Date.now() + 3_500_000);
  assert.equal((await convoy("unpin", "web")).code, 0);
  assert.equal((await system.release("web")).spec.pin, undefined);
  const file = `${system.dir}/mutations.yaml`;
  await Deno.writeTextFile(
    file,
    "mutations:\n- {name: more, target: {group: apps, kind: Deployment}, mergePatch: {spec: {replicas: 2}}}\n",
  );
  assert.equal((await convoy("mutate", "web", "-f", file)).code, 0);
  assert.deepEqual((await system.release("web")).spec.mutations?.map((m) => m.name), ["more"]);
  await Deno.writeTextFile(file, "mutations: []\n---\nmutations: []\n");
  assert.match((await convoy("mutate", "web", "-f", file)).err, /2 documents/);
  assert.match((await convoy("mutate", "web", "--clear", "less")).err, /has no mutation "less"/);
  assert.equal((await convoy("mutate", "web", "--clear")).code, 0);
  for (
    const invalidArgs of [["pin", "web", "--for", "soon"], ["pin", "web", "--for", "1d12h"], ["mutate", "web"], [
      "suspend",
    ], [
      "resume",
      "web",
      "--timeout",
      "x",
    ]]
  ) {
    assert.equal((await convoy(...invalidArgs)).code, 2, invalidArgs.join(" "));
  }
});

Deno.test("sync --wait fails immediately for a suspended or retired Release", async () => {
  await using system = await startVirtualSystem();
  await system.repository.commit({ "web/ns.yaml": namespace(), "web/c.yaml": configMap("cfg", { a: "1" }) });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  const convoy = (...args: string[]) => run(system.ready.kubeconfig!, ...args);
  const sync = () => convoy("sync", "web", "--wait", "--timeout", "60");
  assert.equal((await convoy("retire", "web", "--wait")).code, 0);
  const retired = await sync();
  assert.equal(retired.code, 1);
  assert.match(retired.err, /"web" was not applied: Retired: .*convoy resume/);
  await system.client.patch(RELEASES, { namespace: "default", name: "web" }, {
    type: "merge",
    body: { spec: { desiredState: "Running", suspend: true } },
  });
  await system.until("web", (r) => hasCondition(r, "Applied", "Unknown", "Suspended"), "suspended");
  assert.match((await sync()).err, /"web" was not applied: Suspended: .*spec.suspend/);
});

Deno.test("sync --confirm-prune unblocks pruning, and is rejected if pruning is not blocked", async () => {
  await using system = await startVirtualSystem();
  await system.repository.commit({ "web/ns.yaml": namespace(), "web/c.yaml": configMap("cfg", { a: "1" }) });
  await system.addRepository();
  await system.addRelease("web", { spec: { maxPrune: 0 } });
  await system.untilRolledOut("web");
  const confirm = () => run(system.ready.kubeconfig!, "sync", "web", "--confirm-prune", "--wait", "--timeout", "20");
  const early = await confirm();
  assert.deepEqual([early.code, early.out], [1, ""]);
  assert.match(early.err, /pruning is not blocked; Applied is True, Applied/);
  await system.repository.commit({ "web/c.yaml": null });
  await system.until("web", (r) => hasCondition(r, "Applied", "False", "PruneBlocked"), "blocked");
  const setFinalizers = async (finalizers: string[]) => {
    const target = await system.cluster().client();
    const body = { metadata: { finalizers } };
    await target.patch(CONFIG_MAPS, { namespace: "apps", name: "cfg" }, { type: "merge", body }).finally(() =>
      target.close()
    );
  };
  await setFinalizers(["example.com/hold"]);
  const confirming = confirm();
  await system.until("web", (r) => hasCondition(r, "Applied", "Unknown", "Progressing"), "waiting for the deletion");
  await setFinalizers([]);
  const done = await confirming;
  assert.deepEqual([done.code, done.err], [0, ""]);
  assert.deepEqual(managedEntries(await system.inventory("web")).map((entry) => entry.kind), ["Namespace"]);
});

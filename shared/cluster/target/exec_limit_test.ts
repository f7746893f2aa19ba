/** Tests the limit on concurrent exec plugins with the Clusters of two namespaces. */
import assert from "node:assert/strict";
import process from "node:process";
import type { Cluster, Secret } from "../../api/mod.ts";
import { MAX_CONCURRENT_PLUGINS } from "../../base/programs/mod.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { standInProgram } from "../../../tests/support/base/stand_in_program.ts";
import { CONFIG_MAP_KEY, createFixture, MAPS } from "../../../tests/support/cluster/target.ts";
import { connectToCluster, createBackgroundTargets, type Targets } from "./mod.ts";

const API_VERSION = "client.authentication.k8s.io/v1";
const CREDENTIAL = JSON.stringify({ apiVersion: API_VERSION, kind: "ExecCredential", status: { token: "t" } });
/** Records its Cluster, its process ID and the number of running plugins, and then waits for the file `go`. */
const SCRIPT = `name=$1
: > "$DIR/running.$name"
set -- "$DIR"/running.*
echo "$name $$ $#" >> "$DIR/log"
until [ -e "$DIR/go" ] || [ ! -d "$DIR" ]; do sleep 0.05; done
rm "$DIR/running.$name"
echo '${CREDENTIAL}'`;

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

async function startFleet(size: number) {
  const cleanup = new AsyncDisposableStack();
  const plugin = cleanup.use(await standInProgram("plugin", SCRIPT));
  const server = cleanup.use(Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => Response.json({ apiVersion: "v1", kind: "ConfigMap", metadata: CONFIG_MAP_KEY }),
  ));
  const env = cleanup.adopt(createFixture({ connect: undefined, allowExecPlugins: true } as never), (e) => e.end());
  const kubeconfig = (name: string) =>
    JSON.stringify({
      clusters: [{ name: "k", cluster: { server: `http://127.0.0.1:${server.addr.port}` } }],
      users: [{ name: "u", user: { exec: { apiVersion: API_VERSION, command: plugin.path, args: [name] } } }],
      contexts: [{ name: "c", context: { cluster: "k", user: "u" } }],
      "current-context": "c",
    });
  const names = Array.from({ length: size }, (_, i) => `c${i}`);
  for (const name of names) {
    env.set(name);
    env.secret(name, { kubeconfig: kubeconfig(name) });
  }
  await Deno.writeTextFile(`${plugin.dir}/log`, "");
  const readRuns = () =>
    Deno.readTextFileSync(`${plugin.dir}/log`).split("\n").filter(Boolean).map((line) => line.split(" "))
      .map(([name, pid, running]) => ({ name: name!, pid: Number(pid), running: Number(running) }));
  return {
    env,
    names,
    kubeconfig,
    readRuns,
    /** Resolves with "ok" or the error message. */
    request: (name: string, targets: Targets = env.targets) =>
      targets.get("fleet", name).then(({ client }) => client.get(MAPS, CONFIG_MAP_KEY))
        .then(() => "ok", ({ message }: Error) => message),
    whenStarted: (count: number) => eventually(() => readRuns().length >= count),
    finishPlugins: () => Deno.writeTextFile(`${plugin.dir}/go`, ""),
    [Symbol.asyncDispose]: () => cleanup.disposeAsync(),
  };
}

Deno.test("the plugins of 100 Clusters run eight at a time, and every Cluster gets its credentials", async () => {
  await using fleet = await startFleet(100);
  const results = Promise.all(fleet.names.map((name) => fleet.request(name)));
  await fleet.whenStarted(MAX_CONCURRENT_PLUGINS);
  await fleet.finishPlugins();
  assert.deepEqual(await results, Array(100).fill("ok"));
  assert.equal(fleet.readRuns().length, 100);
  assert.equal(Math.max(...fleet.readRuns().map(({ running }) => running)), MAX_CONCURRENT_PLUGINS);
});

Deno.test("a deleted Cluster's plugin is killed or never starts, and another namespace gets the turn", async () => {
  await using fleet = await startFleet(20);
  using cleanup = new DisposableStack();
  const { env, names } = fleet;
  const results = new Map(names.map((name) => [name, fleet.request(name)]));
  await fleet.whenStarted(MAX_CONCURRENT_PLUGINS);
  const metadata = { namespace: "other", name: "other" };
  const data = { kubeconfig: btoa(fleet.kubeconfig("other")) };
  env.hub.objects.set("secrets/other/other", { apiVersion: "v1", kind: "Secret", metadata, data } as Secret);
  const cluster = { metadata, spec: { kubeconfigSecretRef: { name: "other" } } } as Cluster;
  const options = { client: env.hub.client, clock: env.clock, logger: env.logger, allowExecPlugins: true };
  const { client } = await connectToCluster(cluster, undefined, options);
  cleanup.defer(() => client.close());
  const other = client.get(MAPS, CONFIG_MAP_KEY).then(() => "ok", String);

  const waiting = names.find((name) => fleet.readRuns().every((run) => run.name !== name));
  assert.ok(waiting, "all plugins have started");
  env.drop(waiting);
  assert.match(await results.get(waiting)!, /because the client was closed/);
  const running = fleet.readRuns()[0]!;
  env.drop(running.name);
  assert.match(await results.get(running.name)!, /because the client was closed/);
  await eventually(() => !isRunning(running.pid));
  await fleet.whenStarted(MAX_CONCURRENT_PLUGINS + 1);
  assert.equal(fleet.readRuns()[MAX_CONCURRENT_PLUGINS]!.name, "other");

  await fleet.finishPlugins();
  assert.equal([await other, ...await Promise.all(results.values())].filter((result) => result === "ok").length, 19);
  assert.ok(fleet.readRuns().every(({ name }) => name !== waiting));
});

Deno.test("the wait for other plugins does not time out a plan's request", async () => {
  await using fleet = await startFleet(2 * MAX_CONCURRENT_PLUGINS + 1);
  const { clock, targets } = fleet.env;
  const background = createBackgroundTargets(targets, { clock, clusters: { get: () => undefined } });
  const others = fleet.names.slice(1).map((name) => fleet.request(name));
  await fleet.whenStarted(MAX_CONCURRENT_PLUGINS);
  const result = fleet.request("c0", background);
  await background.get("fleet", "c0");
  await clock.advance(0);
  // The first eight plugins reach their time limit. The plan's request then waits for 40 s in total.
  await clock.advance(24_000);
  await fleet.whenStarted(2 * MAX_CONCURRENT_PLUGINS);
  await clock.advance(16_000);
  await fleet.finishPlugins();
  assert.equal(await result, "ok");
  await Promise.all(others);
});

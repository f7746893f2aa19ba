/** Stops and restarts the drift and health loops, each in its own process and with a skewed clock. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type RunningProcess, startProcess } from "../../../cli/run/process.ts";
import { runCommandLine } from "../../../cli/program.ts";
import { completeRunOptions } from "../../../cli/run/run_options.ts";
import { API_VERSION, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import { type Clock, silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, DEPLOYMENTS, hasCondition, NS, startSystem } from "../../harness/system.ts";

const HOUR_MS = 3_600_000;

Deno.test("the results of a dead observer are shown as stale, and no gate acts on them", async (t) => {
  let offset = 0;
  // Time can jump ahead, and the intervals at which loops poll are shortened.
  const createClock = (skew = 0): Clock => ({
    now: () => Date.now() + offset + skew,
    monotonic: () => performance.now() + offset,
    after: (ms, callback) => systemClock.after([1_000, 5_000].includes(ms) ? 200 : ms, callback),
  });
  const until = (on: string, check: () => Promise<unknown>) =>
    eventually(() => (offset += 200, check()), { on, timeout: 60_000, every: 100 });
  const flags = { role: ["apiserver,controller-manager"] };
  await using afterShutdown = new AsyncDisposableStack();
  await using cleanup = new AsyncDisposableStack();
  const system = cleanup.use(await startSystem({ clusters: ["c1", "c2"], flags, clock: createClock() }));
  const kubeconfig = system.ready.kubeconfig!;
  const target = await system.cluster().client();
  const start = async (role: string, skew: number): Promise<RunningProcess> => {
    const options = completeRunOptions({
      role: [role],
      kubeconfig,
      dataDir: join(system.dir, role),
      listen: "127.0.0.1:0",
      metricsListen: "none",
      issue: [],
      simclusters: "0",
      workersPerCluster: "2",
      resync: "600",
      logFormat: "text",
      logLevel: "info",
    });
    const runtime = { logger: silentLogger, signal: new AbortController().signal, clock: createClock(skew) };
    return cleanup.adopt(await startProcess(options, runtime), (running) => running.stop());
  };
  const get = (...args: string[]) => runConvoy(kubeconfig, "get", ...args);
  const untilRow = (row: RegExp) => until(`${row}`, async () => row.test((await get("releases")).out));
  const untilMessage = (name: string, type: string, text: RegExp) =>
    until(`${name}: ${text}`, async () => text.test(condition(await system.release(name), type)!.message));
  let touches = 0;
  /** Applies the set with a changed spec, which triggers a reconcile, and waits for the condition. */
  const untilSet = (type: string, reason: string) =>
    until(`the set's ${reason}`, async () => {
      const set = await system.apply<ReleaseSet>(RELEASE_SETS, {
        apiVersion: API_VERSION,
        kind: "ReleaseSet",
        metadata: { name: "set", namespace: NS },
        spec: {
          clusters: { selector: {} },
          template: { spec: { source: { git: { repository: "apps", path: "set" } } } },
          strategy: { steps: [{ upTo: 1, soak: "30m" }], unreachableTimeout: `${600 + touches++}s` },
        },
      });
      return findCondition(set.status?.conditions, type)?.reason === reason;
    });

  await system.repository.commit({
    "base/app.yaml": deployment("base", { namespace: NS }),
    ...Object.fromEntries(["upper", "new", "set"].map((name) => [`${name}/app.yaml`, configMap(name, {}, NS)])),
  });
  await system.addRepository();
  await system.addRelease("base");
  const health = await start("health", 24 * HOUR_MS);

  await t.step("a loop that never started is visible by itself", async () => {
    await untilMessage("base", "RolloutSucceeded", /applied and healthy/);
    offset += 30_000;
    await untilRow(/base +c1 +\S+ +True +Stale +True +True/);
    const diff = await system.client.raw({
      method: "GET",
      path: `/apis/${API_VERSION}/namespaces/${NS}/releases/base/diff`,
    });
    assert.match(JSON.stringify(diff), /drift loop has no recent heartbeat/);
    await start("drift", -24 * HOUR_MS);
    await untilRow(/base +c1 +\S+ +True +True +True +True/);
    await untilSet("RolloutSucceeded", "Soaking");
    assert.equal((await get("releases", "base", "-o", "json")).err, "");
  });

  const watched: string[] = [];
  const print = (text: string) => void watched.push(text);
  const io = { print, printError: print, version: { convoy: "", deno: "", platform: "" } };
  const watching = runCommandLine(["get", "releases", "set-c1", "--watch", "--kubeconfig", kubeconfig], io);
  afterShutdown.defer(async () => void await watching);

  await t.step("a cluster wave does not start before the death is detected", async () => {
    await health.stop();
    await target.delete(DEPLOYMENTS, { namespace: NS, name: "base" });
    await system.addRelease("upper", { spec: { clusterWave: 1 } });
    await untilMessage("upper", "Applied", /waits for the current health of base/);
  });

  await t.step("tables, warnings and metrics show the outage, and rollouts wait without timing out", async () => {
    await system.addRelease("new");
    await untilMessage("new", "Applied", /applied/i);
    offset += HOUR_MS;
    await untilRow(/base +c1 +\S+ +True +False +Stale +True/);
    await untilMessage("new", "RolloutSucceeded", /^Waiting for current health: the health loop has no recent/);
    await untilSet("RolloutSucceeded", "WaitingForObserver");
    assert.match((await get("releasesets")).out, /WaitingForObserver,Stale/);
    const { out, err } = await get("releases", "base", "-o", "json");
    assert.match(err, /^warning: Healthy is stale: .* check that the health role is running$/);
    assert.ok(hasCondition(JSON.parse(out), "Healthy", "True"), "only the health loop writes Healthy");
    assert.match(
      (await runConvoy(kubeconfig, "status", "set-c1")).out,
      /State: +Stale[^]*Healthy +Stale[^]*convoy check/,
    );
    assert.match(
      (await runConvoy(kubeconfig, "status", "releaseset/set")).out,
      /Stale: Release set-c1 [^]*: 1 stale\.$/,
    );
    assert.match((await runConvoy(kubeconfig, "tree", "base", "--no-pods")).out, /Deployment default\/base +Stale/);
    const waited = await runConvoy(kubeconfig, "wait", "base");
    assert.deepEqual([waited.code, waited.err.split("\n")[0]], [0, err]);
    assert.match(waited.err, /warning: the rollout succeeded, but InSync was last reported as False/);
    const synced = await runConvoy(kubeconfig, "sync", "set-c1", "--wait", "--no-fetch");
    assert.ok(synced.err.includes(err), synced.err);
    const unpinned = await runConvoy(kubeconfig, "unpin", "set-c1", "--wait");
    assert.ok(unpinned.err.includes(err), unpinned.err);
    const metrics = await (await fetch(`http://${system.ready.metrics}/metrics`)).text();
    assert.match(metrics, /convoy_observer_up\{loop="health"\} 0/);
    assert.match(metrics, /release_name="base".*type="Healthy",status="Unknown",reason="Stale"/);
    await until(
      "the watch",
      async () => /Healthy is stale[^]*set-c1 +\S+( +\S+){3} +Stale +True/.test(watched.join("\n")),
    );
  });

  await t.step("gates resume with new results, and the soak time starts again", async () => {
    await start("health", 0);
    await untilRow(/base +c1 +\S+ +True +False +False +True/);
    await untilRow(/new +c1 +\S+ +True +True +True +True/);
    await untilSet("HealthObserved", "ObserverRecovered");
    await untilSet("RolloutSucceeded", "Soaking");
    await assert.rejects(system.release("set-c2"), /not found/);
    await assert.rejects(target.get(CONFIG_MAPS, { namespace: NS, name: "upper" }), /not found/);
    await runConvoy(kubeconfig, "sync", "base", "--no-fetch");
    await untilRow(/upper +c1 +\S+ +True +True +True +True/);
  });
});

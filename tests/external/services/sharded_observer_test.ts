/** Shows the state of a sharded observer in tables, warnings, `convoy check` and `convoy cluster shards`. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { startProcess } from "../../../cli/run/process.ts";
import { completeRunOptions } from "../../../cli/run/run_options.ts";
import { clusterBucket, SYSTEM_NAMESPACE } from "../../../shared/api/mod.ts";
import { createMetrics, silentLogger, systemClock } from "../../../shared/base/runtime/mod.ts";
import { LEASES } from "../../../shared/kube/controller/mod.ts";
import { HeartbeatSender } from "../../../shared/status/heartbeat/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem } from "../../harness/system.ts";

/** Repeats a command until its output, with every run of white space as one space, matches all patterns. */
function untilOutput(kubeconfig: string, command: string, ...patterns: RegExp[]): Promise<boolean> {
  return eventually(async () => {
    const { out, err } = await runConvoy(kubeconfig, ...command.split(" "));
    for (const pattern of patterns) assert.match(`${out} ${err}`.replace(/\s+/g, " "), pattern);
    return true;
  }, { on: `convoy ${command}`, timeout: 90_000, every: 200 });
}

Deno.test("rollouts pass their gates on the heartbeats of two shards, and the CLI shows the shards", async () => {
  await using cleanup = new AsyncDisposableStack();
  const flags = { role: ["apiserver,controller-manager"], sharded: true };
  const system = cleanup.use(await startSystem({ flags }));
  const kubeconfig = system.ready.kubeconfig!;
  for (const name of ["a", "b"]) {
    const options = completeRunOptions({
      role: ["observer"],
      sharded: true,
      kubeconfig,
      dataDir: join(system.dir, name),
      listen: "127.0.0.1:0",
      metricsListen: "none",
      issue: [],
      simclusters: "0",
      workersPerCluster: "2",
      resync: "600",
      logFormat: "text",
      logLevel: "info",
    });
    const runtime = { logger: silentLogger, signal: new AbortController().signal };
    cleanup.adopt(await startProcess(options, runtime), (running) => running.stop());
  }
  await system.repository.commit({
    "base/app.yaml": configMap("base", {}, NS),
    "upper/app.yaml": configMap("upper", {}, NS),
  });
  await system.addRepository();
  await system.addRelease("base");
  await system.addRelease("upper", { spec: { clusterWave: 1 } });
  await untilOutput(kubeconfig, "get releases", /base c1 \S+( True){4}/, /upper c1 \S+( True){4}/);
  await untilOutput(
    kubeconfig,
    "check",
    /ok roles: 1 shard is running, and all Clusters have an owner \(cluster, release\)/,
    /ok roles: 2 shards are running, and all Clusters have an owner \(drift, health\)/,
    /ok roles: Lease is current \([a-z, ]*inspect\)/,
  );
  await untilOutput(kubeconfig, "cluster shards", new RegExp(`${NS} c1 ${clusterBucket(`${NS}/c1`)} [^< ]+ [^< ]+ $`));
  await untilOutput(kubeconfig, "cluster shards typo", /"typo" not found/);
});

Deno.test("the Releases of a dead shard are stale, and convoy check fails", async () => {
  await using system = await startSystem({ clusters: ["c1", "c2"], flags: { role: ["apiserver"] } });
  const kubeconfig = system.ready.kubeconfig!;
  await system.addRelease("live");
  await system.addRelease("dead", { cluster: "c2" });
  for (const name of ["convoy-observer", "convoy-controller-manager"]) {
    const annotations = {
      "leader.convoy.kumodo.io/shard-1": "stopped 2020-01-01T00:00:00.000000Z",
      "claim.convoy.kumodo.io/shard-1": "f".repeat(64),
    };
    await system.apply(LEASES, {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { name, namespace: SYSTEM_NAMESPACE, annotations },
      spec: { holderIdentity: "stopped" },
    });
  }
  const abort = new AbortController();
  const sending = new HeartbeatSender({
    loop: "health",
    namespace: SYSTEM_NAMESPACE,
    identity: "running",
    shard: { index: 0, buckets: new Set([clusterBucket(`${NS}/c1`)]) },
    client: system.client,
    clock: systemClock,
    logger: silentLogger,
    metrics: createMetrics(),
    isConnected: () => true,
    reassessAll() {},
  }).run(abort.signal);
  await using _stop = { [Symbol.asyncDispose]: () => (abort.abort(), sending) };

  await untilOutput(kubeconfig, "get releases", /dead c2 \S+ \S+ \S+ Stale /, /live c1 \S+ \S+ \S+ (?!Stale)/);
  for (const resource of ["releases dead", "releases"]) {
    await untilOutput(kubeconfig, `get ${resource} -o json`, /Healthy is stale: a shard of the health loop/);
  }
  await untilOutput(kubeconfig, "get releases live -o json", /^(?!.*Healthy is stale).*"name": "live"/);
  await Promise.all([
    untilOutput(
      kubeconfig,
      "check",
      /FAILED roles: 0 shards are running, and 256 of 256 buckets [^(]* \(cluster, release\)/,
      /^(?!.*--leader-elect).*--role=controller-manager --sharded/,
      /FAILED roles: 1 shard is running, and 255 of 256 buckets of Clusters have no running owner \(health\)/,
    ),
    untilOutput(kubeconfig, "cluster shards c2", /c2 \d+ stopped \(stopped\) stopped \(stopped\) $/),
  ]);
});

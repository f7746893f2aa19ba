/** Replaces the loop processes of a running system with new ones that have empty data directories. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type RunningProcess, startProcess } from "../../../cli/run/process.ts";
import { completeRunOptions, type RunFlags } from "../../../cli/run/run_options.ts";
import * as api from "../../../shared/api/mod.ts";
import { type Logger, silentLogger } from "../../../shared/base/runtime/mod.ts";
import {
  type Condition,
  kubeconfigFileTransport,
  type KubeObject,
  type Resource,
  type Unstructured,
} from "../../../shared/kube/client/mod.ts";
import { type CoreEvent, EVENTS, findRoleHolder, type Lease, LEASES } from "../../../shared/kube/controller/mod.ts";
import { captureLogger, eventually, FakeRegistry } from "../../support/base/mod.ts";
import { FakeClock } from "../../support/base/fake_clock.ts";
import { freePort } from "../../support/base/ports.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { CONFIG_MAPS, hasCondition, NS, startSystem, type System } from "../../harness/system.ts";

type WithConditions = KubeObject & { status?: { conditions?: Condition[] } };
const SOURCES = [api.GIT_REPOSITORIES, api.HELM_REGISTRIES, api.OCI_REGISTRIES];
const LOOPS = ["controller-manager", "observer"];

const until = (on: string, check: () => Promise<boolean>) => eventually(check, { on, timeout: 60_000, every: 50 });

async function start(
  dir: string,
  flags: Partial<RunFlags>,
  logger: Logger = silentLogger,
  runtime: { signal?: AbortSignal; clock?: FakeClock } = {},
): Promise<RunningProcess & AsyncDisposable> {
  const options = completeRunOptions({
    role: LOOPS,
    listen: "127.0.0.1:0",
    issue: [],
    dataDir: join(dir, crypto.randomUUID()),
    metricsListen: "127.0.0.1:0",
    simclusters: "0",
    workersPerCluster: "2",
    resync: "600",
    leaderElect: true,
    allowFileRepositories: true,
    logFormat: "text",
    logLevel: "info",
    ...flags,
  });
  const running = await startProcess(options, { logger, signal: new AbortController().signal, ...runtime });
  return { ...running, [Symbol.asyncDispose]: running.stop };
}

const probe = async (address: string | undefined, path = "/readyz") =>
  await (await fetch(`http://${address}${path}`)).text();

/** Records every change of a condition and every Warning event until the signal aborts. */
async function recordDisturbances({ client }: System, signal: AbortSignal): Promise<string[]> {
  const found: string[] = [];
  for (const resource of [...SOURCES, api.RELEASES, api.RELEASE_SETS, api.CLUSTERS, EVENTS]) {
    const describe = ({ metadata, status }: WithConditions) =>
      (status?.conditions ?? []).map((c) =>
        `${resource.kind} ${metadata.name} ${c.type}=${c.status} ${c.reason} ${c.message}`
      );
    const { items, metadata: { resourceVersion } } = await client.list<WithConditions>(resource);
    const before = new Set(items.flatMap(describe));
    const events = await client.watch<WithConditions & CoreEvent>(resource, { resourceVersion, signal });
    void (async () => {
      for await (const event of events) {
        if (event.type !== "ADDED" && event.type !== "MODIFIED") continue;
        found.push(...describe(event.object).filter((text) => !before.has(text)));
        if (event.object.type === "Warning") found.push(`Warning ${event.object.message}`);
      }
    })();
  }
  return found;
}

Deno.test("failover to a process with an empty data directory", async (t) => {
  await using charts = await ChartRepository.start();
  await using registry = await FakeRegistry.start();
  await using system = await startSystem({ flags: { role: ["apiserver"] } });
  await using cleanup = new AsyncDisposableStack();
  const { client, repository } = system;
  const kubeconfig = system.ready.kubeconfig!;
  const target = cleanup.adopt(await system.cluster().client(), (opened) => opened.close());
  const add = (resource: Resource, name: string, spec: object) =>
    system.apply(resource, {
      apiVersion: api.API_VERSION,
      kind: resource.kind,
      metadata: { name, namespace: NS },
      spec,
    });
  const patch = (resource: Resource, name: string, spec: { suspend: boolean } | { timeout: string }) =>
    client.patch(resource, { namespace: NS, name }, { type: "merge", body: { spec } });
  const publish = async (version: string) => {
    const manifest = (name: string) => configMap(name, { version }, NS);
    for (const name of ["helm", "lib"]) await charts.add(name, version, { "templates/a.yaml": manifest(name) });
    await registry.pushFiles("team/app", "stable", { "a.yaml": manifest("oci") });
    await repository.commit({
      "git/a.yaml": manifest("git"),
      "set/a.yaml": manifest("set"),
      "parent/Chart.yaml":
        `{apiVersion: v2, name: parent, version: 1.0.0, dependencies: [{name: lib, version: 1.x, repository: "${charts.url}"}]}`,
    });
  };
  await publish("1.0.0");
  await system.addRepository({ interval: "1h" });
  await add(api.HELM_REGISTRIES, "apps", { url: charts.url, interval: "1h" });
  await add(api.OCI_REGISTRIES, "apps", { url: `${registry.url}/team`, insecure: true, interval: "1h" });
  await system.addRelease("git");
  await system.addRelease("parent");
  await system.addRelease("helm", { spec: { source: { chart: { registry: "apps", name: "helm", version: "1.x" } } } });
  const oci = (repository: string) => ({ source: { oci: { registry: "apps", repository, tag: "stable" } } });
  await system.addRelease("oci", { spec: oci("app") });
  const template = { spec: { source: { git: { repository: "apps", path: "set" } } } };
  await add(api.RELEASE_SETS, "set", { clusters: { selector: {} }, template });
  let leader = cleanup.use(await start(system.dir, { kubeconfig }));
  const names = ["git", "parent", "helm", "oci"];
  for (const name of names) await system.untilRolledOut(name);
  await until(
    "the ReleaseSet",
    async () =>
      !!(await client.get<api.ReleaseSet>(api.RELEASE_SETS, { namespace: NS, name: "set" })).status?.finishedAt,
  );
  await system.untilRolledOut("set-c1");

  const failOver = async () => {
    await leader.stop();
    // The old address accepts connections but never responds.
    cleanup.use(Deno.listen({ hostname: "127.0.0.1", port: Number(leader.ready.metrics!.split(":")[1]) }));
    leader = cleanup.use(await start(system.dir, { kubeconfig }));
  };
  const assertQuietFailover = async () => {
    const stop = cleanup.adopt(new AbortController(), (abort) => abort.abort());
    const disturbances = await recordDisturbances(system, stop.signal);
    const old = leader.ready.metrics;
    await failOver();
    for (const resource of SOURCES) {
      await until(
        `new URLs of ${resource.plural}`,
        async () => !JSON.stringify(await client.list(resource)).includes(`${old}/`),
      );
    }
    stop.abort();
    assert.deepEqual(disturbances, []);
  };

  await t.step("changes no condition and emits no Warning", assertQuietFailover);

  await t.step("restores the revisions of suspended sources and fetches no newer one", async () => {
    for (const resource of SOURCES) await patch(resource, "apps", { suspend: true });
    await publish("1.1.0");
    await assertQuietFailover();
    for (const name of names) await patch(api.RELEASES, name, { timeout: "9m" });
    for (const name of names) await system.untilRolledOut(name);
    for (const name of ["git", "set", "lib", "helm", "oci"]) {
      assert.deepEqual((await target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name })).data, {
        version: "1.0.0",
      });
    }
  });

  await t.step("continues a rollout, but reports no success before the artifact is back", async () => {
    const wave = (name: string, n: number) =>
      configMap(name, {}, NS).replace("metadata: {", `metadata: {annotations: {convoy.kumodo.io/wave: "${n}"}, `);
    await registry.pushFiles("team/waves", "stable", { "a.yaml": wave("first", 0), "b.yaml": wave("second", 1) });
    const exists = (name: string) => target.get(CONFIG_MAPS, { namespace: NS, name }).then(() => true, () => false);
    await patch(api.OCI_REGISTRIES, "apps", { suspend: false });
    await leader.stop();
    // Without the health role, the rollout stays in its first wave.
    leader = cleanup.use(await start(system.dir, { kubeconfig, role: ["ociregistry,release"] }));
    await system.addRelease("waves", { spec: oci("waves") });
    await system.until("waves", (r) => r.status?.waves?.[0]?.applied === 1, "the first wave");
    assert.equal(await exists("second"), false);

    const outage = Promise.withResolvers<void>();
    registry.before = (_, response) => !!outage.promise.then(() => response.writeHead(503).end());
    await failOver();
    const { generation } = (await patch(api.RELEASES, "oci", { timeout: "8m" })).metadata;
    await until("the second wave", () => exists("second"));
    const changed = await system.until("oci", (r) => r.status?.observedGeneration === generation, "the new generation");
    assert.ok(hasCondition(changed, "Applied", "Unknown", "Progressing"));
    outage.resolve();
    await system.until("oci", (r) => hasCondition(r, "Applied", "False", "SourceFailed"), "the registry's failure");
  });
});

Deno.test("probes follow what a process can do", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const dir = cleanup.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const systemNamespace = "delivery";
  const file = (name: string) => join(dir, name);
  const server = cleanup.use(
    await start(dir, {
      role: ["apiserver"],
      storage: "memory",
      systemNamespace,
      issue: [`view=${file("view")}`],
      issueToken: [`observer=${file("observer")}`],
    }),
  );
  const url = server.ready.url!;
  const proxy = cleanup.adopt(await TcpProxy.start(Number(new URL(url).port)), (p) => p.close());
  await Deno.writeTextFile(
    file("proxied"),
    (await Deno.readTextFile(file("observer"))).replace(url, `https://127.0.0.1:${proxy.port}`),
  );
  const observe = (role: string, kubeconfig: string, logger?: Logger) =>
    start(dir, { role: [role], kubeconfig: file(kubeconfig), systemNamespace }, logger);
  const untilReady = ({ ready }: RunningProcess, expected = true) =>
    until(`readiness to be ${expected}`, async () => (await probe(ready.metrics) === "ok\n") === expected);

  await t.step("split roles and their standby are ready, and a forbidden standby is not", async () => {
    await using drift = await observe("drift", "observer");
    await using health = await observe("health", "observer");
    await Promise.all([untilReady(drift), untilReady(health)]);
    await using standby = await observe("observer", "observer");
    await using forbidden = await observe("observer", "view");
    await untilReady(standby);
    // No other process has the inspect role, so the standby takes it.
    const metrics = await probe(standby.ready.metrics, "/metrics");
    assert.doesNotMatch(metrics, /convoy_role_running\{role="(?!inspect")\S* 1/);
    await until("the denial", async () => /forbidden/.test(await probe(forbidden.ready.metrics)));
    const lease = await server.admin!.get<Lease>(LEASES, { namespace: systemNamespace, name: "convoy-observer" });
    assert.notEqual(findRoleHolder(lease, "drift")!.identity, findRoleHolder(lease, "health")!.identity);
  });

  await t.step("a loop is live but not ready while the API is absent or silent", async () => {
    const logger = captureLogger();
    proxy.mode = "refuse";
    await using observer = await observe("observer", "proxied", logger);
    await until("the cause", async () => /Cannot reach/.test(await probe(observer.ready.metrics)));
    assert.equal(await probe(observer.ready.metrics, "/healthz"), "ok\n");
    assert.ok(logger.lines.some((line) => line.message === "Not ready"));
    for (const mode of ["pass", "hold", "pass"] as const) {
      proxy.mode = mode;
      await untilReady(observer, mode === "pass");
    }
  });

  await t.step("an API server serves but is not ready during its shutdown delay", async () => {
    const clock = new FakeClock();
    const draining = await start(dir, { role: ["apiserver"], storage: "memory", shutdownDelay: "5" }, silentLogger, {
      clock,
    });
    const transport = cleanup.adopt(
      await kubeconfigFileTransport(draining.ready.kubeconfig!),
      (opened) => opened.close(),
    );
    const get = async (path: string) => await (await transport.request({ method: "GET", path })).text();
    await untilReady(draining);
    const stopped = draining.stop();
    assert.match(await probe(draining.ready.metrics), /shutting down/);
    assert.match(await get("/readyz"), /shutdown failed/);
    assert.match(await get("/api/v1/namespaces"), /NamespaceList/);
    await clock.advance(5_000);
    await stopped;
  });

  await t.step("an API server is live but not ready while it waits for etcd", async () => {
    const metricsListen = `127.0.0.1:${await freePort()}`;
    const abort = new AbortController();
    proxy.mode = "refuse";
    const flags = { role: ["apiserver"], storage: `etcd:http://127.0.0.1:${proxy.port}`, metricsListen };
    const starting = start(dir, flags, silentLogger, { signal: abort.signal });
    await until("liveness", async () => await probe(metricsListen, "/healthz").catch(String) === "ok\n");
    assert.match(await probe(metricsListen), /starting/);
    abort.abort();
    await assert.rejects(starting, { name: "AbortError" });
  });
});

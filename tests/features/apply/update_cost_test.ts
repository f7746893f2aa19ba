/** Counts the observer's reconciles and the writes to Convoy's API that one update causes. */
import assert from "node:assert/strict";
import { API_VERSION, GIT_REPOSITORIES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { hasRolledOut, readReleaseState } from "../../../shared/api/state/mod.ts";
import { Semaphore, sleep } from "../../../shared/base/runtime/mod.ts";
import type { Transport } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { EnginePool } from "../../../shared/render/pipeline/engine/pool.ts";
import { FullInstallation, PROCESSES } from "../../harness/full_installation.ts";
import { HubUser, NS } from "../../harness/hub_user.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { patch } from "../../harness/platform/patch.ts";
import { type SimulatedPlatform, startSimulatedPlatform } from "../../harness/platform/simulated.ts";

const MAX_RECONCILES = 6;
const MAX_WRITES = 11;

/** Each version changes every object. Kinds are applied one after the other. */
function createChart(objects: number, version: number, replicas: number): Record<string, string> {
  const templates = Array.from({ length: objects }, (_, i) => {
    const name = `"{{ .Release.Name }}-${i}"`;
    const metadata = `metadata: {name: ${name}, namespace: default, labels: {v: "${version}"}}`;
    return [
      deployment(name, { replicas, image: `img:${version}`, namespace: "default" }),
      configMap(name, { v: `${version}` }, "default"),
      `{apiVersion: v1, kind: ServiceAccount, ${metadata}}`,
      `{apiVersion: v1, kind: Service, ${metadata}, spec: {ports: [{port: 80}]}}`,
    ][i < 12 ? i % 4 : 1 + i % 3];
  });
  return {
    "app/Chart.yaml": "{apiVersion: v2, name: app, version: 1.0.0}",
    "app/templates/all.yaml": templates.join("\n---\n"),
  };
}

class Scenario extends AsyncDisposableStack {
  /** The duration of an apply request, and of a run of the only engine. */
  applyMs = 0;
  engineMs = 0;
  replicas = 0;
  /** The reasons that `Delayed` has had. */
  readonly delays = new Set<string>();
  readonly #releases = new Map<string, Release>();
  #platform!: SimulatedPlatform;
  #convoy!: FullInstallation;
  #version = 0;
  #writes = 0;

  constructor(private readonly size: { releases: number; objects: number }) {
    super();
  }

  async install(): Promise<void> {
    const platform = this.#platform = this.use(await startSimulatedPlatform(["c1"], false));
    const convoy = this.#convoy = this.use(
      await FullInstallation.start(platform, (inner, _, side) => side === "hub" ? inner : this.#delayApplies(inner)),
    );
    this.#delayEngine();
    await convoy.watchStorage(({ key, value }) => {
      if (/\/(release\w+|renders|events)\/.*app-/.test(key)) this.#writes++;
      if (!key.includes("/releases/")) return;
      const release: Release = JSON.parse(value);
      this.#releases.set(key, release);
      const delayed = findCondition(release.status?.conditions, "Delayed");
      if (delayed) this.delays.add(delayed.reason);
    });
    const user = new HubUser(convoy.client, "test");
    await user.addCluster("c1", platform.clusters.c1!.kubeconfig);
    const create = (resource: typeof RELEASES, name: string, spec: object) =>
      user.apply(resource, { apiVersion: API_VERSION, kind: resource.kind, metadata: { name, namespace: NS }, spec });
    await create(GIT_REPOSITORIES, "apps", platform.sources.specs.git);
    const spec = { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "app" } } };
    for (let i = 0; i < this.size.releases; i++) await create(RELEASES, `app-${i}`, spec);
    await this.update();
  }

  /** Returns the counts per Release, from a commit until `tailMs` after the last rollout. */
  async update(tailMs = 15_000): Promise<{ reconciles: number; writes: number }> {
    const { sources, clock } = this.#platform;
    const { releases, objects } = this.size;
    const commit = await sources.commit(createChart(objects, ++this.#version, this.replicas));
    for (const name of PROCESSES) this.#convoy.startProcess(name, { workersPerCluster: undefined, driftSweepMs: 1e9 });
    const before = await this.#countReconciles();
    this.#writes = 0;
    const isDone = (release: Release) =>
      release.status?.source?.revision.includes(commit) && hasRolledOut(readReleaseState(release));
    await this.#runUntil(() => this.#releases.values().every(isDone));
    const end = clock.now() + tailMs;
    await this.#runUntil(() => clock.now() >= end);
    for (const { status } of this.#releases.values()) {
      assert.deepEqual([status!.assessedRenderRef, status!.checkedRenderRef], [status!.renderRef, status!.renderRef]);
    }
    return { reconciles: (await this.#countReconciles() - before) / releases, writes: this.#writes / releases };
  }

  /** Fires each timer at its exact time, because coarser steps would merge reconciles. */
  async #runUntil(isDone: () => boolean): Promise<void> {
    const { time, time: { clock } } = this.#platform;
    const deadline = clock.now() + 180_000;
    for (await time.settle(); !isDone(); await time.settle()) {
      assert.ok(clock.now() < deadline, JSON.stringify(this.#releases.values().next().value?.status?.conditions));
      clock.moveTo(clock.next);
    }
  }

  async #countReconciles(): Promise<number> {
    const text = await this.#convoy.processes.get("observer")!.metrics.text();
    return text.matchAll(/^convoy_reconcile_total\S+ (\d+)/gm).reduce((sum, [, count]) => sum + Number(count), 0);
  }

  #delayApplies(inner: Transport): Transport {
    return {
      ...inner,
      request: async (request) => {
        if (request.method === "PATCH" && this.applyMs > 0) await sleep(this.#platform.clock, this.applyMs);
        return await inner.request(request);
      },
    };
  }

  #delayEngine(): void {
    const engine = new Semaphore(1);
    const compute = () => sleep(this.#platform.clock, this.engineMs);
    this.use(patch(EnginePool.prototype, "run", (run) =>
      function (this: EnginePool, job) {
        job.onWait?.(true);
        return engine.run(async () => {
          job.onWait?.(false);
          await compute();
          return await run.call(this, job);
        });
      }));
  }
}

for (const objects of [4, 40]) {
  Deno.test(`an update of ${objects} objects takes at most ${MAX_RECONCILES} observer reconciles`, async (t) => {
    await using scenario = new Scenario({ releases: 1, objects });
    await scenario.install();
    for (const applyMs of [0, 150]) {
      await t.step(`an apply request takes ${applyMs} ms`, async () => {
        scenario.applyMs = applyMs;
        const { reconciles, writes } = await scenario.update();
        assert.ok(reconciles >= 2 && reconciles <= MAX_RECONCILES, `${reconciles} reconciles`);
        assert.ok(writes <= MAX_WRITES, `${writes} writes`);
      });
    }
    await t.step("a busy cluster needs about 7 seconds for all objects", async () => {
      scenario.applyMs = objects === 4 ? 1_800 : 1_000;
      const { reconciles, writes } = await scenario.update();
      assert.ok(reconciles <= MAX_RECONCILES && writes <= MAX_WRITES, `${reconciles} reconciles, ${writes} writes`);
    });
    await t.step("the workloads start Pods", async () => {
      scenario.applyMs = 150;
      scenario.replicas = 2;
      // The polls of the new Pods, which begin after 10 seconds, are not counted.
      const { reconciles } = await scenario.update(5_000);
      assert.ok(reconciles <= MAX_RECONCILES, `${reconciles} reconciles`);
    });
  });
}

Deno.test("a backlog that moves adds no writes", async () => {
  await using scenario = new Scenario({ releases: 16, objects: 4 });
  await scenario.install();
  scenario.applyMs = 150;
  scenario.engineMs = 1_400;
  const { reconciles, writes } = await scenario.update();
  assert.deepEqual([...scenario.delays], []);
  assert.ok(writes <= MAX_WRITES, `${writes} writes`);
  assert.ok(reconciles <= MAX_RECONCILES, `${reconciles} reconciles`);
});

Deno.test("Releases behind a slow render report Delayed", async () => {
  await using scenario = new Scenario({ releases: 3, objects: 1 });
  await scenario.install();
  scenario.engineMs = 10_000;
  await scenario.update();
  assert.deepEqual([...scenario.delays].sort(), ["SlowRender", "WaitingForEngine", "WaitingForWorker"]);
});

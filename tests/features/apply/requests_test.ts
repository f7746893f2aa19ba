/** Counts the requests that the Release controller, the drift loop and the health loop together send to a target. */
import assert from "node:assert/strict";
import { parseRequest } from "../../../apiserver/generic/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { HOLD_FINALIZER } from "../../random/crash/objects.ts";
import { Simulation } from "../../harness/simulation.ts";
import { job } from "../../support/release/hooks.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { files, inWave, readCondition, SPEC } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS } from "../../harness/system.ts";

type Manifests = Record<string, string>;

/** The server normalizes the quantity, so only a dry run shows that this object is in sync. */
const QUOTA = `apiVersion: v1
kind: ResourceQuota
metadata: {name: quota, namespace: apps}
spec: {hard: {pods: 100}}
`;

const key = (name: string) => ({ namespace: "apps", name });
const maps = (values: Manifests): Manifests =>
  Object.fromEntries(Object.entries(values).map(([name, v]) => [name, configMap(name, { v })]));

class Scenario {
  readonly #requests: string[] = [];
  #manifests: Manifests = {};

  private constructor(readonly world: Simulation) {
    const { cluster } = world;
    const handle = cluster.handle.bind(cluster);
    cluster.handle = (request) => {
      const info = parseRequest(request.method, request.path);
      // Discovery, shared watches and the Cluster controller's requests do not grow with the number of Releases.
      const isShared = !info?.resource || info.verb === "watch" || info.verb === "list" && !info.namespace;
      const suffix = request.path.includes("dryRun") ? " (dry run)" : "";
      if (!isShared) this.#requests.push(`${info.verb} ${info.name || info.resource}${suffix}`);
      return handle(request);
    };
  }

  static async start(inOneProcess: boolean, spec: object = {}): Promise<Scenario> {
    const world = await Simulation.start({ inOneProcess, withHeartbeats: true });
    await world.applyRelease({ ...SPEC, ...spec });
    return new Scenario(world);
  }

  /** Returns the requests from the end of `change` until all loops are done, or a stopped one counts as down. */
  async measure(change: () => Promise<unknown>): Promise<string[]> {
    await change();
    this.#requests.length = 0;
    await this.world.runFor(40_000);
    return this.#requests.toSorted();
  }

  push(changed: Manifests): Promise<void> {
    this.#manifests = { ...this.#manifests, ...changed };
    return this.world.push(files(this.#manifests));
  }

  async commit(changed: Manifests): Promise<string[]> {
    const requests = await this.measure(() => this.push(changed));
    for (const type of ["Applied", "InSync", "Healthy", "RolloutSucceeded"]) {
      assert.match(await readCondition(this.world, type), /^True/);
    }
    return requests;
  }

  edit(name: string, body: object = { data: { v: "edited" } }): Promise<unknown> {
    return this.world.targetClient.patch(CONFIG_MAPS, key(name), { type: "merge", body }, { fieldManager: "edit" });
  }

  async read(name: string): Promise<unknown> {
    return Object((await this.world.targetClient.get<Unstructured>(CONFIG_MAPS, key(name))).data).v;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.world[Symbol.asyncDispose]();
  }
}

const counting = { ignore: RESTART_MODE !== undefined };

Deno.test("an updated object costs one request, and an unchanged one none", counting, async (t) => {
  await using s = await Scenario.start(true);
  await t.step("install", async () => {
    const requests = await s.commit({ ...maps({ a: "1", b: "1" }), web: deployment("web") });
    // Convoy does not watch these kinds yet, so it reads each object before applying it. The read shows whether an
    // earlier Convoy installation has already deployed the object.
    assert.deepEqual(requests, [
      ...["get a", "get b", "get web"],
      ...Array(4).fill("list pods"),
      ...["patch a", "patch apps", "patch b", "patch web"],
    ]);
  });
  await t.step("a commit that changes one object", async () => {
    assert.deepEqual(await s.commit(maps({ a: "2" })), ["patch a"]);
  });
  await t.step("a commit that changes all objects", async () => {
    const changed = { ...maps({ a: "3", b: "3" }), web: deployment("web", { image: "img:2" }) };
    assert.deepEqual(await s.commit(changed), [...Array(4).fill("list pods"), "patch a", "patch b", "patch web"]);
  });
  await t.step("an unchanged object that has drifted", async () => {
    await s.measure(() => s.edit("b"));
    assert.deepEqual(await s.commit(maps({ a: "4" })), ["patch a", "patch b"]);
    assert.equal(await s.read("b"), "3");
  });
  await t.step("a sync request", async () => {
    assert.deepEqual(await s.measure(() => s.world.request("POST", "sync")), ["get a", "get apps", "get b", "get web"]);
  });
  await t.step("an unchanged object that only a dry run can check", async () => {
    assert.ok((await s.commit({ quota: QUOTA })).includes("patch quota (dry run)"));
    assert.deepEqual(await s.commit(maps({ a: "5" })), ["patch a"]);
  });
  await t.step("an unchanged object that is edited just before the commit", async () => {
    await s.edit("b");
    await s.commit(maps({ a: "6" }));
    assert.equal(await s.read("b"), "3");
  });
});

Deno.test("an update makes only the necessary writes to Convoy's API", counting, async (t) => {
  await using s = await Scenario.start(true);
  const countWrites = async (changed: Manifests): Promise<Record<string, number>> => {
    const { writes } = s.world.injector;
    const before = writes.length;
    await s.commit(changed);
    const counts: Record<string, number> = {};
    for (const write of writes.slice(before)) {
      const [, resource, manager = ""] = /(release\w*|renders|events)\/\S+ on convoy( as convoy-\S+)?/.exec(write) ??
        [];
      if (resource) counts[resource + manager] = (counts[resource + manager] ?? 0) + 1;
    }
    return counts;
  };
  const slow = (v: string) => ({ web: deployment("web", { image: `img:${v}` }), a: inWave(configMap("a", { v }), 1) });
  await s.commit(maps({ a: "1" }));
  await t.step("objects that are healthy immediately", async () => {
    assert.deepEqual(await countWrites(maps({ a: "2" })), {
      "renders": 1,
      "releaseinventories as convoy-release-inventory": 1,
      // The start of the rollout, the end of the apply and the result.
      "releases as convoy-release-controller": 3,
      "releaseinventories as convoy-health": 1,
      "releaseinventories as convoy-drift": 1,
      // The conditions stay True, and each loop names the new Render.
      "releases as convoy-health": 1,
      "releases as convoy-drift": 1,
      "events": 1,
    });
  });
  await t.step("an apply that takes a few seconds", async () => {
    await s.commit(slow("3"));
    const counts = await countWrites(slow("4"));
    // Healthy becomes Unknown and then True. InSync stays True and names the new Render.
    assert.deepEqual([counts["releases as convoy-health"], counts["releases as convoy-drift"]], [2, 1]);
  });
});

Deno.test("a controller without an observer in its process saves the same requests", counting, async (t) => {
  await using s = await Scenario.start(false);
  const all = (v: string) => maps(Object.fromEntries(Array.from({ length: 25 }, (_, i) => [`m${i}`, v])));
  await s.commit(all("1"));
  await t.step("after a restart, only the changed object is read", async () => {
    await s.measure(() => Promise.resolve(s.world.kill("manager")));
    assert.deepEqual(await s.commit(maps({ m0: "2" })), ["get m0", "patch m0"]);
  });
  await t.step("a burst of reads starts a watch", async () => {
    await s.commit(all("3"));
    assert.deepEqual(await s.commit(all("4")), Object.keys(all("4")).map((name) => `patch ${name}`).sort());
  });
});

Deno.test("a rollout applies an unchanged object unless a current result verifies it", async (t) => {
  const drift = { ignore: [{ kind: "ConfigMap", name: "ignored", paths: ["/data/v"] }] };
  await using s = await Scenario.start(false, { drift });
  await s.commit(maps({ a: "1", b: "1", exempt: "1", ignored: "1" }));
  await t.step("drift detection is disabled on the live object", async () => {
    const annotations = { "helm.toolkit.fluxcd.io/driftDetection": "disabled" };
    await s.measure(() => s.edit("exempt", { metadata: { annotations }, data: { v: "edited" } }));
    await s.commit(maps({ a: "2" }));
    assert.equal(await s.read("exempt"), "1");
  });
  await t.step("an ignore rule is removed together with the commit", async () => {
    await s.measure(() => s.edit("ignored"));
    await s.measure(() => s.world.applyRelease({ ...SPEC, drift, suspend: true }));
    await s.measure(() => s.push(maps({ a: "3" })));
    await s.measure(() => s.world.applyRelease(SPEC));
    assert.equal(await s.read("ignored"), "1");
  });
  await t.step("the object is missing", async () => {
    await s.measure(() => s.world.targetClient.delete(CONFIG_MAPS, key("b")));
    await s.commit(maps({ a: "4" }));
    assert.equal(await s.read("b"), "1");
  });
  await t.step("the object is terminating", async () => {
    await s.measure(() => s.edit("b", { metadata: { finalizers: [HOLD_FINALIZER] } }));
    await s.world.targetClient.delete(CONFIG_MAPS, key("b"));
    await s.world.runFor(1_500);
    await s.push(maps({ a: "5" }));
    await s.world.runFor(1_000);
    assert.match(await readCondition(s.world, "Applied"), /waits for its predecessor to be deleted/);
    await s.commit({});
  });
  await t.step("the drift loop is down, also when a commit is reverted", async () => {
    await s.measure(() => Promise.resolve(s.world.kill("observer", Infinity)));
    await s.edit("b");
    for (const a of ["6", "5"]) {
      await s.measure(() => s.push(maps({ a })));
      assert.deepEqual([await s.read("a"), await s.read("b")], [a, "1"]);
    }
    await s.measure(() => Promise.resolve(s.world.restartProcess()));
  });
  await t.step("a commit is reverted before the drift loop has checked it", async () => {
    s.world.kill("observer");
    for (const a of ["7", "5"]) {
      await s.push(maps({ a }));
      await s.world.runFor(500);
      assert.equal(await s.read("a"), a);
    }
    await s.commit({});
  });
  await t.step("a hook runs before the apply", async () => {
    const requests = await s.commit({ hook: job("hook", { "convoy.kumodo.io/hook": "PreApply" }) });
    assert.ok(requests.includes("get b"));
  });
});

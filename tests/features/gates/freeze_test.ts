/** What a freeze of a Cluster holds back, and what an override lets through, on a virtual clock. */
import assert from "node:assert/strict";
import { type Cluster, CLUSTERS, RELEASES, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { formatState, readReleaseState } from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { getRelease, inWave, MINUTE, readCondition, SPEC } from "../../harness/simulated_release.ts";
import { CONFIG_MAPS } from "../../harness/system.ts";

const SHOP = { namespace: "default", name: "shop" };
const C1 = { namespace: "default", name: "c1" };
const OVERRIDE = "?overrideFreeze=outage";

/** Each version has a ConfigMap of its own, which the next one prunes. */
const commit = (version: string, image = "img:1") => ({
  "shop/web.yaml": deployment("shop", { namespace: "default", image }),
  "shop/config.yaml": inWave(configMap("shop", { version }, "default"), 1),
  "shop/own.yaml": inWave(configMap(`only-${version}`, { a: "b" }, "default"), 1),
});

const hotfix = (extra: object = {}) => ({
  mutations: [{
    name: "fix",
    target: { kind: "ConfigMap", name: "shop" },
    mergePatch: { data: { fix: "!" } },
    ...extra,
  }],
});

/** Rolls out the versions 1 and 2. */
async function start(spec: object = {}) {
  const simulation = await Simulation.start({ withAdmission: true });
  const { client, targetClient, clock } = simulation;
  const run = async (change: Promise<unknown>): Promise<void> => {
    await change;
    await simulation.runUntilIdle(MINUTE);
  };
  const patchCluster = (freeze: object | null) =>
    client.patch(CLUSTERS, C1, { type: "merge", body: { spec: { freeze } } });
  await simulation.push(commit("1"));
  await run(simulation.applyRelease({ ...SPEC, ...spec }));
  await run(simulation.push(commit("2")));
  return {
    simulation,
    run,
    freeze: (minutes = 120) => patchCluster({ reason: "sale", expiresAt: rfc3339(clock.now() + minutes * MINUTE) }),
    unfreeze: () => patchCluster(null),
    patch: (body: object) => client.patch(RELEASES, SHOP, { type: "merge", body }),
    state: async () => formatState(readReleaseState(await getRelease(simulation))),
    /** Returns the data of the ConfigMap `shop` and the versions whose own ConfigMap exists, such as `2 only-2`. */
    async live(): Promise<string> {
      const { items } = await targetClient.list<Unstructured>(CONFIG_MAPS, { namespace: "default" });
      const { version = "none", fix = "" } = Object(items.find(({ metadata }) => metadata.name === "shop")?.data);
      return [version + fix, ...items.map(({ metadata }) => metadata.name).filter((n) => /^only-/.test(n))].join(" ");
    },
    [Symbol.asyncDispose]: () => simulation[Symbol.asyncDispose](),
  };
}

Deno.test("a freeze holds commits back until its end, while drift is reported and corrected", async () => {
  await using t = await start({ drift: { mode: "Correct" } });
  const { simulation } = t;
  const readFrozen = async () =>
    findCondition((await simulation.client.get<Cluster>(CLUSTERS, C1)).status?.conditions, "Frozen")?.message;
  await t.run(t.freeze(30));
  assert.equal(await t.state(), "Ready,Frozen");
  assert.match(await readFrozen() ?? "", /^Cluster c1 is frozen until \S+Z by user \(sale\)$/);

  await t.run(simulation.push(commit("3")));
  assert.equal(await t.live(), "2 only-2");
  assert.equal(await t.state(), "Waiting,Frozen,Behind");
  assert.equal(
    await readCondition(simulation, "Applied"),
    `Unknown Frozen: The rollout of main@sha1:0003 waits: ${await readFrozen()}`,
  );
  assert.equal((await getRelease(simulation)).status?.next?.revision, "main@sha1:0003");
  await t.run(simulation.targetClient.patch(CONFIG_MAPS, SHOP, { type: "merge", body: { data: { version: "edit" } } }));
  assert.equal(await t.live(), "2 only-2");

  await simulation.runFor(30 * MINUTE);
  assert.deepEqual([await t.live(), await t.state(), await readFrozen()], ["3 only-3", "Ready", undefined]);
});

Deno.test("an override covers one request: not a waiting commit, the next commit or a later freeze", async () => {
  await using t = await start();
  const { simulation } = t;
  await t.run(t.freeze());
  await t.run(simulation.push(commit("3")));
  const first = (await getRelease(simulation)).status!.renders![0]!.renderRef;
  for (
    const request of [
      () => simulation.request("POST", "sync", { fetch: false }),
      () => simulation.request("PUT", "pin", { renderRef: first }),
      () => simulation.request("PUT", "mutations", hotfix()),
      () => simulation.request("POST", "lifecycle", { action: "Rollback" }),
      () => simulation.request("POST", "lifecycle", { action: "Restart" }),
      () => t.patch({ spec: hotfix() }),
      () => t.patch({ spec: { desiredState: "Retired" } }),
    ]
  ) {
    await assert.rejects(
      request(),
      { code: 409, message: /Cluster c1 is frozen until .* For a hotfix/ },
      String(request),
    );
  }

  await t.run(simulation.request("PUT", `mutations${OVERRIDE}`, hotfix()));
  assert.equal(await t.live(), "2! only-2");
  await t.run(simulation.request("POST", `lifecycle${OVERRIDE}`, { action: "Rollback" }));
  assert.equal(await t.live(), "1! only-1");
  await t.run(simulation.request("DELETE", `pin${OVERRIDE}`));
  assert.equal(await t.live(), "3! only-3");
  await t.run(simulation.push(commit("4")));
  assert.equal(await t.live(), "3! only-3");

  await simulation.request("POST", `sync${OVERRIDE}`, { fetch: false });
  await simulation.settle();
  simulation.kill("manager");
  await t.run(simulation.push(commit("5")));
  // Pruning needs a commit that is not held back, because a newer one may have moved the object to another Release.
  assert.equal(await t.live(), "4! only-3 only-4");
  const { revision, result, freezeOverrides } = (await getRelease(simulation)).status!.history!.at(-1)!;
  assert.deepEqual([revision, result], ["main@sha1:0004", "Succeeded"]);
  assert.deepEqual(freezeOverrides?.map(({ by, reason }) => [by, reason]), [["user", "outage"]]);

  await t.run(t.patch({ metadata: { annotations: { [SYNC_REQUESTED_AT]: "2030-01-01T00:00:00Z" } } }));
  assert.equal(await t.live(), "4! only-3 only-4");
  await t.run(simulation.request("POST", `sync${OVERRIDE}`, { fetch: false, revision: "main@sha1:0005" }));
  await t.run(t.unfreeze());
  await t.run(simulation.push(commit("6")));
  await t.run(t.freeze());
  await t.run(simulation.push(commit("5")));
  assert.equal(await t.live(), "6! only-6");
});

Deno.test("the override of a revision that does not render, or that is not the newest, deploys no other", async () => {
  await using t = await start();
  const { simulation } = t;
  await t.run(t.freeze());
  await t.run(simulation.push({ ...commit("3"), "shop/bad.yaml": "{" }));
  await t.run(simulation.request("POST", `sync${OVERRIDE}`, { fetch: false }));
  await t.run(simulation.push(commit("4")));
  await t.run(simulation.request("POST", `sync${OVERRIDE}`, { fetch: false, revision: "main@sha1:0002" }));
  assert.equal(await t.live(), "2 only-2");
  const { metadata, status } = await getRelease(simulation);
  assert.equal(status?.handledSyncRequest, metadata.annotations![SYNC_REQUESTED_AT]);
});

Deno.test("an override in an applied manifest covers that apply, and can be removed from it", async () => {
  await using t = await start();
  const { simulation } = t;
  const at = (path: string) => ({ ...SPEC, source: { git: { repository: "apps", path } } });
  const copy = (version: string) => ({ [`v${version}/a.yaml`]: configMap("shop", { version }, "default") });
  const freezeOverride = { id: "1", reason: "outage", by: "another user", generation: 99 };
  await t.run(t.freeze());
  await t.run(simulation.push({ ...commit("2"), ...copy("3"), ...copy("4") }));
  await t.run(simulation.applyRelease({ ...at("v3"), freezeOverride }));
  assert.equal(await t.live(), "3");
  assert.equal((await getRelease(simulation)).spec.freezeOverride?.by, "user");
  await t.run(simulation.applyRelease({ ...at("v4"), freezeOverride }));
  assert.equal(await t.live(), "3");
  await t.run(simulation.applyRelease({ ...at("v4"), freezeOverride: { id: "2", reason: "outage" } }));
  assert.equal(await t.live(), "4");
  await t.run(simulation.applyRelease(at("v3")));
  assert.deepEqual([await t.live(), (await getRelease(simulation)).spec.freezeOverride], ["4", undefined]);
});

Deno.test("a pin or mutation that expires during a freeze stays on the cluster, without drift", async () => {
  await using t = await start();
  const { simulation } = t;
  const expiresAt = rfc3339(simulation.clock.now() + 20 * MINUTE);
  await t.run(simulation.request("PUT", "mutations", hotfix({ expiresAt })));
  await t.run(t.freeze());
  await t.run(simulation.request("PUT", "pin", { revision: "main@sha1:0002", expiresAt }));
  await t.run(simulation.push(commit("3")));
  await simulation.runFor(40 * MINUTE);
  assert.deepEqual([await t.live(), await t.state()], ["2! only-2", "Waiting,Mutated,Frozen,Behind"]);
  await t.run(t.unfreeze());
  assert.deepEqual([await t.live(), await t.state()], ["3 only-3", "Ready"]);
});

Deno.test("a running rollout finishes or is rolled back, but one that had failed before the freeze waits", async () => {
  await using t = await start({ remediation: { rollback: true }, timeout: "1m" });
  const { simulation } = t;
  const freezeDuring = async (files: Record<string, string>): Promise<void> => {
    await t.unfreeze();
    await simulation.push(files);
    await simulation.settle();
    assert.equal((await getRelease(simulation)).status?.history?.at(-1)?.result, "Progressing");
    await t.freeze();
    await simulation.runFor(5 * MINUTE);
  };
  await freezeDuring(commit("3", "img:2"));
  assert.equal(await t.live(), "3 only-3");
  await freezeDuring(commit("4", "img:broken"));
  assert.match(await readCondition(simulation, "Applied"), /^False RolledBack/);
  assert.match(await readCondition(simulation, "Healthy"), /^True/);

  await t.unfreeze();
  simulation.cluster.faults.set({ crash: [{ name: "shop" }] });
  await simulation.applyRelease({ ...SPEC, timeout: "1m" });
  await simulation.push(commit("5", "img:3"));
  await simulation.runFor(5 * MINUTE);
  await t.run(t.freeze());
  simulation.cluster.faults.set({});
  await simulation.runFor(15 * MINUTE);
  assert.equal(await t.live(), "3 only-3");
  await t.run(t.unfreeze());
  assert.equal(await t.live(), "5 only-5");
});

Deno.test("a freeze holds back a prune that was blocked, and a deletion until it is overridden", async () => {
  await using t = await start();
  const { simulation } = t;
  await t.patch({ spec: { maxPrune: 0 } });
  await t.run(simulation.push(commit("3")));
  await t.run(t.freeze());
  await t.run(t.patch({ spec: { maxPrune: null } }));
  assert.equal(await t.live(), "3 only-2 only-3");
  await t.run(simulation.request("POST", `sync${OVERRIDE}`, { fetch: false }));
  assert.equal(await t.live(), "3 only-3");

  await t.run(simulation.deleteRelease());
  assert.equal(await t.live(), "3 only-3");
  assert.match(
    await readCondition(simulation, "Applied"),
    /^Unknown Frozen: The uninstall waits: Cluster c1 is frozen/,
  );
  await t.run(t.patch({ spec: { freezeOverride: { id: "delete", reason: "leak" } } }));
  assert.equal(await t.live(), "none");

  await t.run(simulation.applyRelease(SPEC));
  assert.deepEqual([await t.live(), await t.state()], ["none", "Waiting,Frozen"]);
  await t.run(simulation.deleteRelease());
  assert.equal(await ignoreNotFound(getRelease(simulation)), undefined);
});

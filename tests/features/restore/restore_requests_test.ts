/** A restored Release tells the requests in its backup from later ones, and checks what its backup reports as applied. */
import assert from "node:assert/strict";
import { markRestored } from "../../../apiserver/backup/objects.ts";
import { suggestNextSteps } from "../../../cli/explain/next_steps.ts";
import { RELEASE_SET, RELEASES, RESTORE_CONFIRMED } from "../../../shared/api/mod.ts";
import { listConditions } from "../../../shared/api/state/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import type { Simulation } from "../../harness/simulation.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import {
  files,
  getRelease,
  MINUTE,
  readCondition,
  requestAction,
  startWithRelease,
} from "../../harness/simulated_release.ts";
import { CONFIG_MAPS, DEPLOYMENTS } from "../../harness/system.ts";

const manifests = (a = "1") => ({
  config: configMap("config", { a, b: "1" }),
  extra: configMap("extra", {}),
  web: deployment("web"),
});
const key = (name: string) => ({ namespace: "apps", name });
const hotfix = (data: object) => ({
  mutations: [{ name: "hotfix", target: { kind: "ConfigMap", name: "config" }, mergePatch: { data } }],
});

async function annotate(simulation: Simulation, annotations: unknown): Promise<void> {
  const body = { metadata: { annotations } };
  await simulation.client.patch(RELEASES, { namespace: "default", name: "shop" }, { type: "merge", body });
}

/** Marks the Release as a restore does, and makes a change before the controller starts. Returns `Applied`. */
async function restore(simulation: Simulation, change: () => Promise<unknown>): Promise<string> {
  simulation.kill("manager", Infinity);
  const release = await getRelease(simulation) as unknown as Unstructured;
  markRestored(release, 0, false);
  await annotate(simulation, release.metadata.annotations);
  await change();
  simulation.restartProcess();
  await simulation.runUntilIdle(MINUTE);
  return await readCondition(simulation, "Applied");
}

async function readData(simulation: Simulation, name = "config"): Promise<unknown> {
  const live = await ignoreNotFound(simulation.targetClient.get<Unstructured>(CONFIG_MAPS, key(name)));
  return live && (live.data ?? {});
}

Deno.test("a restored Release does not report an object as applied that it no longer has", async () => {
  await using simulation = await startWithRelease(manifests());
  const { targetClient } = simulation;
  const missing = await restore(simulation, () => targetClient.delete(CONFIG_MAPS, key("extra")));
  assert.match(missing, /^False RestoreBlocked.*create ConfigMap apps\/extra again/);
  assert.equal(await readData(simulation, "extra"), undefined);
  await annotate(simulation, { [RESTORE_CONFIRMED]: "true" });
  await simulation.runUntilIdle(MINUTE);
  assert.match(await readCondition(simulation, "Applied"), /^True/);
  assert.deepEqual(await readData(simulation, "extra"), {});

  const metadata = {
    labels: { "convoy.kumodo.io/release-uid": "other" },
    annotations: { "convoy.kumodo.io/release": "default/other" },
  };
  const moved = await restore(
    simulation,
    () => targetClient.patch(CONFIG_MAPS, key("extra"), { type: "merge", body: { metadata } }),
  );
  assert.match(moved, /^False RestoreBlocked.*ConfigMap apps\/extra, which another Release/);
});

Deno.test("a request that is made after a restore starts without a confirmation", async (t) => {
  await using simulation = await startWithRelease(manifests("0"));
  await simulation.push(files(manifests()));
  await simulation.runUntilIdle(MINUTE);
  const mutate = (data: object) => () => simulation.request("PUT", "mutations", hotfix(data));
  const readWeb = () => ignoreNotFound(simulation.targetClient.get<Unstructured>(DEPLOYMENTS, key("web")));

  await t.step("a hotfix", async () => {
    assert.match(await restore(simulation, mutate({ a: "2" })), /^True/);
    assert.deepEqual(await readData(simulation), { a: "2", b: "1" });
  });
  await t.step("a hotfix that replaces the one in the backup", async () => {
    assert.match(await restore(simulation, mutate({ b: "2" })), /^True/);
    assert.deepEqual(await readData(simulation), { a: "1", b: "2" });
  });
  await t.step("a rollback", async () => {
    assert.match(await restore(simulation, () => requestAction(simulation, "Rollback")), /^True/);
    assert.deepEqual(await readData(simulation), { a: "0", b: "2" });
  });
  await t.step("a hotfix of a pinned Release", async () => {
    assert.match(await restore(simulation, mutate({ b: "3" })), /^True/);
    assert.deepEqual(await readData(simulation), { a: "0", b: "3" });
  });
  await t.step("a suspension", async () => {
    assert.doesNotMatch(await restore(simulation, () => requestAction(simulation, "Suspend")), /RestoreBlocked/);
    assert.equal(((await readWeb())!.spec as { replicas: number }).replicas, 0);
  });
  await t.step("a retirement", async () => {
    assert.doesNotMatch(await restore(simulation, () => requestAction(simulation, "Retire")), /RestoreBlocked/);
    assert.equal(await readWeb(), undefined);
  });
});

Deno.test("a hotfix after a restore does not undo another field that Convoy applied after the backup", async () => {
  await using simulation = await startWithRelease(manifests());
  await simulation.request("PUT", "mutations", hotfix({ a: "2" }));
  await simulation.runUntilIdle(MINUTE);
  // The backup lacks that mutation.
  simulation.kill("manager", Infinity);
  await simulation.request("PUT", "mutations", { mutations: [] });
  const applied = await restore(simulation, () => simulation.request("PUT", "mutations", hotfix({ b: "2" })));
  assert.match(applied, /^False RestoreBlocked.*apps\/config \(\.data\.a\)/);
  assert.deepEqual(await readData(simulation), { a: "2", b: "1" });
});

Deno.test("a restored Release of a set names its inputs, and no revision that the set may lack", async () => {
  const variablesFrom = [{ kind: "Secret", name: "settings", optional: true }];
  await using simulation = await startWithRelease(manifests(), { render: { substitute: { variablesFrom } } });
  const applied = await restore(simulation, async () => {
    const body = { metadata: { labels: { [RELEASE_SET]: "web" } } };
    await simulation.client.patch(RELEASES, { namespace: "default", name: "shop" }, { type: "merge", body });
    await simulation.targetClient.delete(CONFIG_MAPS, key("extra"));
  });
  assert.match(applied, /^False RestoreBlocked.*next revision.*ReleaseSet web.*bring Secret settings up to date/);
  assert.doesNotMatch(applied, /--revision/);
  const release = await getRelease(simulation);
  const condition = listConditions(release).find(({ type }) => type === "Applied")!;
  assert.deepEqual(suggestNextSteps(release, condition, () => "").map(({ command }) => command), [
    "convoy status releaseset/web",
    "convoy diff shop",
  ]);
});

/** A later step gets only content that the earlier ones really ran, and only while their gates are open. */
import assert from "node:assert/strict";
import { EVENTS, RELEASES } from "../../../shared/api/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { SET } from "../../harness/simulated_set.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";
import { APPROVED_PROD, CANARY, Incident, manifest, PROD } from "./incident.ts";

for (const [when, seconds] of [["before", 5], ["after", 150]] as const) {
  Deno.test(`a canary that is repaired by hand ${when} its timeout promotes nothing`, async () => {
    await using set = await Incident.start();
    await set.commit("2-start-999s");
    await set.expect(seconds, "2-start-999s 1 1");
    await set.setImage("a", "1");
    await set.expect(
      90,
      "1 1 1",
      when === "before" ? /in sync.*Deployment.*image/ : /^Failed.*Deployment.*another image/,
    );
    await set.rollOut("3");
    await set.expect(0, "3 3 3");
  });
}

Deno.test("a canary that is repaired through its Release promotes nothing", async () => {
  await using set = await Incident.start();
  await set.commit("2-start-999s");
  await set.edit({ render: { kustomize: { images: [{ name: "img", newTag: "1" }] } } }, RELEASES, "web-a");
  await set.expect(90, "1 1 1", /web-a has settings in spec.render that the set did not write/);
});

Deno.test("a pass does not count while the canary runs something else", async () => {
  await using set = await Incident.start({ steps: [CANARY, APPROVED_PROD] });
  await set.commit("2");
  await set.expect(50, "2 1 1", /^WaitingForApproval/);
  await set.setImage("a", "1");
  await set.expect(15, "1 1 1", /in sync/);
  await set.run("approve web --step prod");
  await set.expect(30, "1 1 1", /in sync/);
  await set.setImage("a", "2");
  await set.expect(90, "2 2 2", /^Succeeded/);
});

Deno.test("a changed workload without Pods proves nothing where it has Pods, and delays nothing else", async () => {
  await using set = await Incident.start();
  await set.commit("2", "bc", { "a/web.yaml": manifest("2", 0) });
  await set.expect(60, "2 1 1", /^WaitingForClusters: Deployment web has changed, but has run no Pod on a.*--skip/);
  await set.run("approve web --step canary --skip --reason idle");
  await set.expect(50, "2 2 2", /^Succeeded/);
  const everywhere = (file: string, text: string) => Object.fromEntries([..."abc"].map((c) => [`${c}/${file}`, text]));
  await set.commitFiles(everywhere("map.yaml", configMap("settings", {}, "default")));
  await set.expect(15, "2 2 2", /^Succeeded/);
  await set.commitFiles(everywhere("web.yaml", manifest("3", 0)));
  await set.expect(15, "3 3 3", /^Succeeded/);
});

/** Makes the Release of c wait for a paused dependency. */
async function startDelayed(strategy: object): Promise<Incident> {
  const set = await Incident.start(strategy);
  await set.commitFiles({ "db/map.yaml": configMap("db", {}, "default") });
  const spec = { cluster: { name: "c" }, source: { git: { repository: "apps", path: "db" } }, suspend: true };
  await set.system.apply(RELEASES, "db", { spec });
  await set.edit({ dependsOn: [{ name: "db" }] }, RELEASES, "web-c");
  return set;
}

Deno.test("a withdrawn revision does not start later, and the set names the clusters that have it", async () => {
  await using set = await startDelayed({ onFailure: "Rollback" });
  await set.commit("2", "bc", { "a/web.yaml": manifest("2-crash-70s") });
  await set.expect(50, "2-crash-70s 2 1");
  await set.expect(60, "1 2 1", /^RolledBack.*is already on b: convoy rollback releaseset\/web --step 2/);
  await set.run("unpause db");
  await set.expect(40, "1 2 1");
  assert.match(await set.run("get releases web-c -o yaml"), /WaitingForPromotion/);
  await set.run("rollback releaseset/web --step 2 --wait");
  await set.expect(0, "1 1 1");
});

const CLOSED = { strategy: { windows: [{ schedule: "0 0 29 2 *", duration: "1m" }] } };
for (const [gate, spec] of Object.entries({ window: CLOSED, pause: { suspend: true } })) {
  Deno.test(`a ${gate} also holds a Release that was updated before, and has not started`, async () => {
    await using set = await startDelayed({});
    await set.commit("2");
    await set.expect(50, "2 2 1");
    await set.edit(spec);
    await set.run("unpause db");
    await set.expect(40, "2 2 1");
    await set.edit({ suspend: false, strategy: { windows: null } });
    await set.expect(50, "2 2 2", /^Succeeded/);
  });
}

Deno.test("a cluster that joins waits for the override that was written for it", async () => {
  await using set = await Incident.start({ steps: [CANARY, APPROVED_PROD] }, "ab");
  await set.edit({ template: { spec: { source: { git: { path: "b" } } } } });
  await set.run("approve web --step prod");
  await set.edit({ overrides: [{ clusters: { names: ["c"] }, spec: { observeOnly: true } }] });
  await set.expect(5, "1 1 -", /^Succeeded/);
  await set.join("c");
  await set.expect(30, "1 1 -", /^WaitingForApproval.*no Release yet on c/);
  await set.run("approve web --step prod");
  await set.expect(30, "1 1 -", /^Succeeded.*1 cluster only observed/);
});

Deno.test("a Cluster that is listed by name and does not exist makes the set wait", async () => {
  await using set = await Incident.start({}, "ab");
  await set.edit({ clusters: { selector: null, names: [..."abc"] } });
  await set.commit("2");
  await set.expect(90, "2 2 -", /^WaitingForClusters: Cluster c does not exist/);
  await set.join("c");
  await set.expect(60, "2 2 2", /^Succeeded/);
});

Deno.test("an edit of the steps does not repeat a soak period", async () => {
  const canary = { ...CANARY, soak: "2m" };
  await using set = await Incident.start({ steps: [canary, PROD] });
  await set.commit("2");
  await set.expect(80, "2 1 1", /^Soaking/);
  await set.edit({ strategy: { steps: [canary, { clusters: { names: ["b"] } }] } });
  await set.expect(20, "2 1 1", /^Soaking/);
  await set.expect(35, "2 2 1");
});

Deno.test("the history and an event name the user who removed an approval", async () => {
  await using set = await Incident.start({ steps: [CANARY, APPROVED_PROD] });
  await set.commit("2");
  await set.expect(50, "2 1 1", /^WaitingForApproval/);
  await set.edit({ strategy: { steps: [CANARY, PROD] } });
  await set.edit({ strategy: { steps: [CANARY, APPROVED_PROD] } });
  await set.expect(50, "2 2 2");
  const edit = /\w removed the approval of step 2 \(prod\)/;
  assert.match(await set.run("history releaseset/web --step prod"), edit);
  assert.match(JSON.stringify(await set.system.client.list(EVENTS)), edit);
});

Deno.test("scaling a crashed canary to zero does not erase its failure", async () => {
  await using set = await Incident.start({ steps: [{ ...CANARY, soak: "5m" }, PROD] });
  await set.edit({ template: { spec: { drift: { ignore: [{ kind: "Deployment", paths: ["/spec/replicas"] }] } } } });
  await set.commit("2-crash-60s");
  await set.expect(80, "2-crash-60s 1 1", /^Failed.*exit code 1/);
  const scaleDown = { type: "merge", body: { spec: { replicas: 0 } } } as const;
  await set.system.platform.clusters["a"]!.client.patch(DEPLOYMENTS, SET, scaleDown);
  await set.expect(60, "2-crash-60s 1 1", /^Failed/);
});

Deno.test("a canary that keeps crashing does not pass between its crashes", async () => {
  await using set = await Incident.start({ steps: [CANARY, APPROVED_PROD] });
  await set.commit("2-crash-55s");
  await set.expect(70, "2-crash-55s 1 1", /^Failed/);
  for (let i = 0; i < 30; i++) await set.expect(5, "2-crash-55s 1 1", /^Failed/);
});

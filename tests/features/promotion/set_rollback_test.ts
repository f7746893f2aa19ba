/** What a cluster has passed or is pinned to outlasts new revision IDs, edits of the steps and changes of their members. */
import assert from "node:assert/strict";
import { APPROVED_PROD, CANARY, Incident, PROD } from "./incident.ts";

const ROLLBACK = "rollback releaseset/web --step prod --wait";

Deno.test("a commit for the canary during production's soak does not make a rollback go back further", async () => {
  await using set = await Incident.start({ steps: [CANARY, { ...PROD, soak: "1m" }] });
  await set.rollOut("2");
  await set.commit("3");
  await set.expect(45, "3 3 3", /^Soaking/);
  await set.rollOut("4", "a");
  await set.run(ROLLBACK);
  await set.expect(0, "4 2 2");
  await set.run(ROLLBACK);
  await set.expect(0, "4 1 1");
  assert.match(await set.run(ROLLBACK, 1), /no earlier revision has passed it/);
});

Deno.test("a rollback passes over edits and commits that changed nothing on the clusters", async () => {
  await using set = await Incident.start();
  await set.rollOut("2");
  await set.edit({ strategy: { steps: [CANARY, { ...PROD, clusters: { names: [..."bcd"] } }] } });
  await set.commitFiles({ "b/README.md": "Notes" });
  await set.expect(20, "2 2 2", /^Succeeded/);
  await set.run(ROLLBACK);
  await set.expect(0, "2 1 1");
});

Deno.test("a rollback returns each cluster to its own previous content", async () => {
  await using set = await Incident.start();
  await set.run("pause web-c");
  await set.rollOut("2");
  await set.rollOut("3");
  await set.run("unpause web-c");
  await set.expect(60, "3 3 3");
  await set.rollOut("4", "b");
  assert.match(await set.run(ROLLBACK), /c: not affected by the last change/);
  await set.expect(0, "3 3 3");
  assert.match(await set.run(ROLLBACK), /c: returns to/);
  await set.expect(0, "3 2 1");
});

Deno.test("a cluster of a pinned step does not replace a paused canary", async () => {
  await using set = await Incident.start({ steps: [{ upTo: 1 }, { name: "prod" }] });
  await set.rollOut("2");
  await set.run(ROLLBACK);
  await set.run("pause web-a");
  await set.commit("3");
  await set.expect(60, "2 1 1", /^WaitingForClusters.*web-a is paused/);
});

Deno.test("an automatic rollback outlasts a pin, an edit of the steps and a commit for other clusters", async () => {
  await using set = await Incident.start({ onFailure: "Rollback" });
  await set.commit("2-crash-8s");
  await set.expect(60, "1 1 1", /^RolledBack/);
  await set.run("rollback releaseset/web --wait");
  await set.run("unpin releaseset/web");
  await set.expect(5, "1 1 1", /^RolledBack.*convoy sync tries again/);
  await set.edit({ strategy: { steps: [CANARY] } });
  await set.expect(0, "1 1 1", /^RolledBack/);
  await set.commit("3", "b");
  await set.expect(0, "1 1 1", /^RolledBack/);
  await set.run("sync releaseset/web");
  await set.expect(5, "2-crash-8s 1 1");
  await set.rollOut("4");
  await set.expect(0, "4 4 4");
});

Deno.test("a deleted Release is recreated while the canary is rolled back", async () => {
  await using set = await Incident.start();
  await set.rollOut("2");
  await set.run("rollback releaseset/web --step canary --wait");
  await set.run("pause releaseset/web");
  await set.deleteRelease("b");
  await set.expect(20, "1 - 2", /no Release yet on b/);
  await set.run("unpause releaseset/web");
  await set.expect(20, "1 2 2", /^Pinned/);
});

Deno.test("a pin outlasts an edit of the steps, which stops the set only if it moves pinned clusters", async () => {
  await using set = await Incident.start();
  await set.rollOut("2");
  await set.rollOut("3");
  await set.run(ROLLBACK);
  await set.edit({ strategy: { steps: [CANARY, { name: "prod", clusters: { names: [..."bcd"] } }] } });
  await set.commit("4");
  await set.expect(60, "4 2 2", /^Pinned/);
  await set.run(ROLLBACK);
  await set.expect(0, "4 1 1");
  await set.edit({ strategy: { steps: [CANARY, { clusters: { names: ["b"] } }, { name: "prod" }] } });
  await set.expect(60, "4 1 1", /^PinOutdated/);
  assert.match(await set.run(ROLLBACK, 1), /revert that change, or run convoy unpin/);
  await set.run("unpin releaseset/web");
  await set.expect(120, "4 4 4", /^Succeeded/);
});

Deno.test("content that a rollback has restored is not called withdrawn", async () => {
  await using set = await Incident.start();
  await set.rollOut("2", "b");
  await set.rollOut("3");
  await set.run(ROLLBACK);
  await set.run(ROLLBACK);
  await set.edit({ strategy: { steps: [CANARY, { clusters: { names: ["b"] }, approval: "Required" }] } });
  await set.run("unpin releaseset/web");
  await set.expect(20, "3 1 1", /^WaitingForApproval(?!.*withdrawn)/);
});

Deno.test("the end of a rollback's pin does not bring back what an earlier rollback has undone", async () => {
  await using set = await Incident.start();
  await set.rollOut("2", "b");
  await set.run(ROLLBACK);
  await set.commit("3");
  await set.edit({ strategy: { steps: [CANARY, { clusters: { names: ["b"] } }, PROD] } });
  await set.run("unpin releaseset/web");
  await set.expect(130, "3 3 3", /^Succeeded/);
  await set.edit({ strategy: { steps: [CANARY, APPROVED_PROD] } });
  await set.run("rollback releaseset/web --wait");
  await set.expect(0, "1 1 1");
  await set.run("unpin releaseset/web");
  await set.expect(20, "1 1 1", /rolled back/);
  await set.run("approve web --step canary");
  await set.expect(60, "3 1 1", /^WaitingForApproval/);
  await set.run("approve web --step prod --wait");
  await set.expect(0, "3 3 3");
});

Deno.test("the wait for a hotfix lasts until its Pods have stayed up", async () => {
  await using set = await Incident.start({ steps: [CANARY, APPROVED_PROD] });
  for (const [version, code] of [["2-crash-20s", 1], ["3", 0]] as const) {
    await set.commit(version);
    const { revision } = (await set.system.read()).status!;
    await set.run(`pin releaseset/web --step prod --revision ${revision} --wait`, code);
    await set.expect(0, `${version} ${version} ${version}`);
  }
});

Deno.test("a rollback of all steps deploys nothing to a step that no earlier content has passed", async () => {
  await using set = await Incident.start({}, "ab");
  const steps = [CANARY, { clusters: { names: ["b"] } }, APPROVED_PROD];
  await set.edit({ template: { spec: { source: { git: { path: "b" } } } }, strategy: { steps } });
  await set.join("c");
  await set.commit("2");
  await set.expect(90, "2 2 -", /^WaitingForApproval/);
  await set.run("rollback releaseset/web --wait");
  await set.expect(20, "1 1 -", /no Release yet on c/);
  await set.run("unpin releaseset/web");
  await set.run("approve web --step 2");
  await set.expect(90, "2 2 -", /^WaitingForApproval/);
  await set.run("approve web --step prod --wait");
  assert.match(await set.run("rollback releaseset/web", 1), /step 3 \(prod\).*--step/);
  await set.expect(10, "2 2 2");
});

Deno.test("a rollback says that the step was rolled back automatically, and a second one goes further", async () => {
  await using set = await Incident.start({ onFailure: "Rollback" });
  await set.rollOut("2");
  await set.commit("3-crash-8s");
  await set.expect(60, "2 2 2", /^RolledBack/);
  assert.match(await set.run("rollback releaseset/web --step canary --wait"), /a: already rolled back automatically/);
  await set.run("rollback releaseset/web --step canary --wait");
  await set.expect(0, "1 2 2");
});

Deno.test("drift on a rolled-back canary holds its revision until the drift ends", async () => {
  await using set = await Incident.start({ onFailure: "Rollback", onChange: "Queue", steps: [CANARY, APPROVED_PROD] });
  await set.commit("2");
  await set.expect(45, "2 1 1");
  const { revision } = (await set.system.read()).status!;
  await set.commit("3-crash-8s");
  await set.expect(60, "2 1 1", /^RolledBack/);
  await set.setImage("a", "1");
  await set.expect(15, "1 1 1", /Later steps do not get \w+ until a is in sync/);
  await set.run(`approve web --step prod --revision ${revision}`);
  await set.expect(15, "1 1 1");
  await set.setImage("a", "2");
  await set.expect(45, "2 2 2");
});

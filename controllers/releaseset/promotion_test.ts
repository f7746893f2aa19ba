/** Tests the revision of each step through the reconciler, with a restart before most reconciles. */
import assert from "node:assert/strict";
import {
  type CheckStatus,
  CLUSTERS,
  FETCH_ONLY_REQUEST,
  RELEASE_SETS,
  RELEASES,
  RENDERS,
  SET_NEXT,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { failure } from "../../shared/kube/client/mod.ts";
import { getRevision, listSteps } from "../../shared/api/state/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { checkStatus, RevisionTracker } from "../../shared/relations/mod.ts";
import { ReleaseSetFixture } from "../../tests/support/release/release_set_fixture.ts";

const NS = "default";
const MINUTE = 60_000;
const selector = (env: string) => ({ selector: { matchLabels: { env } } });

/** A set with the staging cluster `a` and the production clusters `p` and `q`. Each version is a source path. */
class Pipeline extends ReleaseSetFixture {
  #spec: Record<string, unknown> = {};

  static async start(strategy: object = {}, staging: object = {}, prod: object = {}, spec: object = {}) {
    const set = new Pipeline();
    await set.applyClusters(["a"], { env: "staging" });
    await set.applyClusters(["p", "q"], { env: "prod" });
    const steps = [{ name: "staging", clusters: selector("staging") }, { name: "prod", clusters: selector("prod") }];
    set.#spec = { ...spec, strategy: { maxUnavailable: 3, steps } };
    await set.commit("v1");
    await set.settle();
    // The gates are added afterwards, which starts no rollout.
    const gated = [{ ...steps[0], ...staging }, { ...steps[1], ...prod }];
    set.#spec = { ...spec, strategy: { maxUnavailable: 3, steps: gated, ...strategy } };
    await set.commit("v1");
    await set.assertState("True Succeeded", "a:v1 p:v1 q:v1");
    return set;
  }

  async commit(version: string): Promise<string> {
    await this.set(this.#spec, version);
    await this.runReconciles();
    return (await this.read()).status!.revision!;
  }

  /** Lets the rollouts on these clusters succeed. */
  async settle(clusters?: string[]): Promise<void> {
    for (let i = 0; i < 4; i++) {
      await this.restart();
      await this.runReconciles();
      await this.finishRollouts("True", clusters);
    }
    await this.runReconciles();
  }

  async fail(cluster: string): Promise<void> {
    await this.finishRollouts("False", [cluster]);
    const release = await this.release(cluster);
    const conditions = release.status!.conditions!.map((c) =>
      c.type === "Applied" ? { ...c, reason: "ApplyFailed" } : c
    );
    await this.client.update(RELEASES, { ...release, status: { conditions } }, { subresource: "status" });
    await this.runReconciles();
  }

  async wait(minutes: number): Promise<void> {
    await this.clock.advance(minutes * MINUTE);
    await this.runReconciles();
  }

  async patch(body: object, resource = RELEASE_SETS, name = "web"): Promise<void> {
    await this.client.patch(resource, { namespace: NS, name }, { type: "merge", body });
    await this.runReconciles();
  }

  approve = (revision: string) => this.patch({ spec: { approvals: { steps: [{ step: 2, revision, by: "ann" }] } } });
  hold = (cluster: string, spec: object) => this.patch({ spec }, RELEASES, `web-${cluster}`);

  async message(step: number): Promise<string> {
    return listSteps(await this.read())[step - 1]!.message ?? "";
  }

  async history(step: number): Promise<string[]> {
    const { history = [] } = (await this.read()).status!;
    return history.filter((entry) => entry.step === step).map((e) => [e.trigger, e.result, e.by].join(" ").trim());
  }
}

const APPROVAL = { approval: "Required" };

Deno.test("rolling back the canary keeps its revision from production, until a fix has passed", async () => {
  for (const hasFailed of [true, false]) {
    await using set = await Pipeline.start();
    await set.applyClusters(["b"], { env: "staging" });
    await set.settle();
    await set.commit("bad");
    if (hasFailed) await set.fail("a");
    await set.hold("a", { pin: { revision: "v1" } });
    await set.settle();
    await set.assertState("False Failed", "a:bad b:bad p:v1 q:v1");
    await set.patch({ spec: { overrides: [{ clusters: selector("prod"), spec: { timeout: "9m" } }] } });
    await set.settle();
    await set.assertState("False Failed", "a:bad b:bad p:v1 q:v1");
    await set.commit("fix");
    await set.hold("a", { pin: null });
    await set.settle();
    await set.assertState("True Succeeded", "a:fix b:fix p:fix q:fix");
  }
});

Deno.test("a failure with retries left rolls nothing back, and does not hold up its fix", async () => {
  await using set = await Pipeline.start({ onChange: "Queue", onFailure: "Rollback" });
  await set.commit("bad");
  await set.finishRollouts("False", ["a"]);
  const release = await set.release("a");
  const nextRetryAt = rfc3339(set.clock.now() + MINUTE);
  const remediation = {
    renderRef: "r",
    revision: "bad",
    retries: 0,
    reason: "TimedOut",
    message: "",
    nextRetryAt,
    startedAt: nextRetryAt,
    settings: "",
  };
  await set.client.update(RELEASES, { ...release, status: { ...release.status, remediation } }, {
    subresource: "status",
  });
  await set.runReconciles(2);
  await set.assertState("Unknown Progressing", "a:bad p:v1 q:v1");
  await set.commit("fix");
  assert.equal(await set.paths(), "a:fix p:v1 q:v1");
});

Deno.test("ReleaseSet: a mutated canary proves nothing, but a mutation in the last step holds nothing up", async () => {
  await using set = await Pipeline.start();
  const mutate = async (cluster: string, mutations: object[] | undefined) => {
    const release = await set.release(cluster);
    await set.client.update(RELEASES, { ...release, status: { ...release.status, mutations } }, {
      subresource: "status",
    });
  };
  await set.commit("v2");
  await set.finishRollouts("True");
  await mutate("a", [{ name: "image", objects: 1 }]);
  await set.settle();
  await set.assertState("Unknown WaitingForClusters", "a:v2 p:v1 q:v1");
  await mutate("a", undefined);
  await set.runReconciles();
  await set.finishRollouts("True");
  for (const cluster of "pq") await mutate(cluster, [{ name: "image", objects: 1 }]);
  await set.settle();
  await set.assertState("True Succeeded", "a:v2 p:v2 q:v2");
});

Deno.test("ReleaseSet: a set that is created before its Clusters gives no step an empty revision", async () => {
  await using set = new Pipeline();
  await set.push("1".repeat(40), "web=1");
  await set.set({ strategy: { commits: "Step", onChange: "Queue", steps: [{ upTo: 1 }, APPROVAL] } }, "web");
  await set.runReconciles();
  await set.applyClusters(["a", "p"]);
  await set.runReconciles();
  await set.fetch();
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:web");
  const { clusters, problems, steps } = (await set.read()).status!;
  assert.deepEqual([clusters?.failed, problems, steps![1]!.revision], [0, undefined, undefined]);
});

Deno.test("ReleaseSet: after a revert, the history still names the commit that was deployed earlier", async () => {
  await using set = new Pipeline();
  await set.applyClusters(["a"]);
  await set.set({ strategy: { commits: "Step" } }, "web");
  for (const [digit, content] of ["web=1", "web=2", "web=1"].entries()) {
    await set.push(String(digit).repeat(40), content);
    await set.runReconciles();
    await set.fetch();
    await set.settle();
  }
  const { history = [], revisions = [] } = (await set.read()).status!;
  const sources = history.map((entry) =>
    entry.sources ?? revisions.find((r) => r.revision === entry.revision)!.sources
  );
  assert.deepEqual(sources.map((list) => list![0]!.revision!.at(-1)), ["0", "1", "2"]);
});

Deno.test("ReleaseSet: waiting for a superseded revision fails if a cluster could not get it", async () => {
  await using set = await Pipeline.start({ onChange: "Queue" });
  const v1 = (await set.read()).status!.revision!;
  set.onRequest = ({ method, path }) => {
    if (method === "PATCH" && path.includes("web-q")) throw failure(403, "Forbidden", "quota exceeded");
  };
  const v2 = await set.commit("v2");
  await set.runReconciles();
  await set.finishRollouts("True");
  await set.runReconciles(2);
  await set.finishRollouts("True");
  await set.runReconciles();
  await set.assertState("False Failed", "a:v2 p:v2 q:v1");
  set.onRequest = () => {};
  await set.commit("v3");
  const stored = await set.read();
  const evaluate = (id: string) => new RevisionTracker(getRevision(stored, id)!).evaluate(stored, undefined, 0);
  assert.deepEqual(evaluate(v1), { done: v1 });
  assert.match(JSON.stringify(evaluate(v2)), /failed.*without reaching every cluster/);
});

Deno.test("held production clusters need the approval when they return", async () => {
  await using set = await Pipeline.start({}, {}, APPROVAL);
  await set.hold("p", { suspend: true });
  await set.patch({ spec: { suspend: true } }, CLUSTERS, "q");
  const v2 = await set.commit("v2");
  await set.settle();
  await set.hold("p", { suspend: false });
  await set.patch({ spec: { suspend: false } }, CLUSTERS, "q");
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v2 p:v1 q:v1");
  assert.equal((await set.release("p")).metadata.annotations?.[SET_NEXT], `${v2}/2`);
  assert.deepEqual((await set.read()).status!.steps![1]!.pending, {
    revision: v2,
    updates: 2,
    installs: 0,
    removals: 0,
  });
  await set.approve(v2);
  await set.settle();
  await set.assertState("True Succeeded", "a:v2 p:v2 q:v2");
  assert.ok(!(await set.release("p")).metadata.annotations?.[SET_NEXT]);
});

Deno.test("a step with only held clusters waits until it is skipped, and the history records that", async () => {
  await using set = await Pipeline.start();
  await set.hold("a", { suspend: true });
  const revision = await set.commit("v2");
  await set.settle();
  await set.assertState("Unknown WaitingForClusters", "a:v1 p:v1 q:v1");
  assert.match((await set.read()).status!.steps![0]!.message!, /web-a is paused/);
  await set.patch({ spec: { approvals: { skips: [{ step: 1, revision, by: "ann", reason: "staging is down" }] } } });
  await set.settle();
  await set.assertState("True Succeeded", "a:v1 p:v2 q:v2");
  const entry = (await set.read()).status!.history!.findLast(({ step }) => step === 1)!;
  assert.deepEqual([entry.result, entry.message], ["Skipped", "Skipped by ann: staging is down"]);
  await set.commit("v3");
  await set.settle();
  await set.assertState("Unknown WaitingForClusters", "a:v1 p:v2 q:v2");
});

Deno.test("ReleaseSet: a held item on the canary is not validated by the cluster's other items", async () => {
  await using set = new Pipeline();
  await set.applyClusters(["a", "p"]);
  const apply = (x: string) =>
    set.set(
      { items: { list: [{ name: "x", path: x }, { name: "y", path: "y" }] }, strategy: { steps: [{ upTo: 1 }] } },
      "${{ item.path }}",
    );
  await apply("x1");
  await set.settle();
  await set.hold("x-a", { suspend: true });
  await apply("x2");
  await set.settle();
  await set.assertState("Unknown WaitingForClusters", "a:x1 a:y p:x1 p:y");
});

Deno.test("ReleaseSet: a cluster that joins or is relabeled gets its step's revision, not the newest", async () => {
  const overrides = [{ clusters: { selector: { matchLabels: { size: "big" } } }, spec: { timeout: "9m" } }];
  await using set = await Pipeline.start({}, {}, {}, { overrides });
  await set.commit("v2");
  await set.applyClusters(["r"], { env: "prod" });
  await set.settle(["r"]);
  await set.assertState("Unknown Progressing", "a:v2 p:v1 q:v1 r:v1");
  await set.applyClusters(["r"], { env: "prod", size: "big" });
  await set.settle(["r"]);
  assert.equal((await set.release("r")).spec.timeout, "5m");
  await set.settle();
  assert.equal((await set.release("r")).spec.timeout, "9m");
});

Deno.test("ReleaseSet: with Queue, production gets the approved revision while staging has moved on", async () => {
  await using set = await Pipeline.start({ onChange: "Queue" }, { soak: "5m" }, APPROVAL);
  const v2 = await set.commit("v2");
  await set.settle();
  await set.commit("v3");
  await set.commit("v4");
  assert.equal(await set.paths(), "a:v2 p:v1 q:v1");
  await set.wait(5);
  await set.settle();
  await set.wait(5);
  await set.assertState("Unknown WaitingForApproval", "a:v4 p:v1 q:v1");
  await set.approve(v2);
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v4 p:v2 q:v2");
  assert.deepEqual(await set.history(2), ["Promotion Passed", "Promotion Passed ann"]);
});

Deno.test("ReleaseSet: neither a clock change, downtime nor drift counts as soak time", async () => {
  await using set = await Pipeline.start({}, { soak: "10m" });
  await set.commit("v2");
  await set.settle();
  await set.wait(6);
  set.clock.shiftWallClock(60 * MINUTE);
  await set.runReconciles();
  await set.restart();
  await set.wait(60);
  await set.wait(3);
  await set.assertState("Unknown Soaking", "a:v2 p:v1 q:v1");

  const release = await set.release("a");
  const conditions = release.status!.conditions!.map((c) => c.type === "InSync" ? { ...c, status: "False" } : c);
  await set.client.update(RELEASES, { ...release, status: { conditions } }, { subresource: "status" });
  await set.wait(60);
  await set.assertState("Unknown WaitingForClusters", "a:v2 p:v1 q:v1");
  await set.finishRollouts("True");
  await set.runReconciles();
  await set.wait(9);
  assert.equal(await set.paths(), "a:v2 p:v1 q:v1");
  await set.wait(1);
  assert.equal(await set.paths(), "a:v2 p:v2 q:v2");
});

Deno.test("ReleaseSet: a later failure in staging withdraws the revision, even if it is approved", async () => {
  await using set = await Pipeline.start({}, {}, APPROVAL);
  const v2 = await set.commit("v2");
  await set.settle();
  await set.markUnhealthy(["a"]);
  await set.approve(v2);
  await set.settle(["p", "q"]);
  await set.assertState("False Failed", "a:v2 p:v1 q:v1");
  await set.settle();
  await set.assertState("True Succeeded", "a:v2 p:v2 q:v2");
});

Deno.test("ReleaseSet: onFailure: Rollback returns the step, and only a sync or a new revision tries again", async () => {
  await using set = await Pipeline.start({ onFailure: "Rollback" });
  await set.push("1".repeat(40), "v=1");
  await set.patch({ spec: { suspend: false } });
  await set.commit("bad");
  await set.fail("a");
  await set.settle();
  await set.assertState("False RolledBack", "a:v1 p:v1 q:v1");
  assert.match((await set.read()).status!.steps![0]!.message!, /failed \(set by the test\)/);
  assert.match(
    JSON.stringify((await set.read()).status!.history),
    /Failed on 1 cluster: a; ApplyFailed: set by the test/,
  );
  await set.patch({ metadata: { annotations: { [SYNC_REQUESTED_AT]: "1" } } });
  assert.equal(await set.paths(), "a:bad p:v1 q:v1");
  await set.fail("a");
  await set.settle();
  await set.commit("v1");
  await set.settle();
  await set.assertState("True Succeeded", "a:v1 p:v1 q:v1");
  const attempt = ["Promotion Failed", "Rollback Deployed"];
  assert.deepEqual(await set.history(1), ["Promotion Passed", ...attempt, ...attempt, "Promotion Passed"]);
});

Deno.test("ReleaseSet: a failed check rolls back, missing data only waits, and a waiver covers one revision", async () => {
  const checks = [{ name: "errors", http: { secretRef: { name: "x" } }, pass: "true" }];
  await using set = await Pipeline.start({ onFailure: "Rollback" }, { soak: "1m", checks });
  let state: CheckStatus["state"] = "NoData";
  set.readCheck = ({ revision }) => ({ name: "errors", revision, state });
  const revision = await set.commit("v2");
  await set.settle();
  await set.wait(10);
  await set.assertState("Unknown WaitingForChecks", "a:v2 p:v1 q:v1");
  await set.patch({ spec: { approvals: { skips: [{ step: 1, revision, check: "errors", by: "ann" }] } } });
  await set.settle();
  await set.assertState("True Succeeded", "a:v2 p:v2 q:v2");
  state = "Failed";
  await set.commit("v3");
  await set.settle();
  await set.assertState("False RolledBack", "a:v2 p:v2 q:v2");
});

Deno.test("ReleaseSet: a hotfix pin skips the earlier steps, promotes nothing, and stays when it expires", async () => {
  await using set = await Pipeline.start({}, { soak: "1h" }, APPROVAL);
  const revision = await set.commit("hotfix");
  const expiresAt = rfc3339(set.clock.now() + 10 * MINUTE);
  await set.patch({ spec: { pins: [{ step: 2, revision, by: "bob", expiresAt }] } });
  await set.settle();
  await set.assertState("Unknown Pinned", "a:hotfix p:hotfix q:hotfix");
  await set.wait(10);
  await set.settle();
  await set.assertState("Unknown Soaking", "a:hotfix p:hotfix q:hotfix");
  assert.deepEqual(await set.history(2), ["Promotion Passed", "Pin Deployed bob", "Pin Progressing bob"]);
  assert.match(await set.message(2), /^The step keeps \w+ from its pin/);
});

Deno.test("ReleaseSet: a step reports the freeze that delays a rollback beyond its pin", async () => {
  await using set = await Pipeline.start({}, {}, APPROVAL);
  const v1 = (await set.read()).status!.revision;
  await set.approve(await set.commit("v2"));
  await set.settle();
  const after = (minutes: number): string => rfc3339(set.clock.now() + minutes * MINUTE);
  await set.patch({ spec: { freeze: { reason: "sale", expiresAt: after(60) } } }, CLUSTERS, "q");
  await set.patch({ spec: { pins: [{ step: 2, revision: v1, expiresAt: after(10) }] } });
  await set.wait(10);
  const prefix = `The pin expired, so the step returns to revision ${v1}, which is not yet on`;
  const frozen = "q (waiting for the end of the freeze)";
  assert.ok((await set.message(2)).includes(`${prefix} p (in progress), ${frozen}`));
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v2 p:v1 q:v2");
  assert.ok((await set.message(2)).startsWith(`Waiting for approval. ${prefix} ${frozen}`));
  await set.wait(50);
  await set.settle();
  assert.equal(await set.paths(), "a:v2 p:v1 q:v1");
  assert.doesNotMatch(await set.message(2), /\bpin|not yet/);
});

Deno.test("ReleaseSet: after its pin, a hotfix reaches no further cluster until it has passed the earlier steps", async () => {
  await using set = await Pipeline.start({ onChange: "Queue" });
  await set.hold("q", { suspend: true });
  await set.patch({ spec: { pins: [{ step: 2, revision: await set.commit("hotfix") }] } });
  await set.settle(["p"]);
  await set.patch({ spec: { pins: null } });
  await set.hold("q", { suspend: false });
  await set.settle(["p", "q"]);
  assert.equal(await set.paths(), "a:hotfix p:hotfix q:v1");
  await set.settle();
  await set.assertState("True Succeeded", "a:hotfix p:hotfix q:hotfix");
});

Deno.test("ReleaseSet: a revision that is withdrawn during its rollout does not become the target of a rollback", async () => {
  await using set = await Pipeline.start({ onFailure: "Rollback" });
  await set.commit("v2");
  await set.settle(["a"]);
  const v1 = listSteps(await set.read())[1]!.passedRevision;
  await set.patch({ spec: { pins: [{ step: 1, revision: v1 }] } });
  await set.settle();
  assert.equal(await set.paths(), "a:v1 p:v2 q:v2");
  const revision = await set.commit("v3");
  await set.patch({ spec: { pins: null, approvals: { step: { step: 1, revision } } } });
  await set.settle(["a"]);
  assert.deepEqual(await set.history(2), ["Promotion Passed", "Promotion Superseded", "Promotion Progressing"]);
  await set.fail("p");
  assert.equal(await set.paths(), "a:v3 p:v1 q:v1");
});

Deno.test("ReleaseSet: a pin that is being deployed is reported as in progress", async () => {
  await using set = await Pipeline.start();
  await set.patch({ spec: { pins: [{ step: 2, revision: await set.commit("v2") }] } });
  assert.match(await set.message(2), /not yet on p, q \(in progress\)/);
});

Deno.test("ReleaseSet: a wait for a fetch reports neither a sync nor the previous success", async () => {
  await using pipeline = await Pipeline.start();
  const set = await pipeline.read();
  set.metadata.annotations = { [SYNC_REQUESTED_AT]: "1", [FETCH_ONLY_REQUEST]: "1" };
  assert.deepEqual(checkStatus(set), { pending: "the fetch of the sources has not finished" });
  set.metadata.annotations[SYNC_REQUESTED_AT] = "2";
  assert.deepEqual(checkStatus(set), { pending: "the requested fetch and sync have not finished" });
});

Deno.test("ReleaseSet: rolling staging back withdraws its revision from production", async () => {
  await using set = await Pipeline.start({}, {}, APPROVAL);
  const v1 = (await set.read()).status!.revision;
  const v2 = await set.commit("v2");
  await set.settle();
  await set.patch({ spec: { pins: [{ step: 1, revision: v1 }] } });
  await set.approve(v2);
  await set.settle();
  await set.assertState("Unknown Pinned", "a:v1 p:v1 q:v1");
  await set.patch({ spec: { strategy: { steps: [{ upTo: 2 }] } } });
  await set.settle();
  await set.assertState("Unknown PinOutdated", "a:v1 p:v1 q:v1");
});

Deno.test("ReleaseSet: a step waits for the end of a freeze", async () => {
  await using set = await Pipeline.start();
  await set.patch(
    { spec: { freeze: { reason: "sale", expiresAt: rfc3339(set.clock.now() + 60 * MINUTE) } } },
    CLUSTERS,
    "q",
  );
  await set.commit("v2");
  await set.settle();
  await set.assertState("Unknown Frozen", "a:v2 p:v2 q:v1");
  await set.wait(60);
  assert.equal(await set.paths(), "a:v2 p:v2 q:v2");
});

Deno.test("ReleaseSet: a lost Render of a revision changes no Release, and the newest is stored again", async () => {
  await using set = await Pipeline.start({}, {}, APPROVAL);
  const v2 = await set.commit("v2");
  await set.settle();
  for (const { metadata: { name } } of (await set.client.list(RENDERS, { namespace: NS })).items) {
    await set.client.delete(RENDERS, { namespace: NS, name });
  }
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v2 p:v1 q:v1");
  await set.approve(v2);
  await set.settle();
  assert.deepEqual(listSteps(await set.read()).map(({ state }) => state), ["Done", "Done", "Done"]);
});

Deno.test("ReleaseSet: a hotfix that outlasts its pin needs the step's approval before it goes further", async () => {
  await using set = await Pipeline.start({}, {}, APPROVAL);
  await set.approve((await set.read()).status!.revision!);
  await set.applyClusters(["z"]);
  await set.settle();
  const revision = await set.commit("hotfix");
  const expiresAt = rfc3339(set.clock.now() + 10 * MINUTE);
  await set.patch({ spec: { pins: [{ step: 2, revision, by: "bob", expiresAt }] } });
  await set.settle();
  await set.wait(10);
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:hotfix p:hotfix q:hotfix z:v1");
  await set.approve(revision);
  await set.settle();
  await set.assertState("True Succeeded", "a:hotfix p:hotfix q:hotfix z:hotfix");
});

Deno.test("ReleaseSet: a cluster that joins behind an approval that was not needed so far waits for it", async () => {
  await using set = new Pipeline();
  await set.applyClusters(["a"]);
  await set.set({ strategy: { steps: [{ upTo: 1 }, { upTo: 1, ...APPROVAL }] } });
  await set.settle();
  await set.assertState("True Succeeded", "a:v1");
  await set.applyClusters(["p"]);
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v1");
  await set.approve((await set.read()).status!.revision!);
  await set.settle();
  await set.assertState("True Succeeded", "a:v1 p:v1");
});

Deno.test("ReleaseSet: a skip replaces the step's approval for later clusters, but not for its own", async () => {
  await using set = await Pipeline.start({}, APPROVAL);
  const revision = await set.commit("v2");
  await set.patch({ spec: { approvals: { skips: [{ step: 1, revision, by: "ann" }] } } });
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v1 p:v2 q:v2");
});

Deno.test("ReleaseSet: with Queue, an approval does not pass to other clusters when the steps are reordered", async () => {
  await using set = await Pipeline.start({ onChange: "Queue" }, APPROVAL, APPROVAL);
  const revision = await set.commit("v2");
  await set.patch({ spec: { approvals: { steps: [{ step: 1, revision, by: "ann" }] } } });
  await set.settle();
  const steps = (await set.read()).spec.strategy.steps!.toReversed();
  await set.patch({ spec: { strategy: { steps } } });
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v2 p:v1 q:v1");
});

Deno.test("ReleaseSet: a pin of a later step does not install on a cluster that waits for its own approval", async () => {
  await using set = await Pipeline.start({}, {}, APPROVAL, { where: "${{ cluster.name != 'r' }}" });
  await set.applyClusters(["r"], { env: "prod" });
  await set.settle();
  await set.patch({ spec: { where: "${{ true }}" } });
  const { revision } = (await set.read()).status!;
  await set.patch({ spec: { pins: [{ step: 3, revision, by: "bob" }] } });
  await set.settle();
  await set.assertState("Unknown WaitingForApproval", "a:v1 p:v1 q:v1");
});

Deno.test("ReleaseSet: with Queue, only a revision that changes dependsOn ends the wait for a dependency", async () => {
  await using set = await Pipeline.start({ onChange: "Queue" });
  const edit = async (path: string, name: string): Promise<void> => {
    await set.patch({ spec: { template: { spec: { source: { git: { path } }, dependsOn: [{ name }] } } } });
    await set.leaveUnapplied("WaitingForDependency", ["a"]);
    await set.runReconciles(2);
  };
  await edit("v2", "misspelled");
  await edit("v3", "misspelled");
  assert.equal(await set.paths(), "a:v2 p:v1 q:v1");
  await edit("v4", "database");
  assert.equal(await set.paths(), "a:v4 p:v1 q:v1");
});

Deno.test("ReleaseSet: a canary that loses its last item does not validate the changes to other items", async () => {
  await using set = new Pipeline();
  await set.applyClusters(["a"], { env: "staging" });
  await set.applyClusters(["p", "q", "r"]);
  const strategy = { maxUnavailable: 3, steps: [{ clusters: selector("staging") }] };
  const spec = { items: { list: [{ name: "x" }] }, onUnmatch: "Delete", strategy };
  await set.set(spec);
  await set.settle();
  await set.set({ ...spec, where: "${{ cluster.name != 'a' }}" }, "v2");
  await set.settle();
  assert.match(await set.paths(), /p:v1 q:v1 r:v1$/);
});

Deno.test("ReleaseSet: a Release that its step's revision lacks is pinned in place", async () => {
  await using set = new Pipeline();
  await set.push("1".repeat(40), "web=1");
  await set.applyClusters(["a", "p"]);
  const apply = async (commits: string, where: string): Promise<void> => {
    await set.set({ where, strategy: { commits, steps: [{ upTo: 1, ...commits === "Step" && APPROVAL }] } }, "web");
    await set.runReconciles();
    await set.fetch();
    await set.settle();
  };
  await apply("Follow", "${{ true }}");
  for (const cluster of "ap") {
    const release = await set.release(cluster);
    const source = { revision: `main@sha1:${"1".repeat(40)}`, digest: "web=1" };
    await set.client.update(RELEASES, { ...release, status: { ...release.status, source, appliedSettings: "x" } }, {
      subresource: "status",
    });
  }
  await apply("Follow", "${{ cluster.name == 'a' }}");
  await set.patch({ spec: { pins: [1, 2].map((step) => ({ step, revision: set.sets.list()[0]!.status!.revision })) } });
  await apply("Step", "${{ true }}");
  await set.assertState("Unknown Pinned", "a:web p:web");
  assert.notEqual((await set.release("p")).spec.source.git!.repository, "apps");
});

Deno.test("ReleaseSet: with Queue, a final soak does not keep a fix from staging while an approval is open", async () => {
  await using set = await Pipeline.start({ onChange: "Queue" }, {}, APPROVAL);
  const steps = [...(await set.read()).spec.strategy.steps!, { soak: "1m" }];
  await set.patch({ spec: { strategy: { steps } } });
  const edit = async (path: string): Promise<void> => {
    await set.patch({ spec: { template: { spec: { source: { git: { path } } } } } });
    await set.settle();
  };
  await set.settle();
  await set.wait(2);
  await edit("v2");
  await edit("v3");
  await set.assertState("Unknown WaitingForApproval", "a:v3 p:v1 q:v1");
  await set.approve((await set.read()).status!.revision!);
  await set.settle();
  await set.wait(2);
  await set.assertState("True Succeeded", "a:v3 p:v3 q:v3");
});

Deno.test("ReleaseSet: a step does not return to a revision that it skipped without its approval", async () => {
  for (const cause of ["rollback", "approved"]) {
    await using set = await Pipeline.start({ onFailure: "Rollback" }, {}, APPROVAL);
    const revision = await set.commit("v2");
    await set.patch({ spec: { approvals: { skips: [{ step: 2, revision, by: "ann" }] } } });
    await set.settle();
    assert.equal(await set.paths(), "a:v2 p:v1 q:v1");
    if (cause === "approved") await set.approve(revision);
    await set.settle();
    const v3 = await set.commit("v3");
    await set.settle();
    await set.approve(v3);
    await set.fail("p");
    await set.settle(["p", "q"]);
    assert.equal(await set.paths(), cause === "approved" ? "a:v3 p:v2 q:v2" : "a:v3 p:v1 q:v1", cause);
  }
});

Deno.test("ReleaseSet: with Queue, a step that keeps its revision says how to deploy a fix", async () => {
  for (const cause of ["rollout", "sync", "approval"]) {
    await using set = await Pipeline.start({ onChange: "Queue" }, {}, cause === "approval" ? APPROVAL : {});
    const edit = (path: string) => set.patch({ spec: { template: { spec: { source: { git: { path } } } } } });
    if (cause === "approval") {
      const steps = [...(await set.read()).spec.strategy.steps!, { clusters: selector("staging"), soak: "1m" }];
      await set.patch({ spec: { strategy: { steps } } });
      await set.settle();
      await set.wait(2);
    }
    await edit("bad");
    if (cause === "sync") await set.leaveUnapplied("WaitingForSync", ["a"]);
    if (cause === "approval") await set.settle();
    await edit("fix");
    assert.equal(await set.paths(), "a:bad p:v1 q:v1");
    const { revision, steps, conditions } = (await set.read()).status!;
    const hint = new RegExp(`${revision} is queued.*convoy pin releaseset/web --step 1 --revision ${revision}`);
    assert.match(steps![0]!.message ?? "", hint);
    assert.match(conditions!.find(({ type }) => type === "RolloutSucceeded")!.message, hint);
    await set.patch({ spec: { pins: [{ step: 1, revision }] } });
    await set.patch({ spec: { pins: null } });
    await set.settle();
    await set.approve(revision!);
    await set.settle();
    assert.equal(await set.paths(), "a:fix p:fix q:fix");
  }
});

Deno.test("ReleaseSet: a soak starts again when its Cluster is recreated", async () => {
  await using set = await Pipeline.start({}, { soak: "10m" });
  await set.commit("v2");
  await set.settle();
  await set.wait(8);
  await set.client.delete(CLUSTERS, { namespace: NS, name: "a" });
  await set.runReconciles();
  await set.applyClusters(["a"], { env: "staging" });
  await set.runReconciles();
  await set.wait(8);
  await set.assertState("Unknown Soaking", "a:v2 p:v1 q:v1");
});

Deno.test("ReleaseSet: a Release is no evidence for a cluster other than the one that it was applied to", async () => {
  await using set = await Pipeline.start({}, { soak: "10m" });
  await set.commit("v2");
  await set.settle();
  const report = (resource: typeof CLUSTERS, name: string, status: object) =>
    set.client.patch(resource, { namespace: NS, name }, { type: "merge", body: { status } }, { subresource: "status" });
  await report(RELEASES, "web-a", { clusterIdentity: "old" });
  await report(CLUSTERS, "a", { clusterID: "new" });
  await set.wait(11);
  await set.assertState("Unknown Progressing", "a:v2 p:v1 q:v1");
  await report(RELEASES, "web-a", { clusterIdentity: "new" });
  await set.runReconciles();
  await set.wait(11);
  assert.equal(await set.paths(), "a:v2 p:v2 q:v2");
});

Deno.test("ReleaseSet: the namespace of its Clusters cannot be set, changed or removed", async () => {
  for (const [before, after] of [[undefined, "fleet"], ["fleet", "other"], ["fleet", undefined]]) {
    await using set = new Pipeline();
    const apply = (namespace: string | undefined, names: string[]) => set.set({ clusters: { names, namespace } });
    await apply(before, ["a"]);
    await apply(before, ["b"]);
    await assert.rejects(apply(after, ["b"]), /spec.clusters.namespace.*cannot change/);
  }
});

Deno.test("ReleaseSet: another namespace of Clusters, which a CRD does not reject, starts the steps again", async () => {
  await using set = await Pipeline.start();
  const refreshCache = set.refreshCache.bind(set);
  set.refreshCache = async () => {
    await refreshCache();
    const cached = set.sets.list()[0]!;
    cached.spec = { ...cached.spec, clusters: { ...cached.spec.clusters, namespace: NS } };
  };
  await set.applyClusters(["r"], { env: "prod" });
  await set.settle();
  await set.assertState("False Failed", "a:v1 p:v1 q:v1");
});

Deno.test("a wait for a step names a problem of that step's clusters", async () => {
  await using set = await Pipeline.start();
  await set.commit("v2");
  const stored = await set.read();
  stored.status!.problems = ["p", "a"].map((cluster) => ({
    cluster,
    reason: "ClusterUnreachable",
    message: "timeout",
  }));
  assert.deepEqual(new RevisionTracker(stored.status!.revisions![0]!).evaluate(stored, 1, 0), {
    pending: "step 1 (staging) is Progressing: 0 of 1 cluster updated; cluster a: ClusterUnreachable: timeout",
  });
});

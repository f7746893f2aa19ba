import assert from "node:assert/strict";
import {
  CONFIG_MAPS,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASE_SET,
  RELEASES,
  RENDERS,
} from "../../shared/api/mod.ts";
import { setCondition } from "../../shared/kube/controller/mod.ts";
import { failure, type KubeObject } from "../../shared/kube/client/mod.ts";
import { ReleaseSetFixture } from "../../tests/support/release/release_set_fixture.ts";

const NS = "default";
const merge = (fixture: ReleaseSetFixture, name: string, body: object) =>
  fixture.client.patch<Release>(RELEASES, { namespace: NS, name }, { type: "merge", body });

Deno.test("ReleaseSet: a reconcile in steady state sends no requests", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  await fixture.set({ strategy: { maxUnavailable: 2 } });
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(2);
  await fixture.assertState("True Succeeded", "a:v1 b:v1");
  const sent = fixture.log.length;
  await fixture.runReconciles(20);
  assert.deepEqual(fixture.log.slice(sent), []);
});

Deno.test("ReleaseSet: the poll leaves time for a Release's own status delay, so progress is at most 10 s behind", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  await fixture.set();
  await fixture.runReconciles(1);
  assert.deepEqual(await fixture.reconcile(), { after: 1_000 });
  await fixture.finishRollouts("True");
  await fixture.runReconciles(2);
  assert.deepEqual(await fixture.reconcile(), { after: 7_000 });
});

Deno.test("ReleaseSet: a stale cache does not cause additional updates", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b", "c"]);
  await fixture.set({ strategy: { steps: [{ upTo: 1 }], maxUnavailable: 3 } });
  await fixture.refreshCache();
  for (let i = 0; i < 5; i++) await fixture.reconcile();
  assert.equal(await fixture.paths(), "a:v1");
  await fixture.finishRollouts("True");
  await fixture.runReconciles(1);
  assert.equal(await fixture.paths(), "a:v1 b:v1 c:v1");
});

Deno.test("ReleaseSet: a crash at any write skips no step and leads to the same result", async () => {
  for (let kill = 1; kill <= 12; kill++) {
    await using fixture = new ReleaseSetFixture();
    await fixture.applyClusters(["a", "b", "c"]);
    await fixture.set({ strategy: { steps: [{ upTo: 1, soak: "5s" }], maxUnavailable: 2 } });
    let writes = 0;
    fixture.onRequest = ({ method }) => {
      if (method !== "GET" && ++writes === kill) throw new TypeError("killed");
    };
    for (let i = 0; i < 25; i++) {
      await fixture.refreshCache();
      await fixture.reconcile().catch(() => fixture.restart());
      const paths = await fixture.paths();
      // The canary succeeds after the first reconcile and must soak before other clusters are updated.
      if (i < 5) assert.ok(paths === "" || paths === "a:v1", `killed at write ${kill}, second ${i}: ${paths}`);
      await fixture.finishRollouts("True");
      await fixture.clock.advance(1000);
    }
    await fixture.assertState("True Succeeded", "a:v1 b:v1 c:v1");
  }
});

Deno.test("ReleaseSet: preserves other managers' fields, restores its own, and removes those dropped from the template", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  const template = (spec: object) => ({
    template: { spec: { source: { git: { repository: "apps", path: "v1" } }, ...spec } },
  });
  await fixture.set(template({ serviceAccountName: "deployer", timeout: "7m" }));
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await merge(fixture, "web-a", { spec: { suspend: true } });
  await fixture.set(template({ serviceAccountName: "deployer", timeout: "8m" }));
  await fixture.runReconciles(1);
  const held = (await fixture.release("a")).spec;
  assert.deepEqual([held.suspend, held.timeout], [true, "7m"]);
  await merge(fixture, "web-a", { spec: { suspend: false } });
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await merge(fixture, "web-a", {
    spec: { timeout: "1m", mutations: [{ name: "m", target: { kind: "Pod" }, mergePatch: {} }] },
  });
  await fixture.runReconciles(1);
  const { spec } = await fixture.release("a");
  assert.deepEqual([spec.timeout, spec.mutations?.length, spec.serviceAccountName], ["8m", 1, "deployer"]);
  await fixture.finishRollouts("True");
  await fixture.set(template({ timeout: "7m" }));
  await fixture.runReconciles(1);
  const after = (await fixture.release("a")).spec;
  assert.deepEqual([after.timeout, after.mutations?.length, after.serviceAccountName], ["7m", 1, undefined]);
});

Deno.test("ReleaseSet: does not overwrite a Release that is missing from its cache", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  await fixture.set();
  await fixture.refreshCache();
  const own = { cluster: { name: "a" }, source: { git: { repository: "other", path: "mine" } } };
  const created = await fixture.client.create(RELEASES, {
    apiVersion: "convoy.kumodo.io/v1alpha1",
    kind: "Release",
    metadata: { name: "web-a", namespace: NS },
    spec: own,
  } as KubeObject);
  await fixture.reconcile();
  assert.equal((await fixture.release("a")).metadata.resourceVersion, created.metadata.resourceVersion);
  await fixture.runReconciles(1);
  await fixture.assertState("False Failed", "a:mine");
  assert.match(
    (await fixture.read()).status!.problems![0]!.message,
    /kubectl label release web-a convoy.kumodo.io\/release-set=web/,
  );
});

Deno.test("ReleaseSet: neither updates nor deletes a Release that is concurrently removed from the set", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  const deleteSpec = { onUnmatch: "Delete", maxDelete: 2, deletionDelay: "1s", strategy: { maxUnavailable: 2 } };
  await fixture.set(deleteSpec);
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(1);
  await fixture.set({ ...deleteSpec, clusters: { names: ["a"] } }, "v2");
  await fixture.runReconciles(1);
  await fixture.refreshCache();
  for (const name of ["web-a", "web-b"]) await merge(fixture, name, { metadata: { labels: { [RELEASE_SET]: null } } });
  await fixture.clock.advance(5000);
  await fixture.reconcile();
  assert.match(fixture.log.join("\n"), /DELETE releases\/web-b/);
  assert.equal((await fixture.release("b")).metadata.deletionTimestamp, undefined);
});

Deno.test("ReleaseSet: reports a rejected write, retries it later, and continues with other clusters", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  fixture.onRequest = ({ method, path }) => {
    if (method === "PATCH" && path.includes("web-a")) throw failure(403, "Forbidden", "quota exceeded");
  };
  await fixture.set({ strategy: { maxUnavailable: 2 } });
  await fixture.runReconciles(3);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(2);
  await fixture.assertState("False Failed", "b:v1");
  assert.deepEqual((await fixture.read()).status!.problems, [{
    cluster: "a",
    reason: "Refused",
    message: "quota exceeded",
  }]);
  assert.equal(fixture.log.filter((line) => line === "PATCH releases/web-a").length, 1);
  fixture.onRequest = () => {};
  await fixture.clock.advance(300_000);
  await fixture.runReconciles(1);
  assert.equal(await fixture.paths(), "a:v1 b:v1");
});

Deno.test("ReleaseSet: a changed ConfigMap entry updates only its cluster, and a missing ConfigMap updates none", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  const applyValues = (data: Record<string, string>) =>
    fixture.client.apply(CONFIG_MAPS, {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: "values", namespace: NS },
      data,
    } as KubeObject, { fieldManager: "ann", force: true });
  const values = async (cluster: string) => (await fixture.release(cluster)).spec.render.helm?.values;
  await applyValues({ a: "replicas: 1", b: "replicas: 2" });
  await fixture.set({
    overrides: [{ configMap: { name: "values", as: "HelmValues" } }],
    strategy: { maxUnavailable: 2 },
  });
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  assert.deepEqual([await values("a"), await values("b")], [{ replicas: 1 }, { replicas: 2 }]);
  const before = (await fixture.release("b")).metadata.resourceVersion;
  await applyValues({ a: "replicas: 9", b: "replicas: 2" });
  await fixture.clock.advance(10_000);
  await fixture.runReconciles(1);
  assert.deepEqual(await values("a"), { replicas: 9 });
  await fixture.finishRollouts("True");
  await fixture.client.delete(CONFIG_MAPS, { namespace: NS, name: "values" });
  await fixture.clock.advance(10_000);
  await fixture.runReconciles(2);
  assert.equal((await fixture.release("b")).metadata.resourceVersion, before);
  const { outcome, status } = await fixture.read();
  assert.equal(outcome, "False Failed");
  assert.match(status!.problems![0]!.message, /ConfigMap default\/values not found: create it/);
});

Deno.test("ReleaseSet: an outage of all clusters does not bypass an approval", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b", "c"]);
  await fixture.set({ strategy: { steps: [{ upTo: 1 }, { approval: "Required" }], maxUnavailable: 3 } });
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(1);
  await fixture.assertState("Unknown WaitingForApproval", "a:v1");
  // Convoy's own network is down for an hour.
  await fixture.applyClusters(["a", "b", "c"], {}, false);
  await fixture.runReconciles(2);
  await fixture.clock.advance(3_600_000);
  await fixture.runReconciles(2);
  await fixture.applyClusters(["a", "b", "c"]);
  await fixture.runReconciles(2);
  await fixture.assertState("Unknown WaitingForApproval", "a:v1");
});

Deno.test("ReleaseSet: a Release that becomes unhealthy after the rollout does not block new clusters", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  await fixture.set({ strategy: { maxUnavailable: 2 } });
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(2);
  await fixture.markUnhealthy(["a"]);
  await fixture.runReconciles(1);
  await fixture.applyClusters(["c", "d"]);
  await fixture.runReconciles(2);
  await fixture.assertState("Unknown Progressing", "a:v1 b:v1 c:v1 d:v1");
  await fixture.finishRollouts("True", ["c", "d"]);
  await fixture.runReconciles(1);
  await fixture.assertState("True Succeeded", "a:v1 b:v1 c:v1 d:v1");
  // A failure under a new template stops the rollout again.
  await fixture.set({ strategy: { maxUnavailable: 1 } }, "v2");
  await fixture.runReconciles(1);
  await fixture.finishRollouts("False", ["a"]);
  await fixture.runReconciles(2);
  await fixture.assertState("False Failed", "a:v2 b:v1 c:v1 d:v1");
});

Deno.test("ReleaseSet: the revision does not depend on the order of the cached Clusters", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  const overrides = [{ clusters: { names: ["b"] }, spec: { source: { git: { path: "api" } } } }];
  await fixture.set({ strategy: { commits: "Step", maxUnavailable: 2 }, overrides }, "web");
  await fixture.push("1".repeat(40), "web=1 api=1");
  await fixture.runReconciles(1);
  await fixture.fetch();
  await fixture.runReconciles(1);
  const { revision } = (await fixture.read()).status!;
  assert.match(revision!, /^[0-9a-f]+$/);
  await fixture.refreshCache();
  // A status update of Cluster a reorders the index in the same way.
  fixture.clusters.replace(fixture.clusters.byIndex("by-namespace", NS).reverse());
  await fixture.reconcile();
  assert.equal((await fixture.read()).status!.revision, revision);
});

Deno.test("ReleaseSet: a missing repository blocks only the cluster that uses it", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b"]);
  const overrides = [{ clusters: { names: ["b"] }, spec: { source: { git: { repository: "typo" } } } }];
  await fixture.set({ strategy: { commits: "Step", maxUnavailable: 2 }, overrides }, "web");
  await fixture.push("1".repeat(40), "web=1");
  await fixture.runReconciles(1);
  await fixture.fetch();
  await fixture.runReconciles(1);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(1);
  await fixture.assertState("False Failed", "a:web");
  assert.deepEqual((await fixture.read()).status!.problems, [{
    cluster: "b",
    reason: "SourceNotReady",
    message: "GitRepository typo not found: create it or correct the template",
  }]);
});

Deno.test("ReleaseSet: values that the server normalizes do not cause repeated writes", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  const values = {
    none: null,
    empty: {},
    list: [],
    big: 12345678901234567890n.toString(),
    float: 1.5,
    "a.b/c": [null, {}],
  };
  const spec = {
    source: { git: { repository: "apps", path: "./v1/" } },
    timeout: "90s",
    interval: "3600s",
    render: { helm: { values }, commonLabels: {}, kustomize: { components: [] } },
    healthRules: [],
    drift: {},
  };
  await fixture.set({ template: { spec, metadata: { labels: {}, annotations: { x: "" } } } });
  await fixture.runReconciles(2);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(5);
  assert.deepEqual([
    (await fixture.read()).outcome,
    fixture.log.filter((line) => line === "PATCH releases/web-a").length,
  ], [
    "True Succeeded",
    1,
  ]);
});

Deno.test("ReleaseSet: a commit goes through the steps if it changes the Releases' files", async () => {
  const C1 = "1".repeat(40);
  const C2 = "2".repeat(40);
  const C3 = "3".repeat(40);
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a", "b", "c"]);
  const strategy = { commits: "Step", maxUnavailable: 3, steps: [{ upTo: 1 }, { approval: "Required" }] };
  await fixture.set({ strategy }, "web");
  await fixture.runReconciles(1);
  assert.match((await fixture.read()).status!.conditions![0]!.message, /GitRepository apps not found: create it/);
  /** Returns the first digit of each Release's commit. */
  const commits = async () => {
    await fixture.refreshCache();
    return ["a", "b", "c"].map((name) => {
      const release = fixture.releases.get(`${NS}/web-${name}`);
      const repository = fixture.repositories.get(`${NS}/${release?.spec.source.git?.repository}`);
      return repository?.spec.ref?.commit?.[0] ?? "-";
    }).join("");
  };
  const settle = async () => {
    for (let i = 0; i < 4; i++) {
      await fixture.fetch();
      await fixture.runReconciles(1);
      await fixture.finishRollouts("True");
    }
  };
  await fixture.push(C1, "web=1 api=1");
  await settle();
  assert.deepEqual([await commits(), (await fixture.read()).outcome], ["1--", "Unknown WaitingForApproval"]);
  const approve = async () => {
    const { spec, status } = await fixture.read();
    await fixture.set({ strategy, approvals: { step: { revision: status!.revision, step: 2 } } }, "web");
    assert.ok(spec);
  };
  await approve();
  await settle();
  assert.deepEqual([await commits(), (await fixture.read()).outcome], ["111", "True Succeeded"]);

  // Snapshots inherit the settings of the followed repository, except for spec.suspend.
  const patch = { spec: { suspend: true, secretRef: { name: "new" } } };
  await fixture.client.patch(GIT_REPOSITORIES, { namespace: NS, name: "apps" }, { type: "merge", body: patch });
  await settle();
  const own = fixture.repositories.list().find((r) => r.spec.ref?.commit === C1)!;
  assert.deepEqual([own.spec.suspend, own.spec.secretRef?.name], [false, "new"]);

  // A commit outside the Releases' path starts no rollout.
  const sent = fixture.log.length;
  await fixture.push(C2, "web=1 api=2");
  await settle();
  assert.deepEqual([await commits(), fixture.log.slice(sent)], ["111", ["PUT releasesets/web/status"]]);
  assert.equal((await fixture.read()).status?.sources?.[0]?.revision, `main@sha1:${C2}`);

  await fixture.push(C3, "web=3 api=2");
  await fixture.runReconciles(1);
  assert.equal(await commits(), "111", "no Release is updated before the snapshot is fetched");
  await settle();
  assert.deepEqual([await commits(), (await fixture.read()).outcome], ["311", "Unknown WaitingForApproval"]);
  assert.equal((await fixture.release("b")).status?.conditions?.every((c) => c.status === "True"), true);
  await approve();
  await settle();
  await settle();
  assert.deepEqual([await commits(), (await fixture.read()).outcome], ["333", "True Succeeded"]);
  const listRepositories = () =>
    fixture.repositories.list().map((r) => r.spec.ref?.commit?.[0] ?? "apps").sort().join();
  assert.equal(listRepositories(), "1,3,apps", "a rollback needs the previous snapshot");
  for (const digit of "45678") {
    await fixture.push(digit.repeat(40), `web=${digit} api=2`);
    await settle();
    await approve();
    await settle();
  }
  assert.equal(listRepositories(), "4,5,6,7,8,apps", "the snapshots of old revisions are deleted");
  assert.equal((await fixture.client.list(RENDERS, { namespace: NS })).items.length, 5);
});

Deno.test("ReleaseSet: a step that selects no cluster waits until it selects one", async () => {
  await using fixture = new ReleaseSetFixture();
  await fixture.applyClusters(["a"]);
  await fixture.set({
    strategy: { steps: [{ name: "canary", clusters: { selector: { matchLabels: { stage: "canary" } } } }] },
  });
  await fixture.runReconciles(2);
  await fixture.finishRollouts("True");
  await fixture.runReconciles(2);
  const conditions = async () => (await fixture.read()).status!.conditions!.map((c) => `${c.type}: ${c.message}`);
  const [rollout, warning] = await conditions();
  assert.match(rollout!, /no cluster to validate the revision.*--skip.*step 1 \(canary\) selects no cluster$/);
  await fixture.assertState("Unknown WaitingForClusters", "");
  assert.match(warning!, /^EmptySteps: step 1 \(canary\) .* spec.strategy.steps/);
  assert.equal(fixture.events.filter((e) => e.startsWith("Warning StepSelectsNoCluster")).length, 1);
  await fixture.applyClusters(["a"], { stage: "canary" });
  await fixture.runReconciles();
  await fixture.finishRollouts("True");
  await fixture.runReconciles();
  assert.deepEqual(await conditions(), ["RolloutSucceeded: Rolled out to 1 cluster"]);
});

Deno.test("ReleaseSet: a signed tag is pinned to its commit only after it was verified", async () => {
  for (const [mode, snapshotMode] of [["Tag", undefined], ["TagAndHEAD", "HEAD"]]) {
    await using fixture = new ReleaseSetFixture();
    const apps = { namespace: NS, name: "apps" };
    const commit = "1".repeat(40);
    await fixture.applyClusters(["a"]);
    await fixture.push(commit, "v1=1");
    const spec = { ref: { branch: null, tag: "stable" }, verify: { mode: mode!, secretRef: { name: "keys" } } };
    const repository = await fixture.client.patch<GitRepository>(GIT_REPOSITORIES, apps, {
      type: "merge",
      body: { spec },
    });
    await fixture.set({ strategy: { commits: "Step" } });
    await fixture.runReconciles(2);
    await fixture.assertState("Unknown WaitingForSource", "");
    assert.equal(fixture.repositories.list().length, 1);

    const ready = { type: "Ready", status: "True" as const, reason: "Succeeded", message: "", observedGeneration: 2 };
    const status = { ...repository.status, conditions: setCondition([], ready, fixture.clock.now()) };
    await fixture.client.update(GIT_REPOSITORIES, { ...repository, status }, { subresource: "status" });
    await fixture.runReconciles();
    await fixture.fetch();
    await fixture.runReconciles();
    const snapshot = fixture.repositories.get(`${NS}/${(await fixture.release("a")).spec.source.git!.repository}`)!;
    assert.deepEqual([snapshot.spec.ref, snapshot.spec.verify?.mode], [{ commit }, snapshotMode]);
  }
});

Deno.test("ReleaseSet: pinning in place skips a drifted Release only while it would be reapplied", async () => {
  await using fixture = new ReleaseSetFixture();
  const commit = "1".repeat(40);
  await fixture.applyClusters(["a", "b"]);
  await fixture.push(commit, "v1=1");
  await fixture.set({ strategy: { maxUnavailable: 2 } });
  await fixture.runReconciles();
  await fixture.finishRollouts("True");
  for (const [cluster, inSync] of [["a", "True"], ["b", "False"]] as const) {
    const release = await fixture.release(cluster);
    const conditions = release.status!.conditions!;
    const status = {
      source: { revision: `main@sha1:${commit}` },
      conditions: conditions.map((c) => c.type === "InSync" ? { ...c, status: inSync } : c),
    };
    await fixture.client.update(RELEASES, { ...release, status }, { subresource: "status" });
  }
  await fixture.set({ strategy: { maxUnavailable: 2, commits: "Step" } });
  await fixture.runReconciles();
  await fixture.fetch();
  await fixture.runReconciles(2);
  assert.match((await fixture.release("a")).spec.source.git!.repository, /^apps-\w{12}$/);
  assert.equal((await fixture.release("b")).metadata.generation, 1);
  assert.deepEqual((await fixture.read()).status?.problems?.map((p) => [p.cluster, p.reason]), [[
    "b",
    "SourceNotPinned",
  ]]);
  const drifted = await fixture.release("b");
  const status = { ...drifted.status, appliedSettings: "digest" };
  await fixture.client.update(RELEASES, { ...drifted, status }, { subresource: "status" });
  await fixture.runReconciles(2);
  assert.match((await fixture.release("b")).spec.source.git!.repository, /^apps-\w{12}$/);
});

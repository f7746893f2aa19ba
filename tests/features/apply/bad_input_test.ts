/** Invalid input is reported in a condition with a suggested fix. It prunes nothing and blocks no other Release. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { type KubeObject, StatusError } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment, namespace } from "../../harness/manifests.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, startSystem, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const GOOD = { "good/ns.yaml": namespace(), "good/c.yaml": configMap("good", { a: "1" }) };

async function deployValidRelease(system: System, files: Record<string, string> = {}): Promise<void> {
  await system.repository.commit({ ...GOOD, ...files });
  await system.addRepository();
  await system.addRelease("good");
  await system.untilRolledOut("good");
}

/** Asserts that the Release `bad` reports the failure and that the Release `good` still rolls out a change. */
async function assertIsolatedFailure(system: System, reason: string, message: RegExp): Promise<Release> {
  const bad = await system.until("bad", (r) => hasCondition(r, "Applied", "False", reason), `Applied=False ${reason}`);
  assert.match(condition(bad, "Applied")!.message, message);
  const commit = await system.repository.commit({ "good/c.yaml": configMap("good", { a: String(Math.random()) }) });
  await system.until(
    "good",
    (r) => r.status?.source?.revision.endsWith(commit) === true && hasCondition(r, "RolloutSucceeded", "True"),
    "the valid Release to roll out",
  );
  return bad;
}

Deno.test("a Release reports SourceFailed with the name of its missing GitRepository", async () => {
  await using system = await startVirtualSystem();
  await deployValidRelease(system);
  await system.addRelease("bad", { spec: { source: { git: { repository: "nope", path: "x" } } } });
  await assertIsolatedFailure(system, "SourceFailed", /GitRepository.*nope/);
});

Deno.test("a missing source directory is reported as SourceFailed or RenderFailed with its path", async () => {
  await using system = await startVirtualSystem();
  await deployValidRelease(system);
  await system.addRelease("bad", { path: "no/such/folder" });
  const bad = await system.until("bad", (r) => hasCondition(r, "Applied", "False"), "Applied=False");
  assert.match(condition(bad, "Applied")!.reason, /^(SourceFailed|RenderFailed)$/);
  assert.match(condition(bad, "Applied")!.message, /no\/such\/folder.*spec\.allowEmpty: true/);
  await system.addRelease("bad", { path: "no/such/folder", spec: { allowEmpty: true } });
  await system.until("bad", (r) => hasCondition(r, "Applied", "True"), "Applied");
});

Deno.test("a missing branch is reported on the GitRepository and its Releases", async () => {
  await using system = await startVirtualSystem();
  await deployValidRelease(system);
  await system.addRepository({ ref: { branch: "nope" } }, "other");
  await system.addRelease("bad", { spec: { source: { git: { repository: "other", path: "good" } } } });
  await assertIsolatedFailure(system, "SourceFailed", /nope/);
  const source = await system.client.get<GitRepository>(GIT_REPOSITORIES, { namespace: NS, name: "other" });
  const ready = source.status?.conditions?.find((c) => c.type === "Ready");
  assert.equal(ready?.status, "False");
  assert.match(ready!.message, /nope/);
});

Deno.test("a YAML syntax error is reported with file, line and column, and prunes nothing", async () => {
  await using system = await startVirtualSystem();
  await deployValidRelease(system, { "bad/a.yaml": configMap("kept", { a: "1" }) });
  await system.addRelease("bad");
  await system.untilRolledOut("bad");
  await system.repository.commit({
    "bad/a.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: kept\ndata: {a: b}\n",
  });
  await assertIsolatedFailure(system, "RenderFailed", /a\.yaml:\d+:\d+/);
  const target = await system.cluster().client();
  assert.equal((await target.get<KubeObject>(CONFIG_MAPS, { namespace: "apps", name: "kept" })).metadata.name, "kept");
  target.close();
});

Deno.test("an object of an unknown kind is reported, and the other objects are applied", async () => {
  await using system = await startVirtualSystem();
  await deployValidRelease(system, {
    "bad/a.yaml": "apiVersion: nope.example/v1\nkind: Nope\nmetadata: {name: one, namespace: apps}\n",
    "bad/b.yaml": configMap("valid", { a: "1" }),
  });
  await system.addRelease("bad");
  await assertIsolatedFailure(system, "ApplyFailed", /Nope/);
  const target = await system.cluster().client();
  await eventually(() => target.get(CONFIG_MAPS, { namespace: "apps", name: "valid" }), { on: "the other object" });
  target.close();
});

Deno.test("an invalid Release is rejected with 422 and a cause that names the field", async () => {
  await using system = await startVirtualSystem();
  const assertRejected = async (spec: object, field: RegExp) => {
    const error = await system.client.create(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: "bad", namespace: NS },
      spec,
    } as KubeObject).then(() => undefined, (e) => e);
    assert.ok(error instanceof StatusError, `expected a rejection: ${JSON.stringify(spec)}`);
    assert.equal(error.code, 422);
    assert.ok(
      error.status.details?.causes?.some((c) => field.test(c.field ?? "")),
      JSON.stringify(error.status.details),
    );
  };
  const git = { repository: "r", path: "p" };
  await assertRejected({ source: { git } }, /^spec\.cluster/);
  await assertRejected({ cluster: { name: "c" }, source: {} }, /^spec\.source/);
  await assertRejected(
    { cluster: { name: "c" }, source: { git, oci: { registry: "r", repository: "x" } } },
    /^spec\.source/,
  );
  await assertRejected({ cluster: { name: "c" }, source: { git }, interval: "soon" }, /^spec\.interval/);
  await assertRejected({ cluster: { name: "c" }, source: { git }, deletionPolicy: "Maybe" }, /^spec\.deletionPolicy/);
  await assertRejected({ cluster: { name: "C C" }, source: { git } }, /^spec\.cluster\.name/);
  await assertRejected({ cluster: { name: "c" }, source: { git }, clusterWave: -1 }, /^spec\.clusterWave/);
});

for (
  const [problem, data, message] of [
    ["contains an invalid kubeconfig", { kubeconfig: "hello: [world" }, /bad-kubeconfig.*kubeconfig/],
    ["lacks the key", { other: "x" }, /bad-kubeconfig.*"?kubeconfig"?/],
  ] as const
) {
  Deno.test(`a Secret that ${problem} is reported with its key on the Cluster and its Releases`, async () => {
    // Only real connections parse their kubeconfig.
    await using system = await startSystem();
    await deployValidRelease(system);
    await system.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "bad-kubeconfig", namespace: NS },
      stringData: data,
    });
    await system.apply(CLUSTERS, {
      apiVersion: API_VERSION,
      kind: "Cluster",
      metadata: { name: "bad", namespace: NS },
      spec: { kubeconfigSecretRef: { name: "bad-kubeconfig" } },
    });
    await system.addRelease("bad", { cluster: "bad", path: "good" });
    const cluster = await eventually(async () => {
      const c = await system.client.get<Cluster>(CLUSTERS, { namespace: NS, name: "bad" });
      const reachable = c.status?.conditions?.find((x) => x.type === "Reachable");
      return reachable?.status === "False" ? reachable : undefined;
    }, { on: "Reachable=False" });
    assert.match(cluster.message, message);
    const bad = await system.until(
      "bad",
      (r) => condition(r, "Applied") !== undefined && !hasCondition(r, "Applied", "True"),
      "Applied is not True",
    );
    assert.match(condition(bad, "Applied")!.message, message);
    assert.equal(
      JSON.stringify([cluster, bad.status]).includes("hello"),
      false,
      "the Secret's value must not be reported",
    );
  });
}

Deno.test("Releases on an unreachable cluster become Unknown, block no other cluster and recover with the cluster", async () => {
  await using system = await startVirtualSystem({ clusters: ["c1", "c2"] });
  await deployValidRelease(system);
  await system.addRelease("far", { cluster: "c2", path: "good" });
  await system.untilRolledOut("far");
  system.cluster("c2").faults.set({ down: true });
  const far = await system.until(
    "far",
    (r) =>
      hasCondition(r, "InSync", "Unknown", "ClusterUnreachable") &&
      hasCondition(r, "Healthy", "Unknown", "ClusterUnreachable"),
    "no stale True",
  );
  assert.equal(hasCondition(far, "Healthy", "True"), false);
  const commit = await system.repository.commit({ "good/c.yaml": configMap("good", { a: "7" }) });
  await system.until(
    "good",
    (r) => r.status?.source?.revision.endsWith(commit) === true && hasCondition(r, "RolloutSucceeded", "True"),
    "the rollout on c1",
  );
  await system.until("far", (r) => hasCondition(r, "Applied", "Unknown", "ClusterUnreachable"), "Applied=Unknown");
  system.cluster("c2").faults.set({});
  await system.until(
    "far",
    (r) =>
      r.status?.source?.revision.endsWith(commit) === true && hasCondition(r, "RolloutSucceeded", "True") &&
      hasCondition(r, "InSync", "True") && hasCondition(r, "Healthy", "True"),
    "c2 to recover",
    60_000,
  );
});

Deno.test("an empty render reports EmptyRender and prunes nothing unless allowEmpty is set", async () => {
  await using system = await startVirtualSystem();
  await deployValidRelease(system, { "bad/a.yaml": deployment("kept") });
  await system.addRelease("bad");
  await system.untilRolledOut("bad");
  await system.repository.commit({ "bad/a.yaml": "# nothing\n" });
  await assertIsolatedFailure(system, "EmptyRender", /allowEmpty/);
  assert.equal((await system.inventory("bad")).inventory?.length, 1);
  await system.addRelease("bad", { spec: { allowEmpty: true } });
  await system.until("bad", (r) => hasCondition(r, "Applied", "True"), "Applied");
  await eventually(async () => ((await system.inventory("bad")).inventory ?? []).length === 0, {
    timeout: 10_000,
    on: "an empty inventory",
  });
});

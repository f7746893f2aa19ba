/** System tests of ReleaseSets: steps, approvals, failures, unreachable clusters and unmatched Releases. */
import assert from "node:assert/strict";
import { runConvoy } from "../../harness/run_convoy.ts";
import {
  API_VERSION,
  CLUSTERS,
  CONFIG_MAPS as OWN_CONFIG_MAPS,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { CONFIG_MAPS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const BASE = `/apis/${API_VERSION}/namespaces/${NS}`;
const FILES = {
  "v1/ns.yaml": namespace(),
  "v1/a.yaml": configMap("a", { version: "1" }),
  "v2/ns.yaml": namespace(),
  "v2/a.yaml": configMap("a", { version: "2" }),
  "bad/a.yaml": "kind: [",
};

async function start(clusters: string[]): Promise<System> {
  const system = await startVirtualSystem({ clusters });
  await system.repository.commit(FILES);
  await system.addRepository();
  for (const name of clusters) await label(system, name, { env: "prod" });
  return system;
}

async function label(system: System, name: string, labels: Record<string, string | null>): Promise<void> {
  await system.client.patch(CLUSTERS, { namespace: NS, name }, { type: "merge", body: { metadata: { labels } } });
}

async function applySet(system: System, path: string, spec: JsonObject = {}): Promise<ReleaseSet> {
  return await system.apply<ReleaseSet>(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "web", namespace: NS },
    spec: {
      clusters: { selector: { matchLabels: { env: "prod" } } },
      template: { spec: { source: { git: { repository: "apps", path } } } },
      ...spec,
    },
  });
}

const read = (system: System) => system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "web" });

/** Waits until the set's RolloutSucceeded condition has this reason at the current generation. */
async function waitForReason(system: System, reason: string, predicate: (set: ReleaseSet) => boolean = () => true) {
  let last: ReleaseSet | undefined;
  return await eventually(async () => {
    last = await read(system);
    const condition = last.status?.conditions?.find((c) => c.type === "RolloutSucceeded");
    const isCurrent = condition?.observedGeneration === last.metadata.generation;
    return isCurrent && condition?.reason === reason && predicate(last) ? last : undefined;
  }, { timeout: 40_000, every: 50, on: `ReleaseSet reports ${reason}` }).catch((error) => {
    throw new Error(`${error.message}\n${JSON.stringify(last?.status, null, 1)}`);
  });
}

const approve = (system: System, body: JsonObject = {}) =>
  system.client.raw<ReleaseSet>({ method: "POST", path: `${BASE}/releasesets/web/approve`, body });

/** Runs a CLI command and returns its output. */
async function runCli(system: System, ...args: string[]): Promise<string> {
  const { out, err } = await runConvoy(system.ready.kubeconfig!, ...args);
  return [err, out].filter(Boolean).join("\n");
}

/** Returns the source path of each Release, by cluster. */
async function paths(system: System): Promise<Record<string, string>> {
  const { items } = await system.client.list<Release>(RELEASES, { namespace: NS });
  return Object.fromEntries(items.map((r) => [r.spec.cluster.name, r.spec.source.git!.path]));
}

async function readData(system: System, cluster: string): Promise<unknown> {
  const target = await system.cluster(cluster).client();
  try {
    return (await target.get<KubeObject & { data: JsonObject }>(CONFIG_MAPS, { namespace: "apps", name: "a" })).data;
  } finally {
    target.close();
  }
}

Deno.test("a ReleaseSet rolls each template out to the canary, and to the other clusters after approval", async () => {
  await using system = await start(["c1", "c2", "c3"]);
  const strategy = { steps: [{ name: "canary", upTo: 1 }, { approval: "Required" }], maxUnavailable: 3 };
  await system.apply(OWN_CONFIG_MAPS, {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "per-cluster", namespace: NS },
    data: { c2: "render: {commonAnnotations: {place: here}}" },
  });
  const overrides = [{ configMap: { name: "per-cluster", optional: true } }];
  await applySet(system, "v1", { strategy, overrides });
  const waiting = await waitForReason(system, "WaitingForApproval");
  assert.deepEqual(await paths(system), { c1: "v1" });
  assert.deepEqual(waiting.status?.steps?.map((s) => s.state), ["Done", "WaitingForApproval"]);
  await assert.rejects(approve(system, { revision: "0" }), /review it before approving/);
  await approve(system, { reason: "looks good" });
  const first = await waitForReason(system, "Succeeded");
  const { total, updated, succeeded } = first.status!.clusters!;
  assert.deepEqual([total, updated, succeeded], [3, 3, 3]);
  assert.equal(first.status?.steps?.[1]?.approvedBy, "system:convoy:admin");
  const two = await system.release("web-c2");
  assert.deepEqual(two.spec.render.commonAnnotations, { place: "here" });
  assert.equal(two.spec.render.helm?.releaseName, "web");

  // The set does not update a Release that a user has pinned.
  const pin = { revision: two.status!.source!.revision, reason: "hold" };
  await system.client.raw({ method: "PUT", path: `${BASE}/releases/web-c2/pin`, body: pin });
  await applySet(system, "v2", { strategy, overrides });
  await waitForReason(system, "WaitingForApproval");
  assert.deepEqual(await paths(system), { c1: "v2", c2: "v1", c3: "v1" });
  assert.deepEqual([await readData(system, "c1"), await readData(system, "c3")], [{ version: "2" }, { version: "1" }]);
  const convoy = (...args: string[]) => runCli(system, ...args);
  const confirmation = /^releaseset "web": step 2 of revision \S+ approved by convoy-admin$/m;
  assert.match(await convoy("approve", "web", "--reason", "looks good"), confirmation);
  const second = await waitForReason(system, "Succeeded");
  const head =
    /^NAME +CLUSTERS +READY +UPDATED +FAILED +UNREACHABLE +ROLLOUT +REASON +AGE\nweb +3 +3 +2 +0 +0 +True +Succeeded /;
  assert.match(await convoy("get", "releasesets"), head);
  assert.match(
    await convoy("events", "releaseset/web"),
    /Approved +releaseset\/web +Step 2 was approved by convoy-admin/,
  );
  assert.match(await convoy("approve", "web", "--deletion"), /^error: .*no Release deletions to approve/);
  assert.deepEqual(await paths(system), { c1: "v2", c2: "v1", c3: "v2" });
  assert.equal(second.status?.clusters?.held, 1);
  assert.equal((await system.release("web-c2")).spec.pin?.reason, "hold");
  // Deleting the set preserves its Releases.
  await system.client.delete(RELEASE_SETS, { namespace: NS, name: "web" });
  assert.equal(Object.keys(await paths(system)).length, 3);
});

Deno.test("a ReleaseSet stops at a failure and continues with a corrected template", async () => {
  await using system = await start(["c1", "c2", "c3"]);
  const strategy = { steps: [{ upTo: 1 }], maxUnavailable: 3 };
  await applySet(system, "v1", { strategy });
  await waitForReason(system, "Succeeded");
  await applySet(system, "bad", { strategy });
  const failed = await waitForReason(system, "Failed");
  assert.deepEqual(await paths(system), { c1: "bad", c2: "v1", c3: "v1" });
  assert.match(failed.status!.problems![0]!.message, /a\.yaml/);
  assert.equal(failed.status!.problems![0]!.cluster, "c1");
  await applySet(system, "v2", { strategy });
  await waitForReason(system, "Succeeded");
  assert.deepEqual(await paths(system), { c1: "v2", c2: "v2", c3: "v2" });
});

Deno.test("a broken commit reaches only the canary, and the fix reaches all clusters", async () => {
  await using system = await start(["c1", "c2"]);
  const strategy = { steps: [{ upTo: 1 }], maxUnavailable: 2 };
  await applySet(system, "v1", { strategy });
  await waitForReason(system, "Succeeded");
  await system.repository.commit({ "v1/a.yaml": "kind: [" });
  await waitForReason(system, "Failed");
  const [canary, other] = [await system.release("web-c1"), await system.release("web-c2")];
  assert.deepEqual([hasCondition(canary, "Applied", "False", "RenderFailed"), hasCondition(other, "Applied", "True")], [
    true,
    true,
  ]);
  assert.deepEqual(await readData(system, "c2"), { version: "1" });
  await system.repository.commit({ "v1/a.yaml": configMap("a", { version: "3" }) });
  await waitForReason(system, "Succeeded", (set) => set.status?.clusters?.updated === 2);
  assert.deepEqual([await readData(system, "c1"), await readData(system, "c2")], [{ version: "3" }, { version: "3" }]);
});

Deno.test("a commit that changes only a values file outside the chart is rolled out", async () => {
  await using system = await start(["c1"]);
  await system.repository.commit({
    "chart/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "chart/templates/ns.yaml": namespace(),
    "chart/templates/a.yaml": configMap("a", { version: "{{ .Values.version }}" }),
    "env/prod.yaml": "version: 1",
  });
  const source = { git: { repository: "apps", path: "chart" } };
  await applySet(system, "chart", {
    template: { spec: { source, render: { helm: { valuesFiles: ["../env/prod.yaml"] } } } },
  });
  await waitForReason(system, "Succeeded");
  const commit = await system.repository.commit({ "env/prod.yaml": "version: 2" });
  await system.until("web-c1", (r) => r.status?.source?.revision.endsWith(commit) === true, "the new commit");
  assert.deepEqual(await readData(system, "c1"), { version: "2" });
});

Deno.test("an unreachable cluster is reported, blocks no other cluster, and is updated when it returns", async () => {
  await using system = await start(["c1", "c2"]);
  await applySet(system, "v1");
  await waitForReason(system, "Succeeded");
  system.cluster("c1").faults.set({ down: true });
  await eventually(async () => {
    const cluster = await system.client.get<KubeObject & { status: ReleaseSet["status"] }>(CLUSTERS, {
      namespace: NS,
      name: "c1",
    });
    return cluster.status?.conditions?.some((c) => c.type === "Reachable" && c.status === "False");
  }, { timeout: 30_000, on: "c1 is known to be down" });
  await applySet(system, "v2");
  const partial = await waitForReason(system, "Succeeded", (set) => set.status?.clusters?.succeeded === 1);
  assert.deepEqual(await paths(system), { c1: "v1", c2: "v2" });
  assert.equal(partial.status?.clusters?.unreachable, 1);
  assert.match(partial.status!.conditions![0]!.message, /1 cluster cannot be reached/);
  system.cluster("c1").faults.set({});
  await waitForReason(system, "Succeeded", (set) => set.status?.clusters?.succeeded === 2);
  assert.deepEqual(await paths(system), { c1: "v2", c2: "v2" });
});

Deno.test("unmatched Releases are kept by default, and deleting all of them requires approval", async () => {
  await using system = await start(["c1", "c2", "c3"]);
  const strategy = { maxUnavailable: 3 };
  await applySet(system, "v1", { strategy });
  await waitForReason(system, "Succeeded", (set) => set.status?.clusters?.total === 3);
  for (const name of ["c1", "c2", "c3"]) await label(system, name, { env: null });
  const kept = await waitForReason(system, "NoClusters");
  assert.deepEqual([kept.status?.unmatched?.count, Object.keys(await paths(system)).length], [3, 3]);

  // Even with onUnmatch: Delete, removing the label from all Clusters deletes nothing without approval.
  const deleteSpec = { strategy, onUnmatch: "Delete", maxDelete: 1, deletionDelay: "1s" };
  await applySet(system, "v1", deleteSpec);
  const isBlocked = (set: ReleaseSet) => set.status?.conditions?.some((c) => c.type === "DeletionBlocked") === true;
  await waitForReason(system, "NoClusters", isBlocked);
  for (const name of ["c1", "c2"]) await label(system, name, { env: "prod" });
  await waitForReason(system, "Succeeded", (set) => set.status?.unmatched === undefined);
  assert.deepEqual(await paths(system), { c1: "v1", c2: "v1" });
  for (const name of ["c1", "c2"]) await label(system, name, { env: null });
  await waitForReason(system, "NoClusters", isBlocked);
  await approve(system, { deletion: "confirm" });
  await eventually(async () => Object.keys(await paths(system)).length === 0, { timeout: 20_000, on: "no Release" });
});

Deno.test("a ReleaseSet adopts an existing Release only if it has the set's label", async () => {
  await using system = await start(["c1"]);
  await system.addRelease("web-c1", { path: "v1", spec: { interval: "9m" } });
  await system.untilRolledOut("web-c1");
  await applySet(system, "v2", { template: { spec: { source: { git: { repository: "apps", path: "v2" } } } } });
  const taken = await waitForReason(system, "Failed");
  assert.equal(taken.status?.problems?.[0]?.reason, "NameTaken");
  assert.deepEqual(await paths(system), { c1: "v1" });
  const body = { metadata: { labels: { [RELEASE_SET]: "web" } } };
  await system.client.patch(RELEASES, { namespace: NS, name: "web-c1" }, { type: "merge", body });
  await waitForReason(system, "Succeeded");
  const release = await system.release("web-c1");
  assert.deepEqual([release.spec.source.git?.path, hasCondition(release, "RolloutSucceeded", "True")], ["v2", true]);
});

Deno.test("the example ReleaseSet adopts existing Releases without changing their objects", async () => {
  await using system = await startVirtualSystem({ clusters: ["north", "south"] });
  const examples = new URL("../../../examples/", import.meta.url);
  const files: Record<string, string> = { "apps/web/ns.yaml": namespace("shop") };
  for await (const { name } of Deno.readDir(new URL("apps/web/", examples))) {
    files[`apps/web/${name}`] = await Deno.readTextFile(new URL(`apps/web/${name}`, examples));
  }
  await system.repository.commit(files);
  await system.addRepository();
  for (const cluster of ["north", "south"]) {
    await label(system, cluster, { region: cluster });
    await system.addRelease(`${cluster}-web`, { cluster, path: "apps/web" });
    await system.untilRolledOut(`${cluster}-web`);
    const body = { metadata: { labels: { [RELEASE_SET]: "web" } } };
    await system.client.patch(RELEASES, { namespace: NS, name: `${cluster}-web` }, { type: "merge", body });
  }
  const before = (await system.release("south-web")).status?.renderRef;
  const [document] = parseDocuments(await Deno.readTextFile(new URL("release-set/web.yaml", examples)));
  const set = document!.value as JsonObject;
  await system.apply(RELEASE_SETS, { ...set, metadata: { name: "web", namespace: NS } });
  await waitForReason(system, "WaitingForApproval");
  await approve(system);
  await waitForReason(system, "Succeeded");
  assert.deepEqual(await paths(system), { north: "apps/web", south: "apps/web" });
  assert.equal((await system.release("south-web")).status?.renderRef, before);
});

Deno.test("an object is handed over between two sets that reach the commit at different times", async () => {
  await using system = await start(["c1"]);
  const moved = configMap("moved", {});
  const ns = namespace();
  await system.repository.commit({ "one/ns.yaml": ns, "one/x.yaml": moved, "two/b.yaml": configMap("b", {}) });
  const set = async (name: string, suspend = false) =>
    await system.apply<ReleaseSet>(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name, namespace: NS },
      spec: {
        suspend,
        clusters: { selector: { matchLabels: { env: "prod" } } },
        template: { spec: { source: { git: { repository: "apps", path: name } } } },
      },
    });
  await set("one");
  await set("two");
  const target = await system.cluster("c1").client();
  const live = (name: string) => target.get<KubeObject>(CONFIG_MAPS, { namespace: "apps", name });
  try {
    const { uid } = (await eventually(async () => {
      const all = await Promise.all([live("moved"), live("b")]).catch(() => undefined);
      return all?.[0];
    }, { timeout: 30_000, on: "both sets applied" })).metadata;
    await set("two", true);
    await system.repository.commit({ "one/x.yaml": configMap("c", {}), "two/x.yaml": moved });
    const applied = async (name: string, text: RegExp) =>
      await eventually(async () => {
        const { items } = await system.client.list<Release>(RELEASES, { namespace: NS });
        return items.some((r) =>
          r.metadata.name.includes(name) &&
          r.status?.conditions?.some((c) => c.type === "Applied" && c.status === "True" && text.test(c.message))
        );
      }, { timeout: 30_000, on: `${name}: ${text}` });
    await applied("one", /moved waits for Release/);
    await set("two");
    await applied("two", /^2 objects/);
    assert.equal((await live("moved")).metadata.uid, uid);
  } finally {
    target.close();
  }
});

Deno.test("ReleaseSet: Git directories get Releases that observe, wait for a sync, depend on each other and are removed", async () => {
  await using system = await start(["a"]);
  const app = (name: string) => ({ [`apps/${name}/prod/a.yaml`]: configMap(name, { version: "1" }) });
  await system.repository.commit({ ...FILES, ...app("api"), "apps/db/prod/ns.yaml": namespace() });
  const apply = (spec: JsonObject) =>
    applySet(system, "", {
      items: { git: { repository: "apps", directories: ["apps/*"] } },
      template: {
        spec: {
          source: { git: { repository: "apps", path: "${{ item.path }}//${{ cluster.labels.env }}/" } },
          ...spec,
        },
      },
      overrides: [{ items: ["api"], spec: { dependsOn: [{ name: "web-db-${{ cluster.name }}" }] } }],
      onUnmatch: "Delete",
      maxDelete: 0,
    });
  const hasReleases = (count: number) => (set: ReleaseSet) => set.status?.releases?.total === count;
  await apply({ observeOnly: true });
  await waitForReason(system, "ObserveOnly", hasReleases(2));
  await apply({ syncPolicy: "Manual" });
  await waitForReason(system, "WaitingForSync");
  await apply({});
  assert.equal((await waitForReason(system, "Succeeded")).status?.releases?.succeeded, 2);

  await system.repository.commit({ "apps/api/prod/a.yaml": null });
  const { status } = await waitForReason(system, "Succeeded", hasReleases(1));
  assert.deepEqual(status?.unmatched?.releases, ["web-api-a"]);
  assert.ok(status.conditions?.some(({ type }) => type === "DeletionBlocked"));
  await approve(system, { deletion: "confirm" });
  await waitForReason(system, "Succeeded", (set) => !set.status?.unmatched);
});

Deno.test("ReleaseSet: renaming a directory and merging one into another keep every object, step by step", async () => {
  await using system = await start(["c1", "c2"]);
  const [a, b, c, d] = ["a", "b", "c", "d"].map((name) => configMap(name, {})) as [string, string, string, string];
  await system.repository.commit({
    "apps/a/a.yaml": a,
    "apps/a/ns.yaml": namespace(),
    "apps/b/b.yaml": b,
    "apps/c/c.yaml": c,
    "apps/d/d.yaml": d,
  });
  const apply = (spec: JsonObject) =>
    applySet(system, "${{ item.path }}", {
      items: { git: { repository: "apps", directories: ["apps/*"] } },
      overrides: [
        { items: ["b", "c", "d"], spec: { dependsOn: [{ name: "web-a-${{ cluster.name }}" }] } },
        { items: ["d2"], spec: { dependsOn: [{ name: "web-b2-${{ cluster.name }}" }] } },
      ],
      onUnmatch: "Delete",
      maxDelete: "100%",
      deletionDelay: "1s",
      ...spec,
    });
  const readUids = () =>
    Promise.all(["c1", "c2"].map(async (cluster) => {
      const target = await system.cluster(cluster).client();
      const { items } = await target.list<KubeObject>(CONFIG_MAPS, { namespace: "apps" }).finally(() => target.close());
      return items.map(({ metadata }) => `${metadata.name} ${metadata.uid}`);
    }));
  const hasReleases = (total: number) => (set: ReleaseSet) => set.status?.releases?.total === total;
  await apply({ strategy: { maxUnavailable: 2 } });
  await waitForReason(system, "Succeeded", (set) => set.status?.releases?.succeeded === 8);
  const before = await readUids();

  await apply({ strategy: { steps: [{ clusters: { names: ["c1"] } }, { approval: "Required" }] } });
  await system.repository.commit({
    "apps/b/b.yaml": null,
    "apps/b2/b.yaml": b,
    "apps/c/c.yaml": null,
    "apps/a/c.yaml": c,
    "apps/d/d.yaml": null,
    "apps/d2/d.yaml": d,
  });
  const { status } = await waitForReason(system, "WaitingForApproval", hasReleases(6));
  assert.deepEqual(status?.unmatched?.releases, ["web-b-c2", "web-c-c2", "web-d-c2"]);
  assert.match(await runCli(system, "status"), /WaitingForStep[^]*web-b-c2/);
  assert.deepEqual(await readUids(), before);
  await approve(system);
  await waitForReason(system, "Succeeded", (set) => !set.status?.unmatched);
  assert.deepEqual(await readUids(), before);

  // A rename deletes no object, so it skips the delay. Both names render the same commit here, which is a conflict at first.
  const name = "${{ item.name == 'd2' ? 'e' : item.name }}";
  const git = { repository: "apps", directories: ["apps/*"] };
  await apply({ deletionDelay: "1h", items: { git, name } });
  await waitForReason(system, "Succeeded", (set) => !set.status?.unmatched);
  assert.deepEqual(await readUids(), before);
});

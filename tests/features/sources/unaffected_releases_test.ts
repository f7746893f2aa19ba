/** A commit costs little for the Releases that it does not affect, and nothing waits until they have recorded it. */
import assert from "node:assert/strict";
import { ReleaseReconciler } from "../../../controllers/release/reconcile.ts";
import { waitForRollout } from "../../../cli/wait/rollout.ts";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  NOTIFICATIONS,
  type Release,
  RELEASES,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { createKubeClient, failure, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { patch } from "../../harness/platform/patch.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { deploy } from "../following/observed_children.ts";

const namespace = "default";
const IDLE = Array.from({ length: 10 }, (_, i) => `idle-${i}`);
const app = (name: string, version = "1", object = name) => ({ [`apps/${name}/map.yaml`]: versioned(object, version) });
const after = (...names: string[]) => ({ dependsOn: names.map((name) => ({ name })) });
const FILES = Object.assign({}, ...[...IDLE, "web", "db", "step", "follow"].map((name) => app(name)));
const ORIGIN = { tool: "ArgoCD", kind: "Application", namespace: "argocd", name: "observed", file: "argo.yaml" };
const CHART = {
  "chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}",
  "chart/templates/map.yaml": versioned("{{ .Release.Name }}", "{{ .Values.version }}"),
};

function child(name: string, spec: object = {}): Record<string, string> {
  spec = { cluster: { name: "c1" }, ...inGit(`apps/${name}`), ...spec };
  return {
    [`hub/${name}.yaml`]: JSON.stringify({ apiVersion: API_VERSION, kind: "Release", metadata: { name }, spec }),
  };
}

async function follow(fleet: SimulatedFleet, name = "apps", spec: object = {}): Promise<void> {
  await fleet.apply(GIT_REPOSITORIES, name, { spec: { ...fleet.platform.sources.specs.git, interval: "1s", ...spec } });
}

async function addParent(fleet: SimulatedFleet): Promise<void> {
  await follow(fleet);
  const source = `--git ${(fleet.platform.sources.specs.git as { url: string }).url} --branch main --path hub`;
  assert.doesNotMatch(await fleet.output(`bootstrap ${source} --no-wait`), /error/);
  const [parent] = (await fleet.convoy.client.list<Release>(RELEASES)).items.filter(({ spec }) => spec.hub);
  await fleet.convoy.client.patch(RELEASES, parent!.metadata, { type: "merge", body: { spec: inGit("hub") } });
}

function deferAll({ convoy }: SimulatedFleet, shards: (number | undefined)[] = [undefined]): void {
  convoy.killProcess("manager");
  convoy.maxUndeferredReleases = 0;
  for (const shard of shards) convoy.startProcess("manager", {}, shard);
}

async function hasRecorded({ convoy }: SimulatedFleet, name: string, commit: string): Promise<boolean> {
  const { status } = await convoy.client.get<Release>(RELEASES, { namespace, name });
  return (status!.source!.valuesRevision ?? status!.source!.revision).endsWith(commit);
}

async function isWaitDone(fleet: SimulatedFleet, name: string, commit: string): Promise<boolean> {
  return (await fleet.output(`wait ${name} --revision ${commit} --timeout 4`)).includes(`"${name}" rolled out`);
}

testFleet("twenty commits in a minute write and reconcile an unaffected Release three times", {
  ...FILES,
  ...child("idle-0"),
  ...child("idle-1", after("web")),
  ...child("observed", { ...inGit("apps/db"), observeOnly: true, convertedFrom: ORIGIN }),
}, async (fleet) => {
  const { platform: { clock, receiver }, convoy } = fleet;
  await deploy(fleet, "db", "1");
  await addParent(fleet);
  await fleet.applyRelease("web", "c1", { ...inGit("apps/web"), ...after("idle-0", "idle-2") });
  for (const [i, name] of [...IDLE.entries()].slice(2)) {
    await fleet.applyRelease(name, "c1", { ...inGit(`apps/${name}`), ...i > 5 && after("web", `idle-${i - 1}`) });
  }
  await fleet.applySet("step", inGit("apps/step"));
  await fleet.applySet("follow", inGit("apps/follow"), { strategy: { commits: "Follow" } });
  await fleet.apply(SECRETS, "github", { stringData: { token: "dummy" } });
  const commitStatus = { source: { name: "apps" }, repository: "team/apps", apiURL: receiver.url };
  await fleet.apply(NOTIFICATIONS, "github", { spec: { type: "GitHub", commitStatus, secretRef: { name: "github" } } });
  await fleet.expect({ "idle-9": "1 -", "idle-1": "1 -", step: "1 1", follow: "1 1" }, 15);

  const writes: { name: string; at: number; revision: string }[] = [];
  await convoy.watchStorage(({ key, value }) => {
    if (!/\/(releases|releaseinventories)\//.test(key)) return;
    const { metadata, status } = JSON.parse(value);
    writes.push({
      name: metadata.name,
      at: clock.monotonic(),
      revision: (status?.source ?? status?.next)?.revision ?? "",
    });
  });
  const reconciles: string[] = [];
  using _ = patch(
    ReleaseReconciler.prototype,
    "reconcile",
    (reconcile) =>
      function (this: ReleaseReconciler, key, signal) {
        reconciles.push(key);
        return reconcile.call(this, key, signal);
      },
  );
  const commits: { sha: string; at: number }[] = [];
  for (let i = 0; i < 20; i++) {
    // Each commit also prunes an object, which waits for every Release on the cluster.
    commits.push({ sha: await fleet.commit(app("web", "2", `web-${i}`)), at: clock.monotonic() });
    await fleet.run(3);
  }
  const { sha } = commits.at(-1)!;
  assert.deepEqual([await fleet.read("web-18"), await fleet.read("web-19")], ["- -", "2 -"]);
  // The notifier sends one status each second, and two commits were fetched together.
  await fleet.run(2);
  assert.match(receiver.requests.findLast(({ path }) => path.endsWith(sha))!.text, /"success"/);
  assert.equal(await hasRecorded(fleet, "idle-0", sha), false);
  await fleet.run(30);

  for (const { metadata: { name } } of (await convoy.client.list<Release>(RELEASES)).items) {
    if (name === "web") continue;
    const own = writes.filter((write) => write.name === name);
    const expected = name.startsWith("step") ? 0 : 3;
    const counts = [own.length, reconciles.filter((key) => key === `${namespace}/${name}`).length];
    assert.deepEqual(counts, [expected, expected], name);
    for (const [i, { at }] of expected ? commits.entries() : []) {
      const shown = own.find(({ revision }) => commits.slice(i).some(({ sha }) => revision.endsWith(sha)));
      assert.ok(shown!.at - at <= 30_000, `${name} shows commit ${i} in time`);
    }
  }
});

for (const shards of [[undefined], [0, 1, 2]]) {
  testFleet(`no gate or wait needs the write of an unaffected Release, with ${shards.length} manager(s)`, {
    ...FILES,
    ...child("db", { cluster: { name: "c2" } }),
    ...child("idle-0"),
    ...child("web", { ...after("db"), clusterWave: 1 }),
  }, async (fleet) => {
    deferAll(fleet, shards);
    await addParent(fleet);
    await fleet.expect({ web: "1 -" }, 20);
    const commit = await fleet.commit(app("web", "2"));
    await fleet.run(6);
    assert.equal(await fleet.read("web"), "2 -");
    assert.ok(await isWaitDone(fleet, "db", commit));

    // This user may read only the Release and its subresources.
    const viewer = createKubeClient(fleet.convoy.viewer);
    const get: KubeClient["get"] = (resource, key, options) =>
      key.name === "db" ? viewer.get(resource, key, options) : Promise.reject(failure(403, "Forbidden", "denied"));
    const limited = { get, raw: viewer.raw.bind(viewer) } as KubeClient;
    const db = await viewer.get<Release>(RELEASES, { namespace, name: "db" });
    const options = { clock: fleet.platform.clock, timeoutMs: 1_000, timeoutMessage: "db", revision: commit };
    await Promise.all([waitForRollout(limited, db, options), fleet.run(2)]);

    // A commit to the manifest of one child does not affect the others.
    const edit = await fleet.commit(child("web", { ...after("db"), clusterWave: 2 }));
    await fleet.run(4);
    for (const name of ["db", "idle-0"]) {
      assert.ok(await isWaitDone(fleet, name, edit));
      assert.deepEqual([await hasRecorded(fleet, name, commit), await hasRecorded(fleet, name, edit)], [false, false]);
    }

    for (const fault of [{ "hub/db.yaml": "[" }, child("db", { cluster: { name: "c2" }, ...inGit("missing") })]) {
      assert.equal(await isWaitDone(fleet, "db", await fleet.commit({ ...fault, ...app("web", "3") })), false);
      await fleet.expect({ web: "2 -" }, 10);
    }
  });
}

testFleet("a commit to a base, a values file or generated values is never taken as harmless", {
  ...FILES,
  ...CHART,
  "overlays/db/kustomization.yaml": "resources: [../../apps/db]",
  "apps/db/kustomization.yaml": "resources: [map.yaml]",
  "values/a.yaml": "version: 1",
  "gen/kustomization.yaml": "{namespace: default, configMapGenerator: [{name: v, files: [values.yaml]}]}",
  "gen/values.yaml": "version: 1",
}, async (fleet) => {
  deferAll(fleet);
  await follow(fleet);
  await follow(fleet, "fixed", { ref: { commit: await fleet.commit({}) } });
  const chart = (helm: object) => ({ source: { git: { repository: "fixed", path: "chart" } }, render: { helm } });
  const valuesFiles = ["$values/values/a.yaml", "$values/values/b.yaml"];
  const valuesFrom = [{ kind: "ConfigMap", name: "v", clusterNamespace: namespace, generatedBy: "gen" }];
  await fleet.applyRelease("db", "c1", inGit("overlays/db"));
  await fleet.applyRelease("gen", "c1", inGit("gen"));
  await fleet.applyRelease(
    "values",
    "c1",
    chart({ valuesRepository: "apps", valuesFiles, ignoreMissingValuesFiles: true }),
  );
  await fleet.applyRelease("reader", "c1", chart({ valuesFrom }));
  await fleet.expect({ db: "1 -", values: "1 -", reader: "1 -" }, 10);
  const names = ["db", "values", "reader"];

  const harmless = await fleet.commit({ ...app("web", "2"), "values/c.yaml": "", "overlays/db-2/a.yaml": "" });
  for (const name of names) assert.ok(await isWaitDone(fleet, name, harmless), name);
  for (const name of ["db", "values", "gen"]) assert.equal(await hasRecorded(fleet, name, harmless), false, name);
  assert.match(await fleet.output("sync db --wait --timeout 4"), new RegExp(harmless));
  // A restart loses the schedule.
  deferAll(fleet);
  await fleet.run(3);
  assert.ok(await hasRecorded(fleet, "values", harmless));

  const broken = await fleet.commit({ "apps/db/map.yaml": "[", "values/b.yaml": "[", "gen/values.yaml": "[" });
  for (const name of names) assert.equal(await isWaitDone(fleet, name, broken), false, name);
  await fleet.commit({ ...app("db", "2"), "values/b.yaml": "version: 2", "gen/values.yaml": "version: 2" });
  await fleet.run(8);
  for (const name of names) assert.equal(await fleet.read(name), "2 -", name);
});

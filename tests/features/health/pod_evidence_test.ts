/** Tests that rollouts and promotions rely on Pods that stay up, and not on routine activity of the cluster. */
import assert from "node:assert/strict";
import {
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  type ReleaseInventory,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { PODS } from "../../../shared/cluster/health/mod.ts";
import type { Resource } from "../../../shared/kube/client/mod.ts";
import { readMemberState } from "../../../shared/releaseset/members/member_state.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import type { SimCluster } from "../../../apiserver/simcluster/cluster.ts";
import type { TargetCluster } from "../../harness/platform/platform.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";

const KEY = { namespace: "default", name: "web" };
const JOBS: Resource = { ...DEPLOYMENTS, group: "batch", plural: "jobs", kind: "Job" };

function app(tag: string, kind = "Deployment", fields: object = {}): Record<string, string> {
  const labels = { app: "web" };
  const template = { metadata: { labels }, spec: { containers: [{ name: "app", image: `img:${tag}` }] } };
  const workload = kind === "Pod"
    ? { apiVersion: "v1", spec: template.spec }
    : { apiVersion: "apps/v1", spec: { selector: { matchLabels: labels }, template, ...fields } };
  return {
    "web/app.yaml": JSON.stringify({ kind, metadata: KEY, ...workload }),
    "web/version.yaml": versioned("web", tag[0]!),
  };
}

function hook(name: string, phase: string): Record<string, string> {
  const metadata = { ...KEY, name, annotations: { "argocd.argoproj.io/hook": phase } };
  const spec = { template: { spec: { restartPolicy: "Never", containers: [{ name, image: "job:1" }] } } };
  return { [`web/${name}.yaml`]: JSON.stringify({ apiVersion: "batch/v1", kind: "Job", metadata, spec }) };
}

const canary = (fleet: SimulatedFleet) => fleet.platform.clusters["c1"]!.client;
const describeSet = (fleet: SimulatedFleet) => fleet.describe(RELEASE_SETS, "web", "RolloutSucceeded");

async function readResults(fleet: SimulatedFleet): Promise<string> {
  const { status } = await fleet.convoy.client.get<Release>(RELEASES, KEY);
  return status?.history?.map(({ result }) => result).join(" ") ?? "";
}

async function readCanary({ convoy: { client } }: SimulatedFleet) {
  const key = { ...KEY, name: "web-c1" };
  return readMemberState(
    await client.get<Release>(RELEASES, key),
    0,
    await client.get<ReleaseInventory>(RELEASE_INVENTORIES, key),
  );
}

async function installRelease(fleet: SimulatedFleet, spec: object = {}): Promise<void> {
  await fleet.applyRelease("web", "c1", { ...inGit("web"), ...spec });
  await fleet.run(45);
}

async function installSet(fleet: SimulatedFleet, step: object = {}): Promise<void> {
  const strategy = { onFailure: "Rollback", steps: [{ clusters: { names: ["c1"] }, ...step }, {}] };
  await fleet.applySet("web", inGit("web"), { strategy });
  await fleet.expect({ web: "1 1" }, 40);
}

/** Runs until the canary has had version 2 and returned to version 1, and checks every second that production has 1. */
async function expectRollback(fleet: SimulatedFleet): Promise<void> {
  await fleet.expect({ web: "2 1" });
  await fleet.until(() => fleet.read("web"), /^(?!2 1)/);
  assert.equal(await fleet.read("web"), "1 1");
  await fleet.expect({ web: "1 1" }, 45);
  assert.match(await describeSet(fleet), /^RolledBack/);
}

function patchCanary(fleet: SimulatedFleet, spec: object, fieldManager = "kubectl-patch"): Promise<unknown> {
  return canary(fleet).patch(DEPLOYMENTS, KEY, { type: "strategic", body: { spec } }, { fieldManager });
}

for (const [kind, tag] of [["Deployment", "crash"], ["StatefulSet", "restart"], ["DaemonSet", "crash"]]) {
  testFleet(
    `a ${kind} whose Pods ${tag} after eight seconds never reaches production`,
    app("1", kind),
    async (fleet) => {
      await installSet(fleet);
      await fleet.commit(app(`2-${tag}-8s`, kind));
      await expectRollback(fleet);
    },
  );
}

testFleet("a restart that no replica count shows fails a soak just before its end", app("1"), async (fleet) => {
  await installSet(fleet, { soak: "80s" });
  await fleet.commit(app("2-restart-75s"));
  await expectRollback(fleet);
});

testFleet("scaling, deleted Pods and a requested restart do not restart a soak", app("1"), async (fleet) => {
  await installSet(fleet, { soak: "70s" });
  await fleet.commit(app("2-start-4s"));
  await fleet.until(() => describeSet(fleet), /^Soaking/);
  const { steadySince } = await readCanary(fleet);
  const annotations = { "kubectl.kubernetes.io/restartedAt": "2026-01-01T00:00:00Z" };
  const activities = [
    async () =>
      canary(fleet).delete(PODS, (await canary(fleet).list(PODS, { namespace: "default" })).items[0]!.metadata),
    () => patchCanary(fleet, { replicas: 2 }),
    () => patchCanary(fleet, { replicas: 3 }),
    () => patchCanary(fleet, { template: { metadata: { annotations } } }),
    () => patchCanary(fleet, { replicas: 1 }),
  ];
  for (const act of activities) {
    assert.equal(await fleet.read("web"), "2 1");
    await act();
    for (let second = 0; second < 15; second++) {
      await fleet.run(1);
      assert.partialDeepStrictEqual(await readCanary(fleet), { health: "Succeeded", steadySince });
    }
  }
  // The next heartbeat confirms the end of the soak.
  await fleet.run(5);
  assert.equal(await fleet.read("web"), "2 2");
});

testFleet("an autoscaler that overrides the manifest's replicas does not restart a soak", app("1"), async (fleet) => {
  await installSet(fleet, { soak: "40s" });
  const spec = { scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "web" }, maxReplicas: 9 };
  const autoscaler = JSON.stringify({
    apiVersion: "autoscaling/v2",
    kind: "HorizontalPodAutoscaler",
    metadata: KEY,
    spec,
  });
  await fleet.commit({ ...app("2-start-4s", "Deployment", { replicas: 1 }), "web/autoscaler.yaml": autoscaler });
  await fleet.until(() => describeSet(fleet), /^Soaking/);
  for (const replicas of [2, 3, 4]) {
    const options = { fieldManager: "kube-controller-manager", subresource: "scale" };
    await canary(fleet).patch(DEPLOYMENTS, KEY, { type: "merge", body: { spec: { replicas } } }, options);
    await fleet.run(16);
  }
  assert.equal(await fleet.read("web"), "2 2");
});

testFleet(
  "a step names the missing permission to list Pods, and continues once it is granted",
  app("1"),
  async (fleet) => {
    await installSet(fleet);
    const { faults } = (fleet.platform.clusters["c1"] as TargetCluster & { sim: SimCluster }).sim;
    faults.set({ refuse: [{ verb: "list", resource: "pods", code: 403 }] });
    await fleet.commit(app("2"));
    await fleet.expect({ web: "2 1" }, 60);
    assert.match(await describeSet(fleet), /allow the Cluster's credentials to list pods/);
    assert.match(await fleet.describe(RELEASES, "web-c1", "RolloutSucceeded"), /^Succeeded/);
    faults.set({});
    await fleet.expect({ web: "2 2" });
  },
);

testFleet("a manual change of the canary's Pod template is a difference", app("1"), async (fleet) => {
  await installSet(fleet);
  const change = async (fields: object) => {
    await patchCanary(fleet, { template: { spec: { containers: [{ name: "app", ...fields }] } } }, "kubectl-set");
    await fleet.run(10);
    const { difference } = await readCanary(fleet);
    assert.equal(difference?.isInPods, true);
    return difference.message;
  };
  assert.match(
    await change({ env: [{ name: "SAFE", value: "1" }] }),
    /Deployment default\/web has the manually added .*env/,
  );
  assert.match(await change({ image: "img:0" }), /Deployment default\/web has drifted at .*image/);
});

testFleet("a template is untested until a Pod of it has run", app("1"), async (fleet) => {
  await installSet(fleet);
  await patchCanary(fleet, { replicas: 0 });
  await fleet.run(5);
  assert.deepEqual((await readCanary(fleet)).workloads, [{ kind: "Deployment", name: "web", hasPods: false }]);
  await fleet.commit(app("2"));
  await fleet.run(45);
  assert.ok((await readCanary(fleet)).workloads![0]!.untestedTemplate);
  await patchCanary(fleet, { replicas: 1 });
  await fleet.run(10);
  const { workloads, settlesAt } = await readCanary(fleet);
  assert.deepEqual(workloads, [{ kind: "Deployment", name: "web", hasPods: true }]);
  assert.ok(settlesAt);
});

for (const kind of ["Deployment", "Pod"]) {
  testFleet(
    `an early crash of a ${kind} fails its rollout, also between crashes and after a restart`,
    app("1-crash-8s", kind),
    async (fleet) => {
      await fleet.applyRelease("web", "c1", inGit("web"));
      await fleet.until(() => readResults(fleet), /^Succeeded$/);
      await fleet.until(() => fleet.describe(RELEASES, "web", "RolloutSucceeded"), /^Failed: .*exit code 1/);
      for (let second = 0; second < 90; second++) {
        if (second === 20) fleet.convoy.killProcess("observer");
        if (second === 22) fleet.convoy.startProcess("observer");
        await fleet.run(1);
        assert.equal(await readResults(fleet), "Failed");
      }
    },
  );
}

testFleet("an early crash rolls a Release back past every Render with those Pods", app("1"), async (fleet) => {
  await installRelease(fleet, { remediation: { rollback: true } });
  await fleet.commit(app("2-crash-25s"));
  await fleet.until(() => readResults(fleet), /^Succeeded Succeeded$/);
  await fleet.commit({ "web/version.yaml": versioned("web", "3") });
  await fleet.until(() => readResults(fleet), /^Succeeded Succeeded Succeeded$/);
  await fleet.expect({ web: "1 -" }, 40);
  assert.equal(await readResults(fleet), "Succeeded Failed Failed Succeeded");
});

testFleet("a custom health rule for the workload does not hide an early crash", app("1-restart-8s"), async (fleet) => {
  const healthy = "object.?status.?readyReplicas.orValue(0) > 0";
  await installRelease(fleet, { healthRules: [{ group: "apps", kind: "Deployment", healthy }] });
  assert.match(await fleet.describe(RELEASES, "web", "RolloutSucceeded"), /^Failed: .*OOMKilled/);
});

testFleet("an early crash runs the failure hook, and no other hook again", app("1"), async (fleet) => {
  await installRelease(fleet);
  await fleet.commit({
    ...app("2-crash-20s"),
    ...hook("before", "PreSync"),
    ...hook("check", "PostSync"),
    ...hook("report", "SyncFail"),
  });
  await fleet.until(() => readResults(fleet), /^Succeeded Succeeded$/);
  const list = async () =>
    (await canary(fleet).list(JOBS)).items.map(({ metadata }) => `${metadata.name} ${metadata.uid}`).join();
  const before = await list();
  await fleet.run(100);
  assert.match(await list(), new RegExp(`^${before},report `));
});

testFleet("a later crash, or one after a manual change, leaves a rollout successful", app("1"), async (fleet) => {
  await installRelease(fleet, { remediation: { rollback: true } });
  await fleet.commit(app("2-crash-40s"));
  await fleet.until(() => fleet.describe(RELEASES, "web", "Healthy"), /^Degraded/);
  await patchCanary(fleet, { template: { spec: { containers: [{ name: "app", image: "img:crash-8s" }] } } });
  await fleet.run(45);
  assert.equal(await readResults(fleet), "Succeeded Succeeded");
});

for (const [when, seconds] of [["before", 10], ["after", 80]] as const) {
  testFleet(
    `an image that is replaced by hand ${when} the timeout does not finish a rollout`,
    app("1"),
    async (fleet) => {
      await installRelease(fleet, { timeout: "1m" });
      await fleet.commit(app("2-start-999s"));
      await fleet.run(seconds);
      await patchCanary(fleet, { template: { spec: { containers: [{ name: "app", image: "img:1" }] } } });
      for (let second = 0; second < 70; second++) {
        await fleet.run(1);
        assert.notEqual(await readResults(fleet), "Succeeded Succeeded");
      }
      assert.match(
        await fleet.describe(RELEASES, "web", "RolloutSucceeded"),
        /^TimedOut: .*another image.*drift.ignore/,
      );
      await fleet.commit(app("3"));
      await fleet.until(() => readResults(fleet), /^Succeeded \w+ Succeeded$/);
    },
  );
}

testFleet(
  "an image that is replaced just after a rollout, or is ignored, leaves it successful",
  app("1"),
  async (fleet) => {
    const replace = () => patchCanary(fleet, { template: { spec: { containers: [{ name: "app", image: "img:9" }] } } });
    await fleet.applyRelease("web", "c1", inGit("web"));
    await fleet.until(() => readResults(fleet), /^Succeeded$/);
    await replace();
    await fleet.run(45);
    assert.equal(await readResults(fleet), "Succeeded");
    await fleet.commit(app("2-start-999s"));
    await fleet.run(10);
    await replace();
    const ignore = [{ kind: "Deployment", paths: ["/spec/template/spec/containers/0/image"] }];
    await installRelease(fleet, { drift: { ignore } });
    assert.match(await readResults(fleet), / Succeeded$/);
  },
);

testFleet("a restart that no replica count shows fails a rollout within ten seconds", app("1"), async (fleet) => {
  await installRelease(fleet);
  await fleet.commit(app("2-restart-8s"));
  await fleet.until(() => readResults(fleet), /^Succeeded Succeeded$/);
  await fleet.run(12);
  assert.equal(await readResults(fleet), "Succeeded Failed");
});

const ENV = { env: [{ name: "SAFE", value: "1" }] };
for (
  const [change, fields, manager, isRepair] of [
    ["a changed argument", { args: ["safe"] }, "kubectl-edit", true],
    ["a removed argument", { args: null }, "kubectl-edit", true],
    ["an added variable", ENV, "kubectl-set", true],
    ["a changed argument", { args: ["safe"] }, "resizer", false],
    ["an added variable", ENV, "reloader", false],
  ] as const
) {
  const effect = isRepair ? "keeps a rollout from succeeding" : "lets a rollout succeed";
  testFleet(`${change} from ${manager} ${effect}`, app("1"), async (fleet) => {
    await installRelease(fleet, { timeout: "1m" });
    const files = app("2-start-15s");
    await fleet.commit({
      ...files,
      "web/app.yaml": files["web/app.yaml"]!.replace('"image"', '"args":["new"],"image"'),
    });
    await fleet.until(() => fleet.read("web"), /^2/);
    await fleet.run(5);
    await patchCanary(fleet, { template: { spec: { containers: [{ name: "app", ...fields }] } } }, manager);
    await fleet.run(70);
    const result = await fleet.describe(RELEASES, "web", "RolloutSucceeded");
    assert.match(result, isRepair ? /^TimedOut: .*edited by hand.*drift.ignore/ : /^Succeeded/);
  });
}

testFleet("a variable that was added by hand earlier does not stop a rollout", app("1"), async (fleet) => {
  await installRelease(fleet);
  await patchCanary(fleet, { template: { spec: { containers: [{ name: "app", ...ENV }] } } });
  await fleet.run(5);
  await fleet.commit(app("2-start-4s"));
  await fleet.run(45);
  assert.equal(await readResults(fleet), "Succeeded Succeeded");
});

const WITH_OLD = { ...app("1"), "web/old.yaml": versioned("old", "1") };

testFleet(
  "a repair that the drift loop reports late neither finishes a rollout nor prunes",
  WITH_OLD,
  async (fleet) => {
    await installRelease(fleet);
    await fleet.commit({ ...app("2-start-999s"), "web/old.yaml": undefined });
    await fleet.run(10);
    const { faults } = (fleet.platform.clusters["c1"] as TargetCluster & { sim: SimCluster }).sim;
    await patchCanary(fleet, { template: { spec: { containers: [{ name: "app", image: "img:1" }] } } });
    faults.set({ refuse: [{ verb: "patch", resource: "deployments", code: 500 }] });
    for (let second = 0; second < 90; second++) {
      if (second === 45) faults.set({});
      await fleet.run(1);
      assert.deepEqual([await readResults(fleet), await fleet.read("old")], ["Succeeded Progressing", "1 -"]);
    }
  },
);

testFleet("a Pod template that is edited after its rollout does not hold a dependent", app("1"), async (fleet) => {
  await installRelease(fleet);
  await patchCanary(fleet, { template: { spec: { containers: [{ name: "app", image: "img:9" }] } } });
  await fleet.commit({ "shop/shop.yaml": versioned("shop", "1") });
  await fleet.run(10);
  await fleet.applyRelease("shop", "c1", { ...inGit("shop"), dependsOn: [{ name: "web" }] });
  await fleet.expect({ shop: "1 -" });
});

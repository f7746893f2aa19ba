/** Tests promotions of Pods that another controller runs. The tests write what Flagger 1.44 and Argo Rollouts write. */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS, targetResource } from "../../harness/system.ts";
import { describeSet, expectVerdict, file, installSet, KEY, staging, version, workload } from "./pipeline.ts";

const CANARIES = targetResource("flagger.app", "v1beta1", "canaries", "Canary");
const ROLLOUTS = targetResource("argoproj.io", "v1alpha1", "rollouts", "Rollout");
const QUEUES = targetResource("example.com", "v1", "queues", "Queue");
const SCALED_OBJECTS = targetResource("keda.sh", "v1alpha1", "scaledobjects", "ScaledObject");
const CRDS = {
  ...targetResource("apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition"),
  namespaced: false,
};
const TARGET = { apiVersion: "apps/v1", kind: "Deployment", name: "web" };
const READY = { conditions: [{ type: "Ready", status: "True" }] };

const custom = ({ group, version, kind }: Resource, spec: object) => file(`${group}/${version}`, kind, "web", { spec });
const web = (tag: string, replicas?: number) => ({ ...version(tag), ...workload("web", tag, { spec: { replicas } }) });

function report(fleet: SimulatedFleet, resource: Resource, status: object, cluster = "c1"): Promise<unknown> {
  return fleet.platform.clusters[cluster]!.client.patch(resource, KEY, { type: "merge", body: { status } }, {
    subresource: "status",
  });
}

/** Installs the set over objects that their controller has already handled. */
async function install(
  fleet: SimulatedFleet,
  resource: Resource,
  spec: JsonObject,
  status: object,
  strategy: object = {},
): Promise<void> {
  const { group, version, plural, kind } = resource;
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const versions = [{ name: version, served: true, storage: true, subresources: { status: {} }, schema }];
  for (const [name, { client }] of Object.entries(fleet.platform.clusters)) {
    await client.create<Unstructured>(CRDS, {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: CRDS.kind,
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: "Namespaced", names: { plural, kind }, versions },
    });
    await fleet.run(1);
    await client.create<Unstructured>(resource, { apiVersion: `${group}/${version}`, kind, metadata: KEY, spec });
    await report(fleet, resource, status, name);
  }
  await fleet.commit(custom(resource, spec));
  await fleet.run(6);
  await installSet(fleet, {}, {}, { strategy });
}

async function scaleToZero(fleet: SimulatedFleet, fieldManager: string): Promise<void> {
  for (const { client } of Object.values(fleet.platform.clusters)) {
    await client.patch(DEPLOYMENTS, KEY, { type: "merge", body: { spec: { replicas: 0 } } }, {
      fieldManager,
      subresource: "scale",
    });
  }
  await fleet.run(5);
}

testFleet("Flagger's analysis of each change decides", web("1"), async (fleet) => {
  const inPhase = (phase: string, lastAppliedSpec: string) => {
    const status = { Succeeded: "True", Failed: "False" }[phase] ?? "Unknown";
    const lastUpdateTime = new Date(fleet.platform.clock.now()).toISOString();
    const conditions = [{ type: "Promoted", status, reason: phase, lastUpdateTime }];
    return { phase, lastAppliedSpec, conditions, ...phase === "Succeeded" && { lastPromotedSpec: lastAppliedSpec } };
  };
  await install(fleet, CANARIES, { targetRef: TARGET }, inPhase("Succeeded", "a"));
  await scaleToZero(fleet, "flagger");
  await fleet.commit(web("2"));
  await fleet.expect({ web: "2 1" }, 40);
  await report(fleet, CANARIES, inPhase("Progressing", "b"));
  // An analysis may take longer than the timeout.
  await fleet.expect({ web: "2 1" }, 310);
  await report(fleet, CANARIES, inPhase("Failed", "b"));
  await fleet.expect({ web: "1 1" });

  // A return to the promoted template starts no analysis, and leaves the phase as it is.
  await report(fleet, CANARIES, { lastAppliedSpec: "a" });
  await fleet.run(15);
  assert.match(await fleet.describe(RELEASES, "web-c1", "RolloutSucceeded"), /^Succeeded/);
  await fleet.commit({ ...web("1"), ...version("3") });
  await fleet.expect({ web: "3 3" }, 15);

  await fleet.commit(web("4"));
  for (const status of [{ lastAppliedSpec: "c" }, inPhase("Progressing", "c"), inPhase("Succeeded", "c")]) {
    await fleet.expect({ web: "4 3" }, 35);
    await report(fleet, CANARIES, status);
  }
  await fleet.expect({ web: "4 4" });
});

const AT_REST = { phase: "Healthy", stableRS: "a", currentPodHash: "a", pauseConditions: null, abort: null };
const PAUSED = { phase: "Paused", currentPodHash: "b", pauseConditions: [{ reason: "CanaryPauseStep" }] };

for (
  const [event, status, versions] of [
    ["is promoted", { ...AT_REST, stableRS: "b", currentPodHash: "b" }, "2 2"],
    ["is aborted", { phase: "Degraded", abort: true }, "1 1"],
    ["makes no progress", { phase: "Progressing", pauseConditions: null }, "1 1"],
  ] as const
) {
  testFleet(`a Rollout pauses for longer than the timeout, and then ${event}`, version("1"), async (fleet) => {
    const specOf = (tag: string) => JSON.parse(Object.values(workload("web", tag))[0]!).spec;
    await install(fleet, ROLLOUTS, specOf("1"), AT_REST);
    await fleet.commit({ ...version("2"), ...custom(ROLLOUTS, specOf("2")) });
    await fleet.expect({ web: "2 1" }, 2);
    await report(fleet, ROLLOUTS, PAUSED);
    await fleet.expect({ web: "2 1" }, 330);
    assert.match(await describeSet(fleet), /Rollout default\/web.*CanaryPauseStep/);
    await report(fleet, ROLLOUTS, status);
    if (event === "makes no progress") await fleet.expect({ web: "2 1" }, 240);
    await fleet.expect({ web: versions });
  });
}

for (
  const [name, resource, spec, before, during, versions] of [
    ["does not queue behind a paused Rollout", ROLLOUTS, {}, AT_REST, PAUSED, "1 1"],
    ["does not queue behind Flagger", CANARIES, { targetRef: TARGET }, { phase: "Succeeded" }, {
      phase: "WaitingPromotion",
    }, "1 1"],
    ["queues behind a Rollout that is updating", ROLLOUTS, {}, AT_REST, { phase: "Progressing" }, "2 1"],
  ] as const
) {
  testFleet(`a revert ${name}`, web("1"), async (fleet) => {
    await install(fleet, resource, spec, before, { onChange: "Queue" });
    await report(fleet, resource, during);
    await fleet.commit(web("2"));
    await fleet.expect({ web: "2 1" }, 20);
    await fleet.commit(web("1"));
    await fleet.run(30);
    assert.equal(await fleet.read("web"), versions);
  });
}

for (const [pause, expected] of [[{ duration: "10m" }, "5 1"], [{}, "7 1"]] as const) {
  testFleet(`frequent commits meet a Rollout with the pause ${JSON.stringify(pause)}`, web("1"), async (fleet) => {
    const spec = { strategy: { canary: { steps: [{ setWeight: 10 }, { pause }] } } };
    await install(fleet, ROLLOUTS, spec, AT_REST, { onChange: "Queue" });
    await report(fleet, ROLLOUTS, { ...PAUSED, currentStepIndex: 1 });
    for (let tag = 2; tag <= 7; tag++) {
      await fleet.commit(web(`${tag}`));
      await fleet.run(20);
    }
    assert.equal(await fleet.read("web"), expected);
    await report(fleet, ROLLOUTS, AT_REST);
    await fleet.expect({ web: "7 7" });
  });
}

for (const verdict of ["promoted", "rolled back"] as const) {
  testFleet(`a version that a Rollout takes from a Deployment is ${verdict}`, web("1", 0), async (fleet) => {
    await install(fleet, ROLLOUTS, { workloadRef: TARGET }, {
      phase: "Healthy",
      observedGeneration: "1",
      workloadObservedGeneration: "1",
    });
    await fleet.commit(web("2", 0));
    await fleet.expect({ web: "2 1" }, 40);
    const { client } = staging(fleet);
    const { uid } = (await client.get(ROLLOUTS, KEY)).metadata;
    const labels = { app: "web" };
    const image = verdict === "promoted" ? "img:2" : "img:2-crash-15s";
    await client.create<Unstructured>({ ...DEPLOYMENTS, plural: "replicasets", kind: "ReplicaSet" }, {
      apiVersion: "apps/v1",
      kind: "ReplicaSet",
      metadata: {
        ...KEY,
        name: "web-new",
        ownerReferences: [{
          apiVersion: "argoproj.io/v1alpha1",
          kind: "Rollout",
          name: "web",
          uid: uid!,
          controller: true,
        }],
      },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [{ name: "app", image }] } },
      },
    });
    await fleet.run(3);
    await report(fleet, ROLLOUTS, {
      workloadObservedGeneration: `${(await client.get(DEPLOYMENTS, KEY)).metadata.generation}`,
    });
    await expectVerdict(fleet, verdict);
  });

  testFleet(`a changed custom object is ${verdict} after the period`, version("1"), async (fleet) => {
    await install(fleet, QUEUES, { size: 1 }, { phase: "Running", observedGeneration: 1 });
    await fleet.commit({ ...version("2"), ...custom(QUEUES, { size: 2 }) });
    await fleet.expect({ web: "2 1" }, 2);
    await report(fleet, QUEUES, { observedGeneration: 2 });
    await fleet.expect({ web: "2 1" }, 20);
    if (verdict === "rolled back") await report(fleet, QUEUES, { phase: "Failed" });
    await expectVerdict(fleet, verdict);
  });
}

testFleet("a worker that KEDA keeps at zero everywhere is promoted", web("1", 1), async (fleet) => {
  await install(fleet, SCALED_OBJECTS, { scaleTargetRef: { name: "web" }, minReplicaCount: 0 }, READY);
  await scaleToZero(fleet, "keda");
  await fleet.commit(web("2", 1));
  await fleet.expect({ web: "2 2" });
});

testFleet(
  "a worker that KEDA keeps at zero only on staging is promoted once it has run there",
  web("1"),
  async (fleet) => {
    await install(fleet, SCALED_OBJECTS, { scaleTargetRef: { name: "web" }, minReplicaCount: 0 }, READY);
    const scale = (replicas: number) =>
      staging(fleet).client.patch(DEPLOYMENTS, KEY, { type: "merge", body: { spec: { replicas } } }, {
        fieldManager: "keda",
        subresource: "scale",
      });
    await scale(0);
    await fleet.commit(web("2"));
    await fleet.expect({ web: "2 1" }, 60);
    assert.match(await describeSet(fleet), /has run no Pod on c1, which proves nothing for c2/);
    await scale(1);
    await fleet.expect({ web: "2 1" }, 20);
    await fleet.expect({ web: "2 2" });
  },
);

/**
 * Tests hooks that are custom resources, such as Argo Workflows. No controller runs for them, so the tests write their
 * status.
 */
import assert from "node:assert/strict";
import { RELEASES } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const ARGO = "argocd.argoproj.io/hook";
const OPEN = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
const KEY = { namespace: "default", name: "run" };

function customKind(group: string, kind: string): Resource {
  return { group, version: "v1alpha1", kind, plural: `${kind.toLowerCase()}s`, namespaced: true };
}

const WORKFLOWS = customKind("argoproj.io", "Workflow");

/** Creates a CRD that, like that of Argo Workflows, has neither a status subresource nor a schema for its status. */
async function define(fleet: SimulatedFleet, { group, version, kind, plural }: Resource): Promise<void> {
  const schema = { openAPIV3Schema: { type: "object", properties: { spec: OPEN, status: OPEN } } };
  const versions = [{ name: version, served: true, storage: true, schema }];
  await fleet.platform.clusters.c1!.client.raw({
    method: "POST",
    path: "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    body: {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
    },
  });
  await fleet.run(1);
}

function hook({ group, version, kind }: Resource, annotations: object): string {
  return JSON.stringify({ apiVersion: `${group}/${version}`, kind, metadata: { name: "run", annotations }, spec: {} });
}

const app = (version: string) => ({ "web/web.yaml": versioned("web", version) });
const rollout = (fleet: SimulatedFleet) => () => fleet.describe(RELEASES, "web", "RolloutSucceeded");

async function readUid(fleet: SimulatedFleet, resource = WORKFLOWS): Promise<string> {
  const live = await ignoreNotFound(fleet.platform.clusters.c1!.client.get<Unstructured>(resource, KEY));
  return live?.metadata.uid ?? "";
}

/** Waits until the hook's object exists with a UID other than `previous`, and returns that UID. */
async function untilStarted(fleet: SimulatedFleet, previous = "", resource = WORKFLOWS): Promise<string> {
  await fleet.until(async () => String(!["", previous].includes(await readUid(fleet, resource))), /true/);
  return await readUid(fleet, resource);
}

async function report(fleet: SimulatedFleet, status: object, resource = WORKFLOWS): Promise<void> {
  await fleet.platform.clusters.c1!.client.patch(resource, KEY, { type: "merge", body: { status } });
}

testFleet("a PreSync Workflow holds the new version, can fail, and is skipped in a rollback", {
  ...app("1"),
  "web/hook.yaml": hook(WORKFLOWS, { [ARGO]: "PreSync" }),
}, async (fleet) => {
  await define(fleet, WORKFLOWS);
  await fleet.applyRelease("web", "c1", inGit("web"));
  const first = await untilStarted(fleet);
  await fleet.expect({ web: "- -" }, 20);
  await report(fleet, { phase: "Succeeded" });
  await fleet.expect({ web: "1 -" });

  await fleet.commit(app("2"));
  const second = await untilStarted(fleet, first);
  await report(fleet, { phase: "Running" });
  await fleet.commit(app("3"));
  await fleet.expect({ web: "1 -" }, 20);
  assert.equal(await readUid(fleet), second, "a newer commit does not interrupt the migration");
  await report(fleet, { phase: "Succeeded" });

  const third = await untilStarted(fleet, second);
  await report(fleet, { phase: "Failed", message: "child failed" });
  await fleet.until(rollout(fleet), /^HookFailed: .*hook Workflow\/run \(PreApply\) failed: status\.phase is Failed/);
  assert.equal(await fleet.read("web"), "1 -");

  await fleet.cli("sync", "web");
  await untilStarted(fleet, third);
  // The Workflow is deleted as soon as it succeeds, as with a `ttlStrategy` of zero seconds.
  await report(fleet, { phase: "Running" });
  await fleet.run(1);
  await report(fleet, { phase: "Succeeded" });
  await fleet.platform.clusters.c1!.client.delete(WORKFLOWS, KEY);
  await fleet.expect({ web: "3 -" });
  await fleet.until(rollout(fleet), /^Succeeded/);

  await fleet.cli("rollback", "web", "--wait");
  assert.deepEqual([await fleet.read("web"), await readUid(fleet)], ["1 -", ""]);
});

const PIPELINE_RUNS = customKind("tekton.dev", "PipelineRun");
const succeeded = (status: string, reason: string) => ({ conditions: [{ type: "Succeeded", status, reason }] });

for (
  const [resource, annotations, running, failed] of [
    [WORKFLOWS, { [ARGO]: "Sync" }, { phase: "Running" }, { phase: "Error" }],
    [
      PIPELINE_RUNS,
      { "convoy.kumodo.io/hook": "PostApply" },
      succeeded("Unknown", "Running"),
      succeeded("False", "Failed"),
    ],
    [customKind("demo.example", "SchemaJob"), { [ARGO]: "PostSync" }, { step: "second" }, { phase: "Failed" }],
  ] as const
) {
  testFleet(`a ${resource.kind} fails the rollout as a ${Object.values(annotations)} hook`, {
    ...app("1"),
    "web/hook.yaml": hook(resource, annotations),
  }, async (fleet) => {
    await define(fleet, resource);
    await fleet.applyRelease("web", "c1", inGit("web"));
    const first = await untilStarted(fleet, "", resource);
    await fleet.run(2);
    await report(fleet, running, resource);
    await fleet.run(15);
    assert.match(await rollout(fleet)(), /^Progressing/);
    await report(fleet, failed, resource);
    await fleet.until(rollout(fleet), /^HookFailed/);
    await fleet.commit(app("2"));
    await untilStarted(fleet, first, resource);
    await fleet.run(1);
    await fleet.platform.clusters.c1!.client.delete(resource, KEY);
    await fleet.until(rollout(fleet), /^HookFailed.*was deleted before it finished/);
  });
}

testFleet("a Workflow as a PreDelete hook holds the uninstall", {
  ...app("1"),
  "web/hook.yaml": hook(WORKFLOWS, { [ARGO]: "PreDelete" }),
}, async (fleet) => {
  await define(fleet, WORKFLOWS);
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.expect({ web: "1 -" });
  await fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "web" });
  await untilStarted(fleet);
  await fleet.expect({ web: "1 -" }, 15);
  await report(fleet, { phase: "Succeeded" });
  await fleet.expect({ web: "- -" });
});

const WIDGETS = customKind("demo.example", "Widget");
const BACKUPS = customKind("demo.example", "Backup");

testFleet("a chart's custom hook does not wait, and neither does a kind that gets no status", {
  ...app("1"),
  "web/widget.yaml": hook(WIDGETS, { [ARGO]: "PreSync" }),
  "web/workflow.yaml": hook(WORKFLOWS, { "helm.sh/hook": "pre-install" }),
}, async (fleet) => {
  for (const resource of [WIDGETS, WORKFLOWS, BACKUPS]) await define(fleet, resource);
  await fleet.applyRelease("web", "c1", inGit("web"));
  await untilStarted(fleet);
  await fleet.run(2);
  assert.equal(await fleet.read("web"), "1 -");
  assert.notEqual(await readUid(fleet, WIDGETS), "");

  await fleet.commit({ ...app("2"), "web/backup.yaml": hook(BACKUPS, { [ARGO]: "PreSync" }) });
  await untilStarted(fleet, "", BACKUPS);
  await fleet.run(12);
  assert.equal(await fleet.read("web"), "2 -");
});

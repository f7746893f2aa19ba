/** What `convoy switch` says about a converted Application, and what it restores. */
import assert from "node:assert/strict";
import { argocd } from "../../../cli/follow/argocd.ts";
import { withoutStop } from "../../../cli/follow/without_stop.ts";
import { type Application, APPLICATIONS } from "../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { targetResource } from "../../harness/system.ts";
import { app, testParents } from "../../support/following/simulated_parents.ts";
import { create, installKind } from "../../support/switch/argocd.ts";

const KEY = { namespace: "argocd", name: "cart" };
const UPDATER = "argocd-image-updater.argoproj.io";
const subscribe = (to: string): Record<string, string> => ({
  [`notifications.argoproj.io/subscribe.${to}`]: "private",
});

testParents("the plan lists what Argo CD does besides deploying", app("cart", "1"), async (argo) => {
  const { cluster } = argo;
  assert.doesNotMatch(await argo.run("switch cart.c1 --dry-run"), /notifications|Image Updater/);
  const projects = { ...APPLICATIONS, plural: "appprojects", kind: "AppProject" };
  await installKind(cluster, projects);
  await create(cluster, projects, { ...KEY, name: "default", annotations: subscribe("on-sync-failed.teams") });
  const data = { subscriptions: "[{recipients: [slack:private], triggers: [on-health-degraded]}]" };
  await create(cluster, CONFIG_MAPS, { ...KEY, name: "argocd-notifications-cm" }, { data });
  const annotations = { ...subscribe("on-deployed.slack"), [`${UPDATER}/image-list`]: "cart" };
  await argo.patchApplication("cart", { metadata: { annotations } });
  assert.match(await argo.run("switch cart.c1 --dry-run", 1), /Image Updater writes tags to Application argocd\/cart/);

  await argo.patchApplication("cart", { metadata: { annotations: { [`${UPDATER}/write-back-method`]: "git" } } });
  const plan = await argo.run("switch cart.c1 --dry-run");
  assert.match(plan, /Ends: .*Application argocd\/cart .*\(on-deployed.slack\)/);
  assert.match(plan, /Ends: .*AppProject argocd\/default .*\(on-sync-failed.teams\)/);
  assert.match(plan, /Ends: .*argocd-notifications-cm .*\(on-health-degraded\)/);
  assert.match(plan, /Continues: Image Updater commits/);
  assert.doesNotMatch(plan, /private/);
});

testParents("the way back waits for the parent, and restores the settings in Git", app("cart", "1"), async (argo) => {
  await argo.run("switch cart.c1 --yes");
  argo.stuck.add("root");
  await argo.push(app("cart", "2", { syncPolicy: { automated: { prune: false } } }));
  await argo.fleet.expect({ cart: "2 -" });
  assert.match(await argo.run("switch cart.c1 --back --yes --timeout 10", 1), /not refreshed Application argocd\/root/);
  assert.equal((await argo.listWriters())["cart"], "Convoy");

  argo.stuck.clear();
  argo.onTick = async () => assert.equal(await argo.fleet.read("cart"), "2 -");
  await argo.run("switch cart.c1 --back --yes");
  const { spec } = await argo.cluster.get<Application>(APPLICATIONS, KEY);
  assert.deepEqual([spec.source!.path, spec.syncPolicy!.automated], ["cart/2", { prune: false }]);
});

testParents("another bootstrap does not take a stop for the entry point's settings", app("cart", "1"), async (argo) => {
  const collect = async (): Promise<JsonObject[]> => {
    const objects = [withoutStop(await argo.cluster.get(APPLICATIONS, KEY) as unknown as JsonObject)];
    const deployers = argocd.listDeployers(objects);
    return await argocd.collect({ objects } as never, { deployers, entries: deployers } as never);
  };
  const before = await collect();
  await argo.run("switch cart.c1 --yes");
  assert.deepEqual(await collect(), before);
});

const CRD = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "carts.example.com" },
  spec: {
    group: "example.com",
    scope: "Namespaced",
    names: { plural: "carts", kind: "Cart" },
    versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
  },
};
const UNCOMPARED = {
  ...app("empty", "1", { syncPolicy: { automated: { prune: true, allowEmpty: true } } }),
  "empty/1/map.yaml": "{}",
  ...app("restore", "1"),
  "restore/1/map.yaml": JSON.stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "restore", annotations: { "argocd.argoproj.io/hook": "Sync" } },
    spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "job:1" }] } } },
  }),
  ...app("crds", "1"),
  "crds/1/Chart.yaml": JSON.stringify({ apiVersion: "v2", name: "crds", version: "1.0.0" }),
  "crds/1/crds/carts.yaml": JSON.stringify(CRD),
};

testParents("an application without an inventory switches only if it is deployed", UNCOMPARED, async (argo) => {
  assert.match(await argo.run("status c1"), /Matching Git and healthy: 3 of 3/);
  assert.match(await argo.run("switch crds.c1 --dry-run", 1), /differs from its cluster in 1 object/);
  await argo.cluster.create(
    targetResource("apiextensions.k8s.io", "v1", "customresourcedefinitions", CRD.kind, false),
    CRD,
  );
  const output = await argo.run("switch c1 --yes");
  assert.match(output, /restore.c1 would run hooks, and has no other object/);
  assert.doesNotMatch(output, /not compared|fails unless/);
  assert.deepEqual(await argo.listWriters(), { root: "Argo CD", crds: "Convoy", empty: "Convoy", restore: "Argo CD" });

  const { spec: { source } } = await argo.cluster.get<Application>(APPLICATIONS, { ...KEY, name: "restore" });
  const job = JSON.parse(UNCOMPARED["restore/1/map.yaml"]);
  const jobs = targetResource("batch", "v1", "jobs", "Job");
  // Argo CD adds a finalizer to each hook that it applies, and removes the finalizer after the hook has run.
  const applied = { ...job, metadata: { ...job.metadata, finalizers: ["argocd.argoproj.io/hook-finalizer"] } };
  job.metadata.annotations = {
    ...job.metadata.annotations,
    "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(applied),
  };
  const { metadata } = await argo.cluster.create(jobs, { ...job, metadata: { ...job.metadata, namespace: "default" } });
  const resources = [{ kind: "Job", name: "restore", hookType: "Sync", hookPhase: "Succeeded" }];
  const operationState = { phase: "Succeeded", syncResult: { source, resources } };
  await argo.patchApplication("restore", { status: { operationState } });
  await argo.run("switch restore.c1 --yes");
  assert.equal((await argo.cluster.get(jobs, metadata)).metadata.uid, metadata.uid);
});

testParents("a stop is written again if a running sync of the parent removes it", app("cart", "1"), async (argo) => {
  const skip = "argocd.argoproj.io/skip-reconcile";
  const isSkipped = async (): Promise<boolean> =>
    (await argo.cluster.get<Application>(APPLICATIONS, KEY)).metadata.annotations?.[skip] === "true";
  const operationState = { phase: "Running", startedAt: "2027-01-01T00:00:00Z" };
  await argo.patchApplication("root", { operation: { sync: {} }, status: { operationState } });
  let ticks = 0;
  argo.onTick = async () => {
    if (!await isSkipped() || ++ticks !== 5) return;
    await argo.patchApplication("cart", { metadata: { annotations: { [skip]: null } } });
    await argo.patchApplication("root", { operation: null, status: { operationState: { phase: "Succeeded" } } });
  };
  await argo.run("switch cart.c1 --yes");
  while (ticks < 5) await argo.onTick();
  assert.equal(await isSkipped(), true);
});

testParents("a parent whose sync never ends does not prevent a switch", app("cart", "1"), async (argo) => {
  const operationState = { phase: "Running", startedAt: "2027-01-01T00:00:00Z" };
  await argo.patchApplication("root", { operation: { sync: {} }, status: { operationState } });
  await argo.run("switch cart.c1 --yes --timeout 30");
  assert.equal((await argo.listWriters())["cart"], "Convoy");
});

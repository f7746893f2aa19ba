/** Tests rollbacks and reverts of changes that Kubernetes cannot undo, such as enlarging a PersistentVolumeClaim. */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { getField, getItems } from "../../../shared/base/json_fields/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { RECREATE, storageApp } from "../../harness/fixtures/one_way_changes.ts";
import { inGit, type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";
import { DEPLOYMENTS, targetResource } from "../../harness/system.ts";

const CLAIMS = targetResource("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");
const STATEFUL_SETS = targetResource("apps", "v1", "statefulsets", "StatefulSet");
const CLAIM_KEPT = /files keeps the live value of \/spec\/resources\/requests\/storage, because/;
const TEMPLATE_KEPT = /db keeps the live value of \/spec\/volumeClaimTemplates, because/;

const INITIAL = storageApp("app:1", "1Gi");
const enlarged = (image: string) => storageApp(image, "9Gi", { annotations: RECREATE });

function get(fleet: SimulatedFleet, resource: Resource, name: string, cluster = "c1"): Promise<Unstructured> {
  return fleet.platform.clusters[cluster]!.client.get<Unstructured>(resource, { namespace: "default", name });
}

/** Returns the images of both workloads, and the sizes of the claim and the claim template. */
async function read(fleet: SimulatedFleet, cluster = "c1"): Promise<string> {
  const web = await get(fleet, DEPLOYMENTS, "web", cluster);
  const db = await get(fleet, STATEFUL_SETS, "db", cluster);
  const claims = [await get(fleet, CLAIMS, "files", cluster), ...getItems(db.spec, "volumeClaimTemplates")];
  return [
    ...[web, db].map(({ spec }) => getItems(spec, "template", "spec", "containers")[0]!.image),
    ...claims.map(({ spec }) => getField(spec, "resources", "requests", "storage")),
  ].join(" ");
}

async function readClaimUids(fleet: SimulatedFleet): Promise<unknown[]> {
  return await Promise.all(["files", "data-db-0"].map(async (name) => (await get(fleet, CLAIMS, name)).metadata.uid));
}

async function deploy(fleet: SimulatedFleet, files: Record<string, string>, name = "web"): Promise<void> {
  await fleet.cli("wait", name, "--revision", await fleet.commit(files));
}

/** Runs `convoy rollback --wait`, checks that it succeeds, and returns its output. */
async function rollBack(fleet: SimulatedFleet, name: string): Promise<string> {
  const rollback = fleet.begin(`rollback ${name} --wait`);
  await fleet.until(() => Promise.resolve(`${rollback.code}`), /\d/);
  assert.equal(rollback.code, 0, rollback.output);
  return rollback.output!;
}

async function install(fleet: SimulatedFleet, spec: object = {}): Promise<void> {
  await fleet.applyRelease("web", "c1", { ...inGit("web"), ...spec });
  await fleet.cli("wait", "web");
}

testFleet("a rollback restores the Pods and keeps enlarged volumes, and later commits flow", INITIAL, async (fleet) => {
  await install(fleet, { drift: { mode: "Correct" } });
  const uids = await readClaimUids(fleet);
  await deploy(fleet, enlarged("app:2"));

  const preview = await fleet.output("rollback web --dry-run");
  assert.match(preview, /keeps the live value of \/spec\/resources\/requests\/storage/);
  assert.doesNotMatch(preview, /will fail|cannot be updated|can not be less/);
  assert.equal(await read(fleet), "app:2 app:2 9Gi 9Gi");

  const output = await rollBack(fleet, "web");
  for (const kept of [CLAIM_KEPT, TEMPLATE_KEPT]) assert.match(output, kept);
  assert.equal(await read(fleet), "app:1 app:1 9Gi 9Gi");
  await fleet.until(() => fleet.describe(RELEASES, "web", "InSync"), /^InSync/);
  await fleet.cli("diff", "web", "--from", "live", "--revision", "applied");

  const revert = await fleet.commit(INITIAL);
  await fleet.run(10);
  await fleet.cli("unpin", "web");
  await fleet.cli("wait", "web", "--revision", revert);
  const { consequences } = (await fleet.plan(storageApp("app:3", "1Gi"))).releases[0]!;
  assert.deepEqual(
    consequences.filter(({ object }) => object?.name === "db").map(({ type }) => type).sort(),
    ["Image", "Note", "Restart"],
  );
  await deploy(fleet, storageApp("app:3", "1Gi"));
  await fleet.cli("sync", "web", "--wait");
  assert.equal(await read(fleet), "app:3 app:3 9Gi 9Gi");
  assert.match(await fleet.output("status web"), CLAIM_KEPT);
  const { status } = await fleet.convoy.client.get<Release>(RELEASES, { namespace: "default", name: "web" });
  assert.deepEqual(status!.keptFields, [
    { object: "PersistentVolumeClaim default/files", fields: ["/spec/resources/requests/storage"] },
    { object: "StatefulSet default/db", fields: ["/spec/volumeClaimTemplates"] },
  ]);

  await deploy(fleet, storageApp("app:3", "9Gi"));
  assert.doesNotMatch(await fleet.output("status web"), /keeps the live value/);
  assert.doesNotMatch(JSON.stringify((await get(fleet, CLAIMS, "files")).metadata), /kept-fields/);
  assert.deepEqual(await readClaimUids(fleet), uids);
});

testFleet(
  "an automatic rollback keeps the volumes, and recreates what the failed version did",
  INITIAL,
  async (fleet) => {
    await install(fleet, { timeout: "20s", remediation: { retries: 0, rollback: true } });
    const uids = await readClaimUids(fleet);
    await fleet.commit(storageApp("app:broken", "9Gi", { annotations: RECREATE, app: "renamed" }));
    await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /^RolledBack/);
    assert.equal(await read(fleet), "app:1 app:1 9Gi 9Gi");
    assert.deepEqual(getField((await get(fleet, DEPLOYMENTS, "web")).spec, "selector"), {
      matchLabels: { app: "web" },
    });
    await deploy(fleet, storageApp("app:3", "1Gi"));
    assert.equal(await read(fleet), "app:3 app:3 9Gi 9Gi");
    assert.deepEqual(await readClaimUids(fleet), uids);
  },
);

async function installSet(fleet: SimulatedFleet, spec: object = {}, strategy: object = {}): Promise<void> {
  const steps = ["c1", "c2"].map((name) => ({ name, clusters: { names: [name] }, soak: "1s" }));
  await fleet.applySet("web", { ...inGit("web"), ...spec }, { strategy: { steps, ...strategy } });
  await fleet.cli("wait", "releaseset/web");
}

/** Deploys the files, and waits until the ReleaseSet has succeeded and its last cluster, c2, runs `image`. */
async function deploySet(fleet: SimulatedFleet, files: Record<string, string>, image: string): Promise<void> {
  await deploy(fleet, files, "releaseset/web");
  await fleet.until(() => read(fleet, "c2"), new RegExp(`^${image} ${image} `));
  await fleet.cli("wait", "releaseset/web");
}

const readBoth = async (fleet: SimulatedFleet) => [await read(fleet), await read(fleet, "c2")];

testFleet("a set's rollback and the revert that follows pass every step", INITIAL, async (fleet) => {
  await installSet(fleet);
  await deploySet(fleet, enlarged("app:2"), "app:2");

  const preview = await fleet.output("rollback releaseset/web --dry-run");
  assert.match(preview, /keeps the live value of \/spec\/resources\/requests\/storage/);
  assert.doesNotMatch(preview, /will fail|cannot be updated|not be less|recreated/);
  assert.match(await rollBack(fleet, "releaseset/web"), new RegExp(`on c1, c2, .*${CLAIM_KEPT.source}`));
  assert.deepEqual(await readBoth(fleet), ["app:1 app:1 9Gi 9Gi", "app:1 app:1 9Gi 9Gi"]);

  await fleet.commit(INITIAL);
  await fleet.run(10);
  await fleet.cli("unpin", "releaseset/web");
  await fleet.cli("wait", "releaseset/web");
  await deploySet(fleet, storageApp("app:3", "1Gi"), "app:3");
  assert.deepEqual(await readBoth(fleet), ["app:3 app:3 9Gi 9Gi", "app:3 app:3 9Gi 9Gi"]);
});

testFleet("a set returns its failed canary, and the other step never grows", INITIAL, async (fleet) => {
  await installSet(fleet, { timeout: "20s" }, { onFailure: "Rollback" });
  await fleet.commit(enlarged("app:broken"));
  await fleet.until(() => read(fleet), /^app:broken app:broken 9Gi 9Gi$/);
  await fleet.until(() => read(fleet), /^app:1 app:1 9Gi 9Gi$/);
  await deploySet(fleet, storageApp("app:3", "1Gi"), "app:3");
  assert.deepEqual(await readBoth(fleet), ["app:3 app:3 9Gi 9Gi", "app:3 app:3 1Gi 1Gi"]);
});

testFleet("a revert without a rollback keeps the volumes", INITIAL, async (fleet) => {
  await install(fleet);
  const uids = await readClaimUids(fleet);
  await deploy(fleet, enlarged("app:2"));
  await deploy(fleet, storageApp("app:3", "9Gi"));
  assert.match(await fleet.output(`wait web --revision ${await fleet.commit(INITIAL)}`), CLAIM_KEPT);
  assert.equal(await read(fleet), "app:1 app:1 9Gi 9Gi");
  await fleet.cli("wait", "web");
  assert.deepEqual(await readClaimUids(fleet), uids);
});

testFleet("a rollback fails if a workload cannot get its old Pod template", INITIAL, async (fleet) => {
  await install(fleet);
  await fleet.platform.clusters.c1!.client.delete(DEPLOYMENTS, { namespace: "default", name: "web" });
  await deploy(fleet, storageApp("app:2", "1Gi", { app: "renamed" }));
  await assert.rejects(rollBack(fleet, "web"), /Deployment.*spec.selector cannot be updated.*annotate the live object/);
  assert.equal(await read(fleet), "app:2 app:1 1Gi 1Gi");

  const body = { metadata: { annotations: RECREATE } };
  const key = { namespace: "default", name: "web" };
  await fleet.platform.clusters.c1!.client.patch(DEPLOYMENTS, key, { type: "merge", body });
  await fleet.cli("sync", "web", "--no-fetch", "--wait");
  assert.equal(await read(fleet), "app:1 app:1 1Gi 1Gi");
});

testFleet(
  "a shrink to a new size still fails, and a claim that a user enlarged is still drift",
  INITIAL,
  async (fleet) => {
    await install(fleet);
    const body = { spec: { resources: { requests: { storage: "9Gi" } } } };
    const key = { namespace: "default", name: "files" };
    await fleet.platform.clusters.c1!.client.patch(CLAIMS, key, { type: "merge", body }, {
      fieldManager: "kubectl-edit",
    });
    await fleet.until(() => fleet.describe(RELEASES, "web", "InSync"), /^Drifted/);
    const applied = () => fleet.describe(RELEASES, "web", "Applied");
    for (const [image, storage] of [["app:2", "1Gi"], ["app:3", "5Gi"], ["app:4", "5Gi"]] as const) {
      const commit = await fleet.commit({
        ...storageApp(image, "1Gi"),
        "web/files.yaml": storageApp(image, storage)["web/files.yaml"],
      });
      await fleet.until(
        applied,
        new RegExp(`^ApplyFailed.*${commit.slice(0, 7)}.*can not be less than status.capacity`),
      );
    }
    await fleet.cli("rollback", "web", "--wait");
    assert.equal(await read(fleet), "app:1 app:1 9Gi 1Gi");
  },
);

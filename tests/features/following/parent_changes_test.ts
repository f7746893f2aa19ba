/**
 * Checks what a plan predicts when a commit removes or moves an Argo CD Application or its parent. In these tests, the
 * applications were switched to Convoy or belong to ReleaseSets.
 */
import assert from "node:assert/strict";
import { CONFIG_MAPS } from "../../../shared/api/mod.ts";
import type { PlanReport } from "../../../shared/api/plan/mod.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { argoApp, argoFolders, FINALIZED } from "../../support/following/folders.ts";
import { type Files, type FollowingRoot, testFollowing } from "../../support/following/root.ts";
import { argoObject, documents, REPO_URL } from "../../support/import/argocd.ts";
import { deploy } from "./observed_children.ts";

const MANUAL = { syncPolicy: { automated: {} } };
const OTHER = "https://git.example.com/team/other.git";

/**
 * Returns the files of an app of apps that applies `folder`. The folder starts with one child Application, named
 * `stays-` plus the folder's name.
 */
function parent(folder: string, metadata: object = FINALIZED, spec: object = {}, name = folder): Files {
  const stays = `stays-${folder}`;
  return { ...argoApp(name, folder, metadata, spec), ...child(folder, stays) };
}

function child(folder: string, name: string, metadata: object = FINALIZED, path = name): Files {
  return {
    [`${folder}/${name}.yaml`]: argoApp(name, path, metadata)[`root/${name}.yaml`],
    [`${path}/app.yaml`]: versioned(path, "1"),
  };
}

/** Returns an ApplicationSet that generates one Application, from a list or from the folders of another repository. */
function set(folder: string, name: string, isRemote: boolean, syncPolicy: object = {}): Files {
  const path = `sets/${name}`;
  const generator = isRemote
    ? { git: { repoURL: OTHER, revision: "main", directories: [{ path }] } }
    : { list: { elements: [{ path, "path.basename": name }] } };
  const spec = {
    project: "default",
    destination: { name: "in-cluster", namespace: "default" },
    source: { repoURL: isRemote ? OTHER : REPO_URL, targetRevision: "main", path: "{{path}}" },
    syncPolicy: { automated: { prune: true } },
  };
  const template = { metadata: { name: "{{path.basename}}" }, spec };
  return {
    [`${folder}/${name}.yaml`]: documents(
      argoObject("ApplicationSet", name, { generators: [generator], template, syncPolicy }),
    ),
    [`${path}/app.yaml`]: versioned(name, "1"),
  };
}

function remove(...paths: string[]): Files {
  return Object.fromEntries(paths.map((path) => [`${path}.yaml`, undefined]));
}

function listDeleted({ releases }: PlanReport): string[] {
  return releases.flatMap(({ consequences }) => consequences)
    .flatMap(({ type, object }) => type === "Delete" && object!.kind === "ConfigMap" ? object!.name : []).sort();
}

async function readUids({ fleet }: FollowingRoot): Promise<Map<string, string | undefined>> {
  const { items } = await fleet.platform.clusters["c1"]!.client.list(CONFIG_MAPS, { namespace: "default" });
  return new Map(items.map(({ metadata }) => [metadata.name, metadata.uid]));
}

function testChanges(name: string, files: Files[], run: (root: FollowingRoot) => Promise<void>): void {
  testFollowing(name, { ...argoFolders(), files: Object.assign({}, ...files) }, run);
}

testChanges("Convoy deletes exactly the switched applications that the plan lists", [
  parent("team"),
  ...["removed", "renamed", "moved"].map((name) => child("team", name)),
  child("team", "no-finalizer", {}),
  child("team", "moved-no-finalizer", {}),
  set("team", "set-removed", false),
  set("team", "set-moved", false),
  set("team", "set-preserved", false, { preserveResourcesOnDeletion: true }),
  parent("manual", FINALIZED, MANUAL),
  child("manual", "not-pruned"),
  child("manual", "moved-not-pruned"),
  set("manual", "set-not-pruned", false),
  parent("gone"),
  parent("orphaning", {}),
  parent("cascading", FINALIZED, MANUAL),
  parent("old-name"),
  parent("starting", FINALIZED, MANUAL),
  child("starting", "starts-pruning"),
  parent("stopping"),
  child("stopping", "stops-pruning"),
], async (root) => {
  const { fleet } = root;
  const origins = Object.values(await root.listSpecs()).map(({ convertedFrom }) => convertedFrom!.name);
  await root.recordSwitched(...origins.map((name) => `Application argocd/${name}`));
  await fleet.expect(Object.fromEntries(origins.map((name) => [name, "1 -"])));
  const before = await readUids(root);
  const change = {
    ...remove("team/removed", "team/renamed", "team/moved", "team/no-finalizer"),
    ...remove("team/set-removed", "team/set-moved", "team/set-preserved", "manual/not-pruned", "manual/set-not-pruned"),
    ...remove("root/gone", "root/orphaning", "root/cascading", "root/old-name"),
    ...remove("starting/starts-pruning", "stopping/stops-pruning"),
    ...child("team", "new-name", FINALIZED, "renamed"),
    ...remove("team/moved-no-finalizer", "manual/moved-not-pruned"),
    ...child("manual", "moved"),
    ...child("manual", "moved-no-finalizer", {}),
    ...child("team", "moved-not-pruned"),
    ...set("manual", "set-moved", false),
    ...parent("old-name", FINALIZED, {}, "new-parent"),
    ...parent("starting"),
    ...parent("stopping", FINALIZED, MANUAL),
  };
  // The `prune` settings and finalizers from before the commit decide what is deleted. For example, if a parent
  // Application had pruning turned off, its removed child stays on the cluster.
  const deleted = ["removed", "set-removed", "stays-gone", "stops-pruning"];
  const plan = await fleet.plan(change);
  assert.deepEqual(listDeleted(plan), deleted);
  const returning = plan.releases.filter((one) => /Argo CD deploys it instead of Convoy/.test(JSON.stringify(one)));
  assert.deepEqual(returning.map(({ name }) => name).sort(), [
    "moved-no-finalizer.c1",
    "moved.c1",
    "set-moved.c1",
    "stays-old-name.c1",
  ]);
  await root.push(change);
  await fleet.cli("sync", "c1", "--confirm-prune");
  await fleet.expect(Object.fromEntries(deleted.map((name) => [name, "- -"])), 20);
  for (const name of deleted) before.delete(name);
  assert.deepEqual(await readUids(root), before);
  await root.push(
    Object.fromEntries(["moved", "stays-old-name"].map((one) => [`${one}/app.yaml`, versioned(one, "2")])),
  );
  await fleet.expect({ moved: "2 -", "stays-old-name": "2 -" });
});

const PRESERVES = { preserveResourcesOnDeletion: true };
const REMOTE_SETS: [folder: string, name: string, syncPolicy?: object][] = [
  ["team", "removed"],
  ["team", "moved"],
  ["team", "preserved", PRESERVES],
  ["team", "moved-preserved", PRESERVES],
  ["team", "no-deletion", { applicationsSync: "create-update" }],
  ["team", "no-generator"],
  ["team", "no-generator-kept", { applicationsSync: "create-update" }],
  ["manual", "not-pruned"],
  ["manual", "moved-not-pruned"],
  ["gone", "cascaded"],
];

testChanges("a plan lists what Argo CD deletes of an ApplicationSet that is a ReleaseSet", [
  parent("team"),
  parent("manual", FINALIZED, MANUAL),
  parent("gone", FINALIZED, MANUAL),
  ...REMOTE_SETS.map(([folder, name, syncPolicy]) => set(folder, name, true, syncPolicy)),
], async (root) => {
  const { fleet } = root;
  for (const [, name] of REMOTE_SETS) await deploy(fleet, name, "1");
  await fleet.run(10);
  const before = await readUids(root);
  const empty = (name: string, syncPolicy: object = {}): Files => {
    const template = { metadata: { name: "none" }, spec: {} };
    const spec = { generators: [{ list: { elements: [] } }], template, syncPolicy };
    return { [`team/${name}.yaml`]: documents(argoObject("ApplicationSet", name, spec)) };
  };
  const change = {
    ...remove("root/gone", ...REMOTE_SETS.map(([folder, name]) => `${folder}/${name}`)),
    ...set("manual", "moved", true),
    ...set("manual", "moved-preserved", true, PRESERVES),
    ...set("team", "moved-not-pruned", true),
    ...empty("no-generator"),
    ...empty("no-generator-kept", { applicationsSync: "create-update" }),
  };
  assert.deepEqual(listDeleted(await fleet.plan(change)), ["cascaded", "moved", "no-generator", "removed"]);
  await root.push(change);
  await fleet.until(async () => Object.keys(await root.listSpecs()).join(), /^(?!.*stays-gone)/);
  assert.deepEqual(await readUids(root), before, "Convoy only observes them");
});

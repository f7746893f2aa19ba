/** No rename, and no edit that also sets a protection, uninstalls an application without an approval. */
import assert from "node:assert/strict";
import { CLUSTERS, CONFIG_MAPS, RELEASE_SETS, RELEASES, RENDERS } from "../../../shared/api/mod.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";

const DELETE = { onUnmatch: "Delete", maxDelete: "100%", deletionDelay: "10s" };
const ON_C1 = { ...DELETE, clusters: { names: ["c1"] } };
/** The object in `named` is named after the variable, like that of a chart after its release. */
const FILES = { "named/app.yaml": versioned("${name}", "1"), "fixed/app.yaml": versioned("fixed", "1") };

const named = (name: string): object => ({ ...inGit("named"), render: { substitute: { variables: { name } } } });
const blocked = (fleet: SimulatedFleet, set: string): Promise<string> =>
  fleet.describe(RELEASE_SETS, set, "DeletionBlocked");

function applyItems(fleet: SimulatedFleet, set: string, names: string[], spec: object = {}): Promise<void> {
  const items = { list: names.map((name) => ({ name })) };
  return fleet.applySet(set, named(`${set}-\${{ item.name }}`), { ...ON_C1, items, ...spec });
}

const chart = (directory: string, exists = true): Record<string, string | undefined> => ({
  [`apps/${directory}/Chart.yaml`]: exists ? "apiVersion: v2\nname: shop\nversion: 1.0.0" : undefined,
  [`apps/${directory}/templates/db.yaml`]: exists ? versioned("{{ .Release.Name }}-db", "1") : undefined,
});

testFleet("a renamed chart is uninstalled only with an approval", chart("shop"), async (fleet) => {
  const items = { git: { repository: "apps", directories: ["apps/*"] } };
  await fleet.applySet("apps", inGit("${{ item.path }}"), { ...ON_C1, items });
  await fleet.expect({ "shop-db": "1 -" });
  await fleet.commit({ ...chart("shop", false), ...chart("store") });
  await fleet.expect({ "shop-db": "1 -", "store-db": "1 -" }, 20);
  assert.match(await blocked(fleet, "apps"), /apps-shop-c1 .*apps-store-c1.*releaseName/);
  await fleet.cli("approve", "apps", "--deletion");
  await fleet.expect({ "shop-db": "- -", "store-db": "1 -" });
});

testFleet("every kind of rename needs an approval unless all objects are taken over", FILES, async (fleet) => {
  for (const set of ["added", "removed", "later"]) await applyItems(fleet, set, ["x", "old"]);
  await fleet.applySet("itemless", named("itemless-old"), ON_C1);
  await fleet.applySet("moved", inGit("fixed"), { ...ON_C1, items: { list: [{ name: "old" }] } });
  await fleet.applySet("cluster", named("cluster"), { ...DELETE, clusters: { names: ["c2"] } });
  await fleet.apply(CLUSTERS, "again", { spec: { kubeconfigSecretRef: { name: "c2" } } });
  await fleet.run(5);
  await applyItems(fleet, "later", ["x", "old", "new"]);
  // The delay after this addition must end before the next change, because a restart would begin it again.
  await fleet.run(21);

  await applyItems(fleet, "added", ["x", "old", "new"]);
  await applyItems(fleet, "removed", ["x"]);
  await fleet.run(6);
  await applyItems(fleet, "added", ["x", "new"]);
  for (const set of ["removed", "later"]) await applyItems(fleet, set, ["x", "new"]);
  await applyItems(fleet, "itemless", ["new"]);
  await fleet.applySet("moved", inGit("fixed"), { ...ON_C1, items: { list: [{ name: "new" }] } });
  await fleet.applySet("cluster", named("cluster"), { ...DELETE, clusters: { names: ["again"] } });
  await fleet.run(15);
  // Another removal restarts the delay, but must not make the set forget the rename.
  await applyItems(fleet, "added", ["new"]);
  await fleet.run(20);

  const kept = { "added-old": "1 -", "removed-old": "1 -", "itemless-old": "1 -", cluster: "- 1", fixed: "1 -" };
  await fleet.expect({ ...kept, "later-old": "- -" });
  for (const set of ["added", "removed", "itemless", "cluster"]) assert.match(await blocked(fleet, set), /rename/, set);
  assert.equal(await fleet.describe(RELEASES, "moved-old-c1", "Applied"), "");
});

testFleet("an edit that sets a protection uninstalls nothing without an approval", FILES, async (fleet) => {
  const protections = [{ observeOnly: true }, { deletionPolicy: "Orphan" }, { prune: false }, { syncPolicy: "Manual" }];
  const sets = [...protections.keys(), "override", "other"].map((name) => `set-${name}`);
  for (const set of sets) await fleet.applySet(set, named(set), DELETE);
  await applyItems(fleet, "item", ["x", "old"]);
  await fleet.expect(Object.fromEntries(sets.map((set) => [set, "1 1"])), 3);

  for (const [i, spec] of protections.entries()) await fleet.applySet(sets[i]!, { ...named(sets[i]!), ...spec }, ON_C1);
  for (const [set, cluster] of [["set-override", "c2"], ["set-other", "c1"]] as const) {
    const overrides = [{ clusters: { names: [cluster] }, spec: { deletionPolicy: "Orphan" } }];
    await fleet.applySet(set, named(set), { ...ON_C1, overrides });
  }
  await applyItems(fleet, "item", ["x"], { overrides: [{ items: ["old"], spec: { observeOnly: true } }] });
  await fleet.run(20);
  await fleet.expect({ ...Object.fromEntries(sets.map((set) => [set, "1 1"])), "set-other": "1 -", "item-old": "1 -" });
  assert.match(await blocked(fleet, "set-0"), /observeOnly: true.*set-0-c2/);
});

testFleet("a clock that jumps forward does not shorten deletionDelay", FILES, async (fleet) => {
  await fleet.applySet("web", named("web"), DELETE);
  await fleet.expect({ web: "1 1" }, 3);
  await fleet.applySet("web", named("web"), { ...ON_C1, deletionDelay: "40s" });
  await fleet.run(2);
  fleet.platform.clock.shiftWallClock(3_600_000);
  await fleet.expect({ web: "1 1" }, 10);
  fleet.convoy.killProcess("manager");
  fleet.convoy.startProcess("manager");
  await fleet.expect({ web: "1 1" }, 20);
  // The restart has lost the time since the last checkpoint.
  await fleet.run(25);
  assert.equal(await fleet.read("web"), "1 -");
});

testFleet("DeletionBlocked says what stays: moved objects, and a Release of a pinned step", FILES, async (fleet) => {
  const apply = (name: string, spec: object = {}) =>
    fleet.applySet("web", inGit("fixed"), {
      ...DELETE,
      maxDelete: 0,
      items: { list: [{ name }] },
      strategy: { steps: [{ clusters: { names: ["c1"] } }, { clusters: { names: ["c2"] }, approval: "Required" }] },
      ...spec,
    });
  await apply("old");
  await fleet.approve("web");
  await fleet.expect({ fixed: "1 1" }, 10);
  const { revision } = (await fleet.getSet("web")).status!;
  await apply("new");
  await fleet.until(() => fleet.describe(RELEASES, "web-old-c1", "Applied"), /^$/);
  await fleet.run(8);
  assert.match(await blocked(fleet, "web"), /objects that no other Release takes over.*all taken over.* no approval/);
  await apply("new", { pins: [{ step: 2, revision, reason: "test" }] });
  await fleet.run(3);
  assert.equal(await blocked(fleet, "web"), "");
  assert.match(await fleet.describe(RELEASE_SETS, "web", "DeletionPending"), /^WaitingForStep: .*web-old-c2/);
});

const HOUR_MS = 3_600_000;

/** Lets the second commit of a rename arrive after an interruption, in one set for each order of the two commits. */
function testInterruptedRename(name: string, interrupt: (fleet: SimulatedFleet) => unknown): void {
  testFleet(`a rename in two commits needs an approval after ${name}`, FILES, async (fleet) => {
    const apply = (set: string, names: string[]) => applyItems(fleet, set, names, { deletionDelay: "20s" });
    for (const set of ["added", "removed"]) await apply(set, ["x", "old"]);
    await fleet.run(30);
    await apply("added", ["x", "old", "new"]);
    await apply("removed", ["x"]);
    await fleet.run(3);
    await interrupt(fleet);
    await fleet.run(3);
    for (const set of ["added", "removed"]) await apply(set, ["x", "new"]);
    await fleet.run(30);
    await fleet.expect({ "added-old": "1 -", "removed-old": "1 -" });
    for (const set of ["added", "removed"]) assert.match(await blocked(fleet, set), /rename/, set);
  });
}

testInterruptedRename("the clock has jumped forward", (fleet) => fleet.platform.clock.shiftWallClock(HOUR_MS));
testInterruptedRename("an outage", async (fleet) => {
  fleet.convoy.killProcess("manager");
  await fleet.run(30);
  fleet.convoy.startProcess("manager");
  await fleet.run(5);
});

testFleet("a rename needs an approval after the clock was set back", FILES, async (fleet) => {
  await applyItems(fleet, "web", ["old"]);
  await fleet.expect({ "web-old": "1 -" }, 15);
  fleet.platform.clock.shiftWallClock(-HOUR_MS);
  await applyItems(fleet, "web", ["new"]);
  await fleet.expect({ "web-old": "1 -", "web-new": "1 -" }, 20);
  assert.match(await blocked(fleet, "web"), /rename/);
});

testFleet("a rename that moves every object needs no approval, and neither does its rollback", FILES, async (fleet) => {
  const apply = (name: string, version: string) =>
    fleet.applySet("web", { ...inGit("fixed"), render: { commonLabels: { version } } }, {
      ...ON_C1,
      maxDelete: 0,
      items: { list: [{ name }] },
    });
  const applied = (name: string) => () => fleet.describe(RELEASES, `web-${name}-c1`, "Applied");
  const readUid = async () =>
    (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, { namespace: "default", name: "fixed" })).metadata
      .uid;
  await apply("old", "1");
  await fleet.until(applied("old"), /^Applied/);
  await fleet.run(10);
  const uid = await readUid();
  await apply("new", "2");
  await fleet.until(applied("new"), /^Applied/);
  await fleet.run(10);
  await fleet.cli("rollback", "releaseset/web");
  await fleet.until(applied("old"), /^Applied/);
  await fleet.until(applied("new"), /^$/);
  assert.equal(await readUid(), uid);
});

testFleet("the pinned values of a deleted set are deleted after a restart", FILES, async (fleet) => {
  const { client } = fleet.convoy;
  const namespace = "default";
  const countRenders = async () => String((await client.list(RENDERS, { namespace })).items.length);
  await fleet.apply(CONFIG_MAPS, "values", { data: { name: "web" } });
  const render = { substitute: { variablesFrom: [{ kind: "ConfigMap", name: "values" }] } };
  await fleet.applySet("web", { ...inGit("named"), render }, ON_C1);
  await fleet.expect({ web: "1 -" });
  await client.delete(RELEASE_SETS, { namespace, name: "web" });
  await fleet.run(5);
  await client.delete(RELEASES, { namespace, name: "web-c1" });
  await fleet.until(() => fleet.describe(RELEASES, "web-c1", "Applied"), /^$/);
  fleet.convoy.killProcess("manager");
  assert.notEqual(await countRenders(), "0");
  fleet.convoy.startProcess("manager");
  await fleet.until(countRenders, /^0$/);
});

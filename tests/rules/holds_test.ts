/** For every gate and every rule for removed objects, the plan, the dry run, the status and the cluster agree. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  CLUSTERS,
  CONFIG_MAPS,
  GRANTS,
  NAMESPACES,
  RELEASE_INVENTORIES,
  RELEASE_SET,
  type ReleaseInventory,
  RELEASES,
  SECRETS,
} from "../../shared/api/mod.ts";
import { ignoreNotFound, type Resource } from "../../shared/kube/client/mod.ts";
import type { ObjectChange } from "../../shared/release/changes/change_set.ts";
import type {
  DELETION_GATES,
  RENDER_GATES,
  RETIREMENT_GATES,
  ROLLOUT_GATES,
} from "../../shared/release/gates/gates.ts";
import { readCells, readEntries } from "../../scripts/docs/comments.ts";
import { inGit, type SimulatedFleet, testFleet, versioned } from "../harness/simulated_fleet.ts";

type Step = (fleet: SimulatedFleet) => Promise<unknown>;

const FILES = {
  "web/web.yaml": versioned("web", "1"),
  "web/old.yaml": versioned("old", "1"),
  "db/db.yaml": versioned("db", "1"),
};
const UPDATE = { "web/web.yaml": versioned("web", "2") };
const REMOVE = { ...UPDATE, "web/old.yaml": undefined };
const MOVE = { ...REMOVE, "db/old.yaml": FILES["web/old.yaml"] };
const MIGRATION =
  `{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, annotations: {convoy.kumodo.io/hook: PreApply}},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: migrate, image: migrate}]}}}}`;
const APPROVAL = { strategy: { steps: [{ approval: "Required" }] }, clusters: { names: ["c1"] } };

const cli = (line: string): Step => (fleet) => fleet.cli(...line.split(" "));
const edit = (name: string, spec: object, resource: Resource = RELEASES): Step => (fleet) =>
  fleet.convoy.client.patch(resource, { namespace: "default", name }, { type: "merge", body: { spec } });
const commit = (files: Record<string, string | undefined>): Step => (fleet) => fleet.commit(files);
const bootstrap: Step = (fleet) => {
  const { url } = fleet.platform.sources.specs.git as { url: string };
  return cli(`bootstrap root --git ${url} --branch main --path hub --no-wait`)(fleet);
};
const freeze = cli("pause cluster/c1 --freeze --for 1h --reason sale");

async function run(fleet: SimulatedFleet, steps: Step[]): Promise<void> {
  for (const step of steps) {
    await step(fleet);
    await fleet.run(8);
  }
}

async function install(fleet: SimulatedFleet, steps: Step[]): Promise<void> {
  for (const name of ["web", "db"]) await fleet.applyRelease(name, "c1", inGit(name));
  await fleet.expect({ web: "1 -", db: "1 -" }, 2);
  await run(fleet, steps);
}

/** Returns the consequences and the holds of a Release, one on each line. */
async function plan(fleet: SimulatedFleet, files: Record<string, string | undefined>, name = "web"): Promise<string> {
  const { consequences, holds = [] } = (await fleet.plan(files)).releases.find((release) => release.name === name)!;
  return [
    ...consequences.map(({ type, object, message = "" }) => `${type} ${object?.name} ${message}`),
    ...holds.map((hold) => `Hold ${hold}`),
  ].join("\n");
}

/** Checks that `Applied` has a reason that the gate's comment, and therefore the manual, lists. */
async function checkReason(fleet: SimulatedFleet, name: string, table: string, gate: string): Promise<void> {
  const entry = readEntries("shared/release/gates/gates.ts", table).find(({ key }) => key === gate)!;
  const listed = readCells(entry, ["reason"])[1]!.split(/,? /);
  const [reason] = (await fleet.describe(RELEASES, name, "Applied")).split(":");
  assert.ok(listed.includes(reason === "Applied" ? "none" : reason!), `${entry.location} lacks @reason ${reason}`);
}

interface GateRow {
  close: Step[];
  open: Step[];
  hold: RegExp;
  name?: string;
  /** In place of `hold`, if the set holds a new commit before the Release's gate can. */
  planned?: RegExp;
  change?: Record<string, string>;
  dryRun?: string;
}

const setOn = (name: string, cluster: string, spec: object = {}): Step => (fleet) =>
  fleet.applySet(name, inGit("web"), { clusters: { names: [cluster] }, ...spec });

const GATES: Record<keyof typeof ROLLOUT_GATES, GateRow[]> = {
  Pause: [{ close: [cli("pause web")], open: [cli("unpause web")], hold: /is paused/ }],
  ClusterPause: [{
    close: [edit("c1", { suspend: true }, CLUSTERS)],
    open: [edit("c1", { suspend: false }, CLUSTERS)],
    hold: /Cluster c1 is suspended/,
  }],
  Pin: [{ close: [cli("pin web")], open: [cli("unpin web")], hold: /pinned to/i }],
  Cycle: [{
    close: [edit("web", { dependsOn: [{ name: "db" }] }), edit("db", { dependsOn: [{ name: "web" }] })],
    open: [edit("db", { dependsOn: null })],
    hold: /wait for each other/,
  }],
  ManualSync: [{
    close: [edit("web", { syncPolicy: "Manual" })],
    open: [cli("sync web")],
    hold: /waits for a sync/,
    dryRun: "sync web --no-fetch",
  }],
  Freeze: [{
    close: [freeze],
    open: [cli("unpause cluster/c1 --freeze")],
    hold: /is frozen.*sale/,
    dryRun: "sync web --no-fetch --override-freeze drift",
  }],
  Promotion: [{
    close: [
      cli("delete web --yes"),
      (fleet) =>
        fleet.applySet("app", { ...inGit("web"), dependsOn: [{ name: "db" }] }, { clusters: { names: ["c1"] } }),
      cli("pause db"),
      commit({ "web/old.yaml": versioned("old", "2") }),
      cli("pause releaseset/app"),
      cli("unpause db"),
    ],
    open: [cli("unpause releaseset/app")],
    name: "app-c1",
    hold: /waits for ReleaseSet app, whose .* is paused/,
    planned: /ReleaseSet app is paused/,
  }],
  Predecessors: [{
    close: [edit("web", { dependsOn: [{ name: "db" }] }), cli("pause db")],
    open: [cli("unpause db")],
    hold: /spec.dependsOn waits for db \(it is paused/,
  }, {
    close: [edit("web", { clusterWave: 1 }), edit("db", { syncPolicy: "Manual" })],
    change: { "db/db.yaml": versioned("db", "2") },
    open: [cli("sync db")],
    hold: /Cluster wave 1 waits for db/,
  }],
  LeavingOwner: [{
    close: [
      cli("delete web --yes"),
      setOn("app", "c1", { onUnmatch: "Delete" }),
      setOn("app", "c2", { onUnmatch: "Delete", suspend: true }),
      (fleet) => fleet.applyRelease("web", "c1", inGit("web")),
    ],
    open: [(fleet) => fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "app-c1" })],
    hold: /belongs to Release default\/app-c1, which hands it over/,
  }],
  Resume: [{
    close: [cli("suspend web")],
    change: { "web/migrate.yaml": MIGRATION },
    open: [cli("resume web")],
    hold: /waits until the workloads run/,
  }],
};

for (const [gate, rows] of Object.entries(GATES)) {
  for (const { close, open, hold, planned = hold, name = "web", change, dryRun = `sync ${name}` } of rows) {
    testFleet(`the gate ${gate} shows as ${hold} everywhere`, FILES, async (fleet) => {
      await install(fleet, close);
      assert.match(await plan(fleet, { ...UPDATE, ...change }, name), new RegExp(`^Hold .*${planned.source}`, "im"));
      await run(fleet, [commit({ ...UPDATE, ...change })]);
      assert.match(await fleet.output(`${dryRun} --dry-run`), new RegExp(`would keep waiting: .*${hold.source}`, "i"));
      assert.match(await fleet.output(`status ${name}`), hold);
      await checkReason(fleet, name, "ROLLOUT_GATES", gate);
      await run(fleet, [cli(dryRun)]);
      assert.equal(await fleet.read("web"), "1 -");
      await run(fleet, open);
      await fleet.expect({ web: "2 -" });
    });
  }
}

testFleet(
  "a plan and a dry run list every hold, and none for a dependency that follows the commit",
  FILES,
  async (fleet) => {
    const change = { ...UPDATE, "db/db.yaml": versioned("db", "2") };
    await install(fleet, [edit("web", { dependsOn: [{ name: "db" }] })]);
    assert.doesNotMatch(await plan(fleet, change), /Hold/);
    await run(fleet, [edit("web", { syncPolicy: "Manual" }), commit(change)]);
    assert.doesNotMatch(await fleet.output("sync web --dry-run"), /waiting/);
    await run(fleet, [cli("pause db"), cli("pause web")]);
    const all = /is paused.*\n.*waits for a sync.*\n.*waits for db/;
    assert.match(await plan(fleet, REMOVE), all);
    assert.match(await fleet.output("sync web --no-fetch --dry-run"), all);
  },
);

testFleet("a sync without a fetch corrects drift, and leaves a pending Render waiting", FILES, async (fleet) => {
  await install(fleet, [edit("web", { syncPolicy: "Manual" }), commit(UPDATE)]);
  await fleet.platform.clusters["c1"]!.client.delete(CONFIG_MAPS, { namespace: "default", name: "old" });
  assert.match(await fleet.output("sync web --no-fetch --wait"), /synced\nrevision: /);
  await fleet.expect({ web: "1 -", old: "1 -" }, 10);
});

const manifest = (kind: string, name: string, fields: object = {}, metadata: object = {}): string =>
  JSON.stringify({ apiVersion: "v1", kind, metadata: { name, ...metadata }, ...fields });

const REJECTIONS: Record<
  keyof typeof RENDER_GATES,
  { prepare: Step[]; object: string; cause: RegExp; deployed: string }
> = {
  HubScope: {
    prepare: [edit("web", { hub: {} })],
    object: manifest("GitRepository", "other", { apiVersion: API_VERSION }, { namespace: "elsewhere" }),
    cause: /spec\.hub\.scope/,
    // A parent applies its other manifests.
    deployed: "2 -",
  },
  Grant: {
    prepare: [cli("delete web --yes"), async (fleet) => {
      const metadata = { namespace: "platform", name: "c1" };
      await fleet.apply(NAMESPACES, "platform", { metadata: { name: "platform" } });
      await fleet.apply(SECRETS, "c1", {
        metadata,
        stringData: { kubeconfig: fleet.platform.clusters["c1"]!.kubeconfig },
      });
      await fleet.apply(CLUSTERS, "c1", { metadata, spec: { kubeconfigSecretRef: { name: "c1" } } });
      await fleet.apply(GRANTS, "c1", {
        metadata,
        spec: {
          namespaces: ["default"],
          clusters: { names: ["c1"] },
          serviceAccounts: [{ namespace: "default", name: "deployer" }],
          targetNamespaces: ["default"],
        },
      });
      await fleet.applyRelease("web", "c1", { ...inGit("web"), cluster: metadata });
    }],
    object: manifest("ConfigMap", "other", {}, { namespace: "kube-system" }),
    cause: /Cannot apply ConfigMap kube-system\/other/,
    deployed: "1 -",
  },
  OtherTool: {
    prepare: [edit("web", { convertedFrom: { tool: "Flux", kind: "Kustomization", namespace: "flux", name: "web" } })],
    object: manifest("Deployment", "other", {
      apiVersion: "apps/v1",
      spec: {
        selector: { matchLabels: { app: "other" } },
        template: {
          metadata: { labels: { app: "other" } },
          spec: { containers: [{ name: "manager", image: "ghcr.io/fluxcd/source-controller:v1.9.0" }] },
        },
      },
    }),
    cause: /Deployment other is a controller of Flux/,
    deployed: "1 -",
  },
};

for (const [gate, { prepare, object, cause, deployed }] of Object.entries(REJECTIONS)) {
  testFleet(`the gate ${gate} refuses an object everywhere`, FILES, async (fleet) => {
    const change = { ...UPDATE, "web/other.yaml": object };
    await install(fleet, [...prepare, cli("pause web")]);
    assert.match(await plan(fleet, change), new RegExp(`^Reject .*${cause.source}`, "m"));
    await run(fleet, [commit(change)]);
    assert.match(await fleet.output("unpause web --dry-run"), cause);
    await run(fleet, [cli("unpause web")]);
    assert.match(await fleet.output("status web"), cause);
    await checkReason(fleet, "web", "RENDER_GATES", gate);
    assert.equal(await fleet.read("web"), deployed);
  });
}

testFleet(
  "a parent withholds only what exceeds its Grant, and does not list it in its inventory",
  FILES,
  async (fleet) => {
    const { prepare, object } = REJECTIONS.Grant;
    await install(fleet, [...prepare, edit("web", { hub: {} }), commit({ ...UPDATE, "web/other.yaml": object })]);
    await fleet.expect({ web: "2 -" });
    await checkReason(fleet, "web", "RENDER_GATES", "Grant");
    const { client } = fleet.convoy;
    const { inventory } = await client.get<ReleaseInventory>(RELEASE_INVENTORIES, {
      namespace: "default",
      name: "web",
    });
    assert.deepEqual(inventory!.filter(({ name }) => name === "other"), []);
  },
);

const protect = (finalizers: string[]): Step => (fleet) =>
  fleet.platform.clusters["c1"]!.client
    .patch(CONFIG_MAPS, { namespace: "default", name: "db" }, { type: "merge", body: { metadata: { finalizers } } });
const deleteSlowly = [protect(["example.com/hold"]), cli("delete db --yes")];

const UNINSTALLS: Record<keyof typeof RETIREMENT_GATES | keyof typeof DELETION_GATES, GateRow & { dryRun: string }> = {
  Pause: { ...GATES.Pause[0]!, dryRun: "retire web" },
  ClusterPause: { ...GATES.ClusterPause[0]!, dryRun: "retire web" },
  Freeze: { ...GATES.Freeze[0]!, dryRun: "delete web" },
  Successor: {
    close: [(fleet) => fleet.applySet("app", inGit("web"), APPROVAL)],
    open: [edit("web", { pruneHandover: "None" })],
    hold: /ReleaseSet app is going to take over/,
    dryRun: "delete web",
  },
  HigherWaves: {
    close: [edit("db", { clusterWave: 1 }), ...deleteSlowly],
    open: [protect([])],
    hold: /waits for higher waves/,
    dryRun: "delete web",
  },
  Dependents: {
    close: [edit("db", { dependsOn: [{ name: "web" }] }), ...deleteSlowly],
    open: [protect([])],
    hold: /Waiting for dependents/,
    dryRun: "delete web",
  },
};

for (const [gate, { close, open, hold, dryRun }] of Object.entries(UNINSTALLS)) {
  testFleet(`the gate ${gate} holds an uninstall, as its dry run says`, FILES, async (fleet) => {
    await install(fleet, close);
    assert.match(await fleet.output(`${dryRun} --dry-run`), hold);
    if (dryRun === "retire web") await edit("web", { desiredState: "Retired" })(fleet);
    else await fleet.convoy.client.delete(RELEASES, { namespace: "default", name: "web" });
    await fleet.expect({ web: "1 -" }, 8);
    assert.match(await fleet.output("status web"), hold);
    await checkReason(fleet, "web", dryRun === "retire web" ? "RETIREMENT_GATES" : "DELETION_GATES", gate);
    await run(fleet, open);
    await fleet.expect({ web: "- -" });
  });
}

interface RemovalRow {
  title: string;
  prepare?: Step[];
  change?: Record<string, string | undefined>;
  /** The object `old` is deleted, stays for good, or waits with a hold in the plan and a flag in the status. */
  result: "Deleted" | "Kept" | "Held";
  cause?: RegExp;
}

const KUSTOMIZATION = { "shop/kustomization.yaml": "resources: [shop.yaml]", "shop/shop.yaml": versioned("shop", "1") };
const awaitInstall = [
  commit(KUSTOMIZATION),
  (fleet) => fleet.applySet("shop", inGit("shop"), APPROVAL),
] satisfies Step[];
const awaitUpdate = (
  text: string,
): Step[] => [...awaitInstall, (fleet) => fleet.approve("shop"), commit({ "shop/shop.yaml": text })];
const KEPT = { annotations: { "convoy.kumodo.io/prune": "Disabled" } };
const WITH_OLD = `${versioned("shop", "2")}\n---\n${FILES["web/old.yaml"]}`;

type Rule<T = ObjectChange> = T extends { reason: infer Reason } ? Reason
  : T extends { action: infer Action } ? Action
  : never;

/** A string names the test of a rule that no merge of a commit can reach. */
const REMOVALS: Record<Exclude<Rule, keyof typeof UNINSTALLED>, RemovalRow[] | `${string}_test.ts`> = {
  Delete: [
    {
      title: "the commit also changes a paused set",
      prepare: [...awaitUpdate(versioned("shop", "2")), cli("pause releaseset/shop")],
      change: { ...REMOVE, "shop/shop.yaml": versioned("shop", "3") },
      result: "Deleted",
    },
    { title: "nothing holds it", result: "Deleted" },
    { title: "an unrelated set awaits its first approval", prepare: awaitInstall, result: "Deleted" },
    { title: "an unrelated set awaits an approval", prepare: awaitUpdate(versioned("shop", "2")), result: "Deleted" },
    { title: "an unrelated Release is paused", prepare: [cli("pause db")], result: "Deleted" },
  ],
  HandOver: [{
    title: "another Release takes it",
    change: MOVE,
    result: "Kept",
    cause: /handed over to Release default\/db/,
  }],
  PruneDisabled: [{
    title: "pruning is off",
    prepare: [edit("web", { prune: false })],
    result: "Kept",
    cause: /spec.prune is false/,
  }],
  Protected: [
    {
      title: "it has a keep marker",
      prepare: [commit({ "web/old.yaml": manifest("ConfigMap", "old", {}, KEPT) })],
      result: "Kept",
      cause: /prune: Disabled/,
    },
  ],
  Limit: [{
    title: "it exceeds the limit",
    prepare: [edit("web", { maxPrune: 0 })],
    result: "Held",
    cause: /--confirm-prune/,
  }],
  Claimed: [
    {
      title: "a set that awaits an approval has it",
      prepare: awaitUpdate(WITH_OLD),
      result: "Held",
      cause: /waits for Release default\/shop-c1/,
    },
    {
      title: "a set that awaits its first approval has it",
      prepare: [...awaitInstall, commit({ "shop/shop.yaml": WITH_OLD })],
      result: "Held",
      cause: /waits for ReleaseSet default\/shop/,
    },
    {
      title: "it moves to a paused Release",
      prepare: [cli("pause db")],
      change: MOVE,
      result: "Held",
      cause: /waits for Release default\/db/,
    },
  ],
  MayBeClaimed: [{
    title: "another Release cannot be rendered",
    prepare: [commit({ "db/kustomization.yaml": "resources: [missing]" })],
    result: "Held",
    cause: /waits for Release default\/db.*RenderFailed/,
  }],
  Frozen: "gates/freeze_test.ts",
  Paused: "prune/paused_deletion_test.ts",
  Fallback: "gates/freeze_test.ts",
  NotReadYet: "prune/handover_test.ts",
  Unknown: "prune/prune_test.ts",
};

const rows = Object.values(REMOVALS).flat().filter((row) => typeof row !== "string");
for (const { title, prepare = [], change = REMOVE, result, cause = /^/ } of rows) {
  testFleet(`a removed object is ${result.toLowerCase()} everywhere if ${title}`, FILES, async (fleet) => {
    await install(fleet, prepare);
    const planned = await plan(fleet, change);
    assert.match(planned, { Deleted: /^Delete old/m, Kept: /^Keep old/m, Held: /^Hold .*default\/old/m }[result]);
    assert.equal(planned.includes("Hold"), result === "Held", planned);
    await run(fleet, [edit("web", { syncPolicy: "Manual" }), commit(change)]);
    const dryRun = await fleet.output("sync web --dry-run");
    assert.match(dryRun, result === "Deleted" ? /^- +name: old$/m : /^# .*old: /m);
    assert.equal(/^# .*old: /m.test(dryRun), result !== "Deleted", dryRun);
    await run(fleet, [cli("sync web")]);
    const live = await ignoreNotFound(
      fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, { namespace: "default", name: "old" }),
    );
    assert.deepEqual([await fleet.read("web"), live === undefined], ["2 -", result === "Deleted"]);
    assert.equal(/Unpruned/.test(await fleet.output("get releases web")), result === "Held");
    const shown = result === "Held" ? [await fleet.output("status web")] : [];
    for (const text of [planned, dryRun, ...shown]) assert.match(text, cause);
  });
}

const child = (name: string, spec: object): string =>
  manifest("Release", name, { apiVersion: API_VERSION, spec: { cluster: { name: "c1" }, ...inGit(name), ...spec } });
const IN_HUB = { cluster: { name: "convoy-hub" }, hub: {} };

/** Each row has the spec and the files of a Release that its parent removes, and the objects that stay. */
const UNINSTALLED = {
  Orphan: [{ deletionPolicy: "Orphan" }, {}, ["old", "web"]],
  InHub: [IN_HUB, {}, ["old", "web"]],
  Unprotected: [{}, {}, []],
  ProtectedContent: [{}, {
    "web/space.yaml": manifest("Namespace", "space"),
    "web/old.yaml": manifest("ConfigMap", "old", {}, { ...KEPT, namespace: "space" }),
  }, ["old", "space"]],
} as const;

for (const [rule, [spec, files, kept]] of Object.entries(UNINSTALLED)) {
  const hub = { "hub/web.yaml": child("web", spec), "hub/db.yaml": child("db", {}) };
  testFleet(
    `an uninstall keeps the same objects everywhere under the rule ${rule}`,
    { ...FILES, ...files, ...hub },
    async (fleet) => {
      await run(fleet, [bootstrap]);
      const list = (text: string, pattern: RegExp): string[] => (text.match(pattern) ?? []).toSorted();
      assert.deepEqual(list(await plan(fleet, { "hub/web.yaml": undefined }), /(?<=^Keep )\w+/gm), kept);
      await run(fleet, [cli("delete root --yes")]);
      assert.deepEqual(list(await fleet.output("delete web --dry-run"), /(?<=^ {4}\w+ (\w+\/)?)\w+(?=: )/gm), kept);
      await run(fleet, [cli("delete web --yes")]);
      const { client } = rule === "InHub" ? fleet.convoy : fleet.platform.clusters["c1"]!;
      const objects = [...(await client.list(CONFIG_MAPS)).items, ...(await client.list(NAMESPACES)).items];
      assert.deepEqual(list(objects.map(({ metadata }) => metadata.name).join(), /\b(old|web|space)\b/g), kept);
    },
  );
}

testFleet("a Release names a hub account that Convoy may not impersonate", FILES, async (fleet) => {
  await fleet.applyRelease("web", "", { ...inGit("web"), ...IN_HUB, hub: { serviceAccountName: "deployer" } });
  await fleet.until(
    () => fleet.describe(RELEASES, "web", "Applied"),
    /^NotGranted: .*impersonate spec.hub.serviceAccountName/,
  );
});

for (const [path, version] of [["web", "1"], ["shop", "-"]] as const) {
  const hub = { "hub/web.yaml": child("web", {}), "hub/db.yaml": child("db", {}) };
  const effect = path === "web" ? "keeps the Release that it replaces" : "lets an unrelated Release be removed";
  testFleet(`a new set that awaits an approval ${effect}`, { ...FILES, ...KUSTOMIZATION, ...hub }, async (fleet) => {
    await run(fleet, [bootstrap, edit("root", { hub: { maxDelete: 1 } })]);
    const spec = { ...APPROVAL, template: { spec: inGit(path) } };
    const change = {
      "hub/web.yaml": undefined,
      "hub/app.yaml": manifest("ReleaseSet", "app", { apiVersion: API_VERSION, spec }),
    };
    assert.match(await plan(fleet, change, "root"), /^Hold .*ReleaseSet app/m);
    assert.doesNotMatch(await plan(fleet, change, "app-c1"), /waits for Release root/);
    await fleet.commit(change);
    await fleet.expect({ web: `${version} -` }, 45);
    assert.equal(/Unpruned/.test(await fleet.output("get releases root")), path === "web");
  });
}

testFleet(
  "an object that moves out of a waiting set holds its new Release, without a failure",
  FILES,
  async (fleet) => {
    await install(fleet, [
      commit({ "web/old.yaml": undefined }),
      ...awaitUpdate(WITH_OLD),
      (fleet) => fleet.approve("shop"),
    ]);
    await run(fleet, [edit("web", { timeout: "20s" })]);
    const change = { ...UPDATE, "web/old.yaml": versioned("old", "2"), "shop/shop.yaml": versioned("shop", "2") };
    const hold = /default\/old belongs to Release default\/shop-c1/;
    assert.match(await plan(fleet, change), hold);
    await fleet.commit(change);
    await fleet.run(40);
    assert.match(await fleet.output("sync web --dry-run"), hold);
    assert.match(await fleet.output("status web"), /State: +Waiting/);
    await fleet.approve("shop");
    await fleet.expect({ web: "2 -", old: "2 -" });
  },
);

for (const name of ["web", "app-c1"]) {
  const hub = {
    "hub/web.yaml": child(name, inGit("web")),
    "hub/db.yaml": child("db", {}),
    "db/gone.yaml": versioned("gone", "1"),
  };
  testFleet(
    `a set takes over from the child ${name} without a failure or a new installation`,
    { ...FILES, ...hub },
    async (fleet) => {
      const key = { namespace: "default", name };
      const readUid = async () =>
        (await fleet.platform.clusters["c1"]!.client.get(CONFIG_MAPS, { ...key, name: "web" })).metadata.uid;
      await run(fleet, [bootstrap, edit("root", { hub: { maxDelete: 1 } })]);
      const uid = await readUid();
      const body = { metadata: { labels: { [RELEASE_SET]: "app" } } };
      if (name === "app-c1") await fleet.convoy.client.patch(RELEASES, key, { type: "merge", body });
      const set = manifest("ReleaseSet", "app", {
        apiVersion: API_VERSION,
        spec: { ...APPROVAL, template: { spec: inGit("web") } },
      });
      await fleet.commit({ ...UPDATE, "hub/web.yaml": undefined, "hub/app.yaml": set, "db/gone.yaml": undefined });
      await fleet.expect({ web: "1 -", gone: "- -" }, 40);
      assert.doesNotMatch(await fleet.output("approve app --wait"), /error/);
      await fleet.expect({ web: "2 -" }, 40);
      assert.equal(await readUid(), uid);
      assert.match(await fleet.output("status root"), /State: +Ready\n/);
    },
  );
}

/** A Release that another one manages never combines one commit's files with another commit's spec. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  RENDERS,
} from "../../../shared/api/mod.ts";
import { readReleaseState } from "../../../shared/api/state/mod.ts";
import { OWNER_ANNOTATION, OWNER_LABEL } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { getRender } from "../../../shared/render/pipeline/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, NS, startSystem, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

function child(name: string, wave: number, spec: object = {}): string {
  return JSON.stringify({
    apiVersion: API_VERSION,
    kind: "Release",
    metadata: { name, annotations: { "convoy.kumodo.io/wave": `${wave}` } },
    spec: { cluster: { name: "c1" }, source: { git: { repository: "apps", path: name } }, ...spec },
  });
}

/** The files and the spec of `shop` both name the version, so a mixed Render shows in its ConfigMap. */
function shop(version: string, { repository = "apps", inConfigMap = false } = {}): Record<string, string> {
  const variables = { SPEC: `v${version}` };
  const substitute = inConfigMap ? { variablesFrom: [{ kind: "ConfigMap", name: "shop" }] } : { variables };
  return {
    "shop/config.yaml": configMap("shop", { files: `v${version}`, spec: "${SPEC}" }, NS),
    "hub/shop.yaml": child("shop", 1, { source: { git: { repository, path: "shop" } }, render: { substitute } }),
    ...inConfigMap && {
      "hub/variables.yaml": configMap("shop", variables, NS).replace(
        "metadata: {",
        'metadata: {annotations: {convoy.kumodo.io/wave: "1"}, ',
      ),
    },
  };
}

const first = (image: string) => ({ "first/app.yaml": deployment("first", { image, namespace: NS }) });

async function start(files: Record<string, string>): Promise<System> {
  const system = await startVirtualSystem();
  await system.repository.commit({ ...first("img:1"), "hub/first.yaml": child("first", 0), ...files });
  await system.addRepository();
  await system.addRepository({}, "mirror");
  await convoy(system, "bootstrap", "--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS);
  return system;
}

async function convoy(system: System, ...args: string[]): Promise<void> {
  const { code, err } = await runConvoy(system.ready.kubeconfig!, ...args);
  assert.equal(code, 0, err);
}

async function readShop(system: System): Promise<string> {
  const client = await system.cluster().client();
  const live = await ignoreNotFound(client.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name: "shop" }));
  client.close();
  return Object.entries(live?.data ?? {}).sort().map(([, value]) => value).join(" ");
}

const untilShop = (system: System, data: string) =>
  eventually(async () => await readShop(system) === data, { on: `shop to have ${data}`, timeout: 60_000 });

/** Waits until `shop` has decided about the commit as its parent has rendered it, and returns its `Applied` condition. */
async function untilDecided(system: System, head: string): Promise<string> {
  const isDecided = (release: Release) =>
    release.status?.attemptedRevision?.endsWith(head) === true &&
    !condition(release, "Applied")?.message.includes("has not rendered");
  const release = await system.until("shop", isDecided, head);
  return `${condition(release, "Applied")?.reason}: ${condition(release, "Applied")?.message}`;
}

async function assertNoMixedRender({ client }: System): Promise<void> {
  for (const { metadata } of (await client.list(RENDERS, { namespace: NS })).items) {
    for (const { data } of (await getRender(client, NS, metadata.name)).objects) {
      assert.equal(Object(data).files, Object(data).spec);
    }
  }
}

const LAYOUTS = {
  "the same GitRepository": {},
  "another GitRepository of the same branch": { repository: "mirror" },
  "variables that the parent manages": { inConfigMap: true },
};

for (const [name, layout] of Object.entries(LAYOUTS)) {
  Deno.test(`a child with ${name} waits until its parent has applied the commit's spec`, async () => {
    await using system = await start(shop("1", layout));
    const slow = { "hub/first.yaml": child("first", 0, { interval: "7m" }), ...first("img:broken") };
    const head = await system.repository.commit({ ...shop("2", layout), ...slow });
    assert.match(await untilDecided(system, head), /^WaitingForDependency: .*Release default\/fleet/);
    assert.equal(await readShop(system), "v1 v1");
    assert.ok(readReleaseState(await system.release("shop")).holds.includes("Behind"));
    await system.repository.commit(first("img:2"));
    await untilShop(system, "v2 v2");
    await assertNoMixedRender(system);
  });
}

Deno.test("a held parent holds only the children whose spec the commit changes", async () => {
  await using system = await start(shop("1"));
  await convoy(system, "pause", "fleet");
  await system.repository.commit({ "shop/config.yaml": configMap("shop", { files: "v1", spec: "v1", n: "2" }, NS) });
  await untilShop(system, "v1 2 v1");

  // The commit that introduces manual sync must itself wait for a sync.
  const manual = child("shop", 1, { syncPolicy: "Manual" });
  const files = { "hub/shop.yaml": manual, "shop/config.yaml": configMap("shop", { n: "3" }, NS) };
  assert.match(await untilDecided(system, await system.repository.commit(files)), /^WaitingForDependency/);
  await convoy(system, "unpause", "fleet");
  await system.until("shop", (release) => condition(release, "Applied")?.reason === "WaitingForSync", "the hold");
  assert.equal(await readShop(system), "v1 2 v1");
});

Deno.test("a child whose removal is not confirmed keeps its objects, although its directory is deleted", async () => {
  await using system = await start({ ...shop("1"), "hub/shop.yaml": child("shop", 1, { allowEmpty: true }) });
  const head = await system.repository.commit({ "hub/shop.yaml": null, "shop/config.yaml": null });
  await system.until("fleet", (release) => condition(release, "Applied")?.reason === "PruneBlocked", "the guard");
  assert.match(await untilDecided(system, head), /^WaitingForDependency/);
  assert.notEqual(await readShop(system), "");

  await system.client.delete(RELEASES, { namespace: NS, name: "shop" });
  await untilShop(system, "");
});

Deno.test("an object moves to a child that waits for its parent, without being deleted or stalling the parent", async () => {
  const moving = configMap("moving", { a: "1" }, NS);
  await using system = await start({ ...shop("1"), "first/moving.yaml": moving });
  const client = await system.cluster().client();
  const read = () => client.get(CONFIG_MAPS, { namespace: NS, name: "moving" });
  const before = await read();
  await system.repository.commit({
    "first/moving.yaml": null,
    "store/moving.yaml": moving,
    "hub/shop.yaml": child("shop", 1, { source: { git: { repository: "apps", path: "store" } } }),
    "hub/first.yaml": child("first", 0, { interval: "7m" }),
  });
  await untilShop(system, "");
  const { metadata } = await read();
  client.close();
  assert.equal(metadata.uid, before.metadata.uid);
  assert.equal(metadata.annotations?.["convoy.kumodo.io/release"], "default/shop");
});

function set(version: string): Record<string, string> {
  const source = { git: { repository: "apps", path: "shop" } };
  const template = { spec: { source, render: { substitute: { variables: { SPEC: `v${version}` } } } } };
  const metadata = { name: "shop", annotations: { "convoy.kumodo.io/wave": "1" } };
  const spec = { clusters: { selector: {} }, template };
  return {
    ...shop(version),
    "hub/shop.yaml": JSON.stringify({ apiVersion: API_VERSION, kind: "ReleaseSet", metadata, spec }),
  };
}

Deno.test("a ReleaseSet starts no rollout until its parent has applied the commit's template", async () => {
  await using system = await start(set("1"));
  await untilShop(system, "v1 v1");
  await system.repository.commit({
    ...set("2"),
    "hub/first.yaml": child("first", 0, { interval: "7m" }),
    ...first("img:broken"),
  });
  await eventually(async () => {
    const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "shop" });
    return status?.conditions?.some(({ message }) => /Waiting for Release default\/fleet/.test(message));
  }, { on: "the set to wait", timeout: 60_000 });
  assert.equal(await readShop(system), "v1 v1");
  await system.repository.commit(first("img:2"));
  await untilShop(system, "v2 v2");
  await assertNoMixedRender(system);
});

Deno.test("a ReleaseSet pins a commit only with the variables that another Release applies from it", async () => {
  const commit = (version: string) => ({
    "shop/config.yaml": shop(version)["shop/config.yaml"]!,
    "vars/variables.yaml": configMap("shop", { SPEC: `v${version}` }, NS),
  });
  const vars = child("vars", 0, { cluster: { name: "convoy-hub" }, hub: {} });
  await using system = await start({ ...commit("1"), "hub/vars.yaml": vars });
  const render = { substitute: { variablesFrom: [{ kind: "ConfigMap", name: "shop" }] } };
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { namespace: NS, name: "shop" },
    spec: {
      clusters: { names: ["c1"] },
      template: { spec: { source: { git: { repository: "apps", path: "shop" } }, render } },
    },
  });
  await untilShop(system, "v1 v1");
  await convoy(system, "pause", "vars");
  await system.repository.commit(commit("2"));
  await eventually(async () => {
    const { status } = await system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "shop" });
    return status?.conditions?.some(({ message }) => /Waiting for Release default\/vars/.test(message));
  }, { on: "the set to wait", timeout: 60_000 });
  await convoy(system, "unpause", "vars");
  await untilShop(system, "v2 v2");
  await assertNoMixedRender(system);
});

Deno.test("a Release waits for another one that applies its variables from the same commit", async () => {
  const commit = (version: string) => {
    const { "hub/variables.yaml": _, ...files } = shop(version, { inConfigMap: true });
    return { ...files, "vars/variables.yaml": configMap("shop", { SPEC: `v${version}` }, NS) };
  };
  const vars = child("vars", 0, { cluster: { name: "convoy-hub" }, hub: {} });
  await using system = await start({ ...commit("1"), "hub/vars.yaml": vars });
  await system.repository.commit(commit("2"));
  await untilShop(system, "v2 v2");
  await convoy(system, "pause", "vars");
  assert.match(await untilDecided(system, await system.repository.commit(commit("3"))), /Release default\/vars/);
  await convoy(system, "unpause", "vars");
  await untilShop(system, "v3 v3");
  await assertNoMixedRender(system);
});

Deno.test("variables can come from a Release whose Cluster is the hub, and from a copy of its labels", async () => {
  await using system = await startSystem();
  const variablesFrom = ["shop", "copy"].map((name) => ({ kind: "ConfigMap", name }));
  const commit = (version: string) =>
    system.repository.commit({
      "shop/config.yaml": configMap("shop", { files: version, spec: "${SPEC}" }, NS),
      "vars/variables.yaml": configMap("shop", { SPEC: version }, NS),
      ...first("img:1"),
    });
  await commit("v1");
  await system.addRepository();
  await system.addCluster("self", await Deno.readTextFile(system.ready.kubeconfig!));
  await system.addRelease("vars", { cluster: "self" });
  // An operator can copy the labels and annotations of its custom object to the Secret or ConfigMap that it creates.
  const { uid } = (await system.addRelease("first")).metadata;
  const owner = { labels: { [OWNER_LABEL]: uid! }, annotations: { [OWNER_ANNOTATION]: `${NS}/first` } };
  const metadata = { namespace: NS, name: "copy", ...owner };
  await system.apply(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata });
  await system.until("vars", (release) => condition(release, "Applied")?.status === "True", "the variables");
  await system.addRelease("shop", { spec: { render: { substitute: { variablesFrom } } } });
  await untilShop(system, "v1 v1");
  await commit("v2");
  await untilShop(system, "v2 v2");
  await assertNoMixedRender(system);
});

Deno.test("the child of an observe-only parent waits until something else applies its spec", async () => {
  await using system = await start(shop("1"));
  const patch = (name: string, spec: object) =>
    system.client.patch(RELEASES, { namespace: NS, name }, { type: "merge", body: { spec } as never });
  await patch("fleet", { observeOnly: true });
  assert.match(await untilDecided(system, await system.repository.commit(shop("2"))), /^WaitingForDependency/);
  await patch("shop", { render: { substitute: { variables: { SPEC: "v2" } } } });
  await untilShop(system, "v2 v2");
  await assertNoMixedRender(system);
});

Deno.test("a child that depends on the health of its parent reports the cycle", async () => {
  await using system = await start(shop("1"));
  const depend = (until: string) => ({
    "hub/first.yaml": child("first", 0, { dependsOn: [{ name: "fleet", until }] }),
    ...first(`img:${until}`),
  });
  await system.repository.commit({
    ...depend("Healthy"),
    "hub/shop.yaml": child("shop", 0),
    "shop/config.yaml": configMap("shop", {}, NS),
  });
  const blocked = await system.until(
    "first",
    (r) => condition(r, "Applied")?.reason === "DependencyCycle",
    "the cycle",
  );
  assert.match(condition(blocked, "Applied")!.message, /until: Applied/);
  const head = await system.repository.commit(depend("Applied"));
  await convoy(system, "wait", "fleet", "--revision", head);
});

Deno.test("a child whose dependency is in a later wave of their parent names that cause", async () => {
  await using system = await start(shop("1"));
  const dependent = child("first", 0, { dependsOn: [{ name: "shop" }] });
  await system.repository.commit({ ...shop("2"), ...first("img:2"), "hub/first.yaml": dependent });
  const isNamed = (release: Release) =>
    /shop \(.*move it to the same wave/.test(condition(release, "Applied")!.message);
  await system.until("first", isNamed, "the cause");
});

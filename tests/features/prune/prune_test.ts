/** Objects removed from the render are pruned after a complete apply, unless they are protected. */
import assert from "node:assert/strict";
import { releaseRole } from "../../../controllers/release/mod.ts";
import { healthRole } from "../../../observer/health/mod.ts";
import { CLUSTERS, CONFIG_MAPS, RELEASE_INVENTORIES, RELEASES } from "../../../shared/api/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { hasReason, type KubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { condition, NS } from "../../harness/hub_user.ts";
import { configMap, SelectedRoles } from "../../harness/selected_roles.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { targetResource } from "../../harness/system.ts";

const files = (...listNames: string[]) => Object.fromEntries(listNames.map((n) => [`web/${n}.yaml`, configMap(n)]));
const generateNames = (n: number) => Array.from({ length: n }, (_, i) => `c${i}`);

async function listNames(target: KubeClient): Promise<string[]> {
  const { items } = await target.list<KubeObject>(CONFIG_MAPS, { namespace: "default" });
  return items.map((o) => o.metadata.name).filter((n) => n !== "kube-root-ca.crt").sort();
}

/** Deploys the Release `web` with the given files. */
async function start(spec: object, first: Record<string, string>) {
  const fixture = await SelectedRoles.start();
  const kill = fixture.run([releaseRole, healthRole]);
  const revision = await fixture.push(first);
  await fixture.server.addRelease("web", { spec });
  await fixture.until("web", (r) => r.status?.source?.revision === revision, "first revision");
  const target = await fixture.target();
  return {
    fixture,
    target,
    kill,
    async sync(body: object) {
      const path = `/apis/${RELEASES.group}/${RELEASES.version}/namespaces/${NS}/releases/web/sync`;
      await fixture.server.client.raw({ method: "POST", path, body });
    },
    async [Symbol.asyncDispose]() {
      target.close();
      await fixture[Symbol.asyncDispose]();
    },
  };
}

Deno.test("exceeding spec.maxPrune requires a confirmation, which applies once and survives a restart", async () => {
  await using t = await start({ maxPrune: "40%" }, files(...generateNames(10)));
  const { fixture, target } = t;
  const push = async (n: number) => await fixture.push(files(...generateNames(n)));
  await push(6);
  await fixture.untilApplied("web", "Applied", /^6 objects of [^;]*$/);
  assert.equal((await listNames(target)).length, 6, "4 of 10 are 40 %");

  await push(3);
  const blocked = await fixture.untilApplied(
    "web",
    "PruneBlocked",
    /would delete 3 of 6 objects, more than spec.maxPrune: 40% allows: ConfigMap default\/c3; .*--confirm-prune/,
  );
  assert.equal((await listNames(target)).length, 6);
  assert.match(
    condition(blocked, "RolloutSucceeded")!.message,
    /^3 objects applied and healthy; not pruned: ConfigMap default\/c3\b.* --confirm-prune/,
    "blocked pruning does not fail the rollout",
  );

  // Further reconciles send no requests to the target cluster.
  const log = fixture.targetLog.get("c1")!;
  const before = log.length;
  await fixture.server.client.patch(RELEASES, { namespace: NS, name: "web" }, {
    type: "merge",
    body: { metadata: { labels: { a: "b" } } },
  });
  await fixture.push({ ...files(...generateNames(3)), "other/x.yaml": configMap("x") });
  await fixture.until("web", (r) => r.status?.source?.revision.endsWith("0004") === true, "the revision seen");
  if (!RESTART_MODE) assert.deepEqual(log.slice(before), []);

  // The prune candidates are recovered if the inventory is deleted.
  await fixture.server.client.delete(RELEASE_INVENTORIES, { namespace: NS, name: "web" });
  await eventually(async () =>
    managedEntries(await fixture.server.inventory("web").catch(() => undefined)).length === 6
  );
  assert.ok(fixture.events.some((e) => e.includes("InventoryLost The inventory was missing: 6 objects found")));

  await assert.rejects(t.sync({ prune: "confirm", renderRef: "sha256-0" }), (e) => hasReason(e, "Conflict"));
  t.kill();
  await t.sync({ prune: "confirm" });
  fixture.run([releaseRole, healthRole]);
  await fixture.untilApplied("web", "Applied", /^3 objects of [^;]*$/);
  assert.equal((await listNames(target)).length, 3);

  // Returning to the same Render later requires a new confirmation.
  await push(6);
  await fixture.untilApplied("web", "Applied", /^6 objects of [^;]*$/);
  await push(3);
  await fixture.untilApplied("web", "PruneBlocked");
  assert.equal((await listNames(target)).length, 6);
  // Restoring the objects unblocks the Release without a confirmation.
  await push(6);
  await fixture.untilApplied("web", "Applied", /^6 objects of [^;]*$/);
  await assert.rejects(t.sync({ prune: "confirm" }), /pruning is not blocked; Applied is True, Applied/);
});

Deno.test("a rollout that completes while the next commit fails to render prunes nothing", async () => {
  await using t = await start({}, files("a", "old"));
  const { fixture, target } = t;
  fixture.sim().faults.set({ refuse: [{ verb: "patch", name: "new" }] });
  await fixture.push(files("a", "new"));
  await fixture.untilApplied("web", "Progressing", /new failed/);
  await fixture.push({ "web/broken.yaml": "kind: {" });
  await fixture.untilApplied("web", "RenderFailed");
  fixture.sim().faults.set({});
  await eventually(async () => (await listNames(target)).includes("new"), { timeout: 15_000, on: "new applied" });
  const release = await fixture.until(
    "web",
    (r) => r.status?.renderRef === r.status?.renders?.at(-1)?.renderRef,
    "applied",
  );
  assert.equal(condition(release, "Applied")?.reason, "RenderFailed");
  assert.deepEqual(await listNames(target), ["a", "new", "old"]);
  await fixture.push(files("a", "new"));
  await fixture.untilApplied("web", "Applied", /^2 objects of [^;]*$/);
  assert.deepEqual(await listNames(target), ["a", "new"]);
});

Deno.test("objects protected by an annotation or by prune: false are orphaned and lose their owner label", async () => {
  const kept = (name: string, annotation: string) =>
    configMap(name).replace("metadata: {", `metadata: {annotations: {${annotation}}, `);
  await using t = await start({}, {
    ...files("a", "b", "by-hand"),
    "web/own.yaml": kept("own", "convoy.kumodo.io/prune: Disabled"),
    "web/argo.yaml": kept("argo", "argocd.argoproj.io/sync-options: 'Prune=false'"),
    "web/helm.yaml": kept("helm", "helm.sh/resource-policy: keep"),
  });
  const { fixture, target } = t;
  await target.patch(CONFIG_MAPS, { namespace: "default", name: "by-hand" }, {
    type: "merge",
    body: { metadata: { annotations: { "convoy.kumodo.io/prune": "Disabled" } } },
  });
  await fixture.push(files("a"));
  await fixture.untilApplied("web", "Applied", /^1 object of [^;]*$/);
  assert.deepEqual(await listNames(target), ["a", "argo", "by-hand", "helm", "own"]);
  assert.deepEqual(managedEntries(await fixture.server.inventory("web")).map((m) => m.name), ["a"]);
  const own = await target.get<KubeObject>(CONFIG_MAPS, { namespace: "default", name: "own" });
  assert.equal(own.metadata.labels?.["convoy.kumodo.io/release-uid"], undefined);
  assert.ok(fixture.events.includes(
    "web Normal KeptOnPrune Did not delete ConfigMap default/own: annotated convoy.kumodo.io/prune: Disabled",
  ));
  await fixture.server.client.patch(RELEASES, { namespace: NS, name: "web" }, {
    type: "merge",
    body: { spec: { prune: false } },
  });
  await fixture.push(files("b"));
  await eventually(async () => managedEntries(await fixture.server.inventory("web")).map((m) => m.name).join() === "b");
  assert.ok((await listNames(target)).includes("a"));
});

Deno.test("a missing folder prunes nothing of a Release that was imported from Argo CD, even with allowEmpty", async () => {
  await using t = await start({ allowEmpty: true, render: { argocd: { application: "web" } } }, files("cfg", "web"));
  await t.fixture.push({ "other/x.yaml": configMap("x") });
  await t.fixture.untilApplied("web", "SourceFailed", /correct the path in spec\.source$/);
  assert.deepEqual(await listNames(t.target), ["cfg", "web"]);
});

Deno.test("an empty or failed render prunes nothing, and an empty render with allowEmpty prunes everything", async () => {
  await using t = await start({}, files("cfg", "web"));
  const { fixture, target } = t;
  const both = ["cfg", "web"];
  await fixture.push({ "web/empty.yaml": "# nothing\n" });
  await fixture.untilApplied("web", "EmptyRender", /nothing is deleted/);
  assert.deepEqual(await listNames(target), both);
  await fixture.push({ "web/broken.yaml": "kind: {" });
  await fixture.untilApplied("web", "RenderFailed");
  assert.deepEqual(await listNames(target), both);
  await fixture.push({ "other/x.yaml": configMap("x") });
  await fixture.untilApplied("web", "SourceFailed", /spec\.allowEmpty: true/);
  assert.deepEqual(await listNames(target), both);
  // A render that contains only a delete hook also counts as empty.
  await fixture.push({
    "web/hook.yaml": configMap("hook").replace(
      "metadata: {",
      "metadata: {annotations: {convoy.kumodo.io/hook: PostDelete}, ",
    ),
  });
  await fixture.untilApplied("web", "EmptyRender", /nothing is deleted/);
  assert.deepEqual(await listNames(target), both);
  // A render with one new object prunes all previous objects as usual.
  await fixture.push(files("new"));
  await fixture.untilApplied("web", "Applied", /^1 object of [^;]*$/);
  assert.deepEqual(await listNames(target), ["new"]);
  await fixture.server.client.patch(RELEASES, { namespace: NS, name: "web" }, {
    type: "merge",
    body: { spec: { allowEmpty: true } },
  });
  await fixture.push({ "web/empty.yaml": "# nothing\n" });
  await fixture.untilApplied("web", "Applied", /^0 objects/);
  assert.deepEqual(await listNames(target), []);
  assert.deepEqual(managedEntries(await fixture.server.inventory("web")), []);
  // Git does not track empty directories, so a missing directory counts as empty.
  await fixture.push(files("new"));
  await fixture.untilApplied("web", "Applied", /^1 object/);
  await fixture.push({ "other/x.yaml": configMap("x") });
  await fixture.untilApplied("web", "Applied", /^0 objects/);
  assert.deepEqual(await listNames(target), []);

  // The check also applies to a pinned Render that was created while allowEmpty was set.
  const empty = (await fixture.server.release("web")).status!.renderRef;
  await fixture.push(files("new"));
  await fixture.untilApplied("web", "Applied", /^1 object/);
  await fixture.server.client.patch(RELEASES, { namespace: NS, name: "web" }, {
    type: "merge",
    body: { spec: { allowEmpty: false, pin: { renderRef: empty } } },
  });
  await fixture.untilApplied("web", "EmptyRender", /nothing is deleted \(1 object would be\)/);
  assert.deepEqual(await listNames(target), ["new"]);
});

Deno.test("an object that becomes a hook is retained outside the inventory, and a mutation cannot create a hook", async () => {
  await using t = await start({}, files("a", "cfg"));
  const { fixture, target } = t;
  const uid = async () =>
    (await target.get<KubeObject>(CONFIG_MAPS, { namespace: "default", name: "cfg" })).metadata.uid;
  const before = await uid();
  const hook = (name: string) =>
    configMap("cfg").replace("metadata: {", `metadata: {annotations: {convoy.kumodo.io/hook: ${name}}, `);
  for (const [i, phase] of ["PreApply", "PostDelete"].entries()) {
    await fixture.push({ ...files("a"), "web/cfg.yaml": hook(phase) });
    await fixture.until("web", (r) => r.status?.source?.revision.endsWith(`${2 + 2 * i}`) === true, phase);
    await fixture.untilApplied("web", "Applied", /^1 object of [^;]*$/);
    assert.deepEqual(managedEntries(await fixture.server.inventory("web")).map((m) => m.name), ["a"]);
    assert.equal(await uid(), before, phase);
    await fixture.push(files("a", "cfg"));
    await fixture.untilApplied("web", "Applied", /^2 objects of [^;]*$/);
  }
  await fixture.server.client.patch(RELEASES, { namespace: NS, name: "web" }, {
    type: "merge",
    body: {
      spec: {
        mutations: [{
          name: "hook",
          target: { group: "", kind: "ConfigMap", name: "cfg" },
          mergePatch: { metadata: { annotations: { "helm.sh/hook": "pre-upgrade" } } },
        }],
      },
    },
  });
  await fixture.untilApplied("web", "RenderFailed", /mutations\[name=hook\].*helm\.sh\/hook/);
  assert.equal(await uid(), before);
});

const NAMESPACES = targetResource("", "v1", "namespaces", "Namespace", false);
const inShop = (name: string, annotations = "") =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, namespace: shop, annotations: {${annotations}}}\n`;
const SHOP = "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}\n";
const KEEP = "convoy.kumodo.io/prune: Disabled";

for (const [when, between] of [["the same", false], ["a later", true]] as const) {
  Deno.test(`a protected object survives the removal of its Namespace in ${when} commit`, async () => {
    const shop = { "web/ns.yaml": SHOP, "web/old.yaml": inShop("old") };
    await using t = await start({}, { ...files("a"), ...shop, "web/keep.yaml": inShop("keep", KEEP) });
    if (between) {
      await t.fixture.push({ ...files("a"), ...shop });
      await t.fixture.untilApplied("web", "Applied", /^3 objects of [^;]*$/);
    }
    await t.fixture.push(files("a"));
    await t.fixture.untilApplied("web", "Applied", /^1 object of [^;]*$/);
    const { items } = await t.target.list<KubeObject>(CONFIG_MAPS, { namespace: "shop" });
    assert.deepEqual(items.map((o) => o.metadata.name).filter((n) => n !== "kube-root-ca.crt"), ["keep"]);
    const live = await t.target.get<KubeObject>(NAMESPACES, { name: "shop" });
    assert.equal(live.metadata.deletionTimestamp, undefined);
    assert.ok(
      t.fixture.events.some((e) => /KeptOnPrune Did not delete Namespace shop: ConfigMap shop\/keep, /.test(e)),
    );
  });
}

const CRDS = targetResource(
  "apiextensions.k8s.io",
  "v1",
  "customresourcedefinitions",
  "CustomResourceDefinition",
  false,
);
const ISSUERS = targetResource("demo.example", "v1", "issuers", "Issuer", false);
const crd = (scope: string) => ({
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "issuers.demo.example" },
  spec: {
    group: "demo.example",
    scope,
    names: { kind: "Issuer", plural: "issuers", singular: "issuer", listKind: "IssuerList" },
    versions: [{
      name: "v1",
      served: true,
      storage: true,
      schema: { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } },
    }],
  },
} as KubeObject);
const ISSUER = "apiVersion: demo.example/v1\nkind: Issuer\nmetadata: {name: main}\n";

Deno.test("an object whose CRD was recreated with another scope counts as deleted and does not block pruning", async () => {
  await using t = await start({}, {
    ...files("a", "old"),
    "web/crd.json": JSON.stringify(crd("Cluster")),
    "web/issuer.yaml": ISSUER,
  });
  await t.target.delete(CRDS, { name: "issuers.demo.example" });
  await t.target.create(CRDS, crd("Namespaced"));
  await t.fixture.push({ ...files("a"), "web/crd.json": JSON.stringify(crd("Namespaced")) });
  await t.fixture.untilApplied("web", "Applied", /^2 objects of [^;]*$/);
  assert.deepEqual(await listNames(t.target), ["a"]);
});

Deno.test("an object is pruned at the version that its CRD currently serves", async () => {
  const definition = crd("Cluster") as KubeObject & { spec: { versions: object[] } };
  await using t = await start({}, files("a"));
  t.kill();
  await t.target.create(CRDS, definition);
  await t.fixture.push({ ...files("a"), "web/issuer.yaml": ISSUER });
  t.fixture.run([releaseRole, healthRole]);
  await t.fixture.untilApplied("web", "Applied", /^2 objects/);
  const [v1] = definition.spec.versions;
  const versions = [{ ...v1, served: false, storage: false }, { ...v1, name: "v2" }];
  await t.target.patch(CRDS, { name: "issuers.demo.example" }, { type: "merge", body: { spec: { versions } } });
  await t.fixture.push(files("a"));
  await t.fixture.untilApplied("web", "Applied", /^1 object of [^;]*$/);
  const { items } = await t.target.list<KubeObject>({ ...ISSUERS, version: "v2" });
  assert.deepEqual(items.map((o) => o.metadata.name), []);
});

Deno.test("a CRD is not pruned while unmanaged objects of its kind exist", async () => {
  const text = JSON.stringify(crd("Cluster"));
  await using t = await start({}, { ...files("a"), "web/crd.json": text, "web/issuer.yaml": ISSUER });
  await t.fixture.untilApplied("web");
  await t.target.create(ISSUERS, { apiVersion: "demo.example/v1", kind: "Issuer", metadata: { name: "by-hand" } });
  await t.fixture.push(files("a"));
  await t.fixture.untilApplied("web", "Applied", /^1 object of [^;]*$/);
  const { items } = await t.target.list<KubeObject>(ISSUERS);
  assert.deepEqual(items.map((o) => o.metadata.name), ["by-hand"]);
});

Deno.test("an object keeps its UID when its manifest moves to another API group of the same kind", async () => {
  const events = targetResource("", "v1", "events", "Event");
  const about = "{apiVersion: v1, kind: Node, name: n1}";
  const meta = "kind: Event\nmetadata: {name: noted, namespace: default}\nreason: Noted\ntype: Normal\n";
  const old = `apiVersion: v1\n${meta}message: hello\ninvolvedObject: ${about}\n`;
  await using t = await start({}, { ...files("a"), "web/event.yaml": old });
  const { uid } = (await t.target.get<KubeObject>(events, { namespace: "default", name: "noted" })).metadata;
  await t.fixture.push({ ...files("a"), "web/event.yaml": `apiVersion: events.k8s.io/v1\n${meta}` });
  await t.fixture.untilApplied("web", "Applied", /^2 objects of main@sha1:0002 applied$/);
  const { metadata } = await t.target.get<KubeObject>(events, { namespace: "default", name: "noted" });
  assert.equal(metadata.uid, uid);
  assert.deepEqual(managedEntries(await t.fixture.server.inventory("web")).map((m) => m.group).sort(), [
    "",
    "events.k8s.io",
  ]);
});

Deno.test("a newer commit supersedes a large rollout before all objects are applied", async () => {
  await using t = await start({}, files("first"));
  const { fixture, target } = t;
  const sim = fixture.sim();
  const handle = sim.handle.bind(sim);
  await fixture.server.client.patch(CLUSTERS, { namespace: NS, name: "c1" }, {
    type: "merge",
    body: { spec: { qps: 10_000, burst: 10_000 } },
  });
  let newer: Promise<string> | undefined;
  let sent = 0;
  sim.handle = async (request) => {
    if (request.method === "PATCH" && /\/configmaps\/c\d/.test(request.path)) {
      sent++;
      await (newer ??= fixture.push(files("last")));
    }
    return await handle(request);
  };
  await fixture.push(files(...generateNames(800)));
  await fixture.until(
    "web",
    (r) => newer !== undefined && /^1 object/.test(condition(r, "Applied")?.message ?? ""),
    "newer",
  );
  assert.ok(sent < 600, `${sent} of 800 were sent`);
  await eventually(async () => (await listNames(target)).join() === "last", {
    on: "the other objects to be deleted",
    timeout: 15_000,
  });
});

/** `spec.hub.maxDelete` judges what a commit would do to the resulting Releases, whichever field causes it. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  NAMESPACES,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

type Files = Record<string, string | null>;

const manifest = (kind: string, name: string, spec: object, metadata: object = {}): string =>
  JSON.stringify({ apiVersion: API_VERSION, kind, metadata: { name, ...metadata }, spec });
const source = (path: string, repository = "apps") => ({ source: { git: { repository, path } } });
const child = (name: string, spec: object = {}): Files => ({
  [`hub/${name}.yaml`]: manifest("Release", name, { cluster: { name: "c1" }, ...source(name), ...spec }),
});
const set = (spec: object): Files => ({ "hub/set.yaml": manifest("ReleaseSet", "set", spec) });
const app = (name: string): Files => ({ [`${name}/config.yaml`]: configMap(name, { a: "1" }, "default") });
const hubMap = (name: string, data: Record<string, string>): Files => ({
  [`hub/${name}.yaml`]: configMap(name, data, NS),
});
const cluster = (labels: object): Files => ({
  "hub/cluster.yaml": manifest("Cluster", "edge", { kubeconfigSecretRef: { name: "c1-kubeconfig" } }, { labels }),
});

/** A root Release that has applied `files`. Each of `apps` is a ConfigMap on the target cluster. */
class Fleet {
  private constructor(readonly system: System, readonly files: Files, readonly apps: string[]) {}

  static async start(files: (system: System) => Files, apps: string[]): Promise<Fleet> {
    const system = await startVirtualSystem();
    const fleet = new Fleet(system, files(system), apps);
    await system.repository.commit(fleet.files);
    await system.addRepository();
    await fleet.convoy("bootstrap", "--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS);
    await eventually(async () => (await fleet.listInstalled()).length === apps.length, { timeout: 60_000 });
    return fleet;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.system[Symbol.asyncDispose]();
  }

  async convoy(...args: string[]): Promise<void> {
    const { code, err } = await runConvoy(this.system.ready.kubeconfig!, ...args);
    assert.equal(code, 0, err);
  }

  async listInstalled(): Promise<string[]> {
    const target = await this.system.cluster().client();
    const read = (name: string) => ignoreNotFound(target.get(CONFIG_MAPS, { namespace: "default", name }));
    const found = await Promise.all(this.apps.map(read));
    return this.apps.filter((_, i) => found[i]);
  }

  /** Commits the initial files with `edit`, and returns the root's `Applied` condition for that commit. */
  async commit(edit: Files): Promise<string> {
    const head = await this.system.repository.commit({ ...this.files, ...edit });
    const root = await this.system.until("fleet", (release) => {
      const { attemptedRevision, source } = release.status!;
      return hasCondition(release, "Applied", "True")
        ? source!.revision.endsWith(head)
        : attemptedRevision!.endsWith(head) && condition(release, "Applied")!.message.includes(`${head} would`);
    }, "a result for the commit");
    const { reason, message } = condition(root, "Applied")!;
    return `${reason}: ${message}`;
  }

  async assertHeld(edit: Files, cause: RegExp): Promise<void> {
    const result = await this.commit(edit);
    assert.match(result, /^PruneBlocked/, JSON.stringify(edit));
    assert.match(result, cause);
    assert.deepEqual(await this.listInstalled(), this.apps);
  }

  async assertApplied(edit: Files): Promise<void> {
    assert.match(await this.commit(edit), /^Applied/);
  }
}

Deno.test("an override that would uninstall the Releases of a set is held until it is confirmed", async () => {
  const base = { clusters: { names: ["c1"] }, template: { spec: source("web") } };
  const overrides = [{ configMap: { name: "overrides", optional: true } }];
  const files = { ...app("web"), ...set({ ...base, overrides }), ...hubMap("overrides", {}) };
  await using fleet = await Fleet.start(() => files, ["web"]);
  const spec = { allowEmpty: true, source: { git: { path: "typo" } } };
  await fleet.assertHeld(set({ ...base, overrides: [{ spec }] }), /default\/set-c1 \(gets allowEmpty\)/);
  await fleet.assertHeld(hubMap("overrides", { c1: JSON.stringify(spec) }), /set-c1 \(gets allowEmpty\)/);
  // This override selects no existing Release.
  await fleet.assertApplied(set({ ...base, overrides: [{ clusters: { names: ["other"] }, spec }] }));
  await fleet.assertHeld(set({ ...base, overrides: [{ spec }] }), /set-c1/);
  await fleet.convoy("sync", "fleet", "--confirm-prune");
  await eventually(async () => (await fleet.listInstalled()).length === 0, { timeout: 60_000, on: "the uninstall" });
});

Deno.test("a commit that deselects or empties the Releases of a set is held", async () => {
  const base = {
    clusters: { selector: { matchLabels: { env: "prod" } } },
    items: { list: [{ name: "a", path: "a" }, { name: "b", path: "b" }] },
    template: { spec: { ...source("${{ cluster.labels.root }}/${{ item.path }}"), allowEmpty: true } },
    onUnmatch: "Delete",
    maxDelete: "100%",
  };
  const labels = { env: "prod", root: "v1" };
  const apps = Object.fromEntries(["a", "b"].map((name) => [`v1/${name}/a.yaml`, configMap(name, {}, "default")]));
  await using fleet = await Fleet.start(() => ({ ...apps, ...cluster(labels), ...set(base) }), ["a", "b"]);
  const unselected = /set-b-edge \(is no longer selected/;
  const [a, b] = base.items.list;
  await fleet.assertHeld(set({ ...base, items: { list: [a] } }), unselected);
  await fleet.assertHeld(set({ ...base, where: "${{ item.name == 'a' }}" }), unselected);
  await fleet.assertHeld(set({ ...base, clusters: { selector: { matchLabels: { env: "typo" } } } }), /2 objects/);
  await fleet.assertHeld(cluster({ ...labels, env: "test" }), unselected);
  await fleet.assertHeld(cluster({ ...labels, root: "typo" }), /its source changes/);
  await fleet.assertHeld(set({ ...base, items: { list: [a, { ...b, path: "typo" }] } }), /1 object.*set-b-edge/);
  const git = { repository: "missing", directories: ["*"] };
  await fleet.assertHeld(set({ ...base, items: { git } }), /items are not known yet/);
  await fleet.assertApplied({
    ...cluster({ ...labels, region: "eu" }),
    ...set({ ...base, items: { list: [a, { ...b, note: "x" }] }, overrides: [{ spec: { interval: "1h" } }] }),
  });

  // The limit counts Releases, not sets.
  const body = { spec: { hub: { maxDelete: 1 } } };
  await fleet.system.client.patch(RELEASES, { namespace: NS, name: "fleet" }, { type: "merge", body });
  await fleet.assertHeld(cluster({ ...labels, env: "test" }), /2 objects/);
  await fleet.assertApplied(set({ ...base, items: { list: [a] } }));
});

Deno.test("with allowEmpty, changed inputs are held, and other edits only if they empty the render", async () => {
  const repository = (url: string, spec: object = {}): Files => ({
    "hub/charts.yaml": manifest("GitRepository", "charts", { url, ref: { branch: "main" }, interval: "1s", ...spec }),
  });
  const valuesFrom = [{ kind: "ConfigMap", name: "values" }];
  const web = (values: object, spec: object = {}): Files =>
    child("web", { ...source("web", "charts"), allowEmpty: true, render: { helm: { values, valuesFrom } }, ...spec });
  await using fleet = await Fleet.start(({ repository: { url } }) => ({
    "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0\n",
    "web/templates/a.yaml": `{{ if ne .Values.mode "off" }}\n${configMap("web", {}, "default")}{{ end }}`,
    ...app("plain"),
    ...repository(url),
    ...hubMap("values", { "values.yaml": "other: 1" }),
    ...web({ mode: "on" }),
    ...child("plain", { allowEmpty: true }),
    ...child("empty", { allowEmpty: true }),
  }), ["web", "plain"]);
  const { url } = fleet.system.repository;
  for (const spec of [{ ref: { branch: "other" } }, { url: `${url}-other` }, { exclude: ["web/**"] }]) {
    await fleet.assertHeld(repository(url, spec), /default\/web \(has allowEmpty, and GitRepository charts changes/);
  }
  await fleet.assertHeld(hubMap("values", { "values.yaml": "mode: 'off'" }), /ConfigMap values changes/);
  await fleet.assertHeld(web({ mode: "off" }), /default\/web \(would render no objects/);
  await fleet.assertHeld(child("plain", { allowEmpty: true, render: { exclude: ["*.yaml"] } }), /no objects/);
  const images = [{ name: "web", newTag: "2" }];
  await fleet.assertApplied({
    ...repository(url, { interval: "2s" }),
    ...child("empty", { allowEmpty: true, ...source("planned") }),
    ...web({ mode: "fast", tag: "2" }, { interval: "1h" }),
    ...child("plain", { allowEmpty: true, render: { kustomize: { images } } }),
  });
});

Deno.test("a nested parent counts a field that a user set on the live Release", async () => {
  const team = child("team", { cluster: { name: "convoy-hub" }, hub: { scope: "Fleet" } });
  const web = (path: string): Files => ({ "team/web.yaml": child("web", source(path))["hub/web.yaml"]! });
  await using system = await startVirtualSystem();
  await system.repository.commit({ ...app("web"), ...team, ...web("web") });
  await system.addRepository();
  const bootstrap = ["bootstrap", "--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS];
  assert.equal((await runConvoy(system.ready.kubeconfig!, ...bootstrap, "--all-namespaces")).code, 0);
  const key = { namespace: NS, name: "web" };
  await system.client.patch(RELEASES, key, { type: "merge", body: { spec: { allowEmpty: true } } });
  await system.repository.commit(web("typo"));
  await system.until("team", (release) => hasCondition(release, "Applied", "False", "PruneBlocked"), "held");
  assert.equal((await system.client.get<Release>(RELEASES, key)).spec.source.git!.path, "web");
  assert.ok(await (await system.cluster().client()).get(CONFIG_MAPS, { namespace: "default", name: "web" }));
});

Deno.test("a commit does not retire again, unconfirmed, a Release that a user has resumed", async () => {
  await using fleet = await Fleet.start(() => ({ ...app("web"), ...child("web") }), ["web"]);
  const retired = child("web", { desiredState: "Retired" });
  await fleet.assertHeld(retired, /default\/web \(is retired\)/);
  await fleet.convoy("sync", "fleet", "--confirm-prune");
  await eventually(async () => (await fleet.listInstalled()).length === 0, { timeout: 60_000, on: "the retirement" });
  await fleet.convoy("resume", "web", "--wait");
  await fleet.assertHeld({ ...retired, ...hubMap("other", {}) }, /is retired/);
});

Deno.test("a Grant that would deselect the Releases of a set outside the directory is held", async () => {
  const grant = (names: string[]): Files => ({
    "hub/grant.yaml": manifest("Grant", "team", {
      namespaces: ["team"],
      clusters: { names },
      sources: [{ kind: "GitRepository", name: "apps" }],
      serviceAccounts: [{ namespace: "default", name: "team" }],
      targetNamespaces: ["default"],
    }),
  });
  await using fleet = await Fleet.start(() => ({ ...app("web"), ...grant(["c1"]), ...hubMap("other", {}) }), []);
  const { client } = fleet.system;
  await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  const template = {
    spec: {
      source: { namespace: NS, git: { repository: "apps", path: "web" } },
      render: { targetNamespace: "default" },
      serviceAccountName: "team",
    },
  };
  const spec = { clusters: { namespace: NS, selector: {} }, onUnmatch: "Delete", template };
  await fleet.system.apply(RELEASE_SETS, JSON.parse(manifest("ReleaseSet", "web", spec, { namespace: "team" })));
  await eventually(() => ignoreNotFound(client.get(RELEASES, { namespace: "team", name: "web-c1" })), {
    timeout: 60_000,
  });
  await fleet.assertHeld(grant(["c2"]), /team\/web-c1 \(is no longer selected/);
  await fleet.assertHeld({ "hub/grant.yaml": null }, /team\/web-c1 \(is no longer selected/);
  await fleet.assertApplied(grant(["c1", "c2"]));
});

Deno.test("a commit that loosens a deletion guard of a child or of a set's Releases is held", async () => {
  const guards = { maxPrune: 1, deletionPolicy: "Orphan" };
  const guardedSet = (spec: object, rest: object = {}): Files =>
    set({ clusters: { names: ["c1"] }, template: { spec: { ...source("member"), ...spec } }, ...rest });
  const annotated = (annotations: object): Files => ({
    "hub/kept.yaml": manifest("Release", "kept", { cluster: { name: "c1" }, ...source("kept"), prune: false }, {
      annotations,
    }),
  });
  await using fleet = await Fleet.start(() => ({
    ...app("web"),
    ...app("kept"),
    ...app("member"),
    ...child("web", guards),
    ...annotated({ "convoy.kumodo.io/deletion-policy": "Orphan" }),
    ...guardedSet({ maxPrune: 0 }),
  }), ["web", "kept", "member"]);
  const raised = /default\/web \(may prune more/;
  await fleet.assertHeld(child("web", { ...guards, maxPrune: 2 }), raised);
  await fleet.assertHeld(child("web", { ...guards, maxPrune: "1%" }), raised);
  await fleet.assertHeld(child("web", { deletionPolicy: "Orphan" }), raised);
  await fleet.assertHeld(child("web", { maxPrune: 1 }), /web \(loses deletionPolicy: Orphan/);
  await fleet.assertHeld(child("web", { ...guards, pruneHandover: "None" }), /web \(gets pruneHandover: None/);
  const disposable = { render: { targetNamespace: "web" }, createNamespace: { deletionPolicy: "Delete" } };
  await fleet.assertHeld(child("web", { ...guards, ...disposable }), /web \(gets createNamespace.deletionPolicy/);
  await fleet.assertHeld(child("kept"), /kept \(may prune more/);
  await fleet.assertHeld(annotated({}), /kept \(loses deletionPolicy: Orphan/);
  const member = /set-c1 \(may prune more/;
  await fleet.assertHeld(guardedSet({ maxPrune: 0 }, { overrides: [{ spec: { maxPrune: 5 } }] }), member);
  const items = { git: { repository: "missing", directories: ["*"] } };
  await fleet.assertHeld(guardedSet({}, { items }), member);
  const replaced = { "member/config.yaml": configMap("other", {}, "default") };
  await fleet.assertHeld({ ...guardedSet({}), ...replaced }, member);
  await fleet.convoy("sync", "fleet", "--confirm-prune");
  await eventually(async () => !(await fleet.listInstalled()).includes("member"), { timeout: 60_000, on: "the prune" });
  await fleet.assertApplied({ ...child("web", { ...guards, maxPrune: "0%" }), ...guardedSet({ maxPrune: 3 }) });
});

Deno.test("a commit that loosens a set's own deletion guards is held", async () => {
  const base = { clusters: { names: ["c1"] }, template: { spec: source("web") }, onUnmatch: "Delete", maxDelete: 2 };
  await using fleet = await Fleet.start(() => ({ ...app("web"), ...set(base) }), ["web"]);
  await fleet.assertHeld(set({ ...base, deletionDelay: "1s" }), /set \(may delete/);
  await fleet.assertHeld(set({ ...base, maxDelete: 3 }), /set \(may delete/);
  await fleet.assertApplied(set({ ...base, maxDelete: 1, deletionDelay: "1h" }));
});

Deno.test("removing an item directory of a child set needs an approval beyond the parent's limit", async () => {
  const items = Object.fromEntries(
    ["a", "b", "c"].map((name) => [`items/${name}/a.yaml`, configMap(name, {}, "default")]),
  );
  const spec = {
    clusters: { names: ["c1"] },
    items: { git: { repository: "apps", directories: ["items/*"] } },
    template: { spec: source("${{ item.path }}") },
    onUnmatch: "Delete",
    maxDelete: "100%",
    deletionDelay: "1s",
  };
  await using fleet = await Fleet.start(() => ({ ...items, ...set(spec) }), ["a", "b", "c"]);
  const { client, repository } = fleet.system;
  await repository.commit({ "items/b/a.yaml": null, "items/c/a.yaml": null });
  const result = await eventually(async () => {
    const { status } = await client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "set" });
    const blocked = status?.conditions?.find(({ type, status }) => type === "DeletionBlocked" && status === "True");
    return blocked?.message ?? ((await fleet.listInstalled()).length < 3 && "uninstalled");
  }, { timeout: 60_000 });
  assert.match(String(result), /2 Releases would be deleted.*spec.hub.maxDelete of Release default\/fleet allows 0/);
  assert.deepEqual(await fleet.listInstalled(), fleet.apps);
  await fleet.convoy("approve", "set", "--deletion");
  await eventually(async () => (await fleet.listInstalled()).length === 1, { timeout: 60_000, on: "the uninstall" });
});

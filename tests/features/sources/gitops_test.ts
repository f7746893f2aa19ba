/** Convoy's own objects in Git: `spec.hub` and `convoy bootstrap`. */
import assert from "node:assert/strict";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  GIT_REPOSITORIES,
  NAMESPACES,
  PRUNE_CONFIRMED,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { runCommandLine } from "../../../cli/program.ts";
import { OWNER_ANNOTATION } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { managedEntries } from "../../../shared/status/inventory/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap, namespace } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const manifest = (kind: string, name: string, spec: object, metadata: object = {}): string =>
  JSON.stringify({ apiVersion: API_VERSION, kind, metadata: { name, ...metadata }, spec });
const child = (name: string, spec: object = {}, metadata: object = {}): string =>
  manifest("Release", name, {
    cluster: { name: "c1" },
    source: { git: { repository: "apps", path: name } },
    ...spec,
  }, metadata);
const app = (name: string) => ({ [`${name}/config.yaml`]: configMap(name, { a: "1" }, "default") });

async function convoy(system: System, ...args: string[]): Promise<string> {
  const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...args);
  assert.equal(code, 0, err);
  return out;
}

const bootstrapArgs = (
  { repository }: System,
  ...args: string[]
): string[] => ["bootstrap", "--git", repository.url, "--branch", "main", "--path", "hub", "-n", NS, ...args];

/** Starts a fleet with the Releases `a` and `b`. */
async function startFleet(...args: string[]): Promise<System> {
  const system = await startVirtualSystem();
  await system.repository.commit({ ...app("a"), ...app("b"), "hub/a.yaml": child("a"), "hub/b.yaml": child("b") });
  // The command reuses this source, which polls every second.
  await system.addRepository();
  await convoy(system, ...bootstrapArgs(system, ...args));
  return system;
}

/** Commits, and waits until `Applied` of the Release reports the expected result for that commit. */
async function commit(
  system: System,
  files: Record<string, string | null>,
  reason = "Applied",
  message = /^/,
  name = "fleet",
): Promise<void> {
  const head = await system.repository.commit(files);
  await system.until(
    name,
    (release) =>
      release.status?.attemptedRevision?.endsWith(head) === true && condition(release, "Applied")?.reason === reason &&
      message.test(condition(release, "Applied")!.message),
    `${reason} ${message}`,
  );
}

async function listReleases({ client }: System): Promise<string[]> {
  const { items } = await client.list<Release>(RELEASES);
  return items.filter(({ metadata }) => !metadata.deletionTimestamp).map(({ metadata }) => metadata.name);
}

const readApp = async (system: System, name: string) =>
  ignoreNotFound((await system.cluster().client()).get(CONFIG_MAPS, { namespace: "default", name }));

Deno.test("convoy bootstrap applies a directory that contains its own export, and can be run again", async () => {
  await using system = await startVirtualSystem();
  const exported = await convoy(system, ...bootstrapArgs(system, "--export"));
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "values" }, stringData: { A: "1" } };
  await system.repository.commit({
    ...app("a"),
    "hub/root.yaml": exported,
    "hub/apps.yaml": manifest("GitRepository", "apps", { url: system.repository.url, interval: "1s" }),
    "hub/secret.yaml": JSON.stringify(secret),
    "hub/a.yaml": child("a", { render: { substitute: { variablesFrom: [{ kind: "Secret", name: "values" }] } } }),
  });
  const out = await convoy(system, ...bootstrapArgs(system));
  assert.match(
    out,
    /rolebinding "convoy-gitops" created\n.*created\nrelease "fleet" created\nrelease "fleet" rolled out/,
  );
  assert.match(out, /objects: GitRepository: 2, Release: 2, Secret: 1/);
  assert(await readApp(system, "a"));
  await system.untilRolledOut("fleet");
  assert.doesNotMatch(await convoy(system, ...bootstrapArgs(system)), /created/);
  await convoy(system, "diff", "fleet");
  const other = await runConvoy(system.ready.kubeconfig!, ...bootstrapArgs(system, "--path", "other"));
  assert.match(other.err, /already exists with a different spec.source.git.path/);

  // Removing the root from its own directory deletes neither it nor its source.
  await system.repository.commit({ "hub/root.yaml": null });
  await convoy(system, "sync", "fleet", "--wait");
  assert.equal(managedEntries(await system.inventory("fleet")).length, 3);
  assert.deepEqual(await listReleases(system), ["a", "fleet"]);
  assert.equal((await system.client.list(GIT_REPOSITORIES)).items.length, 2);
});

for (const flags of [[], ["--observe"]]) {
  Deno.test(`convoy bootstrap applies the output of convoy import ${flags}`, async () => {
    await using system = await startVirtualSystem();
    const application = (name: string, syncPolicy: object) =>
      JSON.stringify({
        apiVersion: "argoproj.io/v1alpha1",
        kind: "Application",
        metadata: { name, namespace: "argocd" },
        spec: {
          project: "default",
          source: { repoURL: system.repository.url, targetRevision: "main", path: name },
          destination: { server: "https://kubernetes.default.svc", namespace: "default" },
          syncPolicy,
        },
      });
    await system.repository.commit({
      ...app("a"),
      ...app("b"),
      "argocd/automatic.yaml": application("a", { automated: {} }),
      "argocd/manual.yaml": application("b", {}),
    });
    const target = await system.cluster().client();
    for (const name of ["a", "b"]) {
      const object = {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name, namespace: "default" },
        data: { a: "1" },
      };
      await target.create(CONFIG_MAPS, object);
    }
    const printed: string[] = [];
    const report: string[] = [];
    const code = await runCommandLine(
      ["import", "argocd", "-f", `${system.repository.folder}/argocd`, "--cluster", "c1", ...flags],
      {
        version: { convoy: "0", deno: "0", platform: "p" },
        print: (text) => void printed.push(text),
        printError: (text) => void report.push(text),
      },
    );
    assert.equal(code, 0, report.join("\n"));
    await system.repository.commit({ "hub/imported.yaml": printed.join("\n") });
    assert.match(await convoy(system, ...bootstrapArgs(system, "--timeout", "60")), /GitRepository: 1, Release: 2/);
  });
}

Deno.test("a directory with workloads and Releases is split, and reports the health of both", async () => {
  await using system = await startFleet("--cluster", "c1");
  await commit(system, { "hub/ns.yaml": namespace(), "hub/config.yaml": configMap("shared", { a: "1" }) });
  await system.untilRolledOut("fleet");
  const key = { namespace: "apps", name: "shared" };
  assert(await (await system.cluster().client()).get(CONFIG_MAPS, key));
  await assert.rejects(system.client.get(CONFIG_MAPS, key), { code: 404 });
  await convoy(system, "diff", "fleet");

  await commit(system, { "hub/a.yaml": child("a", { interval: "1h" }) });
  await system.untilRolledOut("fleet");
  const body = { spec: { interval: "2h" } };
  await system.client.patch(RELEASES, { namespace: NS, name: "a" }, { type: "merge", body });
  await system.until("fleet", (release) => hasCondition(release, "InSync", "False"), "drift of a child");

  await (await system.cluster().client()).delete(CONFIG_MAPS, { namespace: "default", name: "b" });
  const root = await system.until("fleet", (release) => hasCondition(release, "Healthy", "False"), "a degraded child");
  assert.match(condition(root, "Healthy")!.message, /Release default\/b/);
});

Deno.test("a child whose health is unknown is not reported as healthy", async () => {
  await using system = await startFleet();
  await system.untilRolledOut("fleet");
  await system.client.patch(CLUSTERS, { namespace: NS, name: "c1" }, {
    type: "merge",
    body: { spec: { suspend: true } },
  });
  await system.until("fleet", (release) => !hasCondition(release, "Healthy", "True"), "not healthy");
});

Deno.test("pins, mutations and pauses of a child survive the next apply", async () => {
  await using system = await startFleet();
  const { status } = await system.untilRolledOut("a");
  await convoy(system, "pin", "a", "--revision", status!.source!.revision);
  const path = `/apis/${API_VERSION}/namespaces/${NS}/releases/a/mutations`;
  const mutation = { name: "m", target: { kind: "ConfigMap" }, mergePatch: { data: { a: "2" } } };
  await system.client.raw({ method: "PUT", path, body: { mutations: [mutation] } });
  await convoy(system, "pause", "a");
  await convoy(system, "suspend", "b");
  const spec = { interval: "1h", suspend: false, desiredState: "Running" };
  await commit(system, { "hub/a.yaml": child("a", spec), "hub/b.yaml": child("b", spec) });
  await system.untilRolledOut("fleet");
  const a = (await system.release("a")).spec;
  assert.deepEqual([a.interval, a.suspend, a.pin?.revision, a.mutations?.length], [
    "1h",
    true,
    status!.source!.revision,
    1,
  ]);
  assert.equal((await system.release("b")).spec.desiredState, "Suspended");
});

Deno.test("no commit deletes or retires a Release without confirmation", async () => {
  await using system = await startFleet();
  const restore = { "hub/a.yaml": child("a"), "hub/b.yaml": child("b") };
  const edit = (spec: object, metadata: object = {}) => ({
    "hub/a.yaml": child("a", spec, metadata),
    "hub/b.yaml": child("b", spec, metadata),
  });
  await commit(system, { "hub": null, "moved/a.yaml": child("a") }, "SourceFailed");
  await commit(system, { "hub/empty.yaml": "# nothing\n" }, "EmptyRender");
  await commit(system, { "hub/a.yaml": child("a") }, "PruneBlocked", /would delete 1 object in the hub.*default\/b/);
  await commit(system, edit({ desiredState: "Retired" }), "PruneBlocked", /would retire .* 2 objects/);
  await commit(system, edit({ allowEmpty: true }), "PruneBlocked", /would retire .* 2 objects/);
  const recreate = { annotations: { "convoy.kumodo.io/recreate": "Enabled" } };
  await commit(system, edit({ cluster: { name: "c2" } }, recreate), "ApplyFailed");
  const hook = child("b", {}, { annotations: { "helm.sh/hook": "pre-upgrade" } });
  await commit(system, { ...restore, "hub/b.yaml": hook }, "NotGranted", /cannot be a hook/);
  const owner = { apiVersion: "v1", kind: "ConfigMap", name: "missing", uid: crypto.randomUUID() };
  await commit(system, edit({}, { ownerReferences: [owner], annotations: { [PRUNE_CONFIRMED]: "x" } }));
  const { metadata } = await system.release("a");
  assert.deepEqual([metadata.ownerReferences, metadata.annotations?.[PRUNE_CONFIRMED]], [undefined, undefined]);
  await commit(system, restore);
  assert.deepEqual(await listReleases(system), ["a", "b", "fleet"]);
  assert(await readApp(system, "a") && await readApp(system, "b"));

  const retired = { "hub/a.yaml": child("a", { desiredState: "Retired" }) };
  await commit(
    system,
    { ...retired, "hub/b.yaml": null },
    "PruneBlocked",
    /also prunes 1 object: Release.* default\/b/,
  );
  await commit(system, { "hub/b.yaml": child("b") }, "PruneBlocked");
  await convoy(system, "sync", "fleet", "--confirm-prune");
  await eventually(async () => !await readApp(system, "a"), { timeout: 60_000, on: "the retirement" });
  await commit(system, { "hub/b.yaml": null }, "PruneBlocked");
  await convoy(system, "sync", "fleet", "--confirm-prune");
  await eventually(async () => !await readApp(system, "b"), { timeout: 60_000, on: "the uninstall" });
});

Deno.test("spec.hub.maxDelete allows small deletions; a ReleaseSet is guarded and keeps its approvals", async () => {
  await using system = await startFleet();
  const set = (spec: object) =>
    manifest("ReleaseSet", "set", {
      clusters: { names: ["c1"] },
      template: { spec: { source: { git: { repository: "apps", path: "s" } } } },
      ...spec,
    });
  await commit(system, { ...app("s"), "hub/set.yaml": set({}) });
  await system.untilRolledOut("fleet");
  const key = { namespace: NS, name: "set" };
  const approvals = { deletion: { id: "d" } };
  await system.client.patch(RELEASE_SETS, key, { type: "merge", body: { spec: { approvals } } });
  await commit(system, { "hub/set.yaml": set({ onUnmatch: "Delete", maxDelete: "100%" }) }, "PruneBlocked");
  await commit(system, { "hub/set.yaml": set({ deletionDelay: "1m" }) });
  assert.equal((await system.client.get<ReleaseSet>(RELEASE_SETS, key)).spec.approvals?.deletion?.id, "d");
  const body = { spec: { hub: { maxDelete: 1 } } };
  await system.client.patch(RELEASES, { namespace: NS, name: "fleet" }, { type: "merge", body });
  await commit(system, { "hub/set.yaml": null, "hub/b.yaml": null }, "PruneBlocked", /would delete 2 objects/);
  await commit(system, { "hub/set.yaml": set({}) });
  await eventually(async () => !await readApp(system, "b"), { timeout: 60_000, on: "the uninstall" });
  assert.equal((await system.client.list(RELEASE_SETS)).items.length, 1);
});

Deno.test("deleting the parent deletes only its workloads, and a new parent of that name continues", async () => {
  await using system = await startFleet("--cluster", "c1");
  await commit(system, { "hub/config.yaml": configMap("shared", { a: "1" }, "default") });
  await system.client.delete(RELEASES, { namespace: NS, name: "fleet" });
  await eventually(async () => !await ignoreNotFound(system.release("fleet")), { timeout: 60_000, on: "the deletion" });
  assert.deepEqual(await listReleases(system), ["a", "b"]);
  assert.equal(await readApp(system, "shared"), undefined);
  await convoy(system, ...bootstrapArgs(system, "--cluster", "c1"));
});

Deno.test("a commit cannot take over an object, or exceed the hub ServiceAccount", async () => {
  await using system = await startFleet();
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "c1-kubeconfig" }, stringData: { x: "1" } };
  const cases: [string, RegExp][] = [
    [JSON.stringify(secret), /did not create it.*kubectl annotate --overwrite -n \S+ -R -f DIRECTORY \S+=\S+\/fleet/],
    [manifest("Cluster", "c1", { kubeconfigSecretRef: { name: "x" } }), /did not create it/],
    [manifest("Cluster", "local", { inCluster: true }), /clusters\/in-cluster/],
    [child("x", {}, { namespace: "convoy-system" }), /convoy-gitops" cannot/],
    [child("x", { pin: { revision: "v1" } }), /releases\/pin/],
    [child("x", { hub: { serviceAccountName: "other" } }), /cannot impersonate/],
  ];
  for (const [text, message] of cases) await commit(system, { "hub/x.yaml": text }, "ApplyFailed", message);
  await commit(system, { "hub/x.yaml": child("x", { hub: { maxDelete: "100%" } }) }, "NotGranted", /maxDelete/);
  await commit(system, { "hub/x.yaml": null });
  await system.untilRolledOut("fleet");
  await eventually(async () => managedEntries(await system.inventory("fleet")).length === 2, { timeout: 60_000 });
  assert(await system.client.get(SECRETS, { namespace: NS, name: "c1-kubeconfig" }));
  assert(await system.client.get(CLUSTERS, { namespace: NS, name: "c1" }));
});

Deno.test("with the default scope, a child has no more permissions than its parent", async () => {
  await using system = await startFleet();
  const own = { serviceAccountName: "deployer", render: { targetNamespace: "default" } };
  await system.repository.commit({ ...app("x"), "team/x.yaml": child("x", own) });
  await system.addRelease("team", { spec: { ...own, hub: {} } });
  await system.until("team", (release) => hasCondition(release, "Applied", "True"), "applied");
  const cases: [string, RegExp][] = [
    [child("x", { render: own.render }), /another spec.serviceAccountName, or none/],
    [child("x", { ...own, render: { targetNamespace: "kube-system" } }), /another spec.render.targetNamespace/],
    [child("y", { ...own, cluster: { name: "c2" } }), /another spec.cluster/],
    [child("y", own, { namespace: "other" }), /another namespace/],
    [child("y", { ...own, hub: { scope: "Fleet" } }), /a wider spec.hub.scope/],
    [child("y", { cluster: { name: "convoy-hub" }, hub: {}, createNamespace: {} }), /spec.createNamespace/],
    [manifest("ReleaseSet", "y", {}), /the kind ReleaseSet/],
    [manifest("Grant", "y", {}), /the kind Grant/],
  ];
  for (const [text, message] of cases) await commit(system, { "team/x.yaml": text }, "NotGranted", message, "team");

  // A grandchild in the hub delivers Secrets, but cannot regain a cluster.
  const secret = JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name: "token" } });
  const inHub = child("secrets", { cluster: { name: "convoy-hub" }, hub: {} });
  await system.repository.commit({ "team/x.yaml": child("x", own), "team/s.yaml": inHub, "secrets/s.yaml": secret });
  await eventually(() => ignoreNotFound(system.release("secrets")), { timeout: 60_000, on: "the grandchild" });
  await system.untilRolledOut("secrets");
  assert(await system.client.get(SECRETS, { namespace: NS, name: "token" }));
  await commit(system, { "secrets/y.yaml": child("y") }, "NotGranted", /another spec.cluster/, "secrets");
});

Deno.test("a variable cannot move the path of a ReleaseSet with allowEmpty without confirmation", async () => {
  await using system = await startFleet();
  const source = { git: { repository: "apps", path: "${{ vars.path }}" } };
  const set = (path: string) =>
    manifest("ReleaseSet", "set", {
      clusters: { names: ["c1"] },
      variables: { path },
      template: { spec: { source, allowEmpty: true } },
    });
  await commit(system, { ...app("s"), "hub/set.yaml": set("s") });
  await system.untilRolledOut("fleet");
  await commit(system, { "hub/set.yaml": set("typo") }, "PruneBlocked");
});

Deno.test("waiting for a parent covers its children of the same source, unless they are held", async () => {
  await using system = await startFleet();
  const head = await system.repository.commit({ "b/config.yaml": "kind: [" });
  for (const args of [["sync", "fleet", "--wait"], ["wait", "fleet", "--revision", head]]) {
    const { code, err } = await runConvoy(system.ready.kubeconfig!, ...args);
    assert.equal(code, 1);
    assert.match(err, /Release "b" was not applied: RenderFailed/);
  }
  await convoy(system, "pause", "b");
  await system.repository.commit({ "a/config.yaml": configMap("a", { a: "2" }, "default") });
  await convoy(system, "sync", "fleet", "--wait");
  assert.deepEqual((await readApp(system, "a") as { data?: object }).data, { a: "2" });
});

Deno.test("hub objects of built-in kinds default to the Release's namespace, and are not recreated", async () => {
  await using system = await startVirtualSystem();
  await system.client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "values" }, stringData: { A: "1" } };
  await system.repository.commit({ "hub/secret.yaml": JSON.stringify(secret) });
  await convoy(system, ...bootstrapArgs(system, "-n", "team"));
  const { items } = await system.client.list(SECRETS, { fieldSelector: "metadata.name=values" });
  assert.deepEqual(items.map(({ metadata }) => metadata.namespace), ["team"]);

  await system.repository.commit({ "hub/secret.yaml": JSON.stringify({ ...secret, type: "example.com/other" }) });
  const { err } = await runConvoy(system.ready.kubeconfig!, "sync", "fleet", "-n", "team", "--wait");
  assert.match(err, /cannot be updated in place: objects in the hub are never recreated/);
});

Deno.test("a Cluster from Git keeps the rate limit that version 0.1.0 stored", async () => {
  await using system = await startFleet();
  const key = { namespace: NS, name: "old" };
  const spec = { kubeconfigSecretRef: { name: "c1-kubeconfig" }, suspend: true };
  const metadata = { ...key, annotations: { [OWNER_ANNOTATION]: `${NS}/fleet` } };
  const stored = { apiVersion: API_VERSION, kind: "Cluster", metadata, spec: { ...spec, qps: 50, burst: 100 } };
  await system.client.create(CLUSTERS, stored, { fieldManager: "kubectl-create" });
  for (const env of ["test", "prod"]) {
    await commit(system, { "hub/old.yaml": manifest("Cluster", "old", spec, { labels: { env } }) });
    const cluster = await system.client.get<Cluster>(CLUSTERS, key);
    assert.deepEqual([cluster.metadata.labels?.env, cluster.spec.qps, cluster.spec.burst], [env, 50, 100]);
  }
});

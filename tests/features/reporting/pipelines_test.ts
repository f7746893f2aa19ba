/** `convoy sync` and `convoy wait` succeed only for the revision that was pushed. */
import assert from "node:assert/strict";
import { HELM_REGISTRIES, OCI_REGISTRIES, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry } from "../../support/base/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, hasCondition, NS, startSystem, type System, targetResource } from "../../harness/system.ts";

const settings = (value: string, name = "web") => configMap(name, { value }, NS);
const cli = (system: System) => (...args: string[]) => runConvoy(system.ready.kubeconfig!, ...args);

function assertDeployed({ code, out, err }: CommandResult, revision: string): void {
  assert.equal(code, 0, err);
  assert.match(out, new RegExp(`^revision: .*${revision}`, "m"));
}

function assertFailed({ code, out, err }: CommandResult, cause: RegExp): void {
  assert.deepEqual([code, out], [1, ""], err);
  assert.match(err.slice(err.search(/^error: /m)), cause);
}

async function liveValue(system: System, name = "web"): Promise<string> {
  const target = await system.cluster().client();
  const { data } = await target.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name }).finally(() => target.close());
  return (data as { value: string }).value;
}

function create(system: System, resource: Resource, name: string, fields: object): Promise<unknown> {
  const apiVersion = `${resource.group}/${resource.version}`;
  return system.apply(resource, { apiVersion, kind: resource.kind, metadata: { name, namespace: NS }, ...fields });
}

/** Starts a system with the Release `web`, whose repository is not polled during the test. */
async function startWithRelease(): Promise<System> {
  const system = await startSystem();
  await system.repository.commit({ "web/a.yaml": settings("1") });
  await system.addRepository({ interval: "1h" });
  await system.addRelease("web");
  await system.untilRolledOut("web");
  return system;
}

/** Returns the kubeconfig of a user who may only read and sync Releases. */
async function pipelineKubeconfig(system: System): Promise<string> {
  const apiGroup = "rbac.authorization.k8s.io";
  const apiGroups = [RELEASES.group];
  await create(system, targetResource(apiGroup, "v1", "roles", "Role"), "ci", {
    rules: [{ apiGroups, resources: ["releases"], verbs: ["get"] }, {
      apiGroups,
      resources: ["releases/sync"],
      verbs: ["create"],
    }],
  });
  await create(system, targetResource(apiGroup, "v1", "rolebindings", "RoleBinding"), "ci", {
    roleRef: { apiGroup, kind: "Role", name: "ci" },
    subjects: [{ apiGroup, kind: "User", name: "ci" }],
  });
  const config = parseYaml(await Deno.readTextFile(system.ready.kubeconfig!)).value as {
    users: { user: { as: string } }[];
  };
  config.users[0]!.user.as = "ci";
  const file = `${system.dir}/ci.kubeconfig`;
  await Deno.writeTextFile(file, JSON.stringify(config));
  await eventually(async () => (await runConvoy(file, "history", "web")).code === 0, { on: "the binding is active" });
  assertFailed(await runConvoy(file, "get", "gitrepositories"), /Forbidden/);
  return file;
}

Deno.test("sync deploys the pushed commit and reports a failed fetch, without permissions on the source", async () => {
  await using system = await startWithRelease();
  const kubeconfig = await pipelineKubeconfig(system);
  const { repository } = system;
  const sync = (...args: string[]) => runConvoy(kubeconfig, "sync", "web", "--wait", ...args);
  const first = await repository.head();
  const second = await repository.commit({ "web/a.yaml": settings("2") });
  assertDeployed(await sync("--no-fetch"), first);
  assertDeployed(await sync(), second);
  assert.equal(await liveValue(system), "2");

  await repository.git("branch", "--move", "other");
  assertFailed(await sync(), /was not applied: SourceFailed: .*RefNotFound/);
  await repository.git("branch", "--move", "main");
  assertDeployed(await sync(), second);
});

Deno.test("sync fetches a new chart version and a moved OCI tag, and reports a failed fetch", async () => {
  await using charts = await ChartRepository.start();
  await using registry = await FakeRegistry.start();
  await using system = await startSystem();
  const convoy = cli(system);
  const syncAll = () => Promise.all(["chart", "oci"].map((name) => convoy("sync", name, "--wait")));
  await create(system, HELM_REGISTRIES, "r", { spec: { url: charts.url, interval: "1h" } });
  await create(system, OCI_REGISTRIES, "r", { spec: { url: `${registry.url}/team`, insecure: true, interval: "1h" } });
  await system.addRelease("chart", { spec: { source: { chart: { registry: "r", name: "web" } } } });
  await system.addRelease("oci", { spec: { source: { oci: { registry: "r", repository: "app" } } } });
  for (const version of ["1.0.0", "1.1.0"]) {
    await charts.add("web", version, { "templates/a.yaml": settings(version, "chart") });
    await registry.pushFiles("team/app", "latest", { "a.yaml": settings(version, "oci") });
    const [chart, oci] = await syncAll();
    assertDeployed(chart!, `${version}@sha256:`);
    assertDeployed(oci!, "latest@sha256:");
    assert.deepEqual([await liveValue(system, "chart"), await liveValue(system, "oci")], [version, version]);
  }
  assertDeployed(await convoy("wait", "chart", "--revision", "1.1.0"), "1.1.0@");
  charts.before = registry.before = (_, response) => !!response.writeHead(403).end();
  for (const result of await syncAll()) assertFailed(result, /was not applied: SourceFailed/);
});

Deno.test("wait reports the result of the given commit, not that of the previous rollout", async () => {
  await using system = await startWithRelease();
  const convoy = cli(system);
  const first = await system.repository.head();
  const wait = (revision: string) => convoy("wait", "web", "--revision", revision, "--timeout", "1m");
  const broken = `${deployment("web", { namespace: NS, image: "img:broken" })}  progressDeadlineSeconds: 1\n`;
  const push = async (files: Record<string, string | null>) => {
    const commit = await system.repository.commit(files);
    const waiting = wait(commit.slice(0, 7));
    await convoy("sync", "web");
    return await waiting;
  };
  assertDeployed(await push({ "README.md": "unrelated" }), await system.repository.head());
  assertDeployed(await wait(first), await system.repository.head());
  assertFailed(await push({ "web/a.yaml": "kind: [" }), /was not applied: RenderFailed: .*a\.yaml/);
  assertFailed(await push({ "web": null }), /was not applied: SourceFailed/);
  assertFailed(
    await push({ "web/a.yaml": broken }),
    /Rollout .* failed/,
  );
  assertDeployed(await push({ "web/a.yaml": settings("2") }), await system.repository.head());
  assertDeployed(await wait(first), first);
  assertFailed(await convoy("wait", "web", "--revision", "0000000", "--timeout", "0.2"), /not rolled out within 0.2 s/);
  for (const revision of ["", "main", "abc"]) assert.equal((await wait(revision)).code, 2, revision);

  const target = await system.cluster().client();
  await target.delete(CONFIG_MAPS, { namespace: NS, name: "web" }).finally(() => target.close());
  await system.until("web", (release) => hasCondition(release, "Healthy", "False"), "the deletion is noticed");
  assertFailed(await convoy("wait", "web"), /Release "web" is not healthy: Degraded: .*ConfigMap/);
  assertDeployed(await convoy("sync", "web", "--wait"), await system.repository.head());

  await convoy("pin", "web");
  assertFailed(await push({ "web/a.yaml": settings("3") }), /is pinned to main@/);
  assertFailed(await convoy("sync", "web", "--wait"), /is pinned to main@.*--no-fetch/);
});

Deno.test("--wait fails when a rollback is undone or the Release is deleted", async () => {
  await using system = await startWithRelease();
  const convoy = cli(system);
  const commit = await system.repository.commit({ "web/a.yaml": settings("2") });
  assertDeployed(await convoy("sync", "web", "--wait"), commit);
  // spec.suspend keeps the actions pending.
  await system.addRelease("web", { spec: { suspend: true } });
  const rollback = convoy("rollback", "web", "--wait");
  await system.until("web", (r) => r.spec.pin !== undefined, "pinned");
  await convoy("unpin", "web");
  assertFailed(await rollback, /was canceled: spec.pin/);

  const restart = convoy("restart", "web", "--wait");
  await system.until("web", (r) => r.spec.lifecycle?.action === "Restart", "restart requested");
  await system.client.delete(RELEASES, { namespace: NS, name: "web" });
  assertFailed(await restart, /"web" was deleted/);
});

Deno.test("wait accepts a commit that a ReleaseSet skips because its files are unchanged", async () => {
  await using system = await startWithRelease();
  const convoy = cli(system);
  const first = await system.repository.commit({ "set/a.yaml": settings("1", "set") });
  await convoy("sync", "web", "--wait");
  const template = { spec: { source: { git: { repository: "apps", path: "set" } } } };
  await create(system, RELEASE_SETS, "set", { spec: { clusters: { selector: {} }, template } });
  await eventually(() => system.release("set-c1").catch(() => undefined), { timeout: 30_000, on: "the set's Release" });
  const second = await system.repository.commit({ "README.md": "unrelated" });
  await convoy("sync", "web");
  assertDeployed(await convoy("wait", "set-c1", "--revision", second), first);
});

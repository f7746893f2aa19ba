/** The quotas of `--namespace-limits` at admission, in a restore and in plans. */
import assert from "node:assert/strict";
import { join } from "node:path";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  HELM_REGISTRIES,
  NAMESPACES,
  OCI_REGISTRIES,
  ORIGINAL_REPOSITORY_ANNOTATION,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import type { KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { configMap } from "../../harness/manifests.ts";
import { planChange } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem, type System, targetResource } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const source = { git: { repository: "apps", path: "web" } };
const SPECS: Record<string, object> = {
  Release: { cluster: { name: "c1" }, source },
  ReleaseSet: { clusters: { names: ["c1"] }, template: { spec: { source } } },
  GitRepository: { url: "https://git.invalid/apps.git", suspend: true },
  HelmRegistry: { url: "https://charts.invalid", suspend: true },
  OCIRegistry: { url: "oci://images.invalid", suspend: true },
};

function build({ kind }: Resource, name: string, namespace = NS, spec: object = {}): KubeObject {
  const object = { apiVersion: API_VERSION, kind, metadata: { namespace, name }, spec: { ...SPECS[kind!], ...spec } };
  return object as KubeObject;
}

function startServer(namespaceLimits: object[]): Promise<System> {
  return startSystem({ clusters: [], flags: { role: ["apiserver"] }, namespaceLimits });
}

Deno.test("concurrent creates fill a quota exactly, and the first matching entry applies", async () => {
  await using system = await startServer([
    { namespaces: ["team-big"] },
    { namespaces: ["team-*"], maxReleases: 3, maxReleaseSets: 0, maxSources: 4 },
  ]);
  const { client } = system;
  const countCreated = async (namespace: string, resources: Resource[]): Promise<number> => {
    const results = await Promise.allSettled(
      resources.flatMap((resource) =>
        Array.from({ length: 10 }, (_, i) => {
          const object = build(resource, `n${i}`, namespace);
          return i % 2 ? client.create(resource, object) : system.apply(resource, object);
        })
      ),
    );
    for (const result of results) {
      if (result.status === "rejected") assert.match(result.reason.message, /is forbidden: exceeded quota/);
    }
    return results.filter(({ status }) => status === "fulfilled").length;
  };
  const expected = { "team-a": [3, 0, 4], "team-ab": [3, 0, 4], "team-big": [10, 10, 30], "other": [10, 10, 30] };
  for (const [name, counts] of Object.entries(expected)) {
    await system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
    const kinds = [[RELEASES], [RELEASE_SETS], [GIT_REPOSITORIES, HELM_REGISTRIES, OCI_REGISTRIES]];
    assert.deepEqual(await Promise.all(kinds.map((resources) => countCreated(name, resources))), counts, name);
  }
});

Deno.test("a full namespace rejects a dry run, accepts updates, and has room after a deletion", async () => {
  await using system = await startServer([{ namespaces: [NS], maxReleaseSets: 1 }]);
  const { client } = system;
  await client.create(RELEASE_SETS, build(RELEASE_SETS, "a"), { dryRun: true });
  await client.create(RELEASE_SETS, build(RELEASE_SETS, "b"));
  await assert.rejects(client.create(RELEASE_SETS, build(RELEASE_SETS, "a"), { dryRun: true }), {
    code: 403,
    message: /namespace default has 1 ReleaseSet, and its limit is 1; .*raise maxReleaseSets/,
  });
  await assert.rejects(client.create(RELEASE_SETS, build(RELEASE_SETS, "b")), { code: 409 });
  await system.apply(RELEASE_SETS, build(RELEASE_SETS, "b", NS, { suspend: true }));
  await client.delete(RELEASE_SETS, { namespace: NS, name: "b" });
  await client.create(RELEASE_SETS, build(RELEASE_SETS, "a"));
});

Deno.test("an editor cannot exempt a GitRepository from the quota as a snapshot", async () => {
  await using system = await startServer([{ namespaces: [NS], maxSources: 0 }]);
  const apiGroup = "rbac.authorization.k8s.io";
  await system.apply(targetResource(apiGroup, "v1", "rolebindings", "RoleBinding"), {
    apiVersion: `${apiGroup}/v1`,
    kind: "RoleBinding",
    metadata: { namespace: NS, name: "ada" },
    roleRef: { apiGroup, kind: "ClusterRole", name: "edit" },
    subjects: [{ apiGroup, kind: "User", name: "ada" }],
  });
  const body = build(GIT_REPOSITORIES, "copy");
  body.metadata.annotations = { [ORIGINAL_REPOSITORY_ANNOTATION]: "apps" };
  const create = () => system.client.create(GIT_REPOSITORIES, body, { impersonate: { user: "ada" } });
  await eventually(() => create().then(() => assert.fail(), ({ message }) => /exempt from maxSources/.test(message)));
  await system.client.create(GIT_REPOSITORIES, body);
});

Deno.test("a restore writes every object, also beyond a quota", async () => {
  await using old = await startServer([]);
  for (const name of ["a", "b", "c"]) await old.apply(RELEASES, build(RELEASES, name));
  const file = join(old.dir, "backup");
  assert.equal((await runConvoy(old.ready.kubeconfig!, "backup", file)).code, 0);
  await using system = await startServer([{ namespaces: ["*"], maxReleases: 1 }]);
  const { code, err } = await runConvoy(system.ready.kubeconfig!, "restore", file);
  assert.equal(code, 0, err);
  assert.equal((await system.client.list(RELEASES)).items.length, 3);
  await system.apply(RELEASES, build(RELEASES, "a", NS, { suspend: true }));
  await assert.rejects(system.apply(RELEASES, build(RELEASES, "d")), /has 3 Releases, and its limit is 1/);
});

Deno.test("a plan reports a quota's rejection, and is incomplete if its new objects do not all fit", async () => {
  const namespaceLimits = [{ namespaces: [NS], maxReleases: 3, maxReleaseSets: 1, maxSources: 2 }];
  await using system = await startVirtualSystem({ namespaceLimits });
  const items = (...names: string[]) =>
    Object.fromEntries(names.map((name) => [`apps/${name}/map.yaml`, configMap(name, {}, NS)]));
  const inHub = (resource: Resource, ...names: string[]) =>
    Object.fromEntries(names.map((name) => [`hub/${name}.yaml`, JSON.stringify(build(resource, name))]));
  const set = build(RELEASE_SETS, "web", NS, {
    items: { git: { repository: "apps", directories: ["apps/*"] } },
    template: { spec: { source: { git: { repository: "apps", path: "${{ item.path }}" } } } },
  });
  await system.repository.commit({ ...items("a"), "hub/set.yaml": JSON.stringify(set) });
  await system.addRepository();
  const flags = ["--git", system.repository.url, "--branch", "main", "--path", "hub", "-n", NS];
  const { code, err } = await runConvoy(system.ready.kubeconfig!, "bootstrap", ...flags);
  assert.equal(code, 0, err);
  await system.untilRolledOut("fleet");
  await system.untilRolledOut("web-a-c1");
  const plan = async (files: Record<string, string>): Promise<string> => {
    const { releases, notChecked } = await planChange(system, files);
    const rejections = releases.flatMap(({ consequences }) => consequences).filter(({ type }) => type === "Reject");
    return [
      ...rejections.map(({ message }) => `Reject: ${message}`),
      ...notChecked.map(({ subject, message }) => `${subject?.name}: ${message}`),
    ].join("\n");
  };

  assert.equal(await plan({ ...items("b"), ...inHub(HELM_REGISTRIES, "one") }), "");
  assert.match(await plan(items("b", "c")), /^web-b-c1: .*adds 2 Releases .*room for 1.*maxReleases.*\nweb-c-c1: /);
  assert.match(await plan(inHub(HELM_REGISTRIES, "one", "two")), /^fleet: .*adds 2 sources .*maxSources.*$/);
  assert.match(await plan(inHub(RELEASE_SETS, "second")), /^Reject: .*exceeded quota.*maxReleaseSets/);
  await system.addRelease("last", { spec: { suspend: true } });
  assert.match(await plan(items("b")), /^Reject: .*exceeded quota.*maxReleases/);
});

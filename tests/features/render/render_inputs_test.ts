/** A commit is deployed whichever of a render's files it changes. */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { CONFIG_MAPS, DEPLOYMENTS, NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

function program(name: string, value: string): string {
  return `{apiVersion: 'v1', kind: 'ConfigMap', metadata: {name: '${name}'}, data: {v: ${value}}}`;
}

Deno.test("a commit to an imported Jsonnet file is deployed", async () => {
  await using system = await startVirtualSystem();
  const first = await system.repository.commit({
    "relative/main.jsonnet": program("relative", "import '../lib/v.libsonnet'"),
    "library/main.jsonnet": program("library", "import 'v.libsonnet'"),
    "shadowed/main.jsonnet": program("shadowed", "import 'w.libsonnet'"),
    "lib/v.libsonnet": "'1'",
    "lib/w.libsonnet": "'1'",
    "vendor/README": "",
  });
  await system.addRepository();
  const names = ["relative", "library", "shadowed"];
  for (const name of names) {
    await system.addRelease(name, { path: name, spec: { render: { jsonnet: { libraries: ["lib", "vendor"] } } } });
  }
  const client = await system.cluster().client();
  const expectValue = async (commit: string, v: string): Promise<void> => {
    for (const name of names) {
      await system.until(name, ({ status }) => status?.source?.revision.endsWith(commit) === true, commit);
      await system.untilRolledOut(name);
      const live = await client.get(CONFIG_MAPS, { namespace: "default", name });
      assert.deepEqual((live as { data?: object }).data, { v }, name);
    }
  };
  await expectValue(first, "1");
  await expectValue(await system.repository.commit({ "lib/v.libsonnet": "'2'", "vendor/w.libsonnet": "'2'" }), "2");
});

Deno.test("an image override applies to plain manifests, and a field without effect is reported", async () => {
  await using system = await startVirtualSystem();
  const template = { metadata: { labels: { a: "b" } }, spec: { containers: [{ name: "c", image: "nginx:1.27" }] } };
  const spec = { selector: { matchLabels: { a: "b" } }, template };
  const deployment = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "web" }, spec };
  await system.repository.commit({ "web/web.json": JSON.stringify(deployment) });
  await system.addRepository();
  const client = await system.cluster().client();
  const deploy = async (render: object): Promise<{ image: string | undefined; warnings: string }> => {
    await system.addRelease("web", { spec: { render } });
    const { status } = await system.untilRolledOut("web");
    const live = await client.get(DEPLOYMENTS, { namespace: "default", name: "web" }) as unknown as typeof deployment;
    return { image: live.spec.template.spec.containers[0]?.image, warnings: status?.warnings?.join() ?? "" };
  };
  const overlay = (name: string): object => ({ kustomize: { images: [{ name, newTag: "1.28" }] } });
  assert.deepEqual(await deploy({}), { image: "nginx:1.27", warnings: "" });
  // The Render stays the same.
  assert.match((await deploy(overlay("ngnix"))).warnings, /^spec\.render\.kustomize\.images\[0\] has no effect/);
  assert.deepEqual(await deploy(overlay("nginx")), { image: "nginx:1.28", warnings: "" });
});

Deno.test("a ReleaseSet rolls out a commit to the Jsonnet library of any of its Releases", async () => {
  const clusters = ["c1", "c2"];
  await using system = await startVirtualSystem({ clusters });
  await system.repository.commit({
    "app/main.jsonnet": program("app", "import 'v.libsonnet'"),
    "c1/v.libsonnet": "'1'",
    "c2/v.libsonnet": "'1'",
  });
  await system.addRepository();
  const render = { jsonnet: { libraries: ["${{ cluster.name }}"] } };
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "app", namespace: NS },
    spec: {
      clusters: { selector: {} },
      variables: {},
      template: { spec: { source: { git: { repository: "apps", path: "app" } }, render } },
    },
  });
  const untilValue = async (cluster: string, v: string): Promise<void> => {
    const client = await system.cluster(cluster).client();
    await eventually(async () => {
      const { items } = await client.list(CONFIG_MAPS, { namespace: "default" });
      return items.find((item) => (item as { data?: { v?: string } }).data?.v === v);
    }, { timeout: 60_000, every: 50, on: `the value ${v} on ${cluster}` });
  };
  for (const cluster of clusters) await untilValue(cluster, "1");
  for (const cluster of clusters) {
    await system.repository.commit({ [`${cluster}/v.libsonnet`]: "'2'" });
    await untilValue(cluster, "2");
  }
});

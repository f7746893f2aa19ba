/** End-to-end tests of charts in Git that have remote dependencies. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { runCommandLine } from "../../../cli/program.ts";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  type HelmRegistry,
  type Release,
  RELEASE_SETS,
} from "../../../shared/api/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry, tarGz } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const chart = (name: string, dependencies: string) => ({
  [`${name}/Chart.yaml`]: `apiVersion: v2\nname: ${name}\nversion: 1.0.0\ndependencies:\n${dependencies}`,
  [`${name}/templates/a.yaml`]: configMap(name, {}, "default"),
});
const dependency = (repository: string, name: string, version: string) =>
  `- {name: ${name}, version: "${version}", repository: "${repository}", alias: my-${name}}\n`;

async function readValue(system: System, name: string): Promise<string> {
  const target = await system.cluster().client();
  try {
    const found = await target.get<Unstructured>(CONFIG_MAPS, { namespace: "default", name });
    return (found["data"] as Record<string, string>)["value"]!;
  } finally {
    target.close();
  }
}

const addRegistry = (system: System, name: string, spec: object) =>
  system.apply<HelmRegistry>(HELM_REGISTRIES, {
    apiVersion: API_VERSION,
    kind: "HelmRegistry",
    metadata: { name, namespace: NS },
    spec,
  });

Deno.test("chart dependencies are fetched, and an unavailable one affects only the Releases that need it", async () => {
  await using charts = await ChartRepository.start();
  await using registry = await FakeRegistry.start();
  const cache = {
    "templates/c.yaml": configMap("cache", { value: "{{ .Chart.Version }} {{ .Values.size }}" }, "default"),
  };
  await charts.add("redis", "17.3.1", { ...cache, "values.yaml": "size: small\n" });
  const type = "application/vnd.cncf.helm.chart.content.v1.tar+gzip";
  const lib = { "lib/Chart.yaml": "apiVersion: v2\nname: lib\nversion: 2.0.0\n" };
  const data = await tarGz({ ...lib, "lib/templates/l.yaml": configMap("from-lib", { value: "lib" }, "default") });
  registry.push("team/lib", "2.0.0", [{ mediaType: type, data }]);
  await using system = await startVirtualSystem();
  await system.repository.commit({
    ...chart("web", dependency(charts.url, "redis", "17.x")),
    ...chart("api", dependency(`${registry.url}/team`, "lib", "2.0.0")),
    ...chart("bad", dependency(charts.url, "gone", "1.0.0") + dependency("@other", "more", "1.0.0")),
    "plain/a.yaml": configMap("plain", {}, "default"),
  });
  await system.addRepository();
  for (const name of ["web", "bad", "plain"]) await system.addRelease(name);
  await system.untilRolledOut("plain");
  const failed = await system.until(
    "web",
    (r) => hasCondition(r, "Applied", "False", "SourceFailed"),
    "the missing registry to be reported",
  );
  assert.match(
    condition(failed, "Applied")!.message,
    /^GitRepository default\/apps: cannot fetch dependency redis 17.x from http:.* the chart in "web":.*create a HelmRegistry with this URL/,
  );
  await addRegistry(system, "stable", { url: charts.url });
  await system.untilRolledOut("web");
  assert.equal(await readValue(system, "cache"), "17.3.1 small");
  const bad = await system.until(
    "bad",
    (r) => hasCondition(r, "Applied", "False", "SourceFailed"),
    "the missing dependency to be reported",
  );
  assert.match(
    condition(bad, "Applied")!.message,
    /cannot fetch dependency (gone 1.0.0 .* NotFound|more 1.0.0 from @other.* no HelmR)/,
  );

  // Add a Release for another directory of the same commit.
  await addRegistry(system, "team", { url: registry.url, insecure: true });
  await system.addRelease("api");
  await system.untilRolledOut("api");
  assert.equal(await readValue(system, "from-lib"), "lib");

  // The chart `web` is unchanged, so it keeps its dependency version although a newer one exists.
  await charts.add("redis", "17.4.0", { ...cache, "values.yaml": "size: small\n" });
  const isAtCommit = (r: Release, commit: string) => r.status!.source!.revision.endsWith(commit);
  const commit = await system.repository.commit({ "plain/b.yaml": configMap("more", {}, "default") });
  const before = await system.until("web", (r) => isAtCommit(r, commit), "the new commit");
  assert.equal(before.status!.renders!.length, 1);
  await system.repository.commit({ "web/values.yaml": "my-redis: {size: large}\n" });
  await system.until("web", (r) => r.status!.renders!.length === 2, "another render");
  await system.untilRolledOut("web");
  assert.equal(await readValue(system, "cache"), "17.4.0 large");
  const dependencies = await eventually(async () => {
    const { status } = await system.client.get<GitRepository>(GIT_REPOSITORIES, { namespace: NS, name: "apps" });
    return status!.dependencies!.length === 4 ? status!.dependencies : undefined;
  });
  assert.deepEqual(dependencies.filter((d) => d.version).map((d) => `${d.name} ${d.version}`).sort(), [
    "lib 2.0.0",
    "redis 17.4.0",
  ]);
});

Deno.test("convoy render DIR and diff -f DIR download dependencies as the controller does", async () => {
  await using charts = await ChartRepository.start();
  const cache = { "templates/c.yaml": configMap("cache", { value: "{{ .Chart.Version }}" }, "default") };
  await charts.add("redis", "17.3.1", cache);
  await using system = await startVirtualSystem();
  const files = {
    ...chart("web", dependency(charts.url, "redis", "17.x")),
    ...chart("api", dependency("@stable", "redis", "17.3.1")),
  };
  await system.repository.commit(files);
  const local = join(system.dir, "checkout");
  for (const [path, text] of Object.entries(files)) {
    await Deno.mkdir(join(local, path, ".."), { recursive: true });
    await Deno.writeTextFile(join(local, path), text);
  }
  await addRegistry(system, "stable", { url: charts.url });
  await system.addRepository();
  await system.addRelease("web");
  await system.untilRolledOut("web");
  await charts.add("redis", "17.4.0", cache);
  const convoy = (...args: string[]) => runConvoy(system.ready.kubeconfig!, ...args);
  assert.deepEqual(await convoy("diff", "web", "-f", join(local, "web")), { code: 0, out: "", err: "" });
  await Deno.writeTextFile(join(local, "web/values.yaml"), "changed: true");
  assert.match((await convoy("diff", "web", "-f", join(local, "web"))).out, /^\+ +value: 17\.4\.0/m);
  assert.match((await convoy("render", join(local, "api"))).out, /value: 17\.3\.1/);

  let output = "";
  const print = (text: string) => void (output += text);
  const version = { convoy: "0", deno: "0", platform: "p" };
  const renderOffline = (name: string) =>
    runCommandLine(["render", join(local, name)], { print, printError: print, version });
  assert.deepEqual([await renderOffline("web"), await renderOffline("api")], [0, 1]);
  assert.match(output, /value: 17\.4\.0[^]*Cannot download the dependency redis[^]*pass --kubeconfig/);
  assert.ok(!existsSync(join(local, "web/charts")));
});

Deno.test("a commit to a set's chart does not download its fixed dependency again", async () => {
  await using charts = await ChartRepository.start();
  await charts.add("redis", "17.3.1", { "templates/c.yaml": configMap("cache", {}, "default") });
  await using system = await startVirtualSystem();
  const deploy = async (value: string): Promise<void> => {
    await system.repository.commit({
      ...chart("web", dependency(charts.url, "redis", "17.3.1")),
      "web/templates/a.yaml": configMap("web", { value }, "default"),
    });
    await eventually(async () => await readValue(system, "web").catch(() => "") === value, { timeout: 60_000 });
  };
  await addRegistry(system, "stable", { url: charts.url });
  await system.addRepository();
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "web", namespace: NS },
    spec: { clusters: { names: ["c1"] }, template: { spec: { source: { git: { repository: "apps", path: "web" } } } } },
  });
  await deploy("1");
  charts.files.clear();
  await deploy("2");
  assert.equal(charts.served.filter((path) => path.endsWith(".tgz")).length, 1);
});

/** Git submodules that are not fetched. */
import assert from "node:assert/strict";
import { mkdirSync, rmSync } from "node:fs";
import {
  API_VERSION,
  CONFIG_MAPS,
  type ConfigMap,
  type Release,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { inGit, versioned } from "../../harness/simulated_fleet.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { eventually } from "../../support/base/mod.ts";

const namespace = "default";
const CHART = "apiVersion: v2\nname: web\nversion: 1.0.0";

async function start(files: Record<string, string>, submodules: string[] = []) {
  const system = await startVirtualSystem({ clusters: ["c1"] });
  const { repository } = system;
  const root = new URL(repository.url).pathname;
  const client = await system.cluster("c1").client();
  const remove = (path: string) => rmSync(`${root}/${path}`, { recursive: true, force: true });
  const addSubmodule = async (path: string, digit = "1") => {
    remove(path);
    await repository.git("add", "-A");
    mkdirSync(`${root}/${path}`, { recursive: true });
    await repository.git("update-index", "--add", "--cacheinfo", `160000,${digit.repeat(40)},${path}`);
  };
  for (const path of submodules) await addSubmodule(path);
  await repository.commit(files);
  await system.addRepository();
  const listNames = async () =>
    (await client.list<ConfigMap>(CONFIG_MAPS, { namespace })).items
      .flatMap(({ data, metadata }) => data?.version ? metadata.name : []).join();
  const getStatus = async (name: string) => (await system.client.get<Release>(RELEASES, { namespace, name })).status;
  return {
    system,
    remove,
    addSubmodule,
    getStatus,
    listNames,
    convoy: (line: string) => runConvoy(system.ready.kubeconfig!, ...line.split(" ")),
    add: (name: string, spec: object = {}) =>
      system.addRelease(name, { spec: { cluster: { name: "c1" }, ...inGit(name), pruneHandover: "None", ...spec } }),
    addSet: (name: string) =>
      system.apply(RELEASE_SETS, {
        apiVersion: API_VERSION,
        kind: "ReleaseSet",
        metadata: { namespace, name },
        spec: { clusters: { names: ["c1"] }, template: { spec: { ...inGit(name), pruneHandover: "None" } } },
      }),
    /** Returns the Release's `Applied` condition once the Release has tried to apply the commit. */
    awaitApplied: (name: string, commit: string) =>
      eventually(async () => {
        const { attemptedRevision, conditions } = await getStatus(name).catch(() => undefined) ?? {};
        if (!attemptedRevision?.includes(commit)) return undefined;
        return conditions!.find(({ type, status }) => type === "Applied" && status !== "Unknown");
      }),
    expect: (names: string) => eventually(async () => await listNames() === names),
    async [Symbol.asyncDispose]() {
      client.close();
      await system[Symbol.asyncDispose]();
    },
  };
}

Deno.test("the objects that move into a submodule are not pruned, and the message names it", async () => {
  await using t = await start({
    "plain/a.yaml": versioned("a", "1"),
    "plain/team/b.yaml": versioned("b", "1"),
    "chart/Chart.yaml": CHART,
    "chart/templates/c.yaml": versioned("c", "1"),
    "chart/templates/team/d.yaml": versioned("d", "1"),
    "overlay/kustomization.yaml": "resources: [../base]",
    "base/kustomization.yaml": "resources: [e.yaml]",
    "base/e.yaml": versioned("e", "1"),
    "whole/f.yaml": versioned("f", "1"),
    "optional/g.yaml": versioned("g", "1"),
    "set/h.yaml": versioned("h", "1"),
    "set/team/i.yaml": versioned("i", "1"),
  });
  for (const name of ["plain", "chart", "overlay", "whole"]) await t.add(name);
  await t.add("optional", { allowEmpty: true });
  await t.addSet("set");
  await t.expect("a,b,c,d,e,f,g,h,i");
  const moved = {
    "plain": "plain/team",
    "chart": "chart/templates/team",
    "overlay": "base",
    "whole": "whole",
    "optional": "optional",
    "set-c1": "set/team",
  };
  for (const path of Object.values(moved)) await t.addSubmodule(path);
  const commit = await t.system.repository.commit({});
  for (const [name, path] of Object.entries(moved)) {
    const applied = await t.awaitApplied(name, commit);
    assert.equal(applied.status, "False", name);
    assert.match(applied.message, new RegExp(`(${path}: this submodule|submodule ${path}) is not .*recurseSubmodules`));
  }
  await t.system.repository.commit({ "plain/a.yaml": versioned("a", "2") });
  assert.match((await t.convoy("sync plain --wait")).err, /a deployed ConfigMap would be deleted/);
  assert.equal(await t.listNames(), "a,b,c,d,e,f,g,h,i");

  await t.add("plain", { render: { exclude: ["team"] } });
  await t.expect("a,c,d,e,f,g,h,i");
  await t.system.addRepository({ exclude: ["chart/templates/team"] });
  await t.expect("a,c,e,f,g,h,i");
});

Deno.test("a submodule that has contributed no object blocks no pruning", async () => {
  await using t = await start({
    ...Object.fromEntries([..."abc"].map((name) => [`web/${name}.yaml`, versioned(name, "1")])),
    "overlay/kustomization.yaml": "resources: [x.yaml, y.yaml]",
    "overlay/x.yaml": versioned("x", "1"),
    "overlay/y.yaml": versioned("y", "1"),
  }, ["web/old"]);
  const warnings = async (name: string) => (await t.getStatus(name))!.warnings?.join() ?? "";
  for (const name of ["web", "overlay"]) await t.add(name);
  await t.expect("a,b,c,x,y");
  await t.convoy("wait web");
  assert.match(await warnings("web"), /^web\/old: this submodule is not fetched.*recurseSubmodules/);

  t.remove("web/c.yaml");
  for (const path of ["elsewhere", "overlay/docs"]) await t.addSubmodule(path);
  await t.system.repository.commit({ "overlay/kustomization.yaml": "resources: [x.yaml]" });
  await t.expect("a,b,x");
  assert.equal(await warnings("overlay"), "");

  await t.addSubmodule("web/new");
  await t.system.repository.commit({});
  await eventually(async () => (await warnings("web")).includes("web/new"));
  // A pinned Release has no artifact, and still knows its submodules.
  assert.equal((await t.convoy("rollback web --wait")).code, 0);
  await t.expect("a,b,c,x");
  t.remove("web/b.yaml");
  const fix = await t.system.repository.commit({ "web/d.yaml": versioned("d", "1") });
  assert.equal((await t.convoy(`unpin web --revision ${fix}`)).code, 0);
  await t.expect("a,d,x");

  for (const path of ["web/old", "web/new"]) t.remove(path);
  await t.system.repository.commit({});
  await eventually(async () => await warnings("web") === "");
});

Deno.test("an object that moves into a submodule that was already skipped is not pruned", async () => {
  await using t = await start({
    "plain/a.yaml": versioned("a", "1"),
    "plain/b.yaml": versioned("b", "1"),
    "chart/Chart.yaml": CHART,
    "chart/templates/c.yaml": versioned("c", "1"),
    "chart/templates/d.yaml": versioned("d", "1"),
    "set/e.yaml": versioned("e", "1"),
    "set/f.yaml": versioned("f", "1"),
  }, ["plain/team", "chart/templates/team", "set/team"]);
  for (const name of ["plain", "chart"]) await t.add(name);
  await t.addSet("set");
  await t.expect("a,b,c,d,e,f");
  const moved = { "plain": "plain/team", "chart": "chart/templates/team", "set-c1": "set/team" };
  for (const path of ["plain/b.yaml", "chart/templates/d.yaml", "set/f.yaml"]) t.remove(path);
  for (const path of Object.values(moved)) await t.addSubmodule(path, "2");
  const commit = await t.system.repository.commit({});
  for (const [name, path] of Object.entries(moved)) {
    const { status, message } = await t.awaitApplied(name, commit);
    assert.equal(status, "False", name);
    assert.match(message, new RegExp(`${path}: this submodule is not fetched, so a deployed ConfigMap would be`));
  }
  assert.equal(await t.listNames(), "a,b,c,d,e,f");

  await t.addSubmodule("plain/team", "1");
  await t.system.repository.commit({});
  await t.expect("a,c,d,e,f");
});

Deno.test("a removal is pruned if an earlier commit has changed the submodule, or it is another Release's", async () => {
  await using t = await start({
    ...Object.fromEntries([..."abc"].map((name) => [`web/${name}.yaml`, versioned(name, "1")])),
    ...Object.fromEntries([..."xyz"].map((name) => [`set/${name}.yaml`, versioned(name, "1")])),
  }, ["web/team", "set/team", "elsewhere"]);
  await t.add("web");
  await t.addSet("set");
  await t.expect("a,b,c,x,y,z");
  for (const path of ["web/c.yaml", "set/z.yaml"]) t.remove(path);
  await t.addSubmodule("elsewhere", "2");
  await t.system.repository.commit({});
  await t.expect("a,b,x,y");

  for (const path of ["web/team", "set/team"]) await t.addSubmodule(path, "2");
  const commit = await t.system.repository.commit({});
  for (const name of ["web", "releaseset/set"]) {
    assert.equal((await t.convoy(`wait ${name} --revision ${commit}`)).code, 0);
  }
  for (const path of ["web/b.yaml", "set/y.yaml"]) t.remove(path);
  await t.system.repository.commit({});
  await t.expect("a,x");
});

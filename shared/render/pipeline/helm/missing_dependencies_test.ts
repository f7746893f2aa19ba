import assert from "node:assert/strict";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { putDirectory } from "../../../../tests/support/render/directory.ts";
import { DiskArtifactStore } from "../../artifact/mod.ts";
import { ListedFiles, RenderError } from "../mod.ts";
import { readMissingDependencies } from "./missing_dependencies.ts";
import { MissingDependencyCache } from "../job/missing_dependency_cache.ts";

const HOST = "http://127.0.0.1:18999";
const source = (files: Record<string, string>) =>
  new ListedFiles(
    Object.entries(files).map(([path, text]) => ({
      path,
      read: () => Promise.resolve(new TextEncoder().encode(text)),
    })),
  );
const needs = (files: Record<string, string>) => readMissingDependencies(source(files), "", "C");
const chart = (dependencies: string) => `apiVersion: v2\nname: app\nversion: 1.0.0\ndependencies:\n${dependencies}`;

/**
 * A chart that uses every dependency field that Helm hashes. `helm dependency update` (Helm 4) generated LOCK from it.
 */
const FULL = chart(`- name: redis
  version: ">=17.0.0 <18"
  repository: ${HOST}/
  alias: cache
  condition: cache.enabled
  tags: [a, "b&c"]
  import-values:
  - data
  - {parent: b, child: a}
- name: common
  version: 2
  repository: "${HOST}"
- name: local
  version: 0.1.0
  repository: file://../libs/local
`);
const LOCK = `dependencies:
- name: redis
  repository: ${HOST}/
  version: 17.10.0
- name: common
  repository: ${HOST}
  version: 2.0.0
- name: local
  repository: file://../libs/local
  version: 0.1.0
digest: sha256:0343e545af1b467904be16ae450a8f005351e74f5047c274ea0ed6d3981e4c7e
generated: "2026-12-17T12:23:43.648961564Z"
`;

Deno.test("versions come from Chart.lock, and vendored or local dependencies are not reported as missing", async () => {
  const redis = { name: "redis", repository: HOST, reference: "17.10.0" };
  const common = { name: "common", repository: HOST, reference: "2.0.0" };
  assert.deepEqual(await needs({ "Chart.yaml": FULL, "Chart.lock": LOCK }), [redis, common]);
  const packed = { "charts/common-2.0.0.tgz": "", "charts/redis-cluster-1.0.0.tgz": "" };
  assert.deepEqual(await needs({ "Chart.yaml": FULL, "Chart.lock": LOCK, ...packed }), [redis]);
  const unpacked = { "charts/anything/Chart.yaml": "name: redis" };
  assert.deepEqual(await needs({ "Chart.yaml": FULL, ...packed, ...unpacked }), []);
  assert.deepEqual(await needs({ "Chart.yaml": "name: app" }), []);
  assert.deepEqual(await needs({}), []);
});

Deno.test("an outdated Chart.lock is rejected with instructions to update it", async () => {
  for (const [from, to] of [["<18", "<19"], ["b&c", "b"], ["child: a", "child: b"], ["alias: cache", "alias: c"]]) {
    const files = { "Chart.yaml": FULL.replace(from!, to!), "Chart.lock": LOCK };
    await assert.rejects(
      needs(files),
      /^RenderError: .*Chart.lock: the lock file is out of sync.*helm dependency update/,
    );
  }
  await assert.rejects(needs({ "Chart.yaml": FULL, "Chart.lock": LOCK.replace("17.10.0", "17.3.1") }), RenderError);
});

Deno.test("a repository alias resolves to the URL in the lock file, or to a HelmRegistry without one", async () => {
  const files = { "Chart.yaml": chart("- {name: redis, version: 17.x, repository: '@stable'}") };
  const lock = `dependencies:
- name: redis
  repository: ${HOST}
  version: 17.10.0
digest: sha256:253a66455376611dcf41817f1424dd347d68de5d7d1e40011efd567086bf002b
`;
  const redis = { name: "redis", repository: HOST, reference: "17.10.0" };
  assert.deepEqual(await needs({ ...files, "Chart.lock": lock }), [redis]);
  assert.deepEqual(await needs(files), [{ name: "redis", repository: "@stable", reference: "17.x", content: "C" }]);
});

Deno.test("apiVersion v1 charts use requirements.yaml and may have a Helm 2 lock file", async () => {
  const files = {
    "Chart.yaml": "name: v1\nversion: 1.0.0\n",
    "requirements.yaml": "dependencies:\n- name: redis\n  version: ~17.3.0\n  repository: 'alias:stable'\n",
  };
  const lock = (digest: string) =>
    `dependencies:\n- {name: redis, repository: "${HOST}", version: 17.3.1}\ndigest: sha256:${digest}\n`;
  const redis = [{ name: "redis", repository: HOST, reference: "17.3.1" }];
  const ofHelm4 = "ff4d7e02ff5ace5a1647ebbc9557bd738238c82320408fdff76852ec3284b29d";
  assert.deepEqual(await needs({ ...files, "requirements.lock": lock(ofHelm4) }), redis);
  // SHA-256 of {"dependencies":[{"name":"redis","version":"~17.3.0","repository":"alias:stable"}]}
  const ofHelm2 = "5138b19d3395a2c50c3b81fd23002ea2e13a1210999f163cac90e4a17528093e";
  assert.deepEqual(await needs({ ...files, "requirements.lock": lock(ofHelm2) }), redis);
  await assert.rejects(needs({ ...files, "requirements.lock": lock("00") }), RenderError);
});

Deno.test("an invalid dependency is reported with its file and a fix", async () => {
  const one = (name: string, version: string, repository: string) =>
    needs({ "Chart.yaml": chart(`- {name: "${name}", version: "${version}", repository: "${repository}"}`) });
  await assert.rejects(one("a/../b", "1.0.0", HOST), /Chart.yaml: the dependency "a\/..\/b" has an invalid chart name/);
  await assert.rejects(one("a", "", HOST), /the dependency "a" has the invalid version ""; write a version or a range/);
  await assert.rejects(one("a", "1", "stable"), /has the invalid repository "stable"; write it as https:/);
  assert.deepEqual(await one("a", "1.0.0", `oci://h/x//`), [{
    name: "a",
    repository: "oci://h/x",
    reference: "1.0.0",
  }]);
});

Deno.test("MissingDependencyCache does not reread a chart that is unchanged in a new revision", async () => {
  const folder = await mkdtemp(join(tmpdir(), "convoy-needs-"));
  try {
    const store = new DiskArtifactStore(join(folder, "data"));
    const put = async (files: Record<string, string>) => {
      for (const [path, text] of Object.entries(files)) {
        await mkdir(dirname(join(folder, "source", path)), { recursive: true });
        await writeFile(join(folder, "source", path), text);
      }
      return { digest: await putDirectory(store, join(folder, "source")), revision: "r", lastUpdateTime: "" };
    };
    let reads = 0;
    const needs = new MissingDependencyCache({
      pathDigest: (...args) => store.pathDigest(...args),
      files: async (...args) => (await store.files(...args)).map((f) => ({ ...f, read: () => (reads++, f.read()) })),
    });
    const yaml = chart(`- {name: redis, version: 17.x, repository: "${HOST}"}`);
    const first = await put({ "apps/web/Chart.yaml": yaml, "plain/a.yaml": "a: 1" });
    const [redis] = await needs.get(first, "./apps/web/");
    assert.deepEqual([redis!.name, redis!.reference], ["redis", "17.x"]);
    assert.deepEqual(await needs.get(first, "plain"), []);
    assert.deepEqual(await needs.get(first, "none"), []);
    const before = reads;
    const second = await put({ "plain/a.yaml": "a: 2" });
    assert.deepEqual(await needs.get(second, "apps/web"), [redis]);
    assert.equal(reads, before);
    const third = await put({ "apps/web/values.yaml": "a: 1" });
    assert.notEqual((await needs.get(third, "apps/web"))[0]!.content, redis!.content);
  } finally {
    await rm(folder, { recursive: true });
  }
});

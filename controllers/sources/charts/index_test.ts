import assert from "node:assert/strict";
import { chartUrl, indexUrl } from "./chart_urls.ts";
import { type ChartVersion, parseIndexEntry, selectVersion } from "./chart_versions.ts";
import { scanIndex } from "./index_scan.ts";
import { startCpuLimit } from "../../../tests/support/base/cpu_limit.ts";

/** Scans an index that is delivered in chunks of `size` bytes. */
async function scan(text: string, charts: string[], size = 7): Promise<Record<string, unknown[]>> {
  const found: Record<string, unknown[]> = {};
  const bytes = new TextEncoder().encode(text);
  async function* parts() {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  }
  await scanIndex(parts(), new Set(charts), (chart, value) => {
    const version = parseIndexEntry(value);
    (found[chart] ??= []).push(typeof version === "string" ? version : `${version.version} ${version.url}`);
  });
  return found;
}

const BLOCK = `apiVersion: v1
# a comment
entries:
  alpine:
    - created: "2026-01-01T00:00:00Z"
      description: |
        entries:
        - no: item

        mysql:
      name: alpine
      urls:
        - alpine-0.2.0.tgz
      version: 0.2.0
    - {name: alpine, version: 0.1.0, urls: [alpine-0.1.0.tgz]}
  "mysql":
  - name: mysql
    version: "1.10"
    description: über # ä
    urls:
    - https://charts.test/mysql-1.10.tgz
  - name: mysql
    version: [broken
  - null
  - name: mysql
    version: 1.0.0
  - name: mysql
    version: latest
    urls: [x]
  empty: []
  'quo''ted': [{version: 1.0.0, urls: [q.tgz]}]
generated: "2026-01-01T00:00:00Z"
serverInfo: {}
`;

Deno.test("scanIndex() reads the requested charts and describes each invalid entry", async () => {
  const charts = {
    alpine: ["0.2.0 alpine-0.2.0.tgz", "0.1.0 alpine-0.1.0.tgz"],
    mysql: [
      "1.10 https://charts.test/mysql-1.10.tgz",
      "the entry is invalid YAML or too long",
      "the entry is not a map",
      "version 1.0.0 has no urls",
      '"latest" is not a valid version',
    ],
    "quo'ted": ["1.0.0 q.tgz"],
  };
  for (const size of [1, 7, 100_000]) {
    assert.deepEqual(await scan(BLOCK, ["alpine", "mysql", "empty", "none", "quo'ted"], size), charts);
  }
  assert.deepEqual(await scan(BLOCK.replaceAll("\n", "\r\n"), ["alpine"]), { alpine: charts.alpine });
  assert.deepEqual(await scan(BLOCK, []), {});
});

Deno.test("scanIndex() resolves aliases of values in other entries, other charts and top-level keys", async () => {
  const text = `---
defaults: &base {description: R &D}
entries:
  other:
    - &first
      version: 0.1.0
      maintainers: &people [{name: a}]
      urls: [&url one.tgz]
    - {version: 0.2.0, urls: &urls [*url]}
  web: &all
  - <<: *base
    version: 2.0.0
    maintainers: *people
    urls: *urls
  - *first
  - {version: 1.0.0, urls: [&url two.tgz]}
  - {version: 0.9.0, urls: [*url], description: "*bold*"}
  copy: *all
  broken:
  - {version: 1.0.0, urls: *unknown}
`;
  const web = ["2.0.0 one.tgz", "0.1.0 one.tgz", "1.0.0 two.tgz", "0.9.0 two.tgz"];
  assert.deepEqual(await scan(text, ["web"]), { web });
  assert.deepEqual(await scan(text, ["copy", "broken"]), {
    copy: web,
    broken: ["the entry is invalid YAML or too long"],
  });
  const selfContained = `  - {version: 1.0.0, home: &a ${"a".repeat(1000)}, urls: [*a]}\n`.repeat(300);
  assert.equal(new Set((await scan(`entries:\n  web:\n${selfContained}`, ["web"], 65536))["web"]).size, 1);
});

Deno.test("scanIndex() reads JSON and flow-style YAML and rejects documents that are not an index", async () => {
  const index = { apiVersion: "v1", entries: { a: [{ version: "1.0.0", urls: ["a.tgz"] }], b: [] } };
  assert.deepEqual(await scan(JSON.stringify(index), ["a", "b"]), { a: ["1.0.0 a.tgz"] });
  assert.deepEqual(await scan(JSON.stringify(index, null, 2), ["a"]), { a: ["1.0.0 a.tgz"] });
  assert.deepEqual(await scan("apiVersion: v1\nentries: {a: [{version: 1.0.0, urls: [a.tgz]}]}\n", ["a"]), {
    a: ["1.0.0 a.tgz"],
  });
  assert.deepEqual(await scan("apiVersion: v1\nentries: {}\ngenerated: x\n", ["a"]), {});
  for (const text of ["<!doctype html>\n<html></html>", "apiVersion: v1\n", "", "{}", "- a\n"]) {
    await assert.rejects(scan(text, ["a"]), { reason: "InvalidIndex" }, text);
  }
});

Deno.test("a sign-in page in place of an index is reported as a web page", async () => {
  for (const text of ["<!doctype html>\n<html></html>", '\n <html lang="en">\n<style>a: b: c</style>']) {
    await assert.rejects(scan(text, ["a"]), { reason: "InvalidIndex", message: /web page, such as a sign-in page/ });
  }
});

Deno.test("selectVersion() prefers an exact match, then the highest version, then the latest publication", () => {
  const version = (v: string, created = 0): ChartVersion => ({ version: v, url: `${v}.tgz`, created });
  const all = [version("1.0.0"), version("2.0.0-rc.1"), version("1.2.0+a", 2), version("1.2.0+b", 1), version("0.1.0")];
  assert.equal(selectVersion(all, "*")?.version, "1.2.0+a");
  assert.equal(selectVersion(all, ">=1.0.0-0")?.version, "2.0.0-rc.1");
  assert.equal(selectVersion(all, "1.2.0+b")?.version, "1.2.0+b");
  assert.equal(selectVersion(all, "3.x"), undefined);
});

Deno.test("index and chart URLs are resolved as in Helm", () => {
  const index = indexUrl("https://charts.test/stable?key=1#x");
  assert.equal(index.href, "https://charts.test/stable/index.yaml?key=1");
  assert.equal(indexUrl("https://charts.test").href, "https://charts.test/index.yaml");
  assert.equal(chartUrl(index, "a/x-1.tgz").href, "https://charts.test/stable/a/x-1.tgz?key=1");
  assert.equal(chartUrl(index, "/x-1.tgz").href, "https://charts.test/x-1.tgz?key=1");
  assert.equal(chartUrl(index, "https://cdn.test/x-1.tgz").href, "https://cdn.test/x-1.tgz");
  assert.equal(chartUrl(index, "oci://registry.test/charts/x:1").protocol, "oci:");
  for (const bad of ["file:///etc/passwd", "ftp://u:hunter2@x/", "data:,x"]) {
    assert.throws(() => chartUrl(index, bad), { reason: "InvalidIndex", message: /^(?!.*hunter2)/ });
  }
  for (const bad of ["https://u:p@charts.test", "ftp://x", "x"]) {
    assert.throws(() => indexUrl(bad), { reason: "InvalidURL" });
  }
});

Deno.test("scanIndex() handles extremely long lines in linear time", async () => {
  const long = 4 * 2 ** 20;
  const texts = [
    `${"a".repeat(long)}\n`,
    `a${" ".repeat(long)}\nentries:\n  a${" ".repeat(long)}x\n`,
    `entries:\n  a: ${"[".repeat(long)}\n`,
    `entries:\n  a:\n  - ${"x ".repeat(long / 2)}\n`,
    `"${"\\".repeat(long)}\n`,
  ];
  const checkCpuLimit = startCpuLimit();
  for (const text of texts) await scan(text, ["a"], 65536).catch((error) => assert.equal(error.reason, "InvalidIndex"));
  checkCpuLimit();
  const index = JSON.stringify({ entries: { a: [{ version: "1.0.0", urls: ["a.tgz"] }], b: "x".repeat(long) } });
  assert.deepEqual(await scan(index, ["a"], 1000), { a: ["1.0.0 a.tgz"] });
});

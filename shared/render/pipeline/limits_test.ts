import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { ParseBudget, parseDocuments } from "../../base/yaml/mod.ts";
import { type Engines, ListedFiles, prepareRender, RenderGate, renderJob, type RenderSettings } from "./mod.ts";

const MIB = 2 ** 20;
const object = (name: string | number) => `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a${name}}\n`;
const times = (count: number, text: (i: number) => string) => Array.from({ length: count }, (_, i) => text(i));
const aliases = (count: number) => `text: &t ${"x".repeat(500_000)}\ncopies:\n${"- *t\n".repeat(count)}`;

/** Renders plain manifests, which needs no engine. The files are named by their position. */
async function render(texts: readonly string[], settings: RenderSettings = {}) {
  const files = new ListedFiles(texts.map((text, i) => ({ path: `${i}.yaml`, read: async () => Buffer.from(text) })));
  return await renderJob(await prepareRender(files, "", settings, { releaseName: "a" }), {
    engines: {} as Engines,
  });
}

Deno.test("a manifest with millions of values fails by name", async () => {
  await assert.rejects(
    render([`${object(0)}x:\n${"- {a: 1}\n".repeat(3e6)}`]),
    /0\.yaml:1:1: .*limit of 2,000,000 lines/,
  );
  await assert.rejects(render(["{}".repeat(1.6e6)]), /0\.yaml:1:1: .*limit of 1,500,000 values/);
});

Deno.test("the parser stops at its limit, before it reaches the rest of the document", () => {
  assert.throws(() => parseDocuments(`a: [${"1,".repeat(1.1e6)} }`), /limit of 1,000,000 keys and values/);
});

Deno.test("the bytes of aliases count, also across files", async () => {
  await assert.rejects(render([object(0) + aliases(900)]), /0\.yaml:\d+:4: .*limit of 64 MiB.*aliases/);
  await assert.rejects(render([object(0) + aliases(9)]), /0\.yaml:1: ConfigMap "a0" exceeds .*3 MiB for one object/);
  await assert.rejects(render(times(30, (i) => object(i) + aliases(4))), /26\.yaml:\d+:\d+: .*limit of 64 MiB[^(]*$/);
});

Deno.test("values count across calls that share a budget", () => {
  for (const text of ["[1, 2, 3]", "a: [1, 2]", "a: &a 1\nb: [*a]"]) {
    const budget = new ParseBudget();
    budget.spend(0, 1_500_000 - 4);
    parseDocuments(text, { budget });
    assert.throws(() => parseDocuments(text, { budget, file: "b" }), /b:1:\d+: .*limit of 1,500,000 values/);
  }
});

Deno.test("deep nesting fails with a message, also in JSON and through aliases", async () => {
  const nest = (inner: string, depth = 400) => "[".repeat(depth) + inner + "]".repeat(depth);
  const chain = times(25, (i) => `k${i}: &a${i} ${nest(i > 0 ? `*a${i - 1}` : "")}\n`).join("");
  for (const text of [nest("", 200_000), "[".repeat(400_000), chain]) {
    await assert.rejects(render([text]), /0\.yaml:\d+:\d+: nesting exceeds \d+ levels/);
  }
});

Deno.test("common annotations count once per object", async () => {
  const commonAnnotations = { a: "x".repeat(MIB) };
  await assert.rejects(render(times(70, object), { commonAnnotations }), /63\.yaml:1: .*limit of 64 MiB/);
});

Deno.test("aliases in a variable's value count", async () => {
  const variables = { A: `[&t ${"x".repeat(500_000)}${", *t".repeat(900)}]` };
  await assert.rejects(
    render([`${object(0)}x: \${A}`], { substitute: { strict: true, variables } }),
    /ConfigMap "a0": after substitution, .*limit of 64 MiB/,
  );
});

Deno.test("only the first problems are collected", async () => {
  await assert.rejects(render(["a: 1\n---\n".repeat(1000)]), /and at least 99 more/);
});

Deno.test("files that are too large in total are not read", async () => {
  const files = new ListedFiles(
    ["a.yaml", "b.yaml"].map((path) => ({ path, size: 40 * MIB, read: () => assert.fail() })),
  );
  await assert.rejects(
    prepareRender(files, "", {}, { releaseName: "a" }),
    /b\.yaml: .*limit of 64 MiB.*render\.include/,
  );
});

Deno.test("large renders take turns, and small ones do not wait", async () => {
  const gate = new RenderGate();
  const log: string[] = [];
  const start = (path: string, size: number) => {
    const meter = gate.enter();
    const read = async () => (log.push(path), new Uint8Array(size));
    return { meter, read: meter.files(new ListedFiles([{ path, size, read }])).file(path)!.read() };
  };
  const first = start("first", 20 * MIB);
  const second = start("second", 20 * MIB);
  await first.read;
  await start("medium", 5 * MIB).read;
  await start("small", 1).read;
  assert.deepEqual(log, ["first", "medium", "small"]);
  first.meter[Symbol.dispose]();
  await second.read;
});

Deno.test("the numbers of objects and of chart dependencies are limited", async () => {
  const items = times(50_001, (i) => `{"metadata":{"name":"a${i}"}}`).join();
  await assert.rejects(
    render([`{"apiVersion":"v1","kind":"ConfigMapList","items":[${items}]}`]),
    /limit of 50,000 objects/,
  );
  const read = async () => Buffer.from(`dependencies: [${"{name: a},".repeat(1001)}]`);
  await assert.rejects(
    prepareRender(new ListedFiles([{ path: "Chart.yaml", read }]), "", {}, { releaseName: "a" }),
    /Chart\.yaml: .*limit of 1,000 dependencies/,
  );
});

Deno.test("Jsonnet imports are read once, and only until they exceed the size limit", async () => {
  const reads: string[] = [];
  const prepare = (size: number) => {
    const files = times(10, (i) => i === 0 ? "0.jsonnet" : `${i}.libsonnet`).map((path, i) => ({
      path,
      read: async () => (reads.push(path), Buffer.from(`import "${i + 1}.libsonnet"`.padEnd(size))),
    }));
    reads.length = 0;
    return prepareRender(new ListedFiles(files), "", { jsonnet: {} }, { releaseName: "a" });
  };
  await prepare(100);
  assert.equal(reads.length, 10);
  await assert.rejects(prepare(33 * MIB), /1\.libsonnet: the source files exceed the limit of 64 MiB/);
  assert.equal(reads.length, 2);
});

Deno.test("listing a directory preserves the order and omits directories with a similar name", () => {
  const paths = ["a0/x", "a/z", "a.b/x", "a/b/x", "b/a/x", "a-b", "a/a"];
  const files = new ListedFiles(paths.map((path) => ({ path, read: async () => new Uint8Array() })));
  assert.deepEqual(files.listFiles("a").map(({ path }) => path), ["a/z", "a/b/x", "a/a"]);
});

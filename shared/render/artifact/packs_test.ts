import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { DiskArtifactStore } from "./mod.ts";

const ALL = Array.from({ length: 520 }, (_, i) => `file-${1000 + i}`);
const GRACE_MS = 1000;

/** Two stores share the directory, as two processes do. Each file contains its own name. */
function start() {
  const dir = mkdtempSync(join(tmpdir(), "convoy-packs-"));
  const clock = new FakeClock();
  const open = () => new DiskArtifactStore(dir, { clock, graceMs: GRACE_MS });
  const list = (folder: string) =>
    readdirSync(join(dir, "artifacts", folder), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name)).sort();
  return { clock, one: open(), two: open(), list, [Symbol.dispose]: () => rmSync(dir, { recursive: true }) };
}

function put(store: DiskArtifactStore, names: string[], beforeEnd = async () => {}) {
  return store.putEntries(async function* () {
    for (const path of names) yield { path, executable: false, data: new TextEncoder().encode(path) };
    await beforeEnd();
  }());
}

async function read(store: DiskArtifactStore, digest: string) {
  const texts = [];
  for (const file of await store.files({ digest, revision: "main@sha1:c1", lastUpdateTime: "" }, "")) {
    texts.push(new TextDecoder().decode(await file.read()));
  }
  return texts;
}

Deno.test("many small files are stored once, in few files that another process can read", async () => {
  using setup = start();
  const { one, two, list } = setup;
  assert.deepEqual(await read(two, await put(one, ALL)), ALL);
  assert.deepEqual(await read(one, await put(two, [...ALL, "new"])), [...ALL, "new"]);
  assert.deepEqual([list("packs").length, list("blobs").length], [4, 9]);
});

Deno.test("a prune deletes a mostly unused pack, and keeps its used files", async () => {
  using setup = start();
  const { clock, one, two, list } = setup;
  await put(one, ALL);
  const kept = ALL.slice(0, 260);
  const digest = await put(two, kept);
  await one.prune(new Set());
  assert.equal(list("packs").length, 4);
  for (const _ of [1, 2]) {
    await clock.advance(2 * GRACE_MS);
    await one.prune(new Set([digest]));
    assert.deepEqual([list("packs").length, list("blobs").length], [2, 4]);
    for (const store of [one, two]) assert.deepEqual(await read(store, digest), kept);
  }
  await one.prune(new Set());
  assert.deepEqual([list("packs"), list("blobs")], [[], []]);
});

Deno.test("a prune keeps the old packs that an unfinished artifact uses", async () => {
  using setup = start();
  const { clock, one, two } = setup;
  await put(one, ALL);
  await clock.advance(2 * GRACE_MS);
  assert.deepEqual(await read(two, await put(one, ALL, () => two.prune(new Set()))), ALL);
});

const DAMAGE = {
  missing: (path: string) => rmSync(path),
  truncated: (path: string) => truncateSync(path, 1000),
  zeroed: (path: string) => writeFileSync(path, new Uint8Array(4096)),
};
for (const [kind, damage] of Object.entries(DAMAGE)) {
  for (const [position, part] of ["content", "index"].entries()) {
    Deno.test(`one fetch repairs a pack whose ${part} is ${kind}`, async () => {
      using setup = start();
      const { one, two, list } = setup;
      const digest = await put(one, ALL);
      damage(list("packs")[position]!);
      assert.equal(await two.has(digest), false);
      await put(two, ALL);
      for (const store of [one, two]) assert.deepEqual(await read(store, digest), ALL);
    });
  }
}

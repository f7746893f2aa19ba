import assert from "node:assert/strict";
import type { StoredValue } from "./contract.ts";
import { MemoryStorage } from "./memory.ts";
import {
  computeStorageDigest,
  listStoragePages,
  migrateStorage,
  type MigrationSource,
  type MigrationTarget,
} from "./migrate.ts";

async function createStore(objects: Record<string, string>): Promise<MemoryStorage> {
  const store = new MemoryStorage();
  for (const [key, value] of Object.entries(objects)) await store.create(key, value);
  return store;
}

const toSource = (store: MemoryStorage): MigrationSource => ({
  pages: () => listStoragePages(store),
  revision: () => store.currentRevision(),
});

/** A migration target that records the calls that it receives. */
class RecordingTarget implements MigrationTarget {
  readonly done: string[] = [];
  readonly objects = new Map<string, string>();
  async begin(revision: number) {
    this.done.push(`begin ${revision}`);
  }
  checkSize(key: string, value: string) {
    if (value === "too large") throw new Error(`Cannot store ${key}`);
  }
  async put(key: string, value: string, { ttlSeconds }: { ttlSeconds?: number }) {
    this.objects.set(key, value);
    if (ttlSeconds) this.done.push(`${key} for ${ttlSeconds} s`);
  }
  async *pages(): AsyncGenerator<StoredValue[]> {
    const keys = [...this.objects.keys()].sort();
    yield keys.map((key) => ({ key, value: this.objects.get(key)!, revision: 1 }));
  }
  revision = async () => 99;
  async end() {
    this.done.push("end");
  }
}

const writeOptions = (key: string) => (key.startsWith("/events/") ? { ttlSeconds: 60 } : {});

Deno.test("migrateStorage copies all pages above the source revision and completes the target last", async () => {
  const objects = Object.fromEntries(
    Array.from({ length: 450 }, (_, i) => [`/a/${String(i).padStart(4, "0")}`, `v${i}`]),
  );
  const store = await createStore({ ...objects, "/events/e": "event" });
  const target = new RecordingTarget();
  const phases = new Set<string>();
  const report = await migrateStorage(toSource(store), target, {
    writeOptions,
    onProgress: (phase) => phases.add(phase),
  });
  assert.deepEqual(target.done, [`begin ${await store.currentRevision() + 1}`, "/events/e for 60 s", "end"]);
  assert.deepEqual(Object.fromEntries(target.objects), { ...objects, "/events/e": "event" });
  assert.equal(report.objects, 451);
  assert.equal(report.digest, (await computeStorageDigest(target.pages())).digest);
  assert.deepEqual(report.revisions, { source: await store.currentRevision(), target: 99 });
  assert.deepEqual([...phases], ["read", "copy", "compare"]);
});

Deno.test("migrateStorage detects an oversized object before modifying the target", async () => {
  const target = new RecordingTarget();
  const store = await createStore({ "/a": "1", "/b": "too large" });
  await assert.rejects(migrateStorage(toSource(store), target, { writeOptions }), /Cannot store \/b/);
  assert.deepEqual([target.done, target.objects.size], [[], 0]);
});

Deno.test("migrateStorage does not complete if the source changes or the target differs", async () => {
  const cases: [
    name: string,
    interfere: (store: MemoryStorage, target: RecordingTarget) => unknown,
    message: RegExp,
  ][] = [
    [
      "a write to the source",
      (store) => store.create("/a/9", "late"),
      /the source changed during the migration\. Stop all/,
    ],
    ["an extra object", (_, target) => target.objects.set("/a/9", "other"), /\(3 objects\) differs .* \(2 objects/],
    ["a modified value", (_, target) => target.objects.set("/a/1", "other"), /\(2 objects\) differs .* \(2 objects/],
    ["a missing object", (_, target) => target.objects.delete("/a/1"), /\(1 objects\) differs .* \(2 objects/],
  ];
  for (const [name, interfere, message] of cases) {
    const store = await createStore({ "/a/1": "1", "/a/2": "2" });
    const target = new RecordingTarget();
    const put = target.put.bind(target);
    target.put = async (key, value, options) => {
      await put(key, value, options);
      if (key === "/a/2") await interfere(store, target);
    };
    await assert.rejects(migrateStorage(toSource(store), target, { writeOptions }), message, name);
    assert.ok(!target.done.includes("end"), name);
  }
});

Deno.test("computeStorageDigest distinguishes stores whose concatenated keys and values are equal", async () => {
  const digests = new Set<string>();
  for (
    const objects of [{ "/a": "b1:c" }, { "/ab": "1:c" }, { "/a": "b", "1:c": "" }, { "/a": "", "/b": "" }, {
      "/a": "/b",
    }, {}]
  ) {
    digests.add((await computeStorageDigest(listStoragePages(await createStore(objects)))).digest);
  }
  assert.equal(digests.size, 6);
});

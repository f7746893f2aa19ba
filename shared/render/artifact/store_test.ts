import assert from "node:assert/strict";
import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { putDirectory } from "../../../tests/support/render/directory.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { ListedFiles } from "../pipeline/files/source_files.ts";
import { ArtifactError, DiskArtifactStore, type NewEntry, sha256 } from "./mod.ts";

async function withFolder(run: (folder: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "convoy-artifact-"));
  try {
    await run(folder);
  } finally {
    await rm(folder, { recursive: true });
  }
}

async function write(root: string, files: Record<string, string>): Promise<string> {
  for (const [path, content] of Object.entries(files)) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), content);
  }
  return root;
}

const ref = (digest: string) => ({ digest, revision: "main@sha1:c1", lastUpdateTime: "2026-01-01T00:00:00Z" });
const text = async (file: { read(): Promise<Uint8Array> }) => new TextDecoder().decode(await file.read());
const problem = (name: string, message = /./) => (e: unknown) =>
  e instanceof ArtifactError && e.problem === name && message.test(e.message);

Deno.test("DiskArtifactStore stores a directory and lists its files in byte order", () =>
  withFolder(async (dir) => {
    const source = await write(join(dir, "src"), {
      "b.yaml": "b",
      "a/z.yaml": "z",
      "a.yaml": "a",
      "é": "",
    });
    const store = new DiskArtifactStore(join(dir, "data"));
    const digest = await putDirectory(store, source);
    assert.match(digest, /^sha256:[0-9a-f]{64}$/);
    assert.ok(await store.has(digest));
    assert.deepEqual((await store.files(ref(digest), "")).map((f) => f.path), ["a.yaml", "a/z.yaml", "b.yaml", "é"]);
    const [file] = await store.files(ref(digest), "./a/");
    assert.equal(file!.path, "a/z.yaml");
    assert.equal(await text(file!), "z");
    assert.deepEqual((await store.files(ref(digest), "b.yaml")).map((f) => f.path), ["b.yaml"]);
    await assert.rejects(store.files(ref(digest), "nope"), problem("NotFound", /the root contains "a"/));
    await assert.rejects(store.files(ref(digest), "../x"), problem("Unsafe"));
  }));

Deno.test("files() follows directory symlinks on request and skips loops", () =>
  withFolder(async (dir) => {
    const source = await write(join(dir, "src"), { "lib/a.yaml": "a", "web/b.yaml": "b" });
    await symlink("../lib", join(source, "web/lib"));
    await symlink("../web", join(source, "lib/web"));
    await symlink("..", join(source, "lib/up"));
    const store = new DiskArtifactStore(join(dir, "data"));
    const digest = await putDirectory(store, source);
    assert.deepEqual((await store.files(ref(digest), "")).map((f) => f.path), ["lib/a.yaml", "web/b.yaml"]);
    const files = await store.files(ref(digest), "", { linked: true });
    assert.deepEqual(files.map((f) => [f.path, f.linkedAt]), [
      ["lib/a.yaml", undefined],
      ["web/b.yaml", undefined],
      ["lib/web/b.yaml", "lib/web"],
      ["web/lib/a.yaml", "web/lib"],
    ]);
    assert.equal(await text(files[3]!), "a");
  }));

Deno.test("an artifact's digest depends on content, path and mode, but not on time or order", () =>
  withFolder(async (dir) => {
    const store = new DiskArtifactStore(join(dir, "data"));
    const one = await putDirectory(store, await write(join(dir, "1"), { a: "x", b: "y" }));
    assert.equal(await putDirectory(store, await write(join(dir, "2"), { b: "y", a: "x" })), one);
    assert.notEqual(await putDirectory(store, await write(join(dir, "3"), { b: "y", c: "x" })), one);
    assert.notEqual(await putDirectory(store, await write(join(dir, "4"), { a: "x" })), one);
    await Deno.chmod(join(dir, "1", "a"), 0o755);
    assert.notEqual(await putDirectory(store, join(dir, "1")), one);
  }));

Deno.test("a symlink is readable only if its target is within the root", () =>
  withFolder(async (dir) => {
    await writeFile(join(dir, "secret"), "TOP");
    const source = await write(join(dir, "src"), { "chart/Chart.yaml": "c", "bin/a": "exe" });
    await symlink("../../../../etc/passwd", join(source, "chart/values.yaml"));
    await symlink("../../secret", join(source, "chart/near.yaml"));
    await symlink("/etc/passwd", join(source, "chart/absolute.yaml"));
    await symlink("loop.yaml", join(source, "chart/loop.yaml"));
    await symlink("a", join(source, "bin/b"));
    await symlink("../bin", join(source, "chart/bin"));
    const store = new DiskArtifactStore(join(dir, "data"));
    const digest = await putDirectory(store, source);
    const files = new Map((await store.files(ref(digest), "")).map((f) => [f.path, f]));
    for (const name of ["values", "near", "absolute", "loop"]) {
      const path = `chart/${name}.yaml`;
      await assert.rejects(files.get(path)!.read(), problem("Unsafe", new RegExp(`"${path}"`)));
    }
    assert.equal(await text(files.get("bin/b")!), "exe");
    assert.ok(!files.has("chart/bin"), "a directory symlink must not be listed as a file");
    assert.equal(await text((await store.files(ref(digest), "chart/bin/a"))[0]!), "exe");
    await assert.rejects(store.files(ref(digest), "chart/near.yaml/x"), problem("Unsafe"));
  }));

Deno.test("DiskArtifactStore enforces its limits", () =>
  withFolder(async (dir) => {
    const source = await write(join(dir, "src"), { a: "12345", b: "12345", c: "1" });
    const put = (limits: object) => putDirectory(new DiskArtifactStore(join(dir, "data"), { limits }), source);
    await assert.rejects(put({ fileBytes: 4 }), problem("TooLarge", /at most 4/));
    await assert.rejects(put({ totalBytes: 10 }), problem("TooLarge", /more than 10 bytes/));
    await assert.rejects(put({ entries: 2 }), problem("TooLarge", /more than 2 files/));
    await put({ fileBytes: 5, totalBytes: 11, entries: 3 });
  }));

Deno.test("DiskArtifactStore handles concurrent writes of the same artifact", () =>
  withFolder(async (dir) => {
    const source = await write(join(dir, "src"), { a: "x", b: "y" });
    const store = new DiskArtifactStore(join(dir, "data"));
    const digests = await Promise.all(Array.from({ length: 8 }, () => putDirectory(store, source)));
    assert.equal(new Set(digests).size, 1);
    assert.equal(await text((await store.files(ref(digests[0]!), "a"))[0]!), "x");
    assert.deepEqual(await readdir(join(dir, "data/artifacts/tmp")), []);
  }));

Deno.test("DiskArtifactStore deletes the temporary files of a killed process at startup", () =>
  withFolder(async (dir) => {
    const source = await write(join(dir, "src"), { a: "x" });
    const digest = await putDirectory(new DiskArtifactStore(dir), source);
    const tempDir = join(dir, "artifacts/tmp");
    await writeFile(join(tempDir, "4194303-half"), "ha");
    await writeFile(join(tempDir, `${Deno.pid}-half`), "ha");
    const store = new DiskArtifactStore(dir);
    await store.start();
    assert.deepEqual(await readdir(tempDir), []);
    assert.ok(await store.has(digest));
  }));

Deno.test("DiskArtifactStore discards a corrupt tree or blob and can store it again", () =>
  withFolder(async (dir) => {
    const source = await write(join(dir, "src"), { a: "content" });
    const digest = await putDirectory(new DiskArtifactStore(dir), source);
    const tree = join(dir, "artifacts/trees", digest.slice(7));
    await writeFile(tree, (await readFile(tree, "utf8")).replace('"a"', '"b"'));
    assert.equal(await new DiskArtifactStore(dir).has(digest), false);

    const store = new DiskArtifactStore(dir);
    await putDirectory(store, source);
    const [folder] = await readdir(join(dir, "artifacts/blobs"));
    const [blob] = await readdir(join(dir, "artifacts/blobs", folder!));
    await writeFile(join(dir, "artifacts/blobs", folder!, blob!), "CONTENT");
    const [file] = await store.files(ref(digest), "");
    await assert.rejects(file!.read(), problem("Corrupt"));
    assert.equal(await store.has(digest), false, "a source fetches an artifact again only if it is missing");
    await putDirectory(store, source);
    assert.equal(await text(file!), "content");
  }));

Deno.test("DiskArtifactStore.prune() retains referenced and recent artifacts with all their files", () =>
  withFolder(async (dir) => {
    const clock = new FakeClock(Date.now());
    const store = new DiskArtifactStore(dir, { clock, graceMs: 1000 });
    const one = await putDirectory(store, await write(join(dir, "1"), { shared: "s", one: "1" }));
    const two = await putDirectory(store, await write(join(dir, "2"), { shared: "s", two: "2" }));
    await clock.advance(5000);
    const three = await putDirectory(store, await write(join(dir, "3"), { three: "3" }));
    await store.prune(new Set([two]));
    assert.deepEqual([await store.has(one), await store.has(two), await store.has(three)], [false, true, true]);
    for (const file of await store.files(ref(two), "")) await file.read();
    for (const file of await store.files(ref(three), "")) await file.read();
    const blobs = await readdir(join(dir, "artifacts/blobs"), { recursive: true, withFileTypes: true });
    assert.equal(blobs.filter((b) => b.isFile()).length, 3);
  }));

Deno.test("DiskArtifactStore forgets an artifact that is pruned while it is being read", () =>
  withFolder(async (dir) => {
    const clock = new FakeClock(Date.now());
    const store = new DiskArtifactStore(dir, { clock, graceMs: 1000 });
    const source = await write(join(dir, "src"), { a: "1" });
    for (let round = 0; round < 20; round++) {
      const digest = await putDirectory(store, source);
      await clock.advance(5000);
      const pruned = store.prune(new Set()).then(() => true);
      const reads = [];
      do reads.push(store.has(digest)); while (!await Promise.race([pruned, setImmediate(false)]));
      await Promise.all(reads);
      assert.equal(await store.has(digest), false);
    }
  }));

Deno.test("DiskArtifactStore reports NotFound for a missing artifact without a URL", () =>
  withFolder(async (dir) => {
    const store = new DiskArtifactStore(dir);
    await assert.rejects(store.files(ref(`sha256:${"0".repeat(64)}`), ""), problem("NotFound", /reports no URL/));
    await assert.rejects(store.has("../../etc/passwd"), problem("NotFound"));
  }));

Deno.test("DiskArtifactStore.putEntries() accepts entries in any order and rejects unsafe paths", () =>
  withFolder(async (dir) => {
    const source = await write(join(dir, "src"), { "b/f": "x", a: "y" });
    await symlink("b/f", join(source, "l"));
    const store = new DiskArtifactStore(join(dir, "data"));
    const data = (text: string) => ({ executable: false, data: new TextEncoder().encode(text) });
    async function* entries(...more: NewEntry[]) {
      yield* [{ path: "l", link: "b/f" }, { path: "a", ...data("y") }, { path: "b/f", ...data("x") }, ...more];
    }
    assert.equal(await store.putEntries(entries()), await putDirectory(store, source));
    for (const path of ["../x", "/x", "a/x", "a", "l/x", "b//x", ""]) {
      await assert.rejects(store.putEntries(entries({ path, ...data("z") })), problem("Unsafe"));
    }
    const base = { digest: await store.putEntries(entries()), removed: [] };
    for (const path of ["../x", "a/x", "a", "l/x", "b"]) {
      await assert.rejects(store.putEntries(ReadableStream.from([{ path, ...data("z") }]), base), problem("Unsafe"));
    }
  }));

Deno.test("changedPaths() lists added, modified and removed files, also where a symlink shows them", () =>
  withFolder(async (dir) => {
    const store = new DiskArtifactStore(join(dir, "data"));
    const source = await write(join(dir, "src"), { "lib/a": "1", "lib/b": "1", gone: "1", z: "1" });
    for (const [name, target] of Object.entries({ all: "lib", one: "lib/a", same: "lib/b" })) {
      await symlink(target, join(source, name));
    }
    const before = ref(await putDirectory(store, source));
    for (const name of ["gone", "z"]) await rm(join(source, name));
    const after = ref(await putDirectory(store, await write(source, { "lib/a": "2", new: "1" })));
    const expected = ["all/a", "gone", "lib/a", "new", "one", "z"];
    assert.deepEqual((await store.changedPaths(before, after))!.sort(), expected);
    assert.deepEqual((await store.changedPaths(after, before))!.sort(), expected);
    assert.deepEqual(await store.changedPaths(after, after), []);
    assert.equal(await store.changedPaths(ref(`sha256:${"0".repeat(64)}`), after), undefined);
  }));

Deno.test("index() finds the same files as a complete listing, and the digest is that of released versions", () =>
  withFolder(async (dir) => {
    const store = new DiskArtifactStore(join(dir, "data"));
    const paths = ["a-b/c", "a.b", "a/b/c", "a/c", "a0", "é/x", "\uff21/x", "😀/x"];
    const source = await write(join(dir, "src"), Object.fromEntries(paths.map((path) => [path, path])));
    const lines = paths.map((path) => `100644 ${sha256(path)} ${path}\0`);
    assert.equal(await putDirectory(store, source), `sha256:${sha256(lines.join(""))}`);
    await symlink("c", join(source, "a/link"));
    await symlink("../../outside", join(source, "a/unsafe"));
    const artifact = ref(await putDirectory(store, source));
    const views = [(await store.index(artifact))!, new ListedFiles(await store.files(artifact, "", { linked: true }))];
    for (
      const path of [...paths, ...paths.map(dirname), "", "..", "./a/", "a/link", "a/unsafe", "./a0", "a/b/..", "b"]
    ) {
      const [actual, expected] = views.map((v) => JSON.stringify([v.file(path), v.isFolder(path), v.listFiles(path)]));
      assert.equal(actual, expected, path);
    }
    await symlink("a", join(source, "folder"));
    assert.equal(await store.index(ref(await putDirectory(store, source))), undefined);
  }));

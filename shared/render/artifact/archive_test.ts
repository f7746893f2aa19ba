import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { constants, gzipSync, zstdCompressSync } from "node:zlib";
import { packTar, type TarEntry } from "modern-tar";
import { ArtifactError, defaultLimits, DiskArtifactStore, packTarGz, type TreeEntry, unpackTar } from "./mod.ts";

async function unpack(entries: TarEntry[], options: { links?: "inside" | "any"; limits?: object } = {}) {
  const tar = await packTar(entries);
  return await unpackBytes(new Blob([tar]).stream().pipeThrough(new CompressionStream("gzip")), options);
}
async function unpackBytes(stream: ReadableStream<Uint8Array>, options: { links?: "inside" | "any"; limits?: object }) {
  const contents: string[] = [];
  const limits = { ...defaultLimits, ...options.limits };
  const sink = (_: string, data: Uint8Array) => Promise.resolve(void contents.push(new TextDecoder().decode(data)));
  const tree = await unpackTar(stream, sink, { limits, links: options.links ?? "inside" });
  return { tree, contents };
}
const file = (name: string, body = "x"): TarEntry => ({ header: { name, type: "file", size: body.length }, body });
const link = (name: string, linkname: string): TarEntry => ({ header: { name, type: "symlink", linkname, size: 0 } });
const hard = (name: string, linkname: string): TarEntry => ({ header: { name, type: "link", linkname, size: 0 } });
const isUnsafeEntry = (entry: string) => (e: unknown) =>
  e instanceof ArtifactError && e.problem === "Unsafe" && e.message.includes(`"${entry}"`);

Deno.test("a symlink within the root is preserved", async () => {
  const { tree, contents } = await unpack([file("bin/a", "exe"), link("bin/b", "a")]);
  assert.deepEqual(tree.map((e) => [e.path, e.mode, e.link]), [["bin/a", "100644", undefined], [
    "bin/b",
    "120000",
    "a",
  ]]);
  assert.deepEqual(contents, ["exe"]);
});

Deno.test("an archive with an escaping or conflicting entry is rejected, and the error names the entry", async () => {
  await assert.rejects(unpack([link("out", "/tmp/victim"), file("out/x")]), isUnsafeEntry("out"));
  await assert.rejects(unpack([link("l1", "l2"), link("l2", "../.."), file("l1/x")]), isUnsafeEntry("l2"));
  await assert.rejects(unpack([link("l1", "l2"), file("l1/x")]), isUnsafeEntry("l1/x"));
  await assert.rejects(unpack([file("../x")]), isUnsafeEntry("../x"));
  await assert.rejects(unpack([file("/abs")]), isUnsafeEntry("/abs"));
  await assert.rejects(unpack([hard("h", "../../etc/passwd")]), isUnsafeEntry("h"));
  await assert.rejects(unpack([file("a"), file("a")]), isUnsafeEntry("a"));
  await assert.rejects(unpack([file("a/../../x")]), isUnsafeEntry("a/../../x"));
  await assert.rejects(unpack([link("out", "/tmp"), file("out/x")], { links: "any" }), isUnsafeEntry("out/x"));
});

Deno.test("redundant path components and hard links to symlinks within the root are accepted", async () => {
  const { tree } = await unpack([file("./a/./x"), file("a//y"), link("a/l", "x"), hard("b", "a/l"), link("c", "a/x")]);
  assert.deepEqual(tree.map((e) => [e.path, e.link]), [
    ["a/x", undefined],
    ["a/y", undefined],
    ["a/l", "x"],
    ["b", "x"],
    ["c", "a/x"],
  ]);
  // The hard link copies the symlink to the root, where its relative target escapes.
  await assert.rejects(unpack([file("x"), link("a/l", "../x"), hard("b", "a/l")]), isUnsafeEntry("b"));
  await assert.rejects(unpack([file("//x")]), isUnsafeEntry("/x"));
});

Deno.test("unpackTar() accepts directories, a leading ./ and hard links to earlier files", async () => {
  const { tree } = await unpack([
    { header: { name: "./", type: "directory", size: 0 } },
    { header: { name: "./a/", type: "directory", size: 0 } },
    file("./a/f", "data"),
    hard("a/g", "./a/f"),
  ]);
  assert.deepEqual(tree.map((e) => e.path), ["a/f", "a/g"]);
  assert.equal(tree[0]!.sha256, tree[1]!.sha256);
});

Deno.test("unpackTar() rejects devices, oversized archives and truncated archives", async () => {
  await assert.rejects(
    unpack([{ header: { name: "dev", type: "character-device", size: 0 } }]),
    isUnsafeEntry("dev"),
  );
  const large = (e: unknown) => e instanceof ArtifactError && e.problem === "TooLarge";
  await assert.rejects(unpack([file("a", "12345")], { limits: { fileBytes: 4 } }), large);
  await assert.rejects(unpack([file("a"), file("b")], { limits: { entries: 1 } }), large);
  const complete = new Uint8Array(
    await new Response(
      new Blob([await packTar([file("a", "x".repeat(5000))])]).stream().pipeThrough(
        new CompressionStream("gzip"),
      ),
    ).arrayBuffer(),
  );
  const corrupt = (e: unknown) => e instanceof ArtifactError && e.problem === "Corrupt";
  await assert.rejects(unpackBytes(new Blob([complete.slice(0, complete.length / 2)]).stream(), {}), corrupt);
  await assert.rejects(unpackBytes(new Blob(["no archive"]).stream(), {}), corrupt);
});

Deno.test("packTarGz() and unpackTar() round-trip a tree with long names and escaping symlinks", async () => {
  const entry = (path: string, more: Partial<TreeEntry>): TreeEntry => ({
    path,
    mode: "100644",
    sha256: "",
    size: 3,
    ...more,
  });
  const entries = [
    entry(`${"long/".repeat(60)}é.yaml`, {}),
    entry("run", { mode: "100755" }),
    entry("out", { mode: "120000", link: "../../etc/passwd", size: 16 }),
  ];
  const stream = packTarGz(entries, () => Promise.resolve(new TextEncoder().encode("abc")));
  const { tree } = await unpackBytes(stream, { links: "any" });
  assert.deepEqual(tree.map((e) => ({ ...e, sha256: "" })), entries);
});

/** Unpacks an archive into a temporary store and returns the stored paths. */
async function put(archive: Uint8Array, options: { strip?: number; limits?: object } = {}): Promise<string[]> {
  const folder = await Deno.makeTempDir({ prefix: "convoy-archive-" });
  try {
    const store = new DiskArtifactStore(folder, { limits: options.limits ?? {} });
    const digest = await store.putArchive(new Blob([archive as Uint8Array<ArrayBuffer>]).stream(), options);
    return (await store.files({ digest, revision: "r", lastUpdateTime: "" }, "")).map((file) => file.path);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test("putArchive() accepts plain tars, multi-member gzip and tars without an end marker", async () => {
  const tar = await packTar([file("b/x"), file("a")]) as Uint8Array;
  const half = tar.length / 2;
  for (
    const archive of [
      tar,
      gzipSync(tar),
      Buffer.concat([gzipSync(tar.subarray(0, half)), gzipSync(tar.subarray(half))]),
    ]
  ) {
    assert.deepEqual(await put(archive), ["a", "b/x"]);
  }
  assert.deepEqual(await put(tar.subarray(0, tar.length - 1024)), ["a", "b/x"]);
  await assert.rejects(put(tar.subarray(0, 700)), { problem: "Corrupt" });
  await assert.rejects(put(new Uint8Array()), { problem: "Corrupt" });
});

Deno.test("putArchive() accepts zstd with multiple frames, skippable frames and small input chunks", async () => {
  const tar = await packTar([file("b/x", "x".repeat(200_000)), file("a")]) as Uint8Array;
  const half = tar.length / 2;
  const checked = { params: { [constants.ZSTD_c_checksumFlag]: 1 } };
  const skipped = Buffer.from("5f2a4d1803000000010203", "hex");
  const frames = Buffer.concat([
    skipped,
    zstdCompressSync(tar.subarray(0, half), checked),
    skipped,
    zstdCompressSync(tar.subarray(half)),
    skipped,
  ]);
  for (const archive of [zstdCompressSync(tar), frames]) assert.deepEqual(await put(archive), ["a", "b/x"]);
  const parts = ReadableStream.from(Array.from(frames, (_, i) => frames.subarray(i, i + 1)));
  assert.equal((await unpackBytes(parts as ReadableStream<Uint8Array>, {})).tree.length, 2);
  const more = Buffer.concat([frames, Buffer.from("more")]);
  const wide = zstdCompressSync(tar, { params: { [constants.ZSTD_c_windowLog]: 30 } });
  for (const bad of [frames.subarray(0, 40), frames.subarray(0, frames.length - 1), more, wide]) {
    await assert.rejects(put(bad), { problem: "Corrupt" });
  }
});

Deno.test("putArchive() strips leading directories from paths and hard link targets", async () => {
  const tar = await packTar([
    { header: { name: "web/", type: "directory", size: 0 } },
    file("web/Chart.yaml"),
    hard("web/copy", "web/Chart.yaml"),
    link("web/link", "Chart.yaml"),
    file("top"),
  ]) as Uint8Array;
  assert.deepEqual(await put(tar, { strip: 1 }), ["Chart.yaml", "copy", "link"]);
  const bad = await packTar([file("web/../../x")]) as Uint8Array;
  await assert.rejects(put(bad, { strip: 1 }), isUnsafeEntry("web/../../x"));
  // After stripping, the chart directory is the root, so this symlink escapes.
  await assert.rejects(put(await packTar([link("web/l", "../x")]) as Uint8Array, { strip: 1 }), isUnsafeEntry("l"));
});

Deno.test("the limits stop decompression bombs of zeros, directories and empty files", async () => {
  const limits = { totalBytes: 10_000, entries: 10 };
  const many = (type: "directory" | "file") =>
    packTar(Array.from({ length: 11 }, (_, i): TarEntry => ({ header: { name: `f${i}`, type, size: 0 } })));
  for (const archive of [new Uint8Array(2 ** 20), await many("directory"), await many("file")] as Uint8Array[]) {
    for (const packed of [gzipSync(archive), zstdCompressSync(archive)]) {
      await assert.rejects(put(packed, { limits }), { problem: "TooLarge" });
    }
  }
});

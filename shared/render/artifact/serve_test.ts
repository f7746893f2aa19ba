import assert from "node:assert/strict";
import { mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { putDirectory } from "../../../tests/support/render/directory.ts";
import { listArtifact } from "../pipeline/mod.ts";
import { ArtifactError, artifactPath, createArtifactHandler, DiskArtifactStore, sha256 } from "./mod.ts";
import { type RequestOptions, sendRequest } from "../../base/net/mod.ts";

async function withStore(run: (fixture: { dir: string; digest: string; store: DiskArtifactStore }) => Promise<void>) {
  const dir = await mkdtemp(join(tmpdir(), "convoy-serve-"));
  try {
    const source = await mkdtemp(join(dir, "src"));
    await writeFile(join(source, "a.yaml"), "a: 1\n");
    await symlink("../../../etc/passwd", join(source, "out.yaml"));
    const store = new DiskArtifactStore(join(dir, "one"));
    await run({ dir, store, digest: await putDirectory(store, source) });
  } finally {
    await rm(dir, { recursive: true });
  }
}

async function withServer(listener: RequestListener, run: (base: string) => Promise<void>): Promise<void> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  try {
    await run(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
}

function withArtifactServer(store: DiskArtifactStore, run: (base: string) => Promise<void>): Promise<void> {
  const handle = createArtifactHandler(store, () => Promise.resolve("key1"));
  return withServer((request, response) => {
    handle(request, response).then((done) => done || response.writeHead(418).end());
  }, run);
}

const ref = (digest: string, url: string) => ({ digest, url, revision: "r", lastUpdateTime: "" });
const failed = (message: RegExp) => (e: unknown) => e instanceof ArtifactError && message.test(e.message);

Deno.test("a store downloads a missing artifact once for concurrent readers", () =>
  withStore(async ({ dir, store, digest }) => {
    await withArtifactServer(store, async (base) => {
      let keyReads = 0;
      const other = new DiskArtifactStore(join(dir, "two"), { accessKey: () => Promise.resolve((keyReads++, "key1")) });
      const lists = await Promise.all([1, 2, 3].map(() => other.files(ref(digest, base + artifactPath(digest)), "")));
      assert.deepEqual(lists[0]!.map((f) => f.path), ["a.yaml", "out.yaml"]);
      assert.equal(new TextDecoder().decode(await lists[2]![0]!.read()), "a: 1\n");
      await assert.rejects(lists[0]![1]!.read(), failed(/points outside the root/));
      assert.equal(keyReads, 1);
      assert.ok(await other.has(digest));
    });
  }));

Deno.test("the artifact endpoint requires GET, the access key and a known digest, and ignores other paths", () =>
  withStore(async ({ store, digest }) => {
    await withArtifactServer(store, async (base) => {
      const status = async (path: string, options?: RequestOptions) => (await sendRequest(base + path, options)).status;
      const headers = { authorization: "Bearer key1" };
      assert.equal(await status(artifactPath(digest)), 401);
      assert.equal(await status(artifactPath(digest), { headers: { authorization: "Bearer key2" } }), 401);
      assert.equal(await status(artifactPath(`sha256:${"0".repeat(64)}`), { headers }), 404);
      assert.equal(await status("/artifacts/..%2f..%2fetc", { headers }), 404);
      assert.equal(await status(artifactPath(digest), { headers, method: "POST" }), 405);
      assert.equal(await status("/healthz", { headers }), 418);
    });
  }));

Deno.test("a failed download reports its cause: wrong key, digest mismatch, redirect or connection failure", () =>
  withStore(async ({ dir, store, digest }) => {
    const createClientStore = (key: string) =>
      new DiskArtifactStore(join(dir, "two"), { accessKey: () => Promise.resolve(key) });
    await withArtifactServer(store, async (base) => {
      const url = base + artifactPath(digest);
      await assert.rejects(
        createClientStore("bad").files(ref(digest, url), ""),
        failed(/HTTP 401; .* different keys from Secret/),
      );
      const other = `sha256:${"1".repeat(64)}`;
      await assert.rejects(createClientStore("key1").files(ref(other, url), ""), failed(/expected sha256:1/));
      assert.equal(await createClientStore("key1").has(other), false);
    });
    await withServer(
      (_, response) => response.writeHead(302, { location: "http://127.0.0.1:1/" }).end(),
      async (base) => {
        await assert.rejects(
          createClientStore("key1").files(ref(digest, base), ""),
          failed(/HTTP 302; expected HTTP 200/),
        );
      },
    );
    await assert.rejects(
      createClientStore("key1").files(ref(digest, "http://127.0.0.1:1/x"), ""),
      failed(/the connection failed/),
    );
    await assert.rejects(
      createClientStore("key1").files(ref(digest, "file:///etc/passwd"), ""),
      failed(/URL must use http or https/),
    );
  }));

Deno.test("a file that was listed earlier is downloaded again after it is lost", () =>
  withStore(({ dir, store, digest }) =>
    withArtifactServer(store, async (base) => {
      const other = new DiskArtifactStore(join(dir, "two"), { accessKey: () => Promise.resolve("key1") });
      const [file] = await other.files(ref(digest, base + artifactPath(digest)), "");
      await rm(join(dir, "two/artifacts/blobs"), { recursive: true });
      await assert.rejects(file!.read(), failed(/will be fetched again/));
      assert.equal(new TextDecoder().decode(await file!.read()), "a: 1\n");
    })
  ));

Deno.test("after a failover, a lost file of a shared listing is downloaded from the new address", () =>
  withStore(async ({ dir, store, digest }) => {
    const other = new DiskArtifactStore(join(dir, "two"), { accessKey: () => Promise.resolve("key1") });
    const read = async (base: string) =>
      await (await listArtifact(other, ref(digest, base + artifactPath(digest)))).file("a.yaml")!.read();
    await withArtifactServer(store, async (successor) => {
      await withArtifactServer(store, async (base) => void await read(base));
      await rm(join(dir, "two/artifacts/blobs"), { recursive: true });
      await assert.rejects(read(successor), failed(/will be fetched again/));
      assert.equal(new TextDecoder().decode(await read(successor)), "a: 1\n");
    });
  }));

Deno.test("a store downloads only what differs from an artifact that it has, unless the server is older", () =>
  withStore(async ({ dir, store }) => {
    const put = (files: Record<string, string>) =>
      store.putEntries(ReadableStream.from(
        Object.entries(files).map(([path, text]) => ({
          path,
          executable: false,
          data: new TextEncoder().encode(text),
        })),
      ));
    const same = Object.fromEntries([..."stuvwxyz"].map((name) => [name, "same"]));
    const other = new DiskArtifactStore(join(dir, "two"), { accessKey: () => Promise.resolve("key1") });
    const download = async (base: string, files: Record<string, string>, beforehand = async () => {}) => {
      const digest = await put(files);
      await beforehand();
      const listed = await other.files(ref(digest, base + artifactPath(digest)), "");
      const texts = await Promise.all(listed.map(async (f) => [f.path, new TextDecoder().decode(await f.read())]));
      assert.deepEqual(Object.fromEntries(texts), files);
    };
    await withArtifactServer(store, async (base) => {
      await download(base, { ...same, a: "1", b: "1", gone: "1" });
      // The server would fail if it read an unchanged file.
      const removeSame = () => rm(join(dir, "one/artifacts/blobs", sha256("same").replace(/^../, "$&/")));
      await download(base, { ...same, a: "2", "b/c": "3" }, removeSame);
    });
    const handle = createArtifactHandler(
      { archive: (digest) => store.archive(digest), archiveChanges: () => Promise.resolve(undefined) },
      () => Promise.resolve("key1"),
    );
    await withServer(handle, (base) => download(base, { ...same, a: "4" }));
  }));

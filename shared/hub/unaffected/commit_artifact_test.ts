import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { GitRepository } from "../../api/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import {
  artifactPath,
  ArtifactRecovery,
  createArtifactHandler,
  DiskArtifactStore,
  type NewEntry,
} from "../../render/artifact/mod.ts";
import { Branch, type BranchCommit, loadCommitArtifact, storeEarlierFiles } from "./mod.ts";

Deno.test("another process gets the files of each commit of an earlier fetch, unless they are pruned", async () => {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
  const accessKey = (): Promise<string> => Promise.resolve("key");
  const source = new DiskArtifactStore(join(folder, "source"));
  const server = stack.use(createServer(createArtifactHandler(source, accessKey)).listen(0, "127.0.0.1"));
  await once(server, "listening");
  const toEntry = (text: string): NewEntry => ({ path: "a", executable: false, data: new TextEncoder().encode(text) });
  const put = (text: string): Promise<string> => source.putEntries(ReadableStream.from([toEntry(text)]));
  const digests = await Promise.all(["4", "3", "2"].map(put));
  const commit = (digit: string, fields: Partial<BranchCommit> = {}): BranchCommit => (
    { revision: `main@sha1:${digit.repeat(40)}`, paths: ["a"], fetchedAt: "", ...fields }
  );
  const earlierFiles = await storeEarlierFiles(source, [{ commit: "3".repeat(40), entry: toEntry("2") }]);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${artifactPath(digests[0]!)}`;
  const branch = new Branch({ status: { artifact: { digest: digests[0], url } } } as GitRepository, [
    commit("4", { isHead: true }),
    commit("3", { isHead: true, artifact: digests[1], earlierFiles }),
    commit("2"),
    commit("1", { isHead: true, artifact: `sha256:${"0".repeat(64)}` }),
    commit("0", { isHead: true }),
  ]);
  const reader = new DiskArtifactStore(join(folder, "reader"), {
    accessKey,
    recovery: new ArtifactRecovery(new FakeClock()),
  });
  for (const age of branch.commits.keys()) {
    const ref = await loadCommitArtifact(reader, branch, age);
    assert.deepEqual([ref?.digest, ref && await reader.has(ref.digest)], [digests[age], digests[age] && true]);
  }
});

/** Checks that the list of skipped submodules changes nothing for a Release that was deployed without it. */
import assert from "node:assert/strict";
import { restoreArtifact } from "../../../controllers/sources/common/restore.ts";
import type { Release } from "../../api/mod.ts";
import {
  type ArtifactRef,
  DiskArtifactStore,
  encodeSkippedSubmodules,
  type NewEntry,
} from "../../render/artifact/mod.ts";
import { listArtifact, prepareRender } from "../../render/pipeline/mod.ts";
import { findSubmodules } from "./submodules.ts";

const FILES = {
  ".gitmodules": '[submodule "old"]\n\tpath = templates/old\n\turl = ../old.git\n',
  "Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0",
  "templates/a.yaml": "",
};

Deno.test("an artifact of an earlier version renders like its successor, and its submodules do not count as changed", async () => {
  const dir = await Deno.makeTempDir();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(dir, { recursive: true }) };
  const store = new DiskArtifactStore(dir);
  const put = async (into: DiskArtifactStore, skipped: Record<string, string> = {}): Promise<ArtifactRef> => {
    async function* list(): AsyncIterable<NewEntry> {
      for (const [path, text] of Object.entries(FILES)) {
        yield { path, executable: false, data: new TextEncoder().encode(text) };
      }
      if (Object.keys(skipped).length > 0) yield encodeSkippedSubmodules(new Map(Object.entries(skipped)));
    }
    return { digest: await into.putEntries(list()), revision: "", lastUpdateTime: "" };
  };
  const old = await put(new DiskArtifactStore(`${dir}/lost`));
  const current = await put(store, { "templates/new": "a1", "templates/old": "b1" });
  const withoutCommits = await put(new DiskArtifactStore(`${dir}/lost`), { "templates/new": "", "templates/old": "" });
  // A suspended source fetches the revision of its lost artifact again.
  for (const lost of [old, withoutCommits]) await restoreArtifact(store, lost, () => Promise.resolve(current));
  const list = (await listArtifact(store, withoutCommits)).file(".convoy-skipped-submodules")!;
  assert.equal(new TextDecoder().decode(await list.read()), "templates/new\0templates/old");
  const identify = async (artifact: ArtifactRef): Promise<string[]> => [
    await store.pathDigest(artifact, "."),
    (await prepareRender(await listArtifact(store, artifact), ".", {}, { releaseName: "web" })).digest,
  ];
  assert.deepEqual(await identify(current), await identify(old));
  for (const lost of [old, withoutCommits]) assert.deepEqual(await store.changedPaths(lost, current), []);

  const find = (artifact: ArtifactRef, source: object) => {
    const release = { metadata: {}, spec: { source: { git: {} }, render: {} }, status: { source } };
    return findSubmodules(store, { artifact, path: "." }, release as unknown as Release);
  };
  const { absent: submodules } = (await find(old, {}))!;
  for (const source of [{ submodules }, { digest: old.digest }]) {
    assert.deepEqual((await find(current, source))?.changed, ["templates/new"]);
  }
});

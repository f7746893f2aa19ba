/** In a shared repository, a commit renders only the Release that it changes. CONVOY_LONG=1 uses 1,000 Releases, except with restarts. */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { type ArtifactFile, DiskArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const COUNT = Deno.env.get("CONVOY_LONG") && !RESTART_MODE ? 1000 : 25;

/** Counts the files that renders read, in this process. */
function countReads(): { paths: Set<string>; stop(): void } {
  const paths = new Set<string>();
  const count = (file: ArtifactFile): ArtifactFile => ({ ...file, read: () => (paths.add(file.path), file.read()) });
  const { index } = DiskArtifactStore.prototype;
  DiskArtifactStore.prototype.index = async function (ref) {
    const found = (await index.call(this, ref))!;
    return {
      ...found,
      file: (path) => found.file(path) && count(found.file(path)!),
      listFiles: (path) => found.listFiles(path).map(count),
    };
  };
  return { paths, stop: () => void (DiskArtifactStore.prototype.index = index) };
}

Deno.test(`changing one path renders only one of ${COUNT} Releases in a repository`, async () => {
  await using system = await startVirtualSystem();
  const reads = countReads();
  try {
    const { client, repository } = system;
    const manifest = (i: number, value: string) =>
      `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a${i}}\ndata: {value: "${value}"}\n`;
    const names = Array.from({ length: COUNT }, (_, i) => `a${i}`);
    await repository.commit(Object.fromEntries(names.map((name, i) => [`apps/${name}/c.yaml`, manifest(i, "1")])));
    await system.addRepository();
    for (const name of names) await system.addRelease(name, { path: `apps/${name}` });
    const waitForCommit = async (commit: string): Promise<Map<string, string>> =>
      await eventually(async () => {
        const { items } = await client.list<Release>(RELEASES, { namespace: NS });
        const applied = items.filter(({ status }) =>
          status?.source?.revision.endsWith(commit) && status.renderRef &&
          status.conditions?.some((c) => c.type === "Applied" && c.status === "True")
        );
        if (applied.length < COUNT) return undefined;
        return new Map(applied.map(({ metadata, status }) => [metadata.name!, status!.renderRef!]));
      }, { timeout: 20_000 + COUNT * 1000, every: 1_000 + 2 * COUNT, on: `all Releases at ${commit}` });
    const before = await waitForCommit(await repository.head());
    assert.equal(reads.paths.size, COUNT);
    reads.paths.clear();
    const after = await waitForCommit(
      await repository.commit({ "apps/a7/c.yaml": manifest(7, "2"), "README.md": "new" }),
    );
    // A restarted controller has to read everything once.
    if (!RESTART_MODE) assert.deepEqual([...reads.paths], ["apps/a7/c.yaml"]);
    assert.deepEqual(names.filter((name) => after.get(name) !== before.get(name)), ["a7"]);
  } finally {
    reads.stop();
  }
});

/** In a shared repository, a commit renders only the Release that it changes. CONVOY_LONG=1 uses 1,000 Releases. */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { DiskArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { RESTART_MODE } from "../../harness/restarts.ts";
import { NS, startSystem } from "../../harness/system.ts";

const COUNT = Deno.env.get("CONVOY_LONG") ? 1000 : 25;

/** Counts the files that renders read, in this process. */
function countReads(): { paths: Set<string>; stop(): void } {
  const paths = new Set<string>();
  const { files } = DiskArtifactStore.prototype;
  DiskArtifactStore.prototype.files = async function (...args) {
    const found = await files.apply(this, args);
    return found.map((file) => ({ ...file, read: () => (paths.add(file.path), file.read()) }));
  };
  return { paths, stop: () => void (DiskArtifactStore.prototype.files = files) };
}

Deno.test(`changing one path renders only one of ${COUNT} Releases in a repository`, async () => {
  const reads = countReads();
  try {
    await using system = await startSystem();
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
      }, { timeout: 20_000 + COUNT * 1000, every: 50 + 2 * COUNT, on: `all Releases at ${commit}` });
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

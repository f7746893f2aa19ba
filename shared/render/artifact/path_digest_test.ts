import assert from "node:assert/strict";
import type { NewEntry } from "./contract.ts";
import { PathDigests } from "./path_digest.ts";
import { DiskArtifactStore } from "./store.ts";
import { sha256, Tree } from "./tree.ts";

/** Builds trees from strings and counts blob reads. A value of the form `-> x` is a symlink. */
class Trees {
  readonly #blobs = new Map<string, string>();
  reads = 0;
  readonly digests = new PathDigests((hash) => {
    this.reads++;
    return Promise.resolve(new TextEncoder().encode(this.#blobs.get(hash)!));
  });

  tree(files: Record<string, string>): Tree {
    return Tree.from(
      Object.entries(files).map(([path, text]) => {
        const link = text.startsWith("-> ") ? text.slice(3) : undefined;
        const hash = sha256(link ?? text);
        this.#blobs.set(hash, text);
        const common = { path, sha256: hash, size: text.length };
        return link === undefined ? { ...common, mode: "100644" } : { ...common, mode: "120000", link };
      }),
    );
  }
}

/** Returns the files whose modification changes the digest of `path`. */
async function findCoveredFiles(files: Record<string, string>, path: string, more: string[] = []): Promise<string[]> {
  const trees = new Trees();
  const before = await trees.digests.get(trees.tree(files), path, more);
  const found: string[] = [];
  for (const file of Object.keys(files)) {
    const changed = files[file]!.startsWith("-> ") ? "text" : `${files[file]}\n# changed`;
    if (await trees.digests.get(trees.tree({ ...files, [file]: changed }), path, more) !== before) found.push(file);
  }
  return found.sort();
}

Deno.test("PathDigests ignores unreferenced files outside the path", async () => {
  const files = {
    "apps/web/a.yaml": "a",
    "apps/web/deep/b.yaml": "b",
    "apps/web2/a.yaml": "a",
    "README.md": "cd ../x",
  };
  assert.deepEqual(await findCoveredFiles(files, "apps/web"), ["apps/web/a.yaml", "apps/web/deep/b.yaml"]);
  assert.deepEqual(await findCoveredFiles(files, "apps/web/a.yaml"), ["apps/web/a.yaml"]);
  assert.equal((await findCoveredFiles(files, "")).length, 4);
  const trees = new Trees();
  const tree = trees.tree(files);
  assert.notEqual(await trees.digests.get(tree, "apps/web"), await trees.digests.get(tree, "apps/web2"));
  assert.equal(await trees.digests.get(tree, "none"), undefined);
  const { "apps/web/a.yaml": a, ...rest } = files;
  const moved = trees.tree({ ...rest, "apps/web/c.yaml": a });
  assert.notEqual(await trees.digests.get(moved, "apps/web"), await trees.digests.get(tree, "apps/web"));
});

Deno.test("PathDigests covers a kustomization's bases, components and files transitively", async () => {
  const files = {
    "apps/web/kustomization.yaml": `resources:
- ../base
- "../../with space/x"
components: [../../components/tls]
configMapGenerator:
- name: c
  files: [settings.ini=../../shared/settings.ini]
# not ../unused
patches:
- path: ../patches/web.yaml   # the usual one
`,
    "apps/base/kustomization.yml": "resources: [d.yaml, ../../crds]",
    "apps/base/d.yaml": "d",
    "apps/patches/web.yaml": "p",
    "apps/patches/other.yaml": "o",
    "apps/unused/x.yaml": "x",
    "components/tls/Kustomization": "kind: Component",
    "crds/c.yaml": "c",
    "shared/settings.ini": "s",
    "shared/other.ini": "o",
    "with space/x/y.yaml": "y",
  };
  const { "apps/unused/x.yaml": _, "apps/patches/other.yaml": __, "shared/other.ini": ___, ...needed } = files;
  assert.deepEqual(await findCoveredFiles(files, "apps/web"), Object.keys(needed).sort());
});

Deno.test("PathDigests resolves plugin references relative to the kustomization", async () => {
  const files = {
    "app/kustomization.yaml": "generators: [plugins/gen.yaml]",
    "app/plugins/gen.yaml": "kind: ConfigMapGenerator\nfiles: [../data/x.txt]",
    "app/plugins/script.yaml": "run: cd ../../lib",
    "data/x.txt": "x",
    "lib/y": "y",
  };
  const needed = ["app/kustomization.yaml", "app/plugins/gen.yaml", "app/plugins/script.yaml", "data/x.txt"];
  assert.deepEqual(await findCoveredFiles(files, "app"), needed);
});

Deno.test("PathDigests covers local chart dependencies and extra paths", async () => {
  const files = {
    "charts/web/Chart.yaml": 'dependencies:\n- name: lib\n  repository: "file://../lib"\n',
    "charts/lib/Chart.yaml": "name: lib",
    "charts/db/Chart.yaml": "name: db",
    "charts/old/requirements.yaml": "dependencies: [{name: db, repository: 'file://../db'}]",
    "components/tls/kustomization.yaml": "",
  };
  assert.deepEqual(await findCoveredFiles(files, "charts/web"), ["charts/lib/Chart.yaml", "charts/web/Chart.yaml"]);
  assert.deepEqual(await findCoveredFiles(files, "charts/old"), [
    "charts/db/Chart.yaml",
    "charts/old/requirements.yaml",
  ]);
  const more = await findCoveredFiles(files, "charts/web", ["../../components/tls", "../../../out"]);
  assert.ok(more.includes("components/tls/kustomization.yaml") && more.length === 3);
});

Deno.test("PathDigests covers symlink targets and tolerates escaping and looping symlinks", async () => {
  const files = {
    "web/values.yaml": "-> ../shared/values.yaml",
    "web/lib": "-> ../lib",
    "web/out": "-> ../../etc/passwd",
    "web/round": "-> round",
    "web/up": "-> .",
    "lib/a.yaml": "a",
    "shared/values.yaml": "v",
    "shared/other.yaml": "o",
    "current": "-> web",
  };
  const needed = Object.keys(files).filter((f) => f !== "shared/other.yaml" && f !== "current").sort();
  assert.deepEqual(await findCoveredFiles(files, "web"), needed);
  assert.deepEqual(await findCoveredFiles(files, "current"), ["current", ...needed].sort());
});

Deno.test("PathDigests reads only the changed file to digest 1,000 paths of a new revision", async () => {
  const trees = new Trees();
  const files: Record<string, string> = {};
  for (let i = 0; i < 1000; i++) {
    files[`apps/a${i}/kustomization.yaml`] = `resources: [../../base, d.yaml]\nnamePrefix: a${i}-`;
    files[`apps/a${i}/d.yaml`] = `d${i}`;
  }
  files["base/kustomization.yaml"] = "resources: []";
  const all = async (tree: Tree) =>
    await Promise.all(Array.from({ length: 1000 }, (_, i) => trees.digests.get(tree, `apps/a${i}`)));
  const before = await all(trees.tree(files));
  trees.reads = 0;
  files["apps/a7/kustomization.yaml"] += "x";
  const after = await all(trees.tree(files));
  assert.deepEqual(after.flatMap((digest, i) => digest === before[i] ? [] : [i]), [7]);
  assert.equal(trees.reads, 1);
});

Deno.test("pathDigest() falls back to the artifact digest if the path does not exist", async () => {
  const dir = await Deno.makeTempDir({ prefix: "convoy-paths-" });
  try {
    const store = new DiskArtifactStore(dir);
    const put = async (files: Record<string, string>) => {
      const digest = await store.putEntries(entries(files));
      return { digest, revision: "main", lastUpdateTime: "" };
    };
    const first = await put({ "a/x": "1", "b/y": "1" });
    const second = await put({ "a/x": "1", "b/y": "2" });
    assert.equal(await store.pathDigest(first, "./a/"), await store.pathDigest(second, "a"));
    assert.notEqual(await store.pathDigest(first, "b"), await store.pathDigest(second, "b"));
    assert.notEqual(await store.pathDigest(first, "a", ["../b"]), await store.pathDigest(second, "a", ["../b"]));
    assert.equal(await store.pathDigest(first, "c"), first.digest);
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});

async function* entries(files: Record<string, string>): AsyncGenerator<NewEntry> {
  for (const [path, text] of Object.entries(files)) {
    yield { path, executable: false, data: new TextEncoder().encode(text) };
  }
}

import { Buffer } from "node:buffer";
import { unpackTar } from "./archive.ts";
import type { ArtifactIndex, ArtifactRef, ArtifactStore, BaseArtifact, NewEntry } from "./contract.ts";
import { ArtifactError } from "./error.ts";
import { defaultLimits, SizeBudget } from "./limits.ts";
import { checkPath, sha256, Tree, treeDigest, type TreeEntry } from "./tree.ts";
import { TreeStore } from "./tree_store.ts";

/** Keeps artifacts until the process ends. It never writes to disk and never downloads. */
export class MemoryArtifactStore extends TreeStore implements ArtifactStore {
  readonly #trees = new Map<string, Tree>();
  readonly #contents = new Map<string, Uint8Array>();

  /** @param readLazily takes the hash of a file that {@link putTree} has listed, and returns the file's content */
  constructor(private readonly readLazily: (hash: string) => Promise<Uint8Array>, readonly submoduleFix?: string) {
    super(defaultLimits.entries);
  }

  /**
   * Stores a list of files without their content, which is read on demand. Returns the artifact's digest.
   * @param identity values that uniquely identify the list. If set, they are hashed for the digest, and the list is not
   */
  putTree(tree: Tree, identity?: unknown[]): string {
    const digest = identity ? `sha256:${sha256(JSON.stringify(identity))}` : treeDigest(tree.entries);
    this.#trees.set(digest, tree);
    return digest;
  }

  has(digest: string): Promise<boolean> {
    return Promise.resolve(this.#trees.has(digest));
  }

  async putEntries(entries: AsyncIterable<NewEntry>, base?: BaseArtifact): Promise<string> {
    const budget = new SizeBudget(defaultLimits);
    const written: TreeEntry[] = [];
    for await (const entry of entries) {
      checkPath(entry.path);
      const data = "link" in entry ? Buffer.from(entry.link) : entry.data;
      budget.add(entry.path, data.length);
      const common = { path: entry.path, sha256: sha256(data), size: data.length };
      this.#contents.set(common.sha256, data);
      if ("link" in entry) written.push({ ...common, mode: "120000", link: entry.link });
      else written.push({ ...common, mode: entry.executable ? "100755" : "100644" });
    }
    if (!base) return this.putTree(Tree.from(written));
    const changes = { written, removed: base.removed };
    return this.putTree((await this.requireTree(base)).with(changes), [base.digest, changes]);
  }

  async putArchive(archive: ReadableStream<Uint8Array>, { strip = 0 }: { strip?: number } = {}): Promise<string> {
    const put = (hash: string, data: Uint8Array): Promise<void> => Promise.resolve(void this.#contents.set(hash, data));
    return this.putTree(Tree.from(await unpackTar(archive, put, { limits: defaultLimits, strip })));
  }

  override async index(ref: ArtifactRef): Promise<ArtifactIndex | undefined> {
    const index = await super.index(ref);
    return index && { ...index, identity: ref.digest };
  }

  prune(): Promise<void> {
    return Promise.resolve();
  }

  protected override findTree(digest: string): Promise<Tree | undefined> {
    return Promise.resolve(this.#trees.get(digest));
  }

  protected override async requireTree({ digest }: Pick<ArtifactRef, "digest">): Promise<Tree> {
    const tree = await this.findTree(digest);
    if (!tree) throw new ArtifactError("NotFound", `Cannot read the artifact ${digest}: it is not stored`);
    return tree;
  }

  protected override async readContent(hash: string): Promise<Uint8Array> {
    return this.#contents.get(hash) ?? await this.readLazily(hash);
  }
}

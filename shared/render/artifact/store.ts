import { Buffer } from "node:buffer";
import { mkdir, readdir, readFile, rm, stat, utimes } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { LRUCache } from "lru-cache";
import { type Clock, systemClock } from "../../base/runtime/mod.ts";
import { packTarGz, unpackTar } from "./archive.ts";
import { Blobs, writeAtomically } from "./blobs.ts";
import type { ArtifactRef, ArtifactStore, BaseArtifact, NewEntry } from "./contract.ts";
import { ArtifactError, isMissing } from "./error.ts";
import { type ArtifactLimits, defaultLimits, SizeBudget } from "./limits.ts";
import { type FetchOptions, fetchTree, toChangeEntries } from "./remote.ts";
import type { ArtifactRecovery } from "./recovery.ts";
import { checkPath, sha256, Tree, treeDigest, type TreeEntry } from "./tree.ts";
import { TreeStore } from "./tree_store.ts";

interface DiskArtifactStoreOptions extends FetchOptions {
  /** Size limits of artifacts. @default {@link defaultLimits} */
  limits?: Partial<ArtifactLimits>;
  clock?: Clock;
  /** The minimum age of unreferenced files that {@link DiskArtifactStore.prune} deletes, in ms. @default 600_000 */
  graceMs?: number;
  /** Makes reads of a missing artifact throw ArtifactPendingError instead of waiting for a slow or failed download. */
  recovery?: ArtifactRecovery;
}

/** The number of recently used trees that a download offers as its base. */
const OFFERED_BASES = 8;
const DIGEST = /^sha256:([0-9a-f]{64})$/;

/**
 * Stores each tree as a list of entries (`trees/HEX`) that reference content-addressed files (`blobs/`, `packs/`). A new
 * revision needs space only for changed files. Every read is verified against its digest.
 */
export class DiskArtifactStore extends TreeStore implements ArtifactStore {
  readonly #root: string;
  readonly #tempDir: string;
  readonly #blobs: Blobs;
  readonly #limits: ArtifactLimits;
  readonly #clock: Clock;
  readonly #options: DiskArtifactStoreOptions;
  readonly #trees = new LRUCache<string, Tree>({ max: 64 });
  /** The digests of the trees that have been read or written, so that checking for one needs no memory for its entries. */
  readonly #known = new Set<string>();
  readonly #fetching = new Map<string, Promise<Tree>>();
  /** The number of running prunes, which may delete the files of any unreferenced tree. */
  #prunes = 0;
  #removals = 0;
  #ready: Promise<void> | undefined;

  constructor(dataDir: string, options: DiskArtifactStoreOptions = {}) {
    super(options.limits?.entries ?? defaultLimits.entries);
    this.#root = join(dataDir, "artifacts");
    this.#tempDir = join(this.#root, "tmp");
    this.#blobs = new Blobs(join(this.#root, "blobs"), join(this.#root, "packs"), this.#tempDir);
    this.#limits = { ...defaultLimits, ...options.limits };
    this.#clock = options.clock ?? systemClock;
    this.#options = options;
  }

  /** Creates the directories and deletes the temporary files of dead processes. Runs once, on first use. */
  start(): Promise<void> {
    return this.#ready ??= this.#prepare().catch((error) => {
      this.#ready = undefined;
      throw error;
    });
  }

  async #prepare(): Promise<void> {
    for (const folder of ["trees", "blobs", "tmp"]) await mkdir(join(this.#root, folder), { recursive: true });
    for (const name of await readdir(this.#tempDir)) {
      const pid = Number(name.split("-")[0]);
      if (pid === Deno.pid || !isAlive(pid)) await rm(join(this.#tempDir, name), { force: true });
    }
  }

  async has(digest: string): Promise<boolean> {
    await this.start();
    return this.#known.has(digest) || await this.#loadTree(digest) !== undefined;
  }

  async putEntries(entries: AsyncIterable<NewEntry>, base?: BaseArtifact): Promise<string> {
    await this.start();
    const budget = new SizeBudget(this.#limits);
    const tree: TreeEntry[] = [];
    const blobs = await this.#blobs.startBatch(() => new Date(this.#clock.now()));
    for await (const entry of entries) {
      checkPath(entry.path);
      if ("link" in entry) {
        const size = Buffer.byteLength(entry.link);
        budget.add(entry.path, size);
        tree.push({ path: entry.path, mode: "120000", sha256: sha256(entry.link), size, link: entry.link });
        continue;
      }
      budget.add(entry.path, entry.data.length);
      const hash = sha256(entry.data);
      await blobs.put(hash, entry.data);
      const mode = entry.executable ? "100755" : "100644";
      tree.push({ path: entry.path, mode, sha256: hash, size: entry.data.length });
    }
    await blobs.finish();
    if (!base) return await this.#putTree(Tree.from(tree));
    const old = await this.#loadTree(base.digest);
    if (!old) throw new ArtifactError("NotFound", `Cannot store the artifact: its base ${base.digest} is not stored`);
    return await this.#putTree(this.#checkLimits(old.with({ written: tree, removed: base.removed })));
  }

  #checkLimits(tree: Tree): Tree {
    const budget = new SizeBudget(this.#limits);
    for (const { path, size } of tree.entries) budget.add(path, size);
    return tree;
  }

  async putArchive(archive: ReadableStream<Uint8Array>, { strip = 0 }: { strip?: number } = {}): Promise<string> {
    await this.start();
    const put = (hash: string, data: Uint8Array) => this.#putBlob(hash, data);
    return await this.#putTree(Tree.from(await unpackTar(archive, put, { limits: this.#limits, strip })));
  }

  protected override async findTree(digest: string): Promise<Tree | undefined> {
    await this.start();
    return await this.#loadTree(digest);
  }

  protected override async requireTree(ref: ArtifactRef): Promise<Tree> {
    return await this.findTree(ref.digest) ?? await this.#downloadTree(ref);
  }

  protected override readContent(hash: string, ref?: ArtifactRef, size?: number): Promise<Uint8Array> {
    return this.#readBlob(hash, size).catch(async (error) => {
      // Download the damaged artifact again now, so that the next read succeeds. Do not leave the repair to `files`:
      // callers cache the file list, so a retry may never call that method.
      if (error instanceof ArtifactError && ref?.url) await this.#downloadTree(ref).catch(() => {});
      throw error;
    });
  }

  async prune(keep: ReadonlySet<string>): Promise<void> {
    await this.start();
    this.#prunes++;
    await this.#prune(keep).finally(() => this.#prunes--);
  }

  async #prune(keep: ReadonlySet<string>): Promise<void> {
    const before = new Date(this.#clock.now() - (this.#options.graceMs ?? 600_000));
    const blobs = new Set<string>();
    for (const hex of await readdir(join(this.#root, "trees"))) {
      const digest = `sha256:${hex}`;
      const path = join(this.#root, "trees", hex);
      const info = await stat(path).catch(() => undefined);
      // A recently stored artifact may not be referenced by a source's status yet.
      const isNeeded = keep.has(digest) || info && info.mtime >= before;
      // Caching every recent tree would evict those that are in use.
      const tree = isNeeded ? this.#trees.peek(digest) ?? await this.#readTree(digest) : undefined;
      if (tree) { for (const entry of tree.entries) blobs.add(entry.sha256); }
      else await this.#removeTree(digest, path);
    }
    await this.#blobs.sweep(blobs, before);
  }

  /** Returns the artifact as tar.gz, or undefined if it is not stored locally. */
  async archive(digest: string): Promise<ReadableStream<Uint8Array> | undefined> {
    await this.start();
    const tree = await this.#loadTree(digest);
    return tree && packTarGz(tree.entries, (entry) => this.#readBlob(entry.sha256, entry.size));
  }

  /** Returns a tar.gz of the changes since the first of `bases` that is similar, or undefined if there is none. */
  async archiveChanges(
    digest: string,
    bases: readonly string[],
  ): Promise<{ base: string; body: ReadableStream<Uint8Array> } | undefined> {
    await this.start();
    const tree = await this.#loadTree(digest);
    for (const base of bases.slice(0, OFFERED_BASES)) {
      const old = this.#trees.peek(base);
      if (!tree || !old) continue;
      const changes = tree.changesSince(old);
      if (changes.written.length + changes.removed.length >= tree.entries.length) continue;
      return { base, body: packTarGz(toChangeEntries(changes), (entry) => this.#readBlob(entry.sha256, entry.size)) };
    }
    return undefined;
  }

  /** An artifact with a damaged file counts as lost from then on, so that it is fetched again. */
  async #readBlob(hash: string, size?: number): Promise<Uint8Array> {
    try {
      return await this.#blobs.get(hash, size);
    } catch (error) {
      if (!(error instanceof ArtifactError)) throw error;
      for (const [digest, tree] of [...this.#trees]) {
        if (tree.entries.some((entry) => entry.sha256 === hash)) await this.#removeTree(digest);
      }
      throw error;
    }
  }

  #putBlob(hash: string, data: Uint8Array): Promise<void> {
    return this.#blobs.put(hash, data, new Date(this.#clock.now()));
  }

  async #putTree(tree: Tree, expected?: string): Promise<string> {
    const digest = treeDigest(tree.entries);
    if (expected !== undefined && digest !== expected) {
      throw new ArtifactError("Corrupt", `Cannot fetch the artifact: received digest ${digest}, expected ${expected}`);
    }
    const path = this.#treePath(digest);
    const now = new Date(this.#clock.now());
    await writeAtomically(path, JSON.stringify(tree.entries), this.#tempDir);
    await utimes(path, now, now);
    this.#trees.set(digest, tree);
    this.#known.add(digest);
    this.#options.recovery?.recordStored(digest);
    return digest;
  }

  #treePath(digest: string): string {
    const hex = DIGEST.exec(digest)?.[1];
    if (!hex) {
      throw new ArtifactError("NotFound", `Cannot find the artifact: "${digest.slice(0, 80)}" is not a valid digest`);
    }
    return join(this.#root, "trees", hex);
  }

  async #loadTree(digest: string): Promise<Tree | undefined> {
    const cached = this.#trees.get(digest);
    if (cached) return cached;
    const removals = this.#removals;
    const tree = await this.#readTree(digest);
    // Verify the content of an artifact's files when its file list (`tree`) is first loaded. Source controllers load
    // their artifacts at startup, so they refetch a damaged one at once. If the damage were found only when a file is
    // read, the repair would come much later.
    const isDamaged = tree && !this.#known.has(digest) && !await this.#blobs.verify(tree.entries);
    if (isDamaged && !this.#known.has(digest)) await this.#removeTree(digest);
    // The file may have been removed after it was opened.
    if (removals !== this.#removals) return await this.#loadTree(digest);
    if (!tree) {
      this.#known.delete(digest);
      return undefined;
    }
    this.#trees.set(digest, tree);
    this.#known.add(digest);
    return tree;
  }

  async #removeTree(digest: string, path = this.#treePath(digest)): Promise<void> {
    await rm(path, { force: true });
    this.#trees.delete(digest);
    this.#known.delete(digest);
    this.#removals++;
  }

  async #readTree(digest: string): Promise<Tree | undefined> {
    const path = this.#treePath(digest);
    let entries: TreeEntry[];
    try {
      entries = JSON.parse(await readFile(path, "utf8"));
      if (treeDigest(entries) !== digest) throw new SyntaxError("digest");
    } catch (error) {
      if (error instanceof SyntaxError || error instanceof TypeError) await rm(path, { force: true });
      else if (!isMissing(error)) throw error;
      return undefined;
    }
    return new Tree(entries);
  }

  /** Downloads an artifact from another process. Concurrent callers share one download. */
  #downloadTree(ref: ArtifactRef): Promise<Tree> {
    // A download from a dead peer must not delay one from its successor.
    const key = `${ref.digest} ${ref.url}`;
    const fetching = this.#fetching.getOrInsertComputed(
      key,
      () => this.#fetch(ref).finally(() => this.#fetching.delete(key)),
    );
    return this.#options.recovery?.wait(ref, fetching) ?? fetching;
  }

  async #fetch(ref: ArtifactRef): Promise<Tree> {
    const download = (bases: ReadonlyMap<string, Tree>): Promise<Tree> =>
      fetchTree(ref, bases, this.#limits, (hash, data) => this.#putBlob(hash, data), this.#options);
    try {
      const bases = new Map<string, Tree>(this.#prunes > 0 ? [] : [...this.#trees].slice(0, OFFERED_BASES));
      let tree = await download(bases);
      const mayLackFiles = bases.keys().some((digest) => this.#prunes > 0 || !this.#trees.has(digest));
      if (mayLackFiles) tree = await download(new Map());
      await this.#putTree(this.#checkLimits(tree), ref.digest);
    } catch (cause) {
      if (cause instanceof ArtifactError) throw cause;
      throw new ArtifactError("FetchFailed", `Cannot fetch the artifact ${ref.revision}: ${cause}`, { cause });
    }
    return this.#trees.get(ref.digest)!;
  }
}

export function isAlive(pid: number): boolean {
  if (!Number.isInteger(pid) || pid <= 0) return false;
  try {
    // Signal 0 checks that the process exists without affecting it.
    return process.kill(pid, 0);
  } catch (error) {
    return (error as { code?: string }).code === "EPERM";
  }
}

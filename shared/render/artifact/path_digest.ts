/**
 * Computes `status.dependencies[].content` of a source: a version range or a moving remote is resolved once for each
 * value. The values are stored, so any change to this computation would move the dependencies of deployed Releases.
 *
 * The digest covers the path, its symlink targets, and every string with `..` in a kustomization or chart that names a
 * file. That is an approximation, which must never decide whether to render. `digestSourceInputs` decides that.
 * @module
 */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { compareBytes, resolvePath, type Tree, type TreeEntry } from "./tree.ts";
import { SKIPPED_SUBMODULES } from "./skipped_submodules.ts";
import { limitEntries } from "../../base/runtime/mod.ts";

type ReadBlob = (sha256: string) => Promise<Uint8Array>;

/** Matches the files that can reference other files. */
const REFERENCING_FILE = /(^|\/)(kustomization\.ya?ml|Kustomization|Chart\.yaml|requirements\.yaml)$/;
/** Matches the kustomization fields whose files can reference more files, relative to the kustomization. */
const PLUGINS = /^["']?(generators|transformers|validators)\b/m;
/** Larger files are not searched for references. */
const MAX_BYTES = 4 * 2 ** 20;

/** The strings in a file that could be paths. */
interface References {
  /** Candidate paths that contain `..`. */
  outside: readonly string[];
  /** All candidate paths, if the file is a kustomization that uses {@link PLUGINS}. */
  plugins: readonly string[];
}

/** Computes and caches path digests for the trees of one store. */
export class PathDigests {
  readonly #digests = new WeakMap<Tree, Map<string, Promise<string>>>();
  /** References are cached by file digest, because most files are unchanged between revisions. */
  readonly #references = new LRUCache<string, References>(limitEntries(50_000));

  constructor(private readonly read: ReadBlob) {}

  /**
   * Returns the digest of `path`, or undefined if `path` does not exist.
   * @param extraPaths additional files and directories, relative to `path`
   */
  async get(tree: Tree, path: string, extraPaths: readonly string[] = []): Promise<string | undefined> {
    if (!tree.tryResolve(path)) return undefined;
    const digests = this.#digests.getOrInsertComputed(tree, () => new Map());
    const key = [path, ...extraPaths].join("\0");
    let digest = digests.get(key);
    if (!digest) {
      digests.set(key, digest = this.#compute(tree, path, extraPaths));
      digest.catch(() => digests.delete(key));
    }
    return await digest;
  }

  async #compute(tree: Tree, path: string, extraPaths: readonly string[]): Promise<string> {
    const entries = new Map<string, TreeEntry>();
    const folders = new Set<string>();
    const plugins = new Set<string>();
    const queue = [path];
    const add = (folder: string, names: readonly string[]) => {
      for (const name of names) {
        const resolved = resolvePath(folder, name);
        if (resolved !== undefined) queue.push(resolved);
      }
    };
    add(path, extraPaths);
    const addEntry = async (entry: TreeEntry) => {
      if (entries.has(entry.path) || entry.path === SKIPPED_SUBMODULES) return;
      entries.set(entry.path, entry);
      if (entry.link !== undefined) queue.push(entry.path);
      if (entry.link !== undefined || !REFERENCING_FILE.test(entry.path)) return;
      const folder = entry.path.slice(0, Math.max(0, entry.path.lastIndexOf("/")));
      const names = await this.#readReferences(entry);
      add(folder, names.outside);
      for (const name of names.plugins) {
        const resolved = resolvePath(folder, name);
        const found = resolved === undefined ? undefined : tree.tryResolve(resolved);
        if (!found || !("file" in found) || plugins.has(`${folder}\0${resolved}`)) continue;
        plugins.add(`${folder}\0${resolved}`);
        add(folder, (await this.#readReferences(found.file)).outside);
      }
    };
    for (let resolved = queue.pop(); resolved !== undefined; resolved = queue.pop()) {
      // The digest still covers the target path of an unsafe symlink, and the render reports the error.
      const found = tree.tryResolve(resolved);
      if (!found) continue;
      if ("file" in found) await addEntry(found.file);
      else if (!folders.has(found.folder)) {
        folders.add(found.folder);
        for (const entry of tree.listEntries(found.folder)) await addEntry(entry);
      }
    }
    const hash = createHash("sha256").update(`${path}\0`);
    for (const entry of [...entries.values()].sort((a, b) => compareBytes(a.path, b.path))) {
      hash.update(`${entry.mode} ${entry.sha256} ${entry.path}\0`);
    }
    return `sha256:${hash.digest("hex")}`;
  }

  async #readReferences({ sha256, size }: TreeEntry): Promise<References> {
    let names = this.#references.get(sha256);
    if (!names) {
      const data = size <= MAX_BYTES ? await this.read(sha256) : new Uint8Array();
      this.#references.set(sha256, names = extractReferences(Buffer.from(data).toString("utf8")));
    }
    return names;
  }
}

/** Extracts candidate paths: words, quoted strings, line remainders and the value of each `KEY=PATH`. */
function extractReferences(text: string): References {
  const hasPlugins = PLUGINS.test(text);
  const names = new Set<string>();
  for (const line of text.split("\n")) {
    if (/^\s*#/.test(line) || (!hasPlugins && !line.includes(".."))) continue;
    const rest = line.replace(/^[\s-]+/, "")
      // Anchoring the pattern with $ would take quadratic time.
      .replace(/\s#.*/g, (comment, at, all) => at + comment.length === all.length ? "" : comment).trim();
    const texts = [rest, rest.slice(rest.indexOf(": ") + 1).trim(), ...line.split(/["']/), ...line.split(WORD_ENDS)];
    for (const candidate of texts) {
      for (const name of [candidate, candidate.slice(candidate.indexOf("=") + 1)]) {
        names.add(name.replace(/^file:\/\//, ""));
      }
    }
  }
  names.delete("");
  return {
    outside: [...names].filter((name) => name.split("/").includes("..")),
    plugins: hasPlugins ? [...names] : [],
  };
}

const WORD_ENDS = /[\s"'`=,()[\]{}]+/;

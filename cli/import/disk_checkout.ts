/** Reads a repository from a directory on disk. @module */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, fromDiskPath, join, relative, toDiskPath } from "../../shared/base/paths/mod.ts";
import { Checkout, normalizeGitUrl } from "../../shared/convert/checkout.ts";
import { removeCredentials } from "../../shared/convert/credentials.ts";
import type { Engines, ManifestFile } from "../../shared/render/pipeline/mod.ts";
import { DiskFiles } from "../local/disk_files.ts";

const BUILD_TIMEOUT_MS = 120_000;

/** A directory that is taken to be the root of a repository. */
export class DiskCheckout extends Checkout {
  readonly #disk = new DiskFiles();
  readonly remotes: readonly string[];
  readonly url: string | undefined;

  /** @param edits the text to use instead of a file's, by its absolute path */
  constructor(
    readonly root: string,
    private readonly engines: () => Engines,
    private readonly edits: ReadonlyMap<string, string> = new Map(),
  ) {
    super(() => ({ engines: engines(), limits: { timeoutMs: BUILD_TIMEOUT_MS } }));
    const config = this.file(".git/config") ? readFileSync(join(root, ".git/config"), "utf8") : "";
    const urls = config.split(/^\s*\[/m).filter((section) => section.startsWith("remote "))
      .flatMap((section) => /^\s*url\s*=\s*(\S+)/m.exec(section)?.[1] ?? []);
    this.remotes = urls.map(normalizeGitUrl);
    this.url = urls.filter((url) => url.includes(":")).map(removeCredentials)[0];
  }

  /** Returns the closest directory above or at `folder` that has `.git`, or else `folder`. */
  static findRoot(folder: string): string {
    for (let at = folder;; at = dirname(at)) {
      if (existsSync(join(at, ".git"))) return at;
      if (at === dirname(at)) return folder;
    }
  }

  get branch(): string | undefined {
    const head = this.file(".git/HEAD") ? readFileSync(join(this.root, ".git/HEAD"), "utf8") : "";
    const name = /^ref: refs\/heads\/(\S+)/.exec(head)?.[1];
    if (name !== ".invalid") return name;
    // The reftable format leaves this placeholder in the file, and stores the branch in binary tables.
    const args = ["--git-dir=.git", "branch", "--show-current"];
    return spawnSync("git", args, { cwd: this.root, encoding: "utf8" }).stdout?.trim() || undefined;
  }

  withEdits(edits: ReadonlyMap<string, string>): DiskCheckout {
    return new DiskCheckout(this.root, this.engines, edits);
  }

  file(path: string): ManifestFile | undefined {
    const file = this.#disk.file(this.#toDisk(path));
    return file && this.#edit({ ...file, path });
  }

  isFolder(path: string): boolean {
    return this.#disk.isFolder(this.#toDisk(path));
  }

  listFiles(path: string): ManifestFile[] {
    return this.#disk.listFiles(this.#toDisk(path)).map((f) =>
      this.#edit({ ...f, path: relative(this.root, toDiskPath(f.path)) })
    );
  }

  describe(path: string): string {
    return describePath(join(this.root, path));
  }

  #edit(file: ManifestFile): ManifestFile {
    const text = this.edits.get(join(this.root, file.path));
    return text ? { path: file.path, read: () => Promise.resolve(new TextEncoder().encode(text)) } : file;
  }

  #toDisk(path: string): string {
    return fromDiskPath(join(this.root, path));
  }
}

/** Returns a path relative to the working directory if it is inside it. */
export function describePath(absolute: string): string {
  const path = relative(Deno.cwd(), absolute) || ".";
  return path.startsWith("..") ? absolute : path;
}

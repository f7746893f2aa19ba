/** The files of one commit on disk, and the digest of those that a render can read. @module */
import { hash } from "node:crypto";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type Commit, SYMBOLIC_LINK } from "./commits.ts";

export const isWithin = (path: string, folder: string): boolean =>
  folder === "." || `${path}/`.startsWith(`${folder}/`);

export class WorkTree {
  /** `references` are the paths outside its folder that a link, a chart or a kustomization names. */
  readonly #files = new Map<string, { digest: string; references: string[] }>();
  readonly #digests = new Map<string, string>();

  constructor(readonly folder: string) {}

  checkOut({ changes }: Commit): void {
    this.#digests.clear();
    for (const path of changes.keys()) {
      if (this.#files.delete(path)) rmSync(join(this.folder, path));
    }
    for (const [path, file] of changes) {
      if (!file) continue;
      const target = join(this.folder, path);
      const isLink = file.mode === SYMBOLIC_LINK;
      // The empty folders of deleted files can be in the way.
      rmSync(target, { recursive: true, force: true });
      mkdirSync(dirname(target), { recursive: true });
      if (isLink) symlinkSync(file.data.toString(), target);
      else writeFileSync(target, file.data);
      const canRefer = isLink || /(^|\/)(Chart|kustomization)\.ya?ml$/.test(path);
      const references = canRefer ? file.data.toString().match(/\.\.[\w./-]*/g) ?? [] : [];
      this.#files.set(path, {
        digest: hash("sha256", file.data),
        references: references.map((reference) => join(dirname(path), reference, ".").replace(/\/$/, "")),
      });
    }
  }

  has(path: string): boolean {
    return this.#files.has(path);
  }

  list(folder: string): string[] {
    return [...this.#files.keys().filter((path) => isWithin(path, folder))].sort();
  }

  /** Covers the files in these paths, and those that they refer to. */
  digest(paths: readonly string[]): string {
    return this.#digests.getOrInsertComputed(paths.join("\0"), () => {
      const scope = new Set(paths);
      const lines: string[] = [];
      for (const folder of scope) {
        for (const path of this.list(folder)) {
          const { digest, references } = this.#files.get(path)!;
          lines.push(`${digest} ${path}`);
          for (const reference of references) scope.add(reference);
        }
      }
      return hash("sha256", lines.join("\n"));
    });
  }
}

/** Finds the local folders that the converted Releases and ReleaseSets deploy. @module */
import { posix } from "node:path";
import { compilePathPatterns, GlobError } from "../../shared/base/globs/mod.ts";
import type { RenderSettings } from "../../shared/render/pipeline/mod.ts";
import { type Checkout, normalizeGitUrl } from "../../shared/convert/checkout.ts";
import type { OutputObject } from "../../shared/convert/conversion.ts";
import { Fields } from "../../shared/convert/fields.ts";

export interface ReleaseFolder {
  checkout: Checkout;
  folder: string;
  /** For a ReleaseSet, they may contain expressions. */
  settings: RenderSettings;
}

export class ReleaseFolders {
  readonly #folders = new Map<Checkout, string[]>();

  constructor(private readonly checkouts: readonly Checkout[], private readonly outputs: readonly OutputObject[]) {}

  list(object: OutputObject): ReleaseFolder[] {
    const fields = new Fields(object);
    const spec = fields.at(object.kind === "ReleaseSet" ? "spec.template.spec" : "spec");
    const name = spec.peek("source.git.repository");
    const repository = this.outputs.find(({ kind, metadata }) => kind === "GitRepository" && metadata.name === name);
    if (!repository) return [];
    const url = normalizeGitUrl(new Fields(repository).requireString("spec.url"));
    const settings = (spec.peek("render") ?? {}) as RenderSettings;
    return this.checkouts.filter(({ remotes }) => remotes.length === 0 || remotes.includes(url)).flatMap((checkout) =>
      this.#listFolders(checkout, spec.string("source.git.path") ?? ".", fields).map((folder) => ({
        checkout,
        folder,
        settings,
      }))
    );
  }

  /** Returns the directories that a path with expressions can stand for. */
  #listFolders(checkout: Checkout, path: string, set: Fields): string[] {
    if (!path.includes("${{")) {
      return checkout.isFolder(path) ? [posix.normalize(path).replace(/^\.?\/|^\.$|\/$/g, "")] : [];
    }
    if (!this.#folders.has(checkout)) {
      this.#folders.set(checkout, [...new Set(checkout.listFiles("").map((file) => posix.dirname(file.path)))]);
    }
    const directories = set.strings("spec.items.git.directories");
    const patterns = (directories.length > 0 ? directories : ["**"])
      .map((pattern) => path.replaceAll("${{ item.path }}", pattern).replace(/\$\{\{.*?\}\}/g, "*"));
    try {
      const isIncluded = compilePathPatterns(patterns, "path");
      const isExcluded = compilePathPatterns(set.strings("spec.items.git.exclude"), "exclude");
      return this.#folders.get(checkout)!.filter((folder) => isIncluded(folder) && !isExcluded(folder));
    } catch (error) {
      if (error instanceof GlobError) return [];
      throw error;
    }
  }
}

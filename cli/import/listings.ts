/** Finds the applications that were disabled by removing them from a kustomization. @module */
import { dirname, resolve } from "../../shared/base/paths/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { readFileStart, tryDecodeText } from "../../shared/base/text/mod.ts";
import { isWithin } from "../../shared/convert/checkout.ts";
import { describePath } from "./disk_checkout.ts";
import type { InputObject } from "../../shared/convert/objects.ts";

const COMMENTED_ENTRY = /^[ \t]*#[# \t]*-[ \t]+["']?([^\s"']+)/gm;

/** A kustomization. All paths are absolute. */
interface Listing {
  folder: string;
  /** The files and folders that it lists, directly or through others. */
  listed: Set<string>;
  /** The paths among whose applications it selects. */
  scope: string[];
}

export class Listings {
  readonly #listings: Listing[];

  /** @param requested the paths that need no entry, such as the arguments of -f */
  constructor(
    objects: readonly InputObject[],
    isApplication: (object: JsonObject) => boolean,
    private readonly requested: readonly string[] = [],
  ) {
    const applications = new Set(objects.filter(({ object }) => isApplication(object)).map(({ file }) => file));
    const kustomizations = objects.filter(({ file }) => /\/kustomization\.ya?ml$/.test(file ?? ""));
    const entries = new Map(kustomizations.map(({ object, file }) => {
      const paths = [object.resources, object.bases, object.components].flat().filter((path) =>
        typeof path === "string"
      );
      return [dirname(file!), paths.map((path) => resolve(file!, "..", path))];
    }));
    this.#listings = kustomizations.map(({ file }) => {
      const folder = dirname(file!);
      const listed = new Set(entries.get(folder));
      for (const path of listed) entries.get(path)?.forEach((nested) => listed.add(nested));
      const trees = [...listed].filter((path) => applications.has(path)).map((path) => findTree(path, folder));
      // Next to a kustomization of other objects, an application is usually applied by hand.
      if (trees.length > 0 || listed.size === 0) trees.push(folder);
      const comments = tryDecodeText(readFileStart(file!))?.matchAll(COMMENTED_ENTRY) ?? [];
      const disabled = [...comments].map(([, path]) => resolve(folder, path!)).filter((path) =>
        !isWithin(folder, path)
      );
      return { folder, listed, scope: [...new Set([...trees, ...disabled])] };
    });
  }

  /**
   * Returns why a file or folder counts as disabled, if it does.
   * @param deployed the folders that its application deploys. An entry point needs no entry in what it deploys.
   */
  explainOmission(path: string, deployed: readonly string[] = []): string | undefined {
    const parents = this.#listings.filter(({ listed }) => listed.has(path));
    const outermost = parents.filter(({ folder }) => !parents.some(({ listed }) => listed.has(folder)));
    const tops = outermost.length > 0 ? outermost.map(({ folder }) => folder) : [path];
    const omitting = tops.map((top) => this.#findOmitting(top, deployed));
    if (omitting.includes(undefined)) return undefined;
    return `the kustomization in "${describePath(omitting[0]!.folder)}" does not list "${describePath(tops[0]!)}"`;
  }

  #findOmitting(top: string, deployed: readonly string[]): Listing | undefined {
    if (this.requested.some((path) => resolve(path) === top)) return undefined;
    const own = this.#listings.filter(({ folder }) => folder === top || deployed.includes(folder));
    return this.#listings.filter(({ scope }) => scope.some((tree) => isWithin(top, tree)))
      .find((other) => !own.some((listing) => listing === other || listing.listed.has(other.folder)));
  }
}

/** Returns the largest tree that has the path but not the folder: `apps` for `apps/web/app.yaml` and `envs/prod`. */
function findTree(path: string, folder: string): string {
  return isWithin(folder, dirname(path)) ? path : findTree(dirname(path), folder);
}

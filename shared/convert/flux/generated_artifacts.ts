/** Lists the ExternalArtifacts that an ArtifactGenerator creates. @module */
import type { Checkout } from "../checkout.ts";
import type { Fields } from "../fields.ts";
import type { FluxNode } from "./objects.ts";

export interface GeneratedArtifact {
  /** The item of `spec.artifacts`. */
  template: Fields;
  /** The parts of a folder's path that `spec.pathPattern` has captured, by name. */
  captures: Captures;
}

export type Captures = ReadonlyMap<string, string>;

const PLACEHOLDER = /\{(\w+)\}/g;

/**
 * Caches the artifacts of each generator. Every Kustomization of a conversion looks up its artifact, and matching a
 * path pattern lists a large part of the repository.
 */
const expansions = new WeakMap<FluxNode, Map<string, GeneratedArtifact>>();

/**
 * Returns the ExternalArtifacts that an ArtifactGenerator creates, by `ExternalArtifact NAMESPACE/NAME`. With
 * `spec.pathPattern`, each matching folder gets its own artifacts.
 * @param findCheckout returns the files of a source. If they are not available, the pattern matches no folder.
 */
export function listGeneratedArtifacts(
  generator: FluxNode,
  findCheckout: (source: string) => Checkout | undefined,
): ReadonlyMap<string, GeneratedArtifact> {
  const pattern = generator.spec.string("pathPattern");
  if (pattern === undefined) return expand(generator, [new Map()]);
  const [, alias, folders = ""] = /^@([^/]+)\/(.+)$/.exec(pattern) ?? [];
  const source = generator.spec.items("sources").find((item) => item.string("alias") === alias);
  const checkout = source && findCheckout(generator.readReference(source));
  if (!checkout) return new Map();
  return expansions.getOrInsertComputed(generator, () => expand(generator, matchFolders(checkout, folders)));
}

/** Replaces each `{NAME}` in the text with the capture of that name. Unknown names are left as they are. */
export function fillCaptures(text: string, captures: Captures): string {
  return text.replace(PLACEHOLDER, (placeholder, name) => captures.get(name) ?? placeholder);
}

function expand(generator: FluxNode, matches: readonly Captures[]): Map<string, GeneratedArtifact> {
  const artifacts = new Map<string, GeneratedArtifact>();
  for (const template of generator.spec.items("artifacts")) {
    const id = `${template.string("namespace") ?? generator.namespace}/${template.string("name")}`;
    for (const captures of matches) {
      // source-watcher lowercases the captures in names, but not in paths.
      artifacts.getOrInsert(`ExternalArtifact ${fillCaptures(id, captures).toLowerCase()}`, { template, captures });
    }
  }
  return artifacts;
}

function matchFolders(checkout: Checkout, pattern: string): Captures[] {
  const names = [...pattern.matchAll(PLACEHOLDER)].map(([, name]) => name!);
  const expression = new RegExp(`^${pattern.split(/\{\w+\}/).map(RegExp.escape).join("([^/]+)")}/`);
  const start = pattern.replace(/\/?[^/]*\{.*/, "");
  const folders = new Map<string, Captures>();
  for (const { path } of checkout.isFolder(start) ? checkout.listFiles(start) : []) {
    const [folder, ...values] = expression.exec(path) ?? [];
    if (folder) folders.getOrInsertComputed(folder, () => new Map(names.map((name, i) => [name, values[i]!])));
  }
  return [...folders.values()];
}

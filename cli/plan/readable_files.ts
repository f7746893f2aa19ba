/**
 * Selects the untracked files that `convoy plan` sends to the server. It sends a file only if a render may read it. For
 * an existing Release, the renderer says which files it reads. The change may also create Releases, but only the server
 * knows which. To cover them, the selection includes every directory and values file that a Convoy, Argo CD or Flux
 * manifest names.
 * @module
 */
import { posix } from "node:path";
import { canonicalJson } from "../../shared/base/json/mod.ts";
import { cleanPath } from "../../shared/render/pipeline/mod.ts";
import type { Checkout } from "./checkout.ts";
import type { HubReaders, Reader } from "./hub_readers.ts";
import { WorkingTree } from "./working_tree.ts";

/** Matches the text of a manifest or a template that has Convoy, Argo CD or Flux objects. */
const APPLICATION = /apiVersion"?: *["']?(convoy\.kumodo\.io|argoproj\.io|\w+\.toolkit\.fluxcd\.io)\//;
const DATA_FILE = /\.(ya?ml|json)$/i;
const EXPRESSION = /\$?\{\{.*?\}\}|\$\{.*?\}/g;

/**
 * Returns the paths of the files that a render may read.
 * @param changed the tracked files that have changed, and are sent with the Plan
 */
export async function selectReadableFiles(
  checkout: Checkout,
  untracked: readonly string[],
  changed: readonly string[],
  { readers, patterns }: HubReaders,
): Promise<Set<string>> {
  const tracked = await checkout.list(["ls-files", "-z"]);
  const tree = new WorkingTree(checkout.root, [...tracked, ...untracked].sort());
  const local = new Set([...untracked, ...changed]);
  // Include every untracked symlink. Sending a link discloses only the path of its target, not the target's content.
  const readable = new Set(untracked.filter((path) => tree.isLink(path)));
  const folders = new Set(untracked.flatMap(listAncestors));
  const queue = new Map(readers.map((reader) => [canonicalJson([reader.path ?? null, reader.render]), reader]));
  const scanned = new Set<string>();
  const definesApplications = (path: string): boolean => APPLICATION.test(tree.read(path).toString("latin1"));

  function addNames(text: string): void {
    for (const word of new Set(text.replace(EXPRESSION, "\0").match(/[^\s"',:=[\]{}]+/g))) {
      const name = word.replace(/^(\$\w+\/|\.{0,2}\/)+|\/+$/g, "");
      if (!/[\p{L}\p{N}*]/u.test(name) && !/^\.\/?$/.test(word)) continue;
      const isNamed = compileName(name);
      const found = folders.values().filter(isNamed).toArray();
      if (!name.startsWith("..") && tree.files.isFolder(name)) found.push(cleanPath(name));
      for (const path of found) {
        const reader: Reader = { path, render: { jsonnet: {} } };
        queue.getOrInsert(canonicalJson([path, reader.render]), reader);
      }
      if (!DATA_FILE.test(name)) continue;
      for (const path of untracked.filter(isNamed)) readable.add(path), scan(path);
    }
  }

  function scan(path: string): void {
    if (scanned.has(path)) return;
    scanned.add(path);
    addNames(tree.read(path).toString().replace(/(^|\s)#.*/g, ""));
  }

  addNames(patterns.join("\n"));
  // If a Release converts an Argo CD or Flux repository, search all tracked files for application definitions, not only
  // the changed files. That tool's parent applications and generators have no Release of their own, so `readers` lacks
  // the paths that they name.
  const parents = readers.some(({ render }) => render.convert) ? tracked : changed;
  parents.filter((path) => DATA_FILE.test(path) && definesApplications(path)).forEach(scan);
  for (const reader of queue.values()) {
    const inputs = await tree.listInputs(reader);
    for (const path of inputs) readable.add(path);
    const edited = inputs.filter((path) => local.has(path));
    if (edited.length > 0 && (reader.isParent || inputs.some(definesApplications))) edited.forEach(scan);
  }
  return readable;
}

/**
 * Returns a function that tests whether a path ends with `name`. For example, `apps/web` matches `prod/apps/web`. A `*`
 * matches any text. So does `\0`, which the caller puts in place of each template expression.
 */
function compileName(name: string): (path: string) => boolean {
  const parts = name.split(/[*\0]+/);
  if (parts.length === 1) return (path) => path === name || path.endsWith(`/${name}`);
  const pattern = new RegExp(`(^|/)${parts.map((part) => RegExp.escape(part)).join(".*")}$`, "s");
  return (path) => pattern.test(path);
}

function listAncestors(path: string): string[] {
  const parent = posix.dirname(path);
  return parent === "." ? [] : [parent, ...listAncestors(parent)];
}

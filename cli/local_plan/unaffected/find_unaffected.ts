/**
 * Finds the files that a local plan of a Flux repository can omit. Such a file defines only Kustomizations and
 * HelmReleases that the plan does not need. Omitting it gives the same result faster. The plan skips the builds of
 * those objects, and their parent (the Kustomization that applies them) builds fewer objects. That matters because
 * Kustomize's build time grows quadratically with the number of objects.
 *
 * A Kustomization or HelmRelease is "affected" if the change touches one of these:
 * - a file of its own build
 * - a file that configures its parent's build, such as a patch
 * - an object that it refers to, such as a source
 *
 * An object is "needed" if it is affected. The parent of a needed object is needed too. If a needed object refers to
 * another object, such as a source, the plan also needs the Kustomization that applies that other object.
 * @module
 */
import { isObject, type JsonObject, stringifyJson } from "../../../shared/base/json/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { basename } from "../../../shared/base/paths/mod.ts";
import { findFiles, type SourceFiles } from "../../../shared/render/pipeline/mod.ts";
import { Documents, FolderScan, isKustomization, isPlainFile, listFolders, readName } from "./folder_scan.ts";
import { ANY_TEXT, type Name, NameIndex } from "./names.ts";

export interface Change {
  base: SourceFiles;
  merged: SourceFiles;
  changed: readonly string[];
}

/** A Kustomization or HelmRelease as it is written in Git, before or after the change. */
interface Node {
  object: JsonObject;
  /**
   * The file that defines the object. It is unset for an entry point, which is a top Kustomization that the plan starts
   * from.
   */
  file: string | undefined;
  scan: FolderScan;
  parents: Node[];
  children: Node[];
  defines: Name[];
  uses: Name[];
}

/** Flux kinds that copy the files of a source to other paths, which the scan cannot follow. */
const INDIRECT_KINDS = ["ArtifactGenerator", "ExternalArtifact"];

/**
 * Returns the paths of the files that the plan can omit. The list is empty if the change affects all Kustomizations. It
 * is also empty if Convoy would have to run Kustomize to learn which files some Kustomization reads.
 * @param entries the objects that the plan starts from, such as the Kustomization `flux-system`. They must be the same
 * before and after the change
 */
export async function findUnaffectedFiles(change: Change, entries: readonly JsonObject[]): Promise<string[]> {
  if (change.changed.some((path) => basename(path) === ".sourceignore")) return [];
  const tree = new Tree(change);
  await tree.read(entries.filter(isKustomization));
  if (tree.nodes.some(hidesChildren)) return [];
  const affected = tree.findAffected();
  if (affected.values().some(({ scan }) => scan.isGlobal)) return [];
  const needed = tree.findNeeded(affected);
  const unneeded = [...tree.byFile].flatMap(([file, nodes]) => file && !needed.has(nodes[0]!) ? file : []);
  return withoutLinks(change.merged, new Set(unneeded));
}

/**
 * Removes from `paths` each file that may also be reachable through a symlink. The plan may need the file under that
 * second path, so omitting it is unsafe.
 */
function withoutLinks(source: SourceFiles, paths: ReadonlySet<string>): string[] {
  const digests = new Set([...paths].map((path) => source.file(path)?.digest));
  const files = findFiles(source, "", (_, digest) => digests.has(digest));
  const kept = new Set(files.filter(({ path }) => !paths.has(path)).map(({ digest }) => digest));
  return files.filter(({ path, digest, linkedAt }) => paths.has(path) && !linkedAt && !kept.has(digest))
    .map(({ path }) => path);
}

class Tree {
  readonly nodes: Node[] = [];
  readonly byFile = new Map<string | undefined, Node[]>();
  readonly #byObject = new Map<JsonObject, Node>();
  readonly #documents = new Documents();
  readonly #definers = new NameIndex<Node>();
  readonly #users = new NameIndex<Node>();
  /** The changed files and their folders. */
  readonly #changed: Set<string>;
  /**
   * The files that contain only Kustomizations and HelmReleases and no `${…}` variable, both before and after the
   * change.
   */
  readonly #plainFiles = new Set<string>();

  constructor(private readonly change: Change) {
    this.#changed = new Set(change.changed.flatMap((path) => [path, ...listFolders(path), ""]));
  }

  async read(entries: readonly JsonObject[]): Promise<void> {
    const { base, merged } = this.change;
    for (const object of entries) this.#getNode(object, undefined);
    for (const node of this.nodes) {
      const { object, scan } = node;
      await scan.add(merged);
      if ([...scan.paths].some((path) => this.#changed.has(path))) await scan.add(base);
      for (const [child, file] of scan.children) {
        node.children.push(this.#getNode(child, file));
        node.children.at(-1)!.parents.push(node);
      }
      const widen = (one: Name): Name => scan.isOpaque ? { ...one, name: ANY_TEXT + one.name + ANY_TEXT } : one;
      const names = [...scan.defines, ...scan.isOpaque ? scan.children.keys().map(readName) : []];
      node.defines = [readName(object), ...names.map((name) => widen(substitute(name, object)))];
      node.uses = scan.uses.map((name) => substitute(name, object));
      for (const name of node.defines) this.#definers.add(name, node);
      for (const name of node.uses) this.#users.add(name, node);
    }
    for (const path of this.byFile.keys()) {
      const files = path ? [base.file(path), merged.file(path)].filter((file) => file !== undefined) : [];
      const sides = await Promise.all(files.map((file) => this.#documents.read(file)));
      if (path && sides.every(isPlainFile)) this.#plainFiles.add(path);
    }
  }

  #getNode(object: JsonObject, file: string | undefined): Node {
    return this.#byObject.getOrInsertComputed(object, () => {
      const scan = new FolderScan(this.#documents, object);
      const node: Node = { object, file, scan, parents: [], children: [], defines: [], uses: [] };
      this.nodes.push(node);
      this.byFile.getOrInsert(file, []).push(node);
      return node;
    });
  }

  findAffected(): Set<Node> {
    const { base, merged, changed } = this.change;
    const read = new Set(this.nodes.flatMap(({ scan }) => [...scan.paths]));
    const isInChart = (path: string): boolean =>
      [...listFolders(path), "."].some((folder) => base.file(`${folder}/Chart.yaml`.replace(/^\.\//, "")));
    const mayEditChart = changed.some((path) => !read.has(path) || isInChart(path));
    const files = new Set(changed);
    const affected = new Set(this.nodes.filter(({ object, file, scan }) => {
      // If a file contains only Kustomizations and HelmReleases, an edit of it affects those objects. The Kustomization
      // that applies the file is affected only if it also uses the file to configure its build, or sets `kubeConfig`.
      const isChild = (path: string): boolean =>
        this.#plainFiles.has(path) && !scan.settings.has(path) && !getField(object, "spec", "kubeConfig");
      const isTouched = (path: string): boolean =>
        this.#changed.has(path) && (files.has(path) ? !isChild(path) : base.isFolder(path) !== merged.isFolder(path));
      const hasNewFile = (folder: string): boolean =>
        changed.some((path) =>
          (folder === "" || path.startsWith(`${folder}/`)) && !(base.file(path) && merged.file(path)) && !isChild(path)
        );
      return scan.isOpaque || files.has(file!) || (scan.hasGitChart && mayEditChart) ||
        [...scan.paths].some(isTouched) || [...scan.listed].some(hasNewFile);
    }));
    const waited = new Set<Node>();
    for (const node of affected) {
      // A reference to a parent Kustomization counts as a reference to everything below that parent. For example, an
      // object with `dependsOn: infra` may wait for everything that `infra` applies. So it is affected if one of those
      // objects is.
      const above = [...reach([node], ({ parents }) => parents)].filter((one) => !waited.has(one) && waited.add(one));
      const names = [...node.defines, ...above.map(({ object }) => readName(object))];
      for (const { holder } of names.flatMap((name) => this.#users.find(name))) affected.add(holder);
      for (const child of node.children) affected.add(child);
    }
    return affected;
  }

  findNeeded(affected: ReadonlySet<Node>): Set<Node> {
    const settings = new Set(this.nodes.flatMap(({ scan }) => [...scan.settings]));
    const seeds = this.nodes
      .filter(({ file, scan }) => scan.isGlobal || !this.#plainFiles.has(file!) || settings.has(file!));
    // A ConfigMap or Secret that Git does not define may come from any chart. So if a chart is affected, keep every
    // object that reads such a ConfigMap or Secret.
    const isUnknown = ({ name }: Name): boolean => this.#definers.find({ kind: undefined, name }).length === 0;
    const readers = this.nodes.filter(({ object, scan }) =>
      scan.data.some((one) => isUnknown(substitute(one, object)))
    );
    const hasChart = affected.values().some(({ defines }) => defines.some(({ kind }) => kind === "HelmRelease"));
    seeds.push(...hasChart ? reach(readers, ({ children }) => children) : []);
    for (const node of affected) {
      // If two Kustomizations define the same object and one of them is affected, keep both.
      seeds.push(node, ...node.defines.flatMap((name) => this.#definers.find(name)).map(({ holder }) => holder));
    }
    for (const { children } of this.nodes) {
      // Keep children with the same name, because such duplicates break the build of their parent.
      const namesakes = Map.groupBy(children, ({ object }) => stringifyJson(readIdentity(object)));
      seeds.push(...[...namesakes.values()].filter((group) => group.length > 1).flat());
      // If the change edits some children of a Kustomization, keep one unchanged child too. Otherwise the folder could
      // have no Flux objects left before or after the change. Convoy would then treat it as a folder of ordinary
      // manifests.
      const isChanged = ({ file }: Node): boolean => this.#changed.has(file!);
      if (children.some(isChanged)) seeds.push(...children.filter((child) => !isChanged(child)).slice(0, 1));
    }
    return reach(seeds, (node) => [
      ...node.parents,
      ...this.byFile.get(node.file)!,
      ...node.uses.flatMap((name) => this.#definers.find(name)).flatMap(({ kind, holder }) =>
        kind === "Kustomization" ? [...reach([holder], ({ children }) => children)] : holder
      ),
    ]);
  }
}

/**
 * Whether the scan of this Kustomization is unreliable, for one of these reasons:
 * - the Kustomization may apply Flux objects that the scan has missed
 * - the Kustomization or one of its children may read paths that the scan does not know
 */
function hidesChildren({ object, scan, children, defines, uses }: Node): boolean {
  return (scan.isOpaque && children.some((child) => isKustomization(child.object))) ||
    stringifyJson(["path", "components"].map((field) => getField(object, "spec", field) ?? null)).includes("${") ||
    [...defines, ...uses].some(({ kind }) => INDIRECT_KINDS.includes(kind!));
}

function readIdentity(object: JsonObject): unknown[] {
  return ["namespace", "name"].map((field) => getField(object, "metadata", field) ?? null);
}

/**
 * Fills in the `${…}` variables of a name with values from the Kustomization's `postBuild.substitute`. That field
 * overrides `substituteFrom`, so its values are final.
 */
function substitute({ kind, name }: Name, kustomization: JsonObject): Name {
  const variables = getField(kustomization, "spec", "postBuild", "substitute");
  const replace = (text: string, variable: string): string =>
    isObject(variables) && Object.hasOwn(variables, variable) && variables[variable]
      ? String(variables[variable])
      : text;
  return { kind, name: name.replace(/\$\{(\w+)(?::?[=-][^}$]*)?\}/g, replace) };
}

function reach(start: Iterable<Node>, listNext: (node: Node) => Node[]): Set<Node> {
  const found = new Set(start);
  for (const node of found) for (const next of listNext(node)) found.add(next);
  return found;
}

/** Finds the folders of the local repositories that hold Argo CD's objects. @module */
import { existsSync } from "node:fs";
import { join, relative, resolve } from "../../../shared/base/paths/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { type Checkout, isWithin, normalizeGitUrl } from "../../../shared/convert/checkout.ts";
import { findKustomizationPath, isFile, listEntries, listFilesBelow, readText, readYamlMap } from "./local_files.ts";

/** Matches block and flow YAML, JSON, and templates, but not a reference such as a patch's target alone. */
const DECLARES_KIND = /\bkind"?:\s*["']?(Application|ApplicationSet|AppProject)\b/;
const MANIFEST = /\.(ya?ml|json|jsonnet|libsonnet|tpl)$/;
const DECLARES_VERSION = /argoproj\.io\/v1alpha1/;

/** The files and folders that a kustomization reads, directly or through others. All paths are absolute. */
export interface References {
  resources: Set<string>;
  patches: Set<string>;
  /** The entries that are not on disk, as they are written. */
  absent: Set<string>;
}

export class LocalFolders {
  readonly #references = new Map<string, References>();
  readonly #declarations = new Map<string, boolean>();
  readonly #urls = new Map<Checkout, readonly string[]>();

  constructor(private readonly checkouts: readonly Checkout[]) {}

  /** Takes a folder without Git remotes for the repository of which it has the most source paths, if it has most of them. */
  identify(objects: readonly JsonObject[]): void {
    const paths = new Map<string, Set<string>>();
    const visit = (value: JsonValue): void => {
      if (isObject(value) && typeof value.repoURL === "string" && typeof value.path === "string") {
        const url = normalizeGitUrl(value.repoURL);
        const fixed = value.path.replace(/[^/]*(\{\{|\*).*/s, "");
        if (/\w/.test(fixed)) paths.set(url, (paths.get(url) ?? new Set()).add(fixed));
      } else if (typeof value === "object" && value !== null) Object.values(value).forEach(visit);
    };
    for (const { spec } of objects) visit(spec ?? null);
    for (const checkout of this.checkouts) {
      const [best] = [...paths].map(([url, all]) => ({ url, all, found: [...all].filter((p) => checkout.isFolder(p)) }))
        .filter(({ all, found }) => 2 * found.length >= all.size).sort((a, b) => b.found.length - a.found.length);
      this.#urls.set(checkout, checkout.remotes.length > 0 || !best ? checkout.remotes : [best.url]);
    }
  }

  /** Returns the absolute path of a repository's directory, if it is available locally. */
  find(repoURL: string, path: string): string | undefined {
    const checkout = this.checkouts.find((checkout) => this.#urls.get(checkout)?.includes(normalizeGitUrl(repoURL)));
    const folder = checkout?.isFolder(path) ? resolve(checkout.root, path) : undefined;
    return folder && isWithin(folder, checkout!.root) ? folder : undefined;
  }

  /** Returns the checkout that contains a folder, and the folder's path in it. */
  locate(folder: string): { checkout: Checkout; path: string } {
    const checkout = this.checkouts.find(({ root }) => isWithin(folder, root))!;
    return { checkout, path: relative(checkout.root, folder) };
  }

  /** Returns the kustomizations and charts at or below a folder. */
  listBuildable(folder: string): string[] {
    if (findKustomizationPath(folder) === undefined && isFile(join(folder, "Chart.yaml"))) return [folder];
    const children = listEntries(folder).filter((entry) => entry.isFolder).flatMap(({ path }) =>
      this.listBuildable(path)
    );
    return findKustomizationPath(folder) ? [folder, ...children] : children;
  }

  readReferences(folder: string): References {
    let references = this.#references.get(folder);
    if (references) return references;
    // Stored first, so that a cycle ends.
    this.#references.set(folder, references = { resources: new Set(), patches: new Set(), absent: new Set() });
    const file = findKustomizationPath(folder);
    const content = (file && readYamlMap(file)) || {};
    const { absent } = references;
    const listPaths = (...keys: string[]): string[] =>
      keys.flatMap((key) => content[key] ?? []).flatMap((item) => {
        const entry = isObject(item) ? item.path : item;
        // patchesStrategicMerge can hold inline patches.
        if (typeof entry !== "string" || entry.includes("\n")) return [];
        if (existsSync(resolve(folder, entry))) return [resolve(folder, entry)];
        absent.add(entry);
        return [];
      });
    for (const path of listPaths("patches", "patchesStrategicMerge", "patchesJson6902")) references.patches.add(path);
    for (const path of listPaths("resources", "bases", "components")) {
      const nested = this.readReferences(path);
      for (const resource of [path, ...nested.resources]) references.resources.add(resource);
      for (const patch of nested.patches) references.patches.add(patch);
      for (const entry of nested.absent) absent.add(entry);
    }
    return references;
  }

  /** Whether rendering a file or folder may produce Applications, ApplicationSets or AppProjects. It builds nothing. */
  mayHoldApplications(path: string): boolean {
    return this.#declarations.getOrInsertComputed(path, () => this.#search(path));
  }

  /** Returns the manifests and templates that a folder may render. It builds nothing. */
  listManifests(folder: string): string[] {
    const { resources, patches } = this.readReferences(folder);
    const files = findKustomizationPath(folder)
      ? [folder, ...resources, ...patches].map((path) => findKustomizationPath(path) ?? path).filter(isFile)
      : listFilesBelow(folder);
    return files.filter((file) => MANIFEST.test(file));
  }

  /** Whether one of {@link listManifests} matches a pattern. */
  contains(folder: string, pattern: RegExp): boolean {
    return this.listManifests(folder).some((file) => pattern.test(readText(file)));
  }

  /** Whether a folder's kustomization, or one that it references, has `helmCharts`. */
  hasHelmCharts(folder: string): boolean {
    return [folder, ...this.readReferences(folder).resources].map(findKustomizationPath)
      .some((file) => file && /^helmCharts:/m.test(readText(file)));
  }

  /** Returns the values files in the `helmCharts` of a folder's kustomization, and of those that it references. */
  listValuesFiles(folder: string): string[] {
    return [folder, ...this.readReferences(folder).resources].flatMap((path) => {
      const file = findKustomizationPath(path);
      const charts = file ? [readYamlMap(file)?.helmCharts].flat().filter(isObject) : [];
      return charts.flatMap((chart) => [chart.valuesFile, chart.additionalValuesFiles].flat())
        .filter((name) => typeof name === "string").map((name) => resolve(path, name));
    });
  }

  /** Whether a folder renders remote resources or other charts. */
  hasRemoteParts(folder: string): boolean {
    return this.readReferences(folder).absent.size > 0 || this.hasHelmCharts(folder) ||
      /^dependencies:/m.test(readText(join(folder, "Chart.yaml")));
  }

  #search(path: string): boolean {
    if (isFile(path)) {
      const text = MANIFEST.test(path) ? readText(path) : "";
      return DECLARES_VERSION.test(text) && DECLARES_KIND.test(text);
    }
    if (!findKustomizationPath(path)) return listEntries(path).some((entry) => this.mayHoldApplications(entry.path));
    return [...this.readReferences(path).resources].some((file) => isFile(file) && this.mayHoldApplications(file));
  }
}

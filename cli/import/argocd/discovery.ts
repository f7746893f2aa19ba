/** Finds the objects to convert as Argo CD receives them: built by their overlays, charts and parents. @module */
import { resolve } from "node:path";
import { asArray, getField } from "../../../shared/base/json_fields/mod.ts";
import { canonicalJson, equalJson, isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { RenderError, type RenderSettings } from "../../../shared/render/pipeline/mod.ts";
import { type BuiltFolder, describePath, type InputObject } from "../checkout.ts";
import { Fields } from "../fields.ts";
import type { Importer } from "../importer.ts";
import { getKey } from "../input.ts";
import { isRemote } from "../local_kustomization.ts";
import { previewApplication } from "./application.ts";
import { getConfigurationType, isReplaced } from "./kinds.ts";
import { findKustomization, isFile, readYamlMap } from "./local_files.ts";
import { isWithin, type LocalFolders } from "./local_folders.ts";

interface FoundObject extends InputObject {
  /** Why the object may differ from what Argo CD receives. */
  caveat?: string;
}

/** An Application, ApplicationSet or AppProject. */
export interface Entry extends FoundObject {
  /** For an app of apps, what its sources render, by the suffix of their Release. */
  contents: Map<string, Contents>;
}

export interface Contents {
  children: Entry[];
  /** Whether the source may render anything besides the children. */
  hasOthers: boolean;
  /** Why the children are unknown. */
  error?: string;
}

/** A file or a buildable folder that no kustomization references. */
interface Root {
  path: string;
  objects: FoundObject[];
  isChart?: boolean;
}

/** The result of building one source of an app of apps. */
interface Build {
  suffix: string;
  folder: string;
  result: BuiltFolder | RenderError;
}

export class Discovery {
  /** The first definition of each object, and later ones that differ. */
  readonly entries: Entry[] = [];
  /** The ConfigMaps with settings, ImageUpdaters, and the Secrets of repositories and clusters. */
  configuration: InputObject[] = [];
  /** The entries by kind and name. */
  readonly #index = new Map<string, Entry[]>();
  readonly #builds = new Map<string, BuiltFolder | RenderError>();

  constructor(private readonly importer: Importer, private readonly folders: LocalFolders) {}

  async run(): Promise<void> {
    const { objects } = this.importer.input;
    const written = objects.filter(({ object }) => getConfigurationType(object));
    const roots = await this.#findRoots();
    const all = roots.flatMap((root) => root.objects.map((item) => ({ root, item })));
    this.folders.identify([...all.map(({ item }) => item), ...objects].map(({ object }) => object).filter(isReplaced));

    // What a parent renders replaces the files and the default values that it is rendered from.
    const builds: (Build & { parent: InputObject })[] = [];
    for (const { item } of all) builds.push(...(await this.#buildSources(item)).map((b) => ({ ...b, parent: item })));
    const isRenderedBy = ({ root, item }: typeof all[number], { folder, result }: Build): boolean =>
      !(result instanceof RenderError) && isWithin(root.path, folder) &&
      (root.path === folder || result.objects.some(({ object }) => hasSameName(object, item.object)));
    const hasParent = (candidate: typeof all[number]): boolean =>
      builds.some((build) => build.parent !== candidate.item && isRenderedBy(candidate, build));
    const visited: Build[] = [];
    for (const candidate of [...all.filter((c) => !hasParent(c)), ...all.filter(hasParent)]) {
      if (visited.some((build) => isRenderedBy(candidate, build))) continue;
      // An Application that manages itself is taken from its own render.
      const own = builds.find((build) => build.parent === candidate.item && isRenderedBy(candidate, build))?.result;
      const rendered = (own as BuiltFolder | undefined)?.objects.find((o) =>
        hasSameName(o.object, candidate.item.object)
      );
      const item = rendered ? withNamespace(rendered, candidate.item.object) : candidate.item;
      if (!getKey(item.object).name) this.importer.report.addFailure(item, "metadata.name is not set");
      else await this.#add(item, visited);
      if (candidate.root.isChart && !rendered) {
        this.importer.report.addNote(item, "rendered with the chart's default values, because no Application sets any");
      }
    }
    const built = [...this.#builds.values()].flatMap((result) => result instanceof RenderError ? [] : result.objects)
      .filter(({ object }) => getConfigurationType(object));
    const unbuilt = written.filter(({ object }) => !built.some((item) => hasSameName(item.object, object)));
    const byContent = [...built, ...unbuilt].map((item) => {
      const { data, stringData, spec } = item.object;
      return [canonicalJson([getKey(item.object).name, data, stringData, spec]), item] as const;
    });
    this.configuration = [...new Map(byContent).values()];
    for (const entry of this.entries.filter(({ contents }) => contents.size === 0)) this.#readLiveContents(entry);
  }

  /** Returns the definitions of an object. A missing namespace matches any, because a parent or kubectl supplies it. */
  find(object: JsonObject): Entry[] {
    const { namespace, name } = getKey(object);
    return (this.#index.get(`${object.kind}/${name}`) ?? [])
      .filter((entry) => !namespace || [namespace, ""].includes(getKey(entry.object).namespace));
  }

  async #findRoots(): Promise<Root[]> {
    const { input, options, report } = this.importer;
    const buildable = [
      ...new Set((options.filename ?? []).flatMap((path) => this.folders.listBuildable(resolve(path)))),
    ];
    const referenced = new Set(buildable.flatMap((folder) => {
      const { resources, patches } = this.folders.readReferences(folder);
      return [...resources, ...patches];
    }));
    const written = input.objects.filter(({ object }) => isReplaced(object));
    const roots: Root[] = [];
    for (const path of buildable) {
      const file = findKustomization(path);
      const isComponent = file && readYamlMap(file)?.kind === "Component";
      if (referenced.has(path) || !this.folders.mayHoldApplications(path)) continue;
      const result = await this.#build(path, { type: file ? "Kustomize" : "Helm" });
      if (!(result instanceof RenderError)) {
        roots.push({ path, objects: result.objects.filter(({ object }) => isReplaced(object)), isChart: !file });
      } else if (!isComponent) {
        report.addUnreadable(`Cannot build ${describePath(path)}: ${result.message}`);
        for (const item of await this.#readUnbuilt(path)) roots.push({ path: item.file!, objects: [item] });
      }
    }
    for (const item of written.filter(({ file }) => !referenced.has(file!))) {
      const { file = "", object } = item;
      if (buildable.some((folder) => isWithin(file, folder) && findKustomization(folder))) {
        const action = isFragment(object)
          ? "it is skipped as an unused patch"
          : "check that it is meant to be deployed";
        report.addNote(
          item,
          `no kustomization lists this file: ${action}`,
          undefined,
          isFragment(object) ? "Minor" : "Deployment",
        );
        if (isFragment(object)) continue;
      }
      roots.push({ path: file, objects: [item] });
    }
    return roots;
  }

  async #add(item: FoundObject, visited: Build[]): Promise<Entry> {
    const others = this.find(item.object);
    const existing = others.find(({ object }) => equalJson(object.spec, item.object.spec));
    if (existing) return existing;
    const entry: Entry = { ...item, contents: new Map() };
    const isVariant = others.length > 0;
    const key = `${item.object.kind}/${getKey(item.object).name}`;
    this.#index.set(key, [...this.#index.get(key) ?? [], entry]);
    this.entries.push(entry);
    if (!isVariant) this.#noteUnseenSources(entry);
    // A variant is not converted. Skipping it also ends a chart that renders itself with ever new values.
    for (const build of isVariant ? [] : await this.#buildSources(item)) {
      const { suffix, result } = build;
      visited.push(build);
      if (result instanceof RenderError) {
        entry.contents.set(suffix, { children: [], hasOthers: true, error: result.message });
        continue;
      }
      const children: Entry[] = [];
      for (const child of result.objects.filter(({ object }) => isReplaced(object))) {
        children.push(await this.#add(withNamespace(child, item.object), visited));
      }
      const hasOthers = result.skipped.length > 0 || result.objects.length > children.length;
      if (children.length > 0) entry.contents.set(suffix, { children, hasOthers });
    }
    return entry;
  }

  /** Warns about a path that the local repository lacks, and about an app of apps whose children cannot be read. */
  #noteUnseenSources(entry: Entry): void {
    const { spec, kind } = entry.object;
    const { input, report } = this.importer;
    if (kind !== "Application" || input.isLive || isObject(entry.object.status) || !isObject(spec)) return;
    const namespace = isObject(spec.destination) ? spec.destination.namespace : undefined;
    for (const { repoURL, path, chart } of [spec.sources ?? spec.source].flat().filter(isObject)) {
      const isLocal = !chart && this.folders.find(String(repoURL), ".") !== undefined;
      if (isLocal && typeof path === "string" && !this.folders.find(String(repoURL), path)) {
        report.addNote(entry, `the path ${path} is not in the local repository, so its Release may fail`);
      } else if (
        !isLocal && (chart === "argocd-apps" || (path && namespace === (getKey(entry.object).namespace || "argocd")))
      ) {
        report.addNote(
          entry,
          "if its source holds Applications, its Release deploys them as they are: import from the cluster instead",
        );
      }
    }
  }

  /** Builds the local sources of an Application that may hold further ones. */
  async #buildSources({ object }: InputObject): Promise<Build[]> {
    const builds: Build[] = [];
    for (const { suffix, spec, folder } of previewApplication(object, this.folders)) {
      if (!folder || !this.folders.mayHoldApplications(folder)) continue;
      builds.push({ suffix, folder, result: await this.#build(folder, this.#withLocalValues(folder, spec.render)) });
    }
    return builds;
  }

  /** Rewrites `$values/` paths that are in the chart's own checkout, because a build reads only one repository. */
  #withLocalValues(folder: string, render: unknown): RenderSettings {
    const settings = render as RenderSettings;
    const { valuesRepository: url, valuesFiles = [], ...helm } = settings.helm ?? {};
    const { checkout, path } = this.folders.locate(folder);
    if (!url || this.folders.find(url, ".") !== checkout.root) return settings;
    const toRoot = path.split("/").filter(Boolean).map(() => "../").join("");
    const local = { ...helm, valuesFiles: valuesFiles.map((file) => file.replace(/^\$values\//, toRoot)) };
    return { ...settings, helm: local } as RenderSettings;
  }

  async #build(folder: string, settings: RenderSettings): Promise<BuiltFolder | RenderError> {
    const key = canonicalJson([folder, settings]);
    const { checkout, path } = this.folders.locate(folder);
    const result = this.#builds.get(key) ?? await checkout.build(path, settings).catch(async (error) => {
      if (!(error instanceof RenderError)) throw error;
      // A patch fails if it is remote, or if its target is in a remote resource.
      const skipped = [...this.folders.readReferences(folder).absent];
      if (skipped.length === 0 || !skipped.every(isRemote)) return error;
      return { objects: await this.#readUnbuilt(folder), skipped };
    });
    this.#builds.set(key, result);
    return result;
  }

  /** Reads Argo CD's objects from the resources of a kustomization that cannot be built. */
  async #readUnbuilt(folder: string): Promise<FoundObject[]> {
    const caveat = `converted without the changes of ${describePath(folder)}, which cannot be built here`;
    const found: FoundObject[] = [];
    for (const file of this.folders.readReferences(folder).resources) {
      if (
        !isFile(file) || !isWithin(file, this.folders.locate(folder).checkout.root) ||
        !this.folders.mayHoldApplications(file)
      ) continue;
      const { checkout, path } = this.folders.locate(file);
      const built = await checkout.build(path, { type: "Manifests" }).catch((error) => {
        if (!(error instanceof RenderError)) throw error;
        this.importer.report.addUnreadable(error.message);
      });
      found.push(
        ...built?.objects.filter(({ object }) => isReplaced(object)).map((o) => ({ ...o, file, caveat })) ?? [],
      );
    }
    return found;
  }

  /** In a cluster, an Application's status lists its objects. */
  #readLiveContents(entry: Entry): void {
    const resources = (entry.object.status as { resources?: JsonObject[] } | undefined)?.resources;
    if (entry.object.kind !== "Application" || !Array.isArray(resources)) return;
    const children = resources.flatMap(({ group, kind, namespace = "", name = "" }) =>
      group === "argoproj.io" ? this.find({ kind: kind!, metadata: { namespace, name } }) : []
    );
    // Only the result of the last sync lists hooks.
    const synced = asArray(getField(entry.object, "status", "operationState", "syncResult", "resources"));
    const hasOthers = resources.length > children.length || synced.some((resource) => getField(resource, "hookType"));
    if (children.length > 0) entry.contents.set("*", { children, hasOthers });
  }
}

function isFragment({ kind, spec }: JsonObject): boolean {
  const keys = kind === "AppProject" ? ["destinations"] : ["source", "sources", "sourceHydrator", "generators"];
  return !isObject(spec) || !keys.some((key) => key in spec);
}

function hasSameName(a: JsonObject, b: JsonObject): boolean {
  return a.kind === b.kind && getKey(a).name === getKey(b).name;
}

/** Puts a child without a namespace in its parent's destination namespace. */
function withNamespace(child: InputObject, parent: JsonObject): InputObject {
  const namespace = getKey(child.object).namespace || new Fields(parent).string("spec.destination.namespace");
  const metadata = { ...child.object.metadata as JsonObject, ...(namespace && { namespace }) };
  return { ...child, object: { ...child.object, metadata } };
}

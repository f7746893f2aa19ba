/** Finds the objects to convert as Argo CD receives them: built by their overlays, charts and parents. @module */
import { resolve } from "../../../shared/base/paths/mod.ts";
import { asArray, getField } from "../../../shared/base/json_fields/mod.ts";
import { canonicalJson, equalJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { RenderError, type RenderSettings } from "../../../shared/render/pipeline/mod.ts";
import { type BuiltFolder, isEmptyBuild, isWithin } from "../../../shared/convert/checkout.ts";
import { describePath } from "../disk_checkout.ts";
import { getNamespacedName, type InputObject } from "../../../shared/convert/objects.ts";
import { ConversionError, Fields } from "../../../shared/convert/fields.ts";
import type { Importer } from "../importer.ts";
import { isRemote } from "../../../shared/convert/local_kustomization.ts";
import { type LocalSource, previewApplication } from "./local_sources.ts";
import { getConfigurationType, isReplaced } from "../../../shared/convert/argocd/kinds.ts";
import { findKustomizationPath, isFile, readYamlMap } from "./local_files.ts";
import type { LocalFolders } from "./local_folders.ts";
import { Clusters } from "../../../shared/convert/argocd/clusters.ts";
import { unlessThrown } from "../../../shared/base/errors/mod.ts";
import { Conversion } from "../../../shared/convert/conversion.ts";
import { Names } from "../../../shared/convert/names.ts";
import { Listings } from "../listings.ts";
import { hasGeneratedValue } from "../../../shared/convert/argocd/placeholders.ts";
import { previewApplicationSet } from "./application_set/preview.ts";

interface FoundObject extends InputObject {
  /** Why the object may differ from what Argo CD receives. */
  caveat?: string;
}

/** An Application, ApplicationSet or AppProject. */
export interface Entry extends FoundObject {
  /** For an app of apps, what its sources render, by the suffix of their Release. */
  contents: Map<string, Contents>;
  /** Why Argo CD probably does not receive it. */
  omission?: string | undefined;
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
  /** Whether it is inside the folder of a kustomization. */
  isStray?: boolean;
}

/** The result of building one source of an app of apps. */
interface Build {
  /** The Application, which a set may have generated. */
  application: JsonObject;
  /** A root that is applied by hand, and has led to this build. The build does not replace it. */
  origin?: Root | undefined;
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
  readonly #sources = new Map<JsonObject, (LocalSource & { application: JsonObject })[]>();
  readonly #clusters = new Clusters(undefined);

  constructor(private readonly importer: Importer, private readonly folders: LocalFolders) {}

  async run(): Promise<void> {
    const { objects } = this.importer.input;
    const roots = await this.#findRoots();
    const all = roots.flatMap((root) => root.objects.map((item) => ({ root, item })));
    this.folders.identify([...all.map(({ item }) => item), ...objects].map(({ object }) => object).filter(isReplaced));
    for (const { object } of this.#listConfiguration()) {
      if (getConfigurationType(object) !== "cluster") continue;
      unlessThrown(ConversionError, () => this.#clusters.convert(new Conversion(object, undefined, new Names())));
    }
    const isApplication = (object: JsonObject): boolean => isReplaced(object) && object.kind !== "AppProject";
    const listings = new Listings(objects, isApplication, this.importer.options.filename);

    // What a parent renders replaces the files and the default values that it is rendered from.
    const builds: (Build & { parent: InputObject })[] = [];
    for (const { item } of all) builds.push(...(await this.#buildSources(item)).map((b) => ({ ...b, parent: item })));
    const isRenderedBy = ({ root, item }: typeof all[number], { folder, result, origin }: Build): boolean =>
      !(result instanceof RenderError) && isWithin(root.path, folder) &&
      ((root.path === folder && root !== origin) ||
        result.objects.some(({ object }) => hasSameName(object, item.object)));
    const hasParent = (candidate: typeof all[number]): boolean =>
      builds.some((build) => build.parent !== candidate.item && isRenderedBy(candidate, build));
    const visited: Build[] = [];
    // An object that both a listed and an unlisted parent render stays active.
    const { listed = [], unlisted = [], nested = [] } = Object.groupBy(all, (candidate) => {
      if (hasParent(candidate)) return "nested";
      return listings.explainOmission(candidate.root.path) ? "unlisted" : "listed";
    });
    for (const candidate of [...listed, ...unlisted, ...nested]) {
      if (visited.some((build) => isRenderedBy(candidate, build))) continue;
      // An Application that manages itself is taken from its own render.
      const own = builds.find((build) => build.parent === candidate.item && isRenderedBy(candidate, build))?.result;
      const rendered = (own as BuiltFolder | undefined)?.objects.find((o) =>
        hasSameName(o.object, candidate.item.object)
      );
      const item = rendered ? withNamespace(rendered, candidate.item.object) : candidate.item;
      const reached: Build[] = [];
      const known = this.entries.length;
      if (!getNamespacedName(item.object).name) this.importer.report.addFailure(item, "metadata.name is not set");
      else await this.#add(item, reached);
      visited.push(...reached.map((build) => ({ ...build, origin: rendered ? undefined : candidate.root })));
      const omission = listings.explainOmission(candidate.root.path, reached.map(({ folder }) => folder));
      for (const entry of this.entries.slice(known)) entry.omission = omission;
      if (candidate.root.isStray && !omission) {
        this.importer.report.addNote(item, "no kustomization lists it: check that it is meant to be deployed");
      }
      if (candidate.root.isChart && !rendered) {
        this.importer.report.addNote(item, "rendered with the chart's default values, because no Application sets any");
      }
    }
    this.configuration = this.#listConfiguration();
    for (const entry of this.entries.filter(({ contents }) => contents.size === 0)) this.#readLiveContents(entry);
  }

  /** Whether one source of an Application is local and renders no objects. */
  async isEmpty({ object }: Entry, suffix: string): Promise<boolean> {
    const source = this.#listSources(object).find((source) => source.suffix === suffix);
    if (!source?.folder) return false;
    return isEmptyBuild(await this.#build(source.folder, this.#withLocalValues(source.folder, source.spec.render)));
  }

  /** The `SourceBuilder` of an ApplicationSet. */
  async buildGenerated({ object }: Entry, folder: string, render: JsonObject): Promise<(BuiltFolder | RenderError)[]> {
    const generated = this.#listSources(object).filter((source) => source.folder === folder);
    const holdsApplications = this.folders.mayHoldApplications(folder);
    let renders = generated.map(({ spec }) => spec.render as JsonObject);
    if (!holdsApplications) {
      // Only emptiness matters here. Names do not affect it, and unknown values leave it open.
      const byValues = new Map(renders.map((one) => [canonicalJson(listValues(one)), one]));
      renders = [...byValues.values()].filter((one) => !hasGeneratedValue(listValues(one)));
    } else if (renders.length === 0) renders = [render];
    const exact = renders.filter((one) => equalJson(listValues(one), listValues(render)));
    const results: (BuiltFolder | RenderError)[] = [];
    for (const one of exact.length > 0 ? exact : renders) {
      // The set adds its own prefix and suffix to the names of the children, for each Release.
      const { kustomize: _, ...settings } = one;
      results.push(await this.#build(folder, this.#withLocalValues(folder, settings)));
    }
    return results;
  }

  #listConfiguration(): InputObject[] {
    const written = this.importer.input.objects.filter(({ object }) => getConfigurationType(object));
    const built = [...this.#builds.values()].flatMap((result) => result instanceof RenderError ? [] : result.objects)
      .filter(({ object }) => getConfigurationType(object));
    const unbuilt = written.filter(({ object }) => !built.some((item) => hasSameName(item.object, object)));
    const byContent = [...built, ...unbuilt].map((item) => {
      const { data, stringData, spec } = item.object;
      return [canonicalJson([getNamespacedName(item.object).name, data, stringData, spec]), item] as const;
    });
    return [...new Map(byContent).values()];
  }

  /** Returns the definitions of an object. A missing namespace matches any, because a parent or kubectl supplies it. */
  find(object: JsonObject): Entry[] {
    const { namespace, name } = getNamespacedName(object);
    return (this.#index.get(`${object.kind}/${name}`) ?? [])
      .filter((entry) => !namespace || [namespace, ""].includes(getNamespacedName(entry.object).namespace));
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
    const isStray = (path: string): boolean =>
      buildable.some((folder) => folder !== path && isWithin(path, folder) && findKustomizationPath(folder));
    for (const path of buildable) {
      const file = findKustomizationPath(path);
      const isComponent = file && readYamlMap(file)?.kind === "Component";
      if (referenced.has(path) || !this.folders.mayHoldApplications(path)) continue;
      const result = await this.#build(path, { type: file ? "Kustomize" : "Helm" });
      if (!(result instanceof RenderError)) {
        roots.push({
          path,
          objects: result.objects.filter(({ object }) => isReplaced(object)),
          isChart: !file,
          isStray: isStray(path),
        });
      } else if (!isComponent) {
        report.addUnreadable(`Cannot build ${describePath(path)}: ${result.message}`);
        for (const item of await this.#readUnbuilt(path)) roots.push({ path: item.file!, objects: [item] });
      }
    }
    for (const item of written.filter(({ file }) => !referenced.has(file!))) {
      const { file = "", object } = item;
      if (isStray(file) && isFragment(object)) {
        report.addNote(item, "no kustomization lists this file: it is skipped as an unused patch", undefined, "Minor");
      } else roots.push({ path: file, objects: [item], isStray: isStray(file) });
    }
    return roots;
  }

  async #add(item: FoundObject, visited: Build[]): Promise<Entry> {
    const others = this.find(item.object);
    const existing = others.find(({ object }) => equalJson(object.spec, item.object.spec));
    if (existing) return existing;
    const entry: Entry = { ...item, contents: new Map() };
    const isVariant = others.length > 0;
    const key = `${item.object.kind}/${getNamespacedName(item.object).name}`;
    this.#index.set(key, [...this.#index.get(key) ?? [], entry]);
    this.entries.push(entry);
    if (!isVariant) this.#noteUnseenSources(entry);
    // A variant is not converted. Skipping it also ends a chart that renders itself with ever new values.
    for (const build of isVariant ? [] : await this.#buildSources(item)) {
      const { suffix, result, application } = build;
      visited.push(build);
      if (result instanceof RenderError) {
        entry.contents.set(suffix, { children: [], hasOthers: true, error: result.message });
        continue;
      }
      const children: Entry[] = [];
      for (const child of result.objects.filter(({ object }) => isReplaced(object))) {
        // The conversion of the set reports a child that depends on unknown values.
        if (hasGeneratedValue([child.object.spec, getNamespacedName(child.object).name])) continue;
        children.push(await this.#add(withNamespace(child, application), visited));
      }
      const hasOthers = result.skipped.length > 0 || result.objects.length > children.length;
      if (children.length > 0 && application === item.object) entry.contents.set(suffix, { children, hasOthers });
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
        !isLocal &&
        (chart === "argocd-apps" || (path && namespace === (getNamespacedName(entry.object).namespace || "argocd")))
      ) {
        report.addNote(
          entry,
          "if its source holds Applications, its Release deploys them as they are: import from the cluster instead",
        );
      }
    }
  }

  /** Returns the sources of an Application, or those of the Applications that a set generates. */
  #listSources(object: JsonObject): (LocalSource & { application: JsonObject })[] {
    const { importer, folders } = this;
    return this.#sources.getOrInsertComputed(object, () => {
      const applications = object.kind === "ApplicationSet"
        ? previewApplicationSet(object, { importer, folders, clusters: this.#clusters })
        : [object];
      return applications.flatMap((application) =>
        previewApplication(application, folders).map((source) => ({ ...source, application }))
      );
    });
  }

  /** Builds the local sources of an Application or a set that may hold further ones. */
  async #buildSources({ object }: InputObject): Promise<Build[]> {
    const builds: Build[] = [];
    for (const { suffix, spec, folder, application } of this.#listSources(object)) {
      if (!folder || !this.folders.mayHoldApplications(folder)) continue;
      builds.push({
        application,
        suffix,
        folder,
        result: await this.#build(folder, this.#withLocalValues(folder, spec.render)),
      });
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

function listValues(render: JsonObject): JsonValue {
  return ["values", "valuesFiles"].map((key) => getField(render, "helm", key) ?? null);
}

function isFragment({ kind, spec }: JsonObject): boolean {
  const keys = kind === "AppProject" ? ["destinations"] : ["source", "sources", "sourceHydrator", "generators"];
  return !isObject(spec) || !keys.some((key) => key in spec);
}

function hasSameName(a: JsonObject, b: JsonObject): boolean {
  return a.kind === b.kind && getNamespacedName(a).name === getNamespacedName(b).name;
}

/** Puts a child without a namespace in its parent's destination namespace. */
function withNamespace(child: InputObject, parent: JsonObject): InputObject {
  const namespace = getNamespacedName(child.object).namespace ||
    new Fields(parent).string("spec.destination.namespace");
  const metadata = {
    ...child.object.metadata as JsonObject,
    ...(namespace && !hasGeneratedValue(namespace) && { namespace }),
  };
  return { ...child, object: { ...child.object, metadata } };
}

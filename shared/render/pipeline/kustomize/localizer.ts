/**
 * Rewrites kustomizations so that Kustomize can build them without a network and without Helm. A URL becomes the path of
 * its mounted remote, and a chart becomes a resource that is filled in later. Other kustomizations stay unchanged.
 * @module
 */
import { posix } from "node:path";
import { equalJson, isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import { ParseBudget } from "../../../base/yaml/mod.ts";
import { resolvePath } from "../../artifact/mod.ts";
import { scalarToString } from "../helm/dependencies.ts";
import type { ManifestFile } from "../common/documents.ts";
import { createFileError, createProblem, RenderError } from "../common/error.ts";
import { findKustomization, parseText, PLUGIN_FIELDS } from "./kustomization_file.ts";
import { CHART_WRAPPER, type ChartEntry, type ChartRequest, parseChartEntry, takeCharts } from "./kustomize_charts.ts";
import {
  describeDependency,
  getDependencyKey,
  type MissingDependency,
  parseDependency,
} from "../helm/missing_dependencies.ts";
import { findMount, getDownloadPath, getMountPath } from "./remote_mounts.ts";
import { hasPassword, parseGitUrl, parseRemote, redactUrl, type RemoteType } from "./remote_url.ts";
import type { SourceFiles } from "../files/source_files.ts";
import { decodeFile } from "../common/text_encoding.ts";

const MAX_REMOTES = 200;
const MAX_DEPTH = 10;
const MAX_CHARTS = 100;
const MAX_URL_LENGTH = 2048;
const GENERATED = ".convoy-generated";
/** Each numbered directory here shows the entire source again, so that one base can be rewritten in several ways. */
const COPY = /^\.convoy-copies\/\d+(\/|$)/;

/** The fields that load a file. `*` stands for the items of a list. */
const KUSTOMIZATION_FILES = [
  ...["crds.*", "configurations.*", "openapi.path", "replacements.*.path"],
  ...["patches.*.path", "patchesJson6902.*.path", "patchesStrategicMerge.*"],
  ...["configMapGenerator", "secretGenerator"].flatMap((field) =>
    ["files.*", "envs.*", "env"].map((key) => `${field}.*.${key}`)
  ),
];
const PLUGIN_FILES = ["path", "paths.*", "replacements.*.path", "files.*", "envs.*", "env", "targetFilePath"];

/** A kustomization references remotes that are not among the files. Fetch them, and add them with `mountRemotes`. */
export class MissingRemoteError extends RenderError {
  constructor(readonly remotes: readonly { file: string; dependency: MissingDependency }[]) {
    super(
      remotes.map(({ file, dependency }) =>
        createProblem(file, 0, `${describeDependency(dependency)} was not fetched`)
      ),
    );
  }
}

interface Scope {
  folder: string;
  /** The kustomization file, for error messages. */
  file: string;
  /** The namespace of the closest kustomization that sets one. It is the default for charts. */
  namespace: string;
  /** The number of remotes through which the directory was reached. */
  depth: number;
  /** Whether a chart in or below the directory uses the default namespace. */
  usesNamespace: boolean;
}

export class Localizer {
  /** Every remote that was found, by key. Those inside a missing remote are not known yet. */
  readonly remotes = new Map<string, { file: string; dependency: MissingDependency; isMissing: boolean }>();
  /** The charts, by the path of the file that receives their objects. */
  readonly charts = new Map<string, ChartRequest>();
  /** The rewritten source. */
  readonly files: Pick<SourceFiles, "file" | "isFolder">;
  readonly #written = new Map<string, ManifestFile>();
  readonly #visited = new Map<string, { inherited: string; usesInherited: boolean }>();
  readonly #budget = new ParseBudget();
  #copies = 0;

  /** @param content the path digest, for the keys of remotes that can move */
  constructor(private readonly source: SourceFiles, private readonly content = "") {
    this.files = {
      file: (path) => {
        const file = this.#written.get(path) ?? source.file(toOriginal(path));
        return file && file.path !== path ? { ...file, path } : file;
      },
      isFolder: (path) => source.isFolder(toOriginal(path)) || this.#written.has(`${path}/kustomization.yaml`),
    };
  }

  /** @throws RenderError for an invalid URL or chart, or if a limit is exceeded */
  async localize(folders: readonly string[]): Promise<void> {
    for (const folder of folders) await this.#visit(folder, "", 0);
  }

  /** Returns the directory to reference, which is a copy if its charts already have another default namespace. */
  async #visit(folder: string, inherited: string, depth: number): Promise<string> {
    const known = this.#visited.get(folder);
    if (known?.usesInherited && known.inherited !== inherited) {
      return await this.#visit(posix.join(`.convoy-copies/${this.#copies++}`, toOriginal(folder)), inherited, depth);
    }
    const file = known ? undefined : findKustomization(this.files, folder);
    const [original] = file ? await this.#parse(file) : [];
    if (!file || !isObject(original)) return folder;
    const namespace = scalarToString(original.namespace) || inherited;
    const scope: Scope = { folder, file: toOriginal(file.path), namespace, depth, usesNamespace: false };
    const visit = { inherited, usesInherited: false };
    this.#visited.set(folder, visit);
    const rewritten = await this.#rewrite(structuredClone(original), scope);
    visit.usesInherited = scope.usesNamespace && !original.namespace;
    if (!equalJson(rewritten, original)) this.#write(file.path, [rewritten]);
    return folder;
  }

  async #rewrite(kustomization: JsonObject, scope: Scope): Promise<JsonObject> {
    const charts = takeCharts(kustomization).map((entry) => {
      scope.usesNamespace ||= !entry.namespace;
      return { ...entry, namespace: entry.namespace || scope.namespace };
    });
    for (const field of ["resources", "bases", "components", ...PLUGIN_FIELDS]) {
      const entries = kustomization[field];
      for (const [i, entry] of Array.isArray(entries) ? entries.entries() : []) {
        if (typeof entry !== "string") continue;
        (entries as JsonValue[])[i] = PLUGIN_FIELDS.includes(field)
          ? await this.#localizePlugins(entry, scope, field === "generators" ? charts : undefined)
          : await this.#localizeResource(entry, field === "components" ? "Git" : "Resource", scope);
      }
    }
    this.#localizeFiles(kustomization, KUSTOMIZATION_FILES, scope);
    const added = charts.map((entry) => this.#addChart(parseChartEntry(entry, scope.file), scope));
    const { resources = [] } = kustomization;
    if (added.length > 0) kustomization.resources = [...Array.isArray(resources) ? resources : [], ...added];
    return kustomization;
  }

  /** Returns the entry that replaces a reference to a file or a directory. */
  async #localizeResource(entry: string, accepted: RemoteType, scope: Scope): Promise<string> {
    const { path, isRemote } = this.#locate(entry, accepted, scope);
    if (path === undefined) return entry;
    const target = await this.#visit(path, scope.namespace, scope.depth + Number(isRemote));
    scope.usesNamespace ||= this.#visited.get(target)?.usesInherited ?? false;
    return isRemote || target !== path ? relativePath(scope, target) : entry;
  }

  /** Rewrites plugin configurations, and moves those that inflate a chart to `charts`. */
  async #localizePlugins(entry: string, scope: Scope, charts: JsonObject[] | undefined): Promise<string> {
    const isInline = /\n|^\s*\{/.test(entry);
    const local = isInline ? entry : await this.#localizeResource(entry, "Resource", scope);
    const file = isInline ? undefined : this.files.file(resolvePath(scope.folder, local) ?? "");
    const original = file ? await this.#parse(file) : isInline ? parseText(scope.file, entry, this.#budget) : [];
    const kept = structuredClone(original).filter((config) => {
      if (!isObject(config) || config.apiVersion !== "builtin") return true;
      if (charts && config.kind === "HelmChartInflationGenerator") return !charts.push(config);
      this.#localizeFiles(config, PLUGIN_FILES, scope);
      return true;
    });
    if (equalJson(kept, original)) return local;
    return relativePath(scope, this.#write(`${GENERATED}/plugins-${this.#written.size}.yaml`, kept));
  }

  #localizeFiles(object: JsonObject, fields: readonly string[], scope: Scope): void {
    for (const field of fields) {
      replaceStrings(object, field.split("."), (entry) => {
        if (entry.includes("\n")) return entry;
        // A generator's file is `KEY=PATH`, or a path whose last segment is the key.
        const hasKey = field.endsWith("files.*");
        const key = hasKey ? /^[^=:/]+=/.exec(entry)?.[0] ?? "" : "";
        const { path, isRemote } = this.#locate(entry.slice(key.length), "File", scope);
        if (!isRemote || path === undefined) return entry;
        return (hasKey ? key || `${posix.basename(redactUrl(entry))}=` : "") + relativePath(scope, path);
      });
    }
  }

  /** Returns the path of a local or mounted entry. It is undefined outside the source and in a missing remote. */
  #locate(entry: string, accepted: RemoteType, scope: Scope): { path: string | undefined; isRemote: boolean } {
    const local = resolvePath(scope.folder, entry);
    const exists = local !== undefined && (this.files.file(local) || this.files.isFolder(local));
    const dependency = exists ? undefined : parseRemote(entry, accepted, this.content);
    if (!dependency) {
      const mount = findMount(toOriginal(scope.folder));
      if (!mount || (local !== undefined && !entry.startsWith("/") && findMount(toOriginal(local)) === mount)) {
        return { path: local, isRemote: false };
      }
      throw createFileError(scope.file, `"${redactUrl(entry)}" is outside the remote repository that references it`);
    }
    const fail = (problem: string) => createFileError(scope.file, `"${redactUrl(entry)}" ${problem}`);
    if (hasPassword(entry)) {
      throw fail("contains a password: remove it, and create a GitRepository with a Secret for the URL");
    }
    if (entry.length > MAX_URL_LENGTH) throw fail(`exceeds the limit of ${MAX_URL_LENGTH} characters`);
    const mount = this.#require(dependency, scope);
    if (mount === undefined) return { path: undefined, isRemote: true };
    const download = `${mount}/${getDownloadPath(dependency)}`;
    if (this.files.file(download)) return { path: download, isRemote: true };
    const directory = parseGitUrl(entry)?.path ?? "";
    const path = directory ? `${mount}/${directory}` : mount;
    if (findKustomization(this.files, path)) return { path, isRemote: true };
    throw fail(`has no kustomization.yaml in "${directory || "."}": correct the path or the ref`);
  }

  /** Records a remote. Returns its directory, or undefined if it is not mounted. */
  #require(dependency: MissingDependency, { file, depth }: Scope): string | undefined {
    const key = getDependencyKey(dependency);
    const mount = getMountPath(dependency);
    const isMissing = !this.source.isFolder(mount);
    if (depth >= MAX_DEPTH || (this.remotes.size >= MAX_REMOTES && !this.remotes.has(key))) {
      const limit = `the limit of ${MAX_REMOTES} remotes or ${MAX_DEPTH} levels of nested remotes`;
      throw createFileError(file, `the kustomization exceeds ${limit}; copy some of them into the source`);
    }
    this.remotes.set(key, { file, dependency, isMissing });
    return isMissing ? undefined : mount;
  }

  /** Returns the resource that stands for a chart. As in Kustomize, a copy in `chartHome` takes precedence. */
  #addChart(entry: ChartEntry, scope: Scope): string {
    const { name, repo, version, chartHome, valuesFile, additionalValuesFiles } = entry;
    const fail = (problem: string) => createFileError(scope.file, `the chart "${name.slice(0, 80)}" ${problem}`);
    if (this.charts.size >= MAX_CHARTS) throw fail(`exceeds the limit of ${MAX_CHARTS} charts; split the Release`);
    const locate = (reference: string) => {
      const { path, isRemote } = this.#locate(reference, "File", scope);
      if (path === undefined && !isRemote) throw fail(`references "${reference}", which is outside the source`);
      return toOriginal(path ?? "");
    };
    let folder = locate(posix.join(chartHome || "charts", repo && version ? `${name}-${version}` : "", name));
    if (!this.source.isFolder(folder)) {
      if (!repo) throw fail(`has no repo, and "${folder}" does not exist`);
      if (repo.includes("?")) throw fail("has a query in its repo: create a HelmRegistry, and write @NAME instead");
      const reference = { name, repository: repo, version: version || (entry.devel ? ">0.0.0-0" : "*") };
      folder = this.#require(parseDependency(reference, scope.file, this.content), scope) ?? "";
    }
    const wrapper = `${GENERATED}/chart-${this.charts.size}`;
    this.#write(`${wrapper}/kustomization.yaml`, [CHART_WRAPPER]);
    this.charts.set(this.#write(`${wrapper}/${CHART_WRAPPER.resources[0]}`, []), {
      entry,
      file: scope.file,
      folder,
      valuesFile: valuesFile ? locate(valuesFile) : undefined,
      additionalValuesFiles: additionalValuesFiles.map(locate),
    });
    return relativePath(scope, wrapper);
  }

  async #parse(file: ManifestFile): Promise<JsonValue[]> {
    return parseText(file.path, decodeFile(file.path, await file.read()), this.#budget);
  }

  #write(path: string, documents: readonly JsonValue[]): string {
    const data = new TextEncoder().encode(documents.map((document) => `${stringifyJson(document)}\n`).join("---\n"));
    this.#written.set(path, { path, read: () => Promise.resolve(data) });
    return path;
  }
}

function toOriginal(path: string): string {
  return path.replace(COPY, "");
}

function relativePath({ folder }: Scope, path: string): string {
  return `./${posix.relative(`/${folder}`, `/${path}`)}`;
}

/** Replaces the strings at a path, in place. */
function replaceStrings(
  value: JsonValue | undefined,
  [key, ...rest]: string[],
  replace: (text: string) => string,
): void {
  const keys = key === "*" ? Array.isArray(value) ? [...value.keys()] : [] : isObject(value) ? [key!] : [];
  for (const name of keys) {
    const child: JsonValue | undefined = Reflect.get(value as object, name);
    if (rest.length > 0) replaceStrings(child, rest, replace);
    else if (typeof child === "string") Reflect.set(value as object, name, replace(child));
  }
}

/**
 * Estimates which of Argo CD's manifests deploy which others, such as the children of an app of apps. It reads the text
 * of one commit, and renders nothing.
 * @module
 */
import { posix } from "node:path";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { getField, getItems, getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import { IN_CLUSTER } from "../../../shared/convert/argocd/clusters.ts";
import { getConfigurationType, isReplaced } from "../../../shared/convert/argocd/kinds.ts";
import { matchPattern } from "../../../shared/convert/argocd/patterns.ts";
import { toSourcePath } from "../../../shared/convert/flux/locate.ts";
import { argocd } from "../../follow/argocd.ts";
import type { Use } from "../../follow/entry.ts";
import { contains, getFolder, matchKinds, type Repository, type TextFile } from "./repository.ts";

const ARGO = /argoproj\.io\\?\/v1alpha1/;
export const DEPLOYER = matchKinds("Application|ApplicationSet");
const CONFIGURATION = /secret-type"?:\s*["']?cluster|\bname"?:\s*["']?argocd-(cmd-params-)?cm\b|\bAppProject\b/;
const LOCAL = /^in-cluster$|kubernetes\.default\.svc|\{\{/;
/** Matches a template expression. */
export const ACTION = /\{\{.*?\}\}/g;
const GIT_URL = /\.git$|^(git@|ssh:)|^https:\/\/(www\.)?(github|gitlab|bitbucket|codeberg)\.\w+\/[^/]+\/|\/_git\//;

/**
 * A graph of which Argo CD manifests deploy which others. Each node is the path of a file or chart that contains Argo
 * CD objects.
 */
export class ArgoGraph {
  readonly files = new Map<string, TextFile>();
  /** The templates with Applications, by the folder of their chart. */
  readonly charts = new Map<string, TextFile[]>();
  /** The nodes that each kustomization includes, by the kustomization's folder. */
  readonly overlays = new Map<string, string[]>();
  readonly #children = new Map<string, string[]>();

  constructor(readonly repository: Repository) {
    const deployers = new Set(repository.search(ARGO, DEPLOYER));
    for (const file of new Set([...deployers, ...deployers.size > 0 ? repository.search(CONFIGURATION) : []])) {
      const chart = repository.findChart(file.path);
      if (chart !== undefined) {
        if (deployers.has(file)) this.charts.getOrInsert(chart, []).push(file);
      } else if (file.isBroken ? deployers.has(file) : file.objects.some(isArgoObject)) this.files.set(file.path, file);
    }
    for (const { folder } of deployers.size > 0 ? repository.listKustomizations() : []) {
      const nodes = [...repository.listKustomized(folder)].filter((one) => this.files.has(one) || this.charts.has(one));
      if (nodes.length > 0) this.overlays.set(folder, nodes);
    }
  }

  listObjects(node: string): JsonObject[] {
    return this.files.get(node)?.objects.filter(isArgoObject) ?? [];
  }

  /** Returns the nodes that the Applications in `nodes` deploy, directly or through other Applications. */
  listBelow(nodes: Iterable<string>): Set<string> {
    const below = new Set([...nodes].flatMap((node) => this.#listChildren(node)));
    for (const node of below) this.#listChildren(node).forEach((child) => below.add(child));
    return below;
  }

  /** Returns the nodes and overlays that the sources of an Application or ApplicationSet render. */
  listRendered(object: JsonObject): string[] {
    const spec = getObject(object, "spec", ...object.kind === "ApplicationSet" ? ["template", "spec"] : []);
    // Skip an Application that deploys to another cluster. Any Applications that it creates there are reconciled by
    // that cluster's Argo CD, and not by this one.
    const { server, name } = getObject(spec, "destination");
    if (!LOCAL.test(String(server ?? name ?? IN_CLUSTER.name))) return [];
    return [getObject(spec, "source"), ...getItems(spec, "sources")].flatMap((source) => {
      if (typeof source.path !== "string" || source.chart) return [];
      const generated = (): string[] => listGeneratedFolders(getField(object, "spec", "generators"));
      return this.#match(source.path, generated).flatMap((folder) => this.#listIn(folder, source));
    });
  }

  listUses(node: string): Use[] {
    if (!this.charts.has(node)) return listUses(this.listObjects(node));
    const values = this.#listValuesTexts(node).join("\n");
    return this.charts.get(node)!.flatMap(({ text }) => text.split(/^---/m)).flatMap((text) => {
      const read = (key: string): string[] =>
        readLines(text, key).flatMap((value) => value.includes("{{") ? readLines(values, key) : [value]);
      const [revisions, paths] = [read("targetRevision"), read("path")];
      const urls = read("repo(?:URL|Url)?").filter((url) => GIT_URL.test(url));
      return [...new Set(urls)].flatMap((url) => [
        ...[...new Set(paths)].map((path) => ({ url, path, revision: revisions[0] ?? "HEAD" })),
        ...[...new Set(revisions)].map((revision) => ({ url, path: undefined, revision })),
      ]);
    });
  }

  /**
   * Returns the `metadata.namespace` of the Applications in a chart's templates. It must be a literal, or a `.Values`
   * expression whose key is set in one of the chart's values files. Otherwise returns undefined.
   */
  findNamespace(chart: string): string | undefined {
    const values = this.#listValuesTexts(chart).join("\n");
    return this.charts.get(chart)?.flatMap(({ text }) => {
      const written = /^ {2}namespace:(.*)/m.exec(text)?.[1] ?? "";
      const key = /\.Values[\w.]*\.(\w+)/.exec(written)?.[1];
      return key ? readLines(values, key) : readLines(`namespace:${written}`, "namespace");
    }).find((name) => /^[a-z0-9-]+$/.test(name));
  }

  /** Returns the values files of a chart's environments, such as `values-prod.yaml`. */
  listEnvironments(chart: string): string[] {
    return this.repository.files.listFiles(chart).map(({ path }) => posix.relative(`/${chart}`, `/${path}`)).filter((
      path,
    ) =>
      /^(values[-._/].+|[^/]+[-._]values|(envs?|environments|clusters|overlays)\/.+)\.ya?ml$/.test(path) &&
      !/(^|[-._/])(schema|example|sample|secrets?|common|base|defaults?)[-._/]/.test(path)
    );
  }

  #listChildren(node: string): string[] {
    return this.#children.getOrInsertComputed(node, () => {
      const texts = this.charts.get(node) ?? [this.files.get(node)].filter((file) => file?.isBroken);
      const values = (): string[] => this.#listValuesTexts(node).flatMap((text) => readLines(text, "\\w*[pP]ath"));
      const folders = texts.flatMap((file) => readLines(file!.text, "path")).flatMap((one) => this.#match(one, values));
      return [
        ...this.listObjects(node).flatMap((object) => this.listRendered(object)),
        ...folders.flatMap((folder) => this.#listIn(folder, {})),
      ];
    });
  }

  #listValuesTexts(chart: string): string[] {
    return ["values.yaml", ...this.charts.has(chart) ? this.listEnvironments(chart) : []]
      .map((path) => this.repository.texts.get(posix.join(chart, path))?.text ?? "");
  }

  /**
   * Returns the folders that the `path` of an Application's source can mean. A template expression is a wildcard, so
   * `apps/{{name}}` matches each subfolder of `apps` that has Argo CD objects.
   * @param listPrefixes returns the possible values of an expression at the start of `path`, as in `{{path}}/prod`.
   * Only these values match there. An example is the folders that an ApplicationSet's generators list
   */
  #match(path: string, listPrefixes: () => string[]): string[] {
    const glob = path.replace(ACTION, "*");
    if (!glob.includes("*")) return [toSourcePath(path)];
    const patterns = glob.startsWith("*") ? listPrefixes().map((prefix) => prefix + glob.slice(1)) : [glob];
    const folders = new Set([...this.overlays.keys(), ...this.charts.keys()]);
    for (const file of this.files.keys()) {
      for (let folder = getFolder(file); folder !== ""; folder = getFolder(folder)) folders.add(folder);
    }
    const globs = [...new Set(patterns.map((pattern) => toSourcePath(pattern.replace(ACTION, "*"))))];
    return [...folders].filter((folder) => globs.some((pattern) => posix.matchesGlob(folder, pattern)));
  }

  #listIn(folder: string, source: JsonObject): string[] {
    const { recurse, include, exclude } = getObject(source, "directory");
    if (!recurse && !include && !exclude) {
      if (this.repository.isChart(folder)) return this.charts.has(folder) ? [folder] : [];
      if (this.overlays.has(folder)) return [folder, ...this.overlays.get(folder)!];
      if (this.repository.findKustomization(folder)) return [];
    }
    return this.repository.files.listFiles(folder).map(({ path }) => path).filter((path) => {
      if (!this.files.has(path) || !(recurse ? contains(folder, path) : getFolder(path) === folder)) return false;
      return !include || matchPattern(String(include), posix.relative(`/${folder}`, `/${path}`)) > 0;
    });
  }
}

export function isArgoObject(object: JsonObject): boolean {
  return isReplaced(object) || ["cluster", "settings"].includes(getConfigurationType(object) ?? "");
}

export function isDeployer(object: JsonObject): boolean {
  return isReplaced(object) && object.kind !== "AppProject";
}

export function listUses(objects: readonly JsonObject[]): Use[] {
  return objects.flatMap((object) => {
    const uses = argocd.listDeployers([object]).flatMap(({ uses }) => uses);
    const folders = listGeneratedFolders(getField(object, "spec", "generators"));
    return uses.flatMap((use) =>
      use.path?.startsWith("{{") ? [use, ...folders.map((path) => ({ ...use, path }))] : use
    );
  });
}

/**
 * Returns the folders that an ApplicationSet may use as paths: the patterns of its Git generators, and the values of
 * its list generators.
 */
export function listGeneratedFolders(value: JsonValue | undefined): string[] {
  if (Array.isArray(value)) return value.flatMap(listGeneratedFolders);
  if (!isObject(value)) return [];
  return [
    ...getItems(value, "directories").filter(({ exclude }) => !exclude).map((one) => getString(one, "path")),
    ...getItems(value, "files").map((one) => getFolder(getString(one, "path"))),
    ...getItems(value, "elements").flatMap(Object.values).filter((one) => typeof one === "string"),
    ...Object.entries(value).flatMap(([key, nested]) => key === "elements" ? [] : listGeneratedFolders(nested)),
  ];
}

/**
 * Returns the value of each `key: value` line. It also works on text that is not valid YAML, such as a Helm template.
 */
function readLines(text: string, key: string): string[] {
  return [...text.matchAll(new RegExp(`^[ \\t-]*${key}:[ \\t]*(\\S.*)`, "gm"))]
    .map(([, value]) => value!.replace(/\s+#.*/, "").trim().replace(/^["']|["']$/g, ""));
}

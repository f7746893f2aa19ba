/** Reads what the build of a Flux Kustomization may depend on and define, without running Kustomize. @module */
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../shared/base/json/mod.ts";
import { getField, getItems, getString, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { dirname } from "../../../shared/base/paths/mod.ts";
import { tryDecodeText } from "../../../shared/base/text/mod.ts";
import { parseDocuments, YamlError } from "../../../shared/base/yaml/mod.ts";
import { findKustomization } from "../../../shared/convert/flux/build.ts";
import { reduceController } from "../../../shared/convert/flux/controllers.ts";
import { toSourcePath } from "../../../shared/convert/flux/locate.ts";
import { deploys, isFluxObject } from "../../../shared/convert/flux/objects.ts";
import { resolvePath } from "../../../shared/render/artifact/mod.ts";
import type { ManifestFile, SourceFiles } from "../../../shared/render/pipeline/mod.ts";
import type { Name } from "./names.ts";

/** The fields of a kustomization that read no file and rename no object. */
const PLAIN_FIELDS = new Set([
  ...["apiVersion", "kind", "metadata", "namespace", "images", "replicas", "sortOptions", "buildMetadata"],
  ...["labels", "commonLabels", "commonAnnotations", "generatorOptions"],
]);
const PATCH_FIELDS = ["patches", "patchesStrategicMerge", "patchesJson6902"];
const GENERATED_KINDS = new Map([["configMapGenerator", "ConfigMap"], ["secretGenerator", "Secret"]]);
/**
 * The fields of a Flux Kustomization whose values the scan relies on. If a patch changes one, the scan may be
 * incomplete and sets `isOpaque`.
 */
const SCANNED_FIELDS = ["path", "components", "namePrefix", "nameSuffix", "kubeConfig", "postBuild/substitute"];
/** Matches the JSON patch paths that can change one of `SCANNED_FIELDS`, an object's name, or the source of a chart. */
const SCANNED_POINTER = new RegExp(
  `^(|/kind|/metadata(/name)?|/spec(/postBuild|/chart(/spec)?|/(${
    SCANNED_FIELDS.join("|")
  }|patches|sourceRef|chartRef|chart/spec/(sourceRef|valuesFiles?))(/.*)?)?)$`,
);

/**
 * Parses YAML files, and caches the result by path and digest. The result is undefined for a file that is not valid
 * YAML.
 */
export class Documents {
  readonly #parsed = new Map<string, Promise<JsonValue[] | undefined>>();

  read(file: ManifestFile): Promise<JsonValue[] | undefined> {
    return this.#parsed.getOrInsertComputed(`${file.path} ${file.digest}`, async () => {
      const text = tryDecodeText(await file.read());
      return text === undefined ? undefined : parse(text);
    });
  }
}

/**
 * The files that one Kustomization or HelmRelease reads, and the objects that it defines and refers to. Each list may
 * name more than the real build uses. It never names less, unless `isOpaque` is set.
 */
export class FolderScan {
  /** The paths that are read or looked for. */
  readonly paths = new Set<string>();
  /** The folders without a kustomization, in which Flux would apply any file that is added. */
  readonly listed = new Set<string>();
  /**
   * The files that configure the build instead of listing resources, such as kustomizations, patches and generator
   * inputs.
   */
  readonly settings = new Set<string>();
  /**
   * Maps each Flux object that the scanned Kustomization applies to its file. Every applied Kustomization is listed. A
   * HelmRelease is listed only if its file contains only Kustomizations and HelmReleases, and no `${…}` variable.
   */
  readonly children = new Map<JsonObject, string>();
  /** The names of the defined objects that are not in `children`, including generated ConfigMaps and Secrets. */
  readonly defines: Name[] = [];
  /**
   * The names of the referenced objects. References come from the spec, the patches and the Flux objects in `defines`.
   */
  readonly uses: Name[] = [];
  /**
   * The entries of `uses` that explicitly have the kind ConfigMap or Secret, as in `valuesFrom` and `substituteFrom`.
   */
  readonly data: Name[] = [];
  /**
   * Whether the scan may be incomplete, because the build may rename objects, read further files, or change where its
   * children read their files.
   */
  isOpaque = false;
  /**
   * Whether the scan found an object with a global effect, such as an ImageUpdateAutomation. Such an object changes how
   * Convoy converts other Kustomizations to Releases, even if they do not refer to it.
   */
  isGlobal = false;
  /** Whether a scanned object, such as a HelmRelease, takes its chart from a GitRepository. */
  hasGitChart = false;

  /** @param object the Kustomization or HelmRelease to scan. A HelmRelease has no build, so only its spec is scanned */
  constructor(private readonly documents: Documents, private readonly object: JsonObject) {}

  /** Scans `files`, which are the repository before or after the change, and adds the findings to this scan's lists. */
  async add(files: SourceFiles): Promise<void> {
    if (!isKustomization(this.object)) return this.#addSpec(this.object, true);
    const spec = isObject(this.object.spec) ? this.object.spec : {};
    const path = toSourcePath(getString(spec, "path"));
    const components = listStrings(spec.components);
    this.isOpaque ||= Boolean(spec.namePrefix || spec.nameSuffix);
    this.#addUses(spec);
    const visited = new Set<string>();
    if (!findKustomization(files, path)) {
      this.listed.add(path);
      for (const file of files.isFolder(path) ? files.listFiles(path) : []) {
        const isNested = [...listFolders(file.path, path)].findLast((folder) => findKustomization(files, folder));
        if (isNested || /\.ya?ml$/.test(file.path)) await this.#addResource(files, isNested ?? file.path, visited);
      }
    }
    for (const entry of [".", ...components]) await this.#addResource(files, resolvePath(path, entry), visited);
  }

  async #addResource(files: SourceFiles, path: string | undefined, visited: Set<string>): Promise<void> {
    if (path === undefined || visited.has(path)) return;
    visited.add(path);
    this.paths.add(path);
    const file = files.file(path) ?? findKustomization(files, path);
    if (!file) return;
    this.paths.add(file.path);
    const documents = await this.documents.read(file);
    if (!documents) this.isOpaque = true;
    else if (file.path === path) this.#addObjects(documents, path);
    else await this.#addKustomization(files, file.path, documents[0], visited);
  }

  async #addKustomization(files: SourceFiles, path: string, fields: unknown, visited: Set<string>): Promise<void> {
    this.settings.add(path);
    const locate = (entry: string): string | undefined => resolvePath(dirname(`/${path}`).slice(1), entry);
    const addSetting = (entry: string): ManifestFile | undefined => {
      const located = locate(entry) ?? "/";
      this.paths.add(located);
      this.settings.add(located);
      return files.file(located);
    };
    for (const [field, value] of Object.entries(isObject(fields) ? fields : {})) {
      if (["resources", "bases", "components"].includes(field)) {
        for (const entry of listStrings(value)) await this.#addResource(files, locate(entry), visited);
      } else if (PATCH_FIELDS.includes(field)) {
        for (const entry of [value].flat()) {
          const text = String(isObject(entry) ? entry.patch ?? entry.path : entry);
          const file = text.includes("\n") ? undefined : addSetting(text);
          this.#addPatch(file ? await this.documents.read(file) : parse(text));
          this.isOpaque ||= isObject(entry) && entry.options !== undefined;
        }
      } else if (GENERATED_KINDS.has(field)) {
        for (const { name, files, envs, env } of objectItems(value)) {
          this.defines.push({ kind: GENERATED_KINDS.get(field), name: String(name) });
          for (const entry of listStrings([files, envs, env].flat())) addSetting(entry.replace(/^[^=]*=/, ""));
        }
      } else if (field === "configurations") listStrings(value).forEach(addSetting);
      else if (!PLAIN_FIELDS.has(field)) this.isOpaque = true;
    }
  }

  #addObjects(documents: JsonValue[], path: string): void {
    const isPlain = isPlainFile(documents);
    for (const object of objectItems(documents)) {
      if (Array.isArray(object.items)) this.#addObjects(object.items, path);
      if (isPlain || isKustomization(object)) this.children.set(object, path);
      else {
        this.defines.push(readName(object));
        this.#addSpec(object, isFluxObject(object));
      }
    }
  }

  #addSpec(object: JsonObject, hasReferences: boolean): void {
    this.isGlobal ||= reduceController(object) !== undefined || object.kind === "ImageUpdateAutomation";
    if (!hasReferences || !isObject(object.spec)) return;
    const { values: _, postRenderers: __, ...spec } = object.spec;
    this.#addUses(spec);
    const chart = getField(spec, "chart", "spec") ?? spec;
    if (getString(chart, "sourceRef", "kind") === "GitRepository" && object.kind !== "Kustomization") {
      this.hasGitChart = true;
    }
    for (const file of listStrings([getField(chart, "valuesFiles"), getField(chart, "valuesFile")].flat())) {
      this.paths.add(toSourcePath(file));
    }
  }

  #addPatch(documents: JsonValue[] | undefined): void {
    if (!documents) this.isOpaque = true;
    for (const patch of objectItems(documents?.flat() as JsonValue)) {
      if (patch.op === undefined) {
        this.isOpaque ||= SCANNED_FIELDS.some((field) => getField(patch, "spec", ...field.split("/")) !== undefined) ||
          getField(patch, "spec", "$patch") !== undefined || getField(patch, "spec", "postBuild") === null;
        this.uses.push(readName(patch));
        this.#addSpec(patch, ["Kustomization", "HelmRelease"].includes(String(patch.kind)) || isFluxObject(patch));
      } else {
        const { path, from, value } = patch;
        this.isOpaque ||= from !== undefined || SCANNED_POINTER.test(String(path));
        this.#addUses({ [String(path).split("/").at(-1)!]: value ?? null });
      }
    }
  }

  /** Adds every reference in `value` to `uses`. Flux refers to an object only through a field that is called `name`. */
  #addUses(value: JsonValue | undefined, field = ""): void {
    if (Array.isArray(value)) return value.forEach((item) => this.#addUses(item, field));
    if (!isObject(value)) return;
    if (value.name !== undefined) {
      const kind = typeof value.kind === "string" ? value.kind : /secretRef$/i.test(field) ? "Secret" : undefined;
      this.uses.push({ kind, name: String(value.name) });
      if (value.kind === "ConfigMap" || value.kind === "Secret") this.data.push(this.uses.at(-1)!);
    }
    for (const [key, inner] of Object.entries(value)) {
      if (!PATCH_FIELDS.includes(key)) this.#addUses(inner, key);
      else {for (const one of getItems(value, key)) {
          this.#addPatch(typeof one.patch === "string" ? parse(one.patch) : [one.patch ?? one]);
        }}
    }
  }
}

export function isKustomization(object: JsonObject): boolean {
  return object.kind === "Kustomization" && isFluxObject(object);
}

/**
 * Whether a file contains only Flux Kustomizations and HelmReleases, and no `${…}` variable. A variable rules the file
 * out because its substitution could fail the build of the Kustomization that applies the file.
 */
export function isPlainFile(documents: JsonValue[] | undefined): boolean {
  return documents !== undefined && documents.every((one) => isObject(one) && deploys(one) && isFluxObject(one)) &&
    !stringifyJson(documents).includes("${");
}

export function readName(object: JsonObject): Name {
  return { kind: String(object.kind), name: String(getField(object, "metadata", "name")) };
}

/** Yields the folders that contain a file, from the innermost outward. It stops before `root`. */
export function* listFolders(path: string, root = ""): Iterable<string> {
  for (let at = path.lastIndexOf("/"); at > root.length; at = path.lastIndexOf("/", at - 1)) yield path.slice(0, at);
}

function listStrings(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === "string") : [];
}

function parse(text: string): JsonValue[] | undefined {
  try {
    return parseDocuments(text).map(({ value }) => value).filter((value) => value !== null);
  } catch (error) {
    if (error instanceof YamlError) return undefined;
    throw error;
  }
}

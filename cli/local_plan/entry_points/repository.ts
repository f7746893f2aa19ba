/** Searches the text of one commit for the objects of Argo CD and Flux, without running Helm or Kustomize. @module */
import { posix } from "node:path";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { tryDecodeText } from "../../../shared/base/text/mod.ts";
import { tryParseDocuments } from "../../../shared/base/yaml/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { findKustomization } from "../../../shared/convert/flux/build.ts";
import { ArtifactError, resolvePath } from "../../../shared/render/artifact/mod.ts";
import {
  findFiles,
  KUSTOMIZATION_NAMES,
  type ManifestFile,
  type SourceFiles,
} from "../../../shared/render/pipeline/mod.ts";
import { expandLists } from "../../local/object_files.ts";

const SEARCHED = /\.(ya?ml|json|tpl)$|(^|\/)Kustomization$/;
const CONCURRENT_READS = 32;
/** Folders whose objects are not meant to be applied. `test` is left out, because many environments have that name. */
const INACTIVE =
  /(^|\/)(\.[^/]+|tests|testdata|examples?|samples?|docs?|_?archived?|deprecated|disabled|node_modules)\//i;
/** Matches a file such as `cluster.example.yaml`, which users copy and fill in. */
const EXAMPLE_FILE = /\.(example|sample)\.(ya?ml|json)$/i;
const CRD = /^kind: CustomResourceDefinition$/m;
const COMMENTED_ENTRY = /^[ \t]*#[# \t]*-[ \t]+["']?([^\s"']+)/gm;

export class TextFile {
  #objects: JsonObject[] | null | undefined;

  constructor(readonly path: string, readonly text: string, readonly digest?: string) {}

  get folder(): string {
    return getFolder(this.path);
  }

  /** Parses the file on first use. A broken file has no objects. */
  get objects(): JsonObject[] {
    if (this.#objects === undefined) {
      // Skip CRDs, because those that Argo CD and Flux ship take longer to parse than all other files together.
      const text = this.text.split(/^(?=---)/m).filter((one) => !CRD.test(one)).join("");
      const values = tryParseDocuments(text)?.flatMap((value) => expandLists(value, this.path));
      this.#objects = values?.map(({ value }) => value).filter(isObject) ?? null;
    }
    return this.#objects ?? [];
  }

  get isBroken(): boolean {
    return this.objects.length === 0 && this.#objects === null;
  }
}

export class Repository {
  readonly #listed = new Map<string, Set<string>>();

  private constructor(readonly files: SourceFiles, readonly texts: ReadonlyMap<string, TextFile>) {}

  /**
   * Reads the files that can contain manifests.
   * @param other the result for another commit. Unchanged files are reused from it, and are not read or parsed again
   */
  static async read(files: SourceFiles, other?: Repository): Promise<Repository> {
    const read = async ({ path, digest }: ManifestFile): Promise<TextFile> => {
      const known = other?.texts.get(path);
      if (digest && known?.digest === digest) return known;
      // A symlink that leads out of the repository cannot be read, and counts as an empty file.
      const data = await unlessRejected(ArtifactError, files.file(path)!.read());
      return new TextFile(path, (data && tryDecodeText(data)) ?? "", digest);
    };
    const texts = new Map<string, TextFile>();
    const searched = findFiles(files, "", (path) => SEARCHED.test(path));
    for (let at = 0; at < searched.length; at += CONCURRENT_READS) {
      for (const file of await Promise.all(searched.slice(at, at + CONCURRENT_READS).map(read))) {
        texts.set(file.path, file);
      }
    }
    return new Repository(files, texts);
  }

  /** Returns the files that match all patterns. */
  search(...patterns: RegExp[]): TextFile[] {
    return [...this.texts.values()].filter(({ text }) => patterns.every((pattern) => pattern.test(text)));
  }

  has(path: string): boolean {
    return this.files.isFolder(path) || this.files.file(path) !== undefined;
  }

  findKustomization(folder: string): TextFile | undefined {
    return this.texts.get(findKustomization(this.files, folder)?.path ?? "");
  }

  listKustomizations(): TextFile[] {
    return [...this.texts.values()].filter(({ path }) => KUSTOMIZATION_NAMES.includes(posix.basename(path)));
  }

  /** Returns the folder of the outermost chart that has `path` among its templates or subcharts. */
  findChart(path: string): string | undefined {
    for (const { index } of `/${path}`.matchAll(/\/(?=(templates|charts)\/)/g)) {
      const folder = path.slice(0, Math.max(0, index - 1));
      if (this.isChart(folder)) return folder;
    }
    return undefined;
  }

  isChart(folder: string): boolean {
    return this.texts.has(posix.join(folder, "Chart.yaml"));
  }

  /** Returns the files and folders that the kustomization of a folder uses, directly or through others. */
  listKustomized(folder: string): Set<string> {
    return this.#listed.getOrInsertComputed(folder, () => {
      const paths = new Set(this.#listEntries(folder));
      for (const path of paths) this.#listEntries(path).forEach((nested) => paths.add(nested));
      return paths;
    });
  }

  /** Returns the existing files and folders that some kustomization lists in a comment, such as `# - old-app.yaml`. */
  listCommented(): string[] {
    return this.listKustomizations().flatMap(({ folder, text }) =>
      [...text.matchAll(COMMENTED_ENTRY)].flatMap(([, path]) => resolvePath(folder, path!) ?? [])
        .filter((path) => !contains(path, folder) && this.has(path))
    );
  }

  #listEntries(folder: string): string[] {
    const file = this.findKustomization(folder);
    const [object] = file?.objects ?? [];
    const items = (...keys: string[]): unknown[] => keys.flatMap((key) => getField(object, key) ?? []);
    const home = String(getField(object, "helmGlobals", "chartHome") ?? "charts");
    const paths = file?.isBroken ? [...file.text.matchAll(/^\s*-\s+["']?([^\s"']+)/gm)].map(([, path]) => path) : [
      ...items("resources", "bases", "components", "patchesStrategicMerge", "patches", "transformers"),
      ...items("patches").map((patch) => getField(patch, "path")),
      ...items("helmCharts").map((chart) => `${home}/${getField(chart, "name")}`),
    ];
    return paths.flatMap((path) => typeof path === "string" ? resolvePath(folder, path) ?? [] : []);
  }
}

export function getFolder(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf("/")));
}

/** Whether `path` is `folder` itself or lies inside it. The repository's root is "". */
export function contains(folder: string, path: string): boolean {
  return folder === "" || path === folder || path.startsWith(`${folder}/`);
}

/**
 * Returns a predicate that rejects an example file, and a path in a folder such as `examples`, `docs` or `archive`. If
 * that would reject every path in `all`, as in a repository that has only examples, it accepts everything instead.
 */
export function createActivityTest(all: readonly string[]): (path: string) => boolean {
  const isActive = (path: string): boolean => !INACTIVE.test(`${path}/`) && !EXAMPLE_FILE.test(path);
  return all.some(isActive) ? isActive : () => true;
}

/** Matches the line that sets one of these kinds, also in a template or a broken file. */
export function matchKinds(kinds: string): RegExp {
  return new RegExp(`\\bkind"?:\\s*["']?(${kinds})\\b(?<!#.*)`);
}

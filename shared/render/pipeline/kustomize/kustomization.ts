/** Collects the files that a kustomization references. Changes to other files do not trigger a render. @module */
import { resolvePath } from "../../artifact/mod.ts";
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { ParseBudget } from "../../../base/yaml/mod.ts";
import type { EngineFile } from "../engine/contract.ts";
import type { ManifestFile } from "../common/documents.ts";
import { createProblem, MAX_PROBLEMS, RenderError, type RenderProblem } from "../common/error.ts";
import { findKustomization, listKustomizations, parseText, PLUGIN_FIELDS } from "./kustomization_file.ts";
import { prepareChartFile } from "./kustomize_charts.ts";
import { rejectLfsPointers } from "../common/lfs_pointers.ts";
import { Localizer, MissingRemoteError } from "./localizer.ts";
import { redactUrl } from "./remote_url.ts";
import { type FileDecryptor, readFiles, type SourceFiles } from "../files/source_files.ts";
import { decodeFile } from "../common/text_encoding.ts";

/** The kustomization fields whose entries must be existing files or directories. */
const RESOURCE_FIELDS = ["resources", "bases", "components"];

/**
 * Reads the kustomizations in these directories and every file in the artifact that they reference.
 * @throws RenderError for missing files and paths outside the artifact, or MissingRemoteError
 */
export async function collectKustomization(
  files: SourceFiles,
  folders: readonly string[],
  decryption: FileDecryptor,
): Promise<EngineFile[]> {
  const localizer = new Localizer(files);
  await localizer.localize(folders);
  const missing = [...localizer.remotes.values()].filter(({ isMissing }) => isMissing);
  if (missing.length > 0) throw new MissingRemoteError(missing);
  const collector = new Collector(localizer.files);
  for (const folder of folders) await collector.collectDirectory(folder, folder);
  if (collector.problems.length > 0) throw new RenderError(collector.problems);
  const read = await readFiles([...collector.collected.values()]);
  const decrypted = rejectLfsPointers(
    await decryption.decryptFiles(read, (path) => collector.pathsToDecrypt.has(path) ? "Decrypt" : "Keep"),
  );
  for (const [i, { path }] of decrypted.entries()) {
    const chart = localizer.charts.get(path);
    if (chart) decrypted[i] = await prepareChartFile(path, chart, files, decryption);
  }
  return decrypted;
}

class Collector {
  readonly collected = new Map<string, ManifestFile>();
  /**
   * The files to decrypt. Files that only configMapGenerator uses stay encrypted, because ConfigMaps are widely
   * readable.
   */
  readonly pathsToDecrypt = new Set<string>();
  readonly problems: RenderProblem[] = [];
  readonly #visited = new Set<string>();
  readonly #budget = new ParseBudget();

  constructor(private readonly files: Pick<SourceFiles, "file" | "isFolder">) {}

  /** Collects a kustomization. @param from the file that references the directory, for error messages */
  async collectDirectory(folder: string, from: string): Promise<void> {
    if (this.#visited.has(folder)) return;
    this.#visited.add(folder);
    const [file, second] = listKustomizations(this.files, folder);
    if (!file) return this.#addProblem(from, `there is no kustomization.yaml in "${folder || "."}"`);
    if (second) return this.#addProblem(second.path, `its directory also has ${file.path}; keep only one of them`);
    this.#addFile(file);
    const kustomization = await this.#parseFile(file);
    if (!isObject(kustomization)) return;
    for (const [field, value] of Object.entries(kustomization)) {
      if (RESOURCE_FIELDS.includes(field)) await this.#collectResources(field, value, folder, file.path);
      else await this.#collectReferences(value, folder, file.path, field);
    }
  }

  async #collectResources(field: string, value: JsonValue, folder: string, from: string): Promise<void> {
    for (const entry of Array.isArray(value) ? value : []) {
      if (typeof entry !== "string") continue;
      const path = resolvePath(folder, entry);
      const file = path === undefined ? undefined : this.files.file(path);
      if (file) this.#addFile(file);
      else if (path !== undefined && this.files.isFolder(path)) await this.collectDirectory(path, from);
      else if (isRemote(entry)) {
        this.#addProblem(
          from,
          `${field} references "${
            redactUrl(entry)
          }", which is not a valid URL; write it as https://HOST/REPOSITORY//PATH?ref=REF`,
        );
      } else if (path === undefined) {
        this.#addProblem(from, `${field} references "${entry}", which is outside the source`);
      } else this.#addProblem(from, `${field} references "${entry}", which does not exist`);
    }
  }

  /**
   * Treats every string in a field as a possible path or `KEY=PATH`, and collects the files that exist. Plugin
   * configurations, whether inline or in files, are searched in the same way.
   */
  async #collectReferences(value: JsonValue, folder: string, from: string, field: string): Promise<void> {
    const isPlugin = PLUGIN_FIELDS.includes(field);
    if (Array.isArray(value)) { for (const item of value) await this.#collectReferences(item, folder, from, field); }
    else if (isObject(value)) {
      for (const item of Object.values(value)) await this.#collectReferences(item, folder, from, field);
    } else if (typeof value === "string" && value.includes("\n")) {
      if (isPlugin) {
        for (const item of parseText(from, value, this.#budget)) {
          await this.#collectReferences(item, folder, from, field);
        }
      }
    } else if (typeof value === "string") {
      for (const text of [value, value.slice(value.indexOf("=") + 1)]) {
        const path = text === "" ? undefined : resolvePath(folder, text);
        const file = path === undefined ? undefined : this.files.file(path);
        if (file && this.#addFile(file, field !== "configMapGenerator")) {
          if (isPlugin) await this.#collectReferences(await this.#parseFile(file), folder, from, field);
        } else if (isPlugin && path && findKustomization(this.files, path)) await this.collectDirectory(path, from);
      }
    }
  }

  /** Adds a file to the result. Returns false if it was already collected. */
  #addFile(file: ManifestFile, shouldDecrypt = true): boolean {
    if (shouldDecrypt) this.pathsToDecrypt.add(file.path);
    if (this.collected.has(file.path)) return false;
    this.collected.set(file.path, file);
    return true;
  }

  #addProblem(file: string, message: string): void {
    if (this.problems.length < MAX_PROBLEMS) this.problems.push(createProblem(file, 0, message));
  }

  async #parseFile(file: ManifestFile): Promise<JsonValue> {
    return parseText(file.path, decodeFile(file.path, await file.read()), this.#budget)[0] ?? null;
  }
}

/** Recognizes what was probably meant as a remote: URLs, `git@host:…`, `host.domain/…` and anything with `?ref=`. */
function isRemote(entry: string): boolean {
  return /^[a-z+]+::|^[a-z+]+:\/\/|^[^/]+@[^/]+:|[?&]ref=|^[a-z0-9-]+(\.[a-z0-9-]+)*\.[a-z]{2,}[:/].*\//i.test(entry);
}

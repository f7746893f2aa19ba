/** Finds and parses the files that `convoy validate` checks. @module */
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "../../shared/base/paths/mod.ts";
import { isObject, type JsonObject } from "../../shared/base/json/mod.ts";
import { describeReadError, readFileStart } from "../../shared/base/text/mod.ts";
import { locateFields, parseDocuments, splitJsonObjects, YamlError } from "../../shared/base/yaml/mod.ts";
import { separateDocuments } from "../../shared/render/pipeline/mod.ts";
import { UsageError } from "../common/output.ts";
import { expandLists, readInput } from "../local/object_files.ts";
import { isMeantForConvoy, mentionsConvoy } from "./object_type.ts";

export interface InputFile {
  /** As the user wrote it, or `-` for standard input. */
  path: string;
  /** The objects that are meant for Convoy. */
  objects: { object: JsonObject; findLine(field: string): number }[];
  /** The number of Kubernetes objects of other projects. */
  foreign: number;
  error?: { line: number; message: string };
}

const SKIPPED_FOLDERS = [".git", "node_modules"];
const MANIFEST_NAME = /\.(ya?ml|json)$|^Kustomization$/i;

/** Lists the named files and the manifests below the named folders, each once. @throws UsageError */
export function listManifestFiles(paths: readonly string[], excluded: readonly string[]): string[] {
  const identify = (path: string): string => existsSync(path) ? realpathSync(path) : path;
  const seen = new Set(excluded.map(identify));
  function visit(path: string, isNamed: boolean): string[] {
    const isFolder = existsSync(path) && statSync(path).isDirectory();
    if (!isNamed && !isFolder && !MANIFEST_NAME.test(basename(path))) return [];
    // A pipe, such as that of a process substitution, has no real path.
    const id = existsSync(path) && statSync(path).isFIFO() ? path : identify(path);
    if (seen.has(id)) return [];
    seen.add(id);
    if (!isFolder) return [path];
    const names = readdirSync(path).filter((name) => !SKIPPED_FOLDERS.includes(name));
    return names.sort().flatMap((name) => visit(join(path, name), false));
  }
  const missing = paths.find((path) => path !== "-" && !existsSync(path));
  if (missing !== undefined) throw new UsageError(`Cannot validate "${missing}": there is no such file or folder`);
  return paths.flatMap((path) => visit(path, true));
}

/** Returns the folder of the Helm chart of which the file is a template. */
export function findChart(path: string): string | undefined {
  if (path === "-") return undefined;
  for (let folder = dirname(path); resolve(folder) !== resolve(folder, ".."); folder = join(folder, "..")) {
    const chart = join(folder, "..");
    if (basename(resolve(folder)) === "templates" && existsSync(join(chart, "Chart.yaml"))) return chart;
  }
  return undefined;
}

/** Searches a file in any encoding. One that cannot be opened may contain anything. */
export function mayDefineConvoyObjects(path: string): boolean {
  try {
    return mentionsConvoy(readFileStart(path).toString("latin1").replace(/\0+/g, ""));
  } catch {
    return true;
  }
}

export async function readInputFile(path: string): Promise<InputFile> {
  try {
    return parseFile(path, await readInput(path));
  } catch (cause) {
    const error = cause instanceof YamlError
      ? { line: cause.line, message: `invalid YAML or JSON: ${cause.problem}` }
      : { line: 1, message: `cannot read the file: ${describeReadError(cause)}` };
    return { path, objects: [], foreign: 0, error };
  }
}

function parseFile(path: string, original: string): InputFile {
  const file: InputFile = { path, objects: [], foreign: 0 };
  const text = separateDocuments(original.replace(/\r\n?/g, "\n"));
  // The separators that are inserted between JSON objects are not in the file.
  const addedLines = splitJsonObjects(original) ? 2 : 0;
  const locate = locateFields(text);
  for (const [index, { value: document, line }] of parseDocuments(text).entries()) {
    for (const { value, path } of expandLists(document, "")) {
      const findLine = (field: string): number => locate(line, `${path}.${field}`) - index * addedLines;
      if (isObject(value) && isMeantForConvoy(value)) file.objects.push({ object: value, findLine });
      else if (isObject(value) && value.apiVersion && value.kind) file.foreign++;
      else if (typeof document === "string" && mentionsConvoy(document)) {
        file.error = { line, message: 'the document is text and not an object: put a space after each ":"' };
      }
    }
  }
  return file;
}

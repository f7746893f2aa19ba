/** Reads the files of a source that is available locally. @module */
import { readdirSync, statSync } from "node:fs";
import { join } from "../../../shared/base/paths/mod.ts";
import { readFileStart, readTextFileSync, tryDecodeText } from "../../../shared/base/text/mod.ts";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";

/** Returns the path of the folder's kustomization file, if it has one. */
export function findKustomizationPath(folder: string): string | undefined {
  return ["kustomization.yaml", "kustomization.yml", "Kustomization"].map((name) => join(folder, name)).find(isFile);
}

export function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/** Returns a file's first YAML document, or undefined if it cannot be read or is not a map. */
export function readYamlMap(path: string): JsonObject | undefined {
  try {
    const { value } = parseYaml(readTextFileSync(path), { duplicates: "report" });
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a file, or the files at any depth of a folder. */
export function listFilesBelow(path: string): string[] {
  return isFile(path)
    ? [path]
    : listEntries(path).flatMap((entry) => entry.isFolder ? listFilesBelow(entry.path) : entry.path);
}

/** An unreadable file or folder counts as empty, because reading the input reports it. */
export function readText(path: string): string {
  try {
    const data = readFileStart(path);
    // A file in another encoding may still declare an Application, and reading it reports the encoding.
    return tryDecodeText(data) ?? data.toString("latin1");
  } catch {
    return "";
  }
}

export function listEntries(folder: string): { path: string; isFolder: boolean }[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
      .filter((entry) => (entry.isFile() || entry.isDirectory()) && ![".git", "node_modules"].includes(entry.name))
      .map((entry) => ({ path: join(folder, entry.name), isFolder: entry.isDirectory() }))
      .sort((a, b) => a.path < b.path ? -1 : 1);
  } catch {
    return [];
  }
}

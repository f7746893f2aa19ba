/** Reads the files of a source that is available locally. @module */
import { statSync } from "node:fs";
import { join } from "node:path";
import { readTextFileSync } from "../../../shared/base/text/mod.ts";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";

/** Returns the path of the folder's kustomization file, if it has one. */
export function findKustomization(folder: string): string | undefined {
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

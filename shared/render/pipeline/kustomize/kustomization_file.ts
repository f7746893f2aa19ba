/** Finds and parses the file of a kustomization. @module */
import type { JsonValue } from "../../../base/json/mod.ts";
import { type ParseBudget, parseDocuments, YamlError } from "../../../base/yaml/mod.ts";
import type { ManifestFile } from "../common/documents.ts";
import { createFileError } from "../common/error.ts";
import type { SourceFiles } from "../files/source_files.ts";

/** The file names of a kustomization, in Kustomize's search order. */
export const KUSTOMIZATION_NAMES: readonly string[] = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
/** The kustomization fields whose files can reference more files. */
export const PLUGIN_FIELDS: readonly string[] = ["generators", "transformers", "validators"];

export function findKustomization(files: Pick<SourceFiles, "file">, folder: string): ManifestFile | undefined {
  return listKustomizations(files, folder)[0];
}

export function listKustomizations(files: Pick<SourceFiles, "file">, folder: string): ManifestFile[] {
  return KUSTOMIZATION_NAMES.flatMap((name) => files.file(folder ? `${folder}/${name}` : name) ?? []);
}

/** Returns no documents for invalid YAML, which Kustomize reports later. */
export function parseText(path: string, text: string, budget: ParseBudget): JsonValue[] {
  try {
    return parseDocuments(text, { duplicates: "report", budget }).map((d) => d.value);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    if (error.details.code === "TooLarge") throw createFileError(path, error.problem);
    return [];
  }
}

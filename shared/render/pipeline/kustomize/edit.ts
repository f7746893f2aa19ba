/** Writes a Release's `render.kustomize` into a copy of the source's kustomization, as Argo CD and Flux do. @module */
import type { ReleaseSpec } from "../../../api/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import { ParseBudget } from "../../../base/yaml/mod.ts";
import { decodeFile } from "../common/text_encoding.ts";
import type { SourceFiles } from "../files/source_files.ts";
import { findKustomization, parseText } from "./kustomization_file.ts";

type Overlay = NonNullable<ReleaseSpec["render"]["kustomize"]>;

/** Returns the kustomization with the settings. Entries replace those of the same name, and others are appended. */
export function editKustomization(kustomization: JsonObject, overlay: Overlay): JsonObject {
  const { namespace, namePrefix, nameSuffix, components, patches, labels, images, replicas, commonAnnotations } =
    overlay;
  const edited = { ...kustomization };
  const list = (field: string): JsonValue[] => Array.isArray(edited[field]) ? edited[field] : [];
  for (const [field, value] of Object.entries({ namespace, namePrefix, nameSuffix })) if (value) edited[field] = value;
  const added = components?.filter((component) => !list("components").includes(component));
  for (const [field, entries] of Object.entries({ components: added, patches, labels })) {
    if (entries?.length) edited[field] = [...list(field), ...entries as JsonValue[]];
  }
  for (const [field, entries = []] of Object.entries({ images, replicas })) {
    for (const entry of entries as JsonObject[]) {
      const index = list(field).findIndex((own) => isObject(own) && own.name === entry.name);
      edited[field] = index < 0 ? [...list(field), entry] : list(field).with(index, entry);
    }
  }
  if (commonAnnotations) {
    edited.commonAnnotations = { ...edited.commonAnnotations as JsonObject | undefined, ...commonAnnotations };
  }
  return edited;
}

/** Returns the source with an edited kustomization in `path`. A missing or invalid one is left for Kustomize to report. */
export async function withKustomization(
  files: SourceFiles,
  path: string,
  edit: (kustomization: JsonObject) => JsonObject,
): Promise<SourceFiles> {
  const file = findKustomization(files, path);
  const [original] = file ? parseText(file.path, decodeFile(file.path, await file.read()), new ParseBudget()) : [];
  if (!file || !isObject(original)) return files;
  const data = new TextEncoder().encode(stringifyJson(edit(original)));
  return {
    file: (name) => name === file.path ? { path: name, read: () => Promise.resolve(data) } : files.file(name),
    isFolder: (name) => files.isFolder(name),
    listFiles: (name) => files.listFiles(name),
  };
}

/** Removes the parts of a kustomization that need the network. @module */
import { dirname } from "../base/paths/mod.ts";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../base/json/mod.ts";
import { objectItems } from "../base/json_fields/mod.ts";
import { tryDecodeText } from "../base/text/mod.ts";
import { resolvePath } from "../render/artifact/mod.ts";
import { parseRemote, type SourceFiles } from "../render/pipeline/mod.ts";
import { removeCredentials } from "./credentials.ts";
import { tryParseDocuments } from "../base/yaml/mod.ts";

export interface Omissions {
  /** Receives the remote resources and charts that are removed. */
  skipped: Set<string>;
  /** Objects that are taken to be remote, as `KIND/NAME`. The patches that name them are removed. */
  missing: Set<string>;
}

/** Returns the text of the kustomization at `path` without its remote parts, or undefined if it has none. */
export async function toLocalKustomization(
  files: SourceFiles,
  path: string,
  text: string,
  { skipped, missing }: Omissions,
): Promise<string | undefined> {
  const [original] = parseObjects(text);
  if (!original) return undefined;
  const local = { ...original };
  const list = (field: string): JsonValue[] => Array.isArray(original[field]) ? original[field] : [];
  const locate = (entry: string): string => resolvePath(dirname(path).replace(/^\.$/, ""), entry) ?? "/";
  const remove = (field: string, entry: JsonValue): void => {
    local[field] = (local[field] as JsonValue[]).filter((other) => other !== entry);
  };
  for (const field of ["resources", "bases", "components"]) {
    for (const entry of list(field)) {
      if (typeof entry !== "string" || !isRemote(entry)) continue;
      if (files.file(locate(entry)) || files.isFolder(locate(entry))) continue;
      skipped.add(removeCredentials(entry));
      remove(field, entry);
    }
  }
  for (const chart of list("helmCharts")) {
    skipped.add(`chart ${isObject(chart) ? chart.name : ""}`);
    remove("helmCharts", chart);
  }
  for (const field of missing.size > 0 ? ["patches", "patchesStrategicMerge"] : []) {
    for (const entry of list(field)) {
      if (isObject(entry) && entry.target) continue;
      const source = String(isObject(entry) ? entry.path ?? entry.patch : entry);
      const data = await files.file(locate(source))?.read();
      const ids = parseObjects((data && tryDecodeText(data)) ?? source)
        .map(({ kind, metadata }) => `${kind}/${isObject(metadata) ? metadata.name : ""}`);
      if (ids.some((id) => missing.has(id))) remove(field, entry);
    }
  }
  if (Object.keys(local).every((field) => local[field] === original[field])) return undefined;
  // Kustomize rejects a kustomization without content.
  return stringifyJson({ buildMetadata: [], resources: [], ...local });
}

/** Whether the render pipeline would fetch this entry of a kustomization, if it is not on disk. */
export function isRemote(entry: string): boolean {
  return parseRemote(entry, "Resource", "") !== undefined;
}

/** Returns nothing for invalid YAML, which Kustomize reports. */
function parseObjects(text: string): JsonObject[] {
  return objectItems(tryParseDocuments(text));
}

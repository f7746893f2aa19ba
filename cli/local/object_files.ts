/** Reads files of Kubernetes objects without validating the objects. @module */
import { describeReadError, readTextFile, readTextStream } from "../../shared/base/text/mod.ts";
import { getField, getString } from "../../shared/base/json_fields/mod.ts";
import { isObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { parseDocuments } from "../../shared/base/yaml/mod.ts";
import { MAX_SOURCE_BYTES, separateDocuments, withListKind } from "../../shared/render/pipeline/mod.ts";

interface FileItem {
  value: JsonValue;
  /** The file, line and list position, for use in messages. */
  location: string;
  /** The position in its document, such as `.items[2]`. Empty for the document itself. */
  path: string;
}

/** Reads a file, or standard input for `-`. */
export function readInput(path: string): Promise<string> {
  return path === "-"
    ? readTextStream(Deno.stdin.readable, "stdin", MAX_SOURCE_BYTES)
    : readTextFile(path, MAX_SOURCE_BYTES);
}

/** Returns the documents of YAML or JSON files in order, with Lists and arrays expanded. The file `-` is stdin. */
export async function readObjectFiles(paths: readonly string[]): Promise<FileItem[]> {
  const items: FileItem[][] = [];
  for (const path of paths) {
    const file = path === "-" ? "stdin" : path;
    const text = await readInput(path).catch((cause) => {
      throw new Error(`Cannot read ${file}: ${describeReadError(cause)}`, { cause });
    });
    for (const { value, line } of parseDocuments(separateDocuments(text), { file })) {
      if (value !== null) items.push(expandLists(value, `${file}:${line}`));
    }
  }
  return items.flat();
}

export function expandLists(value: JsonValue, location: string, path = ""): FileItem[] {
  if (Array.isArray(value)) {
    return value.flatMap((item, i) => expandLists(item, `${location}, item ${i + 1}`, `${path}[${i}]`));
  }
  const kind = getString(value, "kind");
  const items = getField(value, "items");
  if (!isObject(value) || !kind.endsWith("List") || !(items === null || Array.isArray(items))) {
    return [{ value, location, path }];
  }
  const typed = items?.map((item) => isObject(item) && kind !== "List" ? withListKind(item, value, kind) : item);
  return expandLists(typed ?? [], location, `${path}.items`);
}

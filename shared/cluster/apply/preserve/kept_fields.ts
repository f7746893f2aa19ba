/**
 * Handles "kept fields", which stay at their live value because the API server rejects the manifest's older value. For
 * example, a rollback cannot shrink a PersistentVolumeClaim that was enlarged.
 *
 * An annotation on the object lists each kept field, with a digest of the rejected value. As long as the manifest has
 * that value, applies and drift checks use the live value instead.
 *
 * @module
 */
import { hash } from "node:crypto";
import { unlessThrown } from "../../../base/errors/mod.ts";
import {
  canonicalJson,
  cloneJson,
  equalJson,
  isObject,
  type JsonValue,
  parseJson,
  setKey,
} from "../../../base/json/mod.ts";
import { getField } from "../../../base/json_fields/mod.ts";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { formatPath } from "../../drift/mod.ts";

/** Holds a JSON object that maps the JSON pointer of each kept field to the digest of the manifest's value. */
const KEPT_ANNOTATION = "convoy.kumodo.io/kept-fields";

/** The path to a field. Each element is a key of a map or the name of a list item. */
export type FieldPath = readonly string[];

export function readPath(object: unknown, path: FieldPath): JsonValue | undefined {
  return path.reduce<JsonValue | undefined>(
    (value, key) => Array.isArray(value) ? value.find((item) => getField(item, "name") === key) : getField(value, key),
    object as JsonValue,
  );
}

/** Returns the manifest with `KEPT_ANNOTATION`, which makes an apply leave `paths` at their live values. */
export function markKeptFields(manifest: Unstructured, paths: readonly FieldPath[]): Unstructured {
  const entries = paths.map((path) => [formatPath(path.map((key) => ({ key }))), digest(readPath(manifest, path))]);
  const { metadata } = manifest;
  const annotations = { ...metadata.annotations, [KEPT_ANNOTATION]: canonicalJson(Object.fromEntries(entries)) };
  return { ...manifest, metadata: { ...metadata, annotations } };
}

/** Returns the JSON pointers of the fields that are listed in the live object's `KEPT_ANNOTATION`. */
export function listKeptFields(live: Unstructured): string[] {
  return readRecord(live).map(([pointer]) => pointer);
}

/**
 * Returns a copy of the manifest in which the fields that `KEPT_ANNOTATION` lists have their live values. A field is
 * replaced only if the manifest still has the rejected value. Returns `manifest` itself if no field is replaced.
 */
export function withKeptFields(manifest: Unstructured, live: Unstructured): Unstructured {
  const paths = [...readRecord(live), ...readRecord(manifest)].flatMap(([pointer, recorded]) => {
    const path = pointer.split("/").slice(1).map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
    const value = readPath(manifest, path);
    return path.length > 0 && digest(value) === recorded && !equalJson(value, readPath(live, path)) ? [path] : [];
  });
  if (paths.length === 0) return manifest;
  const result = cloneJson(markKeptFields(manifest, paths));
  for (const path of paths) writePath(result as unknown as JsonValue, path, readPath(live, path));
  return result;
}

function writePath(parent: JsonValue | undefined, [key, ...rest]: FieldPath, value: JsonValue | undefined): void {
  if (rest.length > 0) {
    if (isObject(parent) && !getField(parent, key!)) setKey(parent, key!, {});
    writePath(readPath(parent, [key!]), rest, value);
  } else if (isObject(parent)) {
    if (value === undefined) delete parent[key!];
    else setKey(parent, key!, value);
  }
}

function readRecord({ metadata }: Unstructured): [string, JsonValue][] {
  const text = metadata.annotations?.[KEPT_ANNOTATION];
  const record = text && unlessThrown(SyntaxError, () => parseJson(text));
  return isObject(record) ? Object.entries(record) : [];
}

function digest(value: JsonValue | undefined): string {
  return hash("sha256", canonicalJson(value ?? null)).slice(0, 12);
}

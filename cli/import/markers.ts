/** Finds the comments that tell an update tool which field of a YAML file to change. @module */
import { isObject, type JsonObject, type JsonValue } from "../../shared/base/json/mod.ts";
import { readTextFile } from "../../shared/base/text/mod.ts";
import { type LocatedScalar, locateScalars, parseDocuments, YamlError } from "../../shared/base/yaml/mod.ts";
import { MAX_SOURCE_BYTES, separateDocuments } from "../../shared/render/pipeline/mod.ts";
import { unlessThrown } from "../../shared/base/errors/mod.ts";

/** Map keys and list indexes. */
export type FieldPath = readonly (string | number)[];

export interface Marker {
  /** The name of the tool that reads it, such as Flux or Renovate. */
  tool: string;
  /** The text after `#`. */
  comment: string;
  line: number;
  /** The document or List item with the field. It has no kind in a file of chart values, and is a list in a JSON patch. */
  object: JsonValue;
  /** Empty if the comment belongs to no field, or if that is unknown. */
  path: FieldPath;
  /** The path as the report shows it, such as `spec.images[0].newTag`. */
  field: string;
  /** The text of the field. */
  value: string;
  /** `Inline` follows its value, `Above` precedes it, and `InString` is part of it, as in an inline patch. */
  position: "Inline" | "Above" | "InString";
}

const TOOLS: Record<string, RegExp> = {
  Flux: /^\{\s*["']?\$imagepolicy\b/,
  Renovate: /^renovate\s*:/i,
  kpt: /^(kpt-set\s*:|\{\s*"\$(kpt-set|openapi)")/,
  "Release Please": /^x-release-please-(?!end)/,
  Updatecli: /^updatecli\s*:/i,
};
const ANY_TOOL = /\$imagepolicy|renovate\s*:|kpt-set|\$openapi|x-release-please-|updatecli\s*:/i;
const COMMENT = /(?<=^|\s)#+[ \t]*(.*)/gm;

/** Returns the markers of a file, or none if it cannot be read. */
export async function readMarkers(file: string): Promise<Marker[]> {
  return findMarkers(await readMarkedText(file));
}

/** Returns the text of a file, or "" if it has no marker or cannot be read. */
export async function readMarkedText(file: string): Promise<string> {
  const text = await readTextFile(file, MAX_SOURCE_BYTES).catch(() => "");
  return ANY_TOOL.test(text) ? normalize(text) : "";
}

/** Replaces each marked value of a text from {@link readMarkedText}, also in YAML that is inside a string. */
export function replaceMarkedValues(text: string, replace: (marker: Marker) => string): string {
  let result = "";
  let offset = 0;
  for (const markers of Map.groupBy(tryLocateMarkers(text), (marker) => marker.scalar ?? marker).values()) {
    const { scalar } = markers[0]!;
    const marker = markers.find(({ position }) => position === "Inline") ?? markers[0]!;
    const value = marker.position === "InString"
      ? replaceMarkedValues(marker.value, ({ tool, comment, value }) => replace({ ...marker, tool, comment, value }))
      : replace(marker);
    if (!scalar || value === scalar.text) continue;
    result += text.slice(offset, scalar.start) + quote(text, scalar, value);
    offset = scalar.end;
  }
  return result + text.slice(offset);
}

/** Whether a marker is in the document that defines this object. Kustomize may have set the object's namespace. */
export function isMarkerOf({ object: written }: Marker, object: JsonObject): boolean {
  if (!isObject(written) || !isObject(written.metadata) || !isObject(object.metadata)) return false;
  const { name, namespace = object.metadata.namespace } = written.metadata;
  return written.kind === object.kind && name === object.metadata.name && namespace === object.metadata.namespace;
}

/** Returns the markers of YAML text, or none if it is invalid. A marked anchor gives one marker for each of its uses. */
export function findMarkers(text: string): Marker[] {
  return ANY_TOOL.test(text) ? tryLocateMarkers(normalize(text)).map(({ scalar: _, ...marker }) => marker) : [];
}

function normalize(text: string): string {
  return separateDocuments(text.replace(/\r\n?/g, "\n"));
}

type LocatedMarker = Marker & { scalar: LocatedScalar | undefined };

function tryLocateMarkers(text: string): LocatedMarker[] {
  return unlessThrown(YamlError, () => locateMarkers(text)) ?? [];
}

function locateMarkers(text: string): LocatedMarker[] {
  // Only parseDocuments accepts the nonstandard syntax that kubectl does. The markers of such a file have no field.
  const scalars = unlessThrown(YamlError, () => [...locateScalars(text)])?.filter(({ end }) => end > 0) ?? [];
  const comments = [...text.matchAll(COMMENT)].flatMap(({ 1: rest, index }) => {
    const around = scalars.find(({ start, end }) => start <= index && index < end);
    const line = text.slice(0, index).split("\n").length;
    const end = text.indexOf("\n", index);
    // A quoted string may contain "#" and still be followed by a comment.
    const isInString = around && (end < 0 ? text.length : end) <= around.end;
    const after = around && !isInString ? /\s#+[ \t]*(.*)/.exec(text.slice(around.end).split("\n")[0]!)?.[1] : rest;
    const comment = after?.trim() ?? "";
    const tool = Object.keys(TOOLS).find((name) => TOOLS[name]!.test(comment));
    if (!tool) return [];
    const values = scalars.filter(({ role }) => role !== "key");
    const before = around ?? values.findLast(({ end }) => end <= index && !text.slice(end - 1, index).includes("\n"));
    const position = isInString ? "InString" : before ? "Inline" : "Above";
    const scalar = before ?? values.find(({ start }) => start > index && !/^---/m.test(text.slice(index, start)));
    return [{ tool, comment, line, position, scalar } as const];
  });
  const documents = parseDocuments(text, { duplicates: "report" });
  return comments.flatMap(({ scalar, ...marker }) => {
    const fields = scalar ? findFields(text, scalar) : [];
    const fallback = { document: documents.findLastIndex(({ line }) => line <= marker.line), path: [] };
    return (fields.length > 0 ? fields : [fallback]).map(({ document, path }) => {
      const owner = enterLists(documents[Math.max(document, 0)]?.value ?? null, path);
      return { ...marker, ...owner, scalar, field: formatMarkerPath(owner.path), value: scalar?.text ?? "" };
    });
  });
}

/** Replaces the scalar with a token and searches for it, so that aliases and merge keys resolve as in any manifest. */
function findFields(text: string, scalar: LocatedScalar): { document: number; path: FieldPath }[] {
  const token = crypto.randomUUID();
  const search = (value: JsonValue) => listStrings(value).filter(({ text }) => text === token);
  const changed = text.slice(0, scalar.start) + quote(text, scalar, token) + text.slice(scalar.end);
  return parseDocuments(changed, { duplicates: "report" })
    .flatMap(({ value }, document) => search(value).map(({ path }) => ({ document, path })));
}

/** A block scalar includes its last line break. */
function quote(text: string, { end }: LocatedScalar, value: string): string {
  return JSON.stringify(value) + (text[end - 1] === "\n" ? "\n" : "");
}

function enterLists(object: JsonValue, path: FieldPath): { object: JsonValue; path: FieldPath } {
  const items = isObject(object) && String(object.kind).endsWith("List") && path[0] === "items" && object.items;
  return Array.isArray(items) ? enterLists(items[path[1] as number]!, path.slice(2)) : { object, path };
}

export function formatMarkerPath(path: FieldPath): string {
  return path.map((key) => typeof key === "number" ? `[${key}]` : /^[\w-]+$/.test(key) ? `.${key}` : `["${key}"]`)
    .join("").replace(/^\./, "");
}

export function listStrings(value: JsonValue, path: FieldPath = []): { path: FieldPath; text: string }[] {
  if (typeof value !== "object" || value === null) return typeof value === "string" ? [{ path, text: value }] : [];
  const entries = Array.isArray(value) ? [...value.entries()] : Object.entries(value);
  return entries.flatMap(([key, item]) => listStrings(item, [...path, key]));
}

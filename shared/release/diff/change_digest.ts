/** Identifies the change of an object, so that a report can show it once for all objects that have it. @module */
import { canonicalJson, type JsonValue } from "../../base/json/mod.ts";
import { replaceWord } from "../../base/format/mod.ts";
import { changedFields, type FieldChange, type ObjectChange } from "../../cluster/diff/mod.ts";
import { sha256 } from "../../hub/mod.ts";

const NAME_LABELS = ["app", "app.kubernetes.io/name", "app.kubernetes.io/instance"];
/** The annotations with which charts restart Pods have another digest in each application. */
const CHECKSUM = /\/template\/metadata\/annotations\/.*(checksum|config-digest)/i;

/** The result ignores the names of the object and of its application, and the unchanged lines and items of a value. */
export function digestChange({ from, to, name, namespace }: ObjectChange): string {
  const { labels } = (to ?? from)!.metadata;
  const names = [name, namespace, ...NAME_LABELS.map((label) => labels?.[label])]
    .filter((word): word is string => typeof word === "string").sort((a, b) => b.length - a.length);
  const edits = from && to ? changedFields(from, to).map(describeField) : [from ?? null, to ?? null];
  return sha256(names.reduce((text, word) => replaceWord(text, word, "\0"), canonicalJson(edits))).slice(0, 16);
}

function describeField({ path, from, to }: FieldChange): unknown {
  const field = path.replace(/^\/spec\/jobTemplate(?=\/spec\/template\/)/, "");
  if (CHECKSUM.test(path)) return [field, from === undefined, to === undefined];
  const [before, after] = [new Set(listParts(from)), new Set(listParts(to))];
  const edit = [[...before.difference(after)], [...after.difference(before)]];
  // Otherwise only the order or the number of equal parts changes.
  return [field, edit.flat().length > 0 ? edit : [from, to]];
}

function listParts(value: JsonValue | undefined): string[] {
  if (value === undefined) return [];
  const parts = typeof value === "string" ? value.split("\n") : Array.isArray(value) ? value : [value];
  return parts.map((part) => canonicalJson(part));
}

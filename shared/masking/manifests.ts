/** Lists the names, values, lines and Secret data of manifests. @module */
import { Buffer } from "node:buffer";
import { isObject } from "../base/json/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";
import { MIN_SECRET_LENGTH } from "./search.ts";

/** Matches `PARENT.FIELD` for the fields that name a container, a variable, a volume, a finalizer or another object. */
const NAME_FIELD =
  /^(containers|initContainers|env|volumes|configMap|imagePullSecrets|\w+Ref)\.name$|KeyRef\.key$|^metadata\.finalizers$|\.(secret|claim|serviceAccount|storageClass|priorityClass)Name$/;
/** A line without its indentation. */
export const LINE = /\S(?:.*\S)?/g;

interface ManifestStrings {
  /** The kinds, namespaces and names of the objects. The inventory lists them in any case. */
  identities: Set<string>;
  /** Field names, map keys, and the names of containers, environment variables, volumes and referenced objects. */
  names: Set<string>;
  values: Set<string>;
}

export function collectStrings(objects: readonly Unstructured[]): ManifestStrings {
  const strings: ManifestStrings = { identities: new Set(), names: new Set(), values: new Set() };
  const visit = (value: unknown, parent: string, field: string): void => {
    if (typeof value === "string") strings[NAME_FIELD.test(`${parent}.${field}`) ? "names" : "values"].add(value);
    else if (Array.isArray(value)) value.forEach((item) => visit(item, parent, field));
    else if (isObject(value)) {
      for (const [key, item] of Object.entries(value)) {
        strings.names.add(key);
        visit(item, field, key);
      }
    }
  };
  for (const object of objects) {
    const { apiVersion, kind, metadata: { name, namespace = "" } } = object;
    for (const text of [apiVersion, apiVersion.split("/")[0]!, kind, name, namespace]) strings.identities.add(text);
    // A schema is large, and its descriptions are ordinary sentences.
    visit(kind === "CustomResourceDefinition" ? object.metadata : object, "", "");
  }
  return strings;
}

/** Returns the plain and base64 values of the Secrets among the objects. A chart may copy a generated password. */
export function listSecretValues(objects: readonly Unstructured[], keys: RegExp = /^/): string[] {
  const texts = (map: unknown): string[] =>
    isObject(map) ? Object.entries(map).flatMap(([key, v]) => keys.test(key) && typeof v === "string" ? v : []) : [];
  const values = objects.filter(isSecret).flatMap((secret) => [
    ...texts(secret["data"]).map((value) => Buffer.from(value, "base64")),
    ...texts(secret["stringData"]).map((value) => Buffer.from(value)),
  ]).filter((value) => value.length >= MIN_SECRET_LENGTH);
  const forms = new Set(values.flatMap((value) => [value.toString(), value.toString("base64")]));
  // Binary data can be copied only as base64, and preparing the search for its decoded form is slow.
  return [...forms].filter((form) => form.length < 256 || !form.includes("\uFFFD"));
}

export function isSecret({ apiVersion, kind }: Pick<Unstructured, "apiVersion" | "kind">): boolean {
  return kind === "Secret" && apiVersion === "v1";
}

/**
 * Returns the distinct lines of all keys and values, except the values of Secrets. Stored Renders refer to the lines by
 * index, so the result for given objects must never change.
 */
export function listLines(objects: readonly Unstructured[]): string[] {
  const omitValues = ({ data, stringData, ...rest }: Unstructured): unknown => [
    rest,
    [data, stringData].filter(isObject).map(Object.keys),
  ];
  return [...collectLines(objects.map((object) => isSecret(object) ? omitValues(object) : object))].sort();
}

export function collectLines(data: unknown, lines: Set<string> = new Set()): Set<string> {
  // Most texts repeat, especially in CRDs, so each is split only once.
  const texts = new Set<string>();
  const visit = (value: unknown): void => {
    if (Array.isArray(value)) value.forEach(visit);
    else if (!isObject(value)) texts.add(String(value ?? ""));
    else {
      for (const key of Object.keys(value)) {
        if (value[key] === undefined) continue;
        texts.add(key);
        visit(value[key]);
      }
    }
  };
  visit(data);
  for (const text of texts) for (const line of splitLines(text)) lines.add(line);
  return lines;
}

export function splitLines(text: string): string[] {
  return text.match(LINE) ?? [];
}

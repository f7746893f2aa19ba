/** Sorts the strings of manifests into names, which messages may show, and values. @module */
import { Buffer } from "node:buffer";
import { isObject } from "../base/json/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";
import { findFragments, listForms, maskForms, MIN_SECRET_LENGTH } from "./search.ts";
import { isVocabulary } from "./vocabulary.ts";

/** Matches `PARENT.FIELD` for the fields that name a container, a variable, a volume, a finalizer or another object. */
const NAME_FIELD =
  /^(containers|initContainers|env|volumes|configMap|imagePullSecrets|\w+Ref)\.name$|KeyRef\.key$|^metadata\.finalizers$|\.(secret|claim|serviceAccount|storageClass|priorityClass)Name$/;
/** Matches a name in which a masked value is a part of its own, as in `VALUE-key`. */
const MASKED_PART = /(?<![a-z\d])\[redacted\](?![a-z\d])/i;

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
export function listSecretValues(objects: readonly Unstructured[]): string[] {
  const texts = (map: unknown): string[] =>
    isObject(map) ? Object.values(map).filter((v) => typeof v === "string") : [];
  const values = objects.filter((o) => o.kind === "Secret" && o.apiVersion === "v1").flatMap((secret) => [
    ...texts(secret["data"]).map((value) => Buffer.from(value, "base64")),
    ...texts(secret["stringData"]).map((value) => Buffer.from(value)),
  ]).filter((value) => value.length >= MIN_SECRET_LENGTH);
  return [...new Set(values.flatMap((value) => [value.toString(), value.toString("base64")]))];
}

/**
 * Returns the map keys and names in the objects that were made from the Secret values. A Render records them, because
 * the readers of a stored Render do not know its inputs and would show them like any other name.
 */
export function findSecretNames(objects: readonly Unstructured[], secrets: readonly string[]): string[] {
  if (secrets.length === 0) return [];
  const { identities, names } = collectStrings(objects);
  const candidates = [...names.difference(identities)].filter((name) => !isVocabulary(name));
  const forms = new Set(listForms(secrets).map((form) => form.toLowerCase()));
  const fragments = findFragments(candidates, secrets);
  // A short value has no fragments.
  const parts = listForms(secrets.filter((secret) => !isVocabulary(secret)));
  return candidates.filter((name) =>
    forms.has(name.toLowerCase()) || fragments.has(name) || MASKED_PART.test(maskForms(name, parts))
  );
}

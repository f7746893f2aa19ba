/** Masks Secret values in a diff while still showing which values changed. @module */
import { equalJson, isObject, type JsonObject, type JsonValue, setKey, stringifyJson } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { getOwn } from "../drift/mod.ts";
import { isVocabulary, listSecretValues, replaceForms } from "../../masking/mod.ts";

const MASK = "***";
/** The annotation in which kubectl stores a copy of the object, including Secret data. */
const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

/**
 * Returns a copy of a Secret with its values masked. As in `kubectl diff`, an unchanged value becomes `***` and a
 * changed value is also labeled with its side. Other kinds are returned unchanged.
 * @param other The other version of the object, if there is one.
 */
export function maskSecret(
  object: Unstructured,
  other: Unstructured | undefined,
  side: "before" | "after",
): Unstructured {
  if (object.kind !== "Secret" || object.apiVersion !== "v1") return object;
  const masked = { ...object } as unknown as JsonObject;
  const rest = (other ?? {}) as unknown as JsonObject;
  for (const field of ["data", "stringData"]) {
    if (masked[field] !== undefined && masked[field] !== null) {
      masked[field] = maskValues(masked[field], rest[field], side);
    }
  }
  const metadata = masked["metadata"];
  const annotations = isObject(metadata) ? metadata["annotations"] : undefined;
  if (isObject(metadata) && isObject(annotations) && Object.hasOwn(annotations, LAST_APPLIED)) {
    const before = other?.metadata.annotations?.[LAST_APPLIED];
    const hidden = maskValue(annotations[LAST_APPLIED]!, before, side);
    masked["metadata"] = { ...metadata, annotations: { ...annotations, [LAST_APPLIED]: hidden } };
  }
  return masked as unknown as Unstructured;
}

/** Returns the Secret data that is known from a Render: what it looked up, and the values of its own Secrets. */
export function listKnownSecrets(
  { objects, lookedUpSecrets = [] }: {
    objects: readonly Unstructured[];
    lookedUpSecrets?: readonly string[] | undefined;
  },
): string[] {
  // Binary data can be copied only as base64, and preparing the search for its decoded form is slow.
  return [...lookedUpSecrets, ...listSecretValues(objects).filter((value) => !value.includes("\uFFFD"))];
}

/**
 * Hides Secret data that was copied into an object, except in its identity. A text that only one version contains is labeled
 * with its side, so that the change remains visible.
 * @param forms the result of `listForms`
 */
export function maskTexts(
  object: Unstructured,
  other: Unstructured | undefined,
  side: "before" | "after",
  forms: readonly string[],
): Unstructured {
  if (forms.length === 0) return object;
  const otherJson = other && stringifyJson(other);
  const isShared = (found: string): boolean => otherJson?.includes(JSON.stringify(found).slice(1, -1)) ?? true;
  const hide = (text: string): string => replaceForms(text, [forms], () => MASK);
  const mask = (text: string): string =>
    replaceForms(text, [forms], (found) => isShared(found) ? MASK : `${MASK} (${side})`);
  function visit(value: JsonValue, counterpart: JsonValue | undefined): JsonValue {
    if (Array.isArray(value)) {
      return value.map((item, i) => visit(item, Array.isArray(counterpart) ? counterpart[i] : undefined));
    }
    if (isObject(value)) {
      const result: JsonObject = {};
      for (const [key, item] of Object.entries(value)) {
        // A Secret whose value is an ordinary word must not hide the fields of that name.
        let shown = isVocabulary(key) ? key : mask(key);
        while (shown !== key && Object.hasOwn(result, shown)) shown += "*";
        setKey(result, shown, visit(item, isObject(counterpart) ? getOwn(counterpart, key) : undefined));
      }
      return result;
    }
    if (value === null || typeof value === "boolean") return value;
    const masked = mask(String(value));
    if (masked === String(value)) return value;
    // Both versions contain a value that has moved to another field.
    const hidesChange = counterpart !== undefined && typeof counterpart !== "object" && counterpart !== value &&
      masked === hide(String(counterpart));
    return hidesChange ? `${masked} (${side})` : masked;
  }
  const { apiVersion, kind, metadata: { name, namespace } } = object;
  const masked = visit(object as never, other as never) as unknown as Unstructured;
  return { ...masked, apiVersion, kind, metadata: { ...masked.metadata, name, ...namespace && { namespace } } };
}

function maskValues(values: JsonValue, others: JsonValue | undefined, side: "before" | "after"): JsonValue {
  if (!isObject(values)) return maskValue(values, others, side);
  const hidden: JsonObject = {};
  for (const [key, value] of Object.entries(values)) {
    const other = isObject(others) ? getOwn(others, key) : undefined;
    setKey(hidden, key, maskValue(value, other, side));
  }
  return hidden;
}

function maskValue(value: JsonValue, other: JsonValue | undefined, side: "before" | "after"): string {
  return other === undefined || equalJson(value, other) ? MASK : `${MASK} (${side})`;
}

/** Masks Secret values in a diff while still showing which values changed. @module */
import { equalJson, isObject, type JsonObject, type JsonValue, setKey, stringifyJson } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { getOwn } from "../drift/mod.ts";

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

/**
 * Hides Secret data that a chart copied into an object. A text that only one version contains is labeled with its side, so
 * that the change remains visible.
 */
export function maskTexts(
  object: Unstructured,
  other: Unstructured | undefined,
  side: "before" | "after",
  secrets: readonly string[],
): Unstructured {
  if (secrets.length === 0) return object;
  const otherJson = other && stringifyJson(other);
  const replacements = secrets.toSorted((a, b) => b.length - a.length).map((secret) => {
    const isShared = otherJson?.includes(JSON.stringify(secret).slice(1, -1)) ?? true;
    return [secret, isShared ? MASK : `${MASK} (${side})`] as const;
  });
  const mask = (text: string) => replacements.reduce((rest, [secret, hidden]) => rest.replaceAll(secret, hidden), text);
  const visit = (value: JsonValue): JsonValue => {
    if (Array.isArray(value)) return value.map(visit);
    if (isObject(value)) return Object.fromEntries(Object.entries(value).map(([k, v]) => [mask(k), visit(v)]));
    const masked = mask(String(value));
    return masked === String(value) ? value : masked;
  };
  return { ...visit(object as never) as unknown as Unstructured, apiVersion: object.apiVersion, kind: object.kind };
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

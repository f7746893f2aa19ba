/** Warns about the nulls that kubectl's client-side apply removes from free-form fields, where they have a meaning. @module */
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import type { OpenApiSchema } from "../../../shared/kube/ssa/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

export const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
const MAX_WARNINGS = 5;
const MAX_DEPTH = 64;

/** Returns a warning for each null that is in the object's last-applied annotation, but not in its spec. */
export function warnAboutDroppedNulls(object: JsonObject, schema: OpenApiSchema | undefined): string[] {
  const applied = readLastApplied(object);
  return findDroppedNulls(applied?.["spec"], object["spec"], schema?.properties?.["spec"], ["spec"])
    .take(MAX_WARNINGS)
    .map((path) =>
      `${path}: kubectl's client-side apply dropped the value null, so it has no effect; ` +
      "apply the object with kubectl apply --server-side"
    ).toArray();
}

/** Whether the update changes the last-applied annotation. */
export function isNewlyApplied(object: JsonObject, old: JsonObject): boolean {
  return getAnnotation(object) !== getAnnotation(old);
}

function getAnnotation(object: JsonObject): JsonValue | undefined {
  return getField(object, "metadata", "annotations", LAST_APPLIED);
}

function readLastApplied(object: JsonObject): JsonObject | undefined {
  const text = getAnnotation(object);
  try {
    const value: JsonValue = typeof text === "string" ? JSON.parse(text) : null;
    return isObject(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

function* findDroppedNulls(
  applied: JsonValue | undefined,
  stored: JsonValue | undefined,
  schema: OpenApiSchema | undefined,
  path: readonly string[],
): Generator<string> {
  if (!schema || typeof applied !== "object" || applied === null || path.length > MAX_DEPTH) return;
  const isFreeForm = schema["x-kubernetes-preserve-unknown-fields"] === true;
  const present = new Map(typeof stored === "object" ? Object.entries(stored ?? {}) : []);
  const isList = Array.isArray(applied);
  for (const [key, value] of Object.entries(applied)) {
    const child = [...path, isList ? `[${key}]` : `.${key.slice(0, 100)}`];
    if (value === null && isFreeForm && present.get(key) === undefined) yield child.join("");
    const childSchema = isFreeForm ? schema : isList ? schema.items : schema.properties?.[key];
    yield* findDroppedNulls(value, present.get(key), childSchema, child);
  }
}

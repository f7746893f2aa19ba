/**
 * Charts often render nulls, such as an empty `tolerations:`. For custom resources, the server drops them from every
 * request except a server-side apply, which it rejects.
 *
 * @module
 */
import { isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import { isKubeMessage, type StatusError, type Unstructured } from "../../../kube/client/mod.ts";

/** Returns the body without the rejected nulls, or undefined if the error has another cause. */
export function withoutNulls(body: Unstructured, { code, status }: StatusError): Unstructured | undefined {
  const causes = status.details?.causes ?? [];
  if (
    code !== 422 || causes.length === 0 || !causes.every((c) => c.field && isKubeMessage(c.message, "NullRejected"))
  ) {
    return undefined;
  }
  let result: JsonValue = body as unknown as JsonObject;
  // Indexes refer to the merged list, so the null is removed from all items.
  for (const field of new Set(causes.map((c) => c.field!.replace(/\[\d+\]/g, "")))) {
    const next = removeNull(result, field.split("."));
    if (next === result) return undefined;
    result = next;
  }
  return result as unknown as Unstructured;
}

/** Removes the null at `path`. Returns the original value if there is none. */
function removeNull(value: JsonValue, path: readonly string[]): JsonValue {
  if (Array.isArray(value)) {
    const items = value.map((item) => removeNull(item, path));
    return items.some((item, i) => item !== value[i]) ? items : value;
  }
  const [key, ...rest] = path;
  if (!isObject(value) || key === undefined || !Object.hasOwn(value, key)) return value;
  const { [key]: child, ...others } = value;
  if (rest.length === 0) return child === null ? others : value;
  const next = removeNull(child!, rest);
  if (next === child) return value;
  setKey(others, key, next);
  return others;
}

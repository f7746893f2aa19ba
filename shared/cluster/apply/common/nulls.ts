/**
 * Retries a write without the null fields that the server rejects.
 *
 * Charts often render nulls, such as an empty `tolerations:`. In a custom resource, the server normally drops such
 * nulls, but it rejects a server-side apply that has them. It also rejects a null in a field that the schema lacks,
 * although dropping that null loses nothing.
 *
 * @module
 */
import { isObject, type JsonObject, type JsonValue, setKey } from "../../../base/json/mod.ts";
import { isKubeMessage, StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import { listUnknownFields } from "./errors.ts";

/** The index or the keys of a list item in a field path: `[0]` or `[name="a"]`. */
const ITEM_SELECTOR = /\[(?:"(?:[^"\\]|\\.)*"|[^\]"])*\]/g;

/** Sends the body. If the server rejects null fields in it, removes those and sends it again. */
export async function sendWithoutNulls<T>(body: Unstructured, send: (body: Unstructured) => Promise<T>): Promise<T> {
  try {
    return await send(body);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    // Strip list indexes from the rejected paths, so that the null field is removed from every item of the list. An
    // index refers to the list after the server has merged it with the live one, so it may not match the body.
    const paths = [...listRejectedNulls(error), ...listUnknownFields(error)].map((p) => p.replace(ITEM_SELECTOR, ""));
    const cleaned = paths.reduce<JsonValue>(removeNull, body as unknown as JsonObject) as unknown as Unstructured;
    if (cleaned === body) throw error;
    return await sendWithoutNulls(cleaned, send);
  }
}

function listRejectedNulls({ code, status }: StatusError): string[] {
  const causes = code === 422 ? status.details?.causes ?? [] : [];
  return causes.every((c) => c.field && isKubeMessage(c.message, "NullRejected")) ? causes.map((c) => c.field!) : [];
}

/** Removes the null at the dotted `path`, whose keys can contain dots. Returns the original value if there is none. */
function removeNull(value: JsonValue, path: string): JsonValue {
  if (Array.isArray(value)) {
    const items = value.map((item) => removeNull(item, path));
    return items.some((item, i) => item !== value[i]) ? items : value;
  }
  if (!isObject(value)) return value;
  const result: JsonObject = {};
  let hasChanged = false;
  for (const [key, child] of Object.entries(value)) {
    const next = path.startsWith(`${key}.`) ? removeNull(child, path.slice(key.length + 1)) : child;
    const isDropped = key === path && child === null;
    if (!isDropped) setKey(result, key, next);
    hasChanged ||= isDropped || next !== child;
  }
  return hasChanged ? result : value;
}

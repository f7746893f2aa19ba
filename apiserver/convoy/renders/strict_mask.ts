/** The masking of `diff?mask=strict`, which also covers Secret data in objects of other kinds. @module */
import { equalJson, isObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import type { ObjectChange } from "../../../shared/cluster/diff/mod.ts";
import { getOwn } from "../../../shared/cluster/drift/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";

/**
 * Replaces every value except the object's identity and public images. A template can transform a Secret input in any
 * way, so searching for the input would miss some. Changed values are labeled with their side.
 */
export function hideValues(change: ObjectChange, publicImages: ReadonlySet<string>): ObjectChange {
  const { from, to } = change;
  const hideObject = (object: Unstructured, other: Unstructured | undefined, side: string): Unstructured => {
    const hidden = hide(object as never, other as never, side, publicImages) as unknown as Unstructured;
    const { apiVersion, kind, metadata: { name, namespace } } = object;
    return { ...hidden, apiVersion, kind, metadata: { ...hidden.metadata, name, ...(namespace ? { namespace } : {}) } };
  };
  return {
    ...change,
    ...(from ? { from: hideObject(from, to, "before") } : {}),
    ...(to ? { to: hideObject(to, from, "after") } : {}),
  };
}

function hide(
  value: JsonValue,
  other: JsonValue | undefined,
  side: string,
  publicImages: ReadonlySet<string>,
): JsonValue {
  if (Array.isArray(value)) {
    return value.map((item, i) => hide(item, Array.isArray(other) ? other[i] : undefined, side, publicImages));
  }
  if (!isObject(value)) return other === undefined || equalJson(value, other) ? "***" : `*** (${side})`;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => {
      const isPublic = key === "image" && typeof item === "string" && publicImages.has(item);
      return [key, isPublic ? item : hide(item, isObject(other) ? getOwn(other, key) : undefined, side, publicImages)];
    }),
  );
}

/** Compares a manifest with a live object without a dry run. @module */
import { equalJson, isObject } from "../../base/json/mod.ts";
import { sameQuantity } from "./quantity.ts";

/**
 * Whether `live` has every value of `manifest`. The API server may add defaults, drop empty values and rewrite quantities.
 * @param isFree whether any existing value may stand in for this text
 */
export function hasFields(live: unknown, manifest: unknown, isFree?: (text: string) => boolean): boolean {
  if (isObject(manifest)) {
    return Object.entries(manifest).every(([key, value]) =>
      hasFields(isObject(live) && Object.hasOwn(live, key) ? live[key] : undefined, value, isFree)
    );
  }
  if (Array.isArray(manifest)) {
    const items = Array.isArray(live) ? live : [];
    return items.length === manifest.length && manifest.every((item, i) => hasFields(items[i], item, isFree));
  }
  if (manifest === null || manifest === undefined || (!manifest && live === undefined)) return true;
  if (typeof manifest === "string" && live !== undefined && isFree?.(manifest)) return true;
  return equalJson(live, manifest) || sameQuantity(live, manifest);
}

import { equalJson } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { Mask, MaskObject } from "../../masking/mod.ts";
import { type EntryKey, toEntryKey } from "../../status/inventory/mod.ts";

/** Both versions of a changed object. Secret values are masked, so they are safe to display. */
export interface ObjectChange extends EntryKey {
  from?: Unstructured;
  to?: Unstructured;
}

/** Returns the changed objects in the order of `to`, then the removed ones in the order of `from`. */
export function compareObjects(from: readonly Unstructured[], to: readonly Unstructured[], mask: Mask): ObjectChange[] {
  const maskObject = mask.forObjects([...from, ...to]);
  const changes: ObjectChange[] = [];
  const removed = indexByIdentity(from);
  for (const [id, object] of indexByIdentity(to)) {
    const before = removed.get(id);
    removed.delete(id);
    if (!before || !equalJson(before, object)) changes.push(createChange(before, object, maskObject));
  }
  return [...changes, ...removed.values().map((object) => createChange(object, undefined, maskObject))];
}

/**
 * Indexes objects by identity. Chart hooks for different phases can share a name, so duplicates are matched by order.
 */
function indexByIdentity(objects: readonly Unstructured[]): Map<string, Unstructured> {
  const all = new Map<string, Unstructured>();
  for (const object of objects) {
    let id = formatObjectPath(toEntryKey(object));
    while (all.has(id)) id += "/";
    all.set(id, object);
  }
  return all;
}

function createChange(from: Unstructured | undefined, to: Unstructured | undefined, mask: MaskObject): ObjectChange {
  return {
    ...toEntryKey((to ?? from)!),
    ...(from ? { from: mask(from, to, "before") } : {}),
    ...(to ? { to: mask(to, from, "after") } : {}),
  };
}

/** Formats an object reference as a path, such as `Deployment.apps/default/web` or `Namespace/shop`. */
export function formatObjectPath(object: Pick<ObjectChange, "group" | "kind" | "namespace" | "name">): string {
  return [
    object.group ? `${object.kind}.${object.group}` : object.kind,
    ...(object.namespace ? [object.namespace] : []),
    object.name,
  ].join("/");
}

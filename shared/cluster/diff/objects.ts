import { equalJson } from "../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../kube/client/mod.ts";
import { listForms } from "../../masking/mod.ts";
import { maskSecret, maskTexts } from "./secrets.ts";

/** Both versions of a changed object. Secret values are masked, so they are safe to display. */
export interface ObjectChange {
  group: string;
  kind: string;
  /** The namespace, which is empty for cluster-scoped objects. */
  namespace: string;
  name: string;
  from?: Unstructured;
  to?: Unstructured;
}

/**
 * Yields the changed objects in the order of `to`, then the removed ones in the order of `from`.
 * @param secrets Secret values to mask in objects of any kind
 */
export function* compareObjects(
  from: readonly Unstructured[],
  to: readonly Unstructured[],
  secrets: readonly string[] = [],
): Generator<ObjectChange, void> {
  const forms = listForms(new Set(secrets));
  const removed = indexByIdentity(from);
  for (const [id, object] of indexByIdentity(to)) {
    const before = removed.get(id);
    removed.delete(id);
    if (!before || !equalJson(before, object)) yield createChange(before, object, forms);
  }
  for (const object of removed.values()) yield createChange(object, undefined, forms);
}

/**
 * Indexes objects by identity. Chart hooks for different phases can share a name, so duplicates are matched by order.
 */
function indexByIdentity(objects: readonly Unstructured[]): Map<string, Unstructured> {
  const all = new Map<string, Unstructured>();
  for (const object of objects) {
    let id = getIdentity(object);
    while (all.has(id)) id += "/";
    all.set(id, object);
  }
  return all;
}

function getIdentity({ apiVersion, kind, metadata }: Unstructured): string {
  return [parseApiVersion(apiVersion).group, kind, metadata.namespace ?? "", metadata.name].join("/");
}

function createChange(
  from: Unstructured | undefined,
  to: Unstructured | undefined,
  forms: readonly string[],
): ObjectChange {
  const { apiVersion, kind, metadata } = (to ?? from)!;
  return {
    group: parseApiVersion(apiVersion).group,
    kind,
    namespace: metadata.namespace ?? "",
    name: metadata.name,
    ...(from ? { from: maskTexts(maskSecret(from, to, "before"), to, "before", forms) } : {}),
    ...(to ? { to: maskTexts(maskSecret(to, from, "after"), from, "after", forms) } : {}),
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

/** Finds the objects that exceed a Grant, before any is applied. The target's client enforces the same limits. @module */
import { checkGrantedObject, goesToHub, type Release } from "../../api/mod.ts";
import { findSkipMarker, resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import type { Target } from "../../cluster/target/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { getGroupVersionKind, isPrerequisite } from "../../render/pipeline/mod.ts";
import { formatObjectRef } from "../../status/inventory/mod.ts";
import { findCustomKinds, findResource } from "../desired/mod.ts";

/** Returns the message for each such object or hook. A chart's `crds/` is exempt, because a CRD that already exists is not written. */
export async function findUngrantedObjects(
  objects: readonly Unstructured[],
  release: Release,
  target: Target,
): Promise<Map<Unstructured, string>> {
  const refusals = new Map<Unstructured, string>();
  if (!target.grant) return refusals;
  const crds = findCustomKinds(objects);
  for (const object of objects) {
    if (isPrerequisite(object) || findSkipMarker(object)) continue;
    const groupKind = getGroupVersionKind(object);
    const { group, kind } = groupKind;
    if (goesToHub(release, group)) continue;
    const scope = await findResource(target, groupKind) ?? crds.get(`${group}/${kind}`);
    // The apply reports a kind that is not served.
    if (!scope) continue;
    const key = { group, kind, namespace: resolveObjectNamespace(object, release, scope), name: object.metadata.name };
    const denied = checkGrantedObject(target.grant, key);
    if (denied) refusals.set(object, `Cannot apply ${formatObjectRef(key)}: ${denied}`);
  }
  return refusals;
}

/** Emulates the scale subresource, so that recordings can be replayed without an API server. @module */
import { FieldSet, type KindInfo, type Obj, type Value } from "../../../shared/kube/ssa/mod.ts";
import {
  decodeManaged,
  encodeManaged,
  getManagedFields,
  type ManagerId,
  managerKey,
} from "../../../shared/kube/ssa/managed.ts";
import { currentEntries } from "../../../shared/kube/ssa/ownership.ts";
import { fieldElement } from "../../../shared/kube/ssa/path_element.ts";
import { withManagedFields } from "../../../shared/kube/ssa/update.ts";
import { equalValue, getKey, isObj } from "../../../shared/kube/ssa/value.ts";

export interface ScaleRequest {
  kind: KindInfo;
  /** The apiVersion of the scaled object, not of the Scale resource. */
  apiVersion: string;
  live: Obj;
  /** The live object with the new replica count. */
  next: Obj;
  /** The path of the replica count, for example `["spec", "replicas"]`. */
  replicasPath: readonly string[];
  manager: string;
}

/**
 * Returns `next` with the replicas field transferred to an Update entry for `scale`, which has no time. An unowned
 * field stays unowned. Scaling to 0 also leaves it unowned, because Scale does not distinguish 0 from unset.
 */
export function updateScale(request: ScaleRequest): Obj {
  const { kind, apiVersion, live, next } = request;
  const managed = currentEntries(kind, decodeManaged(getManagedFields(live)) ?? new Map());
  const path = new FieldSet();
  const elements = request.replicasPath.map(fieldElement);
  path.insert(elements);
  const owners = [...managed].filter(([, entry]) => entry.set.has(elements));
  const before = getReplicas(live, request.replicasPath);
  const after = getReplicas(next, request.replicasPath);
  if (owners.length > 0 && !equalValue(before, after)) {
    for (const [id, entry] of owners) {
      const set = entry.set.difference(path);
      if (set.empty) managed.delete(id);
      else managed.set(id, { ...entry, set });
    }
    if (after !== 0) {
      const id: ManagerId = {
        manager: request.manager === "" ? "unknown" : request.manager,
        operation: "Update",
        apiVersion,
        subresource: "scale",
      };
      managed.set(managerKey(id), { ...id, set: path });
    }
  }
  return withManagedFields(next, encodeManaged(managed, kind.flavor));
}

function getReplicas(object: Obj, path: readonly string[]): Value {
  let value: Value | undefined = object;
  for (const name of path) value = isObj(value) ? getKey(value, name) : undefined;
  return value ?? 0;
}

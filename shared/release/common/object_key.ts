/** Addresses objects in API requests. @module */
import type { ObjectKey } from "../../kube/client/mod.ts";

/** Returns the request key for an inventory entry or object metadata. An empty namespace is omitted. */
export function toObjectKey({ name, namespace }: { name: string; namespace?: string | undefined }): ObjectKey {
  return { name, ...(namespace ? { namespace } : {}) };
}

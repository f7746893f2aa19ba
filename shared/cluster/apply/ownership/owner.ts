import type { Release } from "../../../api/mod.ts";
import type { KubeObject } from "../../../kube/client/mod.ts";
import { getOwner } from "../../target/mod.ts";

/**
 * Compares the object's owner label with the Release. `former` means the same namespace and name with another UID, as
 * after restoring the Release from a backup. Such an object is taken over.
 */
export function checkOwnership(object: KubeObject, release: Release): "own" | "former" | "none" | "other" {
  const owner = getOwner(object);
  if (!owner) return "none";
  if (owner.uid === release.metadata.uid) return "own";
  return owner.release === `${release.metadata.namespace ?? ""}/${release.metadata.name}` ? "former" : "other";
}

/** Identifies the owning Release. The result follows the word "Release" in a message. */
export function formatOwner(object: KubeObject): string {
  const owner = getOwner(object);
  return owner?.release || `with UID ${owner?.uid || "?"}`;
}

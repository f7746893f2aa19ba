/**
 * The edits of a Flux object's spec by `convoy switch`. A Kustomization waits until a dependency with the same `sourceRef` has
 * applied the same revision, which a suspended one never does. With another name there, Flux only checks that it is ready.
 * @module
 */
import type { JsonObject } from "../../base/json/mod.ts";
import { getString } from "../../base/json_fields/mod.ts";

const SUFFIX = ".switched";

export function toAttachedName(name: string): string {
  return name.endsWith(SUFFIX) ? name.slice(0, -SUFFIX.length) : name;
}

/** Returns a merge patch for the spec. It is empty for a HelmRelease. */
export function detachSource(object: object): JsonObject {
  const name = getString(object, "spec", "sourceRef", "name");
  return name ? { sourceRef: { name: toAttachedName(name) + SUFFIX } } : {};
}

/** Returns the merge patch that undoes {@link detachSource}, and keeps a name that a parent has applied since. */
export function attachSource(object: object): JsonObject {
  const name = getString(object, "spec", "sourceRef", "name");
  return name.endsWith(SUFFIX) ? { sourceRef: { name: toAttachedName(name) } } : {};
}

/** Removes the fields of a hub object that a manifest must not control. @module */
import { GROUP, RELEASE_SET, RELEASE_SETS } from "../../../api/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";

/** Annotations that request or confirm something on behalf of a user. */
const REQUEST_ANNOTATION = /^convoy\.kumodo\.io\/.*(request|confirm|approv|restore)/;
/** Applying these defaults would undo a user's pause. A field that the manifest used to set is still reset. */
const UNPAUSED: Readonly<Record<string, unknown>> = { suspend: false, paused: false, desiredState: "Running" };

/** Modifies the object. */
export function removeHubFields({ apiVersion, kind, metadata, spec }: Unstructured): void {
  // The garbage collector deletes an object whose owner is missing, without any of the checks of a prune.
  delete metadata.ownerReferences;
  if (parseApiVersion(apiVersion).group !== GROUP) return;
  delete metadata.finalizers;
  // With this label, a ReleaseSet would adopt the Release, and could delete it.
  delete metadata.labels?.[RELEASE_SET];
  for (const key of Object.keys(metadata.annotations ?? {})) {
    if (REQUEST_ANNOTATION.test(key)) delete metadata.annotations![key];
  }
  if (!isObject(spec)) return;
  for (const [field, value] of Object.entries(UNPAUSED)) if (spec[field] === value) delete spec[field];
  if (kind !== RELEASE_SETS.kind) return;
  // A commit could otherwise approve itself, and applying it again would undo a rollback.
  delete spec["approvals"];
  delete spec["pins"];
}

import { Buffer } from "node:buffer";
import { goesToHub, GROUP, isHubOnly, type Release, RELEASE_SET, RELEASE_SETS } from "../../../api/mod.ts";
import { cloneJson, isObject, type JsonObject, setKey } from "../../../base/json/mod.ts";
import { parseApiVersion, type Resource, type Unstructured } from "../../../kube/client/mod.ts";
import { withOwnerLabel } from "../../target/mod.ts";
import { SERVER_METADATA } from "../../drift/mod.ts";
import { isSecret } from "../../../masking/mod.ts";

/** Annotations that request or confirm something on behalf of a user. */
const REQUEST_ANNOTATION = /^convoy\.kumodo\.io\/.*(request|confirm|approv|restore)/;
/** Applying these defaults would undo a user's pause. A field that the manifest used to set is still reset. */
const UNPAUSED: Readonly<Record<string, unknown>> = { suspend: false, paused: false, desiredState: "Running" };

/** Returns the object's namespace, defaulting to `spec.render.targetNamespace`, or "" if it is cluster-scoped. */
export function resolveObjectNamespace(
  object: Unstructured,
  release: Release,
  resource: Pick<Resource, "namespaced">,
): string {
  if (!resource.namespaced) return "";
  return object.metadata.namespace || getDefaultNamespace(release, parseApiVersion(object.apiVersion).group);
}

export function getDefaultNamespace(release: Release, group: string): string {
  const { targetNamespace } = release.spec.render;
  if (!goesToHub(release, group)) return targetNamespace || "default";
  // If the Release also has a cluster, its target namespace is on that cluster.
  return (isHubOnly(release) && targetNamespace) || release.metadata.namespace!;
}

/** Returns a copy with the owner label and the namespace set, and without server-managed fields. */
export function desiredObject(object: Unstructured, release: Release, resource: Resource): Unstructured {
  const desired = cloneJson(object);
  const metadata = desired.metadata as unknown as JsonObject;
  // Exported manifests contain server-managed fields. Sending them would make every apply fail or differ.
  for (const field of SERVER_METADATA) delete metadata[field];
  const namespace = resolveObjectNamespace(object, release, resource);
  if (namespace) metadata.namespace = namespace;
  else delete metadata.namespace;
  if (goesToHub(release, resource.group)) removeHubFields(desired);
  if (isSecret(desired)) encodeStringData(desired as unknown as JsonObject);
  if (isAggregated(desired)) delete desired.rules;
  if (["", "apps", "batch"].includes(resource.group)) dropEmptyListKeys(desired.spec);
  return withOwnerLabel(desired, release);
}

/**
 * Removes empty `name` and `protocol` fields from list items. The server stores these keys with their defaults, so the
 * item would never match its live copy, and every apply would add it again.
 */
function dropEmptyListKeys(value: unknown): void {
  if (typeof value !== "object" || value === null) return;
  for (const child of Object.values(value)) {
    if (Array.isArray(value) && isObject(child)) {
      if (child.name === null) delete child.name;
      if (child.protocol === null || child.protocol === "") delete child.protocol;
    }
    dropEmptyListKeys(child);
  }
}

/**
 * Whether a controller fills in the ClusterRole's rules. Applying the manifest's `rules: []` would revoke all its
 * permissions until the controller restores them.
 */
function isAggregated({ apiVersion, kind, aggregationRule }: Unstructured): boolean {
  return kind === "ClusterRole" && apiVersion.startsWith("rbac.authorization.k8s.io/") && isObject(aggregationRule);
}

/**
 * Moves a Secret's `stringData` into `data`. The server does the same, but records ownership under `stringData`, so a key
 * that is dropped from the manifest would never be removed.
 */
function encodeStringData(secret: JsonObject): void {
  const { stringData, data } = secret;
  // Leave non-string values in place, so that the server rejects them with a message that names the field.
  if (!isObject(stringData) || !Object.values(stringData).every((v) => typeof v === "string" || v === null)) return;
  if (data !== undefined && data !== null && !isObject(data)) return;
  const all: JsonObject = { ...data };
  for (const [key, value] of Object.entries(stringData)) {
    setKey(all, key, Buffer.from(value as string | null ?? "", "utf8").toString("base64"));
  }
  delete secret.stringData;
  if (Object.keys(all).length > 0) secret.data = all;
}

/** Removes the fields of a hub object that a manifest must not control. Modifies the object. */
function removeHubFields({ apiVersion, kind, metadata, spec }: Unstructured): void {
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
  delete spec["fixes"];
}

/** Adds pins to a Release whose other content the set no longer knows. @module */
import { type Release, RELEASES, type ReleaseSet, SET_REVISION } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { isObject } from "../../../shared/base/json/mod.ts";
import { hasReason, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { applySetObject, MANAGER } from "../members.ts";

/**
 * Applies the fields that the set already owns, with the values and pins of `content`. With a patch, another field manager
 * would own the pins, and the set's next apply could not remove them. Does nothing if the cached Release is stale.
 */
export async function amendRelease(
  client: KubeClient,
  set: ReleaseSet,
  cached: Release,
  content: ReleaseContent,
  signal: AbortSignal,
): Promise<void> {
  const { namespace = "", name, generation, uid } = cached.metadata;
  try {
    // The cache has no managedFields.
    const live = await client.get<Release>(RELEASES, { namespace, name }, { signal });
    const entry = live.metadata.managedFields?.find((e) => e.manager === MANAGER && e.operation === "Apply");
    if (!entry || live.metadata.generation !== generation || live.metadata.uid !== uid) return;
    const { metadata, spec } = selectFields({ ...live, spec: content.spec }, entry.fieldsV1) as Release;
    const { source, pinnedInputs } = content.spec;
    await applySetObject(client, RELEASES, {
      set,
      name,
      labels: metadata?.labels ?? {},
      annotations: { ...metadata?.annotations, [SET_REVISION]: content.digest },
      spec: { ...spec, source, ...(pinnedInputs && { pinnedInputs }) },
      live,
    }, signal);
  } catch (error) {
    if (!hasReason(error, "NotFound") && !hasReason(error, "Conflict")) throw error;
  }
}

/** Returns the part of a value that a FieldsV1 tree lists. Lists are selected as a whole. */
function selectFields(value: unknown, fields: unknown): unknown {
  if (!isObject(value) || !isObject(fields) || Object.keys(fields).length === 0) return value;
  const owned = Object.entries(value).filter(([key]) => Object.hasOwn(fields, `f:${key}`));
  return Object.fromEntries(owned.map(([key, inner]) => [key, selectFields(inner, fields[`f:${key}`])]));
}

/** Deletes a StatefulSet without losing its claims. @module */
import { equalJson } from "../../base/json/mod.ts";
import type { KubeClient, Resource, Unstructured, WriteOptions } from "../../kube/client/mod.ts";
import { getGroupKind, STATEFUL_SET } from "./objects.ts";
import { CLAIMS } from "./reader.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";

/** Whether the object is a StatefulSet whose controller makes it the owner of its claims. */
export function deletesItsClaims(object: Unstructured): boolean {
  return getGroupKind(object) === STATEFUL_SET &&
    getField(object, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") === "Delete";
}

/** Whether a new StatefulSet can adopt the pods of the live one. Pods that it cannot adopt would block their names. */
export function canAdoptPods(live: Unstructured, successor: Unstructured): boolean {
  const podIdentity = ({ spec }: Unstructured) => [
    getField(spec, "selector") ?? null,
    getField(spec, "serviceName") ?? "",
    getItems(spec, "volumeClaimTemplates").map((template) => String(getField(template, "metadata", "name"))).sort(),
  ];
  return getGroupKind(live) === STATEFUL_SET && equalJson(podIdentity(live), podIdentity(successor));
}

/**
 * Takes the next step in removing the StatefulSet from the owners of its claims. Repeat with fresh objects until it owns none.
 *
 * The policy changes first, because the StatefulSet controller would restore the references. The claims are then patched
 * directly, because that controller only updates the claims of existing pods.
 */
export async function detachClaims(
  client: KubeClient,
  resource: Resource,
  set: Unstructured,
  claims: readonly Unstructured[],
  options: WriteOptions,
): Promise<void> {
  const { uid, resourceVersion, generation = 0 } = set.metadata;
  if (deletesItsClaims(set)) {
    const spec = { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Retain" } };
    await client.patch(
      resource,
      set.metadata,
      { type: "merge", body: { metadata: { resourceVersion }, spec } },
      options,
    );
    return;
  }
  if (Number(getField(set, "status", "observedGeneration") ?? generation) < generation) return;
  for (const { metadata } of claims) {
    const body = { metadata: { ownerReferences: [{ $patch: "delete", uid }] } };
    await client.patch(CLAIMS, metadata, { type: "strategic", body }, options);
  }
}

import type { Unstructured } from "../../kube/client/mod.ts";
import { deleteDataHint, findKeepMarker } from "./markers.ts";
import { CLAIM, formatObject, getGroupKind, holdsData, VOLUME } from "./objects.ts";
import { CLAIMS, type ClusterReader, unlessForbidden, VOLUMES } from "./reader.ts";
import type { DeletionCause, Denial } from "./types.ts";
import { getField } from "../../base/json_fields/mod.ts";

/** Denies deleting stored data unless `deleteData` is set. A bound claim or protected volume denies it regardless. */
export async function checkStorage(
  object: Unstructured,
  deleteData: boolean,
  reader: ClusterReader,
  cause: DeletionCause,
): Promise<Denial | undefined> {
  if (getGroupKind(object) === VOLUME) {
    const [name, namespace] = ["name", "namespace"].map((key) => getField(object, "spec", "claimRef", key));
    const claim = name && namespace ? await reader.get(CLAIMS, String(name), String(namespace)) : undefined;
    if (claim && getField(claim, "spec", "volumeName") === object.metadata.name) {
      return { kind: "hold", reason: `${formatObject(claim)} is bound to it` };
    }
  }
  if (holdsData(object) && !deleteData) return { kind: "hold", reason: `it stores data (${deleteDataHint(cause)})` };
  const volumeName = getGroupKind(object) === CLAIM && getField(object, "spec", "volumeName");
  // Namespace-scoped credentials cannot read volumes, and deleting the data has been allowed explicitly.
  const volume = volumeName ? await unlessForbidden(reader.get(VOLUMES, String(volumeName))) : undefined;
  const marker = volume && holdsData(volume) && findKeepMarker(volume, cause);
  return marker
    ? { kind: "hold", reason: `${formatObject(volume)}, ${marker}, would be reclaimed with it` }
    : undefined;
}

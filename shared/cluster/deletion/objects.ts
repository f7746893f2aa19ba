/** Classifies objects by what their deletion destroys. @module */
import { keyOf, type KubeObject, parseApiVersion, type Unstructured } from "../../kube/client/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";

type Typed = Pick<KubeObject, "apiVersion" | "kind">;

export const NAMESPACE = "/Namespace";
export const CLAIM = "/PersistentVolumeClaim";
export const VOLUME = "/PersistentVolume";
export const CRD = "apiextensions.k8s.io/CustomResourceDefinition";
export const STATEFUL_SET = "apps/StatefulSet";

const STORAGE_KINDS: ReadonlySet<string> = new Set([
  CLAIM,
  VOLUME,
  "snapshot.storage.k8s.io/VolumeSnapshot",
  "snapshot.storage.k8s.io/VolumeSnapshotContent",
]);

/** Returns `group/Kind`, with an empty group for core kinds. */
export function getGroupKind({ apiVersion, kind }: Typed): string {
  return `${parseApiVersion(apiVersion).group}/${kind}`;
}

/** Whether the object is a Namespace or a CustomResourceDefinition, whose deletion deletes everything in it. */
export function isContainerKind(object: Typed): boolean {
  return [NAMESPACE, CRD].includes(getGroupKind(object));
}

/** Whether the object is a third-party custom resource, for which an operator may have created any dependents. */
export function isCustomKind({ apiVersion }: Typed): boolean {
  const { group } = parseApiVersion(apiVersion);
  return group.includes(".") && !group.endsWith(".k8s.io");
}

/** Whether the object represents persistent data. The claim of a pod's ephemeral volume does not. */
export function isStorage(object: KubeObject): boolean {
  return STORAGE_KINDS.has(getGroupKind(object)) &&
    !object.metadata.ownerReferences?.some((owner) => owner.controller && getGroupKind(owner) === "/Pod");
}

/** Whether deleting this storage object can lose data. A claim that was never bound has none. */
export function holdsData(object: Unstructured): boolean {
  if (!isStorage(object)) return false;
  if (getGroupKind(object) === CLAIM) {
    return Boolean(getField(object, "spec", "volumeName")) || getField(object, "status", "phase") === "Bound";
  }
  return getGroupKind(object) !== VOLUME || getField(object, "spec", "persistentVolumeReclaimPolicy") !== "Retain";
}

/** Describes what deleting the object destroys. Include it in every message that suggests the deletion. */
export function dataLossWarning(object: Typed): string | undefined {
  const groupKind = getGroupKind(object);
  if (STORAGE_KINDS.has(groupKind)) return "this can permanently destroy the stored data";
  if (groupKind === NAMESPACE) return "this permanently destroys everything in the namespace, including stored data";
  if (groupKind === CRD) return "this permanently destroys all objects of its kind and their data";
  if (groupKind === "/Secret") return "this permanently destroys its current data";
  return isCustomKind(object) ? "its operator may then permanently destroy the data that it manages" : undefined;
}

/** Returns `Kind namespace/name`, with the API group for custom kinds. */
export function formatObject(object: KubeObject): string {
  const group = isCustomKind(object) ? `.${parseApiVersion(object.apiVersion).group}` : "";
  return `${object.kind}${group} ${keyOf(object)}`;
}

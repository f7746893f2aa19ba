/** Protects the objects that running pods use. @module */
import { isObject } from "../../base/json/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { CLAIM, formatObject, getGroupKind } from "./objects.ts";
import { type ClusterReader, PODS, unlessForbidden } from "./reader.ts";
import type { DeletionScope, Denial } from "./types.ts";
import { getField, getItems } from "../../base/json_fields/mod.ts";

const REFERENCED_KINDS: ReadonlySet<string> = new Set(["/ConfigMap", "/Secret", "/ServiceAccount", CLAIM]);

/** A rollout does not wait for a terminating pod whose grace period is longer than this. */
const MAX_AWAITED_GRACE_SECONDS = 60;

/** Whether the pod is running or may still start. A terminating pod counts for as long as it is ready. */
export function isActivePod(pod: Unstructured): boolean {
  if (["Succeeded", "Failed"].includes(String(getField(pod, "status", "phase")))) return false;
  return !pod.metadata.deletionTimestamp || isReadyPod(pod);
}

export function isReadyPod(pod: Unstructured): boolean {
  return getItems(pod, "status", "conditions").some(({ type, status }) => type === "Ready" && status === "True");
}

/**
 * Returns the objects in its namespace that a pod references, each as `Kind/name`. `isRequired` selects those without
 * which it cannot start.
 */
export function podReferences({ spec }: Unstructured, { isRequired = false } = {}): Set<string> {
  const references = new Set<string>();
  const add = (kind: string, source: unknown, field = "name"): void => {
    if (isRequired && getField(source, "optional") === true) return;
    const name = getField(source, field);
    if (typeof name === "string") references.add(`${kind}/${name}`);
  };
  add("ServiceAccount", spec, "serviceAccountName");
  for (const source of isRequired ? [] : getItems(spec, "imagePullSecrets")) add("Secret", source);
  for (const volume of getItems(spec, "volumes")) {
    add("PersistentVolumeClaim", volume.persistentVolumeClaim, "claimName");
    for (const source of [volume, ...getItems(volume, "projected", "sources")]) {
      add("ConfigMap", source.configMap);
      add("Secret", source.secret);
    }
    for (const source of Object.values(volume).filter(isObject)) {
      add("Secret", source, "secretName");
      add("Secret", source.secretRef ?? source.nodePublishSecretRef);
    }
  }
  for (const container of ["containers", "initContainers", "ephemeralContainers"].flatMap((k) => getItems(spec, k))) {
    for (const source of getItems(container, "envFrom")) {
      add("ConfigMap", source.configMapRef);
      add("Secret", source.secretRef);
    }
    for (const { valueFrom } of getItems(container, "env")) {
      add("ConfigMap", getField(valueFrom, "configMapKeyRef"));
      add("Secret", getField(valueFrom, "secretKeyRef"));
    }
  }
  return references;
}

/** Whether the workload's controller replaces its pods when their template changes. */
export function replacesPods(workload: Unstructured): boolean {
  if (!["apps/Deployment", "apps/StatefulSet", "apps/DaemonSet"].includes(getGroupKind(workload))) return false;
  const { spec } = workload;
  const partition = Number(getField(spec, "updateStrategy", "rollingUpdate", "partition") ?? 0);
  return getField(spec, "paused") !== true && getField(spec, "updateStrategy", "type") !== "OnDelete" &&
    (partition === 0 || partition < Number(getField(spec, "replicas") ?? 1));
}

/** Whether applying the manifest replaces the workload's pods with ones that lack the reference. */
function dropsReference(live: Unstructured, manifest: Unstructured | undefined, reference: string): boolean {
  const hasReference = (workload: Unstructured): boolean =>
    podReferences({ ...workload, spec: getField(workload, "spec", "template", "spec") }).has(reference);
  return manifest !== undefined && replacesPods(manifest) && hasReference(live) && !hasReference(manifest);
}

/**
 * Denies deleting `root` while a pod uses `object`, which is `root` itself or one of its dependents.
 *
 * The check is skipped without permission to list pods. It does not protect stored data, and credentials limited to a few
 * kinds could otherwise never prune a ConfigMap.
 */
export async function checkPodUse(
  object: Unstructured,
  root: Unstructured,
  reader: ClusterReader,
  { cause, isAlsoDeleted, findUpdate }: DeletionScope,
): Promise<Denial | undefined> {
  if (!REFERENCED_KINDS.has(getGroupKind(object)) || cause === "hook" || cause === "recreate") return undefined;
  const { name, namespace } = object.metadata;
  const used = object === root ? "it" : `its dependent ${formatObject(object)}`;
  const reference = `${object.kind}/${name}`;
  const endsUse = (owner: Unstructured): boolean =>
    isAlsoDeleted?.(owner) || dropsReference(owner, findUpdate?.(owner), reference);
  let wait: Denial | undefined;
  for (const pod of await unlessForbidden(reader.list(PODS, namespace)) ?? []) {
    if (!isActivePod(pod) || !podReferences(pod).has(reference)) continue;
    if (await unlessForbidden(reader.descendsFrom(pod, new Set([root.metadata.uid ?? ""])))) continue;
    const reason = `${formatObject(pod)} uses ${used}`;
    if (!await reader.isBeingDeleted(pod, endsUse)) return { kind: "hold", reason };
    if (cause === "uninstall") continue;
    if ((pod.metadata.deletionGracePeriodSeconds ?? 0) > MAX_AWAITED_GRACE_SECONDS) return { kind: "hold", reason };
    wait ??= { kind: "wait", reason: `${reason} until the pod has terminated` };
  }
  return wait;
}

/**
 * Finds Pods that keep an earlier template, because their controller does not replace them. Their workload is healthy and
 * passes its wave, but nothing shows that its new template works, so the rollout does not succeed.
 * @module
 */
import { asRecord, getField, getItems, getNumber, getString } from "../../base/json_fields/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../base/json/mod.ts";
import type { Assessment } from "./types.ts";

const DELETE_PODS = "delete the outdated Pods to finish the rollout";
/** Fields that Kubernetes sets in a Pod whose template omits them. */
const ASSIGNED_FIELDS = ["ephemeralContainers", "nodeName", "overhead", "preemptionPolicy", "priority"];
const POD_DEFAULTS: JsonObject = { enableServiceLinks: true, serviceAccount: "default", serviceAccountName: "default" };
const TOKEN_VOLUME = /^kube-api-access-/;
const NODE_TOLERATION = /^node\.kubernetes\.io\/(not-ready|unreachable)$/;

/** Adds what the workload's status reports about outdated Pods. */
export function markOutdatedPods(object: JsonObject, result: Assessment): Assessment {
  const advice = result.state === "Healthy" || result.state === "Suspended" ? adviseOnUpdate(object) : undefined;
  return advice ? { ...result, message: `${result.message}; ${advice}`, hasOutdatedPods: true } : result;
}

function adviseOnUpdate(object: JsonObject): string | undefined {
  const count = (field: string): number | undefined => getNumber(object, "status", field);
  const total = count("desiredNumberScheduled") ?? count("replicas") ?? 0;
  // Kubernetes' own kinds omit a count of zero. A custom kind may not count updated Pods at all.
  const updated = count("updatedReplicas") ?? count("updatedNumberScheduled") ??
    (object.apiVersion === "apps/v1" && object.kind !== "ReplicaSet" ? 0 : total);
  if (updated >= total) return undefined;
  if (getField(object, "spec", "paused") === true) return "unset spec.paused to replace the outdated Pods";
  const strategy = getField(object, "spec", "updateStrategy");
  if (getString(strategy, "type") === "OnDelete") return DELETE_PODS;
  // A partition that has updated a Pod has reached the state that its spec asks for, and that Pod is ready.
  const partition = getNumber(strategy, "rollingUpdate", "partition") ?? getNumber(strategy, "partition") ?? 0;
  return partition > 0 && updated === 0 ? "lower the partition so that a Pod runs the new template" : undefined;
}

/** Whether only the workload's Pods show which template they run. */
export function lacksUpdateStatus(object: JsonObject): boolean {
  return ["apps/v1 ReplicaSet", "v1 ReplicationController"].includes(`${object.apiVersion} ${object.kind}`);
}

/** Compares the Pods of a healthy ReplicaSet or ReplicationController with its template. */
export function comparePods(owner: JsonObject, pods: readonly JsonObject[], result: Assessment): Assessment {
  const uid = getString(owner, "metadata", "uid");
  const running = pods.filter((pod) =>
    getItems(pod, "metadata", "ownerReferences").some((reference) => reference.uid === uid) &&
    !getString(pod, "metadata", "deletionTimestamp") && getString(pod, "status", "phase") !== "Failed"
  );
  const outdated = running.filter((pod) => !isCreatedFromTemplate(pod, owner) && !matchesTemplate(pod, owner));
  if (outdated.length === 0) {
    // The workload's status can be older than a replacement Pod.
    const isStarting = running.some((pod) =>
      !getItems(pod, "status", "conditions").some(({ type, status }) => type === "Ready" && status === "True")
    );
    return isStarting ? { state: "Progressing", message: "waiting for a Pod to become ready" } : result;
  }
  const progress = `${running.length - outdated.length} of ${running.length} updated`;
  const example = getString(outdated[0], "metadata", "name");
  return { ...result, message: `${progress}; ${DELETE_PODS}, such as ${example}`, hasOutdatedPods: true };
}

/** Whether the Pod is newer than the template. That accepts a Pod whatever an admission webhook has changed in it. */
function isCreatedFromTemplate(pod: JsonObject, owner: JsonObject): boolean {
  const createdAt = Date.parse(getString(pod, "metadata", "creationTimestamp"));
  if (getNumber(owner, "metadata", "generation") === 1) {
    return createdAt >= Date.parse(getString(owner, "metadata", "creationTimestamp"));
  }
  const writes = getItems(owner, "metadata", "managedFields")
    .filter((entry) => getField(entry, "fieldsV1", "f:spec", "f:template") !== undefined);
  return writes.length > 0 && writes.every((entry) => createdAt > Date.parse(getString(entry, "time")));
}

function matchesTemplate(pod: JsonObject, owner: JsonObject): boolean {
  const template = getField(owner, "spec", "template");
  const hasMetadata = ["labels", "annotations"].every((field) =>
    Object.entries(asRecord(getField(template, "metadata", field)))
      .every(([key, value]) => getField(pod, "metadata", field, key) === value)
  );
  const live = asRecord(pod.spec);
  const assigned = Object.entries(live).filter(([key]) => ASSIGNED_FIELDS.includes(key));
  const desired = { ...POD_DEFAULTS, ...Object.fromEntries(assigned), ...asRecord(getField(template, "spec")) };
  return hasMetadata && matchesSpec({ ...POD_DEFAULTS, ...live }, desired);
}

/** Compares in both directions, because a template that drops a field changes its Pods too. */
function matchesSpec(live: JsonValue | undefined, desired: JsonValue | undefined): boolean {
  if (Array.isArray(live)) {
    const expected = Array.isArray(desired) ? desired : [];
    const items = live.filter((item) => !isAddedItem(item) || expected.some((other) => equalJson(other, item)));
    return items.length === expected.length && items.every((item, index) => matchesSpec(item, expected[index]));
  }
  if (!isObject(live)) return equalJson(live, desired);
  const fields = asRecord(desired);
  // A Pod's requests default to its limits.
  const requests = isObject(fields.limits) && isObject(live.requests) &&
    { ...fields.limits, ...asRecord(fields.requests) };
  const expected = { ...fields, ...requests && { requests } };
  return Object.keys({ ...live, ...expected }).every((key) =>
    matchesSpec(getField(live, key), getField(expected, key))
  );
}

/** Whether admission adds this volume, mount or toleration to every Pod. */
function isAddedItem(item: JsonValue): boolean {
  return TOKEN_VOLUME.test(getString(item, "name")) || NODE_TOLERATION.test(getString(item, "key"));
}

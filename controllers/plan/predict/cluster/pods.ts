/** Predicts whether the cluster admits the Pods of a workload. It accepts the workload itself either way. @module */
import { getField, getItems } from "../../../../shared/base/json_fields/mod.ts";
import { equalJson, type JsonObject } from "../../../../shared/base/json/mod.ts";
import { hasReason, isKubeMessage, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { builtinResource } from "../../../../shared/api/mod.ts";
import { type CheckedPreview, isOutage, type ReportContext } from "./report_previews.ts";
import { findMissing, isProvided, POD_REFERENCES } from "./missing_objects.ts";
import { findPlannedLevel, listViolations, readLiveLevel } from "./pod_security.ts";
import { type ObjectPreview, orUnknown } from "../../../../shared/release/preview/object_preview.ts";
import type { EntryKey } from "../../../../shared/status/inventory/mod.ts";
import { impersonation } from "../../../../shared/cluster/apply/mod.ts";

const PODS = builtinResource("", "pods", "Pod");
const WORKLOAD = /^(apps\/(Deployment|StatefulSet|DaemonSet|ReplicaSet)|batch\/(Cron)?Job|\/ReplicationController)$/;
const OWNER_KINDS: Readonly<Record<string, string>> = { Deployment: "ReplicaSet", CronJob: "Job" };
const OWNER_UID = "00000000-0000-0000-0000-000000000000";

export type Workload = ObjectPreview & { desired: Unstructured };

/** @param isAssumed counts the template as changed whatever the live one is */
export function startsPods(preview: ObjectPreview, isAssumed = false): preview is Workload {
  const { key, live, desired, cause, effect } = preview;
  if (cause || !desired || !hasPodTemplate(key) || countPods(desired) === 0) return false;
  if (isAssumed || !live || effect === "Recreate" || countPods(desired) > countPods(live)) return true;
  return !equalJson(buildPod(live), buildPod(desired));
}

/** Returns what there is to report about the Pods of a workload whose own dry run has succeeded. */
export async function previewPods(ctx: ReportContext, workload: Workload): Promise<CheckedPreview> {
  const { key, live, desired } = workload;
  const pod = await dryRunPod(ctx, key, desired);
  const { cause, error } = pod;
  if (!cause) {
    const planned = findPlannedLevel(ctx, key.namespace);
    const isNewLevel = planned && planned !== await readLiveLevel(ctx, key.namespace);
    const violation = isNewLevel ? await checkPodSecurity(ctx, { key, desired }, pod.desired) : undefined;
    // A warning about the template has the same text, with a longer path.
    const warnings = pod.warnings?.filter((text) => !workload.warnings?.some((known) => known.endsWith(text)));
    return violation ?? { ...pod, warnings };
  }
  if (isOutage(pod)) return pod;
  if (isKubeMessage(error, "FromAdmission")) {
    // A policy may admit Pods only from their controller.
    const isKnown = live && (await dryRunPod(ctx, key, live)).error === error;
    return isKnown
      ? {
        ...pod,
        doubt:
          "a Pod from its current template is rejected with the same error, so a policy may admit Pods only from their controller",
      }
      : pod;
  }
  if (isKubeMessage(error, "NeedsRole")) {
    return await checkPodSecurity(ctx, workload) ??
      {
        key,
        templatePath: getTemplatePath(desired).join("."),
        note: "its Pods had no dry run, because the Release may not create Pods",
      };
  }
  return pod;
}

/** Sends the Pod to the namespace of `workload`. It leaves out the references to objects that do not exist yet. */
export async function dryRunPod(ctx: ReportContext, key: EntryKey, workload: Unstructured): Promise<CheckedPreview> {
  const pod = buildPod(workload);
  let isAltered = false;
  while (true) {
    const result = { ...await sendPod(ctx, key, pod), templatePath: getTemplatePath(workload).join(".") };
    const missing = findMissing(result);
    const fields = Object.entries(POD_REFERENCES).find(([kind]) => kind === missing?.kind)?.[1] ?? [];
    if (!missing) {
      const namesReference = isKubeMessage(result.error, "NamesServiceAccount") ||
        isKubeMessage(result.error, "NamesClass");
      return isAltered && namesReference
        ? { ...result, doubt: "its ServiceAccount, PriorityClass or RuntimeClass does not exist yet" }
        : result;
    }
    if (!fields.some((field) => field in pod.spec) || !await isProvided(ctx, missing)) return result;
    for (const field of fields) delete pod.spec[field];
    isAltered = true;
  }
}

function sendPod({ release, target, signal }: ReportContext, key: EntryKey, pod: Unstructured): Promise<ObjectPreview> {
  const warnings: string[] = [];
  const onWarning = (text: string): void => void warnings.push(text);
  return orUnknown(key, async () => {
    const desired = await target.client.create(PODS, pod, {
      ...impersonation(release),
      signal,
      dryRun: true,
      onWarning,
    })
      // The server checks the name last.
      .catch((error) => hasReason(error, "AlreadyExists") ? pod : Promise.reject(error));
    return { desired, warnings };
  });
}

/**
 * Returns the new violations of the namespace's level, without a dry run. A webhook may correct those that `live` has too.
 * @param pod the Pod after admission, if that is known
 */
export async function checkPodSecurity(
  ctx: ReportContext,
  { key, live, desired }: Workload,
  pod: Unstructured = buildPod(desired),
): Promise<CheckedPreview | undefined> {
  const level = findPlannedLevel(ctx, key.namespace) ?? await readLiveLevel(ctx, key.namespace);
  const known = live ? listViolations(level, buildPod(live).spec) : [];
  const fields = listViolations(level, pod.spec).filter((field) => !known.includes(field));
  if (fields.length === 0) return undefined;
  const error = `namespace ${key.namespace} enforces PodSecurity "${level}"; correct ${fields.join(", ")}`;
  return { key, cause: "PodSecurity", error, templatePath: getTemplatePath(desired).join(".") };
}

/** Whether a Deployment replaces its Pods, and stops none before a new one runs. */
export function needsSurge({ live, desired }: ObjectPreview): boolean {
  if (!live || !desired || equalJson(buildPod(live), buildPod(desired))) return false;
  const update = getField(desired, "spec", "strategy", "rollingUpdate");
  if (!update || parseInt(`${getField(update, "maxSurge")}`) === 0) return false;
  const unavailable = `${getField(update, "maxUnavailable")}`;
  return parseInt(unavailable) * (unavailable.endsWith("%") ? countPods(desired) : 100) < 100;
}

export function hasPodTemplate({ group, kind }: EntryKey): boolean {
  return WORKLOAD.test(`${group}/${kind}`);
}

export function countPods({ spec }: Unstructured): number {
  return getField(spec, "suspend") === true ? 0 : Number(getField(spec, "replicas") ?? 1);
}

function getTemplatePath({ kind }: Unstructured): string[] {
  return kind === "CronJob" ? ["spec", "jobTemplate", "spec", "template"] : ["spec", "template"];
}

/** Builds a Pod as the workload's controller does. It has an owner, because policies often forbid Pods without one. */
export function buildPod(workload: Unstructured): Unstructured & { spec: JsonObject } {
  const { apiVersion, kind, metadata: { name, namespace = "" } } = workload;
  const template = getField(workload, ...getTemplatePath(workload));
  const spec: JsonObject = { ...getField(template, "spec") as JsonObject };
  const claims = getItems(workload.spec, "volumeClaimTemplates").map((claim) =>
    `${getField(claim, "metadata", "name")}`
  );
  spec.volumes = [
    ...claims.map((claim) => ({ name: claim, persistentVolumeClaim: { claimName: `${claim}-${name}-0` } })),
    ...getItems(spec, "volumes").filter((volume) => !claims.includes(`${volume.name}`)),
  ];
  const { labels = {}, annotations = {} } = (getField(template, "metadata") ?? {}) as Partial<Unstructured["metadata"]>;
  const ownerReferences = [{ apiVersion, kind: OWNER_KINDS[kind] ?? kind, name, uid: OWNER_UID, controller: true }];
  // A fixed name keeps the messages of two dry runs comparable.
  const metadata = { name: `${name}-xxxxx`, generateName: `${name}-`, namespace, labels, annotations, ownerReferences };
  return { apiVersion: "v1", kind: "Pod", metadata, spec };
}

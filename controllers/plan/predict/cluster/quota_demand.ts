/** Lists what the objects of a change use of a namespace's quotas, now and after the rollout. @module */
import { getField, getItems } from "../../../../shared/base/json_fields/mod.ts";
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { QUOTAS } from "../../../../shared/release/changes/quota_usage.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { isAutoscaler } from "../../../../shared/cluster/apply/mod.ts";
import { CLAIMS, type ClusterReader, PODS } from "../../../../shared/cluster/deletion/mod.ts";
import { parseApiVersion, type Resource, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { findResource } from "../../../../shared/release/desired/mod.ts";
import { getGroupVersionKind, isHook } from "../../../../shared/render/pipeline/mod.ts";
import { entryId, type EntryKey } from "../../../../shared/status/inventory/mod.ts";
import { buildPod, countPods, hasPodTemplate } from "./pods.ts";
import type { ReportContext } from "./report_previews.ts";

/** Besides workloads, the kinds whose spec affects the room in a quota. */
const SIZED_KINDS = /^\/(Service|PersistentVolumeClaim|ResourceQuota)$/;

export interface ObjectChange {
  key: EntryKey;
  /** Unset if the object is deleted. */
  desired: Unstructured | undefined;
  /** It is read if no dry run has returned it. */
  live?: Unstructured | undefined;
  /** A Pod from the template after admission, which can add requests and containers. */
  pod?: Unstructured | undefined;
  /** The change of the workload's autoscaler. */
  scaler?: ObjectChange;
}

/** A change replaces `current` with `count` objects like `next`. They are the object itself, its Pods or its claims. */
export interface Demand {
  change: ObjectChange;
  resource: Resource;
  current: readonly Unstructured[];
  next: Unstructured | undefined;
  count: number;
}

/** Links each edited autoscaler to the change of its workload, and adds one if the workload itself is not edited. */
export async function addScaleTargets(
  ctx: ReportContext,
  reader: ClusterReader,
  changes: readonly ObjectChange[],
): Promise<ObjectChange[]> {
  const byId = new Map(changes.map((change) => [entryId(change.key), change]));
  for (const scaler of changes.filter(editsScaling)) {
    const autoscaler = scaler.desired ?? scaler.live;
    if (!autoscaler) continue;
    const key = getScaleTarget(autoscaler, scaler.key.namespace);
    const resource = hasPodTemplate(key) ? await findResource(ctx.target, key) : undefined;
    if (!resource) continue;
    const edit = byId.get(entryId(key));
    // An autoscaler that is renamed is also deleted.
    if (edit?.scaler?.desired) continue;
    const live = edit?.live ?? await reader.get(resource, key.name, key.namespace);
    if (edit) byId.set(entryId(key), { ...edit, live, scaler });
    else if (live) {
      // The manifest's count applies again if the autoscaler is removed.
      const replicas = getField(createManifestFinder(ctx.shown, ctx.release)(key), "spec", "replicas");
      byId.set(entryId(key), { key, live, desired: { ...live, spec: { ...Object(live.spec), replicas } }, scaler });
    }
  }
  return [...byId.values()];
}

export function editsScaling({ key, live, desired }: ObjectChange): boolean {
  const select = (one: Unstructured): unknown => [getScaleTarget(one, ""), getScaleRange(one)];
  return isAutoscaler(key) && !(live && desired && equalJson(select(live), select(desired)));
}

function getScaleTarget(autoscaler: Unstructured, namespace: string): EntryKey {
  const { apiVersion, kind, name } = Object(getField(autoscaler, "spec", "scaleTargetRef"));
  return {
    group: parseApiVersion(`${apiVersion || "apps/v1"}`).group,
    kind: kind || "Deployment",
    namespace,
    name: `${name}`,
  };
}

export function getScaleRange({ kind, spec }: Unstructured): { min: number; max: number } {
  const read = (field: string, fallback: number): number => Number(getField(spec, field) ?? fallback);
  return kind === "ScaledObject"
    ? { min: read("idleReplicaCount", read("minReplicaCount", 0)), max: read("maxReplicaCount", 100) }
    : { min: read("minReplicas", 1), max: read("maxReplicas", Infinity) };
}

/** Whether the change can bring a namespace closer to any limit, whatever its quotas are. */
export function mayNeedRoom(change: ObjectChange): boolean {
  const { key, live, desired } = change;
  if (editsScaling(change)) return true;
  if (!desired || isHook(desired)) return false;
  if (!live) return true;
  if (hasPodTemplate(key) && countPods(desired) > countPods(live)) return true;
  const select = (object: Unstructured): unknown => {
    if (!hasPodTemplate(key)) return SIZED_KINDS.test(`${key.group}/${key.kind}`) ? object.spec : null;
    const { spec } = buildPod(object);
    const containers = [...getItems(spec, "initContainers"), ...getItems(spec, "containers")];
    return [
      spec.priorityClassName,
      spec.affinity,
      spec.resources,
      spec.runtimeClassName,
      ...containers.map(({ resources, restartPolicy }) => [resources, restartPolicy]),
    ];
  };
  return !equalJson(select(live), select(desired));
}

export function isQuota({ group, kind }: EntryKey): boolean {
  return group === "" && kind === QUOTAS.kind;
}

/** @param isLimited selects the kinds that a quota covers, so that no others are read */
export async function listDemands(
  ctx: ReportContext,
  reader: ClusterReader,
  change: ObjectChange,
  isLimited: (resource: Resource) => boolean,
): Promise<Demand[]> {
  const { key, desired } = change;
  const resource = await findResource(ctx.target, key);
  if (!resource?.namespaced || !(isLimited(resource) || hasPodTemplate(key))) return [];
  const live = change.live ?? await reader.get(resource, key.name, key.namespace);
  const demands: Demand[] = [{ change, resource, current: live ? [live] : [], next: desired, count: 1 }];
  if (!hasPodTemplate(key)) return demands;
  const count = countLastingPods(ctx, { ...change, live });
  // The dry run of such a manifest fails.
  if (!Number.isInteger(count)) return demands;
  if (isLimited(PODS)) {
    const current = live ? await listPods(reader, live) : [];
    demands.push({ change, resource: PODS, current, next: selectPod(change, current), count });
  }
  for (const template of isLimited(CLAIMS) ? getItems(desired?.spec, "volumeClaimTemplates") : []) {
    const name = `${getField(template, "metadata", "name")}-${key.name}`;
    const claims = await reader.list(CLAIMS, key.namespace);
    const reused = claims.filter(({ metadata }) => metadata.name.replace(/-\d+$/, "") === name);
    const next = { ...template, apiVersion: "v1", kind: CLAIMS.kind, metadata: { name } };
    demands.push({ change, resource: CLAIMS, current: [], next, count: Math.max(0, count - reused.length) });
  }
  return demands;
}

/** Prefers a Pod that has passed admission. The newest running one serves for an unchanged template. */
function selectPod({ live, desired, pod }: ObjectChange, current: readonly Unstructured[]): Unstructured | undefined {
  if (pod || !desired) return pod;
  const template = buildPod(desired);
  if (!live || !equalJson(buildPod(live), template)) return template;
  const getTime = ({ metadata }: Unstructured): number => Date.parse(metadata.creationTimestamp ?? "");
  return current.toSorted((a, b) => getTime(b) - getTime(a))[0] ?? template;
}

/** Returns the lowest number that is certain. The Pods of Jobs end, and can wait for each other. */
function countLastingPods(ctx: ReportContext, { key, live, desired }: ObjectChange): number {
  if (!desired || key.group === "batch") return 0;
  if (key.kind === "DaemonSet") return Number(getField(live, "status", "desiredNumberScheduled") ?? 1);
  const autoscaler = [...ctx.shown, ...ctx.peers.listObjects()].find((object) =>
    isAutoscaler(getGroupVersionKind(object)) &&
    entryId(getScaleTarget(object, object.metadata.namespace ?? key.namespace)) === entryId(key)
  );
  if (!autoscaler) return countPods(getField(desired.spec, "replicas") === undefined ? live ?? desired : desired);
  const { min, max } = getScaleRange(autoscaler);
  // A HorizontalPodAutoscaler is inactive while its target has no replicas.
  const isStopped = live && countPods(live) === 0 && !getField(desired.spec, "replicas");
  if (isStopped && autoscaler.kind !== "ScaledObject") return 0;
  return Math.min(max, Math.max(min, live ? countPods(live) : 0));
}

export function hasPodEnded({ status }: Unstructured): boolean {
  return ["Succeeded", "Failed"].includes(`${getField(status, "phase")}`);
}

async function listPods(reader: ClusterReader, { metadata }: Unstructured): Promise<Unstructured[]> {
  const pods = (await reader.list(PODS, metadata.namespace)).filter((pod) => !hasPodEnded(pod));
  const isOwned = await mapLimit(pods, (pod) => reader.descendsFrom(pod, new Set([metadata.uid!])));
  return pods.filter((_, i) => isOwned[i]);
}

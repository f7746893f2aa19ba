/** Lists what the objects of a change use of a namespace's quotas, now and after the rollout. @module */
import { getField, getItems } from "../../../shared/base/json_fields/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { isAutoscaler } from "../../../shared/cluster/apply/mod.ts";
import { CLAIMS, type ClusterReader, PODS } from "../../../shared/cluster/deletion/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { findResource } from "../../../shared/release/desired/mod.ts";
import { getGroupVersionKind } from "../../../shared/render/pipeline/mod.ts";
import type { EntryKey } from "../../../shared/status/inventory/mod.ts";
import { buildPod, countPods, isWorkload } from "./pods.ts";
import type { ReportContext } from "./report_previews.ts";

export interface ObjectChange {
  key: EntryKey;
  /** Unset if the object is deleted. */
  desired: Unstructured | undefined;
  /** It is read if no dry run has returned it. */
  live?: Unstructured | undefined;
  /** A Pod from the template after admission, which can add requests and containers. */
  pod?: Unstructured | undefined;
}

/** A change replaces `current` with `count` objects like `next`. They are the object itself, its Pods or its claims. */
export interface Demand {
  change: ObjectChange;
  resource: Resource;
  current: readonly Unstructured[];
  next: Unstructured | undefined;
  count: number;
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
  if (!resource?.namespaced || !(isLimited(resource) || isWorkload(key))) return [];
  const live = change.live ?? await reader.get(resource, key.name, key.namespace);
  const demands: Demand[] = [{ change, resource, current: live ? [live] : [], next: desired, count: 1 }];
  if (!isWorkload(key)) return demands;
  const count = countLastingPods(ctx, { ...change, live });
  // The dry run of such a manifest fails.
  if (!Number.isInteger(count)) return demands;
  if (isLimited(PODS)) {
    const current = live ? await listPods(reader, live) : [];
    demands.push({ change, resource: PODS, current, next: desired && (change.pod ?? buildPod(desired)), count });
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

/** Returns the lowest number that is certain. The Pods of Jobs end, and can wait for each other. */
function countLastingPods(ctx: ReportContext, { key, live, desired }: ObjectChange): number {
  if (!desired || key.group === "batch") return 0;
  if (key.kind === "DaemonSet") return Number(getField(live, "status", "desiredNumberScheduled") ?? 1);
  const autoscaler = [...ctx.shown, ...ctx.peers.listObjects()].find((object) =>
    isAutoscaler(getGroupVersionKind(object)) && getField(object.spec, "scaleTargetRef", "name") === key.name &&
    (object.metadata.namespace ?? key.namespace) === key.namespace
  );
  if (!autoscaler) return countPods(getField(desired.spec, "replicas") === undefined ? live ?? desired : desired);
  const min = Number(getField(autoscaler.spec, "minReplicas") ?? 1);
  const max = Number(getField(autoscaler.spec, "maxReplicas") ?? Infinity);
  return Math.min(max, Math.max(min, live ? countPods(live) : 0));
}

async function listPods(reader: ClusterReader, { metadata }: Unstructured): Promise<Unstructured[]> {
  const pods = (await reader.list(PODS, metadata.namespace))
    .filter(({ status }) => !["Succeeded", "Failed"].includes(`${getField(status, "phase")}`));
  const isOwned = await mapLimit(pods, (pod) => reader.descendsFrom(pod, new Set([metadata.uid!])));
  return pods.filter((_, i) => isOwned[i]);
}

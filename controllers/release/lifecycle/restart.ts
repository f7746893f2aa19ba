/**
 * Restarts the workloads of a Release one at a time in wave order, waiting for each to become healthy. Like `kubectl
 * rollout restart`, it annotates the pod template. The annotation has its own field manager, so later applies preserve
 * it and it is not reported as drift.
 * @module
 */
import { isObject } from "../../../shared/base/json/mod.ts";
import { getLive, impersonation, LIFECYCLE_MANAGER } from "../../../shared/cluster/apply/mod.ts";
import { assess } from "../../../shared/cluster/health/mod.ts";
import type { Redact } from "../../../shared/masking/mod.ts";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { entryId, formatObjectRef, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { createHealthContext } from "../apply/recheck_health.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { requeueDelay, selectRestarted, toObjectKey } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import type { ActionProgress } from "./progress.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

const RESTART_ANNOTATION = "convoy.kumodo.io/restart";

export type RestartContext = Uses<
  | "release"
  | "status"
  | "target"
  | "signal"
  | "clock"
  | "rendered"
  | "restartCache"
  | "healthRules"
  | "inventory"
  | "healthOutage"
>;

/** Restarts the next workload, or checks the one that is restarting. */
export async function restartWorkloads(ctx: RestartContext, items: readonly ApplyItem[]): Promise<ActionProgress> {
  const { status, restartCache } = ctx;
  const selector = ctx.release.spec.lifecycle?.workload;
  const workloads = selectRestarted(items, selector);
  if ("failed" in workloads) return workloads;
  const { id, requestedAt = "" } = status.lifecycle!;
  const requestId = `${requestedAt} ${id}`.trim();
  const { finished } = restartCache;
  if (restartCache.request !== requestId) finished.clear();
  restartCache.request = requestId;
  for (const [i, item] of workloads.entries()) {
    if (finished.has(item.id)) continue;
    const progress = await restartWorkload(ctx, item, requestId);
    if ("skipReason" in progress) finished.set(item.id, progress.skipReason);
    else if ("failed" in progress) return progress;
    else {
      const pending = `${i} of ${formatCount(workloads.length, "workload")} restarted; ${progress.pending}`;
      return { ...progress, pending };
    }
  }
  const skipped = workloads.flatMap((item) =>
    finished.get(item.id) ? [`${formatObjectRef(item)} (${finished.get(item.id)})`] : []
  );
  const restarted = workloads.length - skipped.length;
  if (restarted === 0) return { failed: `no workload was restarted: ${formatList(skipped)}` };
  if (selector) return { done: `${formatObjectRef(workloads[0]!)} restarted` };
  return {
    done: `${formatCount(restarted, "workload")} restarted${
      skipped.length > 0 ? `; skipped: ${formatList(skipped)}` : ""
    }`,
  };
}

/**
 * Advances the restart of one workload. A result with the key `skipReason` is final: undefined means restarted and
 * healthy.
 */
async function restartWorkload(
  ctx: RestartContext,
  item: ApplyItem,
  requestId: string,
): Promise<{ skipReason: string | undefined } | Exclude<ActionProgress, { done: string }>> {
  const { restartCache, target, release, signal, rendered } = ctx;
  const key = toObjectKey(item);
  const live = item.resource && await getLive(target, item.resource, key, signal);
  if (!live) return { skipReason: "not found on the cluster" };
  const text = formatObjectRef(item);
  if (getField(live.spec, "template", "metadata", "annotations", RESTART_ANNOTATION) !== requestId) {
    const skipReason = findSkipReason(live, rendered.mask);
    if (skipReason) return { skipReason };
    try {
      await target.client.patch(item.resource!, key, {
        type: "merge",
        body: {
          metadata: { uid: live.metadata.uid },
          spec: { template: { metadata: { annotations: { [RESTART_ANNOTATION]: requestId } } } },
        },
      }, { fieldManager: LIFECYCLE_MANAGER, ...impersonation(release), signal });
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      if (error.code === 409 || error.code === 404) {
        return { pending: `${text} was modified concurrently; retrying`, after: 1000 };
      }
      return { failed: `cannot restart ${text}: ${rendered.mask(error.message)}` };
    }
    restartCache.polls = 0;
    return { pending: `${text} is restarting`, after: requeueDelay(2, 1000) };
  }
  const assessment = assess(live, createHealthContext(ctx));
  const { state } = assessment;
  const summary = rendered.mask(assessment.message);
  const entry = managedEntries(ctx.inventory()).find((entry) => entryId(entry) === item.id);
  // If some Pods are on lost nodes, use the health that is recorded in the inventory. Only the health loop knows about
  // those Pods, so the assessment above misses them.
  const lost = entry?.pods?.lost?.generation === live.metadata.generation ? entry?.pods?.lost : undefined;
  if (lost && entry?.state === "Healthy") return { skipReason: undefined };
  const cause = lost?.message ?? entry?.cause;
  const message = cause && !ctx.healthOutage ? `${summary}; ${cause}` : summary;
  if (state === "Degraded") {
    const rest = release.spec.lifecycle?.workload ? "" : "; the remaining workloads were not restarted";
    return { failed: `${text} is degraded after its restart: ${message}${rest}` };
  }
  if (state === "Progressing" || state === "Unknown") {
    return { pending: `${text} is restarting: ${message}`, after: requeueDelay(restartCache.polls++ + 2, 10_000) };
  }
  return { skipReason: undefined };
}

/** Returns the reason why changing the pod template would not replace any pods, or undefined if it would. */
function findSkipReason({ spec }: Unstructured, mask: Redact): string | undefined {
  if (!isObject(spec)) return undefined;
  if (spec.paused === true) return "paused";
  if (spec.replicas === 0) return "it has no pods";
  const { type, rollingUpdate } = isObject(spec.updateStrategy) ? spec.updateStrategy : {};
  if (type === "OnDelete") return "its update strategy is OnDelete: delete its pods to restart it";
  const partition = isObject(rollingUpdate) ? rollingUpdate.partition : undefined;
  return typeof partition === "number" && partition >= Number(spec.replicas ?? 1)
    ? mask(`partition ${partition}`)
    : undefined;
}

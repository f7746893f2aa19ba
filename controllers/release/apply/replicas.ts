/**
 * Preserves the replica count of workloads across a suspension. A manifest may leave the count to an autoscaler, so
 * the count is saved in an annotation on the live object, where a resume can always find it.
 * @module
 */
import {
  checkOwnership,
  getLive,
  impersonation,
  isScaled,
  LIFECYCLE_MANAGER,
  ownFields,
  REPLICAS_ANNOTATION,
} from "../../../shared/cluster/apply/mod.ts";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { toObjectKey } from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

export type ReplicasContext = Uses<"release" | "target" | "signal" | "rendered" | "applyCache">;

const MAX_ATTEMPTS = 4;

/**
 * Saves the replica counts before a suspended Release is applied. A workload whose count cannot be saved is marked as
 * failed and is not scaled down, because the count would be lost.
 */
export async function saveReplicas(ctx: ReplicasContext, items: readonly ApplyItem[]): Promise<void> {
  if (ctx.release.spec.desiredState !== "Suspended") return;
  await forEachLimit(
    items.filter((item) => item.resource && isScaled(item)),
    (item) => recordRejection(ctx, item, "cannot save its replica count", () => saveReplicaCount(ctx, item)),
  );
}

async function saveReplicaCount(ctx: ReplicasContext, item: ApplyItem): Promise<void> {
  const { release, target, signal } = ctx;
  for (let attempt = 1;; attempt++) {
    const live = await getLive(target, item.resource!, toObjectKey(item), signal);
    const replicas = getReplicas(live);
    if (!live || !replicas || getSavedReplicas(live) !== undefined || checkOwnership(live, release) === "other") return;
    const { uid, resourceVersion } = live.metadata;
    // The last attempt omits the resourceVersion precondition, so that a frequently updated object cannot block the
    // suspension.
    const preconditions = { uid, ...(attempt < MAX_ATTEMPTS ? { resourceVersion } : {}) };
    const metadata = { ...preconditions, annotations: { [REPLICAS_ANNOTATION]: `${replicas}` } };
    try {
      return await patchObject(ctx, item, { metadata });
    } catch (error) {
      if (!(error instanceof StatusError) || error.code !== 409 || attempt >= MAX_ATTEMPTS) throw error;
    }
  }
}

/**
 * Restores the saved replica count of each resumed workload, unless its manifest specifies a count.
 * @param applied the applied items, each with the object that the target returned
 * @returns the entry IDs of the workloads that were scaled
 */
export async function restoreReplicas(
  ctx: ReplicasContext,
  applied: readonly (readonly [ApplyItem, Unstructured])[],
): Promise<string[]> {
  if (ctx.release.spec.desiredState === "Suspended") return [];
  const scaled: string[] = [];
  await forEachLimit(applied.filter(([item]) => isScaled(item)), async ([item, live]) => {
    const saved = getSavedReplicas(live);
    if (saved === undefined) return;
    const replicas = Number(saved);
    const isSet = ownFields(live)?.has(["f:spec", "f:replicas"]) === true;
    const isRestored = isSet || !Number.isInteger(replicas) || replicas === getReplicas(live);
    await recordRejection(
      ctx,
      item,
      `cannot restore its replica ${ctx.rendered.mask(`count of ${saved}`)}`,
      async () => {
        const metadata = { uid: live.metadata.uid, annotations: { [REPLICAS_ANNOTATION]: null } };
        await patchObject(ctx, item, { metadata, ...(isRestored ? {} : { spec: { replicas } }) });
        if (!isRestored) scaled.push(item.id);
      },
    );
  });
  return scaled;
}

/** Runs a request and records any API error other than NotFound as the item's apply result. */
async function recordRejection(
  { applyCache, rendered }: ReplicasContext,
  item: ApplyItem,
  operation: string,
  request: () => Promise<void>,
) {
  try {
    await request();
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    if (error.code !== 404) {
      const cause = rendered.mask(error.message);
      applyCache.results.set(item.id, { state: "failed", detail: `${operation}: ${cause}` });
    }
  }
}

async function patchObject({ target, release, signal }: ReplicasContext, item: ApplyItem, body: object): Promise<void> {
  const options = { fieldManager: LIFECYCLE_MANAGER, ...impersonation(release), signal };
  await target.client.patch(item.resource!, toObjectKey(item), { type: "merge", body }, options);
}

export function getReplicas(object: Unstructured | undefined): number | undefined {
  const replicas = getField(object, "spec", "replicas");
  return typeof replicas === "number" ? replicas : undefined;
}

function getSavedReplicas(object: Unstructured): string | undefined {
  return object.metadata.annotations?.[REPLICAS_ANNOTATION];
}

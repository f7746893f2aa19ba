/** Delays the restart of a workload until an operator has written the Secret that the rollout changes. @module */
import { getField, getItems } from "../../../shared/base/json_fields/mod.ts";
import { getLive, isOwnEntry, readDigest, withDigest } from "../../../shared/cluster/apply/mod.ts";
import { assess } from "../../../shared/cluster/health/mod.ts";
import { unconfined } from "../../../shared/cluster/target/mod.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { isHealthyOrSuspended, toObjectKey } from "../../../shared/release/common/mod.ts";
import { type ApplyItem, findResource } from "../../../shared/release/desired/mod.ts";
import { type ConfigRead, getGroupVersionKind, isHook, readConfigs } from "../../../shared/render/pipeline/mod.ts";
import { entryId, formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import type { EventReason } from "../common/reasons.ts";
import type { Uses } from "../context.ts";
import { createHealthContext } from "./recheck_health.ts";

/** The time that an operator gets if its status does not name a generation. */
const GRACE_MS = 15_000;
/** After this time, the workload's other changes are applied, so that a broken operator does not block them. */
const PATIENCE_MS = 60_000;

type Context =
  & Uses<"release" | "rendered" | "target" | "signal" | "clock" | "healthRules" | "applyCache">
  & Uses<"status" | "renderer" | "events">;

interface PendingChange {
  /** The time in ms since Convoy changed the operator's object, such as an ExternalSecret. */
  age: number;
  /** Whether the operator reports the object as healthy, although it has not acted on the change. */
  isIgnored?: boolean;
}

export interface OperatorWait {
  detail: string;
  /** What to apply in the meantime. It has the live digests of the pending Secrets. */
  object: Unstructured | undefined;
}

/** Returns a function that finds what a workload waits for. */
export function createOperatorWaits(ctx: Context): (item: ApplyItem) => Promise<OperatorWait | undefined> {
  const { release, rendered, target, signal } = ctx;
  let readers: ReturnType<typeof readConfigs> | undefined;
  return async (item) => {
    if (!item.resource || !getField(item.object, "spec", "template", "spec")) return undefined;
    readers ??= readConfigs(rendered.objects, release);
    const reads = readers.get(`${item.namespace}/${item.kind}/${item.name}`)?.reads
      .filter(({ writer, effect }) => writer === "KnownOperator" && effect === "Restart") ?? [];
    if (reads.length === 0) return undefined;
    const live = await getLive(target, item.resource, toObjectKey(item), signal);
    let wait: OperatorWait | undefined;
    for (const read of reads) {
      const digest = readDigest(live, read.annotation);
      if (live && digest === readDigest(item.object, read.annotation)) continue;
      const key = { ...getGroupVersionKind(read.object), namespace: item.namespace, name: read.object.metadata.name };
      const pending = await findPendingChange(ctx, read, key, !live);
      if (!pending) continue;
      const isOverdue = pending.age >= PATIENCE_MS;
      const secret = read.reference.replace("/", " ");
      if (isOverdue && pending.isIgnored && await hasFailedWith(ctx, item, read)) {
        const message = `${formatObjectRef(key)} has not updated ${secret} since an earlier rollout, so ` +
          `${formatObjectRef(item)} may keep the old values: check the operator, and then run convoy restart`;
        ctx.events.event(release, "Warning", "SecretNotUpdated" satisfies EventReason, message);
        continue;
      }
      const rest = wait ? wait.object : item.object;
      wait = {
        detail: `waits for ${formatObjectRef(key)} to update ${secret}`,
        object: rest && isOverdue ? withDigest(rest, digest, read.annotation) : undefined,
      };
    }
    return wait;
  };
}

/**
 * Whether the previous rollout timed out while it waited for the Secret update that this rollout needs. The workload's
 * `annotation` holds a digest of the Secret's definition, so equal digests mean that both rollouts need one update. The
 * result is false if there was a rollback in between, because the rollback has undone the update.
 */
async function hasFailedWith(ctx: Context, item: ApplyItem, { annotation }: ConfigRead): Promise<boolean> {
  const { release, rendered, status: { history = [] } } = ctx;
  const last = history.findLast(({ renderRef, result }) => renderRef !== rendered.renderRef && result !== "Superseded");
  const failed = last?.result === "TimedOut" && await ctx.renderer.loadContent(release, last.renderRef);
  const manifest = failed && createManifestFinder(failed.objects, release)(item);
  return !!manifest && readDigest(manifest, annotation) === readDigest(item.object, annotation);
}

/**
 * Returns the last change of an operator's object, such as an ExternalSecret, if the operator has not processed it yet.
 */
async function findPendingChange(
  ctx: Context,
  { object }: ConfigRead,
  key: Pick<ApplyItem, "group" | "version" | "kind" | "namespace" | "name">,
  isNewReader: boolean,
): Promise<PendingChange | undefined> {
  const { target, signal, applyCache } = ctx;
  const resource = await findResource(target, getGroupVersionKind(object));
  const live = resource && await getLive(target, resource, toObjectKey(key), signal);
  const result = isHook(object) ? "accepted" : applyCache.results.get(entryId(key))?.state;
  // A new reader waits only for a change to an existing Secret. Its Pods wait for a missing one.
  if (isNewReader && (!live || (result && live.metadata.generation === 1))) return undefined;
  if (result !== "accepted") return { age: result ? Infinity : 0 };
  if (!live) return undefined;
  const now = unconfined(target).serverTime?.() ?? ctx.clock.now();
  const age = now - Date.parse(live.metadata.managedFields?.find(isOwnEntry)?.time ?? live.metadata.creationTimestamp!);
  // External Secrets reports `GENERATION-HASH`.
  const observed = [live.status, ...getItems(live, "status", "conditions")]
    .flatMap((one) => getField(one, "observedGeneration") ?? getField(one, "syncedResourceVersion") ?? []);
  const hasActed = observed.length > 0
    ? observed.some((one) => parseInt(`${one}`) === live.metadata.generation)
    : age >= GRACE_MS;
  const isHealthy = isHealthyOrSuspended(assess(live, createHealthContext(ctx)).state);
  return hasActed && (isHealthy || isNewReader) ? undefined : { age, isIgnored: isHealthy };
}

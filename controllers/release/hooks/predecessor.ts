/** Handles the object that already exists under a hook's name: the BeforeHookCreation policy. @module */
import { getRestoreState } from "../../../shared/api/mod.ts";
import { isObject, type JsonObject } from "../../../shared/base/json/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import {
  checkOwnership,
  desiredObject,
  findSkipMarker,
  formatOwner,
  impersonation,
  resolveObjectNamespace,
  sendCreate,
} from "../../../shared/cluster/apply/mod.ts";
import { dataLossWarning } from "../../../shared/cluster/deletion/mod.ts";
import { assess, isBlank, isLostPod, usesGenericRules } from "../../../shared/cluster/health/mod.ts";
import { hasReason, StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import {
  belongsToHookRun,
  hasHookAnnotation,
  hookSettings,
  RUN_ANNOTATION,
  runsToCompletion,
  wasCreatedAsHook,
} from "../../../shared/render/pipeline/mod.ts";
import { entryId, formatObjectRef, hookObject, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import { saveRemovedKeys } from "../apply/removed_keys.ts";
import type { StartProblem } from "../caches/hook_cache.ts";
import { HOOK_RENDER_ANNOTATION, type HookContext, hookKey } from "./context.ts";
import { deleteLive, isInInventory } from "./live.ts";
import { findLive, isTransient, type LiveObject } from "../../../shared/release/changes/live.ts";
import type { RenderHook } from "../../../shared/release/diff/mod.ts";
import { finishTime } from "./state.ts";
import { unconfined } from "../../../shared/cluster/target/mod.ts";
import type { Uses } from "../context.ts";
import { getField, getItems } from "../../../shared/base/json_fields/mod.ts";

/**
 * Deletes the existing object if the hook has to replace it. Returns undefined once the hook can be applied.
 *
 * @throws StatusError if the target rejects a request
 */
export async function removePredecessor(ctx: HookContext, hook: RenderHook): Promise<StartProblem | undefined> {
  const { release, operation } = ctx;
  const { phase, runsToCompletion, object } = hook;
  const namespace = resolveObjectNamespace(object, release, { namespaced: true });
  const found = await findLive(ctx, { ...hookKey(ctx, hook), namespace }, hook.version);
  if (!found) return undefined;
  const { live } = found;
  const name = formatObjectRef(found.key);
  const owner = checkOwnership(live, release);
  if (owner === "other") {
    return { cause: "Rejected", message: `${name} belongs to Release ${formatOwner(live)}: rename one of them` };
  }
  // An earlier process created the object for this run, but stopped before recording the start.
  const isStarted = owner === "own" && belongsToHookRun(live, { phase, run: rfc3339(operation.attemptedAt) });
  const isLost = phase === "Test" && live.kind === "Pod" && isLostPod(live as JsonObject);
  if (isStarted && !isLost) return undefined;
  if (live.metadata.deletionTimestamp) return waitForDeletion(ctx, found);
  // After a restore, this object shows that the hook already ran for this Render, after the backup was taken. Keep it:
  // the apply changes only its annotations, so its result counts for this run.
  const isSameRender = live.metadata.annotations?.[HOOK_RENDER_ANNOTATION] === operation.renderRef;
  if (getRestoreState(release) && isSameRender && wasCreatedAsHook(live, phase)) return undefined;
  if (!runsToCompletion && (isInInventory(ctx, found) || findSkipMarker(object, live))) return undefined;
  if (owner === "none" && !hasHookAnnotation(live.metadata.annotations)) {
    if (!runsToCompletion && hook.deleteAfter.length === 0) return undefined;
    const warning = dataLossWarning(live);
    const fix = `rename the hook, or delete that object${warning ? ` (${warning})` : ""}`;
    return { cause: "Rejected", message: `${name} already exists and was not created by a hook: ${fix}` };
  }
  if (runsToCompletion && !isLost && await isStillRunning(ctx, found)) {
    return { cause: "Queued", message: `waits for ${name} of an earlier run, which is still running` };
  }
  // As after a restore, the apply makes the result count for this run.
  if (runsToCompletion && hasUnrecordedSuccess(ctx, hook, found)) return undefined;
  if (!runsToCompletion && !await shouldRecreate(ctx, hook, found)) return undefined;
  await saveRemovedKeys({ ...ctx, renderRef: operation.renderRef }, live, object);
  const denial = await deleteLive(ctx, found, { manifest: object, foreground: runsToCompletion }).catch((error) => {
    if (!hasReason(error, "Forbidden")) throw error;
    return { reason: ctx.mask(error.message) };
  });
  if (!denial) {
    const remaining = await findLive(ctx, found.key);
    // A controller may recreate the object immediately, as for the default ServiceAccount.
    return remaining && (runsToCompletion || remaining.live.metadata.deletionTimestamp)
      ? waitForDeletion(ctx, remaining)
      : undefined;
  }
  if (runsToCompletion) {
    return { cause: "Rejected", message: `${name} of an earlier run cannot be deleted: ${denial.reason}` };
  }
  ctx.events.event(release, "Normal", "HookNotDeleted", `Updating hook ${name} in place: ${denial.reason}`);
  return undefined;
}

function waitForDeletion(
  { mask }: HookContext,
  { key, live: { metadata: { finalizers = [] } } }: LiveObject,
): StartProblem {
  const detail = finalizers.length > 0 ? ` (${mask(`finalizers: ${finalizers.join(", ")}`)})` : "";
  return { cause: "Transient", message: `waits for ${formatObjectRef(key)} of an earlier run to be deleted${detail}` };
}

/**
 * Whether an earlier run of the hook is still active and within its timeout. The caller then does not delete the hook's
 * object, because an interrupted migration may be unrecoverable.
 */
async function isStillRunning(ctx: HookContext, found: LiveObject): Promise<boolean> {
  const { live } = found;
  const { now, timeout } = ctx.operation;
  const createdAt = Date.parse(live.metadata.creationTimestamp ?? "");
  if (!(now < createdAt + (hookSettings(live).timeout ?? timeout))) return false;
  return usesGenericRules(live as JsonObject) ? isCustomRunActive(ctx, found) : await hasRunningContainer(ctx, live);
}

/**
 * Whether a hook of a custom kind is running. It counts as running once its controller has written a status. It has
 * ended when that status says so, or when its record in the inventory does.
 */
function isCustomRunActive({ inventory, operation: { now } }: HookContext, { key, live }: LiveObject): boolean {
  const hasEnded = recordedHooks(inventory()).some((record) =>
    entryId(hookObject(record)) === entryId(key) && belongsToHookRun(live, record) && finishTime(record)
  );
  if (hasEnded || isBlank((live as JsonObject).status)) return false;
  const { state, isUnverified = false } = assess(live, { now });
  return isUnverified || (state !== "Healthy" && state !== "Degraded");
}

/**
 * Whether an earlier attempt of this operation has run the hook successfully, but the health loop has yet to record that.
 * After an outage, the retry can start first, and must not repeat a migration.
 */
function hasUnrecordedSuccess(ctx: HookContext, hook: RenderHook, { live }: LiveObject): boolean {
  const { renderRef, startedAt, now } = ctx.operation;
  const { [HOOK_RENDER_ANNOTATION]: render, [RUN_ANNOTATION]: run = "" } = live.metadata.annotations ?? {};
  if (!(render === renderRef && Date.parse(run) >= startedAt && wasCreatedAsHook(live, hook.phase))) return false;
  if (live.kind === "Pod") return isObject(live.status) && live.status.phase === "Succeeded";
  const { state, isUnverified } = assess(live, { now });
  return state === "Healthy" && !isUnverified;
}

/**
 * Whether to delete and recreate a hook that does not run to completion, such as a ServiceAccount, instead of updating
 * it.
 */
async function shouldRecreate(ctx: HookContext, hook: RenderHook, { resource }: LiveObject): Promise<boolean> {
  const { release, target, signal } = ctx;
  if (!hook.deleteBefore) return false;
  // Recreating a ServiceAccount would invalidate the token of a Job that a superseded rollout started.
  for (const record of recordedHooks(ctx.inventory())) {
    if (!runsToCompletion(record) || !record.startedAt || finishTime(record)) continue;
    const job = await findLive(ctx, hookObject(record));
    if (job && await isStillRunning(ctx, job)) return false;
  }
  // Validate the new manifest with a dry run first. If it is invalid, deleting the old object would only lose its data.
  try {
    const options = { ...impersonation(release), signal, dryRun: true };
    await sendCreate({ target, resource, release }, desiredObject(hook.object, release, resource), options);
    return true;
  } catch (error) {
    if (!(error instanceof StatusError) || isTransient(error)) throw error;
    return error.reason === "AlreadyExists";
  }
}

/**
 * Whether a Job or Pod has a running container. One that cannot start or keeps crashing does not count, because it
 * would block the commit that fixes it.
 */
async function hasRunningContainer(ctx: Uses<"target" | "signal">, live: Unstructured): Promise<boolean> {
  const { kind, status } = live;
  if (kind !== "Job") return isPodRunning(live);
  const count = (field: string) => isObject(status) && typeof status[field] === "number" ? status[field] : 0;
  // A pod with a readiness probe can run without being ready.
  if (count("ready") > 0) return true;
  if (count("active") === 0) return false;
  const pods = await listPods(ctx, live);
  return pods.length === 0 || pods.some(isPodRunning);
}

/** Returns the Job's pods, or none if they cannot be listed. */
async function listPods(
  { target, signal }: Uses<"target" | "signal">,
  { metadata: { namespace, uid }, spec }: Unstructured,
): Promise<Unstructured[]> {
  const resource = await target.resourceFor({ group: "", kind: "Pod" });
  if (!resource) return [];
  const selector = getField(spec, "selector", "matchLabels");
  const labelSelector = Object.entries(isObject(selector) ? selector : {}).map(([k, v]) => `${k}=${v}`).join(",");
  try {
    const { items } = await unconfined(target).client.list<Unstructured>(resource, {
      ...(namespace ? { namespace } : {}),
      ...(labelSelector ? { labelSelector } : {}),
      signal,
    });
    return items.filter((pod) => pod.metadata.ownerReferences?.some((owner) => owner.uid === uid));
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return [];
  }
}

function isPodRunning({ status }: Unstructured): boolean {
  const containers = [...getItems(status, "initContainerStatuses"), ...getItems(status, "containerStatuses")];
  return containers.some((container) => isObject(getField(container, "state", "running")));
}

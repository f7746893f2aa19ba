/** Deletes or orphans the objects of finished hooks. @module */
import type { HookRecord } from "../../../shared/api/mod.ts";
import { APPLY_MANAGER, impersonation } from "../../../shared/cluster/apply/mod.ts";
import { type Denial, findKeepMarker } from "../../../shared/cluster/deletion/mod.ts";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import {
  getGroupVersionKind,
  hookSettings,
  isHook,
  loadRedactor,
  runsToCompletion,
  wasCreatedAsHook,
} from "../../../shared/render/pipeline/mod.ts";
import { entryId, formatObjectRef, hookId, hookObject, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import { type HookContext, type HookDeps, hookStates, isDeleteHook, refreshRecords, writeRecords } from "./context.ts";
import { deleteLive, isInInventory, orphanLive } from "./live.ts";
import { findLive, isOwned, isTransient, type LiveObject } from "../../../shared/release/changes/live.ts";
import { finishTime, type HookStatus } from "./state.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";

type Cleanup = (found: LiveObject) => Promise<Denial | void>;

/**
 * Applies the delete policies HookSucceeded and HookFailed, and sets the TTLs of Jobs. As in Helm, that happens only
 * when the whole phase has succeeded or failed, because later hooks may use the objects of earlier ones.
 *
 * @param isHealthy whether all regular objects are applied and healthy; until then they may need the Sync hooks' objects
 */
export async function applyDeletePolicies(ctx: HookContext, isHealthy = true): Promise<void> {
  for (const [phase, states] of Map.groupBy(hookStates(ctx), (s) => s.phase)) {
    const hasSucceeded = states.every((s) => s.state === "succeeded");
    if (!hasSucceeded && !states.some((s) => s.failure)) continue;
    const isInUse = states.some(mayStillRun) || (phase === "Sync" && !isHealthy);
    for (const status of states.toReversed()) {
      const id = `${hookId(status)} ${status.record?.run}`;
      const cleanup = selectCleanup(ctx, status);
      if (!cleanup || (isInUse && !status.hook.runsToCompletion) || ctx.hookCache.cleaned.has(id)) continue;
      if (await cleanUp(ctx, status.record!, cleanup)) ctx.hookCache.cleaned.add(id);
    }
  }
}

function mayStillRun({ state, failure, hook }: HookStatus): boolean {
  return state === "running" || (failure === "TimedOut" && !hook.deleteAfter.includes("Failed"));
}

function selectCleanup(ctx: HookContext, { hook, state, failure }: HookStatus): Cleanup | undefined {
  const { release, target, signal } = ctx;
  const { object, runsToCompletion, deleteAfter } = hook;
  if (state !== "succeeded" && !failure) return undefined;
  if (deleteAfter.includes(failure ? "Failed" : "Succeeded")) {
    return (found) => deleteLive(ctx, found, { manifest: object, requested: true });
  }
  const ttlSecondsAfterFinished = runsToCompletion && getField(object.spec, "ttlSecondsAfterFinished");
  if (typeof ttlSecondsAfterFinished !== "number") return undefined;
  return async ({ resource, key, live }) => {
    const body = { metadata: { uid: live.metadata.uid ?? null }, spec: { ttlSecondsAfterFinished } };
    const options = { ...impersonation(release), fieldManager: APPLY_MANAGER, signal };
    await target.client.patch(resource, key, { type: "merge", body }, options);
  };
}

/**
 * Cleans up hooks that are no longer in the Render, each when it has finished, and drops their records.
 *
 * @returns whether some of them remain
 */
export async function pruneRemovedHooks(ctx: HookContext, objects: readonly Unstructured[]): Promise<boolean> {
  // Records of delete hooks come from a canceled retirement. Dropping them lets the next one run the hooks again.
  const old = recordedHooks(ctx.inventory()).filter((r) => r.renderRef !== ctx.operation.renderRef || isDeleteHook(r));
  if (old.length === 0) return false;
  const rendered = new Set(objects.filter(isHook).map((o) => entryId({ ...getGroupVersionKind(o), ...o.metadata })));
  const removed = old.filter((record) => isDeleteHook(record) || !rendered.has(entryId(hookObject(record))));
  const done: HookRecord[] = [];
  const cleanup = deleteOrOrphan(ctx, ctx.release.spec.prune ? "prune" : undefined);
  for (const record of removed) {
    if (await hasFinishedOrTimedOut(ctx, record) && await cleanUp(ctx, record, cleanup)) done.push(record);
  }
  if (done.length > 0) await refreshRecords(ctx);
  await writeRecords(ctx, [], done);
  return done.length < removed.length;
}

/**
 * Cleans up hook objects when a Release is uninstalled. A failed PostDelete Job is kept for its logs.
 *
 * @param isHandover keeps all objects, for the Release that takes over the application
 * @returns false if it has to be retried
 */
export async function removeHookObjects(
  ctx: HookDeps,
  records: readonly HookRecord[],
  isHandover = false,
): Promise<boolean> {
  let isDone = true;
  for (const record of records) {
    const isKept = isHandover || (record.phase === "PostDelete" && record.state !== "Succeeded");
    if (!await cleanUp(ctx, record, deleteOrOrphan(ctx, isKept ? undefined : "uninstall"))) isDone = false;
  }
  return isDone;
}

/**
 * Returns a cleanup that deletes a Job or Pod if there is a `cause`. All other objects are orphaned, because they may
 * hold data such as the password of a retained volume.
 */
function deleteOrOrphan(ctx: HookDeps, cause: "prune" | "uninstall" | undefined): Cleanup {
  return async (found) => {
    if (!cause || !runsToCompletion(found.key) || findKeepMarker(found.live, cause)) {
      return await orphanLive(ctx, found);
    }
    const denial = await deleteLive(ctx, found);
    if (denial) await orphanLive(ctx, found);
    return denial;
  };
}

/**
 * Whether the hook has finished or exceeded its timeout. The timeout is read from the live object, because the hook's
 * manifest may no longer be stored.
 */
async function hasFinishedOrTimedOut(ctx: HookContext, record: HookRecord): Promise<boolean> {
  if (!runsToCompletion(record) || record.startedAt === undefined || finishTime(record)) return true;
  const { now, timeout } = ctx.operation;
  const elapsed = now - Date.parse(record.startedAt);
  if (elapsed < timeout) return false;
  try {
    const found = await findLive(ctx, hookObject(record));
    return !found || elapsed >= (hookSettings(found.live).timeout ?? timeout);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return !isTransient(error);
  }
}

/** Calls `cleanup` with the record's object. Failures are reported as events. Returns false if a retry may help. */
async function cleanUp(ctx: HookDeps, record: HookRecord, cleanup: Cleanup): Promise<boolean> {
  const key = hookObject(record);
  const warn = (reason: string) => {
    const text = `Cannot delete ${formatObjectRef(key)} of hook ${record.name} (${record.phase}): ${reason}`;
    ctx.events.event(ctx.release, "Warning", "HookNotDeleted", text);
  };
  try {
    const found = await findLive(ctx, key);
    // Skip the object if a hook of a later phase has reused its name.
    if (!found || !wasCreatedAsHook(found.live, record.phase) || !isOwned(ctx, found)) return true;
    if (!runsToCompletion(record) && record.phase !== "PostDelete" && isInInventory(ctx, found)) return true;
    const denial = await cleanup(found);
    if (denial) warn(denial.reason);
    return true;
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    const redact = await loadRedactor(ctx.client, ctx.release, record.renderRef ?? "");
    if (record.startedAt) warn(redact(error.message));
    return !isTransient(error);
  }
}

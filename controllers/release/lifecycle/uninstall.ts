/** Removes a Release's objects from its cluster, between its delete hooks. Deleting and retiring both use it. @module */
import { type HookRecord, isDeletionPostponed, isOrphaned, NAMESPACES } from "../../../shared/api/mod.ts";
import { entryId, managedEntries, type ManagedEntry, recordedHooks } from "../../../shared/status/inventory/mod.ts";
import {
  Blocked,
  catchTargetErrors,
  deletionPollDelay,
  getTarget,
  isDeletedOrRetired,
  isFrozen,
  POLL_MS,
  requeueDelay,
} from "../../../shared/release/common/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import type { ReconcileContext, Uses } from "../context.ts";
import { DELETION_GATES, findFirstHold } from "../../../shared/release/gates/gates.ts";
import { handOver } from "../prune/handover.ts";
import { findSkipReason } from "../../../shared/release/changes/delete_hooks.ts";
import { removeHookObjects } from "../hooks/cleanup.ts";
import { type HookDeps, isDeleteHook, newRecord, refreshRecords, writeRecords } from "../hooks/context.ts";
import { type DeleteHooks, hasPhaseStarted, runDeleteHooks } from "../hooks/uninstall.ts";
import { removeAll, type RemoveAllContext } from "../prune/remove_all.ts";
import { findNewOwners } from "../../../shared/release/changes/handover.ts";
import { waitForSuccessors } from "../prune/successor.ts";
import { findDeletionBlockers } from "../../../shared/cluster/apply/mod.ts";
import { DiscoveryError, StatusError } from "../../../shared/kube/client/mod.ts";
import { loadRedactor } from "../../../shared/render/pipeline/mod.ts";
import type { RemoveContext } from "../../../shared/release/changes/removal.ts";
import { checkUse, createGuard, readNamespace } from "../../../shared/release/changes/namespace.ts";

export type UninstallContext =
  & HookDeps
  & RemoveAllContext
  & Uses<"now" | "wallTime" | "peers" | "releases" | "healthOutage">;

/** Advances the uninstall, and returns undefined when it is complete. The caller clears or deletes the inventory. */
export async function uninstall(
  ctx: UninstallContext,
  entries: readonly ManagedEntry[],
  hooks: DeleteHooks | undefined,
): Promise<Blocked | undefined> {
  if (!hasPhaseStarted(ctx, "PostDelete")) {
    const kept = omitHandedOver(ctx, entries);
    const awaited = waitForSuccessors(ctx, kept, hooks !== undefined);
    if (awaited) await handOverClaimed(ctx, kept);
    const blocked = awaited ?? await runPhase(ctx, hooks, "PreDelete") ?? await removeObjects(ctx, entries);
    if (blocked) return blocked;
  }
  return await runPhase(ctx, hooks, "PostDelete") ?? await cleanUpHooks(ctx, recordedHooks(ctx.inventory()));
}

/**
 * Transfers each object that another Release now also renders to that Release. This runs while this Release's
 * ReleaseSet or parent has postponed deleting it. The objects stay in this Release's inventory, so it gets them back if
 * a user reverts the commit that removed it.
 */
export async function handOverBeforeDeletion(ctx: ReconcileContext): Promise<void> {
  const { release, pruneCache } = ctx;
  if (isDeletedOrRetired(release)) return;
  if (!isDeletionPostponed(release) || isOrphaned(release)) return pruneCache.handedOver.clear();
  const { Pause, Freeze } = DELETION_GATES;
  if (await findFirstHold(ctx, { Pause, Freeze }, release)) return;
  const kept = omitHandedOver(ctx, managedEntries(ctx.inventory()));
  await catchTargetErrors(release, async () => await handOverClaimed({ ...ctx, target: await getTarget(ctx) }, kept));
}

function omitHandedOver({ pruneCache }: Uses<"pruneCache">, entries: readonly ManagedEntry[]): ManagedEntry[] {
  return entries.filter((entry) => !pruneCache.handedOver.has(entryId(entry)));
}

/**
 * Hands objects over before the uninstall. If another Release now also renders an object, that Release becomes its
 * owner. This must happen first, because the uninstall may be waiting for the new owners.
 */
async function handOverClaimed(ctx: UninstallContext, entries: readonly ManagedEntry[]): Promise<void> {
  const records = recordedHooks(ctx.inventory());
  if (records.some(isDeleteHook) || (await findNewOwners(ctx, entries, false)).size === 0) return;
  if (await cleanUpHooks(ctx, records, true)) return;
  for (const id of (await handOver(ctx, entries)).ids) ctx.pruneCache.handedOver.add(id);
}

/** Runs the hooks unless the application outlives this Release. A phase that has started is completed in any case. */
async function runPhase(
  base: UninstallContext,
  hooks: DeleteHooks | undefined,
  phase: "PreDelete" | "PostDelete",
): Promise<Blocked | undefined> {
  if (!hooks) return undefined;
  const ctx = { ...base, ...hooks };
  await refreshRecords(ctx);
  const isUninstalling = recordedHooks(ctx.inventory()).some(isDeleteHook);
  if (isUninstalling ? !hooks.hooks.some((hook) => hook.phase === phase) : phase === "PostDelete") return undefined;
  const reason = hasPhaseStarted(ctx, phase) ? undefined : await findSkipReason(ctx, isUninstalling);
  if (reason) {
    const text = `Delete hooks do not run: ${reason}`;
    if (ctx.hookCache.isFirstReport(text)) ctx.events.event(ctx.release, "Normal", "HooksSkipped", text);
    return undefined;
  }
  // Record all delete hooks now, which stores the decision to run them. After the objects are deleted, nothing else
  // would show that this Release owned the application and must run its PostDelete hooks.
  if (!isUninstalling) await writeRecords(ctx, hooks.hooks.map((hook) => newRecord(ctx, hook)));
  return await runDeleteHooks(ctx, phase);
}

async function removeObjects(ctx: UninstallContext, entries: readonly ManagedEntry[]): Promise<Blocked | undefined> {
  if (entries.length === 0) return undefined;
  const records = recordedHooks(ctx.inventory());
  // Orphan the hook objects before the handover. The Release that takes over runs its own hooks as soon as it owns the
  // application, and would fail if objects with the same names still belonged to this one.
  if (records.length > 0 && !records.some(isDeleteHook) && (await findNewOwners(ctx, entries)).size > 0) {
    const blocked = await cleanUpHooks(ctx, records, true);
    if (blocked) return blocked;
  }
  const remaining = await removeAll(entries, ctx);
  // Drop the records of the rollout's hooks. If the retirement is canceled after objects were deleted, the application
  // is installed again, and those hooks have to run again.
  if (!ctx.release.metadata.deletionTimestamp) {
    const rolloutRecords = records.filter((record) => !isDeleteHook(record));
    if (await removeHookObjects(ctx, rolloutRecords)) await writeRecords(ctx, [], rolloutRecords);
  }
  return remaining &&
    new Blocked("Deleting", `Deleting objects: ${formatList(remaining.pending)}`, remaining.requeueAfter);
}

async function cleanUpHooks(
  ctx: HookDeps,
  records: readonly HookRecord[],
  isHandover = false,
): Promise<Blocked | undefined> {
  if (await removeHookObjects(ctx, records, isHandover)) return undefined;
  return new Blocked("Deleting", "Retrying the cleanup of hook objects after a server error", POLL_MS);
}

const MAX_RETRY_MS = 60_000;

/**
 * Deletes the namespace or reports why it stays. Returns undefined when that is done. Call it after deleting the inventory.
 * @throws TargetError, TransportError if the target cannot be reached
 */
export async function removeNamespace(
  ctx: RemoveContext & Uses<"events" | "pruneCache" | "status">,
  name: string,
): Promise<Blocked | undefined> {
  const { release, status, client, events, pruneCache } = ctx;
  const redact = async (text: string): Promise<string> =>
    (await loadRedactor(client, release, status.renderRef ?? ""))(text);
  const wait = (cause: string, isFailure: boolean): Blocked => {
    const polls = pruneCache.deletionPolls++;
    const delay = isFailure ? requeueDelay(polls, MAX_RETRY_MS) : deletionPollDelay(polls);
    return new Blocked("Deleting", `Namespace ${name} ${cause}`, delay);
  };
  try {
    const live = await readNamespace(ctx, name);
    if (!live) return undefined;
    const denial = await checkUse(ctx, live);
    if (!denial && live.metadata.deletionTimestamp) {
      return wait(await redact(["is terminating", ...findDeletionBlockers(live)].join("; ")), false);
    }
    if (!denial && isFrozen(status)) {
      return new Blocked("Frozen", `The deletion of Namespace ${name} waits for the end of the Cluster's freeze`);
    }
    const result = denial ?? await createGuard(ctx, name).delete(NAMESPACES, live);
    if (result.kind === "keep") {
      events.event(release, "Normal", "KeptOnDeletion", `Did not delete Namespace ${name}: ${result.reason}`);
      return undefined;
    }
    if ("reason" in result) return wait(`cannot be deleted yet: ${result.reason}`, true);
    events.event(release, "Normal", "Deleted", `Deleted Namespace ${name} with its remaining contents`);
    pruneCache.deletionPolls = 0;
    return result.kind === "deleted" ? undefined : wait("is terminating", false);
  } catch (error) {
    if (!(error instanceof StatusError || error instanceof DiscoveryError)) throw error;
    return wait(`cannot be deleted: ${await redact(error.message)}`, true);
  }
}

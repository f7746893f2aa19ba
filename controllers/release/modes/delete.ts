/** Mode Delete: removes the objects, the inventory, a disposable namespace and the finalizer. Each step is idempotent. @module */
import {
  clusterKey,
  DELETION_POLICY_ANNOTATION,
  durationMs,
  FINALIZER,
  isHubOnly,
  isOrphaned,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
} from "../../../shared/api/mod.ts";
import { awaitReadersOfRemoval, type ReaderContext } from "../status/value_readers.ts";
import { getDisposableNamespace } from "../../../shared/cluster/apply/mod.ts";
import type { Target } from "../../../shared/cluster/target/mod.ts";
import { hasReason, ignoreNotFound, keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";
import {
  hookObject,
  managedEntries,
  type ManagedEntry,
  membershipWriter,
  recordedHooks,
  toMembershipEntry,
} from "../../../shared/status/inventory/mod.ts";
import {
  Blocked,
  catchTargetErrors,
  checkGrants,
  earliestRequeue,
  findOutage,
  getTarget,
  POLL_MS,
  type TargetDeps,
  toObjectKey,
} from "../../../shared/release/common/mod.ts";
import type { Uses } from "../context.ts";
import type { Mode } from "./mode.ts";
import { checkDeletion } from "../restore/restore.ts";
import { loadDeleteHooks } from "../hooks/uninstall.ts";
import { omitTerminatingNamespace } from "../lifecycle/host_namespace.ts";
import { removeNamespace, uninstall, type UninstallContext } from "../lifecycle/uninstall.ts";
import { describeRecovery } from "../prune/remove_all.ts";
import { findRestoringParent } from "../../../shared/release/changes/restored_objects.ts";
import { findByOwnerLabel } from "../../../shared/release/changes/untracked.ts";
import { orphanEntries } from "../prune/remove.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { DELETION_GATES, findFirstHold } from "../../../shared/release/gates/gates.ts";
import { isRetired } from "../../../shared/release/changes/delete_hooks.ts";

type FinalizeContext =
  & Omit<UninstallContext, "target">
  & TargetDeps
  & ReaderContext
  & Uses<"repositories" | "registries">;

export const deleteMode: Mode<Release> = {
  select(ctx) {
    ctx.peers.forget(keyOf(ctx.release));
    return Promise.resolve({ subject: ctx.release });
  },

  findHold(ctx, release) {
    const deletesObjects = !isOrphaned(release) && !ctx.pruneCache.isUninstalled;
    return findFirstHold(ctx, { Restore: checkDeletion, ...deletesObjects && DELETION_GATES }, release);
  },

  async act(ctx, decision) {
    if (decision.blocked?.reason === "RestoreBlocked") return { blocked: decision.blocked };
    if (!ctx.release.metadata.finalizers?.includes(FINALIZER)) return undefined;
    const blocked = decision.blocked ?? await deleteRelease(ctx);
    return blocked && { blocked: describeDelay(ctx, blocked) };
  },
};

/**
 * Returns what to report for an unfinished deletion, with a hint on how to orphan the objects if it seems stuck. After
 * `spec.deletionTimeout` the deletion is reported as failed, but it is still retried.
 */
function describeDelay({ release, now, pruneCache }: FinalizeContext, blocked: Blocked): Blocked {
  const { reason, message, requeueAfter = POLL_MS } = blocked;
  const { deletionTimeout } = release.spec;
  const startedAt = Date.parse(release.metadata.deletionTimestamp ?? "");
  const remaining = deletionTimeout ? startedAt + durationMs(deletionTimeout) - now : Infinity;
  const withHint =
    `${message}. To keep the remaining objects, annotate the Release ${DELETION_POLICY_ANNOTATION}=Orphan`;
  if (reason === "Frozen") return new Blocked(reason, withHint);
  if (reason === "Suspended" && release.spec.suspend) return blocked;
  if (remaining <= 0) {
    return new Blocked(
      "DeletionFailed",
      `Not deleted within ${deletionTimeout}, still retrying: ${withHint}`,
      requeueAfter,
    );
  }
  const isProgressing = reason === "Deleting" && pruneCache.deletionPolls < 5;
  return new Blocked(reason, isProgressing ? message : withHint, earliestRequeue(remaining, requeueAfter));
}

async function deleteRelease(ctx: FinalizeContext): Promise<Blocked | undefined> {
  const { release, pruneCache, client, signal } = ctx;
  const inventory = await readInventory(ctx);
  if (isOrphaned(release)) {
    const entries = release.spec.observeOnly ? [] : [...managedEntries(inventory), ...hookEntries(inventory)];
    await orphanObjects(entries, ctx);
  } else if (!pruneCache.isUninstalled) {
    const blocked = await removeObjects(inventory, ctx);
    if (blocked) return blocked;
  }
  if (inventory) await deleteInventory(inventory, client, signal);
  pruneCache.isUninstalled = true;
  const blocked = await deleteNamespace(ctx);
  if (!blocked) await removeFinalizer(release, client, signal);
  return blocked;
}

async function deleteNamespace(ctx: FinalizeContext): Promise<Blocked | undefined> {
  const { release } = ctx;
  const name = getDisposableNamespace(release);
  if (!name || isOrphaned(release)) return undefined;
  const blocked = await useTarget(`Namespace ${name}`, ctx, (target) => removeNamespace({ ...ctx, target }, name));
  // A Release that has never rendered has created nothing, so it does not wait for a Cluster that it cannot use.
  const isUnusable = blocked && blocked.reason !== "Deleting" && blocked.reason !== "Frozen";
  return isUnusable && !release.status?.renders?.length ? undefined : blocked;
}

/** Reads the inventory from the API server, because a stale cache would leave objects behind permanently. */
async function readInventory(ctx: FinalizeContext): Promise<ReleaseInventory | undefined> {
  const { release: { metadata }, client, signal } = ctx;
  const key = toObjectKey(metadata);
  const found = await ignoreNotFound(client.get<ReleaseInventory>(RELEASE_INVENTORIES, key, { signal }));
  const owners = found?.metadata.ownerReferences;
  return !owners?.length || owners.some((owner) => owner.uid === metadata.uid) ? found : undefined;
}

/** Finds the objects by their owner label if the inventory has been deleted. */
async function recoverEntries(ctx: FinalizeContext): Promise<ManagedEntry[] | Blocked> {
  const { release, pruneCache, events, signal } = ctx;
  if (!release.status?.renders?.length) return [];
  if (pruneCache.recovered) return pruneCache.recovered;
  const found = await useTarget("objects", ctx, (target) => findByOwnerLabel(release, target, signal));
  if (found instanceof Blocked) return found;
  if (found.entries.length + found.listErrors.length > 0) {
    events.event(release, "Warning", "InventoryLost", describeRecovery(found));
  }
  return pruneCache.recovered = found.entries;
}

async function removeObjects(
  inventory: ReleaseInventory | undefined,
  ctx: FinalizeContext,
): Promise<Blocked | undefined> {
  const { release, writer, events } = ctx;
  const parent = await findRestoringParent(ctx);
  if (parent instanceof Blocked) return parent;
  if (parent) {
    const message = `Did not delete the remaining objects, because Release ${keyOf(parent)} creates this Release again`;
    events.event(release, "Normal", "KeptOnDeletion", message);
    return undefined;
  }
  const entries = inventory ? managedEntries(inventory) : await recoverEntries(ctx);
  if (entries instanceof Blocked) return entries;
  // An earlier process finished everything except removing the finalizer.
  if (!inventory && entries.length === 0) return undefined;
  let hooks = isRetired(release, entries.length) ? undefined : await loadDeleteHooks(ctx);
  if (hooks instanceof Blocked) return hooks;
  const work = await omitTerminatingNamespace(ctx, { entries, hooks });
  hooks = work.hooks;
  if (!hooks && work.entries.length + recordedHooks(inventory).length === 0) return undefined;
  if (inventory) writer.writeCache.record(inventory);
  else if (hooks && !await restoreInventory(entries, ctx)) hooks = undefined;
  return await useTarget(
    formatCount(work.entries.length, "object"),
    ctx,
    async (target) =>
      await uninstall({ ...ctx, target }, work.entries, hooks) ?? await awaitReadersOfRemoval({ ...ctx, target }),
  );
}

/** Recreates the inventory, which stores the hook records. Returns false if its namespace is being deleted. */
async function restoreInventory(
  entries: readonly ManagedEntry[],
  { release, writer, events }: FinalizeContext,
): Promise<boolean> {
  try {
    await membershipWriter.run({ writer, release, entries: entries.map(toMembershipEntry) });
    return true;
  } catch (error) {
    if (!hasReason(error, "Forbidden")) throw error;
    events.event(
      release,
      "Warning",
      "HookFailed",
      "Cannot run delete hooks: the ReleaseInventory cannot be recreated, because the hub forbids it",
    );
    return false;
  }
}

function hookEntries(inventory: ReleaseInventory | undefined): ManagedEntry[] {
  return recordedHooks(inventory).filter((record) => record.kind !== undefined)
    .map((record) => ({ ...hookObject(record), renderRef: record.renderRef }));
}

/** Calls `use` with the target cluster. If the cluster is unavailable, reports that `subject` cannot be deleted. */
async function useTarget<T>(
  subject: string,
  ctx: FinalizeContext,
  use: (target: Target) => Promise<T>,
): Promise<T | Blocked> {
  const { release, clusters } = ctx;
  const key = clusterKey(release);
  const result = await catchTargetErrors(release, async () => {
    const denied = checkGrants(ctx, release);
    if (denied) return denied;
    if (!clusters.get(key) && !isHubOnly(release)) {
      return new Blocked("ClusterNotFound", `Cluster ${key} does not exist; create it again`);
    }
    // A request to a cluster that drops packets would report the outage only after its timeout.
    const outage = isHubOnly(release) ? undefined : findOutage(clusters.get(key));
    if (outage?.reason === "Unreachable") return new Blocked("ClusterUnreachable", outage.message);
    return { value: await use(await getTarget(ctx)) };
  });
  return result instanceof Blocked
    ? new Blocked(result.reason, `Cannot delete ${subject}: ${result.message}`)
    : result.value;
}

/**
 * Removes the owner labels on a best-effort basis. Objects on an unreachable cluster keep their labels, which another
 * Release reports as a conflict.
 */
async function orphanObjects(entries: readonly ManagedEntry[], ctx: FinalizeContext): Promise<void> {
  if (entries.length === 0) return;
  const { release, events, signal } = ctx;
  const { name } = release.spec.cluster;
  let remaining = entries.length;
  try {
    const target = await getTarget(ctx);
    remaining = await orphanEntries(entries, { release, target, signal }, true);
  } catch (error) {
    if (signal.aborted) throw error;
  }
  const labels = remaining > 0 ? `; the owner labels of ${formatCount(remaining, "object")} could not be removed` : "";
  const text = `${formatCount(entries.length, "object")} left on Cluster ${name}${labels}`;
  events.event(release, remaining > 0 ? "Warning" : "Normal", "Deleted", text);
}

async function deleteInventory(inventory: ReleaseInventory, client: KubeClient, signal: AbortSignal): Promise<void> {
  const { uid } = inventory.metadata;
  const options = { signal, ...(uid ? { preconditions: { uid } } : {}) };
  await ignoreNotFound(client.delete(RELEASE_INVENTORIES, toObjectKey(inventory.metadata), options));
}

async function removeFinalizer(release: Release, client: KubeClient, signal: AbortSignal): Promise<void> {
  const finalizers = release.metadata.finalizers?.filter((f) => f !== FINALIZER) ?? [];
  const metadata = { ...release.metadata, finalizers };
  await ignoreNotFound(client.update<Release>(RELEASES, { ...release, metadata }, { signal }));
}

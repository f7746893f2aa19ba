/** Deletes or orphans the objects of inventory entries. @module */
import {
  DELETE_WITH_NAMESPACE,
  getDisposableNamespace,
  impersonation,
  releaseObject,
} from "../../../shared/cluster/apply/mod.ts";
import { DeletionGuard, type Denial } from "../../../shared/cluster/deletion/mod.ts";
import { DiscoveryError, StatusError } from "../../../shared/kube/client/mod.ts";
import { applyRank } from "../../../shared/render/pipeline/mod.ts";
import { entryId, formatObjectRef, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { groupByRank } from "../common/group_by_rank.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import type { Uses } from "../context.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { deletionScope } from "../../../shared/release/changes/scope.ts";
import { locateEntry } from "../../../shared/release/changes/live.ts";
import {
  findContent,
  type Outcome,
  type RemoveContext,
  removeEntry,
  type RemoveOptions,
} from "../../../shared/release/changes/removal.ts";

/** A reconcile deletes at most this many objects, so that it can report progress and yield to a newer commit. */
export const MAX_DELETIONS = 250;

interface Removal {
  /** Entries that can leave the inventory. */
  done: ManagedEntry[];
  /** The subset of `done` that was not deleted, with the reason. */
  orphaned: Map<ManagedEntry, string>;
  /** Messages about objects that are still to be deleted. */
  pending: string[];
  /** Messages about objects that the guard holds. An uninstall orphans them instead. */
  held: string[];
  /** Whether the target rejected a request. */
  failed: boolean;
}

/**
 * Deletes up to {@link MAX_DELETIONS} objects in reverse apply order. Call again while some are pending. Each group waits
 * until the previous one has terminated, because a custom resource needs its controller, CRD and namespace until then.
 *
 * @throws TargetError, TransportError if the target cannot be reached
 */
export async function removeEntries(
  ctx: RemoveContext,
  entries: readonly ManagedEntry[],
  options: RemoveOptions,
): Promise<Removal> {
  const removal: Removal = { done: [], orphaned: new Map(), pending: [], held: [], failed: false };
  const deleting = new Set(entries.map(entryId));
  const deferred = new Map<ManagedEntry, Denial>();
  const scope = deletionScope(ctx, options.cause, deleting, options.desired ?? []);
  let started = 0;
  let mustWait = false;
  for (const group of groupForDeletion(entries)) {
    const guard = new DeletionGuard(scope);
    await forEachLimit(group, async (entry) => {
      if (started - deferred.size >= MAX_DELETIONS) return;
      started++;
      const name = formatObjectRef(entry);
      const content = findContent(entry, deferred.keys());
      const outcome: Outcome = content
        ? { kind: deferred.get(content)!.kind, reason: `${formatObjectRef(content)} would be deleted with it` }
        : await removeEntry(ctx, entry, guard, options);
      if (outcome.kind === "keep" || outcome.kind === "hold") deleting.delete(entryId(entry));
      if (outcome.kind === "keep" || (outcome.kind === "hold" && options.cause === "uninstall")) {
        const isLeft = outcome.kind === "hold" && entry.namespace !== undefined &&
          entry.namespace === getDisposableNamespace(ctx.release);
        await orphanEntries([entry], ctx, false, isLeft ? { [DELETE_WITH_NAMESPACE]: "true" } : {});
        removal.orphaned.set(entry, outcome.reason + (isLeft ? "; it stays only as long as its namespace" : ""));
        removal.done.push(entry);
      } else if (outcome.kind === "hold" || outcome.kind === "wait") {
        // Later groups proceed: they may contain the workload whose pods this object waits for.
        deferred.set(entry, outcome);
      } else if (outcome.kind === "deleting" || outcome.kind === "failed") {
        mustWait = true;
        removal.failed ||= outcome.kind === "failed";
        removal.pending.push(`${name} ${outcome.kind === "failed" ? outcome.reason : describeTerminating(outcome)}`);
      } else removal.done.push(entry);
    });
    if (mustWait) break;
  }
  const guard = new DeletionGuard(scope);
  const hasHeld = deferred.values().some(({ kind }) => kind === "hold");
  for (const [entry, first] of deferred) {
    // Check a waiting object again. If the guard holds the workload that it waits for, those pods will never terminate.
    const rechecked = hasHeld && first.kind === "wait" ? await removeEntry(ctx, entry, guard, options, true) : first;
    const { kind, reason } = rechecked.kind === "hold" || rechecked.kind === "keep" ? rechecked : first;
    (kind === "wait" ? removal.pending : removal.held).push(`${formatObjectRef(entry)}: ${reason}`);
  }
  // Responses arrive in any order, and a reordered message would cause a status write.
  removal.held.sort();
  removal.pending.sort();
  const remaining = entries.length - started;
  if (remaining > 0) {
    removal.pending.push(
      removal.pending.length > 0 ? `${remaining} more after that` : formatCount(remaining, "object"),
    );
  }
  return removal;
}

function groupForDeletion(entries: readonly ManagedEntry[]): ManagedEntry[][] {
  const firstWave = new Map<string, number>();
  for (const { namespace = "", wave = 0 } of entries) {
    firstWave.set(namespace, Math.min(wave, firstWave.get(namespace) ?? Infinity));
  }
  // A Namespace is applied with the first object in it, even if its own wave is later. It is therefore deleted with
  // that earlier wave, after its contents.
  const getWave = ({ group, kind, name, wave = 0 }: ManagedEntry) =>
    group === "" && kind === "Namespace" ? Math.min(wave, firstWave.get(name) ?? Infinity) : wave;
  const rank = (entry: ManagedEntry) => getWave(entry) * 1000 + applyRank(entry.group, entry.kind);
  return groupByRank(entries.toSorted((a, b) => rank(a) - rank(b)).reverse(), rank);
}

function describeTerminating({ since, holders }: { since: string; holders: string[] }): string {
  return `is terminating${since && ` since ${since}`}${holders.length > 0 ? `, held by ${holders.join(", ")}` : ""}`;
}

/**
 * Removes the owner label from objects that stay on the cluster.
 *
 * @param bestEffort also tolerates an unreachable target
 * @returns the number of objects whose label could not be removed
 */
export async function orphanEntries(
  entries: readonly ManagedEntry[],
  { target, release, signal }: Uses<"target" | "release" | "signal">,
  bestEffort = false,
  annotations: Record<string, string> = {},
): Promise<number> {
  const options = { ...impersonation(release), signal, annotations };
  let failures = 0;
  await forEachLimit(entries, async (entry) => {
    try {
      const location = await locateEntry(entry, target);
      if (location) await releaseObject(target, location.resource, location.key, release, options);
    } catch (error) {
      const isRejected = error instanceof StatusError || error instanceof DiscoveryError;
      if (signal.aborted || (!bestEffort && !isRejected)) throw error;
      failures++;
    }
  });
  return failures;
}

/** Deletes or orphans the objects of inventory entries. @module */
import {
  DELETE_WITH_NAMESPACE,
  getDisposableNamespace,
  impersonation,
  releaseObject,
} from "../../../shared/cluster/apply/mod.ts";
import { DiscoveryError, ignoreNotFound, StatusError } from "../../../shared/kube/client/mod.ts";
import { formatObjectRef, type ManagedEntry } from "../../../shared/status/inventory/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import type { Uses } from "../context.ts";
import { formatCount } from "../../../shared/base/format/mod.ts";
import { locateEntry } from "../../../shared/release/changes/live.ts";
import {
  type Outcome,
  type RemoveContext,
  type RemoveOptions,
  walkRemovals,
} from "../../../shared/release/changes/removal.ts";
import { DELETION_POLICY_ANNOTATION, RELEASES } from "../../../shared/api/mod.ts";
import { removeOrPostpone } from "./postponed_deletion.ts";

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
  const outcomes = new Map<ManagedEntry, Outcome>();
  for await (
    const group of walkRemovals(ctx, entries, { ...options, remove: removeOrPostpone, limit: MAX_DELETIONS })
  ) {
    await forEachLimit([...group], async ([entry, outcome]) => {
      outcomes.set(entry, outcome);
      if (outcome.kind !== "keep" && (outcome.kind !== "hold" || options.cause === "prune")) return;
      const isLeft = outcome.kind === "hold" && entry.namespace !== undefined &&
        entry.namespace === getDisposableNamespace(ctx.release);
      await orphanEntries([entry], ctx, false, isLeft ? { [DELETE_WITH_NAMESPACE]: "true" } : {});
      removal.orphaned.set(entry, outcome.reason + (isLeft ? "; it will be deleted with its namespace" : ""));
    });
  }
  for (const [entry, outcome] of outcomes) {
    const name = formatObjectRef(entry);
    if (outcome.kind === "deleting") removal.pending.push(`${name} ${describeTerminating(outcome)}`);
    else if (outcome.kind === "failed") removal.pending.push(`${name} ${outcome.reason}`);
    else if (outcome.kind === "wait") removal.pending.push(`${name}: ${outcome.reason}`);
    else if (outcome.kind === "hold" && !removal.orphaned.has(entry)) removal.held.push(`${name}: ${outcome.reason}`);
    else removal.done.push(entry);
    removal.failed ||= outcome.kind === "failed";
  }
  // Responses arrive in any order, and a reordered message would cause a status write.
  removal.held.sort();
  removal.pending.sort();
  const remaining = entries.length - outcomes.size;
  if (remaining > 0) {
    removal.pending.push(
      removal.pending.length > 0 ? `${remaining} more after that` : formatCount(remaining, "object"),
    );
  }
  return removal;
}

/** Makes the deletion of these Releases leave their objects on the cluster. */
export async function orphanChildren(
  { target, signal }: Uses<"target" | "signal">,
  children: readonly ManagedEntry[],
): Promise<void> {
  const body = { metadata: { annotations: { [DELETION_POLICY_ANNOTATION]: "Orphan" } } };
  await forEachLimit(children, async (child) => {
    await ignoreNotFound(target.client.patch(RELEASES, child, { type: "merge", body }, { signal }));
  });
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

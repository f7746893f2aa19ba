/** A step passes although a doubt holds one of its deletions. The later steps keep that object until it has deleted it. @module */
import type { Release, ReleaseSet } from "../../api/mod.ts";
import { describeStep, findReleaseStep, formatNamespaceFlag, listSteps } from "../../api/state/mod.ts";
import { keyOf } from "../../kube/client/mod.ts";
import { formatApplication } from "../../relations/mod.ts";
import type { ManagedEntry } from "../../status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { type ChangeSet, toDoubt } from "./change_set.ts";

export async function waitForEarlierSteps(
  ctx: Uses<"release" | "peers">,
  stale: readonly ManagedEntry[],
): Promise<ChangeSet> {
  const { release, peers: { sets } } = ctx;
  const changes: ChangeSet = new Map();
  const set = sets?.findSet(release);
  if (!set || set.spec.strategy.commits === "Follow" || sets!.isForced(release)) return changes;
  for (const { step } of listSteps(set).slice(0, (findReleaseStep(set, release) ?? 1) - 1)) {
    for (const [entry, holder] of await findUntested(ctx, set, step, stale)) {
      const cause = `waits until ${describeStep(set, step)} has deleted it: see "convoy status ${holder.metadata.name}${
        formatNamespaceFlag(holder)
      }"`;
      changes.getOrInsert(entry, toDoubt(release, holder.status!.heldBy?.[0] ?? formatApplication(set), cause));
    }
  }
  return changes;
}

/** Returns the objects that no Release of the step has deleted, each with one that holds it. */
async function findUntested(
  { release, peers }: Uses<"release" | "peers">,
  set: ReleaseSet,
  step: number,
  stale: readonly ManagedEntry[],
): Promise<Map<ManagedEntry, Release>> {
  const held = new Map<ManagedEntry, Release>();
  const untested = new Set(stale);
  const clusters =
    set.status!.records?.filter((one) => one.step === step).flatMap((one) => Object.keys(one.clusters)) ?? [];
  for (const cluster of clusters.values().filter(() => untested.size > 0)) {
    const other = await peers.readCounterpart(release, cluster);
    if (!other?.status?.renderRef) continue;
    const entries = await peers.readEntries(keyOf(other));
    for (const entry of untested) {
      // Overrides can give the object another name on each cluster.
      const same = entries.find((one) => isSameObject(one, entry)) ??
        entries.find((one) => one.stale && one.kind === entry.kind && !stale.some((own) => isSameObject(own, one)));
      if (!same) untested.delete(entry);
      else if (same.stale && other.status.heldBy && other.status.deferredPrune) held.getOrInsert(entry, other);
    }
  }
  return new Map(held.entries().filter(([entry]) => untested.has(entry)));
}

function isSameObject(a: ManagedEntry, b: ManagedEntry): boolean {
  return a.kind === b.kind && a.name === b.name;
}

/** Delays the deletions that would wait at their gate, because a revert cannot bring a terminating Release back. @module */
import { isDeletionPostponed, isOrphaned, type Release, type ReleaseSet } from "../../../shared/api/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { describeSuccessorWait, findSuccessorWait } from "../../../shared/release/changes/successors.ts";
import { addIndexes } from "../../../shared/release/common/mod.ts";
import { RecordedPeers } from "../../../shared/release/peers/stored_peers.ts";
import type { SetOrder } from "../../../shared/releaseset/order/mod.ts";
import type { SetDeps } from "../deps.ts";
import { type ItemRemovalPlan, summarizeWaits, type Wait } from "./removed_items.ts";

export async function waitForForeignSuccessors(
  deps: SetDeps,
  sets: SetOrder,
  plan: ItemRemovalPlan,
): Promise<ItemRemovalPlan> {
  const candidates = plan.delete.flatMap(({ releases, claimants }) => claimants ? [] : releases)
    .filter((release) => !isOrphaned(release) && !release.metadata.deletionTimestamp);
  if (candidates.length === 0) return plan;
  addIndexes(deps.releases);
  const peers = new RecordedPeers({ ...deps, sources: deps, sets });
  const waits = new Map<Release, Wait>();
  const postpone = [...plan.postpone];
  for (const release of candidates) {
    const wait = await findSuccessorWait({ ...deps, peers, release }, await peers.readEntries(keyOf(release)));
    if (!wait) continue;
    const mayHoldSuccessor = wait.holdsHandover ||
      (!wait.isBrief && await hasWaitingWave(peers, sets.findSet(release)));
    if (mayHoldSuccessor && !isDeletionPostponed(release)) postpone.push(release);
    const message = `The deletion of ${release.metadata.name} waits because ${describeSuccessorWait(wait, release)}`;
    waits.set(release, { reason: "WaitingForSuccessor", message });
  }
  if (waits.size === 0) return plan;
  const groups = plan.delete.map((group) => ({ ...group, releases: group.releases.filter((one) => !waits.has(one)) }));
  return {
    ...plan,
    postpone,
    delete: groups.filter(({ releases }) => releases.length > 0),
    pending: summarizeWaits([...waits.values()]),
  };
}

/**
 * Whether the ReleaseSet's parent Release, or one of that Release's ancestors, has a wave that has not started.
 *
 * That wave may create a Release that takes over the objects of one that the set removes. The wave starts only after
 * the set has finished its rollout step. The step must therefore not wait for the deletion, or the two would deadlock.
 */
async function hasWaitingWave(peers: RecordedPeers, set: ReleaseSet | undefined): Promise<boolean> {
  const ancestors = new Set([set && getOwner(set)?.release]);
  for (const key of ancestors) {
    const parent = await peers.readRelease(key);
    if (!parent) break;
    if (parent.status?.waves?.some(({ startedAt }) => !startedAt)) return true;
    ancestors.add(getOwner(parent)?.release);
  }
  return false;
}

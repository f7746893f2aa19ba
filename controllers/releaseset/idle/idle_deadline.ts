/**
 * Decides how long a ReleaseSet can go without a reconcile. `IdleSets` notices changes in the informer caches. This
 * module covers the other inputs of a reconcile:
 * - the current time
 * - whether the source artifacts can be read
 * - the controller's in-memory state for the set
 * @module
 */
import { clusterKey, durationMs, pendingSetFetch } from "../../../shared/api/mod.ts";
import { nextWindowChange } from "../../../shared/api/releaseset/mod.ts";
import { readReachability } from "../../../shared/releaseset/members/member_state.ts";
import type { Decision } from "../decide.ts";
import type { SetDeps } from "../deps.ts";
import { listMembers } from "../indexes.ts";
import type { Pass } from "../load.ts";
import type { CurrentInputs } from "../revisions/current_inputs.ts";

/**
 * Returns the deadline for the next reconcile of a ReleaseSet with no work in progress, in ms since the epoch. At that
 * time, the set needs a reconcile even if no object has changed. An example is the `expiresAt` of a Cluster's freeze.
 * Returns undefined if the set must keep polling.
 *
 * Any rollout decision that depends on the current time must either set `requeueAt` or add its deadline here.
 */
export function findIdleDeadline(
  deps: SetDeps,
  pass: Pass,
  inputs: CurrentInputs | undefined,
  decision: Decision,
): number | undefined {
  if (!inputs || needsPolling(pass, inputs, decision)) return undefined;
  const { set, set: { spec: { pins = [], strategy } }, selected, now } = pass;
  const releases = listMembers(deps.releases, set);
  const clusters = [...selected, ...releases.flatMap((release) => deps.clusters.get(clusterKey(release)) ?? [])];
  const expiring = [...pins, ...releases.map(({ spec }) => spec.pin), ...clusters.map(({ spec }) => spec.freeze)];
  const windows = [strategy, ...strategy.steps ?? []].flatMap(({ windows = [] }) => windows);
  const times = [
    ...expiring.map((request) => Date.parse(request?.expiresAt ?? "")),
    ...clusters.map((one) => (readReachability(one).unreachableSince ?? NaN) + durationMs(strategy.unreachableTimeout)),
    nextWindowChange(windows, now),
    deps.clock.now() + pass.cache.inputs.sourceCache.references.getRelistDelay(deps.clock),
  ];
  const requested = Math.min(decision.plan.requeueAt ?? Infinity, decision.fleet.removal.requeueAt ?? Infinity);
  return times.reduce((first, time) => time > now && time < first ? time : first, requested);
}

function needsPolling({ set, cache }: Pass, { sources }: CurrentInputs, { addedSince }: Decision): boolean {
  const { writer, soakTimer, differences, inputs: { sourceCache } } = cache;
  // Poll while a timer is running, because only reconciles advance it. One timer measures how long a step has stayed
  // healthy. The other measures `spec.deletionDelay`, the wait before the set deletes a Release.
  return soakTimer.isRunning || addedSince !== undefined ||
    // Poll while the writer remembers recent or rejected writes of Releases, because those records expire with time.
    writer.written.size > 0 || writer.rejected.size > 0 ||
    // Poll until the sources have handled the set's sync request. An idle set would miss that, because a change of a
    // source's `status.handledSyncRequests` does not trigger its reconcile.
    pendingSetFetch(set) !== undefined ||
    // Poll while the set waits briefly for a source. The status does not report such a wait, and the set keeps using
    // its previous inputs meanwhile.
    sources.isBrief === true ||
    // Poll while the set is pinning its existing Releases to the source revisions that they run. That can take several
    // reconciles.
    sourceCache.inPlace !== undefined ||
    // Poll if a comparison of revisions or the resolution of a source has failed. The cause may be an unreadable
    // artifact, which can become readable without any change of the source object.
    differences.hasUnknown || sources.pins.values().some((pin) => "message" in pin);
}

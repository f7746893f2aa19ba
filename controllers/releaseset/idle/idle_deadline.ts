/**
 * Decides how long a ReleaseSet can go without a reconcile. `IdleSets` notices changes in the informer caches. This
 * module checks what else can change a reconcile's result: the current time, the readability of source artifacts, and
 * the state that the controller keeps in memory for the set.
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
 * Returns when a ReleaseSet with no work in progress needs its next reconcile even if no object changes, in ms since
 * the epoch. An example is the `expiresAt` of a Cluster's freeze. Returns undefined if the set must keep polling.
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
  // Poll while a step's soak period or the `deletionDelay` is running, because only reconciles advance those timers.
  return soakTimer.isRunning || addedSince !== undefined ||
    // Poll while the writer remembers recent or rejected writes of Releases, because those records expire with time.
    writer.written.size > 0 || writer.rejected.size > 0 ||
    // Poll until the sources have handled the set's sync request, because the check for changes of idle sets ignores
    // their `status.handledSyncRequests`.
    pendingSetFetch(set) !== undefined ||
    // Poll during a wait for a source that is too short to be reported, because the set is still using its previous
    // inputs.
    sources.isBrief === true ||
    // Poll while `pinInPlace` is fixing existing Releases to the source revisions that they run, which can take several
    // reconciles.
    sourceCache.inPlace !== undefined ||
    // Poll if a comparison of revisions or the resolution of a source has failed. The cause may be an unreadable
    // artifact, which can become readable without any change of the source object.
    differences.hasUnknown || sources.pins.values().some((pin) => "message" in pin);
}

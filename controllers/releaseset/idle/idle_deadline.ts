/**
 * Decides how long a set can go without a reconcile. It checks the inputs whose changes no informer cache shows: the
 * clock, artifacts and the set's own caches.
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
 * Returns the next deadline of a set that is not busy, in ms since the epoch. A deadline, such as the expiry of a pin,
 * can change the set's decision although no input has changed. Returns undefined if the set must keep polling.
 * Whenever the planner depends on the current time, it must set `requeueAt` or have its deadline listed here.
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
  // The timers of soak periods and of `deletionDelay` advance with each reconcile.
  return soakTimer.isRunning || addedSince !== undefined ||
    // Recent and rejected writes expire.
    writer.written.size > 0 || writer.rejected.size > 0 ||
    // Only a poll notices that a source has handled the set's sync request, because the sweep ignores that field.
    pendingSetFetch(set) !== undefined ||
    // During a brief wait for a source, the set keeps its previous inputs, so it must read them again soon.
    sources.isBrief === true ||
    // The set is still pinning the sources of its Releases in place, and the next reconcile continues that.
    sourceCache.inPlace !== undefined ||
    // An artifact can become readable without a change of its source.
    differences.hasUnknown || sources.pins.values().some((pin) => "message" in pin);
}

/** Compares each Release of a set with its desired state, as input for the rollout planner. @module */
import { type Release, RELEASE_SET, type ReleaseSet, SET_ITEM, SET_REVISION } from "../../../shared/api/mod.ts";
import { isOlder } from "../../../shared/kube/client/mod.ts";
import { type ReleaseContent, specContains } from "../../../shared/api/releaseset/mod.ts";
import type { HeartbeatMonitor } from "../../../shared/status/heartbeat/mod.ts";
import { type MemberState, readMemberState, readReachability } from "./member_state.ts";
import { memberKey, releaseName, setLabel } from "../names.ts";
import type { ClusterState } from "../plan/plan.ts";
import { type DesiredRelease, findPin, isAtPin, pinContent, type SourcePins } from "../../common/release_set/mod.ts";
import { formatNames } from "../../common/mod.ts";

/** The desired and the live state of one Release of the set. */
export interface ObservedMember extends ClusterState {
  /** Identifies the Release within the set. */
  key: string;
  item: string | undefined;
  content?: ReleaseContent;
  live?: Release | undefined;
  problem?: { reason: string; message: string };
  /** The Release runs the desired revision but still follows its source. It is pinned regardless of the steps. */
  needsPin?: boolean;
}

/** A recent write of a Release, which the informer cache may not show yet. */
export interface RecentWrite {
  digest: string;
  resourceVersion: string;
  /** The time of the write, from `Clock.monotonic()`. */
  at: number;
}

export interface RejectedWrite {
  digest: string;
  message: string;
  /** The time of the rejection, from `Clock.monotonic()`. */
  at: number;
}

/** Input of {@link observeMembers}. `written` and `rejected` are keyed by `memberKey`. */
interface ObserveInput {
  set: ReleaseSet;
  desired: readonly DesiredRelease[];
  pins: SourcePins;
  /** The Releases that have the set's label. */
  releases: readonly Release[];
  /** Finds a Release in the set's namespace, whether or not it belongs to the set. */
  release(name: string): Release | undefined;
  /** Returns why a Release may not use its Cluster. */
  checkGrant(release: Release): string | undefined;
  written: Map<string, RecentWrite>;
  rejected: Map<string, RejectedWrite>;
  heartbeats?: HeartbeatMonitor | undefined;
  /** From `Clock.monotonic()`. */
  now: number;
}

/** How long to wait for a write to appear in the cache before repeating it, which is harmless. */
const MAX_CACHE_LAG_MS = 60_000;
/** Delay before a rejected write is retried, in case a quota or permission has been corrected. */
const REJECTED_RETRY_MS = 300_000;

const memberStates = new WeakMap<Release, MemberState>();
const compared = new WeakMap<Release, { content: ReleaseContent; isCurrent: boolean }>();

/** Returns the state of each desired Release, sorted by cluster, and the Releases that are no longer desired. */
export function observeMembers(input: ObserveInput): { members: ObservedMember[]; unmatched: Release[] } {
  const { metadata: { name: set }, spec } = input.set;
  const getItem = (release: Release) => release.metadata.labels?.[SET_ITEM];
  const byKey = Map.groupBy(input.releases, (release) => memberKey(release.spec.cluster.name, getItem(release)));
  const members: ObservedMember[] = [];
  for (const desired of input.desired) {
    const { name: cluster } = desired.cluster.metadata;
    const key = memberKey(cluster, desired.item);
    const own = byKey.get(key) ?? [];
    byKey.delete(key);
    const live = own.find((r) => r.metadata.name === releaseName(set, cluster, desired.item)) ?? own[0];
    const member = observeMember(input, desired, live);
    const others = own.filter((r) => r !== live).map((r) => r.metadata.name);
    if (others.length > 0) {
      const message = `${live!.metadata.name} belongs to the set, but ${
        formatNames(others)
      } also have its label: remove the label from them`;
      member.problem ??= { reason: "SeveralReleases", message };
    }
    members.push(member);
  }
  // Revoking a Grant must delete nothing, so a Release that has lost its Grant never counts as unmatched.
  for (const [key, [live]] of byKey) {
    const message = input.checkGrant(live!);
    if (!message) continue;
    byKey.delete(key);
    members.push({
      key,
      cluster: live!.spec.cluster.name,
      item: getItem(live!),
      steps: (spec.strategy.steps ?? []).map(() => false),
      current: false,
      health: "None",
      live,
      excluded: "Blocked",
      problem: { reason: "NotGranted", message },
    });
  }
  members.sort((a, b) => (a.cluster === b.cluster ? a.key < b.key : a.cluster < b.cluster) ? -1 : 1);
  return { members, unmatched: [...byKey.values()].flat() };
}

function observeMember(input: ObserveInput, desired: DesiredRelease, live: Release | undefined): ObservedMember {
  const { cluster: object, item, steps } = desired;
  const cluster = object.metadata.name;
  const key = memberKey(cluster, item);
  const reachability = readReachability(object);
  const lost = reachability.unreachableSince === undefined ? {} : { unreachableSince: reachability.unreachableSince };
  const member: ObservedMember = { key, cluster, item, steps, current: false, health: "None", live, ...lost };
  const report = (reason: string, message: string) =>
    Object.assign(member, { problem: { reason, message: message.slice(0, 500) } });
  const block = (reason: string, message: string) =>
    Object.assign(report(reason, message), { excluded: "Blocked" as const });
  const unpinned = desired.content;
  if (!("digest" in unpinned)) return block(unpinned.reason, unpinned.message);
  const pin = findPin(input.pins, unpinned);
  if (pin && "message" in pin) return block(pin.reason, pin.message);
  const content = pin ? pinContent(unpinned, pin) : unpinned;
  member.content = content;

  const name = live?.metadata.name ?? releaseName(input.set.metadata.name, cluster, item);
  const written = input.written.get(key);
  const isCacheStale = written && input.now - written.at < MAX_CACHE_LAG_MS &&
    (!live || isOlder(live.metadata.resourceVersion ?? "", written.resourceVersion));
  if (written && !isCacheStale) input.written.delete(key);
  if (live) {
    const state = getMemberState(live);
    const { health, rolledOutAt, isUnconfirmed, awaitsSync } = state;
    Object.assign(member, { health, rolledOutAt, isUnconfirmed, awaitsSync });
    member.healthOutage = input.heartbeats?.describeStale("health", live);
    member.current = isCurrent(live, content);
    if (!member.current && pin && isAtPin(live, pin) && isCurrent(live, unpinned)) {
      member.current = true;
      const mayHaveDrifted = input.heartbeats?.describeStale("drift", live) ||
        live.status.conditions?.some((c) => c.type === "InSync" && c.status === "False");
      // Version 0.1.0 stored no appliedSettings. Without it, any spec change reapplies the Release and reverts its drift.
      if (mayHaveDrifted && live.status.appliedSettings === undefined) {
        report("SourceNotPinned", `Release ${name} is pinned once the upgraded Release controller has reconciled it`);
      } else member.needsPin = !state.isHeld && !isCacheStale && reachability.unreachableSince === undefined;
    }
    if (state.isHeld) member.excluded = "Held";
    else if (member.current && (state.health === "Failed" || (live.spec.observeOnly && state.cause))) {
      report(state.cause!.reason, state.cause!.message);
    }
  } else if (input.release(name) && !isCacheStale) {
    const owner = setLabel(input.set.metadata.name);
    const other = input.release(name)!;
    const isMember = other.metadata.labels?.[RELEASE_SET] === owner && other.spec.cluster.name !== cluster;
    return block(
      "NameTaken",
      isMember
        ? `Release ${name} belongs to cluster ${other.spec.cluster.name}: rename the item`
        : `Release ${name} does not belong to this set. To let the set manage it, run: ` +
          `kubectl label release ${name} ${RELEASE_SET}=${owner}${item === undefined ? "" : ` ${SET_ITEM}=${item}`}`,
    );
  }
  if (isCacheStale) {
    Object.assign(member, {
      current: written.digest === content.digest,
      health: "Progressing",
      rolledOutAt: undefined,
      awaitsSync: false,
    });
  }
  const rejection = input.rejected.get(key);
  const needsWrite = !member.current || member.needsPin;
  if (rejection && needsWrite && rejection.digest === content.digest && input.now - rejection.at < REJECTED_RETRY_MS) {
    member.needsPin = false;
    return block("Refused", rejection.message);
  }
  if (rejection) input.rejected.delete(key);
  if (reachability.unreachableSince !== undefined) {
    report(reachability.isSuspended ? "ClusterSuspended" : "ClusterUnreachable", reachability.message);
  }
  const isObserving = content.spec.observeOnly || (!isCacheStale && live?.spec.observeOnly);
  if (member.current && isObserving) member.excluded ??= "Observing";
  if (reachability.isSuspended && !member.excluded) member.excluded = "ClusterSuspended";
  return member;
}

function getMemberState(release: Release): MemberState {
  let state = memberStates.get(release);
  if (!state) memberStates.set(release, state = readMemberState(release));
  return state;
}

/** Whether the Release has the desired spec. The digest alone would miss edits by other field managers. */
function isCurrent(release: Release, content: ReleaseContent): boolean {
  if (release.metadata.annotations?.[SET_REVISION] !== content.digest) return false;
  let cached = compared.get(release);
  if (cached?.content !== content) {
    compared.set(release, cached = { content, isCurrent: specContains(release.spec, content.spec) });
  }
  return cached.isCurrent;
}

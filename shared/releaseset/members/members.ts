/**
 * Compares each Release of a set with one revision, as input for the rollout planner. A member is the place of one
 * Release in the set: a cluster, or a cluster and an item. Its Release may not exist yet.
 * @module
 */
import {
  type Cluster,
  type Release,
  RELEASE_SET,
  type ReleaseInventory,
  type ReleaseSet,
  SET_ITEM,
  SET_REVISION,
  SET_ROLLOUT,
  SET_UPDATED_AT,
} from "../../api/mod.ts";
import { type ReleaseContent, specContains } from "../../api/releaseset/mod.ts";
import {
  nameCommits,
  parseStepRevision,
  readFreeze,
  readReleaseState,
  type StepRevision,
} from "../../api/state/mod.ts";
import { canonicalJson, equalJson } from "../../base/json/mod.ts";
import { isKubeMessage, isOlder } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { HeartbeatMonitor } from "../../status/heartbeat/mod.ts";
import { formatNames, shortenMessage } from "../../base/format/mod.ts";
import { isAtPin, pinMovingSources, type PinnedRelease, withholdsReferences } from "../resolve/mod.ts";
import { memberKey, releaseName, setLabel } from "../names.ts";
import type { ReleaseEvidence, RolloutState } from "../steps/mod.ts";
import { type MemberState, readMemberState, readReachability } from "./member_state.ts";

/** The desired and the live state of one Release of the set. */
export interface ObservedMember extends RolloutState, ReleaseEvidence, Partial<Pick<MemberState, "isHeld" | "cause">> {
  /** Identifies the Release within the set. */
  key: string;
  /** How many revisions are newer than that of `lastUpdate`. */
  age: number;
  content?: ReleaseContent;
  live?: Release | undefined;
  problem?: { reason: string; message: string };
  /** The Release runs the desired revision but still follows its source. It is pinned regardless of the steps. */
  needsPin?: boolean;
}

/** A recent write of a Release, which the informer cache may not show yet. */
export interface RecentWrite {
  digest: string;
  update: StepRevision;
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

/** A Cluster that the set selects. */
export interface SelectedCluster {
  object: Cluster;
  /** For each step, whether it selects the Cluster. */
  steps: readonly boolean[];
}

/**
 * The inputs of `observeMembers` that do not depend on the revision. `written` and `rejected` are keyed by `memberKey`.
 */
export interface ObserveInput {
  set: ReleaseSet;
  clusters: readonly SelectedCluster[];
  /** The IDs of the set's revisions, newest first. */
  revisions: readonly string[];
  /** The Releases that have the set's label. */
  releases: readonly Release[];
  /** Finds a Release in the set's namespace, whether or not it belongs to the set. */
  release(name: string): Release | undefined;
  inventory?(release: Release): ReleaseInventory | undefined;
  hasUnsuppliedReader?(cluster: string): boolean;
  /** Returns why a Release may not use its Cluster. */
  checkGrant(release: Release): string | undefined;
  written: Map<string, RecentWrite>;
  rejected: Map<string, RejectedWrite>;
  heartbeats?: HeartbeatMonitor | undefined;
  /** In ms since the epoch. */
  now: number;
  /** From `Clock.monotonic()`. */
  monotonicNow: number;
}

/** How long to wait for a write to appear in the cache before repeating it, which is harmless. */
const MAX_CACHE_LAG_MS = 60_000;
/** Delay before a rejected write is retried, in case a policy or permission has been corrected. */
const REJECTED_RETRY_MS = 300_000;
/** A quota has room again as soon as another Release is deleted, such as the environment of a closed pull request. */
const QUOTA_RETRY_MS = 30_000;

const memberStates = new WeakMap<Release, { state: MemberState; inventory: ReleaseInventory | undefined }>();
/** Whether a Release's spec contains the content that its annotation names. */
const compared = new WeakMap<Release, boolean>();
/** The field to which a user has added something, or an empty string. */
const additions = new WeakMap<Release, string>();
/** The fields that decide what a cluster runs, and whether that counts as healthy and in sync. */
const EVIDENCE_FIELDS = ["source", "render", "images", "drift", "healthRules"] as const;

/** Returns the state of each Release of the revision, sorted by cluster, and the Releases that it does not have. */
export function observeMembers(
  input: ObserveInput,
  resolve: (cluster: Cluster) => readonly PinnedRelease[],
): { members: ObservedMember[]; unmatched: Release[] } {
  const { metadata: { name: set }, spec } = input.set;
  const getItem = (release: Release) => release.metadata.labels?.[SET_ITEM];
  const byKey = Map.groupBy(input.releases, (release) => memberKey(release.spec.cluster.name, getItem(release)));
  const members: ObservedMember[] = [];
  for (const selected of input.clusters) {
    const { name: cluster } = selected.object.metadata;
    for (const desired of resolve(selected.object)) {
      const key = memberKey(cluster, desired.item);
      const own = byKey.get(key) ?? [];
      byKey.delete(key);
      const live = own.find((r) => r.metadata.name === releaseName(set, cluster, desired.item)) ?? own[0];
      const member = observeMember(input, selected, desired, live);
      const others = own.filter((r) => r !== live).map((r) => r.metadata.name);
      if (others.length > 0) {
        const message =
          `${live!.metadata.name} belongs to the set, but ${formatNames(others)} also have the set's label: ` +
          "remove the label from them";
        member.problem ??= { reason: "SeveralReleases", message };
      }
      members.push(member);
    }
  }
  // Revoking a Grant must delete nothing, so a Release that has lost its Grant never counts as unmatched.
  for (const [key, [live]] of byKey) {
    const message = input.checkGrant(live!);
    if (!message) continue;
    byKey.delete(key);
    const steps = (spec.strategy.steps ?? []).map(() => false);
    members.push(block(createMember(live!.spec.cluster.name, getItem(live!), steps, live), "NotGranted", message));
  }
  members.sort((a, b) => (a.cluster === b.cluster ? a.key < b.key : a.cluster < b.cluster) ? -1 : 1);
  return { members, unmatched: [...byKey.values()].flat() };
}

function createMember(
  cluster: string,
  item: string | undefined,
  steps: readonly boolean[],
  live: Release | undefined,
): ObservedMember {
  // Adding this many fields later would make V8 store the object as a dictionary, which is slow to read and copy.
  return {
    key: memberKey(cluster, item),
    cluster,
    item,
    steps,
    current: false,
    health: "None",
    deploys: true,
    age: Infinity,
    live,
    isMissing: !live,
    unreachableSince: undefined,
    isFrozen: undefined,
    digest: undefined,
    isFailureFinal: undefined,
    rolledOutAt: undefined,
    isUnconfirmed: undefined,
    steadySince: undefined,
    steadyCause: undefined,
    settlesAt: undefined,
    podsUnknown: undefined,
    isDown: undefined,
    hasFailingPods: undefined,
    tolerated: undefined,
    controllerWait: undefined,
    stall: undefined,
    stallCause: undefined,
    difference: undefined,
    workloads: undefined,
    deferredPrune: undefined,
    doubt: undefined,
    restore: undefined,
    isRejected: undefined,
    migratedRevision: undefined,
    lastUpdate: parseStepRevision(live?.metadata.annotations?.[SET_ROLLOUT]),
    healthOutage: undefined,
    driftOutage: undefined,
    isGiven: undefined,
    changesOrder: undefined,
  };
}

function report(member: ObservedMember, reason: string, message: string): ObservedMember {
  return Object.assign(member, { problem: { reason, message: shortenMessage(message, 500) } });
}

function block(member: ObservedMember, reason: string, message: string): ObservedMember {
  return Object.assign(report(member, reason, message), { excluded: "Blocked" as const });
}

function observeMember(
  input: ObserveInput,
  { object, steps }: SelectedCluster,
  desired: PinnedRelease,
  live: Release | undefined,
): ObservedMember {
  const { item, content } = desired;
  const member = createMember(object.metadata.name, item, steps, live);
  const { key } = member;
  const { unreachableSince, isSuspended, message: outage } = readReachability(object);
  Object.assign(member, { unreachableSince, isFrozen: readFreeze(object, input.now) !== undefined });
  if (!("digest" in content)) {
    return content.isPending ? { ...member, excluded: "Fetching" } : block(member, content.reason, content.message);
  }
  // A Release without a Grant cannot be uninstalled, so it would outlive its pull request.
  const denied = content.head && input.checkGrant(
    { metadata: { ...input.set.metadata, annotations: content.annotations }, spec: content.spec } as Release,
  );
  if (denied) return block(member, "NotGranted", denied);
  Object.assign(member, { content, digest: content.digest, deploys: !content.spec.observeOnly });

  const written = input.written.get(key);
  const isCacheStale = written && input.monotonicNow - written.at < MAX_CACHE_LAG_MS &&
    (!live || isOlder(live.metadata.resourceVersion ?? "", written.resourceVersion));
  if (written && !isCacheStale) input.written.delete(key);
  if (live) observeRelease(input, member, live, desired);
  else if (!isCacheStale) {
    const conflict = describeNameConflict(input, member);
    if (conflict) return block(member, "NameTaken", conflict);
  }
  if (live && !live.spec.observeOnly && isClusterReplaced(live, object)) {
    const stallCause = `Cluster ${member.cluster} now points to another cluster, where the Release is not applied yet`;
    const unapplied = { health: "Progressing", isFailureFinal: false, rolledOutAt: undefined, steadySince: undefined };
    Object.assign(member, unapplied, { stall: "HeldBack", stallCause });
  }
  if (isCacheStale) {
    const pending = { health: "Progressing", rolledOutAt: undefined, steadySince: undefined, awaitsSync: false };
    Object.assign(member, pending, { current: written.digest === content.digest, lastUpdate: written.update });
    Object.assign(member, { needsPin: false, isGiven: member.current, isMissing: false, difference: undefined });
  }
  if (!member.isMissing && !live?.spec.observeOnly) observeRollout(member, isCacheStale === true);
  member.changesOrder = !member.current && (!live || describeOrder(live.spec) !== describeOrder(content.spec));
  const position = input.revisions.indexOf(member.lastUpdate?.revision ?? "");
  member.age = position < 0 ? input.revisions.length : position;

  const rejection = input.rejected.get(key);
  const retryMs = isKubeMessage(rejection?.message, "QuotaExceeded") ? QUOTA_RETRY_MS : REJECTED_RETRY_MS;
  if (rejection && input.monotonicNow - rejection.at >= retryMs) input.rejected.delete(key);
  else if (rejection?.digest === content.digest && (!member.current || member.needsPin)) {
    member.needsPin = false;
    return block(member, "Refused", rejection.message);
  }
  if (unreachableSince !== undefined) report(member, isSuspended ? "ClusterSuspended" : "ClusterUnreachable", outage);
  const isObserving = content.spec.observeOnly || (!isCacheStale && live?.spec.observeOnly);
  if (member.current && isObserving) member.excluded ??= "Observing";
  if (isSuspended) member.excluded ??= "ClusterSuspended";
  return member;
}

function observeRelease(
  input: ObserveInput,
  member: ObservedMember,
  live: Release,
  { unpinned }: PinnedRelease,
): void {
  const { heartbeats, now } = input;
  const inventory = input.inventory?.(live);
  let cached = memberStates.get(live);
  if (!cached || cached.inventory !== inventory || live.spec.pin?.expiresAt) {
    memberStates.set(live, cached = { state: readMemberState(live, now, inventory), inventory });
  }
  const { state } = cached;
  const { isHeld, cause } = state;
  Object.assign(member, state);
  const result = findCondition(live.status?.conditions, "RolloutSucceeded");
  member.isResultStale = result?.status === "True" && result.observedGeneration !== live.metadata.generation;
  member.healthOutage = heartbeats?.describeStale("health", live);
  member.driftOutage = heartbeats?.describeStale("drift", live);
  member.current = isCurrent(live, member.content!);
  if (member.current) member.doubt ??= describeAddition(live, member.content!);
  if (!member.current && unpinned && lacksOnlyPins(live, unpinned)) {
    member.current = true;
    const mayHaveDrifted = member.driftOutage || readReleaseState(live).conditions.InSync.stored?.status === "False";
    // Version 0.1.0 stored no appliedSettings. Without it, any spec change reapplies the Release and reverts its drift.
    if (mayHaveDrifted && live.status?.appliedSettings === undefined) {
      const message =
        `The sources of Release ${live.metadata.name} will be pinned to the set's revision once the upgraded Release controller has reconciled it`;
      report(member, "SourceNotPinned", message);
    } else member.needsPin = !isHeld && member.unreachableSince === undefined;
  }
  member.isGiven = member.current || live.metadata.annotations?.[SET_REVISION] === member.digest;
  // A Release that waits for this update still runs its previous revision, so it must not count as unavailable.
  if (!member.current && awaitsTemplate(live)) member.awaitsSync = true;
  member.stallCause &&= nameCommits(input.set, member.stallCause);
  if (isHeld) member.excluded = "Held";
  else if (member.current && cause && (state.health === "Failed" || live.spec.observeOnly)) {
    report(member, cause.reason, nameCommits(input.set, cause.message));
    const { commits } = live.status?.failures?.find(({ reason }) => reason === "RenderFailed") ?? {};
    if (cause.reason === "RenderFailed" && commits?.length === 1) {
      Object.assign(member.problem!, { introducedBy: commits[0] });
    }
  }
}

/** Notes how far the Release is with its own spec, whichever revision that is from. */
function observeRollout(member: ObservedMember, isJustWritten: boolean): void {
  const { live, rolledOutAt, isUnconfirmed, stall, awaitsSync, excluded, unreachableSince } = member;
  if (rolledOutAt !== undefined && !isUnconfirmed) {
    if (!member.doubt) member.renderRef = live?.status?.renderRef;
    return;
  }
  const { startedAt = "" } = live?.status?.history?.at(-1) ?? {};
  const hasStarted = !live?.status?.next && startedAt >= (live?.metadata.annotations?.[SET_UPDATED_AT] ?? "");
  const waits = stall === "HeldBack" || awaitsSync || excluded === "Held" || unreachableSince !== undefined;
  member.rollout = waits && !hasStarted && !isJustWritten ? "Delayed" : "Running";
  if (member.rollout === "Delayed") member.lastStartedAt = startedAt;
}

/** The set preserves the fields that it does not write, so a Release can be current and still run something else. */
function describeAddition(release: Release, { spec }: ReleaseContent): string | undefined {
  const hasMore = (key: typeof EVIDENCE_FIELDS[number]): boolean => !specContains(spec, { [key]: release.spec[key] });
  const field = additions.getOrInsertComputed(release, () => EVIDENCE_FIELDS.find(hasMore) ?? "");
  return field ? `${release.metadata.name} has settings in spec.${field} that the set did not write` : undefined;
}

/** Whether the Release's status describes a cluster that its Cluster no longer points to. */
function isClusterReplaced({ status }: Release, cluster: Cluster): boolean {
  const id = cluster.status?.clusterID;
  return id !== undefined && (status?.clusterIdentity ?? id) !== id;
}

function describeOrder({ clusterWave = 0, dependsOn = [] }: Partial<Release["spec"]>): string {
  return canonicalJson([clusterWave, dependsOn]);
}

/** Whether the Release has the desired content, except that it still follows some or all of its inputs. */
function lacksOnlyPins(live: Release, { content, pin }: NonNullable<PinnedRelease["unpinned"]>): boolean {
  if (live.spec.pinnedInputs || withholdsReferences(live, pin)) return false;
  if (pin.images && !equalJson(pin.images, live.status?.source?.images)) return false;
  return (isAtPin(live, pin) && isCurrent(live, content)) || isCurrent(live, pinMovingSources(content, pin));
}

function describeNameConflict({ set, release }: ObserveInput, { cluster, item }: ObservedMember): string | undefined {
  const name = releaseName(set.metadata.name, cluster, item);
  const other = release(name);
  if (!other) return undefined;
  const owner = setLabel(set.metadata.name);
  return other.metadata.labels?.[RELEASE_SET] === owner && other.spec.cluster.name !== cluster
    ? `Release ${name} belongs to cluster ${other.spec.cluster.name}: rename the item in spec.items, so that the two Releases get different names`
    : `Release ${name} does not belong to this set. To let the set manage it, run: ` +
      `kubectl label release ${name} ${RELEASE_SET}=${owner}${item === undefined ? "" : ` ${SET_ITEM}=${item}`}`;
}

/** Whether the Release has the desired spec. The digest alone would miss edits by other field managers. */
function isCurrent(release: Release, content: ReleaseContent): boolean {
  if (release.metadata.annotations?.[SET_REVISION] !== content.digest) return false;
  return compared.getOrInsertComputed(release, () => specContains(release.spec, content.spec));
}

/**
 * Whether a Release has rolled out its spec, and is holding back a newer commit until the set updates its spec to
 * match. This occurs with `strategy.commits: Follow`.
 */
function awaitsTemplate(release: Release): boolean {
  const { Applied, RolloutSucceeded } = readReleaseState(release).conditions;
  return release.status?.appliedGeneration === release.metadata.generation &&
    Applied.current?.reason === "WaitingForDependency" && RolloutSucceeded.stored?.status === "True";
}

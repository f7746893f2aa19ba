/**
 * Rolls the removal of an item out through the steps, like any other change. When a step updates a cluster, it marks
 * the Releases of the removed items with an annotation. A marked Release is deleted once the cluster's other Releases
 * have rendered, so that they can take over objects that moved to them. The step waits for the deletion.
 * @module
 */
import {
  type Cluster,
  describePausedUninstall,
  type GitRepository,
  isDeletionPostponed,
  mustPostponeDeletion,
  type Release,
  type ReleaseSet,
  REMOVED,
  SET_REVISION,
  SET_UPDATED_AT,
} from "../../../shared/api/mod.ts";
import { selectsCluster } from "../../../shared/api/releaseset/mod.ts";
import { activePin, readFreeze } from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { Informer } from "../../../shared/kube/client/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import type { ObservedCluster } from "../observe/cluster_state.ts";
import { readReachability } from "../../../shared/releaseset/members/member_state.ts";
import { releaseName } from "../../../shared/releaseset/names.ts";
import type { Plan } from "../../../shared/releaseset/steps/mod.ts";
import type { Removal } from "../../../shared/releaseset/removal/removal.ts";
import { checkSuccessor } from "../../../shared/releaseset/removal/successors.ts";

/** The reasons of the `DeletionPending` condition, most urgent first. */
const REASONS = ["WaitingForSuccessor", "ReleaseHeld", "DeletionDelay", "DeletionPaused", "WaitingForStep"] as const;
const MAX_LISTED_WAITS = 3;

export interface Wait {
  reason: typeof REASONS[number];
  message: string;
  /** Whether only a user can end the wait. The rollout then continues without the deletion. */
  needsUser?: boolean;
}

/** The writes that remove items in one reconcile. */
export interface ItemRemovalPlan {
  mark: Release[];
  /**
   * The Releases that get the annotation `DELETION_POSTPONED` instead of being deleted now, for example because they
   * are paused.
   */
  postpone: Release[];
  /** The deletions, by cluster. */
  delete: {
    releases: Release[];
    /**
     * A Release that stays on the cluster. Its update time is renewed before the deletion, which restarts the cluster's
     * soak period.
     */
    remaining?: Release | undefined;
    /** If set, a Release is deleted only if these Releases take over all of its objects. */
    claimants?: Release[];
  }[];
  /** The `DeletionPending` condition. */
  pending: { reason: string; message: string } | undefined;
}

/** The Releases of removed items on the clusters that are still selected, during one reconcile. */
export class RemovedItems {
  /** The clusters with desired Releases, and those that are losing their last item. */
  readonly clusters: readonly ObservedCluster[];
  readonly #byCluster: Map<string, Release[]>;

  constructor(
    private readonly set: ReleaseSet,
    observed: readonly ObservedCluster[],
    unmatched: readonly Release[],
    usable: readonly Cluster[],
    private readonly repositories: Pick<Informer<GitRepository>, "get">,
    private readonly now: number,
  ) {
    const { spec } = set;
    const names = new Set(observed.map(({ cluster }) => cluster));
    // A set without any desired Release has no rollout. Its deletions always require approval.
    const own = spec.onUnmatch === "Delete" && observed.length > 0
      ? unmatched.filter(({ metadata }) => metadata.annotations?.[SET_REVISION])
      : [];
    const byCluster = Map.groupBy(own, (release) => release.spec.cluster.name);
    const emptied = (spec.items ? usable : []).filter((cluster) => {
      const { name, deletionTimestamp } = cluster.metadata;
      return byCluster.has(name) && !names.has(name) && !deletionTimestamp && selectsCluster(spec.clusters, cluster);
    }).map((cluster) => observeEmptied(set, cluster, byCluster.get(cluster.metadata.name)!, now));
    this.clusters = [...observed, ...emptied].sort((a, b) => a.cluster < b.cluster ? -1 : 1);
    this.#byCluster = new Map(this.clusters.map(({ cluster }) => [cluster, byCluster.get(cluster) ?? []]));
  }

  /** Returns the clusters for the rollout planner: outdated until they are marked, then progressing until the deletion. */
  observe(removal: Removal): ObservedCluster[] {
    return this.clusters.map((state) => {
      const releases = this.#byCluster.get(state.cluster)!;
      if (releases.some(needsMark)) {
        return { ...state, current: false, excluded: state.excluded === "Observing" ? undefined : state.excluded };
      }
      if (!releases.some(isMarked) || !state.current || state.members.length === 0 || removal.blocked) return state;
      // The step does not wait for a deletion that needs a user, or that waits for a possible new name of the Release.
      // That new Release may belong to a later revision, which the step starts only after it has finished this one.
      if (this.#checkReleases(state)?.needsUser || releases.some((r) => removal.undecided?.has(r))) return state;
      // The step does not wait for a Release whose deletion is postponed, because that could deadlock. For example, the
      // deletion may wait for a later wave of the parent Release, while that wave waits for this step.
      if (releases.every((r) => isDeletionPostponed(r) && !r.metadata.deletionTimestamp)) return state;
      return { ...state, health: state.health === "Failed" ? "Failed" : "Progressing", rolledOutAt: undefined };
    });
  }

  /** Narrows the deletions that `removal` allows to those that the rollout has reached and that are safe. */
  plan(removal: Removal, plan: Plan): ItemRemovalPlan {
    const toUpdate = new Set(plan.toUpdate);
    const allowed = new Set(removal.delete);
    const waits: Wait[] = [];
    const left = removal.delete.filter((release) => !this.#byCluster.has(release.spec.cluster.name));
    const paused = left.filter(mustPostponeDeletion);
    const result: ItemRemovalPlan = {
      mark: [],
      postpone: paused.filter((release) => !isDeletionPostponed(release)),
      delete: [{ releases: left.filter((release) => !mustPostponeDeletion(release)) }],
      pending: undefined,
    };
    for (const release of paused) {
      const message = `The deletion of ${release.metadata.name} waits because ${describePausedUninstall(release)}`;
      waits.push({ reason: "ReleaseHeld", message });
    }
    for (const state of this.clusters) {
      const releases = this.#byCluster.get(state.cluster)!.filter(({ metadata }) => !metadata.deletionTimestamp);
      if (releases.length === 0) continue;
      // The revision of the cluster's step may be older than the one that removes the item.
      const isStillDesired = (release: Release) => state.members.some(({ live }) => live === release);
      if (toUpdate.has(state.cluster)) result.mark.push(...releases.filter((r) => needsMark(r) && !isStillDesired(r)));
      const isLastRelease = state.members.length === 0 && plan.assignments.get(state.cluster)?.isStepRunning;
      // A cluster leaves the rollout with its last Release. Its step must finish first, or it would select another one.
      const wait: Wait | undefined = releases.some((r) => needsMark(r) || isStillDesired(r)) || isLastRelease
        ? { reason: "WaitingForStep", message: `waits for the rollout step of cluster ${state.cluster}` }
        : this.#checkReleases(state) ?? (releases.every((r) => allowed.has(r)) ? undefined : describeGuard(removal));
      const names = formatNames(releases.map(({ metadata }) => metadata.name));
      const active = state.members.filter((m) => !m.excluded);
      const remaining = active[0]?.live;
      if (wait) waits.push({ ...wait, message: `The deletion of ${names} ${wait.message}` });
      else result.delete.push({ releases, remaining });
      const claimants = active.flatMap((m) => m.health !== "Succeeded" && m.live || []);
      const isOnlyGuarded = wait?.reason === "DeletionDelay" ||
        (wait?.reason === "DeletionPaused" && removal.isOnlyLimited);
      if (isOnlyGuarded && claimants.length > 0) {
        result.delete.push({ releases, remaining, claimants });
      }
    }
    const delayed = (removal.delayed ?? []).filter((release) => !removal.undecided?.has(release));
    for (const [cluster, releases] of Map.groupBy(delayed, ({ spec }) => spec.cluster.name)) {
      if (this.#byCluster.has(cluster)) continue;
      const { reason, message } = describeGuard(removal);
      const names = formatNames(releases.map(({ metadata }) => metadata.name));
      waits.push({ reason, message: `The deletion of ${names}, whose cluster has left the set, ${message}` });
    }
    for (const { metadata, spec } of removal.undecided ?? []) {
      if (this.#byCluster.has(spec.cluster.name)) continue;
      const message =
        `The deletion of ${metadata.name} waits until the new Clusters are reachable, because one of them may be the Release's cluster under a new name`;
      waits.push({ reason: "WaitingForSuccessor", message });
    }
    return { ...result, pending: describeBlocked(removal, this.clusters, plan) ? undefined : summarizeWaits(waits) };
  }

  /** Returns the wait for a user's hold on a removed Release, or for a Release that might take over its objects. */
  #checkReleases({ cluster, members }: ObservedCluster): Wait | undefined {
    const releases = this.#byCluster.get(cluster)!.filter(({ metadata }) => !metadata.deletionTimestamp);
    const held = releases.find((release) => release.spec.suspend || activePin(release, this.now));
    if (held) {
      const message = `waits because ${held.metadata.name} is paused or pinned: unpause or unpin it`;
      return { reason: "ReleaseHeld", message, needsUser: true };
    }
    if (releases.every(({ spec }) => spec.observeOnly)) return undefined;
    for (const member of members) {
      const cause = checkSuccessor(member, this.repositories);
      if (!cause) continue;
      const name = member.live?.metadata.name ?? releaseName(this.set.metadata.name, cluster, member.item);
      const message = `waits for Release ${name}, which may take over objects but ${cause}`;
      return { reason: "WaitingForSuccessor", message, needsUser: member.excluded !== undefined };
    }
  }
}

/**
 * Returns the message of the `DeletionBlocked` condition. An approval cannot delete a Release that a pinned or rolled back
 * step runs, so none is requested for such Releases alone.
 * @param assigned the clusters, compared with the revisions of their steps
 */
export function describeBlocked(
  { blocked }: Removal,
  assigned: readonly ObservedCluster[],
  { assignments, progress }: Plan,
): string | undefined {
  if (!blocked) return undefined;
  const inUse = new Set(assigned.flatMap(({ cluster, members }) => {
    const trigger = progress.steps[(assignments.get(cluster)?.step ?? 0) - 1]?.trigger;
    return trigger === "Pin" || trigger === "Rollback" ? members.map(({ live }) => live) : [];
  }));
  const kept = blocked.releases.filter((release) => inUse.has(release)).map(({ metadata }) => metadata.name);
  if (kept.length === 0) return blocked.message;
  if (kept.length === blocked.releases.length) return undefined;
  return `${blocked.message}. While a step is pinned or rolled back, the set keeps its Releases: ${formatNames(kept)}`;
}

function isMarked({ metadata }: Release): boolean {
  return metadata.annotations?.[SET_REVISION] === REMOVED;
}

function needsMark(release: Release): boolean {
  return !isMarked(release) && !release.metadata.deletionTimestamp;
}

/** Describes a selected cluster without desired Releases. Its update is complete when its Releases are marked. */
function observeEmptied(
  { spec }: ReleaseSet,
  cluster: Cluster,
  releases: readonly Release[],
  now: number,
): ObservedCluster {
  const { unreachableSince, isSuspended } = readReachability(cluster);
  const markedAt = Math.max(...releases.map((r) => Date.parse(r.metadata.annotations?.[SET_UPDATED_AT] ?? "") || 0));
  return {
    cluster: cluster.metadata.name,
    steps: (spec.strategy.steps ?? []).map((step) => selectsCluster(step.clusters, cluster)),
    members: [],
    current: true,
    health: "Succeeded",
    rolledOutAt: markedAt,
    steadySince: markedAt,
    unreachableSince,
    isFrozen: readFreeze(cluster, now) !== undefined,
    excluded: isSuspended ? "ClusterSuspended" : undefined,
  };
}

function describeGuard({ requeueAt, undecided }: Removal): Wait {
  if (requeueAt === undefined && undecided?.size) {
    return { reason: "WaitingForSuccessor", message: "waits for a new Release, which may take over its objects" };
  }
  return requeueAt === undefined
    ? { reason: "DeletionPaused", message: "waits while the set is suspended or its items are uncertain" }
    : { reason: "DeletionDelay", message: `waits until ${rfc3339(requeueAt)} (spec.deletionDelay)` };
}

export function summarizeWaits(waits: Wait[]): ItemRemovalPlan["pending"] {
  if (waits.length === 0) return undefined;
  waits.sort((a, b) => REASONS.indexOf(a.reason) - REASONS.indexOf(b.reason));
  const messages = waits.slice(0, MAX_LISTED_WAITS).map(({ message }) => message);
  if (waits.length > messages.length) messages.push(`Deletions wait on ${waits.length} clusters in total`);
  return { reason: waits[0]!.reason, message: messages.join(". ").slice(0, 4096) };
}

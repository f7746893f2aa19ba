/** Reconciles a ReleaseSet: resolves its sources, plans, writes the status, then updates Releases. @module */
import {
  type Cluster,
  CONFIG_MAPS,
  type ConfigMap,
  GIT_REPOSITORIES,
  type GitRepository,
  type Grant,
  type GrantLister,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SET_UPDATED_AT,
} from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import type { ArtifactStore } from "../../shared/render/artifact/mod.ts";
import { type Action, type EventRecorder, findCondition } from "../../shared/kube/controller/mod.ts";
import { hasReason, type Informer, type KubeClient, StatusError } from "../../shared/kube/client/mod.ts";
import { nextOpening, usesExpressions, validateWindow } from "../../shared/api/releaseset/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import type { HeartbeatMonitor } from "../../shared/status/heartbeat/mod.ts";
import type { WriteThroughCache } from "../../shared/status/release/mod.ts";
import { deleteAbandonedSnapshots } from "./sources/abandoned_snapshots.ts";
import { CommitResolver, unusedSnapshots } from "./sources/commits.ts";
import { checkClusterGrant, listUsableClusters } from "./granted.ts";
import { listRepositoryReleases, listSetReleases, listSharedSnapshots, listSnapshots } from "./indexes.ts";
import { deleteIfUnchanged, recordUpdate, writeRelease } from "./members.ts";
import { findParentWait } from "../common/parent/mod.ts";
import { getSourceArtifact } from "../common/source_use/mod.ts";
import { describeChild } from "./sources/parent.ts";
import { planRollout } from "./plan/plan.ts";
import { planRemoval } from "./removal/removal.ts";
import { type ItemRemovalPlan, REMOVED, RemovedItems } from "./removal/removed_items.ts";
import { type Registries, resolveSources } from "./sources/resolve_sources.ts";
import { isFullyClaimed } from "./removal/successors.ts";
import { nextStatus, waitingStatus } from "./status.ts";
import { groupByCluster } from "./observe/cluster_state.ts";
import { InputRevision } from "./input_revision.ts";
import { type Item, ItemLister, ResolvedReleaseSet } from "../common/release_set/mod.ts";
import { type ObservedMember, observeMembers, type RecentWrite, type RejectedWrite } from "./observe/members.ts";
import { awaitsHeartbeat, getObservedSince, recordOutage } from "./observe/observed_health.ts";
import { awaitsRestore } from "./sources/restore.ts";
import { setLabel } from "./names.ts";
import {
  formatCount,
  formatNames,
  ignoreNotFound,
  inParallel,
  RELIST_POLL_MS,
  sha256,
  updateStatus,
} from "../common/mod.ts";

/**
 * Requeue delays with and without running updates. Release status changes trigger no reconcile, so the controller
 * polls its cache. Together with the delay of a Release's own status, each must stay below 10 s.
 */
const BUSY_MS = 1_000;
const IDLE_MS = 7_000;
/** How long the ConfigMaps that overrides reference are cached. */
const CONFIG_MAP_TTL_MS = 10_000;

interface ReleaseSetReconcilerDeps {
  client: KubeClient;
  artifacts: Pick<ArtifactStore, "pathDigest" | "files">;
  events: EventRecorder;
  clock: Clock;
  writeCache: WriteThroughCache;
  heartbeats?: HeartbeatMonitor;
  sets: Informer<ReleaseSet>;
  releases: Informer<Release>;
  clusters: Informer<Cluster>;
  repositories: Informer<GitRepository>;
  registries: Registries;
  grants: Informer<Grant>;
  listGrants: GrantLister;
}

/** State cached for one set between reconciles. Losing it costs only extra requests. */
interface SetCache {
  uid: string;
  desired?: ResolvedReleaseSet;
  maps?: { at: number; found: Map<string, ConfigMap> };
  commits: CommitResolver;
  items: ItemLister;
  inputs: InputRevision;
  written: Map<string, RecentWrite>;
  rejected: Map<string, RejectedWrite>;
}

export class ReleaseSetReconciler {
  readonly #caches = new Map<string, SetCache>();

  constructor(private readonly deps: ReleaseSetReconcilerDeps) {}

  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const { client, clock, writeCache, sets, releases, clusters, heartbeats } = this.deps;
    const cached = sets.get(key);
    // Releases outlive their set, so that deleting a set never removes workloads from the clusters.
    if (!cached || cached.metadata.deletionTimestamp) {
      this.#caches.delete(key);
      await deleteAbandonedSnapshots(client, key, listSharedSnapshots(this.deps.repositories, key), signal);
      return { await: "change" };
    }
    const set = writeCache.newest(cached);
    const now = clock.now();
    const cache = this.#getCache(key, set);
    const namespace = set.metadata.namespace ?? "";
    const usable = listUsableClusters(this.deps, set);
    const snapshots = listSnapshots(this.deps.repositories, set);
    const informers = [
      releases,
      clusters,
      this.deps.grants,
      this.deps.repositories,
      ...Object.values(this.deps.registries),
    ];
    if (awaitsRestore(set, informers, snapshots)) {
      const message = "Restored from a backup; waiting for the sources to be fetched";
      await this.#writeStatus(set, waitingStatus(set, message, set.status?.sources ?? [], now), signal);
      return { after: RELIST_POLL_MS };
    }
    const stop = async (message: string, reason?: "LimitExceeded"): Promise<Action> => {
      await this.#writeStatus(set, waitingStatus(set, message, set.status?.sources ?? [], now, reason), signal);
      return { after: IDLE_MS };
    };
    const listing = await cache.items.list(this.deps, set);
    if ("error" in listing) return await stop(listing.error);
    const resolved = await this.#resolveSet(set, listing.items, cache, signal);
    const desired = resolved.resolve(usable);
    if (typeof desired === "string") return await stop(desired, "LimitExceeded");
    const child = describeChild(this.deps, set, desired);
    const deps = { ...this.deps, commits: cache.commits };
    const { pins, sources, waiting, ...revisions } = await resolveSources(deps, resolved, desired, signal);
    if (waiting !== undefined) {
      await this.#writeStatus(set, waitingStatus(set, waiting, sources, now), signal);
      return { after: IDLE_MS };
    }
    const { members, unmatched } = observeMembers({
      set,
      desired,
      pins,
      releases: listSetReleases(releases, `${namespace}/${setLabel(set.metadata.name)}`),
      release: (name) => releases.get(`${namespace}/${name}`),
      checkGrant: (release) => checkClusterGrant(this.deps, release),
      written: cache.written,
      rejected: cache.rejected,
      heartbeats,
      now: clock.monotonic(),
    });
    const { spec } = set;
    const removed = new RemovedItems(set, groupByCluster(members), unmatched, usable, this.deps.repositories);
    const inputs = usesExpressions(spec) ? cache.inputs.next(removed.clusters, set.status?.inputs) : undefined;
    // Switching to Delete removes items that finished steps have kept, so it starts a rollout.
    const policy = spec.items && spec.onUnmatch === "Delete" ? spec.onUnmatch : "";
    const revision = inputs ? sha256(resolved.revision + inputs.revision + policy).slice(0, 12) : revisions.revision;
    // An upgrade of Convoy must not reopen finished steps.
    const status = set.status?.revision === revisions.legacyRevision && !inputs
      ? { ...set.status, revision }
      : set.status;
    const isSame = status?.revision === revision;
    // A commit that changes no files can still change the set, and `status.sources` would report it as rolled out.
    if (child && (!isSame || !equalJson(sources, status?.sources ?? []))) {
      const wait = await findParentWait({ ...this.deps, signal }, child);
      if (wait && !wait.isBrief) await stop(wait.message);
      // The pins must not come from a commit that arrived after the one that was checked.
      const hasMoved = child.reads.some(({ use, revision }) =>
        getSourceArtifact(use, this.deps)?.revision !== revision
      );
      if (wait || hasMoved) return { after: BUSY_MS };
    }
    const startedAt = isSame ? Date.parse(status.startedAt ?? "") || now : now;
    const matched = members.map((m) => m.key);
    const isOutdated = listing.isOutdated || desired.some(({ content }) => "isCollision" in content);
    const restored = status?.restoreRevision !== undefined;
    const removal = planRemoval({ spec, unmatched, matched, before: status?.unmatched, restored, isOutdated, now });
    const states = removed.observe(removal);
    const plan = planRollout({
      members: states,
      strategy: spec.strategy,
      now,
      startedAt,
      done: isSame ? (status.steps ?? []).map((s) => s.finishedAt !== undefined) : [],
      finishedAt: isSame && status.finishedAt ? Date.parse(status.finishedAt) : undefined,
      observedSince: getObservedSince(set, now),
      approved: spec.approvals?.step?.revision === revision ? spec.approvals.step.step : 0,
      suspended: spec.suspend,
      opensAt: findNextWindow(set, now),
      emptyMessage: (spec.items ?? spec.where) && "spec.clusters, spec.items and spec.where select nothing",
    });
    if (heartbeats && awaitsHeartbeat(heartbeats, set, plan, members)) return { after: BUSY_MS };
    const { pending, ...removals } = removed.plan(removal, plan);
    const results = { revision, inputs, sources, startedAt, members: states, plan, removal, pending, now };
    const next = nextStatus({ ...set, ...(status && { status }) }, results);
    if (heartbeats) recordOutage(heartbeats, next, plan, members, now);
    // The status is written first, so that a stale set causes a conflict before any Release changes.
    await this.#writeStatus(set, next, signal);

    const toUpdate = new Set(plan.toUpdate);
    const updates = members.filter((m) =>
      (toUpdate.has(m.cluster) && !m.current && !m.excluded) || (m.needsPin && !spec.suspend)
    );
    await inParallel(removals.mark, async (release) => void await recordUpdate(client, release, now, signal, REMOVED));
    // A new Release must exist before an updated one drops the objects that move to it.
    await this.#writeReleases(set, updates.filter((m) => !m.live), cache, signal);
    await this.#writeReleases(set, updates.filter((m) => m.live), cache, signal);
    await this.#deleteReleases(set, removals.delete, signal);
    const isReferenced = (key: string) => listRepositoryReleases(releases, key).length > 0;
    const unused = unusedSnapshots(snapshots, pins, isReferenced);
    await inParallel(unused, (item) => deleteIfUnchanged(client, GIT_REPOSITORIES, item, signal));
    const busy = updates.length + removals.mark.length > 0 || next.clusters!.progressing > 0 ||
      heartbeats?.isStarting && heartbeats.describeStale("drift");
    const due = Math.min(plan.requeueAt ?? Infinity, removal.requeueAt ?? Infinity) - now;
    return { after: Math.max(100, Math.min(busy ? BUSY_MS : IDLE_MS, due)) };
  }

  async #writeStatus(set: ReleaseSet, status: NonNullable<ReleaseSet["status"]>, signal: AbortSignal): Promise<void> {
    const stored = await updateStatus(this.deps.client, RELEASE_SETS, set, status, signal);
    if (stored !== set) this.deps.writeCache.record(stored);
    this.#emitEvents(set, stored);
  }

  #getCache(key: string, { metadata: { uid = "" } }: ReleaseSet): SetCache {
    let cache = this.#caches.get(key);
    if (cache?.uid !== uid) {
      this.#caches.set(
        key,
        cache = {
          uid,
          written: new Map(),
          rejected: new Map(),
          commits: new CommitResolver(),
          items: new ItemLister(),
          inputs: new InputRevision(),
        },
      );
    }
    return cache;
  }

  async #resolveSet(
    set: ReleaseSet,
    items: readonly Item[] | undefined,
    cache: SetCache,
    signal: AbortSignal,
  ): Promise<ResolvedReleaseSet> {
    const names = new Set((set.spec.overrides ?? []).flatMap((o) => o.configMap?.name ?? []));
    const now = this.deps.clock.monotonic();
    const isFresh = cache.desired?.set.metadata.generation === set.metadata.generation;
    if (!cache.maps || !isFresh || now - cache.maps.at >= CONFIG_MAP_TTL_MS) {
      const found = new Map<string, ConfigMap>();
      for (const name of names) {
        const key = { namespace: set.metadata.namespace ?? "", name };
        const map = await ignoreNotFound(this.deps.client.get<ConfigMap>(CONFIG_MAPS, key, { signal }));
        if (map) found.set(name, map);
      }
      const version = (maps: Map<string, ConfigMap>) =>
        [...maps].map(([name, { metadata }]) => `${name} ${metadata.uid} ${metadata.resourceVersion}`).join();
      const same = cache.maps && version(cache.maps.found) === version(found);
      cache.maps = { at: now, found: same ? cache.maps!.found : found };
    }
    if (!isFresh || cache.desired!.maps !== cache.maps.found || cache.desired!.items !== items) {
      cache.desired = new ResolvedReleaseSet(set, cache.maps.found, items);
    }
    return cache.desired!;
  }

  async #writeReleases(
    set: ReleaseSet,
    members: readonly ObservedMember[],
    cache: SetCache,
    signal: AbortSignal,
  ): Promise<void> {
    const { client, clock } = this.deps;
    await inParallel(members, async ({ key, cluster, item, content, live, needsPin }) => {
      const { digest } = content!;
      // Pinning a Release to the revision that it already runs does not restart its soak time.
      const updatedAt = needsPin && Date.parse(live?.metadata.annotations?.[SET_UPDATED_AT] ?? "") || clock.now();
      try {
        const stored = await writeRelease(
          client,
          { set, cluster, item, content: content!, live, now: updatedAt },
          signal,
        );
        cache.written.set(key, {
          digest,
          resourceVersion: stored.metadata.resourceVersion ?? "",
          at: clock.monotonic(),
        });
      } catch (error) {
        // The cached Release is stale. The next reconcile retries with the current one.
        if (hasReason(error, "Conflict")) return;
        if (!(error instanceof StatusError) || error.code >= 500 || error.code === 429) throw error;
        cache.rejected.set(key, { digest, message: error.message, at: clock.monotonic() });
      }
    });
  }

  async #deleteReleases(set: ReleaseSet, groups: ItemRemovalPlan["delete"], signal: AbortSignal): Promise<void> {
    const { client, clock, events } = this.deps;
    const deleted: Release[] = [];
    const soaks = set.spec.strategy.steps?.some(({ soak }) => soak);
    await inParallel(groups, async ({ releases: candidates, remaining, claimants }) => {
      const releases: Release[] = [];
      for (const release of candidates) {
        if (!claimants || await isFullyClaimed(client, release, claimants, signal)) releases.push(release);
      }
      if (releases.length === 0) return;
      // A deleted Release cannot record when the cluster's soak period starts.
      if (!soaks || !remaining || await recordUpdate(client, remaining, clock.now(), signal)) deleted.push(...releases);
    });
    await inParallel(deleted, (release) => deleteIfUnchanged(client, RELEASES, release, signal));
    if (deleted.length === 0) return;
    const names = formatNames(deleted.map((r) => r.metadata.name));
    events.event(set, "Normal", "Deleted", `Deleted ${formatCount(deleted.length, "Release")}: ${names}`);
  }

  #emitEvents(before: ReleaseSet, after: ReleaseSet): void {
    for (const type of ["RolloutSucceeded", "DeletionBlocked", "EmptySteps"]) {
      const [a, b] = [before, after].map((s) => findCondition(s.status?.conditions, type));
      // Every rollout that skips a step gets its own warning.
      const repeats = type === "EmptySteps" &&
        (a?.message !== b?.message || before.status?.revision !== after.status?.revision);
      if (!b || (a?.status === b.status && a.reason === b.reason && !repeats)) continue;
      const isWarning = b.status === "False" || type !== "RolloutSucceeded";
      const reason = type === "DeletionBlocked" ? type : b.reason;
      this.deps.events.event(after, isWarning ? "Warning" : "Normal", reason, b.message);
    }
    for (const step of after.status?.steps ?? []) {
      const known = before.status?.revision === after.status?.revision &&
        before.status?.steps?.[step.step - 1]?.approvedBy;
      if (step.approvedBy === undefined || known === step.approvedBy) continue;
      this.deps.events.event(after, "Normal", "Approved", `Step ${step.step} was approved by ${step.approvedBy}`);
    }
  }
}

/** Returns when the next window opens. Invalid windows, which Convoy's own API server rejects, never open. */
function findNextWindow({ spec }: ReleaseSet, now: number): number | undefined {
  const windows = spec.strategy.windows ?? [];
  const valid = windows.filter((window) => !validateWindow(window));
  return windows.length > 0 && valid.length === 0 ? undefined : nextOpening(valid, now);
}

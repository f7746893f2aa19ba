/** Reconciles a ReleaseSet: resolves its newest revision, observes its Releases, plans, then writes. @module */
import {
  type Cluster,
  clusterKey,
  isRetryPending,
  pendingSetFetch,
  type Release,
  RELEASE_SETS,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import { readChanges } from "../../shared/api/history/mod.ts";
import { nextOpening, selectsCluster, usesExpressions, validateWindow } from "../../shared/api/releaseset/mod.ts";
import { isFromBackup, listActivePins } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import type { Action } from "../../shared/kube/controller/mod.ts";
import { RELIST_POLL_MS, updateStatus } from "../common/mod.ts";
import { findParentWait } from "../common/parent/mod.ts";
import type { SourcePins } from "../common/release_set/mod.ts";
import { getSourceArtifact } from "../common/source_use/mod.ts";
import type { SetDeps } from "./deps.ts";
import { planEnvironments } from "./environments/plan.ts";
import { describeUnconfirmed, hasEnded, planEndedRemoval } from "./environments/removal.ts";
import { emitEvents } from "./events.ts";
import { Fleet } from "./fleet.ts";
import { checkClusterGrant, listUsableClusters } from "./granted.ts";
import { listMembers, listSharedSnapshots, listSnapshots } from "./indexes.ts";
import { InstallPreviews } from "./install_previews.ts";
import type { ObservedCluster } from "./observe/cluster_state.ts";
import { awaitsHeartbeat, getObservedSince, recordOutage } from "./observe/observed_health.ts";
import { StepCycles } from "./observe/step_cycles.ts";
import { type CheckReader, type Plan, type PlanInput, planRollout, SoakTimer } from "./plan/mod.ts";
import { DelayTimer } from "./removal/delay_timer.ts";
import { describeDisplaced, listDisplaced } from "./removal/displaced.ts";
import { describeParentLimit } from "./removal/parent_limit.ts";
import { planRemoval, type Removal } from "./removal/removal.ts";
import { checkUninstalls } from "./removal/uninstalls.ts";
import { type CurrentInputs, InputReader, type InputWait } from "./revisions/current_inputs.ts";
import { digestInputs } from "./revisions/legacy.ts";
import { digestLayout } from "./revisions/newest.ts";
import { applyRetention } from "./revisions/retention.ts";
import { type Revisions, RevisionStore } from "./revisions/store.ts";
import { deleteAbandonedSnapshots } from "./sources/abandoned_snapshots.ts";
import { deleteUnusedPins } from "./sources/delete_unused_pins.ts";
import { hasUnlistedImage } from "./sources/images.ts";
import { pinInPlace } from "./sources/pin_in_place.ts";
import { listPinnedArtifacts } from "./sources/pinned_artifacts.ts";
import { deleteAbandonedReferences } from "./sources/reference_store.ts";
import { awaitsRestore } from "./sources/restore.ts";
import { nextStatus, waitingStatus } from "./status.ts";
import { type FetchedSyncRequest, readSyncRequest } from "./sync_request.ts";
import { addPendingChanges, listPendingInstalls } from "./upcoming.ts";
import { listUpdates, ReleaseWriter } from "./writes.ts";

/**
 * Requeue delays with and without running updates. Release status changes trigger no reconcile, so the controller
 * polls its cache. Together with the delay of a Release's own status, each must stay below 10 s.
 */
const BUSY_MS = 1_000;
const IDLE_MS = 7_000;

/** State cached for one set between reconciles. Losing it costs extra requests, and soak time since its last record. */
interface SetCache {
  uid: string;
  /** `spec.clusters.namespace`, from which the cached revisions build their Releases. */
  clusterNamespace: string | undefined;
  inputs: InputReader;
  store: RevisionStore;
  writer: ReleaseWriter;
  previews: InstallPreviews;
  soakTimer: SoakTimer;
  delayTimer: DelayTimer;
  inputsDigest?: { key: string; value: string };
}

/** One reconcile of a set. */
interface Pass {
  set: ReleaseSet;
  cache: SetCache;
  /** The Clusters that `spec.clusters` selects, by name. */
  selected: readonly Cluster[];
  revisions: Revisions;
  /** The sync request whose fetches had finished before the sources were read. */
  sync: FetchedSyncRequest | undefined;
  now: number;
  signal: AbortSignal;
}

export class ReleaseSetReconciler {
  readonly #caches = new Map<string, SetCache>();
  readonly #cycles: StepCycles;
  readonly #findCluster = (release: Release): Cluster | undefined => this.deps.clusters.get(clusterKey(release));

  constructor(private readonly deps: SetDeps) {
    this.#cycles = new StepCycles(deps);
  }

  async reconcile(key: string, signal: AbortSignal): Promise<Action> {
    const { client, clock, writeCache, sets, releases, clusters, grants, repositories, registries } = this.deps;
    const cached = sets.get(key);
    // Releases outlive their set, so that deleting a set never removes workloads from the clusters.
    if (!cached || cached.metadata.deletionTimestamp) {
      this.#caches.get(key)?.previews.close();
      this.#caches.delete(key);
      this.deps.checks.forget(key);
      await deleteAbandonedSnapshots(client, key, listSharedSnapshots(repositories, key), signal);
      await deleteAbandonedReferences(client, key, signal);
      return { await: "change" };
    }
    const set = writeCache.newest(cached);
    const now = clock.now();
    const informers = [releases, clusters, grants, repositories, ...Object.values(registries)];
    if (awaitsRestore(set, informers, listSnapshots(repositories, set))) {
      const message = "Restored from a backup; waiting for the sources to be fetched";
      await this.#writeStatus(set, waitingStatus(set, { reason: "WaitingForSource", message }, now), signal);
      return { after: RELIST_POLL_MS };
    }
    const cache = this.#getCache(key, set);
    const selected = listUsableClusters(this.deps, set)
      .filter((cluster) => !cluster.metadata.deletionTimestamp && selectsCluster(set.spec.clusters, cluster))
      .sort((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
    const sync = readSyncRequest(this.deps, set, () => listMembers(releases, set));
    const pass: Pass = { set, cache, selected, sync, revisions: await cache.store.load(set), now, signal };

    const inputs = await this.#resolveNewest(pass);
    if (!inputs) return { after: BUSY_MS };
    if (pendingSetFetch(set) && "desired" in inputs && hasUnlistedImage(set, inputs.sources.sources)) {
      pass.sync = undefined;
    }
    // The steps continue with the stored revisions while a new one cannot be recorded, so that a rollback still works.
    const { progress, loaded } = pass.revisions;
    const canContinue = loaded.has(progress.revisions[0]?.revision ?? "") &&
      set.status?.stepLayout === digestLayout(set) && set.status.restoreRevision === undefined;
    if ("message" in inputs && !canContinue) {
      await this.#writeStatus(set, waitingStatus(set, inputs, now), signal);
      return { after: IDLE_MS };
    }
    return await this.#rollOut(pass, inputs);
  }

  /** Records a new revision if the inputs have changed. Returns undefined if the attempt is to be repeated shortly. */
  async #resolveNewest(
    { set, cache, selected, revisions, now, signal }: Pass,
  ): Promise<CurrentInputs | InputWait | undefined> {
    const { stepLayout = digestLayout(set), sources = [] } = set.status ?? {};
    const lastStep = (set.spec.strategy.steps?.length ?? 0) + 1;
    if (listActivePins(set, now).some(({ step }) => step > lastStep || stepLayout !== digestLayout(set))) {
      const message = "spec.strategy.steps has changed since a step was pinned, or has no such step, so the pin may " +
        "mean other clusters now: revert that change, or run convoy unpin";
      return { reason: "PinOutdated", message };
    }
    const inputs = await cache.inputs.read(this.deps, set, selected, signal);
    if ("message" in inputs) return inputs;
    const isNew = cache.store.isNew(set, revisions, inputs, selected);
    // A commit that changes no files can still change the set, and `status.sources` would report it as rolled out.
    if (inputs.child && (isNew || !equalJson(inputs.sources.sources, sources))) {
      const wait = await findParentWait({ ...this.deps, signal }, inputs.child);
      if (wait && !wait.isBrief) return { reason: "WaitingForSource", message: wait.message };
      // The pins must not come from a commit that arrived after the one that was checked.
      const hasMoved = inputs.child.reads.some(({ use, revision }) =>
        getSourceArtifact(use, this.deps)?.revision !== revision
      );
      if (wait || hasMoved) return undefined;
    }
    if (isNew) await cache.store.add(set, revisions, inputs, selected);
    else cache.store.keep(revisions, inputs);
    return inputs;
  }

  async #rollOut(pass: Pass, newest: CurrentInputs | InputWait): Promise<Action> {
    const { set, cache, selected, revisions, now, signal } = pass;
    const { heartbeats } = this.deps;
    const inputs = "message" in newest ? undefined : newest;
    await cache.store.include(revisions, selected);
    const fleet = this.#observe(pass, inputs);
    fleet.removal = await this.#planRemoval(pass, fleet, inputs);
    const plan = this.#plan(pass, fleet, inputs);
    const addedSince = cache.delayTimer.retainAddedSince(set, now, {
      removes: fleet.unmatched.length > 0,
      adds: listUpdates(set, fleet, plan).some(({ member }) => !member.live),
    });
    if (heartbeats && awaitsHeartbeat(heartbeats, set, plan, (id) => fleet.observe(id))) return { after: BUSY_MS };

    const cycle = await this.#cycles.describe(set);
    if (cycle) plan.message += `; ${cycle}`;
    const assigned = fleet.assign(plan);
    const removals = fleet.findRemovedItems(assigned).plan(fleet.removal, plan);
    const displaced = listDisplaced(set, fleet.members, assigned, this.deps.repositories);
    const isWindowOpen = fleet.ended.length > 0 && findNextWindow(set, now) === now;
    const ended = planEndedRemoval(set, fleet.ended, { findCluster: this.#findCluster, now, isWindowOpen });
    removals.delete.push(...displaced, ended);
    const clusters = fleet.observe(plan.progress.revisions[0]!.revision);
    const installs = listPendingInstalls(set, fleet, plan);
    const steps = await cache.previews.update(set, addPendingChanges(set, fleet, plan), installs);
    const progress = applyRetention(set.spec, { ...plan.progress, steps });
    const retained = [
      ...inputs ? [inputs.sources.pins] : [],
      ...progress.revisions.flatMap(({ revision, renderRef }) =>
        renderRef && revisions.loaded.get(revision)?.pins || []
      ),
    ];
    const requested = "message" in newest ? newest.artifacts ?? [] : newest.sources.artifacts;
    const status = nextStatus(set, {
      plan: { ...plan, progress },
      pinnedArtifacts: listPinnedArtifacts(requested, retained),
      clusters,
      assigned,
      sources: inputs?.sources.sources ?? set.status?.sources ?? [],
      inputsDigest: inputs && usesExpressions(set.spec) ? getInputsDigest(pass, inputs) : set.status?.inputs?.digest,
      itemsRevision: inputs ? inputs.itemsRevision : set.status?.itemsRevision,
      removal: fleet.removal,
      addedSince,
      pending: describeDisplaced(displaced) ?? removals.pending ?? ended.pending,
      sync: inputs || pass.sync?.error ? pass.sync : undefined,
      wait: "message" in newest ? newest : undefined,
      now,
    });
    const soaking = set.spec.strategy.onChange === "Queue" ? assigned : clusters;
    if (heartbeats) recordOutage(heartbeats, status, plan, soaking.flatMap(({ members }) => members), now);
    // The status is written first, so that a stale set causes a conflict before any Release changes.
    const stored = await this.#writeStatus(set, status, signal);
    const hasUpdated = await cache.writer.execute(set, fleet, plan, removals, signal);
    await cache.store.deleteUnused(stored);
    await cache.previews.deleteUnused(stored);
    await this.#maintainPins(pass, assigned, inputs && retained);

    const isBusy = hasUpdated || status.clusters!.progressing > 0 ||
      plan.progress.steps.some(({ state }) => state === "Progressing") ||
      (heartbeats?.isStarting && heartbeats.describeStale("drift"));
    const due = Math.min(plan.requeueAt ?? Infinity, fleet.removal.requeueAt ?? Infinity) - now;
    return { after: Math.max(100, Math.min(isBusy ? BUSY_MS : IDLE_MS, due)) };
  }

  #observe(
    { set, cache, selected, revisions: { progress, loaded }, now }: Pass,
    inputs: CurrentInputs | undefined,
  ): Fleet {
    const { releases, repositories, heartbeats, clock } = this.deps;
    const { namespace = "" } = set.metadata;
    const { steps = [] } = set.spec.strategy;
    const ids = progress.revisions.map(({ revision }) => revision);
    const input = {
      set,
      clusters: selected.map((object) => ({
        object,
        steps: steps.map((step) => selectsCluster(step.clusters, object)),
      })),
      revisions: ids,
      releases: listMembers(releases, set),
      release: (name: string) => releases.get(`${namespace}/${name}`),
      checkGrant: checkClusterGrant.bind(undefined, this.deps),
      written: cache.writer.written,
      rejected: cache.writer.rejected,
      heartbeats,
      now,
      monotonicNow: clock.monotonic(),
    };
    // The current inputs yield the same Releases as the newest revision, and also know the latest commit.
    const revisions = inputs ? new Map(loaded).set(ids[0]!, inputs.candidate) : loaded;
    const isEnded = inputs && ((release: Release) => hasEnded(set, inputs, release, this.#findCluster));
    return new Fleet(input, revisions, repositories, isEnded);
  }

  async #planRemoval(
    { set, cache, selected, revisions, signal }: Pass,
    { members, unmatched }: Fleet,
    inputs: CurrentInputs | undefined,
  ): Promise<Removal> {
    const { clock } = this.deps;
    const isOutdated = inputs?.isOutdated ?? true;
    const matched = members.map(({ key }) => key);
    const membership = { clusters: selected, unmatched, total: matched.length + unmatched.length };
    const parentLimit = await describeParentLimit({ ...this.deps, signal }, set, membership);
    const before = set.status?.unmatched;
    const restored = set.status?.restoreRevision !== undefined;
    const now = clock.now();
    const { delayTimer } = cache;
    delayTimer.advanceTo(clock.monotonic(), isOutdated);
    const measure = (checkpointMs: number | undefined): number => delayTimer.measure(checkpointMs);
    const uninstalls = inputs && await checkUninstalls(this.deps, {
      resolved: inputs.resolved,
      revisions: revisions.progress.revisions.flatMap(({ revision }) => revisions.loaded.get(revision) ?? []),
      selected,
      members,
      unmatched,
      addedSince: delayTimer.getAddedSince(set, now),
    }, signal);
    if (uninstalls) uninstalls.doubt = describeUnconfirmed(inputs, unmatched) ?? uninstalls.doubt;
    const guards = { before, restored, isOutdated, parentLimit, uninstalls };
    const names = selected.map(({ metadata }) => metadata.name);
    return planRemoval({ ...guards, spec: set.spec, unmatched, matched, selected: names, measure, now });
  }

  #plan(pass: Pass, fleet: Fleet, inputs: CurrentInputs | undefined): Plan {
    const isNewestUncertain = inputs === undefined;
    const { set, cache, revisions: { progress, finishedBeforeUpgrade }, sync, now } = pass;
    // Releases that follow their source wait for the newest template, so a queued step could not finish an older one.
    const restarts = set.spec.strategy.commits === "Follow" &&
      (getOwner(set) ?? set.spec.items?.git?.files) !== undefined;
    const { spec, status } = set;
    const input: PlanInput = {
      name: set.metadata.name,
      spec: restarts ? { ...spec, strategy: { ...spec.strategy, onChange: "Restart" } } : spec,
      status,
      changes: readChanges(set),
      isFromBackup: (time) => isFromBackup(set, time),
      progress,
      observe: (revision) => fleet.observe(revision),
      readCheck: this.#createCheckReader(pass, fleet),
      soakTimer: cache.soakTimer.advanceTo(this.deps.clock.monotonic()),
      now,
      opensAt: findNextWindow(set, now),
      observedSince: getObservedSince(set, now),
      isRetryRequested: !isNewestUncertain && sync !== undefined && sync.error === undefined && isRetryPending(set),
      isNewestUncertain,
      finishedBeforeUpgrade,
    };
    return spec.items?.pullRequests ? planEnvironments(input, fleet, inputs?.pullRequests) : planRollout(input);
  }

  #createCheckReader({ set, selected, revisions }: Pass, fleet: Fleet): CheckReader {
    const clusters = new Map(selected.map((cluster) => [cluster.metadata.name, cluster]));
    const find = (name: string) => {
      const cluster = clusters.get(name);
      const members = fleet.find(revisions.progress.revisions[0]!.revision, name)?.members;
      const spec = members?.find(({ content }) => content)?.content?.spec;
      // A check before the step also runs for a cluster that has no Release yet.
      const desired = spec && { metadata: { name: set.metadata.name, namespace: set.metadata.namespace }, spec };
      return cluster && { cluster, release: members?.find(({ live }) => live)?.live ?? desired as Release | undefined };
    };
    return this.deps.checks.reader(set, find);
  }

  /**
   * Pins the Releases that the plan leaves behind, and deletes the pins that are no longer retained.
   * @param retained is undefined while the inputs are being fetched, because their snapshots are not pinned yet
   */
  async #maintainPins(
    { set, cache: { inputs, writer }, signal }: Pass,
    clusters: readonly ObservedCluster[],
    retained: readonly SourcePins[] | undefined,
  ): Promise<void> {
    const deps = { ...this.deps, sourceCache: inputs.sourceCache };
    await pinInPlace(
      deps,
      set,
      clusters.flatMap(({ members }) => members).filter(({ key }) => !writer.written.has(key)),
      signal,
    );
    if (retained) await deleteUnusedPins(deps, set, retained, signal);
  }

  async #writeStatus(
    set: ReleaseSet,
    status: NonNullable<ReleaseSet["status"]>,
    signal: AbortSignal,
  ): Promise<ReleaseSet> {
    const stored = await updateStatus(this.deps.client, RELEASE_SETS, set, status, signal);
    if (stored !== set) this.deps.writeCache.record(stored);
    emitEvents(this.deps.events, set, stored);
    return stored;
  }

  #getCache(key: string, set: ReleaseSet): SetCache {
    const { uid = "" } = set.metadata;
    const known = this.#caches.get(key);
    const clusterNamespace = set.spec.clusters.namespace;
    if (known?.uid === uid && known.clusterNamespace === clusterNamespace) return known;
    known?.previews.close();
    const store = new RevisionStore(this.deps);
    const cache = {
      uid,
      clusterNamespace,
      store,
      inputs: new InputReader(set),
      writer: new ReleaseWriter(this.deps),
      previews: new InstallPreviews(this.deps, key),
      soakTimer: new SoakTimer(),
      delayTimer: new DelayTimer(),
    };
    this.#caches.set(key, cache);
    return cache;
  }
}

/** Returns `status.inputs.digest`. It covers every Release, so it is computed only if the revision or the Clusters change. */
function getInputsDigest({ cache, selected, revisions }: Pass, inputs: CurrentInputs): string {
  const key = [revisions.progress.revisions[0]!.revision, ...selected.map(({ metadata }) => metadata.name)].join();
  if (cache.inputsDigest?.key !== key) cache.inputsDigest = { key, value: digestInputs(inputs) };
  return cache.inputsDigest.value;
}

/** Returns when the next window opens. Invalid windows, which Convoy's own API server rejects, never open. */
function findNextWindow({ spec }: ReleaseSet, now: number): number | undefined {
  const windows = spec.strategy.windows ?? [];
  const valid = windows.filter((window) => !validateWindow(window));
  return windows.length > 0 && valid.length === 0 ? undefined : nextOpening(valid, now);
}

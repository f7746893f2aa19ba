/** The `releaseset` role: its informers and the events that enqueue a ReleaseSet. @module */
import {
  type Cluster,
  type GitRepository,
  listSourceUses,
  ORIGINAL_REPOSITORY_ANNOTATION,
  pendingSetFetch,
  type Release,
  RELEASE_SETS,
  type ReleaseSet,
  sourceObjectKey,
  SYNC_REQUESTED_AT,
  watchGrants,
} from "../../shared/api/mod.ts";
import { hasUnfinishedRollback } from "../../shared/api/state/mod.ts";
import { type Action, type Enqueue, findCondition } from "../../shared/kube/controller/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { type Informer, keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import { arePathsUnchanged } from "../../shared/hub/unaffected/mod.ts";
import type { Role, RoleContext } from "../../shared/role/mod.ts";
import { WriteThroughCache } from "../../shared/status/release/mod.ts";
import { CheckRunner } from "./checks/mod.ts";
import { IdleSets } from "./idle/idle_sets.ts";
import { addIndexes, findOwningSets, listInNamespace } from "./indexes.ts";
import { isSharedSnapshot, owningSetKey, SNAPSHOT_OWNER } from "../../shared/releaseset/names.ts";
import { ReleaseSetReconciler } from "./reconcile.ts";
import { watchData } from "./sources/data_watches.ts";
import { listReferenceOwners } from "./sources/reference_store.ts";
import { exportConditions, getAllowedHosts, pruneDownloads, runRoleController } from "../common/mod.ts";
import { getReleaseInformers, listInformers, type ReleaseInformers } from "../../shared/release/common/mod.ts";
import { PreviewRenderer } from "../../shared/release/render/preview_renderer.ts";

/** Delay that combines a burst of events, such as the initial list of Clusters, into one reconcile. */
const DEBOUNCE_MS = 200;
/** The same for the Releases of a deleted set, whose cleanup lists all Releases of the namespace. */
const CLEANUP_DELAY_MS = 3_000;
/** The same for finished previews, each batch of which changes the status. */
const PREVIEW_DELAY_MS = 1_000;
/** The delay of the sets whose files a commit leaves unchanged, which lets the others go first. */
const UNAFFECTED_DELAY_MS = 1_000;

/**
 * The queue key whose reconcile deletes the shared Git snapshots that no ReleaseSet uses. A snapshot is a copy of a
 * GitRepository that is fixed at one commit. This key cannot collide with a ReleaseSet's, which includes a namespace.
 */
const SNAPSHOTS_KEY = "snapshots";

type Informers = ReleaseInformers & { sets: Informer<ReleaseSet> };

export const releaseSetRole: Role = { name: "releaseset", group: "controller-manager", run };

async function run(ctx: RoleContext): Promise<void> {
  const informers: Informers = { ...getReleaseInformers(ctx), sets: ctx.informers.for(RELEASE_SETS) };
  addIndexes(informers);
  const writeCache = new WriteThroughCache();
  let queue: Enqueue | undefined;
  const checks = new CheckRunner({
    ...ctx,
    allowExecPlugins: ctx.options.allowExecPlugins,
    credentialPlugins: ctx.options.credentialPlugins,
    listGrants: informers.listGrants,
    hosts: getAllowedHosts(ctx.options),
    onResult: (key) => queue?.addAfter(key, DEBOUNCE_MS),
  });
  const previews = new PreviewRenderer(ctx);
  // The key of a preview is that of its set, followed by one more segment.
  previews.onResult = (key) => queue?.addAfter(key.slice(0, key.lastIndexOf("/")), PREVIEW_DELAY_MS);
  using dataWatches = watchData(ctx);
  const idle = new IdleSets(ctx.clock);
  const reconciler = new ReleaseSetReconciler(
    idle.track({ ...ctx, ...informers, writeCache, checks, dataWatches, previewRenderer: previews }),
  );
  const unfollow = writeCache.follow(informers.sets);
  try {
    await runRoleController(ctx, {
      name: "releaseset",
      informer: informers.sets,
      syncAnnotation: SYNC_REQUESTED_AT,
      waitForInformers: listInformers(informers),
      hasPriority(key) {
        const set = informers.sets.get(key);
        return set !== undefined && hasUnfinishedRollback(set, ctx.clock.now());
      },
      async reconcile(key, { signal }): Promise<Action> {
        if (key !== SNAPSHOTS_KEY) return await idle.run(key, () => reconciler.reconcile(key, signal));
        return await reconciler.snapshots.deleteUnused(signal) ? { await: "change" } : { after: CLEANUP_DELAY_MS };
      },
      addHandlers(enqueue): (() => void)[] {
        queue = enqueue;
        // No event reports a deleted set whose last Release was deleted just before a restart.
        listReferenceOwners(ctx.client, ctx.signal).then(
          (keys) => keys.forEach((key) => enqueue.addAfter(key, CLEANUP_DELAY_MS)),
          (error) => ctx.signal.aborted || ctx.logger.error("Failed to list the Renders of deleted ReleaseSets", error),
        );
        return [
          exportConditions(ctx.metrics, informers.sets),
          pruneDownloads(ctx),
          ...addEventHandlers(informers, reconciler, idle, enqueue),
          idle.start(enqueue),
        ];
      },
    });
  } finally {
    unfollow();
    checks.close();
    previews.close();
  }
}

/** Enqueues sets for Release specs, Cluster metadata and reachability, and source status, but not Release status. */
function addEventHandlers(
  { sets, releases, clusters, repositories, registries, grants }: Informers,
  reconciler: ReleaseSetReconciler,
  idle: IdleSets,
  enqueue: Enqueue,
): (() => void)[] {
  const enqueueAll = (found: ReleaseSet[]) => found.forEach((set) => enqueue.addAfter(keyOf(set), DEBOUNCE_MS));
  const enqueueCleanup = reconciler.snapshots.onRelease = () => enqueue.addAfter(SNAPSHOTS_KEY, CLEANUP_DELAY_MS);
  // The set of a snapshot in another namespace is enqueued even if it is deleted, so that the snapshot is cleaned up.
  const enqueueSnapshotOwner = (repository: GitRepository | undefined) => {
    const key = repository?.metadata.annotations?.[SNAPSHOT_OWNER];
    if (key) enqueue.addAfter(key, DEBOUNCE_MS);
    if (repository && isSharedSnapshot(repository)) enqueueCleanup();
  };
  const enqueueOwner = (release: Release) => {
    const owners = findOwningSets(sets, release);
    enqueueAll(owners);
    // A deleted set is enqueued so that the data which it pinned is deleted with its last Release.
    const key = owners.length === 0 && owningSetKey(release);
    if (key) enqueue.addAfter(key, CLEANUP_DELAY_MS);
    for (const use of listSourceUses(release)) enqueueSnapshotOwner(repositories.get(sourceObjectKey(use)));
  };
  // When a ReleaseSet updates one of its Releases, ignore the resulting watch event. A reconcile would only report that
  // the update has started, and the update has often finished by the next periodic reconcile.
  const isOwnWrite = (release: Release): boolean =>
    findOwningSets(sets, release).some((set) => reconciler.takeOwnWrite(set, release));
  const enqueueNamespace = ({ metadata }: KubeObject) => enqueueAll(listInNamespace(sets, metadata.namespace ?? ""));
  const listReaders = ({ metadata }: KubeObject): ReleaseSet[] =>
    idle.selectAffected(listInNamespace(sets, metadata.namespace ?? ""));
  const enqueueReaders = (old: GitRepository | undefined, repository: GitRepository): void => {
    const isOnlyCommit = old !== undefined && hasSameDetails(old, repository);
    if (!equalJson(old?.status?.handledSyncRequests, repository.status?.handledSyncRequests)) {
      enqueueAll(listInNamespace(sets, repository.metadata.namespace ?? "").filter(pendingSetFetch));
    }
    if (isOnlyCommit && hasSameCommit(old, repository)) return;
    if (repository.metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]) {
      // This GitRepository is a snapshot: a copy that a ReleaseSet has fixed at one commit. Enqueue only the sets that
      // own or share it. Any other set whose template names the snapshot notices the change in its next periodic
      // reconcile.
      const owner = repository.metadata.annotations[SNAPSHOT_OWNER] ?? findOwningSets(sets, repository).map(keyOf)[0];
      // Enqueue nothing until the snapshot has a status, because the sets already poll while they wait for its first
      // fetch. After that, enqueue them with priority, so that they update their Releases before other sets in the
      // queue create more snapshots.
      const isShared = isSharedSnapshot(repository);
      const users = isShared ? reconciler.snapshots.listUsers(repository) : [owner ?? []].flat();
      for (const key of repository.status ? users : []) enqueue.add(key, true);
      if (isShared && users.length === 0) enqueueCleanup();
      return;
    }
    const since = isOnlyCommit ? old.status?.artifact : undefined;
    for (const set of listReaders(repository)) {
      // A commit can also reach a set through its items or its values.
      const paths = since && !set.spec.items && !set.status?.references && set.status?.reads?.[keyOf(repository)];
      const delay = !paths ? DEBOUNCE_MS : arePathsUnchanged(repository, paths, since) ? UNAFFECTED_DELAY_MS : 0;
      enqueue.addAfter(keyOf(set), delay);
    }
  };
  return [
    watchGrants(grants, enqueueNamespace),
    releases.addHandler({
      onAdd: (release) => void (isOwnWrite(release) || enqueueOwner(release)),
      onUpdate(old, release) {
        const isEdited = old.metadata.generation !== release.metadata.generation && !isOwnWrite(release);
        if (isEdited || owningSetKey(old) !== owningSetKey(release)) [old, release].forEach(enqueueOwner);
      },
      onDelete: enqueueOwner,
    }),
    clusters.addHandler({
      onAdd: enqueueNamespace,
      onUpdate(old, cluster) {
        const relevantFields = ({ metadata, spec, status }: Cluster) => [
          spec.freeze,
          metadata.deletionTimestamp,
          metadata.labels,
          metadata.annotations,
          findCondition(status?.conditions, "Reachable")?.status,
        ];
        if (!equalJson(relevantFields(old), relevantFields(cluster))) enqueueNamespace(cluster);
      },
      onDelete: enqueueNamespace,
    }),
    repositories.addHandler({ onAdd: (repository) => enqueueReaders(undefined, repository), onUpdate: enqueueReaders }),
    ...Object.values(registries).map((informer) =>
      informer.addHandler({
        onAdd: (registry) => enqueueAll(listReaders(registry)),
        onUpdate(old, registry) {
          const [before, after] = [old, registry]
            .map(({ status }) => [status?.artifacts, status?.dependencies, status?.handledSyncRequests]);
          if (!equalJson(before, after)) enqueueAll(listReaders(registry));
        },
      })
    ),
  ];
}

/** The `Ready` condition names the commit. */
function hasSameCommit({ status: a }: GitRepository, { status: b }: GitRepository): boolean {
  return a?.artifact?.digest === b?.artifact?.digest && equalJson(a?.conditions, b?.conditions);
}

/** Compares everything else that a set without a sync request reads of a GitRepository. */
function hasSameDetails(a: GitRepository, b: GitRepository): boolean {
  const fields = ["dependencies", "pullRequests"] as const;
  return a.metadata.generation === b.metadata.generation &&
    fields.every((field) => equalJson(a.status?.[field], b.status?.[field]));
}

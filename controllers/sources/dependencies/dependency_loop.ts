/** Runs the dependency controller alongside the main controller of a source role. @module */
import {
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  type HelmRegistry,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SOURCES_BY_KIND,
} from "../../../shared/api/mod.ts";
import type { Enqueue, EventRecorder } from "../../../shared/kube/controller/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { type Informer, keyOf } from "../../../shared/kube/client/mod.ts";
import { MissingDependencyCache } from "../../../shared/render/pipeline/mod.ts";
import { isSharedSnapshot } from "../../../shared/releaseset/names.ts";
import type { Role, RoleContext } from "../../../shared/role/mod.ts";
import {
  cleanWorkDir,
  DependencyReports,
  followSourceGrants,
  type SourceRole,
  watchFetchRequests,
  withHostLimit,
} from "../common/mod.ts";
import { createRemoteDeps } from "./remote_deps.ts";
import { listDependencies } from "./list_dependencies.ts";
import { findOrigin } from "./origin.ts";
import { DependencyReconciler } from "./dependency_reconciler.ts";
import { ChartLocations, type Source, type SourceKind } from "./chart_locations.ts";
import { runRoleController } from "../../common/mod.ts";

const BY_NAMESPACE = "source-by-namespace";
const BY_ORIGINAL = "source-by-original";
/**
 * How long to wait before looking for the dependencies of a shared snapshot. That is a copy of a GitRepository, fixed
 * at one commit and used by several ReleaseSets.
 *
 * Many Releases switch to a new snapshot at once, and the delay lets the loop handle them in one batch. It slows no
 * rollout, because only Releases without dependencies use shared snapshots.
 */
const SHARED_SNAPSHOT_DELAY_MS = 5_000;

/** Extends a source role so that it also fetches what the charts and kustomizations in its sources reference. */
export function withDependencies(role: SourceRole, kind: SourceKind): Role {
  return {
    ...role,
    async run(ctx) {
      const reports = new DependencyReports();
      await Promise.all([role.run(ctx, reports), fetchDependencies(role.name, kind, ctx, reports)]);
    },
  };
}

async function fetchDependencies(
  role: string,
  kind: SourceKind,
  ctx: RoleContext,
  reports: DependencyReports,
): Promise<void> {
  const { artifacts, events, clock, options, signal } = ctx;
  const name = `${role}-dependencies`;
  const logger = ctx.logger.with({ role });
  const resource = SOURCES_BY_KIND[kind];
  const sources = ctx.informers.for<Source>(resource);
  const releases = ctx.informers.for<Release>(RELEASES);
  const sets = ctx.informers.for<ReleaseSet>(RELEASE_SETS);
  const registries = ctx.informers.for<HelmRegistry>(HELM_REGISTRIES);
  const repositories = ctx.informers.for<GitRepository>(GIT_REPOSITORIES);
  for (const informer of [sources, registries, repositories]) {
    informer.addIndex(BY_NAMESPACE, ({ metadata }) => [metadata.namespace ?? ""]);
  }
  sources.addIndex(BY_ORIGINAL, ({ metadata }) => {
    const original = metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
    return original ? [`${metadata.namespace}/${original}`] : [];
  });
  const grants = followSourceGrants(ctx, resource);
  const locations = new ChartLocations(releases, kind, grants.mayUse, sets);
  const needs = new MissingDependencyCache(artifacts);
  const deps = createRemoteDeps({ ...ctx, logger }, name);
  await cleanWorkDir(deps.workDir);
  let enqueue: Enqueue | undefined;
  const reconciler = new DependencyReconciler({
    artifacts,
    events,
    clock,
    logger,
    reports,
    signal,
    artifactUrl: options.artifactUrl,
    get: (key) => sources.get(key),
    listSnapshots: (source) => sources.byIndex(BY_ORIGINAL, keyOf(source)),
    listDependencies: (source) =>
      listDependencies(locations.list(source), source.status?.dependencies ?? [], needs, artifacts),
    findOrigin(source, dependency) {
      const { namespace = "" } = source.metadata;
      const sourceEvents: EventRecorder = { event: (_, ...rest) => events.event(source, ...rest) };
      const candidates = {
        namespace,
        registries: registries.byIndex(BY_NAMESPACE, namespace),
        repositories: repositories.byIndex(BY_NAMESPACE, namespace),
      };
      return findOrigin(dependency, candidates, { ...deps, events: sourceEvents });
    },
    enqueue: (key) => enqueue?.add(key),
  });
  try {
    await runRoleController({ ...ctx, logger }, {
      name,
      informer: sources,
      waitForInformers: [releases, sets, registries, repositories, grants.informer],
      reconcile: (key) => withHostLimit(options.namespaceLimits, key, () => reconciler.reconcile(key)),
      addHandlers(queue) {
        enqueue = queue;
        const addLocation = (key: string): void => {
          const source = sources.get(key);
          queue.addAfter(key, source && isSharedSnapshot(source) ? SHARED_SNAPSHOT_DELAY_MS : 0);
        };
        return [
          locations.watch({ ...queue, add: addLocation }),
          grants.watch(queue),
          watchFetchRequests(sources, queue),
          watchArtifacts(sources, queue),
          watchOwners(registries, sources, queue),
          watchOwners(repositories, sources, queue),
        ];
      },
    });
  } finally {
    await reconciler.settled();
  }
}

/** Enqueues a source when its artifacts or remotes change, because the new files may declare different dependencies. */
function watchArtifacts(sources: Informer<Source>, enqueue: Enqueue): () => void {
  const artifacts = ({ status = {} }: Source) =>
    "artifact" in status
      ? status.artifact?.digest
      : "artifacts" in status
      ? status.artifacts?.map((a) => a.digest)
      : [];
  const digests = (source: Source) => [artifacts(source), source.status?.dependencies?.map((d) => d.type && d.digest)];
  return sources.addHandler({
    onUpdate: (old, source) => void (equalJson(digests(old), digests(source)) || enqueue.add(keyOf(source))),
  });
}

/** Enqueues sources with dependencies when a source in their namespace changes, as it may provide credentials. */
function watchOwners<T extends Source>(owners: Informer<T>, sources: Informer<Source>, enqueue: Enqueue): () => void {
  const enqueueSources = ({ metadata: { namespace = "", annotations } }: T) => {
    // A snapshot has the credentials of its original.
    if (annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]) return;
    for (const source of sources.byIndex(BY_NAMESPACE, namespace)) {
      if (source.status?.dependencies) enqueue.add(keyOf(source));
    }
  };
  return owners.addHandler({
    onAdd: enqueueSources,
    onUpdate: (old, owner) => void (old.metadata.generation !== owner.metadata.generation && enqueueSources(owner)),
    onDelete: enqueueSources,
  });
}

/** Connects the Notification reconciler to its informers. @module */
import {
  type Cluster,
  CLUSTERS,
  createGrantLister,
  GIT_REPOSITORIES,
  type GitRepository,
  type Grant,
  GRANTS,
  type Notification,
  NOTIFICATIONS,
  type Plan,
  PLANS,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  watchGrants,
} from "../../shared/api/mod.ts";
import { NO_REGISTRIES } from "../../shared/hub/unaffected/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { type Informer, keyOf, type KubeObject } from "../../shared/kube/client/mod.ts";
import type { Enqueue } from "../../shared/kube/controller/mod.ts";
import { createView } from "../../shared/relations/mod.ts";
import type { Role, RoleContext } from "../../shared/role/mod.ts";
import { exportConditions, getAllowedHosts, runRoleController } from "../common/mod.ts";
import { viewHub } from "../../shared/releaseset/resolve/mod.ts";
import { NotificationReconciler } from "./reconcile.ts";
import { listPlannedSources } from "../../shared/api/plan/mod.ts";

const BY_NAMESPACE = "notifier-by-namespace";
const BY_SOURCE = "notifier-by-source";
/** A reconcile reads every Release of the namespace, so changes are collected for this long. */
const COALESCE_MS = 1_000;

export const notifierRole: Role = { name: "notifier", group: "controller-manager", run };

async function run(ctx: RoleContext): Promise<void> {
  const { informers, heartbeats } = ctx;
  const notifications = informers.for<Notification>(NOTIFICATIONS);
  const releases = informers.for<Release>(RELEASES);
  const repositories = informers.for<GitRepository>(GIT_REPOSITORIES);
  const sets = informers.for<ReleaseSet>(RELEASE_SETS);
  const grants = informers.for<Grant>(GRANTS);
  const plans = informers.for<Plan>(PLANS);
  const clusters = informers.for<Cluster>(CLUSTERS);
  const watched = [releases, repositories, sets, grants, plans, clusters];
  const view = createView({
    client: ctx.client,
    releases,
    sets,
    clusters,
    repositories,
    registries: NO_REGISTRIES,
    listRepositories: () => repositories.list(),
  });
  notifications.addIndex(BY_NAMESPACE, ({ metadata }) => [metadata.namespace ?? ""]);
  plans.addIndex(BY_SOURCE, listPlannedSources);
  notifications.addIndex(BY_SOURCE, ({ metadata, spec }) => {
    const source = spec.commitStatus?.source;
    return source ? [`${source.namespace ?? metadata.namespace}/${source.name}`] : [];
  });

  const listGrants = createGrantLister(grants);
  let queue: Enqueue | undefined;
  const reconciler = new NotificationReconciler(ctx, {
    hub: { ...viewHub({ ...ctx, repositories, listGrants }), listClusters: () => [...clusters.list()] },
    notifications,
    view,
    heartbeats,
    hosts: getAllowedHosts(ctx.options),
    listGrants,
    listSets: (namespace) => [...view.listNeighbors(namespace).sets],
    listPlans: (key) => plans.byIndex(BY_SOURCE, key),
    isCacheLost: () => watched.some(({ isLost }) => isLost),
    enqueue: (key) => queue?.add(key),
  });
  const enqueueAll = (affected: Iterable<Notification>): void => {
    for (const notification of affected) queue?.addAfter(keyOf(notification), COALESCE_MS);
  };
  const follow = <T extends KubeObject>(informer: Informer<T>, find: (object: T) => Notification[]): () => void => {
    const onChange = (object: T): void => enqueueAll(find(object));
    return informer.addHandler({ onAdd: onChange, onDelete: onChange, onUpdate: (_, object) => onChange(object) });
  };
  /** Returns the Notifications in the namespaces of the object and of its ancestors. */
  const listConcerned = (object: KubeObject): Notification[] => {
    const lineage = new Set([object]);
    for (const child of lineage) {
      lineage.add(releases.get(getOwner(view.findSet(child) ?? child)?.release ?? "") ?? child);
    }
    const namespaces = new Set([...lineage].map(({ metadata }) => metadata.namespace ?? ""));
    return [...namespaces].flatMap((namespace) => notifications.byIndex(BY_NAMESPACE, namespace));
  };
  const listCommitReporters = (): Notification[] => [...notifications.list()].filter(({ spec }) => spec.commitStatus);

  await runRoleController(ctx, {
    name: "notifier",
    informer: notifications,
    waitForInformers: watched,
    reconcile: (key, { signal }) => reconciler.reconcile(key, signal),
    addHandlers(enqueue) {
      queue = enqueue;
      return [
        follow(releases, (release) => [...listConcerned(release), ...release.spec.hub ? listCommitReporters() : []]),
        follow(sets, listConcerned),
        follow(clusters, listCommitReporters),
        follow(repositories, (repository) => notifications.byIndex(BY_SOURCE, keyOf(repository))),
        follow(plans, (plan) => listPlannedSources(plan).flatMap((key) => notifications.byIndex(BY_SOURCE, key))),
        watchGrants(grants, () => enqueueAll(notifications.list())),
        heartbeats?.onChange(() => enqueueAll(notifications.list())) ?? (() => {}),
        exportConditions(ctx.metrics, notifications),
      ];
    },
  });
  await reconciler.whenIdle();
}

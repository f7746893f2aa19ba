/** Sets up the Release controller: informers, triggers and a queue partitioned by cluster. @module */
import {
  clusterKey,
  getRateLimit,
  HEALTH_RULES,
  type HealthRuleObject,
  RELEASE_SETS,
  type ReleaseSet,
  SYSTEM_NAMESPACE,
  tenantKey,
} from "../../shared/api/mod.ts";
import { awaitsReturn } from "../../shared/api/state/mod.ts";
import { SYNC_ANNOTATION } from "../../shared/kube/controller/mod.ts";
import { MissingDependencyCache } from "../../shared/render/pipeline/mod.ts";
import { SopsProgram } from "../../shared/render/sops/mod.ts";
import type { Role } from "../../shared/role/mod.ts";
import { HeartbeatSender } from "../../shared/status/heartbeat/mod.ts";
import { createWriterDeps } from "../../shared/status/release/mod.ts";
import { addIndexes, getReleaseInformers, listInformers } from "../../shared/release/common/mod.ts";
import { observeRolloutDurations } from "./common/metrics.ts";
import type { ReconcilerDeps } from "./context.ts";
import { ForeignReleases } from "../../shared/release/peers/foreign_releases.ts";
import { PeerReleases } from "../../shared/release/peers/peers.ts";
import { ReleaseReconciler } from "./reconcile.ts";
import { indexValueReaders } from "./status/value_readers.ts";
import { ReferenceOwners } from "./render/reference_owners.ts";
import { ReferenceWatches } from "../../shared/render/inputs/mod.ts";
import { Renderer } from "../../shared/release/render/renderer.ts";
import { addTriggers } from "./triggers/mod.ts";
import { exportReleaseConditions, pruneDownloads, runRoleController } from "../common/mod.ts";
import { SetOrder } from "../../shared/releaseset/order/mod.ts";
import { PreviewRenderer } from "../../shared/release/render/preview_renderer.ts";
import { SetRevisions } from "./render/set_revisions.ts";
import { DeferredCommits } from "./common/deferred_commits.ts";

// Workers mostly wait for targets. With few workers, a few hanging clusters would block all others.
const DEFAULT_WORKERS = 64;
// A cluster's budget of workers grows to at most one for this many requests per second of its rate limit. Otherwise,
// all rollouts on a cluster with a low limit would start together, and time out while they compete for requests.
const QPS_PER_WORKER = 25;

export const releaseRole: Role = {
  name: "release",
  group: "controller-manager",
  shardable: true,
  async run(ctx) {
    const informers = getReleaseInformers(ctx);
    const healthRules = ctx.informers.for<HealthRuleObject>(HEALTH_RULES);
    addIndexes(informers.releases);
    const sets = ctx.informers.for<ReleaseSet>(RELEASE_SETS);
    const writer = createWriterDeps(ctx);
    const { clock, logger } = ctx;
    const references = new ReferenceWatches({ clock, logger });
    const sops = new SopsProgram({ allowlist: ctx.options.credentialPlugins, clock, logger });
    const peers = new PeerReleases({
      ...informers,
      writeCache: writer.writeCache,
      sources: informers,
      uncached: ctx.shard && ctx.client,
      sets: new SetOrder({ ...ctx, ...informers, sets }),
    });
    indexValueReaders(informers.releases);
    indexValueReaders(sets);
    const deps: ReconcilerDeps = {
      ...ctx,
      ...informers,
      writer,
      sets,
      healthRules,
      foreign: ctx.shard && new ForeignReleases(ctx, informers.releases, ctx.shard),
      peers,
      commits: new DeferredCommits({ ...ctx, ...informers, peers, writeCache: writer.writeCache }),
      references,
      referenceOwners: new ReferenceOwners(ctx.client, clock),
      renderer: new Renderer({ ...ctx, references, sops, keepsWorker: true }),
      previews: new PreviewRenderer(ctx),
      setRevisions: new SetRevisions(ctx.client, sets),
      missingDependencies: new MissingDependencyCache(ctx.artifacts),
      lostClusters: new Set(),
      waitingForCharts: new Set(),
      valueReads: new Map(),
      slowRenders: new Set(),
    };
    const reconciler = new ReleaseReconciler(deps);
    const removers = [writer.writeCache.follow(informers.releases), writer.writeCache.follow(informers.inventories)];
    const stopped = new AbortController();
    const beating = ctx.heartbeats && new HeartbeatSender({
      ...ctx,
      loop: "release",
      namespace: ctx.options.systemNamespace ?? SYSTEM_NAMESPACE,
      identity: ctx.options.identity,
      isConnected: () => informers.releases.synced && !informers.releases.isLost,
    }).run(AbortSignal.any([ctx.signal, stopped.signal]));
    try {
      await runRoleController(ctx, {
        name: "release",
        informer: informers.releases,
        waitForInformers: [sets, healthRules, ...listInformers(informers)],
        reconcile: (key, { signal }) => reconciler.reconcile(key, signal),
        defaultWorkers: DEFAULT_WORKERS,
        // The queue has one partition for each namespace and Cluster. A partition's budget of workers grows only while
        // its reconciles finish, so a cluster that hangs cannot occupy all workers.
        partitionOf(key) {
          const release = informers.releases.get(key);
          return release ? tenantKey(release) : "";
        },
        partitionBudget: ctx.options.workersPerCluster,
        maxPartitionBudget(key) {
          const release = informers.releases.get(key);
          const cluster = release && informers.clusters.get(clusterKey(release));
          return Math.floor((getRateLimit(cluster?.spec)?.qps ?? Infinity) / QPS_PER_WORKER);
        },
        hasPriority(key) {
          const release = informers.releases.get(key);
          return release !== undefined && awaitsReturn(release, clock.now());
        },
        syncAnnotation: SYNC_ANNOTATION,
        addHandlers: (enqueue) => [
          pruneDownloads(ctx),
          exportReleaseConditions(deps.metrics, deps.releases, deps.heartbeats),
          observeRolloutDurations(deps.metrics, deps.releases),
          deps.renderer.follow(deps.releases, deps.clusters),
          ...addTriggers(deps, enqueue),
        ],
      });
    } finally {
      for (const remove of removers) remove();
      deps.renderer.close();
      deps.previews.close();
      deps.foreign?.close();
      references.close();
      sops.close();
      stopped.abort();
      await beating;
    }
  },
};

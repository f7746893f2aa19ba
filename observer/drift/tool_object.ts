/**
 * Writes a Release's `status.toolObject` during a migration from Argo CD or Flux. This file uses these terms:
 * - *The tool* is Argo CD or Flux.
 * - *The tool's object* is an Application, Kustomization or HelmRelease. A Release observes the same application, or
 *   has taken it over.
 * - A *root* is a Release that reads the tool's objects from a Git repository and converts them to Releases.
 * @module
 */
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  createGrantLister,
  formatOrigin,
  getClusterAccess,
  type Grant,
  type GrantLister,
  GRANTS,
  isHubOnly,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  TOOL_CLUSTER,
  watchAccess,
} from "../../shared/api/mod.ts";
import { DEPLOYER_GROUPS, parseOrigin, readReleaseState, summarizeRelease } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { getField, getString } from "../../shared/base/json_fields/mod.ts";
import { getLive } from "../../shared/cluster/apply/mod.ts";
import {
  getOwner,
  getReleaseTarget,
  requireGrant,
  TargetError,
  type Targets,
} from "../../shared/cluster/target/mod.ts";
import { readSwitchDeadline, readToolState } from "../../shared/convert/follow/tool_state.ts";
import { parseReleaseKey } from "../../shared/hub/mod.ts";
import {
  DiscoveryError,
  formatTitle,
  ignoreForbidden,
  ignoreNotFound,
  type Informer,
  keyOf,
  StatusError,
  type Unstructured,
} from "../../shared/kube/client/mod.ts";
import { type Action, type Enqueue, runController } from "../../shared/kube/controller/mod.ts";
import { isRecordedFor, reachToolCluster, toToolReader } from "../../shared/release/common/mod.ts";
import type { RoleContext } from "../../shared/role/mod.ts";
import { type EntryKey, toEntryKey } from "../../shared/status/inventory/mod.ts";
import {
  createWriterDeps,
  type ToolObjectResult,
  type WriterDeps,
  writeToolObject,
} from "../../shared/status/release/mod.ts";
import { listUnprunedByTool } from "./removed_objects.ts";
import { listReleaseMarks, listSamples } from "./tool_index.ts";
import { getObject, ToolWatches } from "./tool_watches.ts";

/**
 * The polling interval for two changes that cause no watch event in this process:
 * - A cluster becomes reachable again.
 * - A root Release changes, and it belongs to another shard of Convoy's controllers.
 */
const RETRY_MS = 60_000;
const GROUPS: ReadonlyMap<string, string> = new Map([...DEPLOYER_GROUPS, ["ApplicationSet", "argoproj.io"]]);
/**
 * Matches the inventory ID of a Flux object. A Kustomization with such an entry is the parent of other Flux objects.
 */
const FLUX_CHILD = /_(kustomize|helm|source)\.toolkit\.fluxcd\.io_/;

interface Reading {
  /**
   * The state of the Argo CD or Flux object. It is unset until the watch has synced, and null if the Release has no
   * such object.
   */
  result?: ToolObjectResult | null;
  /** The delay in milliseconds after which the result can change without an event. */
  after?: number;
}

interface Caches {
  releases: Informer<Release>;
  inventories: Informer<ReleaseInventory>;
  clusters: Informer<Cluster>;
  listGrants: GrantLister;
}

/** A Release's access to the Cluster on which Argo CD or Flux runs. */
interface ToolAccess {
  watches: ToolWatches;
  /**
   * Whether the Release has permission to read this object. The watches use the Cluster's credentials instead of the
   * Release's, so they can return objects that the Release may not read.
   */
  mayRead(entry: EntryKey, live: Unstructured | undefined): Promise<boolean>;
}

/** Runs the controller that writes `status.toolObject` of Releases, until `ctx.signal` is aborted. */
export async function runToolObjectLoop(ctx: RoleContext): Promise<void> {
  const releases = ctx.informers.for<Release>(RELEASES);
  const inventories = ctx.informers.for<ReleaseInventory>(RELEASE_INVENTORIES);
  const grants = ctx.informers.for<Grant>(GRANTS);
  const clusters = ctx.informers.for<Cluster>(CLUSTERS);
  let queue: Enqueue | undefined;
  const enqueue = (key: string): void => queue?.add(key);
  const writer = createWriterDeps(ctx);
  const caches = { releases, inventories, clusters, listGrants: createGrantLister(grants) };
  const reconciler = new ToolObjectReconciler(ctx, caches, writer, enqueue);
  const onInventory = (old: ReleaseInventory | undefined, inventory: ReleaseInventory): void => {
    const key = keyOf(inventory);
    if (isUnconvertedObserver(releases.get(key)) && !equalJson(listSamples(old), listSamples(inventory))) enqueue(key);
  };
  const stops = [
    writer.writeCache.follow(releases),
    watchAccess({ grants, clusters, releases }, enqueue),
    inventories.addHandler({ onAdd: (inventory) => onInventory(undefined, inventory), onUpdate: onInventory }),
  ];
  try {
    await runController<Release>({
      name: "toolobject",
      informer: releases,
      waitForInformers: [clusters, grants, inventories],
      reconcile: (key) => reconciler.reconcile(key),
      // One cluster that does not respond must not occupy all workers.
      partitionOf(key) {
        const release = releases.get(key);
        return isUnconvertedObserver(release) ? clusterKey(release!) : findRootKey(release);
      },
      client: ctx.client,
      clock: ctx.clock,
      logger: ctx.logger,
      metrics: ctx.metrics,
      signal: ctx.signal,
      sources(controllerQueue) {
        queue = controllerQueue;
        return releases.addHandler({
          onUpdate(old, release) {
            const key = keyOf(release);
            if (getToolClusterId(old) !== getToolClusterId(release)) enqueue(key);
            if (!release.spec.render.convert || equalJson(selectSettings(old), selectSettings(release))) return;
            for (const child of releases.list()) if (findRootKey(child) === key) enqueue(keyOf(child));
          },
        });
      },
    });
  } finally {
    for (const stop of stops) stop();
    reconciler.close();
  }
}

class ToolObjectReconciler {
  /**
   * A cache of the root Releases that other shards handle. This process's informer has only the Releases of its own
   * shard.
   */
  readonly #roots = new Map<string, { root: Release | undefined; readAt: number }>();
  /**
   * One `ToolWatches` for each pool of cluster connections. With sharding, a process has two pools: one for the
   * Clusters of its own shard, and one for those of other shards.
   */
  readonly #watches = new Map<Targets, ToolWatches>();

  constructor(
    private readonly ctx: RoleContext,
    private readonly caches: Caches,
    private readonly writer: WriterDeps,
    private readonly enqueue: (key: string) => void,
  ) {}

  async reconcile(key: string): Promise<Action> {
    const { writer, ctx: { clock } } = this;
    const cached = this.caches.releases.get(key);
    const release = cached && !cached.metadata.deletionTimestamp ? writer.writeCache.newest(cached) : undefined;
    const isConverted = DEPLOYER_GROUPS.has(release?.spec.convertedFrom?.kind ?? "");
    if (!release || !(isConverted || isUnconvertedObserver(release))) {
      this.#detach(key);
      if (release?.status?.toolObject) await writeToolObject(writer, release, undefined, clock.now());
      return { await: "change" };
    }
    const { result, after } = isConverted ? await this.#readConverted(release) : await this.#search(release);
    if (result !== undefined) await writeToolObject(writer, release, result ?? undefined, clock.now());
    return after === undefined ? { await: "change" } : { after };
  }

  close(): void {
    for (const watches of this.#watches.values()) watches.close();
  }

  #detach(key: string, except?: ToolWatches): void {
    for (const watches of this.#watches.values()) if (watches !== except) watches.detach(key);
  }

  async #findRoot(key: string): Promise<Release | undefined> {
    const { client, clock, shard } = this.ctx;
    const cached = this.caches.releases.get(key);
    const name = parseReleaseKey(key);
    if (cached || !shard || !name) return cached;
    const known = this.#roots.get(key);
    if (known && clock.monotonic() < known.readAt + RETRY_MS) return known.root;
    const root = await ignoreNotFound(client.get<Release>(RELEASES, name));
    this.#roots.set(key, { root, readAt: clock.monotonic() });
    return root;
  }

  /**
   * Returns the Release's access to the Cluster that runs the tool.
   * @throws TargetError if the Release may not use the Cluster
   */
  async #connect(reader: Release): Promise<ToolAccess> {
    const { clock, signal } = this.ctx;
    const deps = { ...this.caches, ...await reachToolCluster({ ...this.ctx, ...this.caches }, reader) };
    const { targets } = deps;
    const watches = this.#watches.getOrInsertComputed(targets, () => new ToolWatches(targets, clock, this.enqueue));
    this.#detach(keyOf(reader), watches);
    const grant = requireGrant(deps, reader);
    return {
      watches,
      async mayRead(entry, live) {
        if (!grant || isRecordedFor(live, reader)) return true;
        const target = await getReleaseTarget(deps, reader);
        const resource = await target.resourceFor(entry);
        return !resource || await ignoreForbidden(getLive(target, resource, entry, signal).then(() => true)) === true;
      },
    };
  }

  async #readConverted(release: Release): Promise<Reading> {
    const origin = release.spec.convertedFrom!;
    const root = await this.#findRoot(findRootKey(release));
    const unreadable = (cause: string): Reading => toUnreadable(`${formatOrigin(origin)} cannot be read: ${cause}`);
    if (!root?.spec.render.convert) {
      this.#detach(keyOf(release));
      return unreadable("no root Release names the Cluster that runs Argo CD or Flux (spec.render.convert.cluster)");
    }
    const { cluster } = root.spec.render.convert;
    const { name } = cluster;
    const reader = toToolReader(release, cluster);
    const entries = [origin, ...(origin.parents ?? []).flatMap((text) => parseOrigin(text) ?? [])]
      .flatMap(({ kind, namespace, name }): EntryKey[] =>
        GROUPS.has(kind) ? [{ group: GROUPS.get(kind)!, kind, namespace, name }] : []
      );
    try {
      const { watches, mayRead } = await this.#connect(reader);
      const found = await watches.lookUp(reader, entries);
      if (found.some(({ kind }) => kind === "pending")) return {};
      const [own, ...ancestors] = found.map(getObject);
      if (found[0]!.kind === "unserved") return unreadable(`Cluster ${name} does not have that kind`);
      if (found[0]!.kind === "unwatchable") return unreadable(describeDeniedWatch(name));
      if (!await mayRead(entries[0]!, own)) return unreadable(describeDeniedGrant(name));
      if (found.every(({ kind }) => kind === "absent" || kind === "unserved")) {
        return unreadable(`neither it nor any object that creates it exists on Cluster ${name}`);
      }
      const parents: Unstructured[] = [];
      for (const one of ancestors) if (one && await mayRead(toEntryKey(one), one)) parents.push(one);
      const reading = describeConverted(own, parents, release, root, this.ctx.clock.now());
      const awaitsRoot = reading.result?.parent && !this.caches.releases.get(keyOf(root));
      return awaitsRoot ? { ...reading, after: Math.min(reading.after ?? Infinity, RETRY_MS) } : reading;
    } catch (error) {
      return { ...unreadable(describeAccessError(error, name)), after: RETRY_MS };
    }
  }

  /**
   * Searches the cluster for the Argo CD or Flux object that deploys the Release's application, and reads its state.
   * The search is needed if the Release's spec does not name that object, for example because `convoy import` wrote the
   * spec.
   */
  async #search(release: Release): Promise<Reading> {
    const id = getToolClusterId(release);
    const reader = id === undefined ? release : await this.#findReader(release, id);
    const unreadable = (cause: string): Reading => toUnreadable(`its object cannot be read: ${cause}`);
    if (!reader) {
      this.#detach(keyOf(release));
      return {
        ...unreadable("the Release may not use any Cluster that points to the object's cluster"),
        after: RETRY_MS,
      };
    }
    const { name } = reader.spec.cluster;
    try {
      const { watches, mayRead } = await this.#connect(reader);
      const inventory = id === undefined ? this.caches.inventories.get(keyOf(release)) : undefined;
      const found = await watches.search(reader, listReleaseMarks(release, inventory));
      if (found.some(({ kind }) => kind === "pending")) return {};
      const objects = found.flatMap((one) => getObject(one) ?? []);
      // If several objects match, prefer one that `convoy switch` has stopped. Its state is the most urgent: the tool
      // has stopped deploying, and the Release still only observes, so nothing deploys the application.
      const object = objects.find(isSwitched) ?? objects[0];
      if (!object) return found.length > 0 ? unreadable(describeDeniedWatch(name)) : { result: null };
      if (!await mayRead(toEntryKey(object), object)) return unreadable(describeDeniedGrant(name));
      const revision = isSwitched(object) && findDeployedRevision(release);
      const result = { state: readToolState(object), object: formatTitle(object), ...revision && { revision } };
      const left = isSwitched(object) ? readSwitchDeadline(object) - this.ctx.clock.now() : 0;
      return left > 0 ? { result: { ...result, switch: "InProgress" }, after: left } : { result };
    } catch (error) {
      const cause = describeAccessError(error, name);
      // Report the error only if the Release is known to have an Argo CD or Flux object. That is known if the Release
      // names the tool's cluster, or already has `status.toolObject`.
      return { ...(id !== undefined || release.status?.toolObject) && unreadable(cause), after: RETRY_MS };
    }
  }

  /**
   * Finds a Cluster whose `status.clusterID` is `id`, and returns a copy of the Release that points to this Cluster.
   * The caller uses the copy to read the Argo CD or Flux object there. Returns undefined if the Release has no access
   * to such a Cluster.
   */
  async #findReader(release: Release, id: string): Promise<Release | undefined> {
    const { shard, signal } = this.ctx;
    const { clusters } = await shard?.reachAllClusters(signal) ?? this.caches;
    for (const cluster of clusters.list()) {
      if (cluster.status?.clusterID !== id) continue;
      const reader = toToolReader(release, { namespace: cluster.metadata.namespace!, name: cluster.metadata.name });
      if (!getClusterAccess(this.caches.listGrants, reader, cluster).denied) return reader;
    }
    return undefined;
  }
}

function toUnreadable(message: string): Reading {
  return { result: { state: "Unreadable", message } };
}

function describeDeniedWatch(cluster: string): string {
  return `the credentials of Cluster ${cluster} may not watch that kind, or its API fails`;
}

function describeDeniedGrant(cluster: string): string {
  return `the Grant for Cluster ${cluster} does not allow reading it`;
}

/**
 * Returns why the Release cannot access the Cluster.
 * @throws the error itself if it is about anything else
 */
function describeAccessError(error: unknown, cluster: string): string {
  if (!(error instanceof TargetError || error instanceof StatusError || error instanceof DiscoveryError)) throw error;
  const isDenied = error instanceof TargetError && error.reason === "NotGranted";
  return isDenied ? `no Grant lets the Release use Cluster ${cluster}` : `Cluster ${cluster} is not available`;
}

/**
 * Whether `convoy switch` has stopped the Argo CD or Flux object. This includes `Detached`: a Flux object that runs
 * again, but that its parent Kustomization does not update from Git yet.
 */
function isSwitched(object: Unstructured): boolean {
  return ["Stopped", "Detached"].includes(readToolState(object));
}

/**
 * Returns `status.toolObject` for a Release that `root` has converted from an Argo CD or Flux object.
 * @param own that object, or undefined if it does not exist on the cluster
 * @param parents the existing objects that deploy it, such as an app of apps, starting with the closest
 */
function describeConverted(
  own: Unstructured | undefined,
  parents: Unstructured[],
  release: Release,
  root: Release,
  now: number,
): Reading {
  // If the object does not exist, use the state of its closest parent, which decides whether Argo CD or Flux will
  // create it.
  const object = own ?? parents[0];
  const state = object ? readToolState(object) : "Absent";
  if (!object || !(own ? isSwitched(own) : state === "Stopped")) {
    const unpruned = own && release.spec.observeOnly ? listUnprunedByTool(own) : [];
    return { result: { state: own ? state : "Absent", ...unpruned.length > 0 && { unpruned } } };
  }
  const { finished } = root.spec.render.convert!;
  // An object counts as a parent if it deploys other Argo CD or Flux objects from the root Release's repository.
  // Objects from other repositories do not count, because the root Release does not convert them.
  const isParent = !own ||
    (hasChildren(own) && release.spec.source.git?.repository === root.spec.source.git?.repository);
  // `convoy switch --finish` stops parents, such as an app of apps. If this Release still only observes, name the
  // stopped parent in its status. The user must then run a command for the whole root Release to get the application
  // deployed again. If `object` is not a parent itself, name a stopped ancestor only while `--finish` is incomplete.
  const parent = !release.spec.observeOnly
    ? undefined
    : isParent
    ? object
    : parents.find((one) => !finished && readToolState(one) === "Stopped");
  const left = Math.max(readSwitchDeadline(object), parent ? readSwitchDeadline(parent) : 0) - now;
  const phase = parent && finished ? "Finished" : left > 0 ? "InProgress" : undefined;
  const revision = findDeployedRevision(release);
  return {
    result: {
      state,
      ...parent && { parent: formatTitle(parent) },
      ...phase && { switch: phase },
      ...revision && { revision },
    },
    ...phase === "InProgress" && { after: left },
  };
}

/**
 * Returns the revision that was live when `convoy switch` stopped the Argo CD or Flux object. Convoy records it when it
 * first sees the stopped object. The result is undefined if the cluster did not match the Release's revision then.
 */
function findDeployedRevision(release: Release): string | undefined {
  const { toolObject, next } = release.status ?? {};
  // This is needed only with `spec.observeOnly`. Once Convoy deploys the Release, its history shows the deployed
  // revision.
  if (!release.spec.observeOnly) return undefined;
  if (toolObject?.state === "Stopped" || toolObject?.state === "Detached") return toolObject.revision;
  return summarizeRelease(readReleaseState(release)).flags.includes("Matching") ? next?.revision : undefined;
}

function hasChildren(object: Unstructured): boolean {
  const entries = getField(object, "status", "resources") ?? getField(object, "status", "inventory", "entries");
  return Array.isArray(entries) && !getField(object, "spec", "kubeConfig") &&
    entries.some((entry) =>
      FLUX_CHILD.test(getString(entry, "id")) ||
      (getString(entry, "group") === "argoproj.io" && /^Application(Set)?$/.test(getString(entry, "kind")))
    );
}

function isUnconvertedObserver(release: Release | undefined): boolean {
  return release?.spec.observeOnly === true && !release.spec.convertedFrom && !isHubOnly(release);
}

function getToolClusterId({ metadata }: Release): string | undefined {
  return metadata.annotations?.[TOOL_CLUSTER];
}

function selectSettings({ spec: { render: { convert } } }: Release): unknown[] {
  return [convert?.cluster ?? null, convert?.finished !== undefined];
}

function findRootKey(release: Release | undefined): string {
  return release?.spec.convertedFrom && getOwner(release)?.release || "";
}

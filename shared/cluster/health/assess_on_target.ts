/** Assesses live objects, reading their CRD or their Pods from the cluster if the result depends on it. @module */
import { LRUCache } from "lru-cache";
import { getNumber } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import { DiscoveryError, parseApiVersion, StatusError, type Unstructured } from "../../kube/client/mod.ts";
import { type Target, unconfined } from "../target/mod.ts";
import { assess } from "./assess.ts";
import { crdExpectsStatus } from "./expected_status.ts";
import { comparePods } from "./outdated_pods.ts";
import { formatPodSelector, PODS } from "./pod_selector.ts";
import type { Assessment, HealthContext } from "./types.ts";
import { formatRuleSuffix, type Neighbors, NO_NEIGHBORS } from "../../api/state/mod.ts";
import { type Release, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../api/mod.ts";

const CRDS_PATH = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const CACHE_TTL_MS = 30_000;
const POD_POLL_MS = 15_000;
const NEIGHBOR_POLL_MS = 10_000;

interface Lookup {
  startedAt: number;
  /** Whether the kind gets a status, or the reason why that is unknown. */
  result: Promise<boolean | string>;
}

const lookups = new WeakMap<Target, LRUCache<string, Lookup>>();
const neighborLists = new WeakMap<Target, { key: string; neighbors: Promise<Neighbors> }>();
const updatedWorkloads = new WeakMap<Target, LRUCache<string, true>>();

/**
 * Like {@link assess}, but reads the CRD, the Pods or the neighbors of a child if the result depends on them. An object whose CRD lookup fails is Progressing.
 * @param wasJustApplied rejects lookups from before `ctx.now`, because the same rollout may have changed the CRD
 * @throws TargetError if the cluster is unreachable
 */
export async function assessOnTarget(
  target: Target,
  live: Unstructured | undefined,
  ctx: HealthContext & { now: number },
  wasJustApplied = false,
): Promise<Assessment> {
  let isPartial: boolean | undefined;
  let needsPods = false;
  let needsNeighbors = false;
  // Grace periods and deadlines count from timestamps that the target has written.
  const now = unconfined(target).serverTime?.() ?? ctx.now;
  const waiting = assess(live, {
    ...ctx,
    now,
    expectsStatus(_object, partial) {
      isPartial = partial;
      return true;
    },
    onPodsNeeded: () => needsPods = true,
    listNeighbors() {
      needsNeighbors = true;
      return NO_NEIGHBORS;
    },
  });
  if (needsNeighbors) {
    const neighbors = await listNeighbors(target, live!.metadata.namespace!, ctx.now);
    return { ...assess(live, { ...ctx, now, listNeighbors: () => neighbors }), after: NEIGHBOR_POLL_MS };
  }
  if (needsPods) return await assessPods(target, live as Unstructured & JsonObject, waiting);
  if (!live || isPartial === undefined) return waiting;
  const result = await lookUpKind(unconfined(target), live, isPartial, ctx.now, wasJustApplied);
  if (result === false) return assess(live, { ...ctx, now, expectsStatus: () => false });
  const message = result === true
    ? waiting.message
    : `cannot determine whether objects of the kind ${live.kind} report a status: ${result}${
      formatRuleSuffix("generic")
    }`;
  return { ...waiting, message, after: Math.min(waiting.after ?? Infinity, CACHE_TTL_MS) };
}

/** Children share the lists of one polling interval. If they cannot be read, no other object explains a child's wait. */
function listNeighbors(target: Target, namespace: string, now: number): Promise<Neighbors> {
  const shared = target.grant ? target : unconfined(target);
  const key = `${namespace}/${Math.floor(now / NEIGHBOR_POLL_MS)}`;
  const cached = neighborLists.get(shared);
  if (cached?.key === key) return cached.neighbors;
  const neighbors = Promise.all([
    target.client.list<Release>(RELEASES, { namespace, dropManagedFields: true }),
    target.client.list<ReleaseSet>(RELEASE_SETS, { namespace, dropManagedFields: true }),
  ]).then(([releases, sets]) => ({ releases: releases.items, sets: sets.items }), () => NO_NEIGHBORS);
  neighborLists.set(shared, { key, neighbors });
  return neighbors;
}

/** Lists the Pods until they all run the template of this generation. Any later Pod is created from that template. */
async function assessPods(target: Target, owner: Unstructured & JsonObject, result: Assessment): Promise<Assessment> {
  const { uid, generation, namespace = "" } = owner.metadata;
  const updated = updatedWorkloads.getOrInsertComputed(
    unconfined(target),
    () => new LRUCache<string, true>({ max: 1000 }),
  );
  const key = `${uid}/${generation}`;
  if (updated.get(key) || getNumber(owner, "spec", "replicas") === 0) return result;
  try {
    const { items } = await target.client.list<Unstructured & JsonObject>(PODS, {
      namespace,
      labelSelector: formatPodSelector(owner),
    });
    const compared = comparePods(owner, items, result);
    if (compared !== result) return { ...compared, after: POD_POLL_MS };
    updated.set(key, true);
    return result;
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    // The template has never changed.
    if (generation === 1) return result;
    const advice = error.code === 403 ? "allow Convoy to list pods" : `listing pods failed with ${error.code}`;
    const message = `${result.message}; cannot determine whether the Pods run the current template: ${advice}`;
    return { ...result, message, hasOutdatedPods: true, after: POD_POLL_MS };
  }
}

function lookUpKind(
  target: Target,
  object: Unstructured,
  isPartial: boolean,
  now: number,
  mustBeFresh: boolean,
): Lookup["result"] {
  const cache = lookups.getOrInsertComputed(target, () => new LRUCache<string, Lookup>({ max: 100 }));
  const key = `${object.apiVersion}/${object.kind}/${isPartial}`;
  const cached = cache.get(key);
  // A negative age shows that the clock was set back.
  const age = now - (cached?.startedAt ?? NaN);
  if (cached && age >= 0 && age < (mustBeFresh ? 1 : CACHE_TTL_MS)) return cached.result;
  const result = readExpectsStatus(target, object, isPartial).catch((error) => {
    if (error instanceof StatusError || error instanceof DiscoveryError) {
      // A failed refresh does not change the health of an object that has not changed.
      return cached && !mustBeFresh ? cached.result : error.message.slice(0, 200);
    }
    cache.delete(key);
    throw error;
  });
  cache.set(key, { startedAt: now, result });
  return result;
}

async function readExpectsStatus(
  target: Target,
  { apiVersion, kind }: Unstructured,
  isPartial: boolean,
): Lookup["result"] {
  const { group, version } = parseApiVersion(apiVersion);
  const resource = await target.resourceFor({ group, version, kind });
  if (!resource) return "the cluster does not serve the kind";
  const get = <T>(path: string): Promise<T> => target.client.raw<T>({ method: "GET", path });
  try {
    return crdExpectsStatus(await get<object>(`${CRDS_PATH}/${resource.plural}.${group}`), version, isPartial);
  } catch (error) {
    // Namespace-scoped credentials cannot read CRDs, and the kinds of an extension API server have none.
    if (!(error instanceof StatusError) || ![403, 404].includes(error.code)) throw error;
    if (isPartial) return false;
    const { resources } = await get<{ resources: { name: string }[] }>(`/apis/${apiVersion}`);
    return resources.some(({ name }) => name === `${resource.plural}/status`);
  }
}

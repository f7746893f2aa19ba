/**
 * Reads a Release's live objects, and ensures that an object assessed for a Render was read after its apply.
 * @module
 */
import type { Release } from "../../shared/api/mod.ts";
import { getLive, OWNER_LABEL } from "../../shared/cluster/apply/mod.ts";
import { isDenied } from "../../shared/cluster/target/mod.ts";
import { entryId, isObserved, type ManagedEntry } from "../../shared/status/inventory/mod.ts";
import {
  apiVersionOf,
  keyOf,
  type KubeList,
  type Resource,
  StatusError,
  type Unstructured,
} from "../../shared/kube/client/mod.ts";
import { type ClusterView, findUnchangedWaveEntries, isApplied, type Observation } from "../live/mod.ts";
import { type HealthCache, selectNewest } from "./cache.ts";

const PAGE_SIZE = 500;
/** How long to wait for the watch event of an applied object before listing its kind. */
const WATCH_EVENT_TIMEOUT_MS = 2_000;
/** How long a NotFound response is cached. */
const NOT_FOUND_TTL_MS = 300_000;

/**
 * Returns the entries that are ready to be assessed for their Render, but whose objects are not known to have been read
 * after its apply, grouped by resource. In a first rollout, this function itself confirms the watched objects that have
 * the owner label. `after` is the time in ms until it stops waiting for the watch events of the others.
 * @param now The monotonic time.
 */
export function findUnconfirmedEntries(
  release: Release,
  entries: readonly ManagedEntry[],
  view: ClusterView,
  cache: HealthCache,
  now: number,
): { byKind: Map<Resource, ManagedEntry[]>; after: number } {
  let after = Infinity;
  const byKind = new Map<Resource, ManagedEntry[]>();
  const isFirst = isFirstRollout(release);
  const unchanged = findUnchangedWaveEntries(release, entries);
  for (const entry of entries) {
    if (entry.assessedRenderRef === entry.renderRef || isObserved(entry)) continue;
    if (!isApplied(release, entry) && !unchanged.has(entry)) continue;
    const resource = view.findResource(entry);
    const observed = view.lookup(entry);
    // Skip kinds that cannot be listed. An unsynced watch requeues the Release anyway.
    if (!resource || observed.kind === "unwatchable" || observed.kind === "pending") continue;
    const cached = cache.entry(entryId(entry));
    if (isFirst && cached.confirmedRenderRef !== entry.renderRef) {
      if (observed.kind === "object" && hasOwnerLabel(observed.object, release)) {
        cached.confirmedRenderRef = entry.renderRef;
      } // The watch event can arrive slightly later than the Release's status update.
      else if (now - (cached.awaitedSince ??= now) < WATCH_EVENT_TIMEOUT_MS) {
        after = Math.min(after, cached.awaitedSince + WATCH_EVENT_TIMEOUT_MS - now);
        continue;
      }
    }
    if (cached.confirmedRenderRef === entry.renderRef) continue;
    byKind.getOrInsert(resource, []).push(entry);
  }
  return { byKind, after };
}

/** Reports whether this is the Release's first rollout, in which the owner label proves that an object was applied. */
function isFirstRollout({ status }: Release): boolean {
  const { renders = [], history = [] } = status ?? {};
  return renders.length === 1 && renders[0]!.rollout === 1 && history.length <= 1;
}

function hasOwnerLabel(object: Unstructured, release: Release): boolean {
  return object.metadata.labels?.[OWNER_LABEL] === release.metadata.uid;
}

/**
 * Lists the Release's objects of one kind with a consistent read and caches them. Unlike the watch cache, the result is
 * guaranteed to include the apply that the Release's status reports. A denied list is repeated for each namespace, and
 * then replaced with GET requests. Objects that cannot be read stay unconfirmed.
 *
 * The alternatives cost more. A label that names the Render would modify every object in every rollout, a watch
 * bookmark can take a minute, and a GET per object needs more requests than a list per kind.
 */
export async function confirmEntries(
  release: Release,
  resource: Resource,
  entries: readonly ManagedEntry[],
  view: ClusterView,
  cache: HealthCache,
  signal: AbortSignal,
): Promise<void> {
  const confirm = (entry: ManagedEntry, object: Unstructured | undefined): void => {
    const cached = cache.entry(entryId(entry));
    cached.confirmedRenderRef = entry.renderRef;
    if (object && hasOwnerLabel(object, release)) {
      cached.listed = object;
      cached.justListed = true;
      delete cached.absentAt;
    } else delete cached.listed;
  };
  const groups = [...Map.groupBy(entries, (entry) => entry.namespace).values()];
  try {
    const listed = await listOwned(release, resource, groups.length === 1 ? entries[0]!.namespace : "", view, signal);
    for (const entry of entries) confirm(entry, listed.get(keyOf({ metadata: entry })));
    return;
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    if (!isDenied(error)) return;
  }
  if (groups.length > 1) {
    for (const group of groups) await confirmEntries(release, resource, group, view, cache, signal);
    return;
  }
  for (const entry of entries) {
    const observed = await readEntry(entry, view, signal);
    if (observed.kind !== "unwatchable") confirm(entry, observed.kind === "object" ? observed.object : undefined);
  }
}

/** Returns the Release's objects by key. An empty namespace selects the whole cluster. */
async function listOwned(
  release: Release,
  resource: Resource,
  namespace: string,
  view: ClusterView,
  signal: AbortSignal,
): Promise<Map<string, Unstructured>> {
  const listed = new Map<string, Unstructured>();
  let continueToken: string | undefined;
  do {
    const page: KubeList<Unstructured> = await view.target.client.list<Unstructured>(resource, {
      labelSelector: `${OWNER_LABEL}=${release.metadata.uid ?? ""}`,
      limit: PAGE_SIZE,
      signal,
      ...(namespace ? { namespace } : {}),
      ...(continueToken ? { continue: continueToken } : {}),
    });
    // List items have no apiVersion or kind.
    for (const item of page.items) {
      listed.set(keyOf(item), { ...item, apiVersion: apiVersionOf(resource), kind: resource.kind });
    }
    continueToken = page.metadata.continue || undefined;
  } while (continueToken);
  return listed;
}

/**
 * Gets an entry's object from the cluster. An API error is returned as `unwatchable` instead of thrown, because a
 * failed reconcile would leave the old `Healthy` condition in place.
 */
export async function readEntry(entry: ManagedEntry, view: ClusterView, signal: AbortSignal): Promise<Observation> {
  const resource = view.findResource(entry)!;
  const key = { name: entry.name, ...(resource.namespaced ? { namespace: entry.namespace } : {}) };
  try {
    const object = await getLive(view.target, resource, key, signal);
    return object ? { kind: "object", object } : { kind: "absent" };
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return { kind: "unwatchable", message: `cannot get ${resource.plural}: ${error.message}` };
  }
}

/**
 * Returns the live object of an entry. The watch cache can be stale and holds only objects with the owner label, so a
 * cache miss is confirmed with a GET request. `unwatched` is set if the object may exist despite a cache miss.
 * @param now The monotonic time.
 */
export async function observeEntry(
  entry: ManagedEntry,
  view: ClusterView,
  cache: HealthCache,
  now: number,
  signal: AbortSignal,
): Promise<Observation & { unwatched?: boolean }> {
  const cached = cache.entry(entryId(entry));
  const observed = view.lookup(entry);
  if (observed.kind === "pending" || observed.kind === "unwatchable" || observed.kind === "unserved") return observed;
  const watched = observed.kind === "object" ? observed.object : undefined;
  const object = watched || cached.justListed ? selectNewest(cached, watched) : undefined;
  cached.justListed = false;
  if (object) {
    delete cached.absentAt;
    return { kind: "object", object, unwatched: !watched };
  }
  if (cached.absentAt !== undefined && now - cached.absentAt < NOT_FOUND_TTL_MS) return { kind: "absent" };
  const live = await readEntry(entry, view, signal);
  if (live.kind !== "absent") return { ...live, unwatched: true };
  cached.absentAt = now;
  return { kind: "absent" };
}

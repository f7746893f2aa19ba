/** Maps kinds to REST resources with cached API discovery. @module */
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import { objectItems } from "../../base/json_fields/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import type { KubeClient } from "./contract.ts";
import { METADATA_ONLY } from "./paths.ts";
import { StatusError } from "./status.ts";
import type { KubeList, KubeObject, Resource } from "./types.ts";

export interface RestMapper {
  /**
   * Returns the resource that serves a kind, or undefined if the server does not have the kind. Without a version, the
   * server's preferred version is used.
   * @throws DiscoveryError if discovery failed for the group. Client errors are passed through.
   */
  resourceFor(groupKind: { group: string; kind: string; version?: string }): Promise<Resource | undefined>;
  /** Returns all resources in their preferred versions, without subresources. */
  resources(): Promise<Resource[]>;
  /** Returns every group version and every kind in it, such as `apps/v1` and `apps/v1/Deployment`. */
  apiVersions(): Promise<string[]>;
  /**
   * Confirms that the cache lacks no kind that has objects. When one update of a CRD replaces its served version,
   * discovery briefly has neither version, so call this before a missing kind leads to a lasting decision.
   * @param group limits the check to one API group
   * @throws DiscoveryError if that is not known yet. A call after a few seconds decides.
   */
  confirm(group?: string): Promise<void>;
  /** Discards the cache, so that the next call repeats discovery. */
  invalidate(): void;
}

/** Discovery failed for an API group, so it is unknown whether the server has a kind. */
export class DiscoveryError extends Error {
  override readonly name = "DiscoveryError";
}

interface RestMapperOptions {
  clock: Clock;
  /** Minimum age of the cache before a lookup of an unknown kind refreshes it. @default 10_000 */
  refreshMs?: number;
  /** Age at which the cache is refreshed on any lookup. @default 600_000 */
  maxAgeMs?: number;
}

interface Snapshot {
  at: number;
  /** Resources by `GROUP/KIND`, with the preferred version first. */
  byKind: Map<string, Resource[]>;
  digest: string;
  /** Groups for which discovery failed in at least one version. */
  failed: Set<string>;
  /** Since when each discovery has had the same result. */
  unchangedSince: number;
  /** The names of the CRDs that `byKind` lacks, or undefined if CRDs cannot be listed. Read on first use. */
  missingCrds?: Promise<string[] | undefined> | undefined;
}

const AGGREGATED = ["v2", "v2beta1"]
  .map((v) => `application/json;g=apidiscovery.k8s.io;v=${v};as=APIGroupDiscoveryList`)
  .concat("application/json")
  .join(",");

/** Number of concurrent requests to a server that does not support aggregated discovery. */
const CONCURRENCY = 8;

/** Discovery follows a change of a CRD within milliseconds, so a result that has lasted this long is complete. */
const SETTLE_MS = 5_000;

/** The clusters of a fleet mostly serve the same resources, so equal results are stored once, by their digest. */
const sharedResults = new LRUCache<string, Snapshot["byKind"]>({ max: 32 });

export function createRestMapper(client: KubeClient, options: RestMapperOptions): RestMapper {
  const { clock, refreshMs = 10_000, maxAgeMs = 600_000 } = options;
  let snapshot: Snapshot | undefined;
  let loading: Promise<Snapshot> | undefined;
  let stale = false;

  function load(): Promise<Snapshot> {
    loading ??= (async () => {
      stale = false;
      try {
        const next = await discover(client, clock.monotonic());
        const isRepeated = snapshot && next.at - snapshot.at < maxAgeMs && next.digest === snapshot.digest;
        return snapshot = { ...next, unchangedSince: isRepeated ? snapshot!.unchangedSince : clock.monotonic() };
      } catch (error) {
        stale = true;
        throw error;
      } finally {
        loading = undefined;
      }
    })();
    return loading;
  }

  async function current(): Promise<Snapshot> {
    if (!snapshot || stale) return await load();
    if (clock.monotonic() - snapshot.at < maxAgeMs) return snapshot;
    // If the refresh fails, fall back to the outdated snapshot.
    return await load().catch(() => snapshot!);
  }

  function find(from: Snapshot, groupKind: { group: string; kind: string; version?: string }): Resource | undefined {
    const found = from.byKind.get(`${groupKind.group}/${groupKind.kind}`);
    return groupKind.version === undefined ? found?.[0] : found?.find((r) => r.version === groupKind.version);
  }

  return {
    async resourceFor(groupKind) {
      let known = await current();
      let found = find(known, groupKind);
      if (!found && clock.monotonic() - known.at >= refreshMs) {
        known = await load();
        found = find(known, groupKind);
      }
      if (!found && known.failed.has(groupKind.group)) {
        throw new DiscoveryError(
          `Cannot determine whether the server has kind ${groupKind.kind}: discovery failed for API group "${groupKind.group}"`,
        );
      }
      return found && { ...found };
    },
    async resources() {
      return [...(await current()).byKind.values()].map((versions) => ({ ...versions[0]! }));
    },
    async apiVersions() {
      const known = new Set<string>();
      for (const { group, version, kind } of [...(await current()).byKind.values()].flat()) {
        const groupVersion = group === "" ? version : `${group}/${version}`;
        known.add(groupVersion).add(`${groupVersion}/${kind}`);
      }
      return [...known].sort();
    },
    async confirm(group) {
      // The group of a CRD always contains a dot.
      if (group !== undefined && !group.includes(".")) return;
      let known = await current();
      if (clock.monotonic() - known.at >= SETTLE_MS) known = await load();
      known.missingCrds ??= listMissingCrds(client, known).catch((error) => {
        known.missingCrds = undefined;
        throw error;
      });
      const missing = (await known.missingCrds)?.filter((name) => !group || name.endsWith(`.${group}`));
      if (missing?.length === 0 || known.at - known.unchangedSince >= SETTLE_MS) return;
      const cause = missing
        ? `discovery does not list the CustomResourceDefinition ${missing[0]}`
        : "CustomResourceDefinitions cannot be listed";
      throw new DiscoveryError(
        `API discovery must stay unchanged for ${
          SETTLE_MS / 1000
        }s before Convoy treats a kind as missing, because ${cause}`,
      );
    },
    invalidate() {
      stale = true;
    },
  };
}

async function listMissingCrds(client: KubeClient, { byKind }: Snapshot): Promise<string[] | undefined> {
  if (!byKind.has("apiextensions.k8s.io/CustomResourceDefinition")) return [];
  const served = new Set([...byKind.values()].flat().map(({ plural, group }) => `${plural}.${group}`));
  const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
  try {
    const { items } = await client.raw<KubeList<KubeObject>>({ method: "GET", path, accept: METADATA_ONLY });
    return (items ?? []).map(({ metadata }) => metadata.name).filter((name) => !served.has(name));
  } catch (error) {
    if (error instanceof StatusError && error.code === 403) return undefined;
    throw error;
  }
}

async function discover(client: KubeClient, at: number): Promise<Snapshot> {
  const snapshot: Snapshot = { at, byKind: new Map(), digest: "", failed: new Set(), unchangedSince: at };
  const [core, groups] = await Promise.all([
    client.raw<unknown>({ method: "GET", path: "/api", accept: AGGREGATED })
      // An extension API server may not serve the core group.
      .catch((error) => error instanceof StatusError && error.code === 404 ? {} : Promise.reject(error)),
    client.raw<unknown>({ method: "GET", path: "/apis", accept: AGGREGATED }),
  ]);
  const rest: { group: string; version: string }[] = [];
  for (const response of [core, groups]) {
    if (!isObject(response)) continue;
    if (response.kind === "APIGroupDiscoveryList") readAggregated(snapshot, response.items);
    else rest.push(...groupVersions(response));
  }
  await readResourceLists(client, snapshot, rest);
  const digest = createHash("sha256").update(JSON.stringify([...snapshot.byKind.values()])).digest("hex");
  snapshot.byKind = sharedResults.get(digest) ?? snapshot.byKind;
  sharedResults.set(digest, snapshot.byKind);
  return { ...snapshot, digest };
}

function add(snapshot: Snapshot, resource: Resource): void {
  const key = `${resource.group}/${resource.kind}`;
  const existing = snapshot.byKind.get(key);
  if (!existing) snapshot.byKind.set(key, [resource]);
  else if (!existing.some((r) => r.version === resource.version)) existing.push(resource);
}

function readAggregated(snapshot: Snapshot, items: JsonValue | undefined): void {
  for (const item of objectItems(items)) {
    const group = isObject(item.metadata) && typeof item.metadata.name === "string" ? item.metadata.name : "";
    for (const version of objectItems(item.versions)) {
      if (version.freshness === "Stale") snapshot.failed.add(group);
      for (const r of objectItems(version.resources)) {
        const { resource, responseKind, scope } = r;
        if (typeof resource !== "string" || !isObject(responseKind) || typeof responseKind.kind !== "string") continue;
        add(snapshot, {
          group,
          version: String(version.version),
          plural: resource,
          kind: responseKind.kind,
          namespaced: scope === "Namespaced",
        });
      }
    }
  }
}

/** Returns the group versions in an APIVersions or APIGroupList, with each group's preferred version first. */
function groupVersions(response: Record<string, JsonValue>): { group: string; version: string }[] {
  if (response.kind === "APIVersions" && Array.isArray(response.versions)) {
    return response.versions.map((version) => ({ group: "", version: String(version) }));
  }
  return objectItems(response.groups).flatMap((g) => {
    const preferred = isObject(g.preferredVersion) ? g.preferredVersion.version : undefined;
    const versions = objectItems(g.versions).map((v) => String(v.version));
    versions.sort((a, b) => Number(b === preferred) - Number(a === preferred));
    return versions.map((version) => ({ group: String(g.name), version }));
  });
}

/** Fetches the APIResourceList of each group version and adds the results in the order of `versions`. */
async function readResourceLists(
  client: KubeClient,
  snapshot: Snapshot,
  versions: { group: string; version: string }[],
): Promise<void> {
  const responses: unknown[] = new Array(versions.length);
  let next = 0;
  const runWorker = async () => {
    for (let i = next++; i < versions.length; i = next++) {
      const { group, version } = versions[i]!;
      const path = group === "" ? `/api/${version}` : `/apis/${group}/${version}`;
      try {
        responses[i] = await client.raw<unknown>({ method: "GET", path });
      } catch (error) {
        // An unavailable extension server affects only its own group. A transport error fails the entire discovery.
        if (!(error instanceof StatusError)) throw error;
        // A 404 means that the group version was removed after it was listed.
        if (error.code !== 404) snapshot.failed.add(group);
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, runWorker));
  responses.forEach((response, i) => {
    const { group, version } = versions[i]!;
    for (const r of isObject(response) ? objectItems(response.resources) : []) {
      if (typeof r.name !== "string" || typeof r.kind !== "string" || r.name.includes("/")) continue;
      add(snapshot, { group, version, plural: r.name, kind: r.kind, namespaced: r.namespaced === true });
    }
  });
}

/**
 * Tells clients when a condition is stale, which means that its control loop has stopped or is lagging. The middleware
 * shows "Stale" in table cells and adds warnings. It does not change the objects that it serves.
 * @module
 */
import {
  CLUSTERS,
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SOURCE_RESOURCES,
} from "../../shared/api/mod.ts";
import {
  formatStaleWarning,
  formatState,
  getColumnName,
  listConditions,
  readReleaseState,
  type ReleaseState,
} from "../../shared/api/state/mod.ts";
import { formatFindings } from "../../shared/api/state/problems/mod.ts";
import { type JsonObject, parseJson } from "../../shared/base/json/mod.ts";
import { createKubeClient, type ObjectKey } from "../../shared/kube/client/mod.ts";
import { findCondition, type Lease, LEASES } from "../../shared/kube/controller/mod.ts";
import { type HeartbeatName, HEARTBEATS } from "../../shared/status/heartbeat/mod.ts";
import {
  type ApiHandler,
  inProcessTransport,
  type KindDefinition,
  parseRequest,
  type PrinterColumn,
  warningHeader,
} from "../generic/mod.ts";
import { LOOPBACK_USER } from "../serving/mod.ts";
import type { Storage } from "../storage/mod.ts";
import type { StaleHistory } from "./stale_history.ts";

const STALE = "Stale";
const OF_OBSERVER = { InSync: "drift", Healthy: "health" } as const;
const OF_RELEASES = { Applied: "release", ...OF_OBSERVER, RolloutSucceeded: "release" } as const;
/**
 * Maps each resource and condition type to the heartbeat of the loop that writes the condition. The condition is stale
 * if that heartbeat stops.
 */
const WRITERS = new Map<string, Record<string, HeartbeatName>>([
  [RELEASES.plural, OF_RELEASES],
  [RELEASE_INVENTORIES.plural, OF_OBSERVER],
  [RELEASE_SETS.plural, { ...OF_OBSERVER, RolloutSucceeded: "release" }],
  [CLUSTERS.plural, { Reachable: "release" }],
  ...SOURCE_RESOURCES.map(({ plural }) => [plural, { Ready: "release" }] as const),
]);

export async function readStoredLease(storage: Storage, { namespace, name }: ObjectKey): Promise<Lease | undefined> {
  const stored = await storage.get(`/${LEASES.group}/${LEASES.plural}/${namespace}/${name}`);
  return stored && parseJson(stored.value) as unknown as Lease;
}

export async function listStoredLeases(
  storage: Storage,
  namespace: string,
  label: string,
  value: string,
): Promise<Lease[]> {
  const { items } = await storage.list(`/${LEASES.group}/${LEASES.plural}/${namespace}/`);
  return items.map((item) => parseJson(item.value) as unknown as Lease).filter(({ metadata }) =>
    metadata.labels?.[label] === value
  );
}

/**
 * Returns a copy of `kind` whose table cells show "Stale" if the loop that writes their condition is down or behind.
 */
export function withStaleColumns(kind: KindDefinition, history: StaleHistory): KindDefinition {
  const writers = WRITERS.get(kind.plural);
  if (!writers) return kind;
  const describeStale = (loop: HeartbeatName, object: JsonObject, revision?: number) =>
    history.describeStale(loop, kind.kind === "Release" ? object as unknown as Release : undefined, revision);
  const stateCell = (format: (state: ReleaseState) => string | null) => (object: JsonObject, revision?: number) => {
    const causes = Object.entries(writers).map(([type, loop]) => [type, describeStale(loop, object, revision)]);
    return format(readReleaseState(object as unknown as Release, Object.fromEntries(causes)));
  };
  const conditionCell = (type: string) => (object: JsonObject, revision?: number) => {
    if (describeStale(writers[type]!, object, revision)) return STALE;
    const release = object as unknown as Release;
    const isOfObserver = type in OF_OBSERVER;
    return findCondition(isOfObserver ? listConditions(release) : release.status?.conditions, type)?.status ?? null;
  };
  const reasonCell = (object: JsonObject, revision?: number) => {
    const reason = findCondition((object as unknown as ReleaseSet).status?.conditions, "RolloutSucceeded")?.reason;
    const isDown = HEARTBEATS.some((loop) => history.isDown(loop, revision));
    return [reason, isDown && STALE].filter(Boolean).join() || null;
  };
  const cells: Record<string, (object: JsonObject, revision?: number) => string | null> = {
    ...Object.fromEntries(Object.keys(writers).map((type) => [getColumnName(type), conditionCell(type)])),
    State: stateCell(formatState),
    Findings: stateCell(formatFindings),
    Reason: reasonCell,
  };
  const replace = (column: PrinterColumn): PrinterColumn => {
    const cell = cells[column.name];
    // The bookmark of a watch has only metadata.
    return cell ? { ...column, cell: (object, _, revision) => object["spec"] ? cell(object, revision) : null } : column;
  };
  return { ...kind, versions: kind.versions.map((v) => v.columns ? { ...v, columns: v.columns.map(replace) } : v) };
}

/** Adds a warning to successful reads of stale results, in every output format. */
export function withStaleWarnings(api: ApiHandler, history: StaleHistory): ApiHandler {
  const client = createKubeClient(inProcessTransport(api, LOOPBACK_USER));
  return {
    async handle(request) {
      const { method, path } = request;
      const info = method === "GET" && path.startsWith(`/apis/${GROUP}/`) ? parseRequest(method, path) : undefined;
      const writers = WRITERS.get(info?.resource ?? "");
      if (!info || !writers) return await api.handle(request);
      const { resource, namespace, name } = info;
      const describeStale = history.startRead();
      const response = await api.handle(request);
      if (response.status !== 200) return response;
      if (!Object.values(writers).some((loop) => describeStale(loop))) return response;
      // The response can be a table or an inventory, which lacks the Cluster that determines the Release's shard.
      const release = name && [RELEASES.plural, RELEASE_INVENTORIES.plural].includes(resource)
        ? await client.get<Release>(RELEASES, { namespace, name }).catch(() => undefined)
        : undefined;
      const warnings = Object.entries(writers).flatMap(([type, loop]) => {
        const cause = describeStale(loop, release);
        return cause ? formatStaleWarning(type, cause) : [];
      });
      if (warnings.length > 0) response.headers["warning"] = warningHeader(warnings);
      return response;
    },
    close: () => api.close(),
  };
}

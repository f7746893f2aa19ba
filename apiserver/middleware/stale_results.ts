/** Shows stale drift and health results in tables and warnings. Objects are served as they are stored. @module */
import {
  GROUP,
  type Release,
  RELEASE_INVENTORIES,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
} from "../../shared/api/mod.ts";
import {
  formatStaleWarning,
  formatState,
  listConditions,
  readReleaseState,
  readStaleness,
} from "../../shared/api/state/mod.ts";
import { type JsonObject, parseJson } from "../../shared/base/json/mod.ts";
import { createKubeClient, type ObjectKey } from "../../shared/kube/client/mod.ts";
import { findCondition, type Lease, LEASES } from "../../shared/kube/controller/mod.ts";
import { LOOP_CONDITIONS, type LoopName, LOOPS } from "../../shared/status/heartbeat/mod.ts";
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
const WARNED_RESOURCES = [RELEASES, RELEASE_INVENTORIES, RELEASE_SETS].map(({ plural }) => plural);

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

/** Makes the table columns that depend on the observer show when they are stale. */
export function withStaleColumns(kind: KindDefinition, history: StaleHistory): KindDefinition {
  const conditionCell = (loop: LoopName) => (object: JsonObject, revision?: number) => {
    const release = object as unknown as Release;
    if (history.describeStale(loop, release, revision)) return STALE;
    return findCondition(listConditions(release), LOOP_CONDITIONS[loop])?.status ?? null;
  };
  const stateCell = (object: JsonObject, revision?: number) => {
    const release = object as unknown as Release;
    return formatState(
      readReleaseState(release, readStaleness((loop) => history.describeStale(loop, release, revision))),
    );
  };
  const reasonCell = (object: JsonObject, revision?: number) => {
    const reason = findCondition((object as unknown as ReleaseSet).status?.conditions, "RolloutSucceeded")?.reason;
    const isDown = LOOPS.some((loop) => history.isDown(loop, revision));
    return [reason, isDown && STALE].filter(Boolean).join() || null;
  };
  const cells: Record<string, (object: JsonObject, revision?: number) => string | null> = {
    "Release InSync": conditionCell("drift"),
    "Release Healthy": conditionCell("health"),
    "Release State": stateCell,
    "ReleaseSet Reason": reasonCell,
  };
  const replace = (column: PrinterColumn): PrinterColumn => {
    const cell = cells[`${kind.kind} ${column.name}`];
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
      if (!info || !WARNED_RESOURCES.includes(info.resource)) return await api.handle(request);
      const { resource, namespace, name } = info;
      const describeStale = history.startRead();
      const response = await api.handle(request);
      if (response.status !== 200) return response;
      if (!LOOPS.some((loop) => describeStale(loop))) return response;
      // The response can be a table or an inventory, which lacks the Cluster that determines the Release's shard.
      const release = name && resource !== RELEASE_SETS.plural
        ? await client.get<Release>(RELEASES, { namespace, name }).catch(() => undefined)
        : undefined;
      const warnings = LOOPS.flatMap((loop) => {
        const cause = describeStale(loop, release);
        return cause ? formatStaleWarning(LOOP_CONDITIONS[loop], cause) : [];
      });
      if (warnings.length > 0) response.headers["warning"] = warningHeader(warnings);
      return response;
    },
    close: () => api.close(),
  };
}

/**
 * Compares a Render with the live objects. The API server cannot reach target clusters, so it reports the paths from
 * the last drift check and from active overrides, without values. `convoy diff` reads the cluster directly.
 * @module
 */
import type { InventoryEntry, Release, ReleaseInventory } from "../../../shared/api/mod.ts";
import {
  changedFields,
  describeCluster,
  formatDiff,
  type ReportEntry,
  toDiffSide,
} from "../../../shared/cluster/diff/mod.ts";
import {
  entryId,
  type EntryKey,
  entryKey,
  monitoredEntries,
  toRenderName,
} from "../../../shared/status/inventory/mod.ts";
import { badRequest, type ServerResponse } from "../../generic/mod.ts";
import { type OutputFormat, streamResponse } from "./output_format.ts";
import { readRender, type RetainedRender } from "../../../shared/release/diff/mod.ts";
import {
  applyOverrides,
  MutationError,
  overridesKey,
  resolveObjectNamespace,
} from "../../../shared/cluster/apply/mod.ts";
import { type KubeClient, parseApiVersion, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { formatNamespaceFlag } from "../../../shared/api/state/mod.ts";

/** Responds with the drift recorded in the inventory. @throws StatusError 400 unless `from` is applied, active or observed */
export async function respondWithLiveDiff(
  client: KubeClient,
  release: Release,
  from: RetainedRender,
  inventory: ReleaseInventory | undefined,
  format: OutputFormat,
  outage?: string,
): Promise<ServerResponse> {
  const { renderRef, renders = [], observedSince, next } = release.status ?? {};
  if (!(observedSince ? [next?.renderRef] : [renderRef, renders.at(-1)?.renderRef]).includes(from.renderRef)) {
    throw badRequest(
      `from: only the applied Render can be compared with live objects; omit from, or run ` +
        `"convoy diff ${release.metadata.name} --from REF --revision live${
          formatNamespaceFlag(release)
        }", which reads the cluster directly`,
    );
  }
  const managed = monitoredEntries(inventory);
  const paths = await findOverriddenPaths(client, release, from, managed.map(entryKey), Date.now());
  const entries = managed.flatMap((entry): ReportEntry | [] =>
    outage
      ? { ...entryKey(entry), change: "Unknown", message: outage }
      : toReportEntry(entry, from, paths.get(entryId(entry))) ?? []
  );
  const addedFields = managed.flatMap(({ drift, ...entry }) =>
    drift?.added && toRenderName(drift.checkedRenderRef ?? "") === from.renderRef
      ? { ...entryKey(entry), paths: drift.added }
      : []
  );
  if (format === "text" && !inventory) {
    return await streamResponse(format, ["# The drift is unknown: the Release has no inventory yet.\n"]);
  }
  const to = describeCluster(release);
  if (!inventory) to.origin = { ...to.origin, unchecked: true };
  // Objects that are missing from the cluster do not count as live.
  const total = managed.length - entries.filter((e) => e.change === "Removed").length;
  const content = { from: toDiffSide(from), to, changes: [], withheld: entries, total, remarks: { addedFields } };
  return await streamResponse(format, formatDiff(release, content, format));
}

function toReportEntry(
  entry: InventoryEntry,
  from: RetainedRender,
  overrides: readonly string[] = [],
): ReportEntry | undefined {
  const { drift } = entry;
  const key = entryKey(entry);
  if (!drift || toRenderName(drift.checkedRenderRef ?? "") !== from.renderRef) {
    return { ...key, change: "Unknown", message: "the object has not been checked against this Render yet" };
  }
  const changed = (fields: readonly string[]): ReportEntry => {
    const paths = [...new Set([...overrides, ...fields])].sort();
    return { ...key, change: "Changed", fields: paths.map((path) => ({ path })) };
  };
  switch (drift.state) {
    case "InSync":
      return overrides.length > 0 ? changed([]) : undefined;
    case "Missing":
      return { ...key, change: "Removed" };
    case "Drifted":
      return changed(drift.fields ?? []);
    default:
      return { ...key, change: "Unknown", message: "the drift check failed; see the InSync condition" };
  }
}

/** Returns the overridden paths by {@link entryId}. The Render is loaded only if an override is active. */
async function findOverriddenPaths(
  client: KubeClient,
  release: Release,
  from: RetainedRender,
  keys: readonly EntryKey[],
  nowMs: number,
): Promise<Map<string, string[]>> {
  const paths = new Map<string, string[]>();
  if (overridesKey(release, nowMs) === "") return paths;
  const toKey = (group: string, kind: string, name: string) => entryId({ group, kind, name });
  const byName = Map.groupBy(
    selectManagedObjects((await readRender(client, release, from)).objects),
    (o) => toKey(parseApiVersion(o.apiVersion).group, o.kind, o.metadata.name),
  );
  for (const key of keys) {
    const { group, kind, namespace, name } = key;
    const object = byName.get(toKey(group, kind, name))
      ?.find((o) => resolveObjectNamespace(o, release, { namespaced: namespace !== "" }) === namespace);
    const changed = object ? diffOverrides(object, release, nowMs) : [];
    if (changed.length > 0) paths.set(entryId(key), changed);
  }
  return paths;
}

function diffOverrides(object: Unstructured, release: Release, nowMs: number): string[] {
  try {
    const desired = applyOverrides(object, release, nowMs);
    return desired === object ? [] : changedFields(object, desired).map(({ path }) => path);
  } catch (error) {
    // The controller does not apply a failing mutation, so it overrides no paths.
    if (error instanceof MutationError) return [];
    throw error;
  }
}

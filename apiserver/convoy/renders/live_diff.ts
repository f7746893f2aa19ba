/**
 * Compares a Render with the live objects. The API server cannot reach target clusters, so it reports the paths from
 * the last drift check and from active overrides, without values. `convoy diff` reads the cluster directly.
 * @module
 */
import type { InventoryEntry, Release, ReleaseInventory } from "../../../shared/api/mod.ts";
import {
  formatChangedPaths,
  formatRemarks,
  type ReportEntry,
  serializeReport,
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
import type { RetainedRender } from "./refs.ts";

/** Responds with the drift recorded in the inventory. @throws StatusError 400 unless `from` is applied, active or observed */
export async function respondWithLiveDiff(
  release: Release,
  from: RetainedRender,
  inventory: ReleaseInventory | undefined,
  format: OutputFormat,
  overrides: (keys: readonly EntryKey[]) => Promise<ReadonlyMap<string, readonly string[]>>,
  outage?: string,
): Promise<ServerResponse> {
  const { renderRef, renders = [], observedSince, next } = release.status ?? {};
  if (!(observedSince ? [next?.renderRef] : [renderRef, renders.at(-1)?.renderRef]).includes(from.renderRef)) {
    throw badRequest(
      `from: only the applied Render can be compared with live objects; omit from, or run ` +
        `"convoy diff ${release.metadata.name} --from REF --to live", which reads the cluster directly`,
    );
  }
  const managed = monitoredEntries(inventory);
  const paths = await overrides(managed.map(entryKey));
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
  if (format === "text") {
    if (!inventory) {
      return await streamResponse(format, ["# The drift is unknown: the Release has no inventory yet.\n"]);
    }
    return await streamResponse(format, [...entries.map(formatChangedPaths), formatRemarks({ addedFields })]);
  }
  const sides = {
    from: { renderRef: from.renderRef, revision: from.revision },
    to: { live: true, cluster: release.spec.cluster.name, ...(!inventory && { unchecked: true }) },
    addedFields,
  };
  // Objects that are missing from the cluster do not count as live.
  const live = managed.length - entries.filter((e) => e.change === "Removed").length;
  return await streamResponse(format, serializeReport(release, sides, entries, live, format));
}

function toReportEntry(
  entry: InventoryEntry,
  from: RetainedRender,
  overrides: readonly string[] = [],
): ReportEntry | undefined {
  const { group = "", kind, namespace = "", name, drift } = entry;
  const key = { group, kind, namespace, name };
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

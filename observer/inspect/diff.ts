/** Builds the response of `releases/diff?values=true`. @module */
import type * as z from "zod";
import type { ReleaseInventory } from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { desiredObject, findAddedPaths, isApplyNoOp, OWNER_LABEL } from "../../shared/cluster/apply/mod.ts";
import {
  compareObjects,
  type DiffRemarks,
  formatChangedPaths,
  formatRemarks,
  type ObjectChange,
  type ReportEntry,
  serializeReport,
  toReportEntries,
  unifiedDiff,
} from "../../shared/cluster/diff/mod.ts";
import { isOwned, listByNamespace, type Mask } from "../../shared/cluster/inspect/mod.ts";
import { withClient } from "../../shared/cluster/target/mod.ts";
import {
  DiscoveryError,
  failure,
  type KubeClient,
  type KubeObject,
  StatusError,
  type Unstructured,
} from "../../shared/kube/client/mod.ts";
import { getGroupVersionKind, selectManagedObjects } from "../../shared/render/pipeline/mod.ts";
import { compareLive } from "../../shared/release/preview/compare_live.ts";
import { findRender, readRender } from "../../shared/release/diff/mod.ts";
import { entryId, type EntryKey, entryKey, toRenderName } from "../../shared/status/inventory/mod.ts";
import type { Inspection } from "./access.ts";
import type { DIFF_QUERY } from "./query.ts";

/** With more objects of one kind, a list finds those that need no dry run. */
const MAX_UNLISTED_OBJECTS = 20;
const NOT_OWNED = "the Release does not own this object, so its live values are not shown";

interface Side {
  objects: readonly Unstructured[];
  renderRef: string;
  label: string;
}

interface Comparison {
  /** The masked changes to objects that the Release owns or would create. */
  changes: ObjectChange[];
  /** The objects that could not be compared, or that differ and are not owned. */
  withheld: ReportEntry[];
  remarks: DiffRemarks;
  /** The number of objects on the new side. */
  total: number;
}

/** Returns the parts of the response. @throws StatusError 404 for an unknown Render, 409 if its rollout would not start */
export async function inspectDiff(
  inspection: Inspection,
  query: z.output<typeof DIFF_QUERY>,
): Promise<Iterable<string>> {
  const { client, release, inventory } = inspection;
  const isDrift = query.to === "live";
  const { renderRef, revision } = findRender(release, isDrift ? query.from : query.to);
  const { objects } = await readRender(client, release, { renderRef, revision });
  const mask = (await inspection.loadMasks(release, inventory, renderRef)).current;
  const settled = isDrift ? await findSettled(inspection, objects) : new Map<Unstructured, string>();
  const label = `${renderRef.slice(0, 19)} ${revision}`;
  const { changes, withheld, remarks, total } = await compareOwned(
    { ...inspection, inventory: omitEntries(inventory, new Set(settled.values())) },
    { objects: objects.filter((object) => !settled.has(object)), renderRef, label },
    mask,
    { isDrift, isInventoryOnly: isDrift || query.inventoryOnly === true },
  );
  const { name: cluster } = release.spec.cluster;
  const stored = { origin: { renderRef, revision }, label };
  const live = { origin: { live: true, cluster }, label: `live on ${cluster}` };
  const [from, to] = isDrift ? [stored, live] : [live, stored];
  const formatText = (entries: readonly ReportEntry[]): string[] => [
    ...changes.map((change) => unifiedDiff(change, { from: from.label, to: to.label })),
    ...entries.map(formatChangedPaths),
  ];
  if (query.output === "text") return [...formatText(withheld), formatRemarks(remarks)];
  const entries = [...toReportEntries(changes), ...withheld];
  const isHidden = mask.isStrict && entries.length > 0 || withheld.some(({ message }) => message === NOT_OWNED);
  const header = {
    from: from.origin,
    to: to.origin,
    values: true,
    ...(isHidden && { valuesHidden: true }),
    ...(query.unified && { text: formatText(withheld.filter(({ change }) => change !== "Unknown")).join("") }),
    ...remarks,
  };
  return serializeReport(release, header, entries, total + settled.size, query.output);
}

/** Compares manifests with the cluster, and removes everything that was read from objects that the Release does not own. */
export async function compareOwned(
  inspection: Inspection,
  side: Side,
  mask: Mask,
  { isDrift, isInventoryOnly } = { isDrift: true, isInventoryOnly: true },
): Promise<Comparison> {
  const { client, release, inventory, clock, signal } = inspection;
  const foreign = new Set<string>();
  const shared = inspection.target;
  const get: KubeClient["get"] = async <T extends KubeObject>(...args: Parameters<KubeClient["get"]>) => {
    const object = await shared.client.get<T>(...args);
    if (!isOwned(object as never, release)) foreign.add(entryId({ ...args[0], ...args[1] }));
    return object;
  };
  const { grant, unconfined } = shared;
  const target = Object.assign(withClient(shared, { ...shared.client, get }), grant && { grant }, {
    unconfined: unconfined ?? shared,
  });
  const { getRender } = await inspection.loadMasks(release, inventory, side.renderRef);
  const loadRender = (renderRef: string) => Promise.resolve(getRender(renderRef));
  const input = { release, inventory, client, target, side, loadRender, isDrift, isInventoryOnly, signal };
  const preview = await compareLive({ ...input, now: clock.now() }).catch((error) => {
    throw error?.constructor === Error ? failure(409, "Conflict", mask.text(error.message)) : error;
  });
  for (const object of preview.live) if (!isOwned(object, release)) foreign.add(identify(object));

  const [from, to] = isDrift ? [preview.desired, preview.live] : [preview.live, preview.desired];
  const before = new Map(from.map((object) => [identify(object), object]));
  const after = new Map(to.map((object) => [identify(object), object]));
  const changed = [...new Set([...after.keys(), ...before.keys()])]
    .filter((id) => !equalJson(before.get(id) as never, after.get(id) as never));
  const maskSide = (objects: typeof before, others: typeof before, name: "before" | "after"): Unstructured[] =>
    changed.filter((id) => objects.has(id) && !foreign.has(id))
      .map((id) => mask.object(objects.get(id)!, others.get(id), name));
  const recorded = new Map(inventory?.inventory?.map((entry) => [entryId(entry), entry.drift]));
  const describeForeign = (id: string): ReportEntry => {
    // The drift loop has published these paths in the inventory.
    const drift = recorded.get(id);
    const paths = toRenderName(drift?.checkedRenderRef ?? "") === side.renderRef ? drift?.fields ?? [] : [];
    const key = toKey(after.get(id) ?? before.get(id)!);
    return { ...key, change: "Changed", fields: paths.map((path) => ({ path })), message: NOT_OWNED };
  };
  const describeUnknown = (entry: ReportEntry): ReportEntry => {
    // The status names the Release that an object belongs to, but a rejected dry run can quote the object.
    const isQuoting = foreign.has(entryId(entry)) && !/^it belongs to Release \S+$/.test(entry.message ?? "");
    return { ...entry, message: isQuoting ? NOT_OWNED : mask.text(entry.message ?? "") };
  };
  const maskPath = (path: string): string => path.replace(/[^/]{4,}/g, (key) => mask.text(key) === key ? key : "***");
  return {
    changes: [...compareObjects(maskSide(before, after, "before"), maskSide(after, before, "after"))],
    withheld: [
      ...changed.filter((id) => foreign.has(id)).map(describeForeign),
      ...preview.unknown.map(describeUnknown),
    ],
    remarks: {
      addedFields: preview.addedFields.filter((entry) => !foreign.has(entryId(entry)))
        .map((entry) => ({ ...entry, paths: entry.paths.map(maskPath) })),
      notes: preview.notes.map((note) => ({ ...note, message: mask.text(note.message) })),
      hooks: preview.hooks,
      warning: preview.warning,
    },
    total: to.length + preview.unknown.length,
  };
}

/** Returns the manifests, with their IDs, whose `managedFields` show that an apply would change nothing. */
async function findSettled(
  { reader, target, release, signal }: Inspection,
  objects: readonly Unstructured[],
): Promise<Map<Unstructured, string>> {
  const settled = new Map<Unstructured, string>();
  for (const manifests of Map.groupBy(selectManagedObjects(objects), (o) => `${o.apiVersion} ${o.kind}`).values()) {
    // The comparison reports a failed discovery for each object.
    const resource = manifests.length > MAX_UNLISTED_OBJECTS &&
      await target.resourceFor(getGroupVersionKind(manifests[0]!)).catch((error) => {
        if (!(error instanceof DiscoveryError || error instanceof StatusError)) throw error;
      });
    if (!resource) continue;
    const pairs = manifests.map((manifest) => ({ manifest, desired: desiredObject(manifest, release, resource) }));
    const byId = new Map(pairs.map((pair) => [identify(pair.desired), pair]));
    const namespaces = new Set(pairs.map(({ desired }) => desired.metadata.namespace ?? ""));
    const options = { labelSelector: `${OWNER_LABEL}=${release.metadata.uid}`, signal };
    // If the list fails, each object is read on its own.
    await listByNamespace(reader.client, resource, namespaces, options, (live) => {
      const pair = byId.get(identify(live));
      const isSettled = pair && !live.metadata.deletionTimestamp && isApplyNoOp(live, pair.desired, release, target) &&
        findAddedPaths(live, pair.desired, [], []).length === 0;
      if (isSettled) settled.set(pair.manifest, identify(live));
    });
  }
  return settled;
}

function omitEntries(inventory: ReleaseInventory | undefined, ids: ReadonlySet<string>): ReleaseInventory | undefined {
  return inventory &&
    { ...inventory, inventory: inventory.inventory?.filter((entry) => !ids.has(entryId(entry))) ?? [] };
}

function toKey(object: Unstructured): EntryKey {
  return entryKey({ ...getGroupVersionKind(object), ...object.metadata });
}

function identify(object: Unstructured): string {
  return entryId(toKey(object));
}

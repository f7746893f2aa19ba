/** Builds the response of `releases/diff?values=true`. @module */
import type * as z from "zod";
import { activeRender, type ReleaseInventory } from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import {
  checkOwnership,
  desiredObject,
  findAddedPaths,
  formatOwner,
  isApplyNoOp,
  OWNER_LABEL,
} from "../../shared/cluster/apply/mod.ts";
import { formatChanges, formatDiff, type ReportEntry, toDiffSide } from "../../shared/cluster/diff/mod.ts";
import { isOwned, listByNamespace } from "../../shared/cluster/inspect/mod.ts";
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
import { withClusterValues } from "../../shared/release/desired/mod.ts";
import { compareLive, type Side } from "../../shared/release/preview/compare_live.ts";
import { type ComparedRenders, findRender, readRender, reviewRollout } from "../../shared/release/diff/mod.ts";
import { entryId, toEntryKey, toRenderName } from "../../shared/status/inventory/mod.ts";
import type { Inspection } from "./access.ts";
import type { DIFF_QUERY } from "./query.ts";
import type { Mask, RenderFacts } from "../../shared/masking/mod.ts";
import type { RolloutPreview } from "../../shared/release/preview/object_preview.ts";

/** With more objects of one kind, a list finds those that need no dry run. */
const MAX_UNLISTED_OBJECTS = 20;
const NOT_OWNED = "the Release does not own this object, so its live values are not shown";

/** Returns the parts of the response. @throws StatusError 404 for an unknown Render, 409 if its rollout would not start */
export async function inspectDiff(
  inspection: Inspection,
  query: z.output<typeof DIFF_QUERY>,
): Promise<Iterable<string>> {
  const { client, release, inventory } = inspection;
  const isDrift = query.to === "live";
  const { renderRef, revision } = findRender(release, isDrift ? query.from : query.to);
  const stored = await readRender(client, release, { renderRef, revision });
  const { objects, clusterValues } = await withClusterValues(client, release, renderRef, stored);
  const mask = (await inspection.loadMasks(release, inventory, renderRef)).current;
  const settled = isDrift ? await findSettled(inspection, objects) : new Map<Unstructured, string>();
  const unsettled = objects.filter((object) => !settled.has(object));
  const { hasForeign, ...content } = await compareOwned(
    { ...inspection, inventory: omitEntries(inventory, new Set(settled.values())) },
    { ...toDiffSide({ renderRef, revision }), objects: unsettled, renderRef, clusterValues },
    mask,
    { isDrift, isInventoryOnly: isDrift || query.inventoryOnly === true },
  );
  const withheld = content.withheld?.filter(({ change }) => change !== "Unknown") ?? [];
  return formatDiff(release, { ...content, total: content.total + settled.size }, query.output, {
    values: true,
    ...hasForeign && { valuesHidden: true },
    ...query.review && !isDrift &&
      { review: reviewRollout(release, content, { comparedWith: "Cluster", renderRef, now: inspection.clock.now() }) },
    ...query.unified && { text: [...formatChanges({ ...content, withheld })].join("") },
  });
}

/** Compares manifests with the cluster, and removes everything that was read from objects that the Release does not own. */
export async function compareOwned(
  inspection: Inspection,
  side: Side,
  mask: Mask,
  options = { isDrift: true, isInventoryOnly: true },
): Promise<ComparedRenders & { hasForeign: boolean }> {
  const { client, release, inventory, clock, signal } = inspection;
  const foreign = new Map<string, Unstructured>();
  const shared = inspection.target;
  const get: KubeClient["get"] = async <T extends KubeObject>(...args: Parameters<KubeClient["get"]>) => {
    const object = await shared.client.get<T>(...args);
    if (!isOwned(object as never, release)) foreign.set(entryId({ ...args[0], ...args[1] }), object as never);
    return object;
  };
  const { grant, unconfined } = shared;
  const target = Object.assign(withClient(shared, { ...shared.client, get }), grant && { grant }, {
    unconfined: unconfined ?? shared,
  });
  const { renders } = await inspection.loadMasks(release, inventory, side.renderRef);
  const deployed = renders.get(activeRender(release.status)?.renderRef ?? "")?.objects;
  const withhold = (preview: RolloutPreview): RolloutPreview => withholdForeign(inspection, side, preview, foreign);
  const input = { release, inventory, client, target, side, deployed, mask, withhold, ...options, signal };
  const content = await compareLive({ ...input, now: clock.now() }).catch((error) => {
    throw error?.constructor === Error ? failure(409, "Conflict", mask.text(error.message)) : error;
  });
  return { ...content, hasForeign: content.withheld?.some((entry) => foreign.has(entryId(entry))) ?? false };
}

/** @param foreign the objects of other owners that the preview has read, by ID */
function withholdForeign(
  { release, inventory }: Inspection,
  { renderRef }: RenderFacts,
  preview: RolloutPreview,
  foreign: Map<string, Unstructured>,
): RolloutPreview {
  for (const object of preview.live) if (!isOwned(object, release)) foreign.set(identify(object), object);
  const live = new Map(preview.live.map((object) => [identify(object), object]));
  const desired = new Map(preview.desired.map((object) => [identify(object), object]));
  const changed = [...new Map([...desired, ...live])]
    .filter(([id]) => foreign.has(id) && !equalJson(live.get(id), desired.get(id)));
  const recorded = new Map(inventory?.inventory?.map((entry) => [entryId(entry), entry.drift]));
  const describeChanged = ([id, object]: [string, Unstructured]): ReportEntry => {
    // The drift loop has published these paths in the inventory.
    const drift = recorded.get(id);
    const paths = toRenderName(drift?.checkedRenderRef ?? "") === renderRef ? drift?.fields ?? [] : [];
    return { ...toEntryKey(object), change: "Changed", fields: paths.map((path) => ({ path })), message: NOT_OWNED };
  };
  const describeUnknown = (entry: ReportEntry): ReportEntry => {
    const object = foreign.get(entryId(entry));
    if (!object) return entry;
    // A rejected dry run can quote the object. Its Release is public, because the status names it.
    const hasOwner = checkOwnership(object, release) === "other";
    return { ...entry, message: hasOwner ? `it belongs to Release ${formatOwner(object)}` : NOT_OWNED };
  };
  return {
    ...preview,
    live: preview.live.filter((object) => !foreign.has(identify(object))),
    desired: preview.desired.filter((object) => !foreign.has(identify(object))),
    unknown: [...changed.map(describeChanged), ...preview.unknown.map(describeUnknown)],
    addedFields: preview.addedFields.filter((entry) => !foreign.has(entryId(entry))),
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

function identify(object: Unstructured): string {
  return entryId(toEntryKey(object));
}

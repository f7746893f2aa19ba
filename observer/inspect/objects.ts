/** Builds the responses of `releases/objects`. @module */
import type { LiveDifference, LiveKey, LiveNode, LiveObject, LiveTree, Unreadable } from "../../shared/api/live/mod.ts";
import { API_VERSION } from "../../shared/api/mod.ts";
import {
  applyOverrides,
  desiredObject,
  MutationError,
  resolveObjectNamespace,
} from "../../shared/cluster/apply/mod.ts";
import { changedFields, unifiedDiff } from "../../shared/cluster/diff/mod.ts";
import { findOwnedObject, listRoots, readEvents, readTree, type Root } from "../../shared/cluster/inspect/mod.ts";
import { DiscoveryError, StatusError, type Unstructured } from "../../shared/kube/client/mod.ts";
import { getGroupVersionKind, isHook, type StoredRender } from "../../shared/render/pipeline/mod.ts";
import { entryId, entryKey } from "../../shared/status/inventory/mod.ts";
import { type Inspection, notOwned } from "./access.ts";
import { compareOwned } from "./diff.ts";
import type { Mask } from "../../shared/masking/mod.ts";

export async function inspectTree(inspection: Inspection, labelSelector: string | undefined): Promise<LiveTree> {
  const { reader, release, inventory, clock, signal } = inspection;
  const masks = await inspection.loadMasks(release, inventory);
  const tree = await readTree(reader, release, inventory, { labelSelector, now: clock.now(), signal });
  const roots = listRoots(inventory);
  const origins = new Map<string | undefined, { renderRef: string; createdAt: (string | undefined)[] }>();
  const objects = tree.objects.map((node): LiveNode => {
    const owner = origins.get(node.ownerUid);
    const renderRef = owner?.renderRef ?? roots.get(entryId(node))!.renderRef;
    const createdAt = owner ? [...owner.createdAt, node.createdAt] : [];
    origins.set(node.uid, { renderRef, createdAt });
    return maskNode(node, masks.select(renderRef, createdAt));
  });
  return { ...tree, objects, unreadable: maskUnreadable(tree.unreadable, masks.current) };
}

/** @throws StatusError 404 unless the object is an inventory entry, a hook, or a live object below one */
export async function inspectObject(inspection: Inspection, key: LiveKey): Promise<LiveObject> {
  const { reader, release, inventory, signal } = inspection;
  const roots = listRoots(inventory);
  const listed = roots.get(entryId(key));
  const unreadable: Unreadable[] = [];
  const owned = await findOwnedObject(reader, release, roots, key, signal).catch((error) => {
    if (!listed || !(error instanceof StatusError || error instanceof DiscoveryError)) throw error;
    return void unreadable.push({ group: key.group, kind: key.kind, namespace: key.namespace, message: error.message });
  });
  const root = owned?.root ?? listed;
  if (!root) throw notOwned(release, key);
  const masks = await inspection.loadMasks(release, inventory);
  const below = owned?.chain.slice(0, -1) ?? [];
  const mask = masks.select(root.renderRef, below.map(({ metadata }) => metadata.creationTimestamp));
  const live = owned?.chain[0];
  const render = listed && masks.renders.get(listed.renderRef);
  const manifest = listed && findDesired(inspection, listed, render);
  function compare(): Promise<LiveDifference | undefined> | LiveDifference | undefined {
    if (!listed || listed.isHook) return undefined;
    if (unreadable[0]) return { change: "Unknown", message: mask.text(unreadable[0].message) };
    if (!render) return { change: "Unknown", message: `Render ${listed.renderRef} is missing or damaged` };
    return manifest && compareObject(inspection, listed, manifest, live, mask);
  }
  const [found, difference] = await Promise.all([
    live && readEvents(reader.client, live, signal),
    compare(),
  ]);
  const desired = manifest && !(manifest instanceof MutationError) &&
    desiredObject(manifest, release, {
      ...getGroupVersionKind(manifest),
      plural: "",
      namespaced: key.namespace !== "",
    });
  const events = found?.events.map((event) => ({ ...event, message: mask.text(event.message) })) ?? [];
  return {
    apiVersion: API_VERSION,
    kind: "ReleaseObject",
    metadata: { namespace: release.metadata.namespace ?? "", name: release.metadata.name },
    object: key,
    ...(desired && { desired: mask.object(desired) }),
    ...(live && { live: mask.object(live) }),
    ...(difference && { difference }),
    ...(mask.isStrict && { valuesHidden: true }),
    events,
    unreadable: maskUnreadable([...unreadable, ...found?.unreadable ?? []], mask),
  };
}

/** Returns the manifest of an entry with the overrides applied, or that of a hook. */
function findDesired(
  { release, inventory, clock }: Inspection,
  root: Root,
  render: StoredRender | undefined,
): Unstructured | MutationError | undefined {
  const id = entryId(root);
  const isStale = inventory?.inventory?.some((entry) =>
    entry.stale && !entry.observedRenderRef && entryId(entry) === id
  );
  const matches = render?.objects.filter((object) => {
    const namespace = resolveObjectNamespace(object, release, { namespaced: root.namespace !== "" });
    return entryId({ ...getGroupVersionKind(object), namespace, name: object.metadata.name }) === id;
  }) ?? [];
  const manifest = matches.find((object) => isHook(object) === (root.isHook ?? false)) ?? matches[0];
  if (!manifest || isStale) return undefined;
  try {
    return root.isHook ? manifest : applyOverrides(manifest, release, clock.now());
  } catch (error) {
    if (!(error instanceof MutationError)) throw error;
    return error;
  }
}

async function compareObject(
  inspection: Inspection,
  root: Root,
  manifest: Unstructured | MutationError,
  live: Unstructured | undefined,
  mask: Mask,
): Promise<LiveDifference | undefined> {
  if (manifest instanceof MutationError) return { change: "Unknown", message: mask.text(manifest.message) };
  const absent = { change: "Unknown", message: notOwned(inspection.release, entryKey(root)).message } as const;
  if (!live) return absent;
  const id = entryId(root);
  const entries = inspection.inventory!.inventory!.filter((entry) => entryId(entry) === id);
  const inventory = { ...inspection.inventory!, inventory: entries };
  const side = { objects: [manifest], renderRef: root.renderRef, origin: {}, label: "desired" };
  const { changes: [change], withheld: [entry] = [] } = await compareOwned({ ...inspection, inventory }, side, mask);
  if (entry) return { change: "Unknown", message: entry.message ?? absent.message };
  if (!change?.from || !change.to) return change && absent;
  const text = unifiedDiff(change, { from: "desired", to: "live" });
  return { change: "Changed", fields: changedFields(change.from, change.to), text };
}

function maskNode({ images, cause, containers, defaultContainer, ...node }: LiveNode, mask: Mask): LiveNode {
  const shown = containers?.map((c) => ({
    ...c,
    name: mask.value(c.name, "Name"),
    image: mask.value(c.image, "Image"),
  }));
  return {
    ...node,
    ...(cause && { cause: mask.text(cause) }),
    ...(images && { images: images.map((image) => mask.value(image, "Image")) }),
    ...(shown && { containers: shown }),
    ...(defaultContainer && { defaultContainer: mask.value(defaultContainer, "Name") }),
  };
}

function maskUnreadable(list: readonly Unreadable[], mask: Mask): Unreadable[] {
  return list.map((item) => ({ ...item, message: mask.text(item.message) }));
}

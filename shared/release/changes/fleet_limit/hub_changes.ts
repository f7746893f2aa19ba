/** Predicts what applying a Render would do to the objects in the hub. @module */
import { hash } from "node:crypto";
import {
  DELETION_POLICY_ANNOTATION,
  goesToHub,
  grantSpec,
  GROUP,
  releaseSetSpec,
  releaseSpec,
} from "../../../api/mod.ts";
import { findUnapplied, MAX_UNAPPLIED } from "../../../api/state/mod.ts";
import { equalJson, isObject, type JsonObject, stringifyJson } from "../../../base/json/mod.ts";
import { APPLY_MANAGER } from "../../../cluster/apply/mod.ts";
import { getOwner } from "../../../cluster/target/mod.ts";
import { keyOf, StatusError, type Unstructured } from "../../../kube/client/mod.ts";
import { entryId, type EntryKey, managedEntries } from "../../../status/inventory/mod.ts";
import { createManifestFinder, getRelease } from "../../../hub/mod.ts";
import type { HubChange } from "../../../releaseset/resolve/mod.ts";
import type { Uses } from "../../context.ts";
import type { ApplyItem } from "../../desired/mod.ts";
import { GUARD_FIELDS } from "./guards.ts";

export type ChangeContext =
  & Uses<
    "release" | "status" | "rendered" | "releases" | "client" | "shard" | "target" | "inventory" | "signal"
  >
  & { renderer: Pick<Uses<"renderer">["renderer"], "loadContent">; progress?: ApplyProgress };

/**
 * The progress that earlier reconciles have made on the same apply. A large apply takes many reconciles, and this keeps
 * them from repeating dry runs.
 */
export interface ApplyProgress {
  isAccepted(id: string): boolean;
  /** Whether the previous reconcile stopped midway only to give its worker to other Releases, and this one resumes it. */
  isContinued: boolean;
  /** The results of dry runs by entry ID, with a digest of their inputs and the live object's resourceVersion. */
  dryRuns: Map<string, { basis: string; version: string | undefined; result: Unstructured }>;
}

/** Whether the object is in the hub and can influence a Release. */
export function isHubInput({ release }: ChangeContext, { group = "", kind }: EntryKey): boolean {
  return goesToHub(release, group) && (group === GROUP || (group === "" && ["ConfigMap", "Secret"].includes(kind)));
}

/** Returns a lookup in a stored Render, or undefined if there is none. */
export async function loadFinder(
  { release, renderer }: ChangeContext,
  renderRef: string | undefined,
): Promise<ReturnType<typeof createManifestFinder> | undefined> {
  const content = renderRef === undefined ? undefined : await renderer.loadContent(release, renderRef);
  return content && createManifestFinder(content.objects, release);
}

/**
 * Returns the hub objects, and whether their manifests may differ from those that were applied. The previous Render may
 * have been applied in part, and what it has left unapplied is still an edit.
 */
export async function listHubItems(
  ctx: ChangeContext,
  items: readonly ApplyItem[],
): Promise<{ item: ApplyItem; isEdited: boolean }[]> {
  const { status, rendered } = ctx;
  const isApplied = status.renderRef === rendered.renderRef && status.appliedGeneration !== undefined;
  const previous = isApplied ? undefined : status.history?.findLast((one) => one.renderRef !== rendered.renderRef);
  const renderRefs = new Set([status.renderRef, previous?.renderRef ?? status.renderRef]);
  const finders = await Promise.all(renderRefs.values().map((renderRef) => loadFinder(ctx, renderRef)));
  const isTruncated = status.unapplied?.length === MAX_UNAPPLIED;
  const isEdited = (item: ApplyItem): boolean =>
    !ctx.progress?.isAccepted(item.id) &&
    (isTruncated || findUnapplied(status, item.id) !== undefined ||
      finders.some((find) => !equalJson(find?.(item), item.object)));
  return items.filter((item) => isHubInput(ctx, item)).map((item) => ({ item, isEdited: isEdited(item) }));
}

/** Returns the deletions of the hub objects that are no longer rendered. */
export function listRemovals(ctx: ChangeContext, items: readonly ApplyItem[]): HubChange[] {
  const ids = new Set(items.map(({ id }) => id));
  return managedEntries(ctx.inventory())
    .filter((entry) => ctx.release.spec.prune && isHubInput(ctx, entry) && !ids.has(entryId(entry)))
    .map((entry) => ({ kind: entry.kind, key: keyOf({ metadata: entry }), before: undefined, after: undefined }));
}

/**
 * Returns the live object, or undefined if it does not exist or may not be read. The apply reports a missing
 * permission.
 */
export async function readLive(ctx: ChangeContext, item: ApplyItem): Promise<Unstructured | undefined> {
  const { target, signal } = ctx;
  if (item.kind === "Release") {
    return await getRelease(ctx, keyOf({ metadata: item }), signal) as Unstructured | undefined;
  }
  return await (item.resource && target.client.get<Unstructured>(item.resource, item, { signal }).catch((error) => {
    if (error instanceof StatusError && [403, 404].includes(error.code)) return undefined;
    throw error;
  }));
}

/** Returns the change of one object, or undefined if the apply would leave it as it is. */
export async function predictChange(
  ctx: ChangeContext,
  item: ApplyItem,
  live: Unstructured | undefined,
): Promise<HubChange | undefined> {
  // The apply rejects an object of another owner.
  const owner = live && getOwner(live);
  if (live && owner?.release !== keyOf(ctx.release) && owner?.uid !== ctx.release.metadata.uid) return undefined;
  const after = await predictObject(ctx, item, live);
  const content = ({ spec, data, metadata }: Unstructured): unknown =>
    [
      spec,
      data,
      metadata.annotations?.[DELETION_POLICY_ANNOTATION],
      ...item.kind === "Cluster" ? [metadata.labels, metadata.annotations] : [],
    ].map((part) => part ?? null);
  if (!after || (live && equalJson(content(live), content(after)))) return undefined;
  return { kind: item.kind, key: keyOf({ metadata: item }), before: live, after };
}

/**
 * Returns the object as it would be after the apply. A dry run is used where possible, because it accounts for
 * defaults, for removed fields, and for the fields that users have set with kubectl.
 */
async function predictObject(
  ctx: ChangeContext,
  item: ApplyItem,
  live?: Unstructured,
): Promise<Unstructured | undefined> {
  const { object, namespace } = item;
  const manifest = { ...object, metadata: { ...object.metadata, ...(namespace && { namespace }) } };
  const predicted = await dryRun(ctx, item, manifest, live);
  if (predicted && (!live || getOwner(live)?.uid)) return predicted;
  // The dry run is not reliable here, so estimate the result. If it was rejected, an earlier wave may still make the
  // object acceptable. If the object is being adopted, the real apply also removes the fields that kubectl applied.
  const base = predicted ?? { ...live, ...manifest };
  const schema = { Release: releaseSpec, ReleaseSet: releaseSetSpec, Grant: grantSpec }[item.kind];
  if (!schema) return base;
  // It is unknown which live fields will remain. Assume the worst: the fields that limit deletions are removed.
  const kept = Object.entries(isObject(live?.spec) ? live.spec : {}).filter(([field]) => !GUARD_FIELDS.includes(field));
  const spec = schema.safeParse({ ...Object.fromEntries(kept), ...(isObject(object.spec) && object.spec) }).data;
  // The API server rejects an invalid spec, so the live object would stay as it is.
  return spec ? { ...base, metadata: manifest.metadata, spec: spec as JsonObject } : live;
}

/**
 * Returns the result of a dry-run apply, from the cache if it is still valid. Returns undefined if Convoy's API server
 * rejects the manifest.
 */
async function dryRun(
  { target, signal, progress }: ChangeContext,
  { id, resource }: ApplyItem,
  manifest: Unstructured,
  live: Unstructured | undefined,
): Promise<Unstructured | undefined> {
  const basis = digestBasis(manifest, live);
  const known = progress?.dryRuns.get(id);
  const version = live?.metadata.resourceVersion;
  // A new resourceVersion of the live object may mean new field managers, which `basis` does not cover, so it normally
  // invalidates the cached result. Ignore it if the previous reconcile stopped only to let other Releases run.
  if (known?.basis === basis && (progress!.isContinued || known.version === version)) return known.result;
  const options = { fieldManager: APPLY_MANAGER, force: true, dryRun: true, signal };
  const result = resource && await target.client.apply<Unstructured>(resource, manifest, options).catch((error) => {
    if (error instanceof StatusError && error.code < 500 && error.code !== 429) return undefined;
    throw error;
  });
  if (result) progress?.dryRuns.set(id, { basis, version, result });
  return result;
}

/**
 * Returns a digest of the inputs of a dry run. If the live object has a `generation`, a write to its status does not
 * change the digest.
 */
function digestBasis(manifest: Unstructured, live: Unstructured | undefined): string {
  const { uid, generation, resourceVersion, labels, annotations } = live?.metadata ?? {};
  return hash("sha256", stringifyJson([manifest, uid, generation ?? resourceVersion, labels, annotations]));
}

/**
 * Finds the ConfigMaps and Secrets that the new manifests of a Release with `observeOnly` change or remove. An object
 * counts only if a Release reads values from it.
 * @module
 */
import type { ChangedValues } from "../../../shared/api/history/mod.ts";
import { formatReference, type Reference } from "../../../shared/api/state/mod.ts";
import { impersonation } from "../../../shared/cluster/apply/mod.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import { ignoreForbidden, ignoreNotFound, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import type { RenderContext } from "../../../shared/release/context.ts";
import { DATA_RESOURCES, hasSameData, readObjectData } from "../../../shared/render/inputs/mod.ts";
import { entryId, type EntryKey, monitoredEntries } from "../../../shared/status/inventory/mod.ts";
import type { Uses } from "../context.ts";
import { hasValueReaders } from "../status/value_readers.ts";

/** The tolerance for timestamps from the cluster, whose clock can differ and which omits fractions of a second. */
const CLOCK_SKEW_MS = 3_000;

/**
 * Lists the ConfigMaps and Secrets that differ between the previous Render and the new one. An object is listed only if
 * a Release reads values from it. Call this before the previous Render is deleted.
 * @param keys the objects of the new Render
 */
export async function listChangedValues(
  ctx: Uses<"release" | "status" | "inventory" | "releases" | "renderer" | "now" | "signal">,
  { target, rendered }: Pick<RenderContext, "target" | "rendered">,
  keys: readonly EntryKey[],
): Promise<ChangedValues[]> {
  const { release, status: { next }, now, signal } = ctx;
  if (!next || next.renderRef === rendered.renderRef) return [];
  const all = new Map([...monitoredEntries(ctx.inventory()), ...keys].map((key) => [entryId(key), key]));
  const read = [...all.values()].filter((key) => !key.group && hasValueReaders(ctx, key));
  const previous = read.length > 0 && await ctx.renderer.loadContent(release, next.renderRef);
  if (!previous) return [];
  const findOld = createManifestFinder(previous.objects, release);
  const findNew = createManifestFinder(rendered.objects, release);
  const changed: ChangedValues[] = [];
  for (const key of read) {
    const { namespace, name } = key;
    const kind = key.kind as Reference["kind"];
    const manifest = findNew(key);
    const data = manifest && readObjectData(manifest, kind === "Secret");
    const isSame = (other: KubeObject | undefined): boolean =>
      data && other ? hasSameData(readObjectData(other, kind === "Secret"), data, undefined) : !data && !other;
    if (isSame(findOld(key))) continue;
    // `since` is the earliest time at which the live object can have got its new data. Read the object to find that
    // time, because Argo CD or Flux may have applied the commit before Convoy saw it.
    const request = target.client.get(DATA_RESOURCES[kind], { namespace, name }, { ...impersonation(release), signal });
    const live = await ignoreForbidden(ignoreNotFound(request));
    // A deleted object has no timestamp, so estimate the time of deletion. Use the time at which the `InSync` condition
    // became False, because a missing object makes it False.
    const inSync = findCondition(ctx.status.conditions, "InSync");
    const times = live
      ? live.metadata.managedFields?.map(({ time }) => time)
      : [inSync?.status === "False" ? inSync.lastTransitionTime : undefined];
    const writes = isSame(live) ? times?.flatMap((time) => time ? Date.parse(time) - CLOCK_SKEW_MS : []) ?? [] : [];
    const since = writes.length > 0 ? Math.min(now, Math.max(...writes)) : now;
    changed.push({ reference: formatReference({ kind, name, clusterNamespace: namespace }), since });
  }
  return changed;
}

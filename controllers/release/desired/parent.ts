/**
 * A Release that another Release manages gets its spec from a commit, as it gets its files. This module keeps it from
 * rendering one commit's files with another commit's spec.
 * @module
 */
import {
  activeRender,
  GROUP,
  listSourceUses,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  releaseSpec,
} from "../../../shared/api/mod.ts";
import { isCurrent, selectMode } from "../../../shared/api/state/mod.ts";
import { equalJson, isObject } from "../../../shared/base/json/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound, keyOf, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { entryId, type EntryKey, managedEntries } from "../../../shared/status/inventory/mod.ts";
import { getRelease } from "../../common/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { toObjectKey } from "../common/object_key.ts";
import { FAST_POLL_MS, SLOW_POLL_MS } from "../common/requeue.ts";
import type { Uses } from "../context.ts";
import { isSameRevision } from "../peers/peers.ts";
import { createManifestFinder, loadStoredObjects } from "../render/manifests.ts";
import type { FoundSource } from "../render/source.ts";
import { parseWave } from "./items.ts";

export type ParentContext = Uses<"release" | "status" | "releases" | "client" | "shard" | "peers" | "signal">;

type Finder = ReturnType<typeof createManifestFinder>;

/** Limits the search for Releases that manage each other. */
const MAX_DEPTH = 10;
/** All children of a parent search the same Renders. */
const finders = new WeakMap<readonly Unstructured[], Finder>();

/** The wait for a parent that is about to read the commit, which a settled child need not report. */
export class ParentPending extends Blocked {}

/** Returns `Blocked` unless the Release's spec is known to be the one that belongs to these files. */
export async function checkParent(ctx: ParentContext, found: FoundSource): Promise<Blocked | undefined> {
  const { release, peers, releases } = ctx;
  if (!getOwner(release) || isDeployed(ctx, found)) return undefined;
  const parent = await findParent(ctx);
  if (!parent) return undefined;
  const { sourceRender, conditions, attemptedRevision } = parent.status ?? {};
  const own = [found.artifact.revision, found.values?.revision];
  const theirs = [sourceRender?.revision, sourceRender?.valuesRevision];
  const shared = listSourceUses(release).flatMap((use, i) =>
    listSourceUses(parent).map((other, j) => ({
      overlap: peers.sourceOverlap(use, other),
      revision: own[i],
      isRendered: own[i] === theirs[j] || isSameRevision({ digest: "", revision: theirs[j] }, { revision: own[i] }),
    }))
  ).filter(({ overlap }) => overlap === "object" || overlap === "ref");
  if (shared.length === 0) return undefined;

  const unrendered = shared.find(({ isRendered }) => !isRendered);
  const cause = unrendered ? `has not rendered ${unrendered.revision}` : await describeUnapplied(ctx, parent);
  if (!cause) return undefined;
  const applied = findCondition(conditions, "Applied");
  const state = applied && applied.status !== "True" ? ` (Applied is ${applied.status}, ${applied.reason})` : "";
  const message = `Waiting for Release ${keyOf(parent)}, which manages this Release and ${cause}${state}`;
  // A change of a parent in another shard enqueues nothing.
  const requeueAfter = releases.get(keyOf(parent)) ? SLOW_POLL_MS : FAST_POLL_MS;
  const isPending = unrendered?.overlap === "object" && applied?.status === "True" && !parent.status?.pin &&
    attemptedRevision !== unrendered.revision;
  return new (isPending ? ParentPending : Blocked)("WaitingForDependency", message, requeueAfter);
}

/** Whether these files are applied with the current spec already, and no other input can have changed. */
function isDeployed({ release, status }: ParentContext, { artifact, values }: FoundSource): boolean {
  return status.source?.digest === artifact.digest && status.source.revision === artifact.revision &&
    status.source.valuesRevision === values?.revision && status.appliedGeneration === release.metadata.generation &&
    listReferences(release).length === 0;
}

/** Returns the Release that applies this one. A Release that manages itself, even through others, has none. */
async function findParent(ctx: ParentContext): Promise<Release | undefined> {
  const { release, signal } = ctx;
  const ancestors: Release[] = [];
  for (let child = release; ancestors.length < MAX_DEPTH;) {
    const owner = getOwner(child);
    if (owner?.uid === release.metadata.uid) return undefined;
    const parent = owner?.uid && owner.uid !== child.metadata.uid && await getRelease(ctx, owner.release, signal);
    if (!parent || parent.metadata.uid !== owner.uid || selectMode(parent) !== "Manage") break;
    ancestors.push(child = parent);
  }
  return ancestors[0];
}

/** Returns why the Release may lack something that the parent's Render of the commit specifies for it. */
async function describeUnapplied(ctx: ParentContext, parent: Release): Promise<string | undefined> {
  const { release } = ctx;
  const { sourceRender, renders = [], renderRef, waves } = parent.status!;
  const { revision } = sourceRender!;
  const findDesired = await loadFinder(ctx, parent, sourceRender!.renderRef);
  if (!findDesired) return `has not stored its Render of ${revision}`;
  const own = { group: GROUP, kind: "Release", namespace: "", ...toObjectKey(release.metadata) };
  if (!findDesired(own)) return await isListed(ctx, parent, own) ? `removes it at ${revision}` : undefined;

  // Any Render since the last complete apply may have been applied in part.
  const rows = renders.slice(Math.max(0, renders.findIndex((row) => row.renderRef === renderRef)));
  const earlier = await Promise.all(rows.map((row) => loadFinder(ctx, parent, row.renderRef)));
  for (const key of [own, ...listReferences(release)]) {
    const desired = findDesired(key);
    if (!desired) continue;
    const before = earlier.map((find) => find?.(key));
    if (renderRef !== undefined && before.length > 0 && before.every((old) => isSame(old, desired))) continue;
    if (key === own && hasChanges(release, desired, renderRef === undefined ? [undefined] : before)) continue;
    const wave = waves?.find((candidate) => candidate.wave === parseWave(desired, key));
    const isApplied = rows.at(-1) === activeRender(parent.status) && isSame(before.at(-1), desired) &&
      wave !== undefined && wave.applied === wave.objects;
    if (isApplied && await isCached(ctx, parent)) continue;
    return `has not applied ${key === own ? "its spec" : `${key.kind} ${key.name}`} of ${revision}`;
  }
  return undefined;
}

function isSame(old: Unstructured | undefined, desired: Unstructured): boolean {
  return old !== undefined && equalJson(old, desired);
}

/** Whether the Release has the desired value of every spec field in which one of the earlier manifests differs. */
function hasChanges(release: Release, desired: Unstructured, earlier: readonly (Unstructured | undefined)[]): boolean {
  const readSpec = (manifest?: Unstructured): Record<string, unknown> => isObject(manifest?.spec) ? manifest.spec : {};
  const defaulted: Record<string, unknown> | undefined = releaseSpec.safeParse(desired.spec).data;
  const live: Record<string, unknown> = release.spec;
  return defaulted !== undefined && Object.keys(releaseSpec.shape).every((field) => {
    const isUnchanged = earlier.every((old) =>
      equalJson(readSpec(old)[field] ?? null, readSpec(desired)[field] ?? null)
    );
    return isUnchanged || equalJson(live[field] ?? null, defaulted[field] ?? null);
  });
}

/** Returns the ConfigMaps and Secrets in the hub from which the Release reads values or variables. */
function listReferences({ metadata: { namespace = "" }, spec: { render } }: Release): EntryKey[] {
  return [...render.helm?.valuesFrom ?? [], ...render.substitute?.variablesFrom ?? []]
    .filter((reference) => reference.clusterNamespace === undefined)
    .map(({ kind, name }) => ({ group: "", kind, namespace, name }));
}

async function loadFinder({ client }: ParentContext, parent: Release, renderRef: string): Promise<Finder | undefined> {
  const objects = await loadStoredObjects(renderRef, parent, client);
  if (objects && !finders.has(objects)) finders.set(objects, createManifestFinder(objects, parent));
  return objects && finders.get(objects);
}

/** Whether the parent's inventory still has the entry, so that the parent is going to prune it. */
async function isListed({ client, signal }: ParentContext, parent: Release, key: EntryKey): Promise<boolean> {
  if (!parent.spec.prune) return false;
  const read = client.get<ReleaseInventory>(RELEASE_INVENTORIES, toObjectKey(parent.metadata), { signal });
  return managedEntries(await ignoreNotFound(read)).some((entry) => entryId(entry) === entryId(key));
}

/** Whether the spec that is being reconciled is at least as new as the parent's status, which may have been read later. */
async function isCached({ release, releases, client, signal }: ParentContext, parent: Release): Promise<boolean> {
  const newest = releases.get(keyOf(parent))
    ? releases.get(keyOf(release))
    : await ignoreNotFound(client.get<Release>(RELEASES, toObjectKey(release.metadata), { signal }));
  return newest !== undefined && isCurrent({ observedGeneration: release.metadata.generation }, newest);
}

/** Deletes the objects that a set created for pins that are no longer used. @module */
import {
  GIT_REPOSITORIES,
  type GitRepository,
  listSourceUses,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { inParallel } from "../../../shared/base/runtime/mod.ts";
import { listPinnedValues, type SourcePins } from "../../../shared/releaseset/resolve/mod.ts";
import { listMembers, listRepositoryReleases, listSnapshots } from "../indexes.ts";
import { deleteIfUnchanged } from "../members.ts";
import type { PinDeps } from "./types.ts";

/**
 * Deletes the ReleaseSet's Git snapshots and its stored copies of ConfigMap and Secret data, unless a revision or a
 * Release still uses them. For a shared snapshot, it only records that this set no longer uses it.
 * @param retained the snapshots and stored copies to keep for the current inputs and for the revisions in the status
 * @param archived the names of the stored copies to keep for older, archived revisions
 */
export async function deleteUnusedPins(
  deps: PinDeps,
  set: ReleaseSet,
  retained: readonly SourcePins[],
  signal: AbortSignal,
  archived: readonly string[] = [],
): Promise<void> {
  const { client, repositories, releases, sourceCache: { references, inPlace, uses } } = deps;
  const pinned = new Set([...[...retained, ...inPlace ? [inPlace.pins] : []].flatMap(listPinnedValues), ...archived]);
  uses.retain(set, pinned);
  const snapshots = listSnapshots(repositories, set).filter((snapshot) =>
    !pinned.has(snapshot.metadata.name) && listRepositoryReleases(releases, keyOf(snapshot)).length === 0
  );
  await inParallel(snapshots, (snapshot) => deleteIfUnchanged(client, GIT_REPOSITORIES, snapshot, signal));

  const own = listMembers(releases, set);
  const isUsed = pinned.values().some((value) => value.startsWith("sha256-")) || listReferences(own).size > 0;
  if (isUsed) await references.open(deps, signal);
  let unused = new Set(references.listNames()).difference(pinned);
  if (unused.size > 0) unused = unused.difference(listReferences(own));
  // A Release that has left the set keeps its inputs.
  if (unused.size > 0) unused = unused.difference(listReferences(releases.list()));
  await inParallel([...unused], (render) => references.remove(client, render, signal));
}

function listReferences(releases: Iterable<Release>): Set<string> {
  return new Set([...releases].flatMap(({ spec }) => spec.pinnedInputs?.references ?? []));
}

/**
 * Deletes the Git snapshots that a deleted ReleaseSet has left behind, unless a Release references them. It lists the
 * sets and Releases from the API server, because after a restore from a backup the caches may not have them yet.
 */
export async function deleteAbandonedSnapshots(
  client: KubeClient,
  setKey: string,
  snapshots: readonly GitRepository[],
  signal: AbortSignal,
): Promise<void> {
  const [namespace = "", name = ""] = setKey.split("/");
  if (snapshots.length === 0) return;
  // Sets are compared by label value, because `setKey` can come from a Release's label, which truncates a long name.
  const sets = await client.list(RELEASE_SETS, { namespace, signal });
  if (sets.items.some(({ metadata }) => setLabel(metadata.name) === setLabel(name))) return;
  const { items } = await client.list<Release>(RELEASES, { namespace, signal });
  const referenced = new Set(items.flatMap(listSourceUses).map(sourceObjectKey));
  for (const snapshot of snapshots) {
    if (!referenced.has(keyOf(snapshot))) await deleteIfUnchanged(client, GIT_REPOSITORIES, snapshot, signal);
  }
}

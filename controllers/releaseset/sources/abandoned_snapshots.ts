/**
 * Deletes the Git snapshots that a deleted set has left in other namespaces, where the set's user may lack the
 * permission to delete them.
 * @module
 */
import {
  GIT_REPOSITORIES,
  type GitRepository,
  listSourceUses,
  type Release,
  RELEASE_SETS,
  RELEASES,
  sourceObjectKey,
} from "../../../shared/api/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { deleteIfUnchanged } from "../members.ts";

/** Deletes those that no Release references. Reads from the API server, because a cache may lag after a restore. */
export async function deleteAbandonedSnapshots(
  client: KubeClient,
  setKey: string,
  snapshots: readonly GitRepository[],
  signal: AbortSignal,
): Promise<void> {
  const [namespace = "", name = ""] = setKey.split("/");
  if (snapshots.length === 0 || await ignoreNotFound(client.get(RELEASE_SETS, { namespace, name }, { signal }))) return;
  const { items } = await client.list<Release>(RELEASES, { namespace, signal });
  const referenced = new Set(items.flatMap(listSourceUses).map(sourceObjectKey));
  for (const snapshot of snapshots) {
    if (!referenced.has(keyOf(snapshot))) await deleteIfUnchanged(client, GIT_REPOSITORIES, snapshot, signal);
  }
}

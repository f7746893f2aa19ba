/**
 * After a restore from a backup, makes a ReleaseSet wait until its Git snapshots have been fetched again. A snapshot is
 * a copy of a GitRepository that is fixed at one commit. The restore does not bring back its fetched files.
 * @module
 */
import { FETCH_REQUESTED_AT, ROLLBACK_FETCH } from "../../shared/api/mod.ts";
import { hasUnfinishedRollback } from "../../shared/api/state/mod.ts";
import type { SetDeps } from "./deps.ts";
import { listSnapshots } from "./indexes.ts";
import type { Pass } from "./load.ts";
import { requestRollbackFetch } from "./members.ts";
import { findSharedSnapshots } from "./sources/shared_snapshots.ts";

/**
 * Returns whether a restored set must wait. It waits until the fetch of each of its Git snapshots has a result.
 * Otherwise the set would replace the unfetched snapshots, and that would start a rollout.
 *
 * If the set has an unfinished rollback, this function also requests priority for the fetches of its GitRepositories
 * and snapshots.
 */
export async function awaitSnapshots(
  { client, repositories }: Pick<SetDeps, "client" | "repositories">,
  { set, cache, now, signal }: Pass,
): Promise<boolean> {
  const { restoreRevision, sources = [] } = set.status ?? {};
  if (restoreRevision === undefined) return false;
  const shared = findSharedSnapshots(repositories, set, cache.inputs.sourceCache.uses.names);
  const snapshots = [...listSnapshots(repositories, set), ...shared].filter(({ status }) => !status?.conditions);
  const followed = sources.flatMap(({ kind, namespace = set.metadata.namespace, name }) =>
    kind === "GitRepository" && repositories.get(`${namespace}/${name}`) || []
  );
  for (const repository of hasUnfinishedRollback(set, now) ? [...followed, ...snapshots] : []) {
    const { metadata, status } = repository;
    if (status?.conditions || metadata.annotations?.[FETCH_REQUESTED_AT] === ROLLBACK_FETCH) continue;
    await requestRollbackFetch(client, repository, signal);
  }
  return snapshots.length > 0;
}

/** Deletes the objects that a set created for pins that are no longer used. @module */
import { GIT_REPOSITORIES, type Release, type ReleaseSet } from "../../../shared/api/mod.ts";
import type { Informer } from "../../../shared/kube/client/mod.ts";
import { inParallel } from "../../common/mod.ts";
import type { SourcePins } from "../../common/release_set/mod.ts";
import { listRepositoryReleases, listSnapshots } from "../indexes.ts";
import { deleteIfUnchanged } from "../members.ts";
import { type CommitDeps, type CommitResolver, unusedSnapshots } from "./commits.ts";

/**
 * Deletes the set's snapshots that neither a retained pin nor a Release refers to. Sends no request if there are none.
 * @param retained the pins of every retained revision, and the current ones
 */
export async function deleteUnusedPins(
  { client, repositories, releases }: CommitDeps & { commits: CommitResolver; releases: Informer<Release> },
  set: ReleaseSet,
  retained: readonly SourcePins[],
  signal: AbortSignal,
): Promise<void> {
  const isReferenced = (key: string): boolean => listRepositoryReleases(releases, key).length > 0;
  let unused = listSnapshots(repositories, set);
  for (const pins of [new Map(), ...retained]) unused = unusedSnapshots(unused, pins, isReferenced);
  await inParallel(unused, (snapshot) => deleteIfUnchanged(client, GIT_REPOSITORIES, snapshot, signal));
}

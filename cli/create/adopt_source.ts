/** Moves a root Release from the GitRepository that `convoy bootstrap` created to the one in its directory. @module */
import {
  followsSameRef,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  GRANTS,
  NOTIFICATIONS,
  parseCommit,
  type Release,
  RELEASE_SETS,
  RELEASES,
} from "../../shared/api/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import { ifReadable, ignoreNotFound, type Unstructured } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { ApiConnection } from "../common/connect.ts";

/**
 * Returns the name of a GitRepository that the root manages, and that has the same files as its source.
 * @param created the name that the command gives a new source. A source that a user has chosen or edited is kept
 */
export async function findOwnSource(
  { client, namespace }: ApiConnection,
  root: Release,
  created: string,
): Promise<string | undefined> {
  if (getSourceRef(root).name !== created || getOwner(root)?.uid) return undefined;
  const { items } = await client.list<GitRepository>(GIT_REPOSITORIES, { namespace });
  const current = items.find(({ metadata }) => metadata.name === created);
  if (current?.metadata.generation !== 1 || getOwner(current)?.uid) return undefined;
  const owned = items.filter((other) => getOwner(other)?.uid === root.metadata.uid && followsSameRef(other, current));
  return owned.filter(({ spec }) => !spec.suspend && !spec.include && !spec.exclude).find(({ status }) =>
    findCondition(status?.conditions, "Ready")?.status === "True" &&
    parseCommit(status!.artifact?.revision) === parseCommit(current.status?.artifact?.revision)
  )?.metadata.name;
}

/** Deletes a GitRepository unless another object may use it, and returns whether it did. */
export async function deleteUnusedSource({ client, namespace }: ApiConnection, name: string): Promise<boolean> {
  for (const resource of [RELEASES, RELEASE_SETS, NOTIFICATIONS, GRANTS]) {
    const list = await ifReadable(client.list<Unstructured>(resource, { namespace }));
    // A Grant can share the source with Releases that the user cannot see.
    const mention = resource === GRANTS ? GIT_REPOSITORIES.kind : name;
    if (!list || list.items.some(({ spec }) => JSON.stringify(spec).includes(mention))) return false;
  }
  await ignoreNotFound(client.delete(GIT_REPOSITORIES, { namespace, name }));
  return true;
}

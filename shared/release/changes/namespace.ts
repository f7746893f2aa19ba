/**
 * Implements `createNamespace.deletionPolicy: Delete`. The last Release that leaves a disposable namespace deletes it.
 *
 * A deleted Release uses the namespace until its inventory is deleted, and looks for other users only after that. Of
 * several that are deleted together, at least one therefore finds no other, and none has to wait.
 * @module
 */
import {
  type Cluster,
  clusterKey,
  CLUSTERS,
  isOrphaned,
  NAMESPACES,
  type Release,
  RELEASE_INVENTORIES,
  RELEASES,
} from "../../api/mod.ts";
import { formatList } from "../../base/format/mod.ts";
import {
  checkOwnership,
  DELETE_WITH_NAMESPACE,
  explainNotDisposable,
  formatOwner,
  getDisposableNamespace,
  getLive,
  wasApplied,
} from "../../cluster/apply/mod.ts";
import { DeletionGuard, type Denial, unlessForbidden } from "../../cluster/deletion/mod.ts";
import { getOwner, unconfined } from "../../cluster/target/mod.ts";
import { ignoreNotFound, keyOf, type Unstructured } from "../../kube/client/mod.ts";
import { wasCreatedAsHook } from "../../render/pipeline/mod.ts";
import { toObjectKey } from "../common/mod.ts";
import { deletionScope, type RemoveContext } from "./removal.ts";

/**
 * Returns the namespace that deleting the Release would delete with all its contents, unless there is a `denial`.
 * @param alsoDeleted the `namespace/name` of other Releases that are deleted with this one
 */
export async function previewNamespaceRemoval(
  ctx: RemoveContext,
  alsoDeleted: ReadonlySet<string> = new Set(),
): Promise<{ name: string; denial: Denial | undefined } | undefined> {
  const name = isOrphaned(ctx.release) ? undefined : getDisposableNamespace(ctx.release);
  const live = name && await readNamespace(ctx, name);
  if (!name || !live) return undefined;
  return {
    name,
    denial: await checkUse(ctx, live, alsoDeleted) ?? await createGuard(ctx, name, alsoDeleted).check(live),
  };
}

/** Returns undefined if the namespace does not exist, or if neither this Release nor its creator wants it deleted. */
export async function readNamespace(
  { release, target, signal }: RemoveContext,
  name: string,
): Promise<Unstructured | undefined> {
  const read = getLive(unconfined(target), NAMESPACES, { name }, signal);
  if (release.spec.createNamespace?.deletionPolicy === "Delete") return await read;
  const live = await unlessForbidden(read);
  return live && !explainNotDisposable(live, release) ? live : undefined;
}

export async function checkUse(
  ctx: RemoveContext,
  live: Unstructured,
  alsoDeleted?: ReadonlySet<string>,
): Promise<Denial | undefined> {
  const reason = explainNotDisposable(live, ctx.release);
  if (reason) return { kind: "keep", reason };
  if (live.metadata.deletionTimestamp) return undefined;
  const owner = checkOwnership(live, ctx.release) === "other" ? [formatOwner(live)] : [];
  const users = [...new Set([...owner, ...await listUsers(ctx, live.metadata.name)])].filter((key) =>
    !alsoDeleted?.has(key)
  );
  return users.length > 0 ? { kind: "keep", reason: `Release ${formatList(users)} still uses it` } : undefined;
}

/** Reads from the API server, because the same cluster can be registered again in another namespace or shard. */
async function listUsers({ release, client, signal }: RemoveContext, namespace: string): Promise<string[]> {
  const { items: clusters } = await client.list<Cluster>(CLUSTERS, { signal });
  const id = clusters.find((cluster) => keyOf(cluster) === clusterKey(release))?.status?.clusterID;
  const aliases = clusters.filter(({ status }) => id !== undefined && status?.clusterID === id);
  const keys = new Set([clusterKey(release), ...aliases.map(keyOf)]);
  const users: string[] = [];
  for (const name of new Set(keys.values().map((key) => key.split("/")[1]))) {
    const { items } = await client.list<Release>(RELEASES, { fieldSelector: `spec.cluster.name=${name}`, signal });
    for (const other of items) {
      if (other.spec.render.targetNamespace !== namespace || !keys.has(clusterKey(other))) continue;
      if (keyOf(other) === keyOf(release)) continue;
      const hasLeft = other.metadata.deletionTimestamp &&
        !await ignoreNotFound(client.get(RELEASE_INVENTORIES, toObjectKey(other.metadata), { signal }));
      if (!hasLeft) users.push(keyOf(other));
    }
  }
  return users.sort();
}

export function createGuard(ctx: RemoveContext, name: string, alsoDeleted?: ReadonlySet<string>): DeletionGuard {
  const scope = deletionScope(ctx, "uninstall", new Set(), []);
  return new DeletionGuard({
    ...scope,
    retained: () => scope.retained!().filter(({ release = "" }) => !alsoDeleted?.has(release)),
    // Another Release may still need its objects for its delete hooks. A label that a controller copied does not count.
    isAlsoDeleted: (object) =>
      alsoDeleted?.has(formatOwner(object)) || (object.kind === "Endpoints" && !wasApplied(object)),
    disposableNamespace: { name, isOrphan },
  });
}

/** Whether a Release has left the object behind on purpose, as with `deletionPolicy: Orphan`. */
function isOrphan(object: Unstructured): boolean {
  return wasApplied(object) && !getOwner(object) && !wasCreatedAsHook(object) &&
    object.metadata.annotations?.[DELETE_WITH_NAMESPACE] === undefined;
}

/**
 * Reads the ConfigMaps and Secrets that the Releases of a set reference. Another Release may apply them from the same
 * Git repository. The set then waits for that Release, so that a revision never combines the files of one commit with
 * the data of another.
 * @module
 */
import { NAMESPACES, type ReleaseSet, SYNC_REQUESTED_AT } from "../../../shared/api/mod.ts";
import { formatReference } from "../../../shared/api/state/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { ignoreNotFound } from "../../../shared/kube/client/mod.ts";
import { type Child, findParentWait, type ParentWait } from "../../../shared/hub/parent/mod.ts";
import { getSourceArtifact, sourceKey } from "../../../shared/hub/source_use/mod.ts";
import { type DataReference, listHubReferences } from "../../../shared/render/inputs/mod.ts";
import { listReads } from "./parent.ts";
import type { DataObjects } from "./referenced_objects.ts";
import type { PinDeps } from "./types.ts";

export type ReferenceWait = Pick<ParentWait, "message" | "isBrief">;

/**
 * Returns the objects, or a wait if another Release applies them from a different commit than the set reads.
 * @param reads the revisions of the sources before they were pinned
 */
export async function readReferences(
  deps: PinDeps,
  set: ReleaseSet,
  contents: readonly ReleaseContent[],
  references: readonly DataReference[],
  reads: Child["reads"],
  signal: AbortSignal,
): Promise<DataObjects | ReferenceWait> {
  const { sourceCache: cache, client } = deps;
  const { namespace = "", generation, annotations } = set.metadata;
  const read = (refresh: boolean) => cache.objects.read(deps, namespace, references, refresh, signal);
  // The objects may have been changed together with the set or its sources, or just before a sync request.
  const revisions = reads.map(({ use, revision }) => `${sourceKey(use)} ${revision}`).sort();
  const basis = [generation, annotations?.[SYNC_REQUESTED_AT], ...revisions].join();
  let objects = await read(cache.verified?.basis !== basis);
  if (cache.verified?.basis === basis && cache.verified.objects === objects) return objects;

  if (getOwner(set) || objects.values().some((object) => object && getOwner(object))) {
    const before = await findWait(deps, set, contents, objects, signal);
    if (before) return before;
    // Check, read, and check again. The applying Release could otherwise move to another commit during the read.
    objects = await read(true);
    const after = await findWait(deps, set, contents, objects, signal);
    if (after) return after;
    if (reads.some(({ use, revision }) => getSourceArtifact(use, deps)?.revision !== revision)) {
      return { message: "Waiting for the ConfigMaps and Secrets of a new commit", isBrief: true };
    }
  }
  // When a namespace is deleted, an optional ConfigMap or Secret can disappear before the set does. That must not start
  // a rollout without its values.
  if (objects.values().some((object) => !object)) {
    const live = await ignoreNotFound(client.get(NAMESPACES, { name: namespace }, { signal }));
    if (live?.metadata.deletionTimestamp) return { message: `Namespace ${namespace} is being deleted`, isBrief: false };
  }
  cache.verified = { basis, objects };
  return objects;
}

async function findWait(
  deps: PinDeps,
  set: ReleaseSet,
  contents: readonly ReleaseContent[],
  objects: DataObjects,
  signal: AbortSignal,
): Promise<ParentWait | undefined> {
  const uses = contents.flatMap((content) => listHubReferences(content.spec).map((from) => ({ ...from, content })));
  for (const [id, readers] of Map.groupBy(uses, formatReference)) {
    const { kind, name } = readers[0]!;
    // The Release that manages the set may be about to create a missing object.
    const object = objects.get(id) ?? { metadata: { ...set.metadata, name, uid: "" } };
    if (!getOwner(object as ReleaseSet)) continue;
    const reads = listReads(deps, set, readers.map(({ content }) => content));
    const isMissing = !objects.get(id) && set.status?.revision !== undefined;
    const wait = await findParentWait({ ...deps, signal }, {
      kind,
      object,
      isMissing,
      readerUid: set.metadata.uid,
      reads,
    });
    if (wait) return wait;
  }
  return undefined;
}

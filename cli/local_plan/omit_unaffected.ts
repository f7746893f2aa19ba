/**
 * Removes the Flux objects that a change cannot affect, so that the cost of a local plan depends on the change and not
 * on the size of the repository.
 * @module
 */
import { equalJson, type JsonObject } from "../../shared/base/json/mod.ts";
import type { ArtifactRef, NewEntry } from "../../shared/render/artifact/mod.ts";
import { listArtifact } from "../../shared/render/pipeline/mod.ts";
import type { LocalRoot } from "./roots.ts";
import type { Snapshots } from "./snapshots.ts";
import { findUnaffectedFiles } from "./unaffected/find_unaffected.ts";

/**
 * Hides the Flux objects that the change cannot affect. It replaces their files with empty ones in the in-memory copies
 * of the base commit and the working tree.
 *
 * It does nothing if the change edits an entry point, or if the repository uses Argo CD. Finding Argo CD's applications
 * is already cheap, because Convoy renders only the sources that mention Applications.
 */
export async function omitUnaffected(snapshots: Snapshots, roots: readonly LocalRoot[]): Promise<Snapshots> {
  if (!roots.every(({ base, merged }) => base?.tool === "Flux" && equalJson(base, merged))) return snapshots;
  const { artifacts, changed } = snapshots;
  const base = await listArtifact(artifacts, snapshots.base);
  const merged = await listArtifact(artifacts, snapshots.merged);
  const entries = roots.flatMap((root) => root.base!.objects as JsonObject[]);
  const removed = await findUnaffectedFiles({ base, merged, changed }, entries);
  async function* listEmptyFiles(): AsyncIterable<NewEntry> {
    for (const path of removed) yield { path, executable: false, data: new Uint8Array() };
  }
  const omit = async (side: ArtifactRef): Promise<ArtifactRef> => ({
    ...side,
    digest: await artifacts.putEntries(listEmptyFiles(), { digest: side.digest, removed }),
  });
  return {
    ...snapshots,
    completeBase: snapshots.base,
    base: await omit(snapshots.base),
    merged: await omit(snapshots.merged),
  };
}

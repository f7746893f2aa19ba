/** Keeps the artifacts of a suspended source available after the process that fetched them is lost. @module */
import { type ArtifactStore, SKIPPED_SUBMODULES } from "../../../shared/render/artifact/mod.ts";

/**
 * Calls `fetchRevision` if the artifact is not stored locally. The result cannot replace the reported artifact, because
 * artifacts are stored by digest.
 * @throws Error if the fetch fails or returns different content
 */
export async function restoreArtifact(
  artifacts: Pick<ArtifactStore, "has" | "putEntries">,
  { digest, revision }: { digest: string; revision: string },
  fetchRevision: () => Promise<{ digest: string }>,
): Promise<void> {
  if (await artifacts.has(digest)) return;
  const fetched = await fetchRevision();
  if (fetched.digest === digest) return;
  // An artifact of version 0.4.0 has no list of skipped submodules.
  const base = { digest: fetched.digest, removed: [SKIPPED_SUBMODULES] };
  if (await artifacts.putEntries(ReadableStream.from([]), base) === digest) return;
  throw new Error(
    `Cannot restore ${revision} of a suspended source: its content has changed; set spec.suspend to false`,
  );
}

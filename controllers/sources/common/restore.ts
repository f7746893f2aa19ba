/** Keeps the artifacts of a suspended source available after the process that fetched them is lost. @module */
import {
  type ArtifactStore,
  encodeSkippedSubmodules,
  readSkippedSubmodules,
  SKIPPED_SUBMODULES,
} from "../../../shared/render/artifact/mod.ts";

/**
 * Calls `fetchRevision` if the artifact is not stored locally. The result cannot replace the reported artifact, because
 * artifacts are stored by digest.
 * @throws Error if the fetch fails or returns different content
 */
export async function restoreArtifact(
  artifacts: Pick<ArtifactStore, "has" | "putEntries" | "files">,
  { digest, revision }: { digest: string; revision: string },
  fetchRevision: () => Promise<{ digest: string }>,
): Promise<void> {
  if (await artifacts.has(digest)) return;
  const fetched = await fetchRevision();
  if (fetched.digest === digest) return;
  // Older versions of Convoy stored the same commit under another digest, so try their formats too. Version 0.5.0
  // listed skipped submodules without their commits, and 0.4.0 did not list them.
  const files = await artifacts.files({ digest: fetched.digest, revision, lastUpdateTime: "" }, "");
  const skipped = await readSkippedSubmodules(files.find(({ path }) => path === SKIPPED_SUBMODULES));
  const withoutCommits = encodeSkippedSubmodules(new Map(skipped.keys().map((path) => [path, ""])));
  const base = { digest: fetched.digest, removed: [SKIPPED_SUBMODULES] };
  for (const entries of skipped.size > 0 ? [[withoutCommits], []] : []) {
    if (await artifacts.putEntries(ReadableStream.from(entries), base) === digest) return;
  }
  throw new Error(
    `Cannot restore ${revision} of a suspended source: its content has changed; set spec.suspend to false`,
  );
}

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
  // The digests can differ because an older version of Convoy stored this commit in another format, so try those
  // formats too. In 0.5.0, the artifact's list of skipped submodules lacked their commits. In 0.4.0, there was no such
  // list.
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

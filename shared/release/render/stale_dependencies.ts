/** Decides whether a committed chart dependency of the wrong version fails a render, or is a warning. @module */
import { getEnvironment, type Release, RELEASE_SET } from "../../api/mod.ts";
import type { ArtifactStore } from "../../render/artifact/mod.ts";
import {
  describeProblem,
  listArtifact,
  RenderError,
  type RenderJob,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";
import type { Source } from "./source.ts";

/**
 * Checks the committed chart dependencies whose version does not match the one that the chart declares.
 * @throws RenderError if the Release would deploy a mismatch for the first time
 */
export function checkStaleDependencies(job: RenderJob, release: Release, source: Source): void {
  // `status.warnings` shows which mismatches are already applied, even if the applied revision's artifact is lost.
  const { warnings = [] } = release.status ?? {};
  const added = job.staleDependencies?.filter((stale) =>
    !stale.isApplied && !warnings.includes(describeProblem(stale))
  );
  if (!added?.length || isTolerated(release) || isJoining(release) || wasRendered(job, release, source)) return;
  throw new RenderError(added);
}

/**
 * Whether this is a new Release of a ReleaseSet, which may deploy a mismatch that the set's other clusters already run.
 * A Release for a pull request's environment does not count, because it renders different files.
 */
function isJoining(release: Release): boolean {
  return RELEASE_SET in (release.metadata.labels ?? {}) && !release.status?.source && !getEnvironment(release);
}

export async function listAppliedFiles(
  artifacts: ArtifactStore,
  { status }: Release,
): Promise<SourceFiles | undefined> {
  const digest = status?.source?.digest;
  if (!digest || !await artifacts.has(digest)) return undefined;
  return await listArtifact(artifacts, { digest, revision: "", lastUpdateTime: "" });
}

/**
 * Whether a mismatch is only a warning for this Release. For example, the user may be unable to correct a published
 * chart, and a converted application keeps the behavior of Argo CD or Flux.
 */
function isTolerated({ spec: { source, convertedFrom, render } }: Release): boolean {
  return Boolean(!source.git || convertedFrom || render.argocd || render.helm?.expectsNewVersion);
}

/**
 * Whether the Release has rendered this revision or chart before. That must not fail, because a ReleaseSet rolls back
 * by rendering an earlier revision again.
 */
function wasRendered(job: RenderJob, { status }: Release, { artifact }: Source): boolean {
  return (status?.renders ?? []).some(({ revision, inputs }) =>
    revision === artifact.revision || (job.type === "Helm" && inputs && job.sourceDigest.startsWith(inputs.source))
  );
}

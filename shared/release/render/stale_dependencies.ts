/**
 * Checks for subcharts that are committed to `charts/` with the wrong version. Decides whether such a subchart fails
 * the render or only causes a warning.
 * @module
 */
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
 * Checks the subcharts that are committed to `charts/` with a version other than the one that the chart declares.
 * @throws RenderError if the Release would deploy such a mismatch for the first time
 */
export function checkStaleDependencies(job: RenderJob, release: Release, source: Source): void {
  // Skip a mismatch that is already deployed. `isApplied` shows that only while the files of the deployed revision are
  // still stored, so also skip a mismatch that `status.warnings` reports.
  const { warnings = [] } = release.status ?? {};
  const added = job.staleDependencies?.filter((stale) =>
    !stale.isApplied && !warnings.includes(describeProblem(stale))
  );
  if (!added?.length || isTolerated(release) || isJoining(release) || wasRendered(job, release, source)) return;
  throw new RenderError(added);
}

/**
 * Whether this is a Release of a ReleaseSet that has not deployed anything yet. Such a Release is allowed to deploy a
 * subchart of the wrong version, because the ReleaseSet's other clusters may already run it. The exemption does not
 * apply to a pull request's environment, which renders different files.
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
 * Whether a subchart of the wrong version causes only a warning for this Release. That applies, for example, to a chart
 * from a registry, which the user may be unable to correct. It also applies to an application that was converted from
 * Argo CD or Flux, which must keep deploying as it did with that tool.
 */
function isTolerated({ spec: { source, convertedFrom, render } }: Release): boolean {
  return Boolean(!source.git || convertedFrom || render.argocd || render.helm?.expectsNewVersion);
}

/**
 * Whether the Release has rendered this revision or chart before. If so, a subchart of the wrong version must not fail
 * the render, because a ReleaseSet rolls back by rendering an earlier revision again.
 */
function wasRendered(job: RenderJob, { status }: Release, { artifact }: Source): boolean {
  return (status?.renders ?? []).some(({ revision, inputs }) =>
    revision === artifact.revision || (job.type === "Helm" && inputs && job.sourceDigest.startsWith(inputs.source))
  );
}

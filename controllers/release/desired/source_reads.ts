/** Computes `status.source.reads`, from which readers tell whether a commit affects a Release. @module */
import { listGeneratorNames, type ReleaseStatus } from "../../../shared/api/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { containsPath, summarizePaths } from "../../../shared/hub/unaffected/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { listNamedPaths } from "../../../shared/relations/mod.ts";
import { Blocked, conditionStatus } from "../../../shared/release/common/mod.ts";
import type { SourceContext } from "../../../shared/release/render/render_release.ts";
import { currentArtifact, type Source } from "../../../shared/release/render/source.ts";
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import { isMovingRemote, recordSourceReads, recordValuesReads } from "../../../shared/render/pipeline/mod.ts";
import type { Uses } from "../context.ts";

type SourceReads = NonNullable<ReleaseStatus["source"]>["reads"];

/** Limits each list of paths, in characters. */
const MAX_LENGTH = 1_024;

/** Returns undefined if the Release reads no commits, or if any commit may affect it. */
export async function describeReads(
  { release, artifacts, peers: { sets }, referenceOwners }: Uses<"release" | "artifacts" | "peers" | "referenceOwners">,
  { artifact, path, values, charts, remotes }: Source,
): Promise<SourceReads> {
  const { spec, metadata: { namespace } } = release;
  if (!spec.source.git && !values && listGeneratorNames(release).length === 0) return undefined;
  // Files that the render does not read can select a new version of such a remote.
  if (remotes?.some(({ dependency }) => isMovingRemote(dependency))) return undefined;
  const managed = (await referenceOwners.listManaged(release)).map(({ object }) => object as KubeObject);
  const set = sets?.findSet(release);
  if (set?.spec.strategy.commits === "Follow") {
    if (sets!.sharesItemFiles(set, release)) return undefined;
    managed.push(set);
  }

  const reads: SourceReads = {};
  if (spec.source.git) {
    const { paths } = await recordSourceReads(artifacts, artifact, path, spec.render, namespace);
    reads.paths = summarizePaths(paths, MAX_LENGTH);
  }
  if (values) {
    const { paths } = await recordValuesReads(artifacts, values, spec.render.helm, namespace);
    reads.valuesPaths = summarizePaths(paths, MAX_LENGTH);
    reads.valuesDigest = values.digest;
  }
  const releases = new Set(managed.flatMap((object) => getOwner(object)?.release ?? []));
  if (releases.size > 0) reads.releases = [...releases].sort();
  if (charts || remotes) reads.hasDependencies = true;
  return reads;
}

/** Returns `status.otherPaths`. A pinned, held or failing Release has no `status.source.reads` of its newest revision. */
export async function listOtherPaths(ctx: SourceContext & Uses<"status" | "artifacts">): Promise<string[] | undefined> {
  const { release: { spec, metadata }, status, artifacts } = ctx;
  if (!spec.source.git || (status.source?.reads && conditionStatus(status, "Applied") === "True")) return undefined;
  const found = currentArtifact(ctx);
  if (found instanceof Blocked || !await artifacts.has(found.artifact.digest)) return status.otherPaths;
  const recording = recordSourceReads(artifacts, found.artifact, spec.source.git.path, spec.render, metadata.namespace);
  const { paths = status.otherPaths ?? [] } = await unlessRejected(ArtifactError, recording) ?? {};
  const known = [...status.source?.reads?.paths ?? [], ...listNamedPaths(spec)];
  const others = paths.filter((path) => !known.some((outer) => containsPath(outer, path)));
  return others.length > 0 ? summarizePaths(others, MAX_LENGTH) : undefined;
}

/** Builds the render job for a Release's source, and implements `spec.allowEmpty`. @module */
import type { Release } from "../../api/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { ArtifactError, type ArtifactStore } from "../../render/artifact/mod.ts";
import {
  getRenderDefaults,
  isPrerequisite,
  isSyncHook,
  listArtifact,
  ListedFiles,
  mountRemotes,
  prepareRender,
  type RenderContext,
  type RenderJob,
  type RenderMeter,
  selectManagedObjects,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { addCharts } from "./charts.ts";
import type { Source } from "./source.ts";

const EMPTY_RENDER_HINT = "the path in spec.source, or set spec.allowEmpty: true if this is intended";

/** @throws ArtifactError, RenderError */
export async function prepareJob(
  artifacts: ArtifactStore,
  release: Release,
  source: Source,
  inputs: Omit<RenderContext, "releaseName">,
  meter: RenderMeter,
): Promise<RenderJob> {
  const context = { ...inputs, ...getRenderDefaults(release) };
  const listed = await listFiles(artifacts, source, release);
  // Git does not store empty folders, so a missing folder has no objects.
  if (!listed) return await prepareRender(new ListedFiles([]), source.path, { type: "Manifests" }, context);
  const mounted = await mountRemotes(listed, source.remotes, artifacts);
  const files = meter.files(addCharts(mounted, source.charts, artifacts));
  const valuesRepository = source.values && meter.files(await listArtifact(artifacts, source.values));
  return await prepareRender(files, source.path, release.spec.render, {
    ...context,
    valuesRepository,
    images: source.images,
  });
}

/** Returns undefined if the path does not exist and `spec.allowEmpty` permits that. */
async function listFiles(
  artifacts: ArtifactStore,
  { artifact, path }: Source,
  { spec }: Release,
): Promise<SourceFiles | undefined> {
  const found = await listArtifact(artifacts, artifact);
  if (found.file(path) || found.isFolder(path)) return found;
  if (spec.allowEmpty) return undefined;
  try {
    // This call fails with an error that lists the paths that do exist.
    await artifacts.files(artifact, path);
  } catch (error) {
    if (!(error instanceof ArtifactError)) throw error;
    throw new ArtifactError(error.problem, `${error.message}; correct ${EMPTY_RENDER_HINT}`);
  }
  return found;
}

/** Returns `Blocked` with EmptyRender if there is nothing to apply, unless the Release allows that. */
export function checkEmptyRender(
  { spec }: Release,
  { path, artifact: { revision } }: Source,
  objects: readonly Unstructured[],
): Blocked | undefined {
  const isEmpty = selectManagedObjects(objects).length === 0 &&
    !objects.some((o) => isPrerequisite(o) || isSyncHook(o));
  if (!isEmpty || spec.allowEmpty) return undefined;
  const problem = `${path} of ${revision} has no objects${objects.length > 0 ? " other than hooks" : ""}`;
  return new Blocked("EmptyRender", `${problem}; nothing is deleted. Correct ${EMPTY_RENDER_HINT}`);
}

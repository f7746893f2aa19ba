/** Renders plain manifests without the Helm and Kustomize engines. @module */
import {
  type Engines,
  ListedFiles,
  type ManifestFile,
  prepareRender,
  renderJob,
  type RenderSettings,
} from "../../../shared/render/pipeline/mod.ts";
import type { RenderedRelease } from "../../../shared/render/pipeline/render.ts";

/** Runs the files through the render pipeline as plain manifests. */
export async function renderManifests(
  files: readonly ManifestFile[],
  settings: RenderSettings = {},
): Promise<RenderedRelease> {
  const job = await prepareRender(new ListedFiles(files), "", { ...settings, type: "Manifests" }, { releaseName: "r" });
  return await renderJob(job, { engines: {} as Engines });
}

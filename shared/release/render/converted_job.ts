/** Prepares the job of a following root, whose manifests are the conversion of its repository. @module */
import { activeRender, type Release } from "../../api/mod.ts";
import { stringifyJson } from "../../base/json/mod.ts";
import { type Clock, importLazily } from "../../base/runtime/mod.ts";
import type { OutputObject } from "../../convert/conversion.ts";
import {
  createFileError,
  createProblem,
  type Engines,
  ListedFiles,
  prepareRender,
  type RenderContent,
  type RenderContext,
  type RenderJob,
  type SourceFiles,
} from "../../render/pipeline/mod.ts";

export interface ConvertTools {
  engines: Engines;
  clock: Clock;
  /** Loads a stored Render of the root. */
  load(renderRef: string): Promise<RenderContent | undefined>;
}

/** @throws ArtifactError, RenderError */
export async function prepareConvertedJob(
  { metadata: { namespace = "", name }, spec, status }: Release,
  files: SourceFiles,
  context: RenderContext,
  tools: ConvertTools,
): Promise<RenderJob> {
  if (!spec.hub || !spec.source.git) {
    throw createFileError("", "spec.render.convert needs spec.hub and spec.source.git");
  }
  const latest = status?.sourceRender?.renderRef;
  const active = activeRender(status)?.renderRef;
  const last = (latest && await tools.load(latest)) || (active ? await tools.load(active) : undefined);
  const previous = { objects: (last?.objects ?? []) as unknown as OutputObject[], outlines: last?.outlines };
  const root = { namespace, name, repository: spec.source.git.repository, settings: spec.render.convert!, previous };
  // Most processes have no following root.
  const { convertRepository } = await importLazily(() => import("../../convert/follow/convert_repository.ts"));
  const { objects, notes, outlines } = await convertRepository(root, files, tools);
  const manifests = objects.map((object) => ({
    path: `${object.kind}/${object.metadata.name}.json`,
    read: () => Promise.resolve(new TextEncoder().encode(stringifyJson(object))),
  })).sort((a, b) => a.path < b.path ? -1 : 1);
  const job = await prepareRender(new ListedFiles(manifests), "", { type: "Manifests" }, context);
  return { ...job, outlines, notes: notes.map((message) => createProblem("", 0, message)) };
}

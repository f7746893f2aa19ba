/** Reads the files of a render. No later step has access to the source, so these reads are all of its inputs. @module */
import type { ReleaseSpec } from "../../../api/mod.ts";
import { collectChart } from "../helm/chart.ts";
import type { EngineFile, KustomizeJob } from "../engine/contract.ts";
import { createFileError } from "../common/error.ts";
import type { FileSettings } from "./file_settings.ts";
import { KUSTOMIZATION_NAMES } from "../kustomize/kustomization_file.ts";
import { createKustomizeJob, createPostRenderJob } from "../kustomize/overlay.ts";
import { type PlainFolder, readPlainFolder } from "./plain_folder.ts";
import type { ChartValues } from "../secrets/secret_texts.ts";
import type { FileDecryptor, SourceFiles } from "../files/source_files.ts";
import { readValuesFiles } from "../helm/values_files.ts";

export type RenderType = Exclude<ReleaseSpec["render"]["type"], "Auto">;

interface CollectContext {
  decryption: FileDecryptor;
  valuesRepository?: Pick<SourceFiles, "file"> | undefined;
  ignoresOverlay?: boolean | undefined;
}

export type CollectedFiles =
  | ({ type: "Manifests" } & PlainFolder)
  | { type: "Kustomize"; job: KustomizeJob }
  | { type: "Helm"; chart: EngineFile[]; values: ChartValues[]; postRender: KustomizeJob | undefined };

/** Reads only the files that the render needs, which can be anywhere in the source. @throws RenderError */
export async function collectFiles(
  files: SourceFiles,
  path: string,
  settings: FileSettings,
  { decryption, valuesRepository, ignoresOverlay }: CollectContext,
): Promise<CollectedFiles> {
  const type = resolveRenderType(files, path, settings);
  if (type === "Manifests") {
    return { type, ...await readPlainFolder(files, path, settings, decryption, ignoresOverlay) };
  }
  if (settings.include?.length || settings.exclude?.length) {
    const problem = `render.include and render.exclude select plain manifests, but this path is rendered with ${type}`;
    throw createFileError(path || ".", `${problem}: remove them, or set render.type: Manifests`);
  }
  if (type === "Kustomize") return { type, job: await createKustomizeJob(files, path, settings.kustomize, decryption) };
  return {
    type,
    values: await readValuesFiles(files, path, settings.helm, valuesRepository),
    chart: await collectChart(files, path, decryption),
    postRender: await createPostRenderJob(files, path, settings.kustomize, decryption),
  };
}

/** @throws RenderError if the type is Helm and there is no chart */
export function resolveRenderType(files: SourceFiles, path: string, settings: Pick<FileSettings, "type">): RenderType {
  const { type = "Auto" } = settings;
  if (type === "Auto") return detectRenderType(files.listFiles(path).map((f) => f.path), path);
  if (type === "Helm" && !files.file(path ? `${path}/Chart.yaml` : "Chart.yaml")) {
    throw createFileError(path || ".", "there is no Chart.yaml: correct the source path or render.type");
  }
  return type;
}

/** Selects Helm if the directory contains `Chart.yaml`, Kustomize if it contains a kustomization, or else Manifests. */
export function detectRenderType(paths: readonly string[], folder: string): RenderType {
  const prefix = folder.replace(/^(\.?\/)+|\/+$/g, "").replace(/^\.$/, "");
  const names = new Set(paths.map((p) => prefix ? p.startsWith(`${prefix}/`) ? p.slice(prefix.length + 1) : "" : p));
  if (names.has("Chart.yaml")) return "Helm";
  return KUSTOMIZATION_NAMES.some((n) => names.has(n)) ? "Kustomize" : "Manifests";
}

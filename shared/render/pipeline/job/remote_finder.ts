/** Finds the remotes that the kustomizations of a Release reference. @module */
import { resolvePath } from "../../artifact/mod.ts";
import { listKustomizedFolders, resolveRenderType } from "./collect_files.ts";
import { RenderError } from "../common/error.ts";
import type { RenderSettings } from "./job.ts";
import { Localizer } from "../kustomize/localizer.ts";
import type { MissingDependency } from "../helm/missing_dependencies.ts";
import { cleanPath, type SourceFiles } from "../files/source_files.ts";

/** The settings that determine which kustomizations are built. */
export type RemoteSettings = Pick<RenderSettings, "type" | "include" | "exclude" | "recurse" | "convert"> & {
  kustomize?: { components?: string[] | undefined } | undefined;
};

/** Returns only the settings that {@link findRemotes} reads, so that equal results can be shared. */
export function getRemoteSettings(
  { type = "Auto", include, exclude, recurse, kustomize, convert }: RemoteSettings,
): RemoteSettings {
  // A conversion skips remotes.
  if (convert) return { type: "Manifests", recurse: false };
  const { components = [] } = kustomize ?? {};
  return {
    type,
    ...(include && { include }),
    ...(exclude && { exclude }),
    ...(recurse === false && { recurse }),
    ...(components.length > 0 && { kustomize: { components } }),
  };
}

/**
 * Returns the remotes of a directory, including those that its mounted remotes reference. The search stops at an
 * invalid file, which the render then reports.
 * @param content the directory's path digest
 */
export async function findRemotes(
  files: SourceFiles,
  folder: string,
  settings: RemoteSettings,
  content: string,
): Promise<MissingDependency[]> {
  const localizer = new Localizer(files, content);
  const path = cleanPath(folder);
  const { kustomize, ...selection } = settings;
  try {
    const type = resolveRenderType(files, path, selection);
    const bases = type === "Manifests"
      ? await listKustomizedFolders(files, path, selection)
      : type === "Helm"
      ? []
      : [path];
    const components = kustomize?.components ?? [];
    await localizer.localize([...bases, ...components.flatMap((component) => resolvePath(path, component) ?? [])]);
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
  }
  return [...localizer.remotes.values()].map(({ dependency }) => dependency);
}

/** Finds the remotes that the kustomizations of a Release reference. @module */
import { resolvePath } from "../../artifact/mod.ts";
import { listKustomizedFolders, resolveRenderType } from "./collect_files.ts";
import { RenderError } from "../common/error.ts";
import type { RenderSettings } from "./job.ts";
import { detectArgoType } from "../argocd/source.ts";
import { editKustomization, withKustomization } from "../kustomize/edit.ts";
import { Localizer } from "../kustomize/localizer.ts";
import type { MissingDependency } from "../helm/missing_dependencies.ts";
import { cleanPath, type SourceFiles } from "../files/source_files.ts";

/** The settings that determine which kustomizations are built. */
export type RemoteSettings = Pick<RenderSettings, "type" | "include" | "exclude" | "recurse" | "convert" | "ignore"> & {
  kustomize?: { components?: string[] | undefined } | undefined;
  argocd?: object | boolean | undefined;
};

/** Returns only the settings that {@link findRemotes} reads, so that equal results can be shared. */
export function getRemoteSettings(
  { type = "Auto", include, exclude, recurse, kustomize, convert, argocd, ignore }: RemoteSettings,
): RemoteSettings & { argocd?: boolean } {
  // A conversion skips remotes.
  if (convert) return { type: "Manifests", recurse: false };
  const { components = [] } = kustomize ?? {};
  return {
    type,
    ...(argocd && { argocd: true }),
    ...(include && { include }),
    ...(exclude && { exclude }),
    ...(ignore && { ignore }),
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
  let localizer = new Localizer(files, content);
  const path = cleanPath(folder);
  const { kustomize, argocd, ...selection } = settings;
  try {
    const isDetected = argocd && (selection.type ?? "Auto") === "Auto";
    const type = isDetected ? detectArgoType(files, path) : resolveRenderType(files, path, selection);
    const bases = type === "Kustomize"
      ? [path]
      : type === "Helm" || argocd
      ? []
      : await listKustomizedFolders(files, path, selection);
    const components = kustomize?.components ?? [];
    // Argo CD also accepts the URL of a component.
    if (argocd && type === "Kustomize") {
      localizer = new Localizer(
        await withKustomization(files, path, (own) => editKustomization(own, { components })),
        content,
      );
    }
    await localizer.localize([...bases, ...components.flatMap((component) => resolvePath(path, component) ?? [])]);
  } catch (error) {
    if (!(error instanceof RenderError)) throw error;
  }
  return [...localizer.remotes.values()].map(({ dependency }) => dependency);
}

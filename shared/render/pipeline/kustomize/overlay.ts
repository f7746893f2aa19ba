/** Creates Kustomize jobs, with an overlay for a Release's `render.kustomize`. @module */
import type { ReleaseSpec } from "../../../api/mod.ts";
import { stringifyJson } from "../../../base/json/mod.ts";
import { resolvePath } from "../../artifact/mod.ts";
import type { KustomizeJob } from "../engine/contract.ts";
import { createFileError } from "../common/error.ts";
import { editKustomization, withKustomization } from "./edit.ts";
import { collectKustomization } from "./kustomization.ts";
import type { FileDecryptor, SourceFiles } from "../files/source_files.ts";

type Overlay = ReleaseSpec["render"]["kustomize"];

/** The directory that holds the source files when Convoy generates an overlay. */
export const SOURCE_DIR = "source";
const OVERLAY_DIR = "release";
const OBJECTS_FILE = "objects.yaml";
/** The file from which the overlay reads the objects of a chart or of plain manifests. */
export const RENDERED_OBJECTS = `${OVERLAY_DIR}/${OBJECTS_FILE}`;

/** Creates the job that builds the kustomization in `path`. */
export async function createKustomizeJob(
  files: SourceFiles,
  path: string,
  overlay: Overlay,
  decryption: FileDecryptor,
): Promise<KustomizeJob> {
  if (overlay?.mode === "Edit") files = await withKustomization(files, path, (own) => editKustomization(own, overlay));
  else if (hasChanges(overlay)) return await createOverlayJob(files, path, overlay, decryption, { bases: [path] });
  return { files: await collectKustomization(files, [path], decryption), path: path || "." };
}

/**
 * Creates the job that applies the overlay to {@link RENDERED_OBJECTS} and to the kustomizations in `bases`.
 * Returns undefined if it would do nothing.
 */
export async function createPostRenderJob(
  files: SourceFiles,
  path: string,
  overlay: Overlay,
  decryption: FileDecryptor,
  bases: readonly string[] = [],
): Promise<KustomizeJob | undefined> {
  if (!hasChanges(overlay) && bases.length === 0) return undefined;
  return await createOverlayJob(files, path, overlay, decryption, { bases, rendered: [OBJECTS_FILE] });
}

export function hasChanges(overlay: Overlay): boolean {
  const { mode: _mode, ignoreMissingComponents: _ignores, ...settings } = overlay ?? {};
  return Object.values(settings).some((setting) => Object.keys(setting ?? {}).length > 0);
}

/** Applies `ignoreMissingComponents`, and removes that field. */
export function withoutMissingComponents(files: SourceFiles, path: string, overlay: Overlay): Overlay {
  if (overlay?.ignoreMissingComponents === undefined) return overlay;
  const { ignoreMissingComponents, components = [], ...rest } = overlay;
  const exists = (component: string): boolean => files.isFolder(resolveComponent(path, component));
  return { ...rest, components: ignoreMissingComponents ? components.filter(exists) : components };
}

async function createOverlayJob(
  files: SourceFiles,
  path: string,
  overlay: Overlay,
  decryption: FileDecryptor,
  { bases, rendered = [] }: { bases: readonly string[]; rendered?: readonly string[] },
): Promise<KustomizeJob> {
  const { namePrefix, nameSuffix, patches, images = [], components: _, mode: _mode, ...rest } = overlay ?? {};
  const components = (overlay?.components ?? []).map((component) => resolveComponent(path, component));
  const inSource = (folder: string) => `../${SOURCE_DIR}/${folder}`;
  // The text of this kustomization is part of the digests in stored Renders.
  const kustomization = {
    apiVersion: "kustomize.config.k8s.io/v1beta1",
    kind: "Kustomization",
    resources: [...rendered, ...bases.map(inSource)],
    components: components.map(inSource),
    ...(namePrefix ? { namePrefix } : {}),
    ...(nameSuffix ? { nameSuffix } : {}),
    images,
    ...(patches ? { patches } : {}),
    ...rest,
  };
  const collected = await collectKustomization(files, [...bases, ...components], decryption);
  return {
    files: [
      { path: `${OVERLAY_DIR}/kustomization.yaml`, data: new TextEncoder().encode(stringifyJson(kustomization)) },
      ...collected.map((file) => ({ ...file, path: `${SOURCE_DIR}/${file.path}` })),
    ],
    path: OVERLAY_DIR,
  };
}

function resolveComponent(path: string, component: string): string {
  const folder = resolvePath(path, component);
  if (folder !== undefined) return folder;
  throw createFileError(
    path || ".",
    `render.kustomize.components references "${component}", which is outside the source`,
  );
}

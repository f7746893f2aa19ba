/** Reads the files of a render. No later step has access to the source, so these reads are all of its inputs. @module */
import type { ReleaseSpec } from "../../../api/mod.ts";
import { editLikeArgoCd, withoutSkippedFiles } from "../argocd/source.ts";
import { withKustomization } from "../kustomize/edit.ts";
import { collectChart } from "../helm/chart.ts";
import type { EngineFile, JsonnetJob, KustomizeJob } from "../engine/contract.ts";
import { createFileError, createProblem, RenderError, type RenderProblem } from "../common/error.ts";
import type { FileSettings } from "./file_settings.ts";
import { KUSTOMIZATION_NAMES, parseText } from "../kustomize/kustomization_file.ts";
import { createKustomizeJob, createPostRenderJob, hasChanges, withoutMissingComponents } from "../kustomize/overlay.ts";
import type { ChartValues } from "../secrets/secret_texts.ts";
import { type FileDecryptor, listOwnFiles, readFiles, type SourceFiles } from "../files/source_files.ts";
import { readValuesFiles } from "../helm/values_files.ts";
import { posix } from "node:path";
import { compileGlobs, GlobError } from "../../../base/globs/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import { ParseBudget } from "../../../base/yaml/mod.ts";
import { isManifest, type ManifestFile } from "../common/documents.ts";
import { createJsonnetJob } from "../jsonnet/jsonnet.ts";
import { decodeFile } from "../common/text_encoding.ts";
import { describeSkipped, listSkippedObjects, type SkippedObject } from "./skipped_links.ts";
import { own, words } from "../wording.ts";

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

const KUSTOMIZE_GROUP = "kustomize.config.k8s.io/";

type Settings = Omit<FileSettings, "helm">;

export interface PlainFolder {
  /** The manifests, decrypted. */
  files: readonly EngineFile[];
  jsonnet: JsonnetJob | undefined;
  /** Builds the kustomizations in subdirectories and applies `render.kustomize`. The other objects are added later. */
  postRender: KustomizeJob | undefined;
  /** The objects that are not deployed, because they are behind a link to a directory. */
  skipped: SkippedObject[];
  /** Warnings about files and settings that have no effect. */
  notes: RenderProblem[];
}

/** Reads only the files that the render needs, which can be anywhere in the source. @throws RenderError */
export async function collectFiles(
  files: SourceFiles,
  path: string,
  settings: FileSettings,
  { decryption, valuesRepository, ignoresOverlay }: CollectContext,
): Promise<CollectedFiles> {
  const type = resolveRenderType(files, path, settings);
  settings = { ...settings, kustomize: withoutMissingComponents(files, path, settings.kustomize) };
  if (type === "Manifests") {
    return { type, ...await readPlainFolder(files, path, settings, decryption, ignoresOverlay) };
  }
  if (settings.include?.length || settings.exclude?.length) {
    const problem = `render.include and render.exclude select plain manifests, but this path is rendered with ${type}`;
    throw createFileError(path || ".", `${problem}: remove them, or set render.type: Manifests`);
  }
  if (type === "Kustomize") {
    const isEdited = settings.argocd && settings.kustomize?.mode === "Edit";
    const source = isEdited ? await withKustomization(files, path, (own) => editLikeArgoCd(own, settings)) : files;
    return { type, job: await createKustomizeJob(source, path, isEdited ? undefined : settings.kustomize, decryption) };
  }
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
  if (type === "Auto") return detectRenderType(listOwnFiles(files, path).map((f) => f.path), path);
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

/**
 * Reads a directory that is neither a chart nor a kustomization: its manifests, Jsonnet files and kustomizations.
 * @throws RenderError if a file is missing or too large
 */
async function readPlainFolder(
  source: SourceFiles,
  path: string,
  settings: Settings,
  decryption: FileDecryptor,
  ignoresOverlay = false,
): Promise<PlainFolder> {
  const selected = selectFiles(source, path, settings);
  const notes: RenderProblem[] = [];
  const bases = settings.argocd ? new Set<string>() : await findKustomizations(selected, path);
  const loose = settings.argocd
    ? await withoutSkippedFiles(selected)
    : selected.filter((file) => !isInside(file.path, bases));
  const manifests = loose.filter((file) => isManifest(file.path));
  const programs = loose.filter((file) => file.path.endsWith(".jsonnet"));

  // Version 0.1.0 ignored Jsonnet files. An upgrade must not change what is deployed.
  if (!settings.jsonnet) {
    const message = "Jsonnet is not evaluated: set render.jsonnet: {}, or add the file to render.exclude";
    notes.push(...programs.map((file) => createProblem(file.path, 0, own(message))));
    if (notes.length > 0 && manifests.length + bases.size === 0) throw new RenderError(notes);
  }
  // One of Argo CD's patterns becomes several, of which not all need to match.
  if (!settings.argocd && (settings.include?.length || settings.exclude?.length)) {
    notes.push(...findUnmatchedPatterns(settings, source.listFiles(path).map((file) => toRelative(file, path))));
  }
  const skipped = await listSkippedObjects(selectFiles(source, path, settings, true), selected);
  notes.push(...describeSkipped(skipped));
  const usesOverlay = !ignoresOverlay || bases.size > 0;
  if (!usesOverlay && hasChanges(settings.kustomize)) {
    const message = "render.kustomize is ignored, as it was before Convoy was upgraded. The next change of the spec " +
      "applies it: set render.type: Manifests to apply it now, or remove render.kustomize";
    notes.push(createProblem(path || ".", 0, own(message)));
  }
  return {
    files: await decryption.decryptFiles(await readFiles(manifests)),
    jsonnet: settings.jsonnet && await createJsonnetJob(source, path, programs, settings.jsonnet, notes),
    postRender: await createPostRenderJob(source, path, usesOverlay ? settings.kustomize : undefined, decryption, [
      ...bases,
    ]),
    skipped,
    notes,
  };
}

/** Returns the subdirectories that are built with Kustomize. */
export async function listKustomizedFolders(source: SourceFiles, path: string, settings: Settings): Promise<string[]> {
  if (settings.recurse === false) return [];
  return [...await findKustomizations(selectFiles(source, path, settings), path)];
}

function selectFiles(
  files: SourceFiles,
  path: string,
  { include, exclude = [], recurse }: Settings,
  linked = false,
): ManifestFile[] {
  const prefix = path ? `${path}/` : "";
  // Like `kubectl apply -R`, skip directory symlinks, because following them would duplicate objects.
  const isLinked = ({ linkedAt = "" }: ManifestFile) => linkedAt.startsWith(prefix) && linkedAt !== "";
  try {
    const isSelected = compileGlobs("spec.render", include, recurse === false ? [...exclude, "/*/"] : exclude);
    const listed = recurse === false ? listOwnFiles(files, path) : files.listFiles(path);
    return listed.filter((f) => isLinked(f) === linked && isSelected(toRelative(f, path)));
  } catch (error) {
    throw error instanceof GlobError ? createFileError(path || ".", error.message) : error;
  }
}

/** Returns a warning for each pattern that matches none of the relative paths. */
function findUnmatchedPatterns(settings: Settings, paths: readonly string[]): RenderProblem[] {
  return (["include", "exclude"] as const).flatMap((field) =>
    (settings[field] ?? []).flatMap((pattern, i) => {
      if (paths.some(compileGlobs("spec.render", [pattern]))) return [];
      const cause = words`no file matches "${pattern.slice(0, 100)}"`;
      return createProblem(
        "",
        0,
        words`spec.render.${own(field)}[${i}] has no effect, because ${cause}: correct or remove it`,
      );
    })
  );
}

/** Returns the path that the patterns are matched against. If the source path is the file itself, that is its name. */
function toRelative({ path }: ManifestFile, root: string): string {
  return path === root ? posix.basename(path) : path.slice(root ? root.length + 1 : 0);
}

/** Returns the outermost subdirectories that contain a kustomization. */
async function findKustomizations(files: readonly ManifestFile[], root: string): Promise<Set<string>> {
  const isCandidate = ({ path }: ManifestFile) =>
    KUSTOMIZATION_NAMES.some((name) => path.endsWith(`/${name}`)) && path !== root && posix.dirname(path) !== root;
  const budget = new ParseBudget();
  const found = (await readFiles(files.filter(isCandidate)))
    .map(({ path, data }) => ({ path, content: parseText(path, decodeFile(path, data), budget).find(isObject) }))
    // A kustomization.yaml can also hold a Kubernetes object, such as a Flux Kustomization.
    .filter(({ content }) => String(content?.apiVersion ?? KUSTOMIZE_GROUP).startsWith(KUSTOMIZE_GROUP));
  // Version 0.1.0 deployed the manifests next to an empty file or one named Kustomization, and failed on all others.
  if (!found.some(({ path, content }) => content && isManifest(path))) return new Set();
  const folders = new Set(found.map(({ path }) => posix.dirname(path)));
  return new Set([...folders].filter((folder) => !isInside(folder, folders)));
}

function isInside(path: string, folders: ReadonlySet<string>): boolean {
  for (let at = path.lastIndexOf("/"); at > 0; at = path.lastIndexOf("/", at - 1)) {
    if (folders.has(path.slice(0, at))) return true;
  }
  return false;
}

/** Reads a source path by Argo CD's rules, for `render.argocd`. @module */
import { posix } from "node:path";
import { isObject, type JsonObject } from "../../../base/json/mod.ts";
import { objectItems } from "../../../base/json_fields/mod.ts";
import { tryDecodeText } from "../../../base/text/mod.ts";
import { ParseBudget } from "../../../base/yaml/mod.ts";
import { type ManifestFile, separateDocuments } from "../common/documents.ts";
import { createFileError } from "../common/error.ts";
import { isLfsPointer } from "../../artifact/mod.ts";
import { decodeFile } from "../common/text_encoding.ts";
import { readFiles, type SourceFiles } from "../files/source_files.ts";
import { editKustomization } from "../kustomize/edit.ts";
import { findKustomization, parseText } from "../kustomize/kustomization_file.ts";
import { applyOverrideFile, type RenderSettings, type Source } from "./override_file.ts";
import { expandBuildVariables, type ImageEntry, parseImageEntry } from "./syntax.ts";

const MAX_RELEASE_NAME_LENGTH = 53;

/**
 * Returns the settings with the directory's override files and its type. Without `render.argocd`, nothing changes.
 * The digest of the inputs passes only the settings that name files, so no other setting may prevent an error.
 * @throws RenderError
 */
export async function resolveSource(
  files: SourceFiles,
  path: string,
  settings: RenderSettings,
): Promise<Omit<Source, "settings"> & { settings: RenderSettings }> {
  if (!settings.argocd) return { settings, parameters: [], notes: [] };
  const { application } = settings.argocd;
  const source: Source = { settings: { ...settings, argocd: { ...settings.argocd } }, parameters: [], notes: [] };
  const variables = new Map([["ARGOCD_APP_NAME", application], [
    "ARGOCD_APP_NAMESPACE",
    settings.targetNamespace ?? "",
  ]]);
  const names = [".argocd-source.yaml", `.argocd-source-${application}.yaml`];
  for (const file of await readFiles(names.flatMap((name) => files.file(posix.join(path, name)) ?? []))) {
    const lookUp = (name: string): string => {
      if (variables.has(name) || !/^ARGOCD_APP_(PROJECT|REVISION|SOURCE)/.test(name)) return variables.get(name) ?? "";
      throw createFileError(
        file.path,
        `Convoy does not set $${name} in this file: replace the variable with its value`,
      );
    };
    applyOverrideFile(
      source,
      file.path,
      decodeFile(file.path, file.data),
      (text) => expandBuildVariables(text, lookUp),
    );
  }
  const resolved = source.settings;
  if ((resolved.type ?? "Auto") === "Auto") resolved.type = detectArgoType(files, path);
  if (resolved.type === "Manifests") resolved.jsonnet ??= {};
  return source;
}

/** Returns the Helm release name that Argo CD uses if none is set. @throws RenderError if Helm rejects it */
export function getReleaseName(application: string): string {
  const name = application.split("_").at(-1)!;
  if (name.length <= MAX_RELEASE_NAME_LENGTH) return name;
  const problem = `the Helm release name "${name}" has more than ${MAX_RELEASE_NAME_LENGTH} characters`;
  throw createFileError("", `${problem}: set helm.releaseName`);
}

/** Unlike Convoy, Argo CD prefers the kustomization in a directory that also has a chart. */
export function detectArgoType(files: SourceFiles, path: string): "Kustomize" | "Helm" | "Manifests" {
  if (findKustomization(files, path)) return "Kustomize";
  return files.file(posix.join(path, "Chart.yaml")) ? "Helm" : "Manifests";
}

/** Removes the files that Argo CD skips: those with its marker, and YAML that does not look like a manifest. */
export async function withoutSkippedFiles(files: readonly ManifestFile[]): Promise<ManifestFile[]> {
  const candidates = files.filter(({ path }) => /\.(ya?ml|json|jsonnet)$/.test(path));
  const budget = new ParseBudget();
  const isRead = (await readFiles(candidates)).map(({ path, data }) => {
    const text = tryDecodeText(data);
    // The render reports these.
    if (text === undefined || isLfsPointer(data)) return true;
    if (text.includes("+argocd:skip-file-rendering")) return false;
    if (!/\.ya?ml$/.test(path) || ["apiVersion:", "kind:", "metadata:"].every((key) => text.includes(key))) return true;
    const first = parseText(path, separateDocuments(text), budget).find((document) => document !== null);
    return isObject(first) && Boolean(first.kind);
  });
  return candidates.filter((_, i) => isRead[i]);
}

/** Applies the settings as `kustomize edit` does. @throws RenderError for an invalid image */
export function editLikeArgoCd(
  own: JsonObject,
  { kustomize = {}, argocd }: Pick<RenderSettings, "kustomize" | "argocd">,
): JsonObject {
  const parse = (text: string): ImageEntry => {
    const entry = parseImageEntry(text);
    if (entry) return entry;
    throw createFileError(
      "",
      `the image "${text.slice(0, 200)}" is invalid: write it like web=registry.example/web:1.2`,
    );
  };
  const images = [...kustomize.images ?? [], ...argocd?.images?.map(parse) ?? []].map((entry) => {
    const old = objectItems(own.images).find(({ name }) => name === entry.name);
    return Object.fromEntries(
      Object.entries(entry).map(([key, part]) => [key, part === "*" ? old?.[key] ?? "" : part]),
    );
  });
  const edited = editKustomization(own, { ...kustomize, images: images as ImageEntry[] });
  // Kustomize applies the entries in order, so a later one can match the result of an earlier one.
  if (images.length > 0) edited.images = objectItems(edited.images).sort((a, b) => `${a.name}` < `${b.name}` ? -1 : 1);
  if (isObject(own.commonLabels)) {
    // Kustomize would apply these after the added labels.
    const added = kustomize.labels?.flatMap(({ pairs, includeSelectors }) =>
      includeSelectors ? Object.keys(pairs) : []
    );
    edited.commonLabels = Object.fromEntries(Object.entries(own.commonLabels).filter(([key]) => !added?.includes(key)));
  }
  return edited;
}

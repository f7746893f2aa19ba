/** Collects Jsonnet files with their imports. Changes to other files do not trigger a render. @module */
import { posix } from "node:path";
import type { ReleaseSpec } from "../../api/mod.ts";
import { resolvePath } from "../artifact/mod.ts";
import type { ManifestFile } from "./documents.ts";
import type { EngineFile, JsonnetJob } from "./engine/contract.ts";
import { createFileError } from "./error.ts";
import { listImports } from "./jsonnet_imports.ts";
import { rejectLfsPointers } from "./lfs_pointers.ts";
import { readFiles, type SourceFiles } from "./source_files.ts";

/** Returns undefined if there is nothing to evaluate. @throws RenderError if a library is outside the source */
export async function createJsonnetJob(
  source: SourceFiles,
  folder: string,
  programs: readonly ManifestFile[],
  settings: NonNullable<ReleaseSpec["render"]["jsonnet"]>,
): Promise<JsonnetJob | undefined> {
  if (programs.length === 0) return undefined;
  // Like Argo CD, search the Release's directory after the libraries.
  const libraries = [folder, ...(settings.libraries ?? []).map((library) => resolveLibrary(source, library))];
  const collected = new Map(programs.map((file) => [file.path, file]));
  const addImports = (code: string, directory: string): void => {
    for (const name of listImports(code)) {
      for (const searched of [directory, ...libraries]) {
        const imported = source.file(resolvePath(searched, name) ?? "");
        if (imported && !collected.has(imported.path)) collected.set(imported.path, imported);
      }
    }
  };
  for (const { value, code } of [...settings.externalVariables ?? [], ...settings.topLevelArguments ?? []]) {
    if (code) addImports(value, "");
  }
  const files: EngineFile[] = [];
  let bytes = 0;
  for (const file of collected.values()) {
    const { path, data } = (await readFiles([file], bytes))[0]!;
    files.push({ path, data });
    bytes += data.length;
    addImports(new TextDecoder().decode(data), posix.dirname(path));
  }
  return { ...settings, libraries, paths: programs.map(({ path }) => path), files: rejectLfsPointers(files) };
}

function resolveLibrary(source: SourceFiles, library: string): string {
  const path = resolvePath("", library.replace(/^\/+/, ""));
  if (path !== undefined && source.isFolder(path)) return path;
  throw createFileError(
    ".",
    `render.jsonnet.libraries references "${library}", which is not a directory of the source`,
  );
}

/** Collects Jsonnet files with their imports. Changes to other files do not trigger a render. @module */
import { posix } from "node:path";
import type { ReleaseSpec } from "../../../api/mod.ts";
import { tryDecodeText } from "../../../base/text/mod.ts";
import { resolvePath } from "../../artifact/mod.ts";
import type { ManifestFile } from "../common/documents.ts";
import type { EngineFile, JsonnetJob } from "../engine/contract.ts";
import { createFileError, type RenderProblem } from "../common/error.ts";
import { listImports } from "./imports.ts";
import { rejectLfsPointers } from "../common/lfs_pointers.ts";
import { readFiles, type SourceFiles } from "../files/source_files.ts";
import { findEncodingProblems } from "../common/text_encoding.ts";

/** A position such as `a.jsonnet:1:5-8` or `a.jsonnet:(1:5)-(2:3)`. The standard library's have no file. */
const LOCATION = /^(?!<)([^\t\n:]+):\(?\d+:\d+[\d():-]*/;

/**
 * Returns undefined if there is nothing to evaluate. Warnings are added to `notes`.
 * @throws RenderError if a library is outside the source
 */
export async function createJsonnetJob(
  source: SourceFiles,
  folder: string,
  programs: readonly ManifestFile[],
  settings: NonNullable<ReleaseSpec["render"]["jsonnet"]>,
  notes: RenderProblem[],
): Promise<JsonnetJob | undefined> {
  if (programs.length === 0) return undefined;
  // Like Argo CD, search the Release's directory after the libraries.
  const libraries = [folder, ...(settings.libraries ?? []).map((library) => resolveLibrary(source, library))];
  const files = new Map<string, EngineFile>();
  /** The files by the keyword that imports them and their path. The map grows while it is iterated. */
  const imports = new Map(programs.map((file) => [`import ${file.path}`, { keyword: "import", file }]));
  const addImports = (code: string, directory: string): void => {
    for (const { keyword, name } of listImports(code)) {
      for (const searched of [directory, ...libraries]) {
        const file = source.file(resolvePath(searched, name) ?? "");
        if (file) imports.set(`${keyword} ${file.path}`, { keyword, file });
      }
    }
  };
  for (const { value, code } of [...settings.externalVariables ?? [], ...settings.topLevelArguments ?? []]) {
    if (code) addImports(value, "");
  }
  let bytes = 0;
  for (const { keyword, file } of imports.values()) {
    const { path, data } = files.get(file.path) ?? (await readFiles([file], bytes))[0]!;
    if (!files.has(path)) bytes += data.length;
    // Jsonnet rejects a byte order mark and UTF-16 in code. It replaces invalid characters, which stays a warning.
    const code = keyword === "import" ? tryDecodeText(data) : undefined;
    files.set(path, { path, data: code === undefined ? data : new TextEncoder().encode(code) });
    if (keyword !== "importbin" && code === undefined) notes.push(...findEncodingProblems(path, data));
    if (keyword === "import") addImports(code ?? new TextDecoder().decode(data), posix.dirname(path));
  }
  const paths = programs.map(({ path }) => path);
  return { ...settings, libraries, paths, files: rejectLfsPointers([...files.values()]) };
}

/** Replaces the stack trace or the quoted code in an engine error with its location, and that in the outermost file. */
export function shortenJsonnetError(text: string): string {
  const lines = text.trimEnd().split("\n");
  const traceAt = lines.findLastIndex((line) => !line.startsWith("\t")) + 1;
  const message = lines.slice(0, traceAt).join("\n").replace(/^RUNTIME ERROR: /, "");
  const frames = lines.slice(traceAt).map((line) => LOCATION.exec(line.slice(1))).filter((match) => match !== null);
  // A syntax error has its own location, and quotes the code after an empty line.
  if (LOCATION.test(message)) return message.split("\n\n")[0]!;
  const [inner] = frames;
  const outer = frames.at(-1);
  if (!inner || !outer) return message;
  return `${inner[0]} ${message}${outer[1] === inner[1] ? "" : ` (called from ${outer[0]})`}`;
}

function resolveLibrary(source: SourceFiles, library: string): string {
  const path = resolvePath("", library.replace(/^\/+/, ""));
  if (path !== undefined && source.isFolder(path)) return path;
  throw createFileError(
    ".",
    `render.jsonnet.libraries references "${library}", which is not a directory of the source`,
  );
}

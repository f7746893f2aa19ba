/** Evaluates the Git generator on the files of a commit. @module */
import { LRUCache } from "lru-cache";
import { RE2JS } from "re2js";
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../base/json/mod.ts";
import { basename, dirname } from "../../../base/paths/mod.ts";
import { tryDecodeText } from "../../../base/text/mod.ts";
import { parseYaml, YamlError } from "../../../base/yaml/mod.ts";
import { cleanPath, type ManifestFile, type SourceFiles } from "../../../render/pipeline/mod.ts";
import { ConversionError, type Fields } from "../../fields.ts";
import { flattenToText, normalizeName, type ParameterSet } from "./parameters.ts";

export interface GitOptions {
  isGo: boolean;
  /** The data of `argocd-cmd-params-cm`. */
  parameters: JsonObject;
}

/** Go's `path.Match`, the pathspec of `git ls-files`, or Argo CD's new file globbing. */
type Syntax = "Match" | "Pathspec" | "Doublestar";

const MAX_FILE_BYTES = 4 * 2 ** 20;

/** By the digest of the file. */
const contents = new LRUCache<string, JsonObject[]>({
  maxSize: 16 * 2 ** 20,
  sizeCalculation: (maps) => 200 + stringifyJson(maps).length,
});

/** Yields the parameters without the generator's `values`. @throws ConversionError */
export async function* generateFromGit(
  git: Fields,
  source: SourceFiles,
  options: GitOptions,
): AsyncGenerator<ParameterSet> {
  const isEnabled = (key: string): boolean => String(options.parameters[key]) === "true";
  const describe = (folder: string, file?: string): JsonObject =>
    describePath(folder, file, git.string("pathParamPrefix"), options.isGo);
  if (git.items("directories").length > 0) {
    const showsHidden = isEnabled("reposerver.include.hidden.directories");
    for (const folder of select(git.items("directories"), source, "Match")) {
      if (showsHidden || !/(^|\/)\./.test(folder)) yield { values: describe(folder) };
    }
    return;
  }
  if (git.items("files").length === 0) git.fail("", "directories or files is required");
  const syntax = isEnabled("applicationsetcontroller.enable.new.git.file.globbing") ? "Doublestar" : "Pathspec";
  for (const file of select(git.items("files"), source, syntax)) {
    for (const data of await readMaps(source.file(file)!)) {
      const folder = file.includes("/") ? dirname(file) : ".";
      yield { file, values: { ...options.isGo ? data : flattenToText(data), ...describe(folder, basename(file)) } };
    }
  }
}

/** Returns the `path` parameters of a folder, or of a file in it. */
export function describePath(
  path: string,
  filename: string | undefined,
  prefix: string | undefined,
  isGo: boolean,
): JsonObject {
  const segments = path.split("/");
  const names = {
    basename: segments.at(-1)!,
    basenameNormalized: normalizeName(segments.at(-1)!),
    ...filename && { filename, filenameNormalized: normalizeName(filename) },
  };
  if (isGo) {
    const values = { path: { path, segments, ...names } };
    return prefix ? { [prefix]: values } : values;
  }
  const name = prefix ? `${prefix}.path` : "path";
  return {
    [name]: path,
    ...flattenToText({ [name]: names }),
    ...Object.fromEntries(segments.map((segment, i) => [`${name}[${i}]`, segment])),
  };
}

/** Returns the folders for `Match`, and otherwise the files. An exclusion takes precedence, wherever it is listed. */
function select(entries: readonly Fields[], source: SourceFiles, syntax: Syntax): string[] {
  const included = new Set<string>();
  const excluded = new Set<string>();
  for (const entry of entries) {
    const written = entry.requireString("path");
    const pattern = syntax === "Match" ? written : cleanPath(written);
    const expression = compile(pattern, syntax) ?? entry.fail("path", "is not a valid pattern");
    const literal = /^[^*?[{\\]*/.exec(pattern)![0];
    // Argo CD does not follow a link to a folder.
    const files = source.listFiles(literal === pattern ? literal : literal.slice(0, literal.lastIndexOf("/") + 1))
      .filter(({ linkedAt }) => linkedAt === undefined).map(({ path }) => path);
    const depth = pattern.split("/").length;
    const candidates = syntax !== "Match" ? files : new Set(
      files.map((path) => path.split("/")).filter((parts) => parts.length > depth)
        .map((parts) => parts.slice(0, depth).join("/")),
    );
    // A pathspec without wildcards also selects the content of a folder.
    const selectsAll = syntax === "Pathspec" && literal === pattern;
    const matches = entry.boolean("exclude") ? excluded : included;
    for (const path of candidates) if (selectsAll || expression.matches(path)) matches.add(path);
  }
  return [...included.difference(excluded)].sort();
}

function compile(pattern: string, syntax: Syntax): RE2JS | undefined {
  const character = syntax === "Pathspec" ? "." : "[^/]";
  const isNew = syntax === "Doublestar";
  let braces = 0;
  const translate = (token: string): string => {
    if (isNew && /^\*\*\/?$/.test(token)) return token === "**" ? ".*" : "(?:.*/)?";
    if (token.startsWith("*")) return `${character}*${token.endsWith("/") ? "/" : ""}`;
    if (token === "?") return character;
    if (/^\[./.test(token)) return syntax === "Match" ? token : token.replace(/^\[!/, "[^");
    if (isNew && token === "{") return braces++, "(?:";
    if (braces > 0 && token === "}") return braces--, ")";
    return braces > 0 && token === "," ? "|" : RE2JS.quote(token.replace(/^\\(?=.)/, ""));
  };
  try {
    if (pattern.length > 1024) return undefined;
    return RE2JS.compile(pattern.replace(/(?<=^|\/)\*\*(?:\/|$)|\[[^\]]+\]|\\?./gsu, translate));
  } catch {
    return undefined;
  }
}

async function readMaps(file: ManifestFile): Promise<JsonObject[]> {
  const known = file.digest && contents.get(file.digest);
  if (known) return known;
  const data = (file.size ?? 0) > MAX_FILE_BYTES ? undefined : await file.read();
  const text = data && data.length <= MAX_FILE_BYTES ? tryDecodeText(data) : undefined;
  if (text === undefined) {
    throw new ConversionError(`${file.path} is no text of at most ${MAX_FILE_BYTES / 2 ** 20} MiB`);
  }
  const maps = [readYaml(text, file.path) ?? {}].flat().map((item) => item ?? {});
  if (!maps.every(isObject)) throw new ConversionError(`${file.path} is not a YAML map or a list of maps`);
  if (file.digest) contents.set(file.digest, maps);
  return maps;
}

/** Parses the first document. The message omits the parser's, which can quote the text. @throws ConversionError */
export function readYaml(text: string, subject: string): JsonValue {
  try {
    return parseYaml(text, { duplicates: "report" }).value;
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    throw new ConversionError(`${subject} is not valid YAML${error.line > 0 ? ` in line ${error.line}` : ""}`);
  }
}

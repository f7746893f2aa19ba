/** Converts the Git generator to `spec.items.git`, or evaluates it on a local copy of the repository. @module */
import { readdirSync } from "node:fs";
import { basename, join, posix, relative } from "node:path";
import { describeReadError, readTextFileSync, TextError } from "../../../../shared/base/text/mod.ts";
import { compilePathPatterns, GlobError } from "../../../../shared/base/globs/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../../shared/base/json/mod.ts";
import { parseYaml } from "../../../../shared/base/yaml/mod.ts";
import { ConversionError, Fields } from "../../fields.ts";
import { flatten, type GitItems, type Parameters, type SetContext } from "./parameters.ts";
import { hasPlaceholder, NeedsExpansion, select } from "../placeholders.ts";
import { RenderError } from "../../../../shared/render/pipeline/mod.ts";
import type { Conversion } from "../../conversion.ts";
import { removeChildren } from "../app_of_apps.ts";
import { isReplaced } from "../kinds.ts";
import { isFile, listEntries } from "../local_files.ts";
import { reportRenderAssumptions } from "../assumptions.ts";
import { reportDeleteHooks } from "../delete_hooks.ts";
import type { Draft } from "./draft.ts";

export function generateFromGit(git: Fields, context: SetContext): Parameters[] {
  const { placeholders, renderer } = context;
  const kind = git.items("directories").length > 0 ? "directories" : "files";
  const entries = git.items(kind).map((entry) => ({
    path: entry.requireString("path"),
    skip: entry.boolean("exclude"),
  }));
  const [include, exclude] = [false, true].map((skip) => entries.filter((e) => !!e.skip === skip).map((e) => e.path));
  if (include!.length === 0) git.fail("", "directories or files is required");
  git.ignore("directories", "files");
  git.drop("requeueAfterSeconds", "the GitRepository is polled at its spec.interval", "Minor");
  const patterns = { [kind]: include!, ...(exclude!.length > 0 && { exclude: exclude! }) };
  const source = { repoURL: git.requireString("repoURL"), revision: git.string("revision"), patterns };
  if (hasPlaceholder(source)) throw new NeedsExpansion("a Git generator depends on another generator");
  if (kind === "files" && include!.some((pattern) => /(?<!\*)\*(?!\*)/.test(pattern))) {
    git.note("files", "* does not match /, as with Argo CD's new file globbing: write **/ to include subdirectories");
  }
  const prefix = [git.string("pathParamPrefix"), "path"].filter(Boolean).join(".");
  const describe = (path: string, basename: string, filename: string | undefined): Map<string, JsonValue> =>
    new Map(
      Object.entries({
        [context.isGo ? ".path" : ""]: path,
        ".basename": basename,
        ".basenameNormalized": renderer.normalize(basename),
        ...(filename && { ".filename": filename, ".filenameNormalized": renderer.normalize(filename) }),
      }).map(([key, value]) => [prefix + key, value]),
    );
  const root = context.findFolder(source.repoURL, ".");
  const paths = root ? listMatches(root, patterns) : undefined;
  const contents = kind === "files" ? paths?.map((path) => readContent(root!, path)) : undefined;

  if (context.expand.includes("git")) {
    if (!paths) throw new NeedsExpansion("the generator's repository is not in the input");
    return paths.flatMap((match, i) => {
      const path = contents ? posix.dirname(match) : match;
      const segments = path.split("/");
      const values = describe(path, posix.basename(path), contents && posix.basename(match));
      flatten(segments, `${prefix}.segments`, values);
      segments.forEach((segment, n) => values.set(`${prefix}[${n}]`, segment));
      return [contents?.[i] ?? {}].flat().map((data) => ({ values: new Map([...flatten(data), ...values]) }));
    });
  }
  if (contents?.some(Array.isArray)) throw new NeedsExpansion("a file of the Git generator holds a list");
  const create = (cel: string): string => placeholders.create({ cel });
  const basename = create(kind === "files" ? "item.path.split('/')[size(item.path.split('/')) - 1]" : "item.name");
  const values = describe(create("item.path"), basename, kind === "files" ? create("item.file") : undefined);
  const lookup = (name: string): string | undefined => {
    const segment = name.startsWith(prefix) && /^(?:\[|\.segments\.)(\d+)\]?$/.exec(name.slice(prefix.length));
    if (segment) return create(`item.path.split('/')[${segment[1]}]`);
    if (
      kind !== "files" || !/^\w[\w.-]*$/.test(name) ||
      /^(metadata\.(labels|annotations)|values)\./.test(name) && !contents
    ) {
      return undefined;
    }
    const found = contents?.flatMap((data) => flatten(data).get(name) ?? []);
    if (contents?.length && found!.length === 0 && !context.isGo) return undefined;
    const keys = name.split(".");
    const cel = keys.reduce((map, key) => select(map, key).cel, "item.data");
    if (keys.some((key) => /^\d+$/.test(key))) {
      throw new NeedsExpansion("the template reads a list in a generator's file");
    }
    const optional = `item.data${keys.map((key) => select("", key).optional).join("")}`;
    return placeholders.create({ cel: `string(${cel})`, optional });
  };
  // The default name of an item is unique only if a single segment of a single pattern varies.
  const isUnique = include!.length === 1 &&
    (kind === "files" ? /^[^*?[]*[^/]*(\/[^/*?[]*)?$/ : /^[^*?[]*[^/]*$/).test(include![0]!) &&
    !include![0]!.includes("**");
  const name = isUnique ? undefined : `\${{ item.path }}${kind === "files" ? "/${{ item.file }}" : ""}`;
  return [{ values, lookups: [lookup], git: { ...source, name } }];
}

/** Returns the paths below `root` that the patterns select. */
export function listMatches(root: string, { directories, files, exclude = [] }: GitItems["patterns"]): string[] {
  try {
    const isIncluded = compilePathPatterns(files ?? directories!, "path");
    const isExcluded = compilePathPatterns(exclude, "path");
    return listTree(root).filter(({ path, isFolder }) =>
      (files ? !isFolder : isFolder && !/(^|\/)\./.test(path)) && isIncluded(path) && !isExcluded(path)
    ).map(({ path }) => path).sort();
  } catch (error) {
    throw error instanceof GlobError ? new ConversionError(error.message) : error;
  }
}

const trees = new Map<string, { path: string; isFolder: boolean }[]>();

function listTree(root: string): { path: string; isFolder: boolean }[] {
  const walk = (folder: string): { path: string; isFolder: boolean }[] =>
    readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
      const path = posix.join(folder, entry.name);
      if (entry.isFile()) return [{ path, isFolder: false }];
      return entry.isDirectory() && entry.name !== ".git" ? [{ path, isFolder: true }, ...walk(path)] : [];
    });
  try {
    if (!trees.has(root)) trees.set(root, walk(""));
  } catch (error) {
    throw new ConversionError(`cannot list the repository: ${(error as Error).message}`);
  }
  return trees.get(root)!;
}

function readContent(root: string, path: string): JsonValue {
  try {
    const value = parseYaml(readTextFileSync(join(root, path)), { duplicates: "report" }).value ?? {};
    if ([value].flat().every(isObject)) return value;
  } catch (error) {
    if (error instanceof TextError) throw new ConversionError(`${path}: ${describeReadError(error)}`);
    // The parser's message can quote the file.
  }
  throw new ConversionError(`${path} is not a YAML map or a list of maps`);
}

/**
 * Adjusts a draft to the local directories that its source path can match.
 * Keeps a Release from deploying Argo CD's own objects, which are converted separately.
 * @returns false if the draft would deploy nothing else
 */
export async function adjustToLocalPaths(conversion: Conversion, draft: Draft, context: SetContext): Promise<boolean> {
  const set = conversion.fields.at("spec");
  const { spec, repoURL, parameters: { git } } = draft;
  const { placeholders, folders } = context;
  const fields = new Fields(spec);
  const path = fields.string("source.git.path");
  const root = repoURL && context.findFolder(repoURL, ".");
  const report = (paths: (string | undefined)[]): void => {
    reportDeleteHooks(conversion, paths, folders);
    reportRenderAssumptions(conversion, spec, paths, folders);
  };
  if (!path || !root) {
    report([undefined]);
    if (path && fields.peek("render.targetNamespace") === "argocd" && fields.peek("render.type") !== "Helm") {
      set.note(
        "template",
        "its source is not in the input: if that holds Applications, the Releases would deploy them",
      );
    }
    return true;
  }
  const isItem = git?.patterns.directories && placeholders.find(path)?.cel === "item.path";
  const pattern = placeholders.replace(path, ({ cel }) => cel === "item.path" ? "**" : "*");
  const paths = path === "." ? [path] : listMatches(root, isItem ? git.patterns : { directories: [pattern] });
  report(paths.map((path) => join(root, path)));
  const render = spec["render"] as JsonObject;
  // The Application's name can be too long for a Helm release name, which only a chart needs.
  const hasChart = paths.some((path) => isFile(join(root, path, "Chart.yaml")));
  if (hasPlaceholder(path) && !isItem && render["type"] === undefined && paths.length > 0 && !hasChart) {
    delete render["helm"];
  }

  if (hasPlaceholder([path, draft.name])) {
    for (const { path: file } of paths.flatMap((path) => listEntries(join(root, path)))) {
      if (!/^\.argocd-source(-.+)?\.yaml$/.test(basename(file))) continue;
      if (!hasPlaceholder(path) && basename(file) === ".argocd-source.yaml") continue;
      set.report(
        "spec.template",
        `a ReleaseSet does not read ${relative(root, file)}: add its settings to spec.overrides`,
      );
    }
  }

  const empty: string[] = [];
  const children = [];
  for (const match of paths.filter((path) => folders.mayHoldApplications(join(root, path)))) {
    const { checkout, path } = folders.locate(join(root, match));
    try {
      const { objects, skipped } = await checkout.build(path, { type: "Auto" });
      const found = objects.filter(({ object }) => isReplaced(object));
      if (
        found.length > 0 && found.length === objects.length && skipped.length === 0 &&
        (isItem || !hasPlaceholder(spec["source"]))
      ) {
        empty.push(match);
      } else children.push(...found);
    } catch (error) {
      if (!(error instanceof RenderError)) throw error;
      set.report(
        "spec.template",
        `${match} may hold Applications, which its Release would deploy, but cannot be built`,
      );
    }
  }
  if (children.length > 0) removeChildren(spec, children.map((child) => ({ ...child, contents: new Map() })));
  if (empty.length === 0) return true;
  set.note("template", `no Release for ${empty.join(", ")}: Argo CD's objects there are converted separately`);
  if (isItem) git.patterns.exclude = [...new Set([...git.patterns.exclude ?? [], ...empty])];
  return empty.length < paths.length;
}

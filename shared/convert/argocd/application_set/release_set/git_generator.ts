/** Converts the Git generator to `spec.items.git`, or evaluates it on a local copy of the repository. @module */
import { posix } from "node:path";
import type { JsonObject, JsonValue } from "../../../../base/json/mod.ts";
import type { Fields } from "../../../fields.ts";
import { describePath } from "../git_generator.ts";
import { formatScalar } from "../parameters.ts";
import { flatten, type Parameters, type SetContext } from "./parameters.ts";
import { hasGeneratedValue, NeedsExpansion, selectKey } from "../../placeholders.ts";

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
  if (hasGeneratedValue(source)) throw new NeedsExpansion("a Git generator depends on another generator");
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
  const { paths, contents } = context.readMatches?.(source) ?? {};

  if (context.expand.includes("git")) {
    if (!paths) throw new NeedsExpansion("the generator's repository is not in the input");
    return paths.flatMap((match, i) => {
      const path = contents ? posix.dirname(match) : match;
      const own = describePath(path, contents && posix.basename(match), git.string("pathParamPrefix"), context.isGo);
      return [contents?.[i] ?? {}].flat().map((data) => ({ values: flatten({ ...data as JsonObject, ...own }) }));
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
    const cel = keys.reduce((map, key) => selectKey(map, key).cel, "item.data");
    if (keys.some((key) => /^\d+$/.test(key))) {
      throw new NeedsExpansion("the template reads a list in a generator's file");
    }
    const optional = `item.data${keys.map((key) => selectKey("", key).optional).join("")}`;
    if (found?.some((value) => typeof value === "number" && formatScalar(value) !== String(value))) {
      git.note("files", `Argo CD prints the number in ${name} with an exponent, as in 1e+06, and Convoy does not`);
    }
    return placeholders.create({ cel: `string(${cel})`, optional, nonZero: [`${cel} != false`, `${cel} != 0`] });
  };
  // The default name of an item is unique only if a single segment of a single pattern varies.
  const isUnique = include!.length === 1 &&
    (kind === "files" ? /^[^*?[]*[^/]*(\/[^/*?[]*)?$/ : /^[^*?[]*[^/]*$/).test(include![0]!) &&
    !include![0]!.includes("**");
  const name = isUnique ? undefined : `\${{ item.path }}${kind === "files" ? "/${{ item.file }}" : ""}`;
  return [{ values, lookups: [lookup], git: { ...source, name } }];
}

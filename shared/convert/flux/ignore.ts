/** Evaluates the ignore rules of a Git source, and converts them to include and exclude patterns. @module */
import { posix } from "node:path";
import { fromDiskPath } from "../../base/paths/mod.ts";
import { compileGlobs, GlobError } from "../../base/globs/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { findFiles } from "../../render/pipeline/mod.ts";
import type { Checkout } from "../checkout.ts";
import type { Fields } from "../fields.ts";

/** The YAML files among those that Flux omits unless `spec.ignore` is set. */
const DEFAULT_EXCLUDE = [
  ".github/",
  ".circleci/",
  ".travis.yml",
  ".gitlab-ci.yml",
  "appveyor.yml",
  ".drone.yml",
  "cloudbuild.yaml",
  "codeship-services.yml",
  "codeship-steps.yml",
  ".goreleaser.yml",
  ".sops.yaml",
  ".flux.yaml",
];

/** The other files that Flux omits by default. A chart can read them. */
const DEFAULT_BINARIES = ["*.jpg", "*.jpeg", "*.gif", "*.png", "*.wmv", "*.flv", "*.tar.gz", "*.zip"];

const fileRules = new WeakMap<Checkout, Promise<string[]>>();

/** Returns the rules by which Flux omits files from a source, as in `render.ignore`. Any rule turns off the defaults. */
export async function listIgnoreRules(spec: Fields, checkout: Checkout | undefined): Promise<string[]> {
  const inFiles = checkout ? await readIgnoreFiles(checkout) : [];
  const own = [...inFiles, ...splitRules(spec.string("ignore"))];
  const sparse = spec.strings("sparseCheckout").map((folder) => `!${posix.resolve("/", folder)}`);
  return [
    ...sparse.length > 0 ? ["/*", ...sparse] : [],
    ...own.length > 0 ? own : [...DEFAULT_BINARIES, ...DEFAULT_EXCLUDE],
  ];
}

/** Returns the rules of all `.sourceignore` files relative to the root. Those of a folder follow those of its parent. */
export function readIgnoreFiles(checkout: Checkout): Promise<string[]> {
  return fileRules.getOrInsertComputed(checkout, readAllFiles);
}

async function readAllFiles(checkout: Checkout): Promise<string[]> {
  const rules = await readSourceIgnore(checkout, "");
  for (const folder of listNestedFiles(checkout).map(posix.dirname).sort()) {
    const prefix = `/${folder.replace(/[\\*?[]/g, "\\$&")}/`;
    for (const line of await readSourceIgnore(checkout, folder)) {
      const pattern = line.replace(/^!/, "");
      const relative = /\/./.test(pattern) ? pattern.replace(/^\//, "") : `**/${pattern}`;
      rules.push(`${pattern === line ? "" : "!"}${prefix}${relative}`);
    }
  }
  return rules;
}

function listNestedFiles(checkout: Checkout): string[] {
  return findFiles(checkout, "", (path) => path.endsWith("/.sourceignore")).map(({ path }) => path);
}

/**
 * Converts `spec.ignore` and the `.sourceignore` at the root to the patterns of a GitRepository, which can have a negation
 * only after `/*`. Unless the result `isExact`, its Releases need {@link listIgnoreRules}.
 */
export async function convertIgnoreRules(
  spec: Fields,
  checkout: Checkout | undefined,
): Promise<{ include: string[]; exclude: string[]; isExact: boolean }> {
  const inline = spec.string("ignore");
  const lines = [...await readSourceIgnore(checkout, ""), ...splitRules(inline)];
  const include: string[] = [];
  const exclude = inline === undefined ? [...DEFAULT_EXCLUDE] : [];
  const sparse = spec.strings("sparseCheckout").map((dir) => `/${dir}`);
  const excludesAll = lines.includes("/*");
  for (const line of lines.filter((line) => line !== "/*")) {
    if (!line.startsWith("!")) exclude.push(line);
    else if (excludesAll && !exclude.some((rule) => compileRule(rule)(line.replace(/^!\/?/, "")))) {
      include.push(line.slice(1));
    } else return { include: [], exclude: [], isExact: false };
  }
  const isExact = !checkout || listNestedFiles(checkout).length === 0;
  return { include: include.length > 0 ? include : sparse, exclude, isExact };
}

/** Returns whether the `.sourceignore` files of its checkout exclude an absolute path. The last matching rule decides. */
export function createIgnoreCheck(checkouts: readonly Checkout[]): (path: string) => Promise<boolean> {
  const cache = new Map<string, { ignores: boolean; matches(path: string): boolean }[]>();
  return async (path) => {
    const checkout = checkouts.find(({ root }) => path.startsWith(`${root}/`));
    if (!checkout) return false;
    const relative = posix.relative(`/${fromDiskPath(checkout.root)}`, `/${fromDiskPath(path)}`);
    const parts = relative.split("/");
    const suffix = checkout.isFolder(relative) ? "/" : "";
    for (let depth = parts.length - 1; depth >= 0; depth--) {
      const folder = parts.slice(0, depth).join("/");
      const id = posix.join(checkout.root, folder);
      const rules = cache.get(id) ?? (await readSourceIgnore(checkout, folder))
        .map((line) => ({ ignores: !line.startsWith("!"), matches: compileRule(line.replace(/^!/, "")) }));
      cache.set(id, rules);
      const rule = rules.findLast(({ matches }) => matches(parts.slice(depth).join("/") + suffix));
      if (rule) return rule.ignores;
    }
    return false;
  };
}

async function readSourceIgnore(checkout: Checkout | undefined, folder: string): Promise<string[]> {
  const data = await checkout?.file(posix.join(folder, ".sourceignore"))?.read();
  return splitRules(data && tryDecodeText(data));
}

function splitRules(text = ""): string[] {
  return text.split("\n").map((line) => line.trim()).filter((line) => line !== "" && !line.startsWith("#"));
}

/** An invalid pattern matches nothing, as in Flux. */
function compileRule(pattern: string): (path: string) => boolean {
  try {
    return compileGlobs(".sourceignore", [pattern]);
  } catch (error) {
    if (error instanceof GlobError) return () => false;
    throw error;
  }
}

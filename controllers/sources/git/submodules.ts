/** Lists the submodules of a commit and resolves their URLs. @module */
import { type Address, parseAddress } from "./address.ts";
import { SourceFailure } from "../common/mod.ts";
import { type GitOptions, runGit } from "./process.ts";
import { SUBMODULE, type TreeEntry } from "./tree_reader.ts";

/** The file that maps submodule paths to URLs. */
export const GITMODULES = ".gitmodules";

export interface Submodule {
  path: string;
  address: Address;
  commit: string;
}

/**
 * Lists the submodules among a commit's entries.
 * @throws SourceFailure if a submodule's URL is missing or not allowed.
 */
export async function listSubmodules(
  commit: string,
  entries: readonly TreeEntry[],
  parent: Address,
  git: GitOptions,
): Promise<Submodule[]> {
  const links = entries.filter((entry) => entry.mode === SUBMODULE);
  if (links.length === 0) return [];
  // With --blob, git does not read other files, even if the configuration has include directives.
  const { stdout } = await runGit(["config", `--blob=${commit}:${GITMODULES}`, "--null", "--list"], git);
  const urls = parseModules(stdout.toString("utf8"));
  return links.map(({ path, oid }) => {
    const url = urls.get(path);
    if (url === undefined) {
      throw new SourceFailure(
        "Unsupported",
        `Cannot fetch the submodule "${path}": ${GITMODULES} specifies no URL for it`,
      );
    }
    try {
      return { path, commit: oid, address: resolveSubmoduleAddress(url, parent) };
    } catch (error) {
      if (!(error instanceof SourceFailure)) throw error;
      throw new SubmoduleFailure(error.reason, path, error.message);
    }
  });
}

/** A failure whose message already names the submodule. Parent repositories rethrow it unchanged. */
export class SubmoduleFailure extends SourceFailure {
  constructor(reason: SourceFailure["reason"], path: string, message: string, options?: ErrorOptions) {
    super(reason, `Submodule "${path}": ${message}`, options);
  }
}

/** Parses the output of `git config --null --list` into a map from submodule path to URL. */
function parseModules(text: string): Map<string, string> {
  const modules = new Map<string, { path?: string; url?: string }>();
  for (const item of text.split("\0")) {
    const found = /^submodule\.([^]*)\.(path|url)\n([^]*)$/.exec(item);
    if (!found) continue;
    const [, name, key, value] = found;
    modules.set(name!, { ...modules.get(name!), [key!]: value! });
  }
  const urls = new Map<string, string>();
  for (const { path, url } of modules.values()) if (path !== undefined && url !== undefined) urls.set(path, url);
  return urls;
}

/** Parses a submodule URL. `./` and `../` are relative to the parent's URL. @throws SourceFailure (InvalidURL) */
export function resolveSubmoduleAddress(url: string, parent: Address): Address {
  // A remote repository must not be able to reference local directories.
  const parse = (text: string) =>
    parseAddress(text, { allowFile: parent.protocol === "file" }, `the URL in ${GITMODULES}`);
  if (!/^\.\.?(\/|$)/.test(url)) return parse(url);
  const at = parent.url.includes("://")
    ? parent.url.indexOf("/", parent.url.indexOf("://") + 3)
    : parent.url.indexOf(":") + 1;
  const path = parent.url.slice(at).split("/").filter((part) => part !== "");
  for (const part of url.split("/")) {
    if (part === "" || part === ".") continue;
    if (part !== "..") path.push(part);
    else if (path.pop() === undefined) {
      throw new SourceFailure("InvalidURL", `Cannot use "${url}": the relative URL points above the root of the host`);
    }
  }
  return parse(`${parent.url.slice(0, at)}${parent.url[at] === "/" ? "/" : ""}${path.join("/")}`);
}

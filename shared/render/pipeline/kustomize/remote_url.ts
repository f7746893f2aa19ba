/** Parses the URLs in a kustomization in the same way as Kustomize. @module */
import { resolvePath, sha256 } from "../../artifact/mod.ts";
import type { MissingDependency } from "../helm/missing_dependencies.ts";

export interface GitUrl {
  /** The clone URL. */
  url: string;
  /** A branch, tag, full ref or commit, or `HEAD`. */
  ref: string;
  /** The directory in the repository. */
  path: string;
  submodules: boolean;
}

export type RemoteType = NonNullable<MissingDependency["type"]>;

const GIT_PARAMETERS = ["ref", "version", "timeout", "submodules"];
const ORIGIN = /^(?:git::)?((?:ssh|https?):\/\/)?([a-z][a-z0-9-]*@)?(.*)$/i;

/** Returns undefined unless Kustomize would treat the text as a directory in a Git repository. */
export function parseGitUrl(text: string): GitUrl | undefined {
  const [location = "", query] = text.split(/\?(.*)/s);
  const parameters = new URLSearchParams(query);
  const [origin, rest] = splitOrigin(location) ?? [];
  if (origin === undefined || rest === undefined) return undefined;
  const segments = origin === "file://" ? /^(.*)()$/ : /^([^/]*\/[^/]*)(.*)$/;
  const [, repository, directory] = [/^(.*?_git\/[^/]*)(.*)$/, /^(.*?)\/\/(.*)$/, /^(.*?\.git)(.*)$/, segments]
    .map((pattern) => pattern.exec(rest)).find(Boolean) ?? [];
  const path = resolvePath("", directory ?? "");
  if (!repository || path === undefined) return undefined;
  const ref = parameters.get("ref") || parameters.get("version") || "HEAD";
  return {
    url: origin + repository,
    ref,
    path,
    submodules: !/^(0|f|false)$/i.test(parameters.get("submodules") ?? ""),
  };
}

/** Splits a location after its host. Only GitHub and `user@host:path` need no scheme. */
function splitOrigin(location: string): [string, string] | undefined {
  if (/^file:\/\//i.test(location)) return ["file://", location.slice("file://".length)];
  const [, prefix = "", user = "", rest = ""] = ORIGIN.exec(location) ?? [];
  const scheme = prefix.toLowerCase();
  const isHttp = scheme.startsWith("http");
  if (/^github\.com[:/]/i.test(rest)) {
    const isSsh = !isHttp && (scheme !== "" || user !== "");
    return [isSsh ? `${user || "git@"}github.com:` : "https://github.com/", rest.slice("github.com/".length)];
  }
  const end = scheme ? rest.indexOf("/") : user ? rest.search(/[:/]/) : -1;
  if (end <= 0) return undefined;
  // The user name of an HTTP URL may be a token.
  return [
    scheme + (isHttp ? rest.slice(0, end + 1).replace(/^.*@/, "") : user + rest.slice(0, end + 1)),
    rest.slice(end + 1),
  ];
}

/**
 * Returns what must be fetched for an entry of a kustomization, or undefined if the entry is not a URL.
 * @param accepted what the field can reference. `Resource` stands for a file or a Git directory
 * @param content the path digest for which a URL is fetched once, unless it specifies a commit
 */
export function parseRemote(entry: string, accepted: RemoteType, content: string): MissingDependency | undefined {
  const git = accepted === "File" ? undefined : parseGitUrl(entry);
  const url = accepted !== "Git" && /^https?:\/\//i.test(entry) ? URL.parse(entry) : null;
  const moving = git && isCommit(git.ref) ? {} : { content };
  if (git && (!url || isGitDirectory(url))) return { ...toGitDependency(git), ...moving };
  if (!url) return undefined;
  const name = url.pathname.split("/").findLast(Boolean)?.replace(/[^\w.-]/g, "_").slice(-100) ?? "file";
  const location = url.origin + url.pathname;
  const { search } = url;
  const common = git && !isManifestUrl(url)
    ? { type: "Resource", ...moving } as const
    : { type: "File", content } as const;
  // Other parameters may be credentials, which must not reach the status.
  return [...url.searchParams.keys()].every((key) => GIT_PARAMETERS.includes(key))
    ? { ...common, name, repository: location + search, reference: "" }
    : { ...common, name, repository: location, reference: `sha256:${sha256(search)}`, query: search };
}

export function toGitDependency({ url, ref, submodules }: GitUrl): MissingDependency {
  const name = url.split(/[:/]/).findLast(Boolean)!.replace(/\.git$/, "");
  return { type: "Git", name, repository: url, reference: ref, ...(submodules ? {} : { skipSubmodules: true }) };
}

export function isCommit(ref: string): boolean {
  return /^([0-9a-f]{40}|[0-9a-f]{64})$/.test(ref);
}

function isManifestUrl({ pathname }: URL): boolean {
  return /\.(ya?ml|json)$/i.test(pathname);
}

/** Kustomize first requests every HTTP URL as a file. For these forms, that request would return a web page. */
function isGitDirectory(url: URL): boolean {
  if (isManifestUrl(url)) return false;
  return /\.git(\/|$)|\/_git\/|.\/\//.test(url.pathname) ||
    (url.host === "github.com" && !/^\/[^/]+\/[^/]+\/(raw|releases\/(latest\/)?download)\//.test(url.pathname));
}

export function hasPassword(entry: string): boolean {
  return /:\/\/[^/@:]*:[^/]*@/.test(entry);
}

/** Removes the user information and the query of a URL, because either may contain credentials. */
export function redactUrl(entry: string): string {
  return entry.replace(/\?.*/s, "").replace(/:\/\/[^/]*@/, "://").slice(0, 300);
}

/** Derives the address of a repository's API from its Git URL. @module */
import type { GitHostType } from "../../../shared/api/mod.ts";

const API_PATHS = { GitHub: "api/v3", GitLab: "api/v4", Gitea: "api/v1" };

/** Returns undefined for a URL without a host or a repository path. */
export function findDefaultAddress(
  type: GitHostType,
  gitUrl: string,
): { apiURL: string; repository: string } | undefined {
  const url = URL.parse(gitUrl.includes("://") ? gitUrl : `ssh://${gitUrl.replace(":", "/")}`);
  const segments = url?.pathname.replace(/\.git\/?$/, "").split("/").filter(Boolean) ?? [];
  if (!url?.hostname || segments.length < 2) return undefined;
  const host = url.hostname.toLowerCase().replace(/^(?:www|ssh|altssh)\.(?=git(?:hub|lab)\.com$)/, "");
  const origin = /^https?:$/.test(url.protocol) ? url.origin : `https://${host}`;
  // Only GitLab has subgroups. On the others, further segments are the path below which the server runs.
  const repository = segments.splice(type === "GitLab" ? 0 : -2).join("/");
  const isGitHubCloud = type === "GitHub" && (host === "github.com" || host.endsWith(".ghe.com"));
  return {
    apiURL: isGitHubCloud ? `https://api.${host}` : [origin, ...segments, API_PATHS[type]].join("/"),
    repository,
  };
}

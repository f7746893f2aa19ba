/** Derives the web page of a commit from the URL of its Git repository. @module */

/** Matches the hosts that get no link, because a browser cannot reach them by this name or they serve no web pages. */
const WITHOUT_PAGES = /^(localhost|127\.[\d.]+|\[::1\]|.*\.svc|.*\.cluster\.local|git-codecommit\..*)$/;
/** Matches the prefix of a public Git service's alternative host name, such as `ssh.` in `ssh.github.com`. */
const HOST_ALIAS = /^(?:www|ssh|altssh)\.(?=(?:github\.com|gitlab\.com|bitbucket\.org|dev\.azure\.com)$)/;
const BITBUCKET_SERVER_SSH_PORT = "7999";

/**
 * Returns an http(s) URL without credentials, or undefined if the repository has no web address.
 * For an SSH URL, the host is assumed to serve its pages over HTTPS on the default port.
 * @param type the kind of the host, such as `GitLab`, if it is known
 */
export function findCommitUrl(gitUrl: string, sha: string, type?: string): string | undefined {
  const url = URL.parse(gitUrl.includes("://") ? gitUrl : `ssh://${gitUrl.replace(/:\/?/, "/")}`);
  if (!url || !/^(https?|ssh):$/.test(url.protocol) || !/^[0-9a-f]+$/.test(sha)) return undefined;
  const host = url.hostname.toLowerCase().replace(HOST_ALIAS, "").replace(/^vs-ssh\.visualstudio\./, "dev.azure.");
  const path = url.pathname.replace(/(\.git)?\/*$/, "");
  if (!host || !path || WITHOUT_PAGES.test(host)) return undefined;
  const isSsh = url.protocol === "ssh:";
  const origin = isSsh ? `https://${host}` : url.origin;

  if (host === "dev.azure.com" || /\/_(git|ssh)\//.test(path)) {
    const page = path.replace(/^\/v3(\/[^/]+\/[^/]+)/, "$1/_git").replace("/_ssh/", "/_git/");
    return `${origin}${page}/commit/${sha}`;
  }
  if (host === "bitbucket.org") return `${origin}${path}/commits/${sha}`;
  const serverPath = isSsh && url.port === BITBUCKET_SERVER_SSH_PORT ? `/scm${path}` : path;
  const [, base, project, repository] = /^(.*)\/scm\/([^/]+)\/([^/]+)$/.exec(serverPath) ?? [];
  const isGitLab = type ? type === "GitLab" : host.includes("gitlab");
  if (project && !type && !isGitLab) {
    const owner = project.startsWith("~") ? `users/${project.slice(1)}` : `projects/${project}`;
    return `${origin}${base}/${owner}/repos/${repository}/commits/${sha}`;
  }
  return `${origin}${path}${isGitLab ? "/-" : ""}/commit/${sha}`;
}

/** Decides whether two URLs name the same Git repository. @module */

/** Reduces a Git URL to lowercase `host/path` without scheme, user, port or `.git`. Returns undefined if invalid. */
export function normalizeGitUrl(url: string): string | undefined {
  const parsed = URL.parse(url);
  const scp = parsed?.host ? null : /^(?:[^@/:]+@)?([^@/:]+):(?!\/\/)(.+)$/.exec(url);
  const [host, path] = parsed?.host
    ? [parsed.hostname, parsed.pathname]
    : parsed?.protocol === "file:"
    ? ["localhost", parsed.pathname]
    : scp
    ? [scp[1]!, scp[2]!]
    : [];
  if (!host || !path) return undefined;
  const parts = path.toLowerCase().split("/").filter((segment) => segment !== "");
  const last = parts.pop()?.replace(/\.git$/, "");
  return last ? unifyAzureAddress([host.toLowerCase(), ...parts, last].join("/")) : undefined;
}

/** Converts the SSH, legacy and short URLs of Azure DevOps to `dev.azure.com/ORGANIZATION/PROJECT/_git/REPOSITORY`. */
function unifyAzureAddress(address: string): string {
  return address
    .replace(/^(?:ssh\.dev\.azure|vs-ssh\.visualstudio)\.com\/v3\/([^/]+\/[^/]+)/, "dev.azure.com/$1/_git")
    .replace(/^([^./]+)\.visualstudio\.com(?:\/defaultcollection(?=\/))?/, "dev.azure.com/$1")
    .replace(/^(dev\.azure\.com\/[^/]+)\/_git\/([^/]+)$/, "$1/$2/_git/$2");
}

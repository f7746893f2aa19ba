/** Determines where the pull requests of a GitRepository are read. @module */
import type { GitRepositorySpec } from "../../../../shared/api/mod.ts";
import type { HostAllowlist } from "../../../../shared/base/net/mod.ts";
import { findDefaultAddress } from "../../../common/git_host/mod.ts";
import { SourceFailure } from "../../common/mod.ts";

/** The API must belong to the host of `spec.url`, or be an allowed host. @throws SourceFailure */
export function resolveApiAddress(
  spec: GitRepositorySpec,
  hosts: HostAllowlist,
): { apiURL: string; repository: string } {
  const defaults = findDefaultAddress(spec.pullRequests!.type, spec.url);
  const { apiURL = defaults?.apiURL, repository = defaults?.repository } = spec.pullRequests!;
  const url = URL.parse(apiURL ?? "");
  if (!url || !repository) {
    throw new SourceFailure(
      "InvalidURL",
      "Cannot determine the address of the API: set spec.pullRequests.apiURL and spec.pullRequests.repository",
    );
  }
  if (url.origin !== URL.parse(defaults?.apiURL ?? "")?.origin && !hosts.allows(url)) {
    throw new SourceFailure(
      "HostNotAllowed",
      "spec.pullRequests.apiURL has another host, port or scheme than spec.url: correct it, or ask the operator to add it to --notification-hosts",
    );
  }
  return { apiURL: url.href, repository };
}

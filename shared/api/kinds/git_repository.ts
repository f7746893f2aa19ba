/** Schema of the GitRepository kind. @module */
import * as z from "zod";
import { atomicList, secretRef, sourceTiming } from "../schema/common_schemas.ts";
import { forbidPattern, oneOf, pattern, text, url, withRules } from "../schema/rules.ts";
import { pullRequestsSpec } from "./pull_requests.ts";

/**
 * Matches a URL with a password, or with an access token of GitHub, GitLab, Bitbucket, Gitea or Azure DevOps as its
 * user name. The expression is also valid in CEL.
 */
export const GIT_URL_CREDENTIALS = "^[^/?#@]*://([^/?#]*:[^/?#]*|(gh[opsu]_|github_pat_|glpat-|ATBB|ATCTT)[^/?#]*|" +
  "[0-9a-f]{40}|[0-9A-Za-z]{52,})@";

/** Rejects names that `git check-ref-format` forbids or that git would parse as an option. */
const refName = () =>
  text(
    255,
    forbidPattern("^$", "must not be empty: omit the field instead"),
    forbidPattern(
      "^(-|/)|[.][.]|//|[ ~^:?*@]|[[]|(/|[.]|[.]lock)$",
      "must be the name of a ref such as main or release/1.2",
    ),
  );
const globs = (description: string) => atomicList(text(1024), 100).optional().describe(description);

const verify = z.object({
  secretRef: secretRef.describe(
    "A Secret in the same namespace with the public keys: GPG keys as NAME.asc, ssh keys as NAME.pub or allowed_signers.",
  ),
  mode: z.enum(["HEAD", "Tag", "TagAndHEAD", "head"]).default("HEAD").describe(
    "Which Git object must be signed: the commit (HEAD), the tag that spec.ref selects (Tag), or both (TagAndHEAD).",
  ),
}).optional().describe("Verifies signatures before a fetched revision is used.");

export const gitRepositorySpec = z.object({
  url: url(
    "^((https?|ssh|git[+]ssh|ssh[+]git|file)://.|[^:/ ]+@[^:/ ]+:|[^@:/ ]+:[^@:/][^@]*$|[^@:/ ]+[.][^@:/ ]+:/[^@/][^@]*$)",
    "must begin with https://, http:// or ssh://, or be like git@host:path",
    {
      pattern: GIT_URL_CREDENTIALS,
      message: "must not contain a password or token: put it in a Secret and reference it in spec.secretRef",
    },
  ).describe("Repository URL: https://, http://, ssh:// or [user@]host:path. Put a password or token in secretRef."),
  ref: withRules(
    z.object({
      branch: refName().optional().describe("Branch to follow."),
      tag: refName().optional().describe("Tag to check out."),
      semver: text(256, forbidPattern("^$", "must not be empty: * means any version")).optional().describe(
        "Version range such as >=1.2.0 <2. Selects the highest matching tag.",
      ),
      commit: text(
        64,
        pattern("^([0-9a-f]{40}|[0-9a-f]{64})$", "must be a full commit SHA of 40 or 64 lowercase hexadecimal digits"),
      ).optional().describe("Full commit SHA: 40 digits, or 64 in a SHA-256 repository."),
      name: text(
        255,
        pattern("^refs/[^/]+/.", "must be a full ref such as refs/pull/42/head"),
        forbidPattern("[.][.]|//|[ ~^:?*@]|[[]|(/|[.]|[.]lock)$", "must be a full ref such as refs/pull/42/head"),
      ).optional().describe("Any ref by its full name, such as refs/pull/42/head."),
      branchOrTag: z.boolean().optional().describe(
        "Falls back to the tag of the same name if the branch does not exist, and vice versa, as Argo CD does.",
      ),
    }),
    oneOf(["branch", "tag", "semver", "commit", "name"], 0),
  ).optional().describe("The Git reference to fetch. Defaults to the remote's HEAD."),
  secretRef: secretRef.describe(
    "A Secret in the same namespace. HTTP keys: username and password, or bearerToken. " +
      "GitHub App keys: githubAppID, githubAppInstallationID, githubAppPrivateKey and githubAppBaseURL. " +
      "TLS keys: ca.crt, tls.crt and tls.key. SSH keys: identity, known_hosts, and password if identity is encrypted.",
  ).optional(),
  include: globs("Glob patterns of files to include. Defaults to all files."),
  exclude: globs("Glob patterns of files to exclude."),
  recurseSubmodules: z.boolean().optional().describe(
    "Also fetches submodules. Credentials are sent only to submodules with the same protocol, host and port.",
  ),
  verify,
  pullRequests: pullRequestsSpec.optional(),
  ...sourceTiming,
}).describe("Location of the repository and the revision to fetch.");

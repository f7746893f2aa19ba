/** Determines where the pull requests of a GitRepository are read, and with which credentials. @module */
import { Buffer } from "node:buffer";
import type { GitRepositorySpec } from "../../../../shared/api/mod.ts";
import type { HostAllowlist, SessionOptions } from "../../../../shared/base/net/mod.ts";
import { findDefaultAddress } from "../../../common/git_host/mod.ts";
import { type SecretValues, SourceFailure } from "../../common/mod.ts";

/** The API must belong to the host of `spec.url`, or be an allowed host. @throws SourceFailure */
export function resolveAddress(spec: GitRepositorySpec, hosts: HostAllowlist): { apiURL: string; repository: string } {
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

/** Returns the Authorization header, or undefined for anonymous access. @throws SourceFailure */
export function readAuthorization(spec: GitRepositorySpec, values: SecretValues): string | undefined {
  const { type, secretRef } = spec.pullRequests!;
  const token = values.line("token") ?? values.line("bearerToken");
  const isSsh = !secretRef && !/^(https?|file):/.test(spec.url);
  // The password of an SSH login decrypts its key, and must not be sent.
  const password = isSsh || values.keys().includes("identity") ? undefined : values.line("password");
  if (!token && password && type === "Gitea") {
    // This form works for both a password and a token.
    return `Basic ${Buffer.from(`${values.line("username") ?? "git"}:${password}`).toString("base64")}`;
  }
  if (token ?? password) return `Bearer ${token ?? password}`;
  if (secretRef) throw values.missing("token");
  if (!isSsh) return undefined;
  throw new SourceFailure(
    "SecretMissing",
    'An SSH key cannot list pull requests: set spec.pullRequests.secretRef to a Secret with the key "token"',
  );
}

export function readTls(values: SecretValues): Pick<SessionOptions, "ca" | "client"> {
  const cert = values.get("tls.crt");
  const key = values.get("tls.key");
  return { ca: values.get("ca.crt", "caFile"), client: cert && key ? { cert, key } : undefined };
}

/** Parses OCI registry URLs and repository names. @module */
import { SourceFailure } from "../common/mod.ts";

export interface RegistryAddress {
  /** The HTTP origin of the registry, which uses `http://` only with `spec.insecure`. */
  origin: string;
  /** Host with port, for messages and credentials. */
  host: string;
  /** The path prefix of all repositories, such as `team/apps`. May be empty. */
  prefix: string;
}

const COMPONENT = /^[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*$/;

/** Parses `oci://HOST[:PORT][/PATH]`. @param insecure Use HTTP instead of HTTPS. @throws SourceFailure (InvalidURL) */
export function parseRegistryAddress(text: string, insecure: boolean): RegistryAddress {
  const rest = /^oci:\/\/(.+)$/i.exec(text)?.[1];
  const url = rest === undefined ? null : URL.parse(`${insecure ? "http" : "https"}://${rest}`);
  // deno-lint-ignore no-control-regex
  if (!url || /[\x00-\x20\x7f\\]/.test(text)) throw invalid("expected oci://host/path");
  if (url.username || url.password) {
    throw invalid("the URL contains credentials; move them to the Secret referenced by spec.secretRef");
  }
  if (url.search || url.hash) throw invalid("the URL must not have a query or fragment");
  const prefix = url.pathname.split("/").filter((part) => part !== "").join("/");
  const bad = prefix.split("/").find((part) => part !== "" && !COMPONENT.test(part));
  if (bad !== undefined) {
    throw invalid(
      `"${bad.slice(0, 80)}" is not a valid repository path segment; use lowercase and omit the tag or digest`,
    );
  }
  const { host } = url;
  url.host = toApiHost(host);
  return { origin: url.origin, host, prefix };
}

/** As in Helm and Docker, Docker Hub's short name stands for its API host. */
export function toApiHost(host: string): string {
  return host === "docker.io" ? "registry-1.docker.io" : host;
}

/** Joins the registry's path prefix and a repository name. @throws SourceFailure (InvalidReference) */
export function repositoryPath(address: RegistryAddress, name: string): string {
  const path = [address.prefix, name].filter((part) => part !== "").join("/");
  if (path.length <= 255 && path.split("/").every((part) => COMPONENT.test(part))) return path;
  const hint =
    "a repository name must be at most 255 lowercase letters and digits, optionally separated by /, -, _ or .";
  throw new SourceFailure("InvalidReference", `Cannot fetch "${name.slice(0, 80)}": ${hint}`);
}

function invalid(detail: string): SourceFailure {
  return new SourceFailure("InvalidURL", `Cannot use spec.url: ${detail}`);
}

/**
 * Decides whether a download of `convoy plan --local` may use the user's credentials. The change under review could
 * name any server, so an address gets credentials in only two cases:
 * - the base commit (the commit without the change) already names the address
 * - the user passes the address's host to `--allow-host`
 * @module
 */
import { SourceFailure } from "../../controllers/sources/common/mod.ts";
import type { SourceObject } from "../../controllers/sources/plan/mod.ts";
import { isPublicServer, type UrlCheck } from "../../controllers/sources/registry/mod.ts";
import { normalizeGitUrl } from "../../shared/base/net/mod.ts";

/** A place to download from. */
export interface SourceAddress {
  /** The host name, followed by the port if the URL has one. */
  host: string;
  id: string;
  /**
   * The prefix of `id` that Convoy trusts if the base commit names this address. For example, the scope of the OCI
   * repository `ghcr.io/team/web` covers everything below `ghcr.io/team/`.
   */
  scope: string;
}

/**
 * How far a local plan trusts an address.
 * - `Base`: the base commit names the address. It gets the user's credentials.
 * - `Allowed`: its host is passed to `--allow-host`. It gets the credentials, but may redirect only to an allowed host
 *   or a public HTTPS server. A Git server may not redirect at all.
 * - `New`: any other address. It gets no credentials, and must be a public HTTPS server.
 */
export type Trust = "Base" | "Allowed" | "New";

/**
 * Returns the address of a chart or an OCI artifact. All charts of an HTTP chart repository have the same address. For
 * OCI, trust extends to the repository's folder: trusting `ghcr.io/team/web` also trusts `ghcr.io/team/api`. It does
 * not extend to the whole host, because the user's login may also read other teams' artifacts there.
 * @param name the chart or repository below an `oci://` URL
 */
export function toRegistryAddress(url: string, name = "", insecure = false): SourceAddress | undefined {
  const isOci = /^oci:/i.test(url);
  const parsed = URL.parse(isOci ? `${insecure ? "http" : "https"}${url.slice(3)}/${name}` : url);
  if (!parsed?.host) return undefined;
  const path = parsed.pathname.replace(/\/+/g, "/");
  if (isOci) return inFolder(parsed.host, `OCI ${parsed.origin}${path}`);
  return exactly(parsed.host, `Index ${parsed.origin}${path.replace(/\/$/, "")}`);
}

/**
 * Returns the address of a Git repository. The repository's HTTPS and SSH URLs count as one address. A URL with plain
 * HTTP or a non-default port counts as a separate address.
 */
export function toGitAddress(url: string): SourceAddress | undefined {
  const parsed = URL.parse(url.includes("://") ? url : `ssh://${url.replace(":", "/")}`);
  const repository = normalizeGitUrl(url);
  if (!parsed?.host || !repository) return undefined;
  const port = parsed.protocol === "ssh:" && parsed.port === "22" ? "" : parsed.port;
  return exactly(parsed.host.toLowerCase(), `Git ${parsed.protocol === "http:" ? "http" : ""}:${port} ${repository}`);
}

export function toFileAddress(url: string): SourceAddress | undefined {
  const parsed = URL.parse(url);
  return parsed?.host ? inFolder(parsed.host, `File ${parsed.origin}${parsed.pathname}`) : undefined;
}

/**
 * Returns the address of a GitRepository or HelmRegistry, and undefined for an OCIRegistry. When Convoy derives an
 * OCIRegistry from an Argo CD or Flux source, its URL has only a host. Trusting the whole host would be too broad.
 */
export function toSourceAddress({ kind, spec }: SourceObject): SourceAddress | undefined {
  if (kind === "GitRepository") return toGitAddress(spec.url);
  return kind === "HelmRegistry" ? toRegistryAddress(spec.url, "", "insecure" in spec && spec.insecure) : undefined;
}

function exactly(host: string, name: string): SourceAddress {
  return { host, id: `${name}\n`, scope: `${name}\n` };
}

function inFolder(host: string, id: string): SourceAddress {
  return { host, id, scope: id.slice(0, id.lastIndexOf("/") + 1) };
}

export class AddressPolicy {
  readonly #scopes = new Set<string>();
  readonly #searches = new Map<string, Promise<void>>();

  /**
   * @param allowedHosts the values of `--allow-host`, as `HOST:PORT` or `HOST`. The latter allows every port
   * @param searchBase searches the base commit for files that mention `hostname`, and lists the addresses in them
   */
  constructor(
    private readonly allowedHosts: readonly string[],
    private readonly searchBase: (hostname: string) => Promise<(SourceAddress | undefined)[]>,
  ) {}

  addFromBase(...addresses: (SourceAddress | undefined)[]): void {
    for (const address of addresses) if (address) this.#scopes.add(address.scope);
  }

  /**
   * Returns how far to trust an address.
   * @param isFromBase whether the caller already knows that the base commit names the address
   */
  async decide(address: SourceAddress | undefined, isFromBase: boolean): Promise<Trust> {
    if (!address) return "New";
    if (isFromBase) this.addFromBase(address);
    const isKnown = (): boolean => this.#scopes.values().some((scope) => address.id.startsWith(scope));
    if (!isKnown()) {
      await this.#searches.getOrInsertComputed(
        removePort(address.host),
        async (hostname) => this.addFromBase(...await this.searchBase(hostname)),
      );
    }
    return isKnown() ? "Base" : this.#isAllowed(address.host) ? "Allowed" : "New";
  }

  /**
   * Refuses a URL unless it is on an allowed host or a public HTTPS server. It is called for each request of a download
   * whose address the base commit does not name.
   */
  readonly checkUrl: UrlCheck = async (url) => {
    const port = url.port || (url.protocol === "https:" ? "443" : "80");
    if (!this.#isAllowed(`${url.hostname}:${port}`) && !await isPublicServer(url)) throw refuseHost(url.host);
  };

  #isAllowed(host: string): boolean {
    const names = [host, `${host}:443`, removePort(host)];
    return this.allowedHosts.some((allowed) => names.includes(allowed.toLowerCase()));
  }
}

export function refuseHost(host: string): SourceFailure {
  const cause = "your change introduces this address, which is not a public HTTPS server";
  return new SourceFailure(
    "HostDenied",
    `Cannot fetch from ${host}: ${cause}; if you trust it, pass --allow-host ${host}`,
  );
}

function removePort(host: string): string {
  return host.replace(/:\d+$/, "");
}

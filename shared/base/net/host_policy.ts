/** Decides which hosts and addresses the sources of a namespace may connect to. @module */
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import ipaddr from "ipaddr.js";

type IpAddress = ipaddr.IPv4 | ipaddr.IPv6;

/** An entry of `sourceHosts`: a name pattern or an address range. Without a port, it allows every port. */
export interface HostRule {
  name?: string;
  range?: [IpAddress, number];
  port?: number;
}

/** Returns the IP addresses of a host name. */
export type Resolver = (host: string) => Promise<string[]>;

/** A {@link HostPolicy} denied a connection. The message names the host and the fix. */
export class HostDeniedError extends Error {
  override readonly name = "HostDeniedError";
}

const NAME = /^(\*|(\*\.)?([a-z0-9_-]+\.)*[a-z0-9_-]*[a-z_-][a-z0-9_-]*)$/;

/** Parses `HOST`, `*.DOMAIN`, `*` or an IP address, each with an optional port, or a CIDR range. */
export function parseHostRule(text: string): HostRule | undefined {
  const [, network = "", bits] = /^(.+)\/(\d{1,3})$/.exec(text) ?? [];
  if (bits) return isIP(network) && ipaddr.isValidCIDR(text) ? { range: ipaddr.parseCIDR(text) } : undefined;
  const [, host = text, digits] = /^\[(.+)\](?::(\d+))?$/.exec(text) ?? /^([^:]+):(\d+)$/.exec(text) ?? [];
  if (digits && (Number(digits) < 1 || Number(digits) > 65_535)) return undefined;
  const port = digits ? { port: Number(digits) } : {};
  if (isIP(host)) {
    const address = ipaddr.process(host);
    return { range: [address, address.kind() === "ipv4" ? 32 : 128], ...port };
  }
  const name = normalizeName(/^[\p{L}\p{N}*._-]+$/u.test(host) ? domainToASCII(host) : "");
  return NAME.test(name) ? { name, ...port } : undefined;
}

export class HostPolicy {
  constructor(
    readonly namespace: string,
    readonly rules: readonly HostRule[],
    private readonly resolver: Resolver = resolveName,
  ) {}

  /**
   * Checks a host name or an IP address without resolving it.
   * @param port If unset, an entry for any port matches.
   * @throws HostDeniedError
   */
  checkHost(host: string, port?: number): void {
    const name = normalizeName(host);
    const rules = this.#selectRules(port);
    const isAllowed = isIP(host)
      ? this.#covers(host, port) || isPublicAddress(host) && rules.some((rule) => rule.name === "*")
      : rules.some((rule) => rule.name?.startsWith("*") ? name.endsWith(rule.name.slice(1)) : rule.name === name);
    if (!isAllowed) throw this.#deny(host, port, "; use an allowed host, or ask an administrator to add it");
  }

  /** Checks the URL of a source by its host alone. @throws HostDeniedError */
  checkUrl(url: string): void {
    const [, authority] = /^(?:https?|ssh|oci):\/\/([^/]+)/i.exec(url) ?? /^([^/:]+):(?!\/\/)/.exec(url) ?? [];
    const host = authority && URL.parse(`https://${authority}`)?.hostname.replace(/^\[|\]$/g, "");
    if (host) this.checkHost(host);
  }

  /**
   * Resolves a host and returns its allowed addresses. The caller must connect to these, and not resolve the name again.
   * @throws HostDeniedError, or the resolver's error
   */
  async resolve(host: string, port: number): Promise<string[]> {
    this.checkHost(host, port);
    if (isIP(host)) return [host];
    const addresses = await this.resolver(host);
    const allowed = addresses.filter((address) => this.#allowsResolved(address, port));
    if (allowed.length === 0) throw this.#denyAddress(host, port, addresses[0]);
    return allowed;
  }

  /**
   * Checks a host that a proxy will resolve. The proxy may select any address, so all must be allowed. A name that only
   * the proxy can resolve is checked by name alone.
   * @throws HostDeniedError
   */
  async checkProxied(host: string, port: number): Promise<void> {
    this.checkHost(host, port);
    const addresses = isIP(host) ? [] : await this.resolver(host).catch(() => []);
    const denied = addresses.find((address) => !this.#allowsResolved(address, port));
    if (denied) throw this.#denyAddress(host, port, denied);
  }

  #selectRules(port: number | undefined): HostRule[] {
    return this.rules.filter((rule) => rule.port === undefined || port === undefined || rule.port === port);
  }

  #allowsResolved(address: string, port: number): boolean {
    return isPublicAddress(address) || this.#covers(address, port);
  }

  #covers(text: string, port: number | undefined): boolean {
    const address = ipaddr.process(text);
    return this.#selectRules(port).some(({ range }) => range?.[0].kind() === address.kind() && address.match(range));
  }

  #denyAddress(host: string, port: number, address = "no address"): HostDeniedError {
    const detail = `: it resolves to ${address}, which is not public; ask an administrator to add this address`;
    return this.#deny(host, port, detail);
  }

  #deny(host: string, port: number | undefined, detail: string): HostDeniedError {
    // A redirect can name any host.
    const name = isIP(host) === 6 ? `[${host}]` : host.replace(/[^\w.-]/g, "?").slice(0, 253);
    return new HostDeniedError(
      `sources in namespace ${this.namespace} may not connect to ${name}${port ? `:${port}` : ""}${detail} ` +
        "to sourceHosts in --namespace-limits",
    );
  }
}

function normalizeName(host: string): string {
  return host.toLowerCase().replace(/\.$/, "");
}

export async function resolveName(host: string): Promise<string[]> {
  return (await lookup(host, { all: true })).map(({ address }) => address);
}

/** Reports whether an IP address is globally routable, unlike loopback, link-local, private and reserved addresses. */
export function isPublicAddress(text: string): boolean {
  const address = ipaddr.process(text);
  const range = address.range();
  // For a NAT64 address (RFC 6052), check the embedded IPv4 address.
  if (range === "rfc6052") return isPublicAddress(address.toByteArray().slice(-4).join("."));
  // IPv6 addresses outside 2000::/3 are unassigned or deprecated.
  return range === "unicast" && (address.kind() === "ipv4" || address.toByteArray()[0]! >> 5 === 1);
}

/** Selects the proxy for a URL by the rules of Go's HTTP client, which kubectl and Helm use. @module */
import { isIP } from "node:net";
import process from "node:process";
import { domainToASCII } from "node:url";
import ipaddr from "ipaddr.js";
import { socketAddress } from "./address.ts";

export type Environment = Readonly<Record<string, string | undefined>>;

/** A proxy is misconfigured or failed. The message never contains its credentials. */
export class ProxyError extends Error {
  override readonly name = "ProxyError";
}

/** Parses a proxy URL. `subject` names its origin in errors. @throws ProxyError */
export function parseProxyUrl(text: string, subject: string): URL {
  const proxy = URL.parse(text);
  if (!proxy?.hostname || !/^(https?|socks5h?):$/.test(proxy.protocol)) {
    throw new ProxyError(`${subject} is not an http, https or socks5 address; write it as http://HOST:PORT`);
  }
  // An unescaped delimiter in a password turns the first part of the credentials into the host and port.
  if (`${proxy.pathname}${proxy.search}${proxy.hash}`.includes("@")) {
    throw new ProxyError(`${subject} has an unescaped /, ? or # in its username or password; percent-encode it`);
  }
  try {
    decodeURIComponent(proxy.username);
    decodeURIComponent(proxy.password);
  } catch {
    throw new ProxyError(`${subject} has an unescaped % in its username or password; write it as %25`);
  }
  return proxy;
}

/**
 * Returns the proxy that HTTPS_PROXY, HTTP_PROXY and NO_PROXY select for a URL. Uppercase names take precedence.
 * @param options `allProxy` falls back to ALL_PROXY, which git uses and kubectl ignores.
 * @throws ProxyError if the selected variable is invalid.
 */
export function proxyFromEnvironment(
  url: URL,
  env: Environment = process.env,
  options: { allProxy?: boolean } = {},
): URL | undefined {
  const name = [url.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY", ...(options.allProxy ? ["ALL_PROXY"] : [])]
    .flatMap((name) => [name, name.toLowerCase()]).find((name) => env[name]?.trim());
  if (!name || bypassesProxy(url, env)) return undefined;
  const value = env[name]!.trim();
  return parseProxyUrl(value.includes("://") ? value : `http://${value}`, `the variable ${name}`);
}

/** Reports whether a URL is on loopback or matches NO_PROXY. Host names are not resolved. */
export function bypassesProxy(url: URL, env: Environment = process.env): boolean {
  const { host, port } = socketAddress(url);
  const ip = isIP(host) ? ipaddr.process(host) : undefined;
  if (host === "localhost" || ip?.range() === "loopback") return true;
  return (env.NO_PROXY || env.no_proxy || "").toLowerCase().split(",").map((entry) => entry.trim()).some((entry) => {
    if (entry === "*") return true;
    if (ipaddr.isValidCIDR(entry)) {
      const range = ipaddr.parseCIDR(entry);
      return ip?.kind() === range[0].kind() && ip.match(range);
    }
    const [, name = entry, entryPort] = /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
    if (entryPort !== undefined && Number(entryPort) !== port) return false;
    if (isIP(name)) return ipaddr.isValid(name) && ipaddr.process(name).toString() === ip?.toString();
    const suffix = name.replace(/^\*?\./, "");
    const domain = domainToASCII(suffix);
    // A leading dot matches only subdomains.
    return !ip && domain !== "" && (host.endsWith(`.${domain}`) || suffix === name && host === domain);
  });
}

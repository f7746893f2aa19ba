/** Prevents dependencies without a matching source from reaching private networks. @module */
import ipaddr from "ipaddr.js";
import { isPublicAddress, resolveName } from "../../../shared/base/net/mod.ts";
import { SourceFailure } from "../common/mod.ts";

/**
 * Rejects a URL unless it uses HTTPS and its host has only public IP addresses. TLS protects against DNS rebinding
 * after this check, because no internal server has a certificate for the name.
 * @param resolve Returns the IP addresses of a host name.
 * @throws SourceFailure (HostNotAllowed)
 */
export async function requirePublic(url: URL, resolve = resolveName): Promise<void> {
  if (await isPublicServer(url, resolve)) return;
  const detail = "the host is not a public HTTPS server; create a HelmRegistry with this URL to allow it";
  throw new SourceFailure("HostNotAllowed", `Cannot fetch from ${url.host}: ${detail}`);
}

/**
 * Whether a URL uses HTTPS and its host has only public IP addresses. A host whose DNS lookup fails counts as public.
 */
export async function isPublicServer(url: URL, resolve = resolveName): Promise<boolean> {
  if (url.protocol !== "https:") return false;
  const host = url.hostname.replace(/^\[|\]$/g, "");
  // If the lookup fails, a proxy may still resolve the name, and otherwise the connection fails.
  const addresses = ipaddr.isValid(host) ? [host] : await resolve(host).catch(() => []);
  return addresses.every(isPublicAddress);
}

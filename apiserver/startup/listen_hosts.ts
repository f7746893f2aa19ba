/** Derives the host names of the serving certificate and of client URLs from the listen address. @module */
import { hostname } from "node:os";
import type { StartApiServerOptions } from "./contract.ts";

const WILDCARDS = new Set(["0.0.0.0", "::"]);

/** Returns the subject alternative names of the serving certificate. */
export function listCertificateHosts(host: string, { hosts = [], advertiseUrl }: StartApiServerOptions): string[] {
  const names = ["localhost", "127.0.0.1", "::1", hostname(), ...hosts];
  if (advertiseUrl) names.push(new URL(advertiseUrl).hostname.replace(/^\[|\]$/g, ""));
  if (!WILDCARDS.has(host)) names.push(host);
  return [...new Set(names.filter((name) => name !== ""))];
}

/** Returns the host for client URLs. A wildcard listen address is replaced by the loopback address. */
export function toClientHost(host: string): string {
  if (WILDCARDS.has(host)) return "127.0.0.1";
  return host.includes(":") ? `[${host}]` : host;
}

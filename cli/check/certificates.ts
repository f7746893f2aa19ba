/** Checks when certificates and tokens expire. @module */
import { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import { openSocket } from "../../shared/base/net/mod.ts";
import { readTextFile } from "../../shared/base/text/mod.ts";
import { credentialExpiry } from "../../shared/kube/client/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { type Finding, passed } from "./finding.ts";

/** The same threshold as the alert ConvoyCertificateExpiring. Convoy renews its own certificates earlier. */
const WARNING_MS = 14 * 86_400_000;
const SERVER_FIX = "Replace a certificate that you supplied. For a generated one, the server's log shows why it " +
  "was not renewed";

/** Evaluates a validity period in ms. A short-lived credential gets a warning only in the last tenth of its life. */
function checkExpiry(
  check: string,
  { notBefore, notAfter }: { notBefore: number; notAfter: number },
  now: number,
  fix = SERVER_FIX,
): Finding {
  const left = notAfter - now;
  const time = new Date(notAfter).toISOString().replace(/\.\d+/, "");
  if (left <= 0) return { check, result: "failed", message: `expired at ${time}`, fix };
  if (left > Math.min(WARNING_MS, (notAfter - notBefore) / 10)) return passed(check, `valid until ${time}`);
  return { check, result: "warning", message: `expires at ${time}`, fix };
}

/** Evaluates the CA that expires last, because a bundle also retains replaced CAs. */
export function checkCaBundle(check: string, pem: string, now: number, fix?: string): Finding {
  const periods = (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [])
    .map((block) => new X509Certificate(block))
    .map(({ validFrom, validTo }) => ({ notBefore: Date.parse(validFrom), notAfter: Date.parse(validTo) }));
  if (periods.length === 0) throw new Error(`The ${check} contains no certificate`);
  return checkExpiry(check, periods.reduce((a, b) => a.notAfter > b.notAfter ? a : b), now, fix);
}

/** Checks the kubeconfig's own certificates and token. A static token or a credential plugin has no known expiry. */
export async function checkKubeconfig({ context: { tls: { ca }, user }, clock }: ApiConnection): Promise<Finding[]> {
  const fix = "Get a new kubeconfig. A standalone server writes one to its data directory";
  const read = async (source: NonNullable<typeof ca>) => "pem" in source ? source.pem : await readTextFile(source.file);
  const expiry = credentialExpiry(user.cert ? { ...user, cert: { pem: await read(user.cert) } } : user);
  return [
    ...expiry ? [checkExpiry(expiry.type, expiry, clock.now(), fix)] : [],
    ...ca ? [checkCaBundle("kubeconfig CA", await read(ca), clock.now(), fix)] : [],
  ];
}

export async function checkServingCertificate(
  check: string,
  { context: { server, tls }, clock }: ApiConnection,
): Promise<Finding[]> {
  const url = new URL(server);
  if (url.protocol !== "https:") return [];
  // Verification would hide an expired certificate. Nothing is sent on this connection.
  const options = {
    clock,
    insecure: true,
    proxy: tls.proxy,
    ...(tls.serverName ? { serverName: tls.serverName } : {}),
  };
  const socket = await openSocket(url, options) as TLSSocket;
  const { valid_from: from, valid_to: to } = socket.getPeerCertificate();
  socket.destroy();
  return [checkExpiry(check, { notBefore: Date.parse(from), notAfter: Date.parse(to) }, clock.now())];
}

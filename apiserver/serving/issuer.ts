/** Determines which of the listener's trusted CAs issued a client certificate. @module */
import { X509Certificate } from "node:crypto";
import type { DetailedPeerCertificate } from "node:tls";

const MAX_CHAIN_LENGTH = 5;

/** Returns a cached test of whether the signatures of a presented chain lead to a CA in a PEM bundle. */
export function createIssuerCheck(getChain: () => DetailedPeerCertificate): (caPem: string) => boolean {
  const results = new Map<string, boolean>();
  return (caPem) => {
    return results.getOrInsertComputed(caPem, () => leadsToCa(getChain(), caPem));
  };
}

function leadsToCa(peer: DetailedPeerCertificate, caPem: string): boolean {
  const cas = (caPem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map((pem) =>
    new X509Certificate(pem)
  );
  let child: X509Certificate | undefined;
  for (let i = 0; peer?.raw && i < MAX_CHAIN_LENGTH; i++, peer = peer.issuerCertificate) {
    const certificate = new X509Certificate(peer.raw);
    if (child && !(certificate.ca && isSignedBy(child, certificate))) return false;
    if (cas.some((ca) => isSignedBy(certificate, ca))) return true;
    child = certificate;
  }
  return false;
}

function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  try {
    return certificate.verify(issuer.publicKey);
  } catch {
    // The key does not match the signature's algorithm.
    return false;
  }
}

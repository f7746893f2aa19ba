/** Stores the certificates of a standalone API server in a directory and renews them before they expire. @module */
import { join } from "node:path";
import { type Clock, rfc3339 } from "../../shared/base/runtime/mod.ts";
import { readFileIfExists, writeFileAtomic } from "./files.ts";
import { checkPair, createCa, inspectCertificate, issueClient, issueServer, type KeyPair } from "./issue.ts";

const DAY = 86_400_000;
const CA_VALID = 3650 * DAY;
const SERVER_VALID = 365 * DAY;
const CLIENT_VALID = 365 * DAY;
/** The remaining lifetime at which the CA is renewed. The CA must outlive the one-year certificates that it signs. */
const CA_RENEW = 400 * DAY;
const SERVER_RENEW = 30 * DAY;

export interface Certificates {
  server: KeyPair;
  /** The trusted CA certificates, which are the current signing CA and any previous ones that have not expired. */
  caPem: string;
  /** Signs a client certificate, valid for a year. */
  issueClient(user: string, groups: readonly string[]): Promise<KeyPair>;
}

const PEM = /-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g;

/**
 * Loads the certificates in `folder`. Creates missing ones, and renews those that expire soon or name other `hosts`.
 *
 * `ca.pem` and `server.pem` each hold a key together with its certificates, so that a crash cannot leave them
 * mismatched. `ca.crt` is the CA bundle for clients.
 * @throws Error if a file exists but is invalid. It is never replaced silently, because clients may trust it.
 */
export async function loadCertificates(folder: string, hosts: readonly string[], clock: Clock): Promise<Certificates> {
  const now = clock.now();
  const { ca, older } = await loadCa(join(folder, "ca.pem"), now);
  const caPem = ca.certPem + older.join("");
  if (await readFileIfExists(join(folder, "ca.crt")) !== caPem) {
    await writeFileAtomic(join(folder, "ca.crt"), caPem, 0o644);
  }
  const server = await loadServer(join(folder, "server.pem"), ca, hosts, now);
  return {
    server,
    caPem,
    issueClient: (user, groups) => issueClient(ca, user, groups, { now: clock.now(), ms: CLIENT_VALID }),
  };
}

/** Generates a CA and a serving certificate that exist only in memory. */
export async function generateCertificates(hosts: readonly string[], clock: Clock): Promise<Certificates> {
  return await issueCertificates(await createCa("convoy-ca", { now: clock.now(), ms: CA_VALID }), hosts, clock);
}

/** Issues a serving certificate from an existing CA, without storing it. */
export async function issueCertificates(ca: KeyPair, hosts: readonly string[], clock: Clock): Promise<Certificates> {
  return {
    server: await issueServer(ca, hosts, { now: clock.now(), ms: SERVER_VALID }),
    caPem: ca.certPem,
    issueClient: (user, groups) => issueClient(ca, user, groups, { now: clock.now(), ms: CLIENT_VALID }),
  };
}

/** Generates the certificates for mutual TLS between two roles. They need no renewal, and their CA signs no others. */
export async function generatePeerCertificates(
  serverName: string,
  clientName: string,
): Promise<{ caPem: string; server: KeyPair; client: KeyPair }> {
  const validity = { now: Date.now() - DAY, ms: 36_500 * DAY };
  const ca = await createCa(`${serverName}-ca`, validity);
  return {
    caPem: ca.certPem,
    server: await issueServer(ca, [serverName], validity),
    client: await issueClient(ca, clientName, [], validity),
  };
}

export function generateCa(now: number): Promise<KeyPair> {
  // The time in the name distinguishes the old CA from the new one while both are trusted.
  return createCa(`convoy-ca-${rfc3339(now)}`, { now, ms: CA_VALID });
}

export function isCaRenewalDue(ca: KeyPair, now: number): boolean {
  return inspectCertificate(ca.certPem).notAfter - now <= CA_RENEW;
}

async function loadCa(path: string, now: number): Promise<{ ca: KeyPair; older: string[] }> {
  const found = await readKeyPair(
    path,
    "clients trust this CA, so restore the file, or delete it to generate new certificates",
  );
  const older = found
    ? [found.pair.certPem, ...found.rest].filter((pem) => inspectCertificate(pem).notAfter > now)
    : [];
  if (found && !isCaRenewalDue(found.pair, now)) {
    return { ca: found.pair, older: older.filter((pem) => pem !== found.pair.certPem) };
  }
  const ca = await generateCa(now);
  await writeFileAtomic(path, ca.keyPem + ca.certPem + older.join(""));
  return { ca, older };
}

async function loadServer(path: string, ca: KeyPair, hosts: readonly string[], now: number): Promise<KeyPair> {
  const found = await readKeyPair(path, "delete the file to generate a new certificate at the next start");
  if (found) {
    const certificate = inspectCertificate(found.pair.certPem);
    const isUsable = new Set(hosts).symmetricDifference(new Set(certificate.hosts)).size === 0 &&
      await certificate.isSignedBy(ca.certPem);
    if (isUsable && certificate.notAfter - now > SERVER_RENEW) return found.pair;
  }
  const server = await issueServer(ca, hosts, { now, ms: SERVER_VALID });
  await writeFileAtomic(path, server.keyPem + server.certPem);
  return server;
}

async function readKeyPair(path: string, hint: string): Promise<{ pair: KeyPair; rest: string[] } | undefined> {
  try {
    const text = await readFileIfExists(path);
    return text === undefined ? undefined : await parseKeyPair(text);
  } catch (error) {
    const cause = error instanceof Error ? error.message : String(error);
    throw new Error(`Cannot use the certificates in ${path}: ${cause} (${hint})`, { cause: error });
  }
}

/** Parses a private key, its certificate and any further certificates. @throws Error without key material */
export async function parseKeyPair(text: string): Promise<{ pair: KeyPair; rest: string[] }> {
  const [keyPem] = findPemBlocks(text, "PRIVATE KEY");
  const [certPem, ...rest] = parseCertificates(text);
  if (!keyPem || !certPem) throw new Error("the file must contain a private key and a certificate");
  await checkPair({ keyPem, certPem });
  return { pair: { keyPem, certPem }, rest };
}

/** Splits a PEM bundle into its certificates. @throws Error if one is invalid */
export function parseCertificates(text: string): string[] {
  const certificates = findPemBlocks(text, "CERTIFICATE");
  for (const pem of certificates) inspectCertificate(pem);
  return certificates;
}

function findPemBlocks(text: string, label: string): string[] {
  const normalized = text.split(/\r\n?|\n/).map((line) => line.trim()).join("\n");
  return [...normalized.matchAll(PEM)].filter((match) => match[1] === label).map(([pem]) => `${pem}\n`);
}

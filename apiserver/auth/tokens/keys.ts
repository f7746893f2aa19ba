/** Signing keys for ServiceAccount tokens, either loaded from files or generated and rotated by the server. @module */
import { createHash, createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from "node:crypto";
import { join } from "node:path";
import { type CryptoKey, importJWK, type JWK } from "jose";
import type { Clock, Logger } from "../../../shared/base/runtime/mod.ts";
import { readRequiredFile, writeFileAtomic } from "../../serving/mod.ts";

interface VerifyKey {
  kid: string;
  alg: string;
  key: CryptoKey;
  jwk: JWK;
}

interface KeySet {
  signing: { kid: string; alg: string; key: CryptoKey };
  /** All public keys accepted for verification, starting with that of the signing key. */
  verifying: readonly VerifyKey[];
}

/** Provides the current signing and verification keys, reloading or rotating them as needed. */
export interface TokenKeys {
  current(): Promise<KeySet>;
}

const DAY = 86_400_000;
const ROTATE_AFTER_MS = 90 * DAY;
/** Minimum time between rereads of the key files, and between retries of a failed rotation. */
const RECHECK_INTERVAL_MS = 5_000;

const EC_ALGORITHMS: Record<string, string> = { "P-256": "ES256", "P-384": "ES384", "P-521": "ES512" };

/** Parses a PEM-encoded key. Errors never include key material. */
async function parseKey(
  pem: string,
  file: string,
  needPrivate: boolean,
): Promise<{ verify: VerifyKey; sign?: CryptoKey }> {
  let privateKey: KeyObject | undefined;
  let publicKey: KeyObject;
  try {
    if (/PRIVATE KEY-----/.test(pem)) privateKey = createPrivateKey(pem);
    publicKey = createPublicKey(pem);
  } catch {
    throw new Error(`Cannot use the key in ${file}: expected a PEM-encoded RSA or EC key`);
  }
  if (needPrivate && !privateKey) {
    throw new Error(`Cannot use the key in ${file}: signing requires a private key, but this is a public key`);
  }
  const jwk = publicKey.export({ format: "jwk" }) as JWK;
  const alg = jwk.kty === "RSA" ? "RS256" : EC_ALGORITHMS[jwk.crv ?? ""];
  if (!alg) throw new Error(`Cannot use the key in ${file}: expected an RSA, P-256, P-384 or P-521 key`);
  // As in kube-apiserver, the key ID is a digest of the public key, so servers that share a key agree on its ID.
  const kid = createHash("sha256").update(publicKey.export({ type: "spki", format: "der" })).digest("base64url");
  const verify = {
    kid,
    alg,
    key: await importJWK(jwk, alg) as CryptoKey,
    jwk: { use: "sig", kty: jwk.kty!, kid, alg, ...publicPart(jwk) },
  };
  return privateKey
    ? { verify, sign: await importJWK(privateKey.export({ format: "jwk" }) as JWK, alg) as CryptoKey }
    : { verify };
}

function publicPart(jwk: JWK): JWK {
  return Object.fromEntries(Object.entries(jwk).filter(([name]) => ["n", "e", "crv", "x", "y"].includes(name))) as JWK;
}

async function buildKeySet(
  signing: { pem: string; file: string },
  additional: { pem: string; file: string }[],
): Promise<KeySet> {
  const first = await parseKey(signing.pem, signing.file, true);
  const verifying = new Map([[first.verify.kid, first.verify]]);
  for (const { pem, file } of additional) {
    const { verify } = await parseKey(pem, file, false);
    if (!verifying.has(verify.kid)) verifying.set(verify.kid, verify);
  }
  const { kid, alg } = first.verify;
  return { signing: { kid, alg, key: first.sign! }, verifying: [...verifying.values()] };
}

const PEM = /-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g;

/**
 * Loads the signing key and additional verification keys. Each of `keyFiles` may contain several keys. If a reload
 * fails, the previous keys stay active.
 * @throws Error if the initial load fails
 */
export async function loadFileKeys(
  options: { signingFile: string; keyFiles: readonly string[]; clock: Clock; logger: Logger },
): Promise<TokenKeys> {
  const read = async () => {
    const files = [options.signingFile, ...options.keyFiles];
    const texts = await Promise.all(
      files.map(async (file) => ({ file, text: await readRequiredFile(file, "the key file") })),
    );
    const [signing, ...additional] = texts;
    const text = texts.map((t) => t.text).join("\0");
    const load = () =>
      buildKeySet(
        { pem: signing!.text, file: signing!.file },
        additional.flatMap(({ file, text }) => [...text.matchAll(PEM)].map((m) => ({ file, pem: m[0] }))),
      );
    return { text, load };
  };
  const first = await read();
  let keys = await first.load();
  let seen = first.text;
  let checkedAt = options.clock.monotonic();
  return {
    async current() {
      if (options.clock.monotonic() - checkedAt < RECHECK_INTERVAL_MS) return keys;
      checkedAt = options.clock.monotonic();
      try {
        const now = await read();
        if (now.text !== seen) {
          keys = await now.load();
          seen = now.text;
        }
      } catch (error) {
        options.logger.error("Cannot reload the ServiceAccount keys; keeping the previous keys", error);
      }
      return keys;
    },
  };
}

/** Uses PEM keys that are stored and rotated elsewhere. The first key signs, and all of them verify. */
export function toTokenKeys(getPems: () => readonly string[]): TokenKeys {
  let cached: { text: string; keys: Promise<KeySet> } | undefined;
  return {
    current() {
      const pems = getPems();
      const text = pems.join("");
      if (cached?.text !== text) {
        const [signing, ...additional] = pems.map((pem) => ({ pem, file: "the keys Secret" }));
        cached = { text, keys: buildKeySet(signing!, additional) };
      }
      return cached.keys;
    },
  };
}

interface StoredKey {
  pem: string;
  /** Creation time in milliseconds since the epoch. */
  createdAt: number;
  /** The time at which a newer key replaced this one. Unset for the current signing key. */
  retiredAt?: number;
}

/**
 * Generates signing keys and stores them in `folder`, or only in memory if it is unset. The signing key rotates every
 * 90 days, and an old key is accepted until its last token expires. If a rotation cannot be saved, the previous keys
 * stay active.
 * @throws Error if an existing key file cannot be used
 */
export async function openGeneratedKeys(
  options: { folder?: string; maxTokenMs: number; clock: Clock; logger?: Logger },
): Promise<TokenKeys> {
  const file = options.folder === undefined ? undefined : join(options.folder, "service-account-keys.json");
  let stored = file === undefined ? [] : await loadStored(file);
  let keys: KeySet | undefined;
  let renewal: Promise<KeySet> | undefined;
  const isRenewalDue = () => {
    const now = options.clock.now();
    const [first] = stored;
    return !first || now - first.createdAt >= ROTATE_AFTER_MS ||
      stored.some((key) => key.retiredAt !== undefined && now - key.retiredAt > options.maxTokenMs);
  };
  const renew = async () => {
    const now = options.clock.now();
    const [first] = stored;
    let next = stored.filter((key) => key.retiredAt === undefined || now - key.retiredAt <= options.maxTokenMs);
    if (!first || now - first.createdAt >= ROTATE_AFTER_MS) {
      next = [
        { pem: generateKey(), createdAt: now },
        ...next.map((key) => key.retiredAt === undefined ? { ...key, retiredAt: now } : key),
      ];
    }
    // Persist a new key before it signs any token.
    if (file !== undefined) await writeFileAtomic(file, JSON.stringify({ keys: next }));
    const name = file ?? "memory";
    const keySet = await buildKeySet(
      { pem: next[0]!.pem, file: name },
      next.slice(1).map(({ pem }) => ({ pem, file: name })),
    );
    stored = next;
    return keys = keySet;
  };
  let failedAt = -Infinity;
  const current = () => {
    if (keys && (options.clock.monotonic() - failedAt < RECHECK_INTERVAL_MS || !isRenewalDue())) {
      return Promise.resolve(keys);
    }
    return renewal ??= renew().catch((error) => {
      if (!keys) throw error;
      // Keep the previous keys so that a full disk does not invalidate every token.
      failedAt = options.clock.monotonic();
      options.logger?.error("Cannot rotate the ServiceAccount keys; keeping the previous keys", error);
      return keys;
    }).finally(() => renewal = undefined);
  };
  await current();
  return { current };
}

function generateKey(): string {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  return privateKey.export({ type: "pkcs8", format: "pem" }) as string;
}

async function loadStored(file: string): Promise<StoredKey[]> {
  let text: string;
  try {
    text = await Deno.readTextFile(file);
  } catch (error) {
    if (error instanceof Deno.errors.NotFound) return [];
    throw new Error(`Cannot read ${file}: ${(error as Error).message}`, { cause: error });
  }
  try {
    const { keys } = JSON.parse(text) as { keys: StoredKey[] };
    if (keys.every((k) => typeof k.pem === "string" && typeof k.createdAt === "number")) return keys;
  } catch { /* The parse error is discarded because it could quote a private key. */ }
  throw new Error(`Cannot use the keys in ${file}: the file is damaged; restore it, or delete it to revoke all tokens`);
}

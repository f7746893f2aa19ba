/** Generates shared keys and rotates them in two steps: a new key is first published, and later used. @module */
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { generateCa, inspectCertificate, isCaRenewalDue } from "../serving/mod.ts";
import type { EncryptionKey } from "../storage/mod.ts";
import type { SharedKeys } from "./shared_keys.ts";

export const KEY_TYPES: readonly string[] = ["ca", "signing", "encryption"];
/** Time for all replicas, the aggregator and Secret volumes to receive a new key. The kubelet can take two minutes. */
export const PROPAGATION_MS = 5 * 60_000;
const SIGNING_KEY_LIFETIME_MS = 90 * 86_400_000;
const ENCRYPTED_RESOURCES = ["secrets", "renders.convoy.kumodo.io", "plans.convoy.kumodo.io"];

/**
 * Fills the gaps in `stored` from `fallback`, or else with new keys. The result has the encryption keys of both, because
 * stored data may need any of them.
 */
export async function completeKeys(
  stored: Partial<SharedKeys>,
  fallback: Partial<SharedKeys>,
  now: number,
): Promise<SharedKeys> {
  const { ca, previousCas = [], signing, rotation } = { ...fallback, ...stored };
  const both = [stored, fallback].flatMap((keys) => keys.encryption ?? []);
  const keys = new Map(both.flatMap((e) => e.keys).map((key) => [`${key.name}/${key.secret.toHex()}`, key]));
  return {
    ca: ca ?? await generateCa(now),
    previousCas,
    signing: signing ?? [{ pem: generateSigningKey(), createdAt: now }],
    encryption: {
      resources: [...new Set([...ENCRYPTED_RESOURCES, ...both.flatMap((e) => e.resources)])],
      keys: keys.size > 0 ? [...keys.values()] : [generateEncryptionKey()],
    },
    rotation,
  };
}

/** Adds the next key of each type that is requested or due. No rotation may be pending. */
export async function startRotation(keys: SharedKeys, requested: readonly string[], now: number): Promise<SharedKeys> {
  const ca = requested.includes("ca") || isCaRenewalDue(keys.ca, now) ? await generateCa(now) : undefined;
  const isSigningDue = now - keys.signing[0]!.createdAt >= SIGNING_KEY_LIFETIME_MS;
  const signingKey = requested.includes("signing") || isSigningDue ? generateSigningKey() : undefined;
  const added = requested.includes("encryption") ? [generateEncryptionKey()] : [];
  if (!ca && !signingKey && added.length === 0) return keys;
  return {
    ...keys,
    encryption: { ...keys.encryption, keys: [...keys.encryption.keys, ...added] },
    rotation: { activateAt: rfc3339(now + PROPAGATION_MS), ca, signingKey, encryptionKeyName: added[0]?.name },
  };
}

/** Activates the keys of the pending rotation once they have propagated. The replaced keys are still accepted. */
export function finishRotation(keys: SharedKeys, now: number): SharedKeys {
  if (!keys.rotation || now < Date.parse(keys.rotation.activateAt)) return keys;
  const { ca, signingKey, encryptionKeyName } = keys.rotation;
  const retired = keys.signing.map((key) => ({ ...key, retiredAt: key.retiredAt ?? now }));
  const rank = (key: EncryptionKey): number => key.name === encryptionKeyName ? 0 : 1;
  return {
    ca: ca ?? keys.ca,
    previousCas: ca ? [keys.ca.certPem, ...keys.previousCas] : keys.previousCas,
    signing: signingKey ? [{ pem: signingKey, createdAt: now }, ...retired] : keys.signing,
    encryption: { ...keys.encryption, keys: keys.encryption.keys.toSorted((a, b) => rank(a) - rank(b)) },
  };
}

/** Removes expired CAs, and signing keys whose last token has expired. Encryption keys are never removed. */
export function dropExpiredKeys(keys: SharedKeys, maxTokenMs: number, now: number): SharedKeys {
  return {
    ...keys,
    previousCas: keys.previousCas.filter((pem) => inspectCertificate(pem).notAfter > now),
    signing: keys.signing.filter(({ retiredAt = now }, i) => i === 0 || now - retiredAt <= maxTokenMs + PROPAGATION_MS),
  };
}

function generateSigningKey(): string {
  return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({
    type: "pkcs8",
    format: "pem",
  }) as string;
}

/** The name is random, so that a key of another installation is recognized as a different key. */
function generateEncryptionKey(): EncryptionKey {
  return { name: `key-${randomBytes(6).toString("hex")}`, secret: new Uint8Array(randomBytes(32)) };
}

/** The keys that API server replicas share, and their format in the keys Secret. @module */
import { createPrivateKey } from "node:crypto";
import * as z from "zod";
import { toYaml } from "../../shared/base/yaml/mod.ts";
import { type KeyPair, parseCertificates, parseKeyPair } from "../serving/mod.ts";
import { type EncryptionKey, parseEncryptionConfig } from "../storage/mod.ts";

const signingPem = z.string().refine((pem) => createPrivateKey(pem).asymmetricKeyType === "ec");
const signingSchema = z.object({
  keys: z.array(z.object({ pem: signingPem, createdAt: z.number(), retiredAt: z.number().optional() })).min(1),
});
const rotationSchema = z.object({
  activateAt: z.iso.datetime(),
  ca: z.object({ certPem: z.string(), keyPem: z.string() }).optional(),
  signingKey: signingPem.optional(),
  encryptionKeyName: z.string().optional(),
});

export interface SharedKeys {
  ca: KeyPair;
  previousCas: string[];
  /** ServiceAccount token keys. The first one signs. */
  signing: z.infer<typeof signingSchema>["keys"];
  /** The first key encrypts. */
  encryption: { resources: string[]; keys: EncryptionKey[] };
  /** New keys that are already accepted, but not used before `activateAt`. */
  rotation?: z.infer<typeof rotationSchema> | undefined;
}

/** Text entries of a Secret. An undefined value stands for a missing entry. */
export type Entries = Record<string, string | undefined>;

/** These two entries have the names and formats of the files in `DATA-DIR/pki`. */
export const CA_ENTRY = "ca.pem";
export const SIGNING_ENTRY = "service-account-keys.json";
const PREVIOUS_CA_ENTRY = "previous-ca.crt";
const ENCRYPTION_ENTRY = "encryption.yaml";
const ROTATION_ENTRY = "rotation.json";

/** Parses the entries that are present. @throws Error that names `source` and the entry, without key material */
export async function parseKeys(entries: Entries, source: string): Promise<Partial<SharedKeys>> {
  async function parseEntry<T>(
    name: string,
    expected: string,
    parse: (text: string) => T,
  ): Promise<Awaited<T> | undefined> {
    const text = entries[name];
    try {
      return text === undefined ? undefined : await parse(text.trim());
    } catch {
      // The cause is discarded because it could quote a key.
      throw new Error(
        `Cannot use ${name} in ${source}: it must contain ${expected}; correct it or restore it from a backup`,
      );
    }
  }
  const ca = await parseEntry(CA_ENTRY, "a PKCS #8 P-256 private key and its certificate", parseKeyPair);
  const previous = await parseEntry(PREVIOUS_CA_ENTRY, "PEM certificates", parseCertificates);
  const signing = await parseEntry(SIGNING_ENTRY, "signing keys", (text) => signingSchema.parse(JSON.parse(text)).keys);
  const rotation = await parseEntry(ROTATION_ENTRY, "a pending rotation", async (text) => {
    const parsed = rotationSchema.parse(JSON.parse(text));
    if (parsed.ca) await parseKeyPair(parsed.ca.keyPem + parsed.ca.certPem);
    return parsed;
  });
  const config = entries[ENCRYPTION_ENTRY];
  const rules = config === undefined ? [] : parseEncryptionConfig(config, `${ENCRYPTION_ENTRY} in ${source}`);
  const keys = rules.flatMap((rule) => rule.providers).flatMap((p) => p.kind === "aesgcm" ? p.keys : []);
  return {
    ...(ca ? { ca: ca.pair, previousCas: [...ca.rest, ...previous ?? []], rotation } : {}),
    ...(signing ? { signing } : {}),
    encryption: { resources: rules.flatMap((rule) => rule.resources), keys },
  };
}

export function toSecretEntries(keys: SharedKeys): Entries {
  // Each key has its own provider, because keys from different origins may have the same name.
  const providers = keys.encryption.keys.map(({ name, secret }) => ({
    aesgcm: { keys: [{ name, secret: secret.toBase64() }] },
  }));
  return {
    [CA_ENTRY]: keys.ca.keyPem + keys.ca.certPem,
    [PREVIOUS_CA_ENTRY]: keys.previousCas.join("") || undefined,
    [SIGNING_ENTRY]: JSON.stringify({ keys: keys.signing }),
    [ENCRYPTION_ENTRY]: toYaml({
      apiVersion: "apiserver.config.k8s.io/v1",
      kind: "EncryptionConfiguration",
      resources: [{ resources: keys.encryption.resources, providers: [...providers, { identity: {} }] }],
    }),
    [ROTATION_ENTRY]: keys.rotation && JSON.stringify(keys.rotation),
    "ca.crt": formatCaBundle(keys),
  };
}

/** Returns all trusted CA certificates, starting with the one that signs. */
export function formatCaBundle({ ca, rotation, previousCas }: SharedKeys): string {
  return [ca.certPem, rotation?.ca?.certPem ?? "", ...previousCas].join("");
}

/** Returns all accepted token keys, starting with the one that signs. */
export function listSigningKeys({ signing, rotation }: SharedKeys): string[] {
  return [...signing.map((key) => key.pem), ...rotation?.signingKey ? [rotation.signingKey] : []];
}

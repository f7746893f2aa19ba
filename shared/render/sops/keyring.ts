/** Decrypts a file's data key with the first key that matches: age, PGP, or a key service. @module */
import { ValueDecryptor } from "./cipher.ts";
import { SopsError } from "./error.ts";
import { AgeIdentities, truncateRecipient } from "./identities.ts";
import type { SopsMetadata } from "./metadata.ts";
import { PgpKeys } from "./pgp_keys.ts";
import { PlaceholderDecryptor, type SopsPlaceholders } from "./placeholder_decryptor.ts";
import type { ServiceKey } from "./service_keys.ts";

const MAX_LISTED = 5;

export interface DecryptionKeys {
  /** The contents of age identity files. */
  ageKeys?: readonly string[] | undefined;
  /** Armored PGP private keys, by name. */
  pgpKeys?: Readonly<Record<string, string>> | undefined;
  /** Decrypts a data key with a cloud or Vault key. Returns undefined if none of them is allowed. @throws SopsError */
  keyService?: ((keys: readonly ServiceKey[]) => Promise<Uint8Array | undefined>) | undefined;
  /** Replaces the decrypted values. A matching key is still required. */
  placeholders?: SopsPlaceholders | undefined;
}

export class Keyring {
  readonly #age: AgeIdentities;
  readonly #pgp: PgpKeys;

  constructor(private readonly keys: DecryptionKeys) {
    this.#age = new AgeIdentities(keys.ageKeys ?? []);
    this.#pgp = new PgpKeys(keys.pgpKeys ?? {});
  }

  /** @throws SopsError if no key matches */
  async createDecryptor(metadata: SopsMetadata): Promise<ValueDecryptor> {
    const key = await this.decryptDataKey(metadata);
    const { placeholders } = this.keys;
    return placeholders ? new PlaceholderDecryptor(key, metadata, placeholders) : new ValueDecryptor(key, metadata);
  }

  /** @throws SopsError listing the file's recipients if no key matches */
  async decryptDataKey(metadata: SopsMetadata): Promise<Uint8Array> {
    const key = await this.#age.tryDecrypt(metadata) ?? await this.#pgp.tryDecrypt(metadata) ??
      await this.keys.keyService?.(metadata.serviceKeys);
    if (key) return key;
    const { age, pgp, serviceKeys, unsupported } = metadata;
    const invalid = await this.#pgp.listInvalid();
    const recipients = [
      ...age.map(({ recipient }) => truncateRecipient(recipient)),
      ...pgp.map(({ fingerprint }) => `the PGP key ${truncateRecipient(fingerprint)}`),
      ...serviceKeys.map(({ id }) => id),
      ...unsupported,
    ];
    const serviceFix = this.keys.keyService
      ? "have an administrator allow the key for this namespace in --credential-plugins"
      : "let the controller render it, because only the controller uses cloud and Vault keys";
    const fixes = [
      age.length > 0 && "add a matching age key to the decryption Secret",
      pgp.length > 0 && "add the armored private key to the decryption Secret as NAME.asc",
      serviceKeys.length > 0 && serviceFix,
      "add a recipient to the file (sops updatekeys)",
    ].filter(Boolean);
    const listed = recipients.slice(0, MAX_LISTED).join(", ") + (recipients.length > MAX_LISTED ? ", ..." : "");
    const note = invalid.length > 0 ? ` ("${invalid[0]}" contains no valid PGP private key)` : "";
    throw new SopsError(
      `the file is encrypted for ${listed || "no recipients"}, but no matching key is configured${note}: ` +
        fixes.join(", or "),
    );
  }
}

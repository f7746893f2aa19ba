/** Decrypts SOPS data keys with PGP private keys. @module */
import type { PrivateKey } from "openpgp";
import { SopsError } from "./error.ts";
import type { SopsMetadata } from "./metadata.ts";
import { importLazily } from "../../base/runtime/mod.ts";

const BEGIN = "-----BEGIN PGP PRIVATE KEY BLOCK-----";
/** A data key has 32 bytes, so a larger message is corrupt. */
const MAX_MESSAGE_BYTES = 4096;

export class PgpKeys {
  #parsed: Promise<{ keys: { name: string; key: PrivateKey }[]; invalid: string[] }> | undefined;

  /** @param texts armored private keys, by the name of their file or Secret key */
  constructor(private readonly texts: Readonly<Record<string, string>>) {}

  /** Returns undefined if no key matches. @throws SopsError if the matching key cannot be used */
  async tryDecrypt({ pgp: recipients }: SopsMetadata): Promise<Uint8Array | undefined> {
    if (recipients.length === 0 || Object.keys(this.texts).length === 0) return undefined;
    // Load openpgp on demand because it is large and rarely needed.
    const pgp = await importLazily(() => import("openpgp"));
    const { keys } = await (this.#parsed ??= this.#parse());
    let problem: string | undefined;
    for (const { fingerprint, enc } of recipients) {
      // SOPS stores the recipient as it was typed, which can be a key ID or the fingerprint of a subkey.
      const id = fingerprint.replace(/^0x|[\s!]/gi, "").toLowerCase();
      const message = await pgp.readMessage({ armoredMessage: enc }).catch(() => undefined);
      const ids = [id, ...message?.getEncryptionKeyIDs().map((keyId) => keyId.toHex()) ?? []].filter((i) =>
        i.length >= 8
      );
      const found = keys.find(({ key }) => key.getKeys().some((k) => ids.some((i) => k.getFingerprint().endsWith(i))));
      if (!found) continue;
      if (!found.key.isDecrypted()) {
        problem ??= `the PGP key in "${found.name}" has a passphrase: export it without one`;
        continue;
      }
      const config = { maxDecompressedMessageSize: MAX_MESSAGE_BYTES };
      const result = message &&
        await pgp.decrypt({ message, decryptionKeys: found.key, format: "binary", config }).catch(() => undefined);
      if (result?.data.length === 32) return result.data;
      throw new SopsError(
        `the PGP key in "${found.name}" cannot decrypt the data key: export the key with its subkeys, or encrypt the file again`,
      );
    }
    if (problem) throw new SopsError(problem);
    return undefined;
  }

  /** Returns the names of the entries without a private key, once {@link tryDecrypt} has needed them. */
  async listInvalid(): Promise<string[]> {
    return (await this.#parsed)?.invalid ?? [];
  }

  async #parse() {
    const pgp = await importLazily(() => import("openpgp"));
    const keys = [];
    const invalid = [];
    for (const [name, text] of Object.entries(this.texts)) {
      const count = keys.length;
      // The library reads only the first of several concatenated blocks.
      for (const block of text.replace(/\r{1,2}\n|\r/g, "\n").split(BEGIN).slice(1)) {
        const read = await pgp.readPrivateKeys({ armoredKeys: BEGIN + block }).catch(() => []);
        keys.push(...read.map((key) => ({ name, key })));
      }
      if (keys.length === count) invalid.push(name);
    }
    return { keys, invalid };
  }
}

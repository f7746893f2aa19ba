/** Decrypts `ENC[AES256_GCM,data:…,iv:…,tag:…,type:…]` values, which are authenticated with their key path. @module */
import { Buffer } from "node:buffer";
import { createDecipheriv, createHash, timingSafeEqual } from "node:crypto";
import { SopsError } from "./error.ts";
import type { SopsMetadata } from "./metadata.ts";

export const VALUE = /^ENC\[AES256_GCM,data:([\w+/=]*),iv:([\w+/=]+),tag:([\w+/=]+),type:([a-z]+)\]$/;

function isEncryptedValue(text: string): boolean {
  return VALUE.test(text);
}

/** The plaintext of a value and its SOPS type, such as `str` or `comment`. */
export interface DecryptedValue {
  bytes: Buffer;
  type: string;
}

/** Decrypts the values of one file in order, and then verifies the file's MAC. */
export class ValueDecryptor {
  readonly #hash = createHash("sha512");

  constructor(private readonly key: Uint8Array, private readonly metadata: SopsMetadata) {
    // SOPS adds this prefix so that a MAC of only the encrypted values never equals a MAC of all values.
    if (metadata.macOnlyEncrypted) this.#hash.update(createHash("sha256").update("sops").digest());
  }

  /** Decrypts a value without adding it to the MAC. Returns undefined if the path, key or ciphertext is wrong. */
  tryDecrypt(text: string, path: readonly string[]): DecryptedValue | undefined {
    return this.#decrypt(text, `${path.join(":")}:`);
  }

  /**
   * Decrypts the next value and adds it to the MAC. Returns undefined if the value is not meant to be encrypted.
   * @param plain the text to add to the MAC for an unencrypted value
   * @throws SopsError with the value's path
   */
  decryptNext(text: string, path: readonly string[], plain = text): DecryptedValue | undefined {
    const isEncrypted = this.metadata.isEncrypted(path) ?? isEncryptedValue(text);
    if (!isEncrypted) {
      if (!this.metadata.macOnlyEncrypted) this.#hash.update(plain);
      return undefined;
    }
    // SOPS does not encrypt empty strings.
    if (text === "") return undefined;
    const decrypted = this.tryDecrypt(text, path);
    if (!decrypted) {
      const reason = isEncryptedValue(text) ? "was changed or moved after it was encrypted" : "is not encrypted";
      throw new SopsError(`${path.join(".") || "a value"} ${reason}: restore it, and change it with "sops edit"`);
    }
    if (decrypted.type !== "comment") this.#hash.update(decrypted.bytes);
    return decrypted;
  }

  /** Verifies the MAC. @throws SopsError if values were changed, added, removed or reordered */
  verifyMac(): void {
    const { mac, lastModified } = this.metadata;
    const expected = this.#decrypt(mac, lastModified)?.bytes;
    const actual = Buffer.from(this.#hash.digest("hex").toUpperCase());
    if (expected?.length === actual.length && timingSafeEqual(expected, actual)) return;
    throw new SopsError('the file was changed after it was encrypted: restore it, and change it with "sops edit"');
  }

  #decrypt(text: string, additionalData: string): DecryptedValue | undefined {
    const [, data = "", iv = "", tag = "", type = ""] = VALUE.exec(text) ?? [];
    if (type === "") return undefined;
    try {
      const decipher = createDecipheriv("aes-256-gcm", this.key, Buffer.from(iv, "base64"), { authTagLength: 16 });
      decipher.setAAD(Buffer.from(additionalData)).setAuthTag(Buffer.from(tag, "base64"));
      return { bytes: Buffer.concat([decipher.update(Buffer.from(data, "base64")), decipher.final()]), type };
    } catch {
      return undefined;
    }
  }
}

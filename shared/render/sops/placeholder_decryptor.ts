/** Replaces encrypted values without decrypting them, so the result shows only what the encrypted file shows. @module */
import { Buffer } from "node:buffer";
import { type DecryptedValue, VALUE, ValueDecryptor } from "./cipher.ts";
import type { SopsMetadata } from "./metadata.ts";

export interface SopsPlaceholders {
  /** Returns the replacement of a value. Equal seeds mean equal values. `key` is the last key of the value's path. */
  create(seed: string, key: string, type: "string" | "number"): string;
  /**
   * Whether a file with this encrypted MAC may have this content. The real MAC is not verified: the author of a file
   * could replace an encrypted value with a guess, and learn from the result whether the guess is right.
   */
  matchesMac(mac: string, digest: string): boolean;
}

export class PlaceholderDecryptor extends ValueDecryptor {
  constructor(private readonly placeholders: SopsPlaceholders, metadata: SopsMetadata) {
    super(new Uint8Array(), metadata);
  }

  override tryDecrypt(text: string, path: readonly string[]): DecryptedValue | undefined {
    const [, data = "", , , type] = VALUE.exec(text) ?? [];
    if (type === undefined) return undefined;
    if (type === "comment") return { bytes: Buffer.alloc(0), type };
    // A ciphertext has the length of its value.
    if (type === "bool") {
      return { bytes: Buffer.from(Buffer.from(data, "base64").length === 4 ? "True" : "False"), type };
    }
    const isNumber = type === "int" || type === "float";
    const value = this.placeholders.create(
      `${path.join(":")} ${text}`,
      path.at(-1) ?? "",
      isNumber ? "number" : "string",
    );
    return { bytes: Buffer.from(value), type };
  }

  protected override matchesMac(digest: string): boolean {
    return this.placeholders.matchesMac(this.metadata.mac, digest);
  }
}

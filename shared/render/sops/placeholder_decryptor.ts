/** Validates a SOPS file, and replaces its values so that they show only what the encrypted file shows. @module */
import { Buffer } from "node:buffer";
import { type DecryptedValue, VALUE, ValueDecryptor } from "./cipher.ts";
import type { SopsMetadata } from "./metadata.ts";

export interface SopsPlaceholders {
  /** Returns the replacement of a value. Equal seeds mean equal values. `key` is the last key of the value's path. */
  create(seed: string, key: string, type: "string" | "number"): string;
  /** Whether a reviewed file has the same content. */
  isReviewed(content: string): boolean;
  onChangedFile(isMacVerified: boolean): void;
}

export class PlaceholderDecryptor extends ValueDecryptor {
  /** Only validates. Its values are discarded. */
  readonly #real: ValueDecryptor | undefined;
  readonly #content: unknown[];
  readonly #unencrypted: string[] = [];

  /** @param key the data key, or empty if it is unavailable */
  constructor(key: Uint8Array, metadata: SopsMetadata, private readonly placeholders: SopsPlaceholders) {
    super(new Uint8Array(), metadata);
    this.#real = key.length > 0 ? new ValueDecryptor(key, metadata) : undefined;
    this.#content = [metadata];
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

  override decryptNext(text: string, path: readonly string[], plain = text): DecryptedValue | undefined {
    this.#real?.decryptNext(text, path, plain);
    const replaced = super.decryptNext(text, path, plain);
    this.#content.push([path, text]);
    if (!replaced && text !== "") this.#unencrypted.push(plain);
    return replaced;
  }

  /**
   * The MAC does not record which values are encrypted. An author could replace one with a guess in plain text, and learn
   * from the MAC whether it is right. The MAC is therefore verified only if the unencrypted values are reviewed.
   */
  override verifyMac(): void {
    const { placeholders } = this;
    const isSafe = placeholders.isReviewed(JSON.stringify(this.#unencrypted)) || this.#unencrypted.length === 0;
    if (placeholders.isReviewed(JSON.stringify(this.#content))) return;
    if (isSafe) this.#real?.verifyMac();
    placeholders.onChangedFile(isSafe && this.#real !== undefined);
  }
}

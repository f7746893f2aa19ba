/** Encodes values for storage. Short values are stored as text, and long values are compressed. @module */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { Buffer } from "node:buffer";
import { StorageUnreadable } from "./contract.ts";

/** The minimum length for compression, in UTF-16 code units. An inventory of 5,000 objects shrinks by about 90%. */
const MIN_COMPRESSED_LENGTH = 16_384;

/** The stored form of a value, which is either the text itself or binary data that starts with a format byte. */
export type EncodedValue = string | Uint8Array;

/** The format byte of compressed values. */
const DEFLATE = 1;
/** The format byte of encrypted values. See encryption.ts. */
export const ENCRYPTED = 2;
/** The reason reported for an encrypted value when no encryption configuration is loaded. */
const NO_KEYS = "it is encrypted, and no encryption configuration was given: add --encryption-provider-config FILE";

/** Whether a problem in the report of a storage check has that reason. */
export function lacksKeys({ message }: { message: string }): boolean {
  return message.includes(NO_KEYS);
}

/**
 * Converts values to and from their stored form. The default is {@link plainCodec}, which the encryption codec wraps.
 * The methods are synchronous because they run inside a store's transaction.
 */
export interface ValueCodec {
  encode(key: string, value: string): EncodedValue;
  /**
   * Decodes a stored value. Error messages never include the value.
   * @throws Error if the data is corrupt, or StorageUnreadable if it cannot be decrypted.
   */
  decode(key: string, encoded: EncodedValue): string;
}

export const plainCodec: ValueCodec = {
  encode(_key, value) {
    if (value.length < MIN_COMPRESSED_LENGTH) return value;
    const compressed = deflateRawSync(value, { level: 1 });
    const out = new Uint8Array(compressed.length + 1);
    out[0] = DEFLATE;
    out.set(compressed, 1);
    return out;
  },
  decode(key, encoded) {
    if (typeof encoded === "string") return encoded;
    if (encoded[0] === ENCRYPTED) throw new StorageUnreadable(key, NO_KEYS);
    if (encoded[0] !== DEFLATE) throw new Error(`Cannot read a stored value: unknown format ${encoded[0]}`);
    return inflateRawSync(Buffer.from(encoded.buffer, encoded.byteOffset + 1, encoded.byteLength - 1)).toString("utf8");
  },
};

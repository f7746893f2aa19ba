/** Encodes values for storage. Short values are stored as text, and long values are compressed. @module */
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { Buffer } from "node:buffer";
import { LRUCache } from "lru-cache";
import { StorageUnreadable } from "./contract.ts";

/** The minimum length for compression, in UTF-16 code units. A Release shrinks by about 80%, and a Render by 30%. */
const MIN_COMPRESSED_LENGTH = 1_024;
/** Level 1 uses fixed Huffman codes, which cannot shrink digests or base64. Higher levels save only 3% more. */
const COMPRESSION_LEVEL = 2;

/** The stored form of a value, which is either the text itself or binary data that starts with a format byte. */
export type EncodedValue = string | Uint8Array;

/** The format byte of compressed values. */
export const DEFLATE = 1;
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
   * @param isReplaced Whether the store has a newer state of the key, so that this value never needs to be rewritten.
   * @throws Error if the data is corrupt, or StorageUnreadable if it cannot be decrypted.
   */
  decode(key: string, encoded: EncodedValue, isReplaced?: boolean): string;
}

/** A written value is soon read back, by the store's watch or by the next write. This saves decompressing it. */
const recentWrites = new LRUCache<string, { value: string; encoded: Uint8Array }>({
  maxSize: 2 * 2 ** 20,
  sizeCalculation: ({ value, encoded }) => value.length + encoded.length,
});

export const plainCodec: ValueCodec = {
  encode(key, value) {
    if (value.length < MIN_COMPRESSED_LENGTH) return value;
    const encoded = compress(value);
    recentWrites.set(key, { value, encoded });
    return encoded;
  },
  decode(key, encoded) {
    if (typeof encoded === "string") return encoded;
    if (encoded[0] === ENCRYPTED) throw new StorageUnreadable(key, NO_KEYS);
    if (encoded[0] !== DEFLATE) throw new Error(`Cannot read a stored value: unknown format ${encoded[0]}`);
    const recent = recentWrites.get(key);
    return recent && Buffer.compare(recent.encoded, encoded) === 0 ? recent.value : decompress(encoded);
  },
};

/** Returns the format byte and the compressed text. Every released version reads this format, at any length and level. */
export function compress(value: string): Uint8Array {
  const compressed = deflateRawSync(value, { level: COMPRESSION_LEVEL });
  const encoded = new Uint8Array(compressed.length + 1);
  encoded[0] = DEFLATE;
  encoded.set(compressed, 1);
  return encoded;
}

export function decompress(encoded: Uint8Array): string {
  return inflateRawSync(Buffer.from(encoded.buffer, encoded.byteOffset + 1, encoded.byteLength - 1)).toString("utf8");
}

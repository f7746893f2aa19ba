/** Maps storage keys and values to their representation in etcd. @module */
import { Buffer } from "node:buffer";
import { StorageUnreadable } from "../contract.ts";
import type { CacheChange } from "../cache/mod.ts";
import { DEFLATE, type EncodedValue, type ValueCodec } from "../value_codec.ts";

/**
 * Tags in the first byte of a stored value. Binary codec output is always tagged. Text is stored as is, so that
 * `etcdctl get` can display it, and is tagged only if it starts with one of these bytes, which JSON never does.
 */
const BINARY_TAG = 0;
const TEXT_TAG = 1;

/** The prefix of the store's internal keys. It is inside the watched range, and no storage key starts with it. */
const INTERNAL_PREFIX = "/.convoy/";
/** The name of the internal key that exists while a migration into the store is incomplete. */
export const MIGRATING = "migrating";

export class KeySpace {
  /** The first key of the store's range. `end` is its exclusive upper bound. */
  readonly first: Uint8Array;
  readonly end: Uint8Array;

  /** @param prefix The key prefix without a trailing slash, such as `/convoy`. */
  constructor(readonly prefix: string, readonly codec: ValueCodec) {
    this.first = Buffer.from(`${prefix}/`);
    this.end = computeRangeEnd(this.first);
  }

  key(key: string): Uint8Array {
    return Buffer.from(this.prefix + key);
  }

  internalKey(name: string): Uint8Array {
    return Buffer.from(this.prefix + INTERNAL_PREFIX + name);
  }

  internalRange(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const key = this.internalKey("");
    return { key, rangeEnd: computeRangeEnd(key) };
  }

  isMigrationMarker(key: Uint8Array): boolean {
    return Buffer.compare(key, this.internalKey(MIGRATING)) === 0;
  }

  /** Converts an etcd key to a storage key. Returns undefined for internal keys. */
  toStorageKey(key: Uint8Array): string | undefined {
    const text = decodeUtf8(key).slice(this.prefix.length);
    return text.startsWith(INTERNAL_PREFIX) ? undefined : text;
  }

  /** Returns the etcd range of the storage keys that are under `prefix` and greater than `afterKey`. */
  range(prefix: string, afterKey?: string): { key: Uint8Array; rangeEnd: Uint8Array } {
    const effectivePrefix = prefix === "" ? "/" : prefix;
    const start = Buffer.from(this.prefix + effectivePrefix);
    const from = afterKey === undefined ? start : Buffer.concat([Buffer.from(this.prefix + afterKey), Buffer.alloc(1)]);
    return { key: Buffer.compare(from, start) < 0 ? start : from, rangeEnd: computeRangeEnd(start) };
  }

  encode(key: string, value: string): Uint8Array {
    const encoded: EncodedValue = this.codec.encode(key, value);
    if (typeof encoded !== "string") return Buffer.concat([Buffer.of(BINARY_TAG), encoded]);
    const first = encoded.charCodeAt(0);
    return first === BINARY_TAG || first === TEXT_TAG
      ? Buffer.concat([Buffer.of(TEXT_TAG), Buffer.from(encoded)])
      : Buffer.from(encoded);
  }

  /** Decodes a value read from etcd. @throws StorageUnreadable if it is corrupt or cannot be decrypted. */
  decode(key: string, bytes: Uint8Array, isReplaced = false): string {
    try {
      if (bytes[0] === BINARY_TAG) return this.codec.decode(key, bytes.subarray(1), isReplaced);
      return this.codec.decode(key, decodeUtf8(bytes[0] === TEXT_TAG ? bytes.subarray(1) : bytes), isReplaced);
    } catch (error) {
      if (error instanceof StorageUnreadable) throw error;
      throw new StorageUnreadable(key, `the stored bytes are corrupt (${(error as Error).message})`);
    }
  }

  /** Converts an etcd value to a cache change. A decoding error is recorded in the change instead of being thrown. */
  toCacheChange(key: string, bytes: Uint8Array, isReplaced = false): CacheChange {
    try {
      return { key, value: this.decode(key, bytes, isReplaced) };
    } catch (error) {
      return { key, value: "", unreadable: error as Error };
    }
  }
}

/** Returns the codec's output within an etcd value, if it is compressed and not encrypted. */
export function findCompressed(bytes: Uint8Array): Uint8Array | undefined {
  return bytes[0] === BINARY_TAG && bytes[1] === DEFLATE ? bytes.subarray(1) : undefined;
}

function decodeUtf8(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("utf8");
}

/** Returns the exclusive upper bound of the keys that start with `prefix`. */
function computeRangeEnd(prefix: Uint8Array): Uint8Array {
  const end = Buffer.from(prefix);
  for (let i = end.length - 1; i >= 0; i--) {
    if (end[i]! < 0xff) {
      end[i]!++;
      return end.subarray(0, i + 1);
    }
  }
  return Buffer.alloc(1);
}

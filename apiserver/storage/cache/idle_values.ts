/** The smaller forms in which the cache holds values that have not changed recently. @module */
import { Buffer } from "node:buffer";
import { GROUP, RENDERS } from "../../../shared/api/mod.ts";
import type { StoredValue } from "../contract.ts";
import { compress, decompress } from "../value_codec.ts";

/** Renders are most of a store, and old ones are rarely read. */
const SUMMARIZED_PREFIX = `/${GROUP}/${RENDERS.plural}/`;
/** Shorter values stay text, because decompressing them would dominate the cost of a list. */
const MIN_COMPRESSED_LENGTH = 4_096;

/** Stands for a value that only the backend has. `value` is the summary that `ListOptions.needsValue` describes. */
export class Summary implements StoredValue {
  constructor(readonly key: string, readonly value: string, readonly revision: number) {}
}

/** Decompresses on access, so that a list does not hold the text of all its items at once. */
class CompressedValue implements StoredValue {
  /** Readers access one value several times in a row. */
  static #lastRead: { source: CompressedValue; text: string } | undefined;
  /** One character per byte. A string has less overhead than a buffer, and does not retain the backend's response. */
  readonly #data: string;

  constructor(readonly key: string, data: Uint8Array, readonly revision: number) {
    this.#data = Buffer.from(data.buffer, data.byteOffset, data.length).toString("latin1");
  }

  get value(): string {
    if (CompressedValue.#lastRead?.source !== this) {
      CompressedValue.#lastRead = { source: this, text: decompress(Buffer.from(this.#data, "latin1")) };
    }
    return CompressedValue.#lastRead.text;
  }
}

interface ShrinkOptions {
  /** The result of `compress` for the value, if the caller has it. */
  compressed?: Uint8Array | undefined;
  /** Lets equal summaries, such as those of one Release's Renders, share a string. */
  summaries?: Map<string, string>;
}

/** Returns the form in which a value is cached while it is not in the history. */
export function shrinkValue(stored: StoredValue, { compressed, summaries }: ShrinkOptions = {}): StoredValue {
  if (stored instanceof Summary || stored instanceof CompressedValue) return stored;
  const { key, value, revision } = stored;
  const summary = key.startsWith(SUMMARIZED_PREFIX) ? summarize(value) : undefined;
  if (summary !== undefined) return new Summary(key, summaries?.getOrInsert(summary, summary) ?? summary, revision);
  if (value.length < MIN_COMPRESSED_LENGTH) return stored;
  return new CompressedValue(key, compressed ?? compress(value), revision);
}

/** Returns undefined for a terminating or malformed object, which its readers must see in full. */
export function summarize(json: string): string | undefined {
  try {
    const { namespace, labels, ownerReferences, deletionTimestamp } = JSON.parse(json).metadata;
    if (deletionTimestamp !== undefined) return undefined;
    return JSON.stringify({ metadata: { namespace, labels, ownerReferences } });
  } catch {
    return undefined;
  }
}

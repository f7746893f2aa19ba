/**
 * Decompresses multi-frame Zstandard streams. The runtime's decoder stops after the first frame and does not detect
 * truncation. This module therefore finds frame boundaries from the block headers and decompresses each frame
 * separately.
 * @module
 */
import { Buffer } from "node:buffer";
import { pipeline } from "node:stream/promises";
import { createZstdDecompress } from "node:zlib";

const MAGIC = 0xfd2fb528;
/** The magic number of skippable frames. The low four bits can have any value. */
const SKIPPABLE_MAGIC = 0x184d2a50;
/** The lengths of the dictionary ID and content size fields, indexed by their two-bit flags in the frame header. */
const DICTIONARY_BYTES = [0, 1, 2, 4];
const SIZE_BYTES = [0, 2, 4, 8];

/** Reports whether the data starts with a four-byte Zstandard magic number. */
export function isZstd(head: Uint8Array): boolean {
  const magic = head.length < 4 ? 0 : Buffer.from(head).readUInt32LE(0);
  return magic === MAGIC || isSkippable(magic);
}

/** Decompresses all frames. @throws Error if a frame is corrupt, is truncated or needs more than 128 MiB of memory */
export async function* unpackZstd(parts: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const input = new ByteReader(parts[Symbol.asyncIterator]());
  while (!await input.isAtEnd()) {
    const start = await input.read(4);
    const magic = start.readUInt32LE(0);
    if (isSkippable(magic)) await input.skip((await input.read(4)).readUInt32LE(0));
    else if (magic !== MAGIC) throw new Error("Unexpected data between zstd frames");
    else {
      const unzip = createZstdDecompress();
      const piping = pipeline(readFrame(start, input), unzip);
      // Prevent an unhandled rejection. The read loop below throws the same error.
      piping.catch(() => {});
      for await (const part of unzip) yield part;
      await piping;
    }
  }
}

function isSkippable(magic: number): boolean {
  return magic >>> 4 === SKIPPABLE_MAGIC >>> 4;
}

/** Yields the header, blocks and checksum of one frame. */
async function* readFrame(start: Buffer, input: ByteReader): AsyncGenerator<Buffer> {
  const descriptor = await input.read(1);
  const flags = descriptor[0]!;
  const isSingle = (flags & 0x20) !== 0;
  const size = SIZE_BYTES[flags >> 6]! || (isSingle ? 1 : 0);
  yield Buffer.concat([start, descriptor, await input.read((isSingle ? 0 : 1) + DICTIONARY_BYTES[flags & 3]! + size)]);
  for (let isLast = false; !isLast;) {
    const head = await input.read(3);
    const block = head.readUIntLE(0, 3);
    isLast = (block & 1) !== 0;
    // A run-length encoded block stores a single byte, regardless of its declared size.
    const isRepeated = ((block >> 1) & 3) === 1;
    yield Buffer.concat([head, await input.read(isRepeated ? 1 : block >> 3)]);
  }
  if ((flags & 4) !== 0) yield await input.read(4);
}

/** Reads exact byte counts from a stream of chunks. */
class ByteReader {
  #rest: Buffer = Buffer.alloc(0);
  constructor(private readonly parts: AsyncIterator<Uint8Array>) {}

  async isAtEnd(): Promise<boolean> {
    while (this.#rest.length === 0) if (!await this.#fill()) return true;
    return false;
  }

  async read(bytes: number): Promise<Buffer> {
    const parts: Buffer[] = [];
    for (let missing = bytes; missing > 0;) {
      if (await this.isAtEnd()) throw new Error("Truncated zstd frame");
      const part = this.#rest.subarray(0, missing);
      parts.push(part);
      missing -= part.length;
      this.#rest = this.#rest.subarray(part.length);
    }
    return Buffer.concat(parts);
  }

  async skip(bytes: number): Promise<void> {
    for (let missing = bytes; missing > 0;) missing -= (await this.read(Math.min(missing, 65_536))).length;
  }

  async #fill(): Promise<boolean> {
    const { value, done } = await this.parts.next();
    if (!done) this.#rest = Buffer.from(value.buffer, value.byteOffset, value.length);
    return !done;
  }
}

/** Reads text from files and streams, up to a size limit. @module */
import { Buffer } from "node:buffer";
import { decodeText, TextError } from "./decode.ts";

const MIB = 2 ** 20;
/** The default limit, which is meant for configuration files. */
const MAX_BYTES = 16 * MIB;

/** Reads and decodes a file. @throws TextError, or the error of `Deno.open` */
export async function readTextFile(path: string, maxBytes: number = MAX_BYTES): Promise<string> {
  using file = await Deno.open(path);
  return await readTextStream(file.readable, path, maxBytes);
}

/** Like {@link readTextFile}, but blocks. */
export function readTextFileSync(path: string, maxBytes: number = MAX_BYTES): string {
  using file = Deno.openSync(path);
  const chunks = new Chunks(path, maxBytes);
  const buffer = new Uint8Array(64 * 1024);
  for (let count; (count = file.readSync(buffer)) !== null;) chunks.add(buffer.slice(0, count));
  return chunks.decode();
}

/** Reads at most the first 64 MiB of a file, which is the limit for manifests, to search its text. */
export function readFileStart(path: string): Buffer {
  using file = Deno.openSync(path);
  const data = Buffer.allocUnsafe(Math.min(file.statSync().size, 64 * MIB));
  let length = 0;
  for (let count; (count = file.readSync(data.subarray(length)));) length += count;
  return data.subarray(0, length);
}

/** Reads and decodes a stream, such as standard input. `name` is used in errors. @throws TextError */
export async function readTextStream(
  stream: AsyncIterable<Uint8Array>,
  name: string,
  maxBytes: number = MAX_BYTES,
): Promise<string> {
  const chunks = new Chunks(name, maxBytes);
  for await (const chunk of stream) chunks.add(chunk);
  return chunks.decode();
}

/** Counts bytes as they arrive, because the size of a pipe is not known in advance. */
class Chunks {
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  constructor(private readonly name: string, private readonly maxBytes: number) {}

  add(chunk: Uint8Array): void {
    this.#bytes += chunk.length;
    if (this.#bytes > this.maxBytes) {
      throw new TextError(`the file exceeds the limit of ${this.maxBytes / MIB} MiB; use a smaller file`, this.name);
    }
    this.#chunks.push(chunk);
  }

  decode(): string {
    return decodeText(Buffer.concat(this.#chunks), this.name);
  }
}

/** Reads a stream of text chunks completely or by line. @module */
import { Buffer } from "node:buffer";
import type { ByteLimit } from "../contract.ts";

/** Joins all chunks. The stream is canceled as soon as it exceeds the limit. */
export async function joinChunks(chunks: AsyncIterable<string>, limit?: ByteLimit): Promise<string> {
  const text = new TextBuffer(limit);
  for await (const chunk of chunks) text.add(chunk);
  return text.take();
}

/**
 * Yields the lines of a stream, including an unterminated last line. Empty lines are skipped unless `keepEmpty` is set.
 * Runs in linear time. The stream is canceled as soon as a line exceeds the limit.
 */
export async function* streamLines(
  chunks: AsyncIterable<string> | Iterable<string>,
  limit?: ByteLimit,
  { keepEmpty = false } = {},
): AsyncIterable<string> {
  const text = new TextBuffer(limit);
  for await (const chunk of chunks) {
    let from = 0;
    for (let at = chunk.indexOf("\n"); at >= 0; at = chunk.indexOf("\n", from)) {
      text.add(chunk.slice(from, at));
      const line = text.take();
      from = at + 1;
      if (keepEmpty || line.trim() !== "") yield line;
    }
    if (from < chunk.length) text.add(from === 0 ? chunk : chunk.slice(from));
  }
  const rest = text.take();
  if (rest.trim() !== "") yield rest;
}

class TextBuffer {
  #parts: string[] = [];
  #bytes = 0;
  constructor(private readonly limit: ByteLimit | undefined) {}

  add(part: string): void {
    if (this.limit && (this.#bytes += Buffer.byteLength(part)) > this.limit.max) throw this.limit.error();
    this.#parts.push(part);
  }

  take(): string {
    const text = this.#parts.length === 1 ? this.#parts[0]! : this.#parts.join("");
    this.#parts = [];
    this.#bytes = 0;
    return text;
  }
}

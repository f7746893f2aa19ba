/** Decodes bytes to text without ever substituting replacement characters. @module */
import { unlessThrown } from "../errors/mod.ts";

/** A file cannot be read as text. The message names the file, the cause and the fix, and never quotes the content. */
export class TextError extends Error {
  override readonly name = "TextError";
  constructor(
    /** The cause and the fix, without the file. */
    readonly problem: string,
    readonly file: string,
  ) {
    super(`${file}: ${problem}`);
  }
}

/** Returns the cause of a failed read, for a message that already names the file. */
export function describeReadError(error: unknown): string {
  return error instanceof TextError ? error.problem : (error as Error).message;
}

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, as kubectl does. The byte order mark is removed.
 * @param file the name to use in the error, such as a path or `Secret shop/db key values.yaml`
 * @throws TextError for any other encoding
 */
export function decodeText(data: Uint8Array, file: string): string {
  const encoding = !isUtf16(data) ? "utf-8" : data[0] === 0xff ? "utf-16le" : "utf-16be";
  const text = unlessThrown(TypeError, () => new TextDecoder(encoding, { fatal: true }).decode(data));
  // The decoder accepts UTF-32, and UTF-16 without a byte order mark, but turns their zero bytes into NUL characters. A
  // NUL in the first two characters reveals these encodings.
  if (text === undefined || text.slice(0, 2).includes("\0")) {
    throw new TextError("the file is not UTF-8 text; save it as UTF-8", file);
  }
  return text;
}

/** Whether the data starts with a UTF-16 byte order mark. */
export function isUtf16(data: Uint8Array): boolean {
  return ["fffe", "feff"].includes(data.subarray(0, 2).toHex());
}

/** Like {@link decodeText}, for data that need not be text. Returns undefined if it is not. */
export function tryDecodeText(data: Uint8Array): string | undefined {
  return unlessThrown(TextError, () => decodeText(data, ""));
}

/** Searches undecoded text for a short, non-empty pattern. Deno's `Buffer.includes` is many times slower. */
export function includesBytes(data: Uint8Array, pattern: Uint8Array): boolean {
  // A Buffer overrides the native indexOf.
  const bytes = new Uint8Array(data.buffer, data.byteOffset, data.length);
  for (let at = bytes.indexOf(pattern[0]!); at >= 0; at = bytes.indexOf(pattern[0]!, at + 1)) {
    let matched = 1;
    while (matched < pattern.length && bytes[at + matched] === pattern[matched]) matched++;
    if (matched === pattern.length) return true;
  }
  return false;
}

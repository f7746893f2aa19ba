/** Decodes bytes to text without ever substituting replacement characters. @module */
import { isUtf8 } from "node:buffer";
import { unlessThrown } from "../errors/mod.ts";

/** A file cannot be read as text. The message names the file, the cause and the fix, and never quotes the content. */
export class TextError extends Error {
  override readonly name = "TextError";
  constructor(
    /** The cause and the fix, without the file. */
    readonly problem: string,
    readonly file: string,
    /** The line of the first invalid byte, starting at 1, or 0 if the problem concerns the entire file. */
    readonly line = 0,
  ) {
    super(`${file}${line > 0 ? `:${line}` : ""}: ${problem}`);
  }
}

/** Returns the cause of a failed read, for a message that already names the file. */
export function describeReadError(error: unknown): string {
  if (!(error instanceof TextError)) return (error as Error).message;
  return error.line > 0 ? `line ${error.line}: ${error.problem}` : error.problem;
}

/** Formats that are recognized by their first bytes, in hexadecimal. Some of them are also valid UTF-8 or UTF-16. */
const SIGNATURES: readonly [start: RegExp, problem: string][] = [
  [/^(fffe0000|0000feff|(?!00)..000000|000000(?!00))/, "the file is UTF-32; save it as UTF-8"],
  [/^(((?!00)..00){2}|(00(?!00)..){2})/, "the file looks like UTF-16 without a byte order mark; save it as UTF-8"],
  [/^(1f8b|28b52ffd|504b0304)/, "the file is compressed or an archive, not text; unpack it"],
];

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark, as kubectl does. The byte order mark is removed.
 * @param file the name to use in the error, such as a path or `Secret shop/db key values.yaml`
 * @throws TextError for any other encoding
 */
export function decodeText(data: Uint8Array, file: string): string {
  const start = data.subarray(0, 4).toHex();
  const signature = SIGNATURES.find(([pattern]) => pattern.test(start));
  if (signature) throw new TextError(signature[1], file);
  const encoding = start.startsWith("fffe") ? "utf-16le" : start.startsWith("feff") ? "utf-16be" : "utf-8";
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(data);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    if (encoding !== "utf-8") {
      throw new TextError("the file starts as UTF-16, but is truncated or mixes encodings; save it as UTF-8", file);
    }
    const likely = data.includes(0) ? "binary data or partly UTF-16" : "Windows-1252 or another legacy encoding";
    const problem = `the file is not UTF-8 text, and is probably ${likely}; save it as UTF-8`;
    throw new TextError(problem, file, findInvalidLine(data));
  }
}

/** Whether the data starts with a UTF-16 byte order mark. */
export function isUtf16(data: Uint8Array): boolean {
  return ["fffe", "feff"].includes(data.subarray(0, 2).toHex());
}

/** Like {@link decodeText}, for data that need not be text. Returns undefined if it is not. */
export function tryDecodeText(data: Uint8Array): string | undefined {
  return unlessThrown(TextError, () => decodeText(data, ""));
}

function findInvalidLine(data: Uint8Array): number {
  let line = 1;
  for (let start = 0, end; (end = data.indexOf(10, start)) >= 0 && isUtf8(data.subarray(start, end)); start = end + 1) {
    line++;
  }
  return line;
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

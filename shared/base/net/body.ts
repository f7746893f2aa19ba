/** Limits the size of responses while they are received. @module */

/** A response exceeded its size limit. The rest of it was not read. */
export class ResponseTooLargeError extends Error {
  override readonly name = "ResponseTooLargeError";
  /** @param subject What was received and from which server, such as `the response from example.com`. */
  constructor(subject: string, readonly maxBytes: number) {
    super(`${subject} exceeds the limit of ${formatByteLimit(maxBytes)}`);
  }
}

/** Formats a limit exactly, in the largest unit that divides it. */
export function formatByteLimit(bytes: number): string {
  const power = [3, 2, 1].find((power) => bytes > 0 && bytes % 1024 ** power === 0) ?? 0;
  return `${bytes / 1024 ** power} ${["bytes", "KiB", "MiB", "GiB"][power]}`;
}

/** Yields the chunks of a stream, and cancels it once they exceed `maxBytes`. @throws ResponseTooLargeError */
export async function* limitBytes(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  maxBytes: number,
  subject: string,
): AsyncGenerator<Uint8Array> {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new ResponseTooLargeError(subject, maxBytes);
    yield chunk;
  }
}

/** Reports whether JSON text has more than about `max` values, without parsing it. Small values take the most memory. */
export function hasMoreValues(json: string, max: number): boolean {
  if (json.length <= max) return false;
  let values = 0;
  let inString = false;
  for (let i = 0; i < json.length && values <= max; i++) {
    const char = json[i];
    if (char === '"') inString = !inString;
    else if (char === "\\") i++;
    else if (!inString && (char === "," || char === "{" || char === "[")) values++;
  }
  return values > max;
}

/** Returns undefined if the text is not JSON, or has more than `maxValues` values. */
export function parseLimitedJson(text: string, maxValues: number): unknown {
  try {
    return hasMoreValues(text, maxValues) ? undefined : JSON.parse(text);
  } catch {
    return undefined;
  }
}

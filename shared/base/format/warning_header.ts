/** Parses the `Warning` response header, a comma-separated list of `299 - "text"` entries. @module */

/** Returns the warning messages in a header. Malformed entries are skipped. */
export function parseWarnings(header: string | undefined): string[] {
  if (!header) return [];
  // The runtime provides one character per header byte, and servers encode warnings as UTF-8.
  const isBytes = [...header].every((c) => c.charCodeAt(0) < 0x100);
  const text = isBytes ? new TextDecoder().decode(Uint8Array.from(header, (c) => c.charCodeAt(0))) : header;
  return [...text.matchAll(/\b\d{3} \S+ "((?:[^"\\]|\\.)*)"/g)].map((m) => m[1]!.replace(/\\(.)/g, "$1"));
}

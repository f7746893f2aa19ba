/** Computes and sorts keys. @module */
import { createHash } from "node:crypto";

/** Returns the digest in hexadecimal. */
export function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}

export function sortByKey<T>(map: ReadonlyMap<string, T>): [string, T][] {
  return [...map].sort(([a], [b]) => a < b ? -1 : 1);
}

/** Parses `NAME` or `NAMESPACE/NAME`. */
export function parseReference(text: string): { namespace?: string; name: string } {
  const at = text.indexOf("/");
  return at < 0 ? { name: text } : { namespace: text.slice(0, at), name: text.slice(at + 1) };
}

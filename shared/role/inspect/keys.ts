/** The Secret with which API servers and the `inspect` role authenticate each other. An API server creates it. @module */
import { Buffer } from "node:buffer";
import type { Secret } from "../../api/mod.ts";

export const INSPECT_SECRET = "convoy-inspect";
/** The name in the role's serving certificate. All replicas share it, because their addresses change. */
export const INSPECT_SERVER_NAME = "convoy-inspect";

const FIELDS = ["ca.crt", "server.crt", "server.key", "client.crt", "client.key"] as const;

/** PEM blocks. The key of the CA is discarded, so it signs no other certificate. */
export type InspectKeys = Record<typeof FIELDS[number], string>;

/** Returns undefined if a field is missing. */
export function parseInspectKeys({ data = {} }: Secret): InspectKeys | undefined {
  if (!FIELDS.every((field) => data[field])) return undefined;
  return Object.fromEntries(
    FIELDS.map((field) => [field, Buffer.from(data[field]!, "base64").toString()]),
  ) as InspectKeys;
}

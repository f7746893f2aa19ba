/** Decrypts the SOPS binary format, which stores a file's bytes as a single JSON value. @module */
import { isObject, type JsonObject, parseJsonObject } from "../../base/json/mod.ts";
import type { Keyring } from "./keyring.ts";
import { readMetadata } from "./metadata.ts";
import type { Decrypted } from "./structured.ts";

interface BinaryEnvelope {
  data: string;
  sops: JsonObject;
}

/** Parses the envelope. Returns undefined if the text is not in the SOPS binary format. */
export function parseBinaryEnvelope(text: string): BinaryEnvelope | undefined {
  if (!/^\s*\{/.test(text)) return undefined;
  const value = parseJsonObject(text);
  if (!value || Object.keys(value).some((key) => key !== "data" && key !== "sops")) return undefined;
  const { data, sops } = value;
  return typeof data === "string" && isObject(sops) ? { data, sops } : undefined;
}

/** Decrypts the file's bytes and verifies the MAC. @throws SopsError */
export async function decryptBinary(
  { data, sops }: BinaryEnvelope,
  identities: Keyring,
): Promise<Decrypted<Uint8Array>> {
  const metadata = readMetadata(sops);
  const decryptor = await identities.createDecryptor(metadata);
  const content = decryptor.decryptNext(data, ["data"])?.bytes ?? new Uint8Array();
  decryptor.verifyMac();
  return { content, secrets: [content.toString()] };
}

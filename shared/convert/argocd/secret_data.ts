/** Reads the Secrets in which Argo CD stores repositories and clusters. @module */
import { Buffer } from "node:buffer";
import { tryDecodeText } from "../../base/text/mod.ts";
import type { Fields } from "../fields.ts";

export const SECRET_TYPE_LABEL = "argocd.argoproj.io/secret-type";

/** Returns the position of a key, in `stringData` if it is there. */
export function findSecretKey(secret: Fields, key: string): Fields {
  const plain = secret.at("stringData").key(key);
  const encoded = secret.at("data").key(key);
  if (plain.has()) encoded.ignore("");
  return plain.has() ? plain : encoded;
}

/** Returns the text of a key, or undefined if it is missing, empty, not text or encrypted with SOPS. */
export function readEntry(secret: Fields, key: string): string | undefined {
  const entry = findSecretKey(secret, key);
  const value = String(entry.value() ?? "");
  if (value.startsWith("ENC[")) return undefined;
  return (entry.path.startsWith("data") ? tryDecodeText(Buffer.from(value, "base64")) : value)?.trim() || undefined;
}

/** Marks the fields as read that every such Secret has. */
export function ignoreSecretType(secret: Fields): void {
  secret.ignore("type", "sops", "immutable");
  secret.at("metadata.labels").key(SECRET_TYPE_LABEL).ignore("");
}

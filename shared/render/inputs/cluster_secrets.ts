import { Buffer } from "node:buffer";
import { stringifyJson } from "../../base/json/mod.ts";
import { findSecretNames } from "../../masking/mod.ts";
import type { RenderContent } from "../pipeline/mod.ts";

/**
 * Records the values from Secrets on the target cluster that the objects contain outside of Secrets, plain or as base64.
 * Diffs and messages then mask them like looked-up ones.
 */
export function withClusterSecrets<T extends RenderContent>(content: T, secrets: readonly string[]): T {
  if (secrets.length === 0) return content;
  const visible = stringifyJson(content.objects.map((object) => object.kind === "Secret" ? object.metadata : object));
  const found = secrets.flatMap((secret) => [secret, Buffer.from(secret).toString("base64")])
    .filter((secret) => visible.includes(JSON.stringify(secret).slice(1, -1)));
  return { ...content, lookedUpSecrets: [...new Set([...content.lookedUpSecrets ?? [], ...found])] };
}

/** Records the map keys and names that were made from Secret inputs, so that messages and drift reports omit them. */
export function withSecretNames<T extends RenderContent>(content: T, secrets: readonly string[]): T {
  const isMasked = (name: string): boolean => content.lookedUpSecrets?.some((secret) => name.includes(secret)) ?? false;
  const found = findSecretNames(content.objects, secrets).filter((name) => !isMasked(name));
  if (found.length === 0) return content;
  return { ...content, lookedUpSecrets: [...new Set([...content.lookedUpSecrets ?? [], ...found])] };
}

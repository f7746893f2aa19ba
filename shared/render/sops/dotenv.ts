/** Decrypts dotenv files, in which SOPS stores its metadata as variables with the prefix `sops_`. @module */
import { type JsonObject, type JsonValue, setKey } from "../../base/json/mod.ts";
import type { Keyring } from "./keyring.ts";
import { readMetadata } from "./metadata.ts";
import type { Decrypted } from "./structured.ts";

const METADATA_PREFIX = "sops_";

export function isDotenv(text: string): boolean {
  return /^sops_mac=/m.test(text);
}

/** Decrypts the values and comments, and removes the SOPS metadata. @throws SopsError */
export async function decryptDotenv(text: string, identities: Keyring): Promise<Decrypted<string>> {
  // Git may have converted the line ends. In an unconverted file, a carriage return is part of a value.
  const lineEnd = /^sops_mac=.*(\r\n?)/m.exec(text)?.[1] ?? "\n";
  const lines = text.split(lineEnd).filter((line) => line !== "").map((line) => {
    const at = line.startsWith("#") ? 0 : line.indexOf("=");
    return { name: line.slice(0, Math.max(at, 0)), value: line.slice(at + 1).replaceAll("\\n", "\n"), line };
  });
  const metadata = readMetadata(unflatten(lines.filter(({ name }) => name.startsWith(METADATA_PREFIX))));
  const decryptor = await identities.createDecryptor(metadata);
  const out: string[] = [];
  const secrets: string[] = [];
  for (const { name, value, line } of lines) {
    if (name.startsWith(METADATA_PREFIX)) continue;
    const decrypted = name === "" ? decryptor.tryDecrypt(value, []) : decryptor.decryptNext(value, [name]);
    const plain = decrypted?.bytes.toString();
    if (plain !== undefined && name !== "") secrets.push(plain);
    out.push(plain === undefined ? line : `${name}${name === "" ? "#" : "="}${plain.replaceAll("\n", "\\n")}`);
  }
  decryptor.verifyMac();
  return { content: out.map((line) => `${line}\n`).join(""), secrets };
}

/** Rebuilds nested metadata from flattened names. For example, `age__list_0__map_enc` becomes `{age: [{enc}]}`. */
function unflatten(lines: readonly { name: string; value: string }[]): JsonObject {
  const lists = new Map<string, Map<number, JsonObject>>();
  const out: [string, JsonValue][] = [];
  for (const { name, value } of lines) {
    const [, list, index, key] = /^sops_(\w{1,64}?)__list_(\d+)__map_(\w+)$/.exec(name) ?? [];
    if (list === undefined) {
      out.push([name.slice(METADATA_PREFIX.length), value]);
      continue;
    }
    const items = lists.get(list) ?? new Map<number, JsonObject>();
    const item = items.get(Number(index)) ?? {};
    setKey(item, key!, value);
    lists.set(list, items.set(Number(index), item));
  }
  return Object.fromEntries([...out, ...[...lists].map(([name, items]) => [name, [...items.values()]])]);
}

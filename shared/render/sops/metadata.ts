/** Parses a file's SOPS metadata, which lists its recipients and selects its encrypted values. @module */
import { RE2JS } from "re2js";
import { asString } from "../../base/json_fields/mod.ts";
import { isObject, type JsonObject } from "../../base/json/mod.ts";
import { SopsError } from "./error.ts";
import { readServiceKeys, type ServiceKey } from "./service_keys.ts";

export interface SopsMetadata {
  /** The data key, encrypted for each age recipient. */
  age: readonly { recipient: string; enc: string }[];
  pgp: readonly { fingerprint: string; enc: string }[];
  serviceKeys: readonly ServiceKey[];
  /** Describes the file's keys that Convoy cannot use. */
  unsupported: readonly string[];
  lastModified: string;
  mac: string;
  macOnlyEncrypted: boolean;
  /** Reports whether the value at a key path is encrypted. Returns undefined if the file selects values by comment. */
  isEncrypted(path: readonly string[]): boolean | undefined;
}

/** Parses the `sops` entry of a file. @throws SopsError for multiple key groups or an invalid regular expression */
export function readMetadata(sops: JsonObject): SopsMetadata {
  const groups = Array.isArray(sops.key_groups) ? sops.key_groups.filter(isObject) : [];
  if (groups.length > 1) {
    throw new SopsError("the file uses several key groups, which is not supported: encrypt it with a single key group");
  }
  const keys = groups[0] ?? sops;
  const list = (name: string) => (Array.isArray(keys[name]) ? keys[name] : []).filter(isObject);
  return {
    age: list("age").map(({ recipient, enc }) => ({ recipient: asString(recipient), enc: asString(enc) })),
    pgp: list("pgp").map(({ fp, enc }) => ({ fingerprint: asString(fp), enc: asString(enc) })),
    ...readServiceKeys(list),
    lastModified: asString(sops.lastmodified),
    mac: asString(sops.mac),
    macOnlyEncrypted: sops.mac_only_encrypted === true || sops.mac_only_encrypted === "true",
    isEncrypted: parseEncryptionRule(sops),
  };
}

/** Returns the rule that selects encrypted values. The rule is matched against every key in a value's path. */
function parseEncryptionRule(sops: JsonObject): SopsMetadata["isEncrypted"] {
  const getOption = (name: string) => asString(sops[name]) || undefined;
  if (getOption("encrypted_comment_regex") ?? getOption("unencrypted_comment_regex")) return () => undefined;
  const encryptedRegex = getOption("encrypted_regex");
  const unencryptedRegex = getOption("unencrypted_regex");
  if (encryptedRegex ?? unencryptedRegex) {
    const pattern = compile((encryptedRegex ?? unencryptedRegex)!);
    return (path) => path.some((key) => pattern.matcher(key).find()) === (encryptedRegex !== undefined);
  }
  const encryptedSuffix = getOption("encrypted_suffix");
  if (encryptedSuffix) return (path) => path.some((key) => key.endsWith(encryptedSuffix));
  const unencryptedSuffix = getOption("unencrypted_suffix") ?? "_unencrypted";
  return (path) => !path.some((key) => key.endsWith(unencryptedSuffix));
}

/** Compiles with RE2, which has Go's syntax and matches in linear time. */
function compile(regex: string): RE2JS {
  try {
    return RE2JS.compile(regex);
  } catch {
    throw new SopsError("the file's encrypted_regex or unencrypted_regex is not a valid regular expression");
  }
}

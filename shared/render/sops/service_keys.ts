/**
 * Parses the cloud and Vault keys in SOPS metadata. A file's author controls them, so each field that determines where a
 * request goes is validated and is part of the ID that the allowlist matches. Other fields are dropped.
 * @module
 */
import { isObject, type JsonObject } from "../../base/json/mod.ts";

export type Provider = "kms" | "gcp_kms" | "azure_kv" | "hc_vault";

export interface ServiceKey {
  provider: Provider;
  /** The key as the sops command line names it. */
  id: string;
  /** The validated entry of the metadata, including the encrypted data key. */
  entry: JsonObject;
}

/** One path segment. It cannot be `.` or `..`. */
const NAME = String.raw`\w[\w.-]{0,254}`;
const PATH = `${NAME}(/${NAME}){0,9}`;
const HOST = String.raw`[a-zA-Z0-9][a-zA-Z0-9.-]{0,252}(:\d{1,5})?`;
const ARN = String.raw`arn:aws[a-z-]{0,20}`;

interface Format {
  title: string;
  /** The pattern of each field. A missing field is matched as "". */
  fields: Record<string, string>;
  id(entry: Record<string, string>): string;
}

const FORMATS: Readonly<Record<Provider, Format>> = {
  kms: {
    title: "AWS KMS",
    fields: {
      arn: String.raw`${ARN}:kms:[a-z0-9-]{1,40}:\d{12}:(key|alias)/${PATH}`,
      role: String.raw`(${ARN}:iam::\d{12}:role/[\w+=,.@/-]{1,512})?`,
    },
    id: ({ arn, role }) => role ? `${arn}+${role}` : arn!,
  },
  gcp_kms: {
    title: "GCP KMS",
    fields: { resource_id: `projects/${NAME}/locations/${NAME}/keyRings/${NAME}/cryptoKeys/${NAME}` },
    id: (key) => key.resource_id!,
  },
  azure_kv: {
    title: "Azure Key Vault",
    fields: { vault_url: `https://${HOST}/?`, name: NAME, version: `(${NAME})?` },
    id: (key) => `${key.vault_url!.replace(/\/$/, "")}/keys/${key.name}/${key.version}`,
  },
  hc_vault: {
    title: "Vault",
    fields: { vault_address: `https?://${HOST}/?`, engine_path: PATH, key_name: NAME },
    id: (key) => `${key.vault_address!.replace(/\/$/, "")}/v1/${key.engine_path}/keys/${key.key_name}`,
  },
};

/**
 * @param list returns the metadata's entries for a provider
 * @returns the valid keys, and a description of the others
 */
export function readServiceKeys(
  list: (provider: string) => JsonObject[],
): { serviceKeys: ServiceKey[]; unsupported: string[] } {
  const serviceKeys: ServiceKey[] = [];
  const unsupported = new Set(list("hckms").length > 0 ? ["Huawei KMS"] : []);
  for (const [provider, { title, fields, id }] of Object.entries(FORMATS) as [Provider, Format][]) {
    const patterns = Object.entries(fields).map(([name, pattern]) => [name, new RegExp(`^(${pattern})$`)] as const);
    for (const raw of list(provider)) {
      const entry = Object.fromEntries(patterns.map(([name]) => [name, String(raw[name] ?? "")]));
      const invalid = patterns.find(([name, pattern]) => !pattern.test(entry[name]!));
      if (invalid) unsupported.add(`a key of ${title} with an invalid ${invalid[0]}`);
      else {
        const context = provider === "kms" ? { context: readContext(raw) } : {};
        serviceKeys.push({ provider, id: id(entry), entry: { ...entry, ...context, enc: String(raw.enc ?? "") } });
      }
    }
  }
  return { serviceKeys, unsupported: [...unsupported] };
}

/** Returns the encryption context of an AWS key. A dotenv file stores it as flattened names. */
function readContext(key: JsonObject): JsonObject {
  const prefix = "context__map_";
  const entries = isObject(key.context)
    ? Object.entries(key.context)
    : Object.entries(key).filter(([name]) => name.startsWith(prefix)).map(([n, v]) => [n.slice(prefix.length), v]);
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
}

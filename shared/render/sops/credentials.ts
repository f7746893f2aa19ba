/** Turns the credentials in a decryption Secret, in Flux's format, into variables for the sops program. @module */
import { parseYaml, YamlError } from "../../base/yaml/mod.ts";
import { SopsError } from "./error.ts";
import type { Provider } from "./service_keys.ts";
import { unlessThrown } from "../../base/errors/mod.ts";
import { asRecord } from "../../base/json_fields/mod.ts";

interface CredentialFormat {
  /** The name of the Secret's key. */
  key: string;
  /** Patterns of the variables that carry the identity of Convoy's own process. */
  inheritEnv: string[];
  /** Describes valid content. */
  expected: string;
  /** Returns undefined if the content is invalid. */
  toEnv(text: string): Record<string, string> | undefined;
}

const TOKEN = /^[!-~]+$/;
const NAME = /^\w[\w.-]*$/;

export const CREDENTIALS: Readonly<Record<Provider, CredentialFormat>> = {
  hc_vault: {
    key: "sops.vault-token",
    inheritEnv: ["VAULT_*"],
    expected: "a Vault token",
    toEnv: (text) => TOKEN.test(text.trim()) ? { VAULT_TOKEN: text.trim() } : undefined,
  },
  kms: {
    key: "sops.aws-kms",
    inheritEnv: ["AWS_*"],
    expected: "YAML with aws_access_key_id and aws_secret_access_key",
    toEnv: (text) =>
      readFields(text, {
        AWS_ACCESS_KEY_ID: ["aws_access_key_id", NAME],
        AWS_SECRET_ACCESS_KEY: ["aws_secret_access_key", TOKEN],
        AWS_SESSION_TOKEN: ["aws_session_token", /^[!-~]*$/],
      }),
  },
  azure_kv: {
    key: "sops.azure-kv",
    inheritEnv: ["AZURE_*"],
    expected: "YAML with tenantId, clientId and clientSecret",
    toEnv: (text) =>
      readFields(text, {
        AZURE_TENANT_ID: ["tenantId", NAME],
        AZURE_CLIENT_ID: ["clientId", NAME],
        AZURE_CLIENT_SECRET: ["clientSecret", TOKEN],
      }),
  },
  gcp_kms: {
    key: "sops.gcp-kms",
    inheritEnv: ["GOOGLE_*", "CLOUDSDK_*"],
    expected: "the JSON key of a service account",
    // Other types and fields can name a file, a URL or a program, so they are not passed on.
    toEnv(text) {
      const account = readFields(text, {
        type: ["type", /^service_account$/],
        client_email: ["client_email", TOKEN],
        private_key_id: ["private_key_id", /^\w*$/],
        private_key: ["private_key", /^-----BEGIN /],
      });
      return account && { GOOGLE_CREDENTIALS: JSON.stringify(account) };
    },
  },
};

export const CREDENTIAL_KEYS: readonly string[] = Object.values(CREDENTIALS).map(({ key }) => key);

/** Returns the variables for a provider, or none if the Secret has no credentials for it. @throws SopsError */
export function readProviderVariables(
  provider: Provider,
  secret: Readonly<Record<string, string>>,
): Record<string, string> {
  const { key, expected, toEnv } = CREDENTIALS[provider];
  const text = secret[key];
  const env = text === undefined ? {} : toEnv(text);
  if (env) return env;
  throw new SopsError(`the key "${key}" of the decryption Secret is invalid: it must contain ${expected}`);
}

function readFields(
  text: string,
  fields: Record<string, [field: string, pattern: RegExp]>,
): Record<string, string> | undefined {
  const document = asRecord(unlessThrown(YamlError, () => parseYaml(text).value));
  const found: Record<string, string> = {};
  for (const [name, [field, pattern]] of Object.entries(fields)) {
    found[name] = String(document[field] ?? "");
    if (!pattern.test(found[name])) return undefined;
  }
  return found;
}

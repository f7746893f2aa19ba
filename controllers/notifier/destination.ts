/** Reads and checks the address and the credentials of a Notification. @module */
import { parseSecretHeaders } from "../common/mod.ts";
import { Buffer } from "node:buffer";
import type { Notification, Secret } from "../../shared/api/mod.ts";
import type { HostAllowlist } from "../../shared/base/net/mod.ts";
import { readTls, SecretValues, type TlsSettings } from "../common/remote/mod.ts";
import { NotificationFailure } from "./failure.ts";

const API_URLS: Partial<Record<string, string>> = {
  GitHub: "https://api.github.com",
  GitLab: "https://gitlab.com/api/v4",
};
/** The minimum of the Standard Webhooks specification. */
const MIN_KEY_BYTES = 24;

export interface Destination {
  /** The webhook's URL, or the base URL of the API. Even its host can be secret. */
  url: URL;
  tls: TlsSettings;
  signingKey?: Uint8Array;
  headers?: Record<string, string>;
  /** The fields that the Secret adds to a custom body. */
  fields?: Record<string, string>;
}

/** @throws NotificationFailure, or SourceFailure for an invalid key */
export function readDestination(
  { metadata, spec }: Notification,
  secret: Secret | undefined,
  hosts: HostAllowlist,
): Destination {
  const title = `Secret ${metadata.namespace}/${spec.secretRef.name}`;
  if (!secret) {
    throw new NotificationFailure("SecretMissing", `${title} not found: create it or correct spec.secretRef`);
  }
  const values = new SecretValues(secret);
  const read = (key: string): string => values.text(key)?.trim() ?? "";
  const readRequired = (key: string): string => {
    if (read(key)) return read(key);
    throw new NotificationFailure("SecretMissing", `${title} needs the key "${key}" for the type ${spec.type}`);
  };
  const invalid = (key: string, expected: string): NotificationFailure =>
    new NotificationFailure("SecretInvalid", `The key "${key}" of ${title} must be ${expected}`);
  const allow = (url: URL | null, subject: string): Destination => {
    if (url && hosts.allows(url)) return { url, tls: readTls(values) };
    throw new NotificationFailure(
      "HostNotAllowed",
      `The host, port or scheme of ${subject} is not allowed: correct it, or ask the operator to add it to --notification-hosts`,
    );
  };

  if (spec.commitStatus) {
    const appUrl = read("token") ? "" : read("githubAppBaseURL");
    if (appUrl) allow(URL.parse(appUrl), `the key "githubAppBaseURL" of ${title}`);
    const { apiURL = appUrl || API_URLS[spec.type]! } = spec.commitStatus;
    return allow(URL.parse(apiURL), "spec.commitStatus.apiURL");
  }
  const url = URL.parse(readRequired("url"));
  if (!url || url.username || url.password) throw invalid("url", "a URL without a user name or password");
  const destination = allow(url, `the URL in ${title}`);
  if (spec.type !== "Webhook") return destination;
  destination.headers = parseSecretHeaders(
    read("headers"),
    title,
    (text) => new NotificationFailure("SecretInvalid", text),
  );
  destination.fields = Object.fromEntries(
    values.keys().filter((key) => key.startsWith("body.")).map((key) => [key.slice("body.".length), read(key)]),
  );
  if (spec.webhook && !read("signingKey")) return destination;
  const [, encoded = ""] = /^(?:whsec_)?([A-Za-z0-9+/]+={0,2})$/.exec(readRequired("signingKey")) ?? [];
  const signingKey = Buffer.from(encoded, "base64");
  if (signingKey.length >= MIN_KEY_BYTES) return { ...destination, signingKey };
  throw invalid("signingKey", `at least ${MIN_KEY_BYTES} bytes in base64, as from "openssl rand -base64 32"`);
}

/** Reads the login and the TLS settings of a Secret. Each reader throws SourceFailure (SecretMissing, SecretInvalid). @module */
import { Buffer } from "node:buffer";
import type { SecretValues } from "./secret.ts";

export interface Login {
  username?: string;
  password?: string;
  /** A token that is sent directly, without a token exchange. */
  bearerToken?: string;
}

export interface TlsSettings {
  /** Additional CA certificates in PEM format. */
  ca?: string;
  /** The client certificate and private key in PEM format. */
  client?: { cert: string; key: string };
}

/** Reads `bearerToken`, or else `username` and `password`. Without `defaultUsername`, both are required. */
export function readLogin(values: SecretValues, defaultUsername?: string): Login | undefined {
  const token = readToken(values, "bearerToken");
  if (token) return token;
  const password = values.line("password");
  if (password === undefined) {
    if (values.line("username") !== undefined) throw values.missing("password");
    return undefined;
  }
  const username = values.line("username") ?? defaultUsername;
  if (username === undefined) throw values.missing("username");
  if (username.includes(":")) throw values.invalid("username", "a colon");
  return { username, password };
}

/** Like {@link readLogin}, but `token` comes first, so that one Secret can have different logins for Git and an API. */
export function readApiLogin(values: SecretValues, defaultUsername?: string): Login | undefined {
  const token = readToken(values, "token");
  if (token) return token;
  // The password of an SSH login decrypts its key, and must not be sent.
  return values.keys().includes("identity") ? readToken(values, "bearerToken") : readLogin(values, defaultUsername);
}

function readToken(values: SecretValues, key: string): Login | undefined {
  const bearerToken = values.text(key)?.trim();
  if (!bearerToken) return undefined;
  if (/\p{Cc}/u.test(bearerToken)) throw values.invalid(key, "a line break or control character");
  if (!/^[!-~]+$/.test(bearerToken)) throw values.invalid(key, "a space or non-ASCII character");
  return { bearerToken };
}

/** Returns the Authorization header, or undefined for anonymous access. */
export function formatAuthorization(login: { bearerToken: string }): string;
export function formatAuthorization(login?: Login): string | undefined;
export function formatAuthorization({ bearerToken, username, password }: Login = {}): string | undefined {
  if (bearerToken) return `Bearer ${bearerToken}`;
  if (username === undefined || password === undefined) return undefined;
  return `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
}

/** Reads `ca.crt`, `tls.crt` and `tls.key`, or `caFile`, `certFile` and `keyFile`. */
export function readTls(values: SecretValues): TlsSettings {
  const found: TlsSettings = {};
  const ca = values.get("ca.crt", "caFile");
  if (ca?.trim()) {
    if (!ca.includes("-----BEGIN CERTIFICATE-----")) throw values.invalid("ca.crt", "no PEM certificate");
    found.ca = ca;
  }
  const cert = values.get("tls.crt", "certFile");
  const key = values.get("tls.key", "keyFile");
  if (!cert && !key) return found;
  if (!cert) throw values.missing("tls.crt");
  if (!key) throw values.missing("tls.key");
  if (!cert.includes("-----BEGIN CERTIFICATE-----")) throw values.invalid("tls.crt", "no PEM certificate");
  if (!/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(key)) throw values.invalid("tls.key", "no PEM private key");
  if (/ENCRYPTED/.test(key)) throw values.invalid("tls.key", "an encrypted private key; remove the passphrase");
  return { ...found, client: { cert, key } };
}

/** Reads registry and chart repository credentials from a Secret. @module */
import { Buffer } from "node:buffer";
import { type Login, readLogin, readTls, type SecretValues, SourceFailure, type TlsSettings } from "../common/mod.ts";

/** The authentication and TLS settings for a host. */
export interface Credentials extends Login, TlsSettings {
  /** An OAuth2 refresh token, which is used instead of a password. */
  identityToken?: string;
  /** The suffix of the Docker credential helper that provides the login. */
  helper?: string;
  /** Why a configured helper provided no login, and how to find the cause. Reported if access is denied. */
  missingLogin?: string;
}

/**
 * Reads a login (`bearerToken`, `username` and `password`, or `.dockerconfigjson`) and TLS settings (`ca.crt`,
 * `tls.crt` and `tls.key`, or `caFile`, `certFile` and `keyFile`). The Secret must provide at least one of them.
 * @param location The host, port and path that select the `.dockerconfigjson` entry.
 * @throws SourceFailure (SecretMissing, SecretInvalid)
 */
export function readCredentials(values: SecretValues, location: { host: string; path: string }): Credentials {
  if (values.name === undefined) return {};
  const found: Credentials = { ...readTls(values), ...readLogin(values) ?? readDockerConfig(values, location) };
  if (Object.keys(found).length > 0) return found;
  throw new SourceFailure(
    "SecretMissing",
    `Cannot use Secret ${values.name}: it has neither username and password nor .dockerconfigjson nor ca.crt; add one`,
  );
}

const CONFIG = ".dockerconfigjson";

interface DockerAuth {
  auth?: unknown;
  username?: unknown;
  password?: unknown;
  identitytoken?: unknown;
  registrytoken?: unknown;
}

/** Normalizes a registry name. Docker stores the login for `registry-1.HOST` under the legacy name `index.HOST`. */
function registryName(location: string): string {
  return location.replace(/^(?:index|registry-1)\./, "");
}

/** Normalizes a key of `auths` or `credHelpers`, which may be a URL. */
function entryName(key: string): string {
  return registryName(key.replace(/^https?:\/\//i, "").replace(/\/v[12]\/?$/, "").replace(/\/$/, ""));
}

/**
 * Reads the most specific matching entry: `host/team/app`, then `host/team`, then `host`. If that has no login,
 * `credHelpers` or else `credsStore` names a helper.
 */
function readDockerConfig(values: SecretValues, location: { host: string; path: string }): Credentials {
  const text = values.get(CONFIG);
  if (text === undefined) return {};
  let config: { auths?: unknown; credHelpers?: unknown; credsStore?: unknown };
  try {
    config = { ...JSON.parse(text) };
  } catch {
    throw values.invalid(CONFIG, "invalid JSON");
  }
  const { auths, credHelpers, credsStore } = config;
  if (!auths && !credHelpers && !credsStore) throw values.invalid(CONFIG, 'no "auths", "credHelpers" or "credsStore"');
  const fullPath = `${registryName(location.host)}/${location.path}/`;
  let best: { key: string; auth: DockerAuth } | undefined;
  for (const [name, auth] of Object.entries(auths ?? {})) {
    const key = entryName(name);
    if (typeof auth !== "object" || auth === null || !fullPath.startsWith(`${key}/`)) continue;
    if (!best || key.length > best.key.length) best = { key, auth };
  }
  const login = best && readDockerAuth(values, best.auth);
  if (login) return login;
  const helper =
    Object.entries(credHelpers ?? {}).find(([name]) => entryName(name) === registryName(location.host))?.[1] ??
      credsStore;
  if (helper) {
    if (typeof helper === "string" && /^[\w.-]{1,100}$/.test(helper)) return { helper };
    throw values.invalid(CONFIG, "an invalid credential helper name");
  }
  if (!best) {
    const hint = `add one, or correct the host in spec.url`;
    throw new SourceFailure(
      "SecretMissing",
      `Cannot use Secret ${values.name}: its ${CONFIG} has no entry for ${location.host}; ${hint}`,
    );
  }
  throw values.invalid(CONFIG, "an entry with neither a username and password nor a credential helper");
}

function readDockerAuth(values: SecretValues, entry: DockerAuth): Credentials | undefined {
  const text = (value: unknown) => typeof value === "string" && value !== "" ? value : undefined;
  const bearerToken = text(entry.registrytoken);
  const identityToken = text(entry.identitytoken);
  if (bearerToken) return { bearerToken };
  let username = text(entry.username);
  let password = text(entry.password);
  const auth = text(entry.auth);
  if (auth) {
    const plain = Buffer.from(auth, "base64").toString("utf8").replace(/\0+$/, "");
    const colon = plain.indexOf(":");
    if (colon < 0) throw values.invalid(CONFIG, 'an "auth" that is not base64-encoded user:password');
    username = plain.slice(0, colon);
    password = plain.slice(colon + 1);
  }
  if (identityToken) return { identityToken, ...(username ? { username } : {}) };
  return username && password ? { username, password } : undefined;
}

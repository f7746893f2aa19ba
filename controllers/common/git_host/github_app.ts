/** Exchanges the key of a GitHub App for short-lived installation tokens. @module */
import { Buffer } from "node:buffer";
import { createPrivateKey } from "node:crypto";
import { SignJWT } from "jose";
import { LRUCache } from "lru-cache";
import type { Secret } from "../../../shared/api/mod.ts";
import { type HttpResponse, sendRequest } from "../../../shared/base/net/mod.ts";
import { type Clock, limitEntries } from "../../../shared/base/runtime/mod.ts";
import { orAbort } from "../../../shared/kube/client/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import {
  connectionFailure,
  formatAuthorization,
  getHostLimit,
  printable,
  readTls,
  SecretValues,
  SourceFailure,
  type TlsSettings,
} from "../remote/mod.ts";
import { GitHostError } from "./client.ts";

/** GitHub's tokens last one hour. They are renewed early, so that none expires during a fetch. */
const LIFETIME_MS = 3_600_000;
const RENEW_BEFORE_MS = 600_000;

type Permissions = Readonly<Record<string, "read" | "write">>;

interface App {
  id: string;
  privateKey: string;
  installation: { id: string } | { owner: string };
  /** The base URL of the REST API, ending in a slash. */
  api: string;
  tls: TlsSettings;
}

/** Caches installation tokens. Secrets with the same key and installation share one. */
export class GitHubApps {
  readonly #tokens = new LRUCache<string, { token: Promise<string>; renewAt: number }>(limitEntries(10_000));

  /** @param permissions what the tokens may do */
  constructor(private readonly clock: Clock, private readonly permissions: Permissions = { contents: "read" }) {}

  /**
   * Calls `fetch` with the Secret to use for a repository. A GitHub App's Secret is given a token as its password.
   * @throws SourceFailure, or the abort reason.
   */
  async withLogin<T>(
    secret: Secret | undefined,
    url: string,
    signal: AbortSignal,
    fetch: (login: Secret | undefined) => Promise<T>,
  ): Promise<T> {
    const values = new SecretValues(secret);
    const app = readApp(values, url);
    if (!secret || !app) return await fetch(secret);
    // A namespace with a host limit shares neither a token nor a denial with others.
    const key = sha256(JSON.stringify([app, getHostLimit()?.namespace]));
    const encode = (text: string) => Buffer.from(text).toString("base64");
    const token = await orAbort(this.#getToken(key, app), signal);
    try {
      return await fetch({
        ...secret,
        data: { ...secret.data, username: encode("x-access-token"), password: encode(token) },
      });
    } catch (error) {
      // The token may have been revoked.
      if (error instanceof SourceFailure && error.reason === "AuthFailed") this.#tokens.delete(key);
      if (error instanceof GitHostError && error.status === 401) this.#tokens.delete(key);
      throw error;
    }
  }

  #getToken(key: string, app: App): Promise<string> {
    const cached = this.#tokens.get(key);
    const now = this.clock.monotonic();
    if (cached && now < cached.renewAt) return cached.token;
    const entry = {
      renewAt: now + LIFETIME_MS - RENEW_BEFORE_MS,
      token: requestToken(app, this.permissions, this.clock).then(({ token, expiresAt }) => {
        const renewAt = this.clock.monotonic() + expiresAt - this.clock.now() - RENEW_BEFORE_MS;
        if (renewAt < entry.renewAt) entry.renewAt = renewAt;
        return token;
      }),
    };
    entry.token.catch(() => entry.renewAt = 0);
    this.#tokens.set(key, entry);
    return entry.token;
  }
}

/** Reads the keys that Flux defines. Returns undefined if the Secret has none, or has another login for this URL. */
function readApp(values: SecretValues, url: string): App | undefined {
  const repository = /^https?:/i.test(url) ? URL.parse(url) : null;
  const hasApp = values.keys().some((key) => key.startsWith("githubApp"));
  if (!repository || !hasApp || values.line("password") || values.line("bearerToken")) return undefined;
  const read = (key: string) => {
    const value = values.line(key)?.trim();
    if (value === undefined || /^\w[\w.-]*$/.test(value)) return value;
    throw values.invalid(key, "characters other than letters, digits, dots and hyphens");
  };
  const id = read("githubAppID");
  const privateKey = values.get("githubAppPrivateKey");
  const installationId = read("githubAppInstallationID");
  const owner = read("githubAppInstallationOwner");
  const installation = installationId ? { id: installationId } : owner && { owner };
  if (!id) throw values.missing("githubAppID");
  if (!installation) throw values.missing("githubAppInstallationID");
  if (!privateKey) throw values.missing("githubAppPrivateKey");
  if (!isRsaKey(privateKey)) {
    throw values.invalid("githubAppPrivateKey", "no unencrypted RSA private key of at least 2048 bits in PEM format");
  }
  const api = URL.parse((values.line("githubAppBaseURL") ?? "https://api.github.com").replace(/\/?$/, "/"));
  if (!api || !/^https?:$/.test(api.protocol) || api.href !== api.origin + api.pathname) {
    throw values.invalid("githubAppBaseURL", "no URL of the form https://HOST/api/v3");
  }
  // The author of a GitRepository may have no permission to read the Secret, and must not receive a token instead.
  if (
    repository.protocol !== api.protocol || ![repository.hostname, `api.${repository.hostname}`].includes(api.hostname)
  ) {
    const detail = `its GitHub App belongs to ${api.origin}, so its tokens are not sent to ${repository.origin}`;
    const hint = 'correct that address, or set the key "githubAppBaseURL" to https://HOST/api/v3';
    throw new SourceFailure("SecretInvalid", `Cannot use Secret ${values.name}: ${detail}; ${hint}`);
  }
  return { id, privateKey, installation, api: api.href, tls: readTls(values) };
}

function isRsaKey(pem: string): boolean {
  try {
    const key = createPrivateKey(pem);
    return key.asymmetricKeyType === "rsa" && (key.asymmetricKeyDetails?.modulusLength ?? 0) >= 2048;
  } catch {
    return false;
  }
}

/** Requests a token with only these permissions. `expiresAt` is NaN if the response omits it. */
async function requestToken(
  app: App,
  permissions: Permissions,
  clock: Clock,
): Promise<{ token: string; expiresAt: number }> {
  const now = Math.floor(clock.now() / 1000);
  const { installation } = app;
  // GitHub recommends backdating for clock drift, and rejects an expiry that is more than 10 minutes ahead.
  const jwt = await new SignJWT({ iss: app.id, iat: now - 60, exp: now + 300 })
    .setProtectedHeader({ alg: "RS256", typ: "JWT" }).sign(createPrivateKey(app.privateKey));
  const send = (path: string, body?: object) =>
    sendRequest(app.api + path, {
      ...app.tls,
      hosts: getHostLimit(),
      clock,
      headers: {
        accept: "application/vnd.github+json",
        authorization: formatAuthorization({ bearerToken: jwt }),
        "content-type": "application/json",
      },
      ...(body ? { method: "POST", body: JSON.stringify(body) } : {}),
    }).catch((error: Error) => {
      const cause = connectionFailure(error, new URL(app.api).host);
      if (cause.reason === "HostDenied") throw cause;
      const reason = cause.reason === "HostUnreachable" ? cause.reason : "CertificateInvalid";
      throw failure(app, reason, `${printable(error.message)}; check the network, githubAppBaseURL and ca.crt`);
    });
  let id: string | number;
  if ("id" in installation) id = installation.id;
  else {
    let response = await send(`orgs/${installation.owner}/installation`);
    if (response.status === 404) response = await send(`users/${installation.owner}/installation`);
    id = Number(readResponse(app, response)["id"]);
  }
  const response = await send(`app/installations/${id}/access_tokens`, { permissions });
  if (response.status === 422) {
    const needed = Object.entries(permissions).map(([name, access]) => `${name}: ${access}`).join(", ");
    throw failure(app, "AuthFailed", `HTTP 422; give the app the permissions ${needed}`);
  }
  const { token, expires_at } = readResponse(app, response);
  if (typeof token !== "string" || !/^[\x21-\x7e]+$/.test(token)) {
    throw failure(app, "FetchFailed", "the response contains no token; check githubAppBaseURL");
  }
  return { token, expiresAt: Date.parse(String(expires_at)) };
}

const STATUS_HINTS: Record<number, string> = {
  401: "check githubAppID, githubAppPrivateKey and this machine's clock",
  403: "check that the installation is not suspended or rate limited",
  404: "check githubAppInstallationID or githubAppInstallationOwner, and that the app is installed",
};

/** Returns the JSON object of a successful response. Errors never quote the body, since the server is user-chosen. */
function readResponse(app: App, { status, text, retryAfterMs }: HttpResponse): Record<string, unknown> {
  const hint = STATUS_HINTS[status];
  if (hint) throw failure(app, "AuthFailed", `HTTP ${status}; ${hint}`, retryAfterMs);
  if (status > 201) throw failure(app, "FetchFailed", `HTTP ${status}; the request will be retried`, retryAfterMs);
  try {
    return { ...JSON.parse(text) };
  } catch {
    throw failure(app, "FetchFailed", "the response is not JSON; check githubAppBaseURL");
  }
}

function failure({ api }: App, reason: SourceFailure["reason"], detail: string, retryAfterMs?: number): SourceFailure {
  const message = `Cannot get a GitHub App token from ${new URL(api).host}: ${detail}`;
  return new SourceFailure(reason, message, { retryAfterMs });
}

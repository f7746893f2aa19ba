/** Calls the URLs in Secrets. No error contains a part of the Secret, not even the host, or of a response body. @module */
import { parseSecretHeaders } from "../../common/mod.ts";
import { LRUCache } from "lru-cache";
import { type Secret, SECRETS } from "../../../shared/api/mod.ts";
import {
  formatByteLimit,
  type HostAllowlist,
  type HttpResponse,
  parseLimitedJson,
  ResponseTooLargeError,
  sendRequest,
} from "../../../shared/base/net/mod.ts";
import { cacheClock, type Clock, limitEntries } from "../../../shared/base/runtime/mod.ts";
import { ignoreNotFound, keyOf, type KubeClient, type ObjectKey } from "../../../shared/kube/client/mod.ts";
import { describeRequestError } from "../../common/mod.ts";
import {
  formatAuthorization,
  readApiLogin,
  readTls,
  SecretValues,
  SourceFailure,
  type TlsSettings,
} from "../../common/remote/mod.ts";
import { CheckError, REQUEST_TIMEOUT_MS } from "./probe.ts";
import { describeQueryError, MAX_RESPONSE_BYTES, MAX_RESPONSE_VALUES, type PrometheusGet } from "./prometheus_api.ts";

/** The queries for many clusters share one read of their Secret. */
const SECRET_CACHE_MS = 2_000;

interface Endpoint {
  url: URL;
  headers: Record<string, string>;
  tls: TlsSettings;
}

export class SecretEndpoints {
  readonly #cache: LRUCache<string, Promise<Endpoint>>;

  constructor(private readonly deps: { client: KubeClient; clock: Clock }, private readonly hosts: HostAllowlist) {
    const perf = cacheClock(deps.clock);
    this.#cache = new LRUCache({ ...limitEntries(1000), ttl: SECRET_CACHE_MS, ttlResolution: 0, perf });
  }

  /** @throws CheckError */
  async get(secret: ObjectKey, signal: AbortSignal): Promise<HttpResponse> {
    return await this.#send(secret, await this.#resolve(secret), 2 ** 20, signal);
  }

  connectPrometheus(secret: ObjectKey): PrometheusGet {
    return async (path, parameters, signal) => {
      const endpoint = await this.#resolve(secret);
      const url = new URL(endpoint.url);
      url.pathname = url.pathname.replace(/\/$/, "") + path;
      parameters.forEach((value, name) => url.searchParams.set(name, value));
      const { status, text } = await this.#send(secret, { ...endpoint, url }, MAX_RESPONSE_BYTES, signal);
      if (status !== 200) throw new CheckError(describeQueryError(status) ?? describeStatusCode("Prometheus", status));
      return parseLimitedJson(text, MAX_RESPONSE_VALUES);
    };
  }

  async #send(secret: ObjectKey, endpoint: Endpoint, maxBytes: number, signal: AbortSignal): Promise<HttpResponse> {
    const { url, headers, tls } = endpoint;
    const { clock } = this.deps;
    try {
      return await sendRequest(url, { headers, ...tls, maxBytes, timeoutMs: REQUEST_TIMEOUT_MS, clock, signal });
    } catch (error) {
      const cause = error instanceof ResponseTooLargeError
        ? `the response exceeds ${formatByteLimit(maxBytes)}`
        : describeRequestError(error);
      throw new CheckError(`Cannot get the URL in Secret ${keyOf({ metadata: secret })}: ${cause}`);
    }
  }

  #resolve(secret: ObjectKey): Promise<Endpoint> {
    const key = keyOf({ metadata: secret });
    const endpoint = this.#cache.get(key) ?? this.#read(secret, `Secret ${key}`);
    if (!this.#cache.has(key)) this.#cache.set(key, endpoint);
    return endpoint;
  }

  async #read(key: ObjectKey, title: string): Promise<Endpoint> {
    const secret = await ignoreNotFound(this.deps.client.get<Secret>(SECRETS, key));
    if (!secret) throw new CheckError(`${title} not found: create it or correct secretRef`);
    try {
      return this.#toEndpoint(new SecretValues(secret), title);
    } catch (error) {
      throw error instanceof SourceFailure ? new CheckError(error.message) : error;
    }
  }

  #toEndpoint(values: SecretValues, title: string): Endpoint {
    const url = URL.parse(values.text("url") ?? "");
    if (!url || url.username || url.password) {
      throw new CheckError(`The key "url" of ${title} must be a URL without a user name or password`);
    }
    if (!this.hosts.allows(url)) {
      throw new CheckError(
        `The host, port or scheme of the URL in ${title} is not allowed: correct it, or ask the operator to add it to --notification-hosts`,
      );
    }
    const authorization = formatAuthorization(readApiLogin(values));
    const custom = parseSecretHeaders(values.text("headers") ?? "", title, (text) => new CheckError(text));
    const headers = { accept: "application/json", ...custom, ...(authorization && { authorization }) };
    return { url, headers, tls: readTls(values) };
  }
}

export function describeStatusCode(subject: string, status: number): string {
  const summary = `${subject} responded with status ${status}`;
  if (status >= 300 && status < 400) return `${summary}: redirects are not followed, so use the final URL`;
  return [401, 403, 404].includes(status) ? `${summary}: check the url and the credentials in the Secret` : summary;
}

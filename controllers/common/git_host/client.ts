/** Sends requests to a Git host. It follows no redirect and no link, so credentials go only to the configured address. @module */
import { Buffer } from "node:buffer";
import { LRUCache } from "lru-cache";
import * as z from "zod";
import type { GitHostType } from "../../../shared/api/mod.ts";
import {
  formatByteLimit,
  HostDeniedError,
  type HttpResponse,
  MAX_RETRY_AFTER_MS,
  parseLimitedJson,
  ResponseTooLargeError,
  sendRequest,
  type SessionOptions,
} from "../../../shared/base/net/mod.ts";
import { type Clock, redactText } from "../../../shared/base/runtime/mod.ts";
import { describeRequestError } from "../outgoing.ts";
import { printable } from "../remote/failure.ts";

const TIMEOUT_MS = 15_000;
const PAGE_SIZE = 100;
const MAX_PAGES = 50;
const MAX_BYTES = 16 * 2 ** 20;
const MAX_VALUES = 500_000;
const refusal = z.object({ message: z.string().optional(), error_description: z.string().optional() });

/** The message contains no credentials. Of a response body, it has only the reason for a refusal. */
export class GitHostError extends Error {
  override readonly name = "GitHostError";
  /** @param status the HTTP status, or 0 without a usable response */
  constructor(message: string, readonly status = 0, readonly retryAfterMs = 0) {
    super(message);
  }
}

interface Page<T> {
  value: T;
  /** The query of the next page. */
  next: string | undefined;
}

/** What successive clients of one repository share. */
export interface ResponseCache {
  pages: LRUCache<string, Page<unknown> & { etag: string }>;
  /** The monotonic time until which the host has asked for no requests. */
  notBefore: number;
}

export function createResponseCache(): ResponseCache {
  return { pages: new LRUCache({ max: MAX_PAGES }), notBefore: -Infinity };
}

export interface GitHostOptions {
  type: GitHostType;
  apiURL: string;
  repository: string;
  authorization: string | undefined;
  tls: Pick<SessionOptions, "ca" | "client">;
  /** A request that it denies throws HostDeniedError. */
  hosts?: SessionOptions["hosts"];
  cache?: ResponseCache;
  /** Whether Convoy replaces the token before it expires, as for a GitHub App. */
  renewsToken?: boolean;
  /** Runs each write when it is its turn. */
  pace?: ((write: () => Promise<HttpResponse>) => Promise<HttpResponse>) | undefined;
  clock: Clock;
  signal: AbortSignal;
}

/** Paths are relative to the base URL of the API. Each method throws GitHostError, or the abort reason. */
export class GitHostClient {
  readonly type: GitHostType;
  /** The path of the repository. */
  readonly root: string;
  readonly #cache: ResponseCache;
  #expiryHeader: string | null = null;

  constructor(private readonly options: GitHostOptions) {
    const { type, repository, cache } = options;
    this.type = type;
    this.root = type === "GitLab" ? `projects/${encodeURIComponent(repository)}` : `repos/${repository}`;
    this.#cache = cache ?? createResponseCache();
  }

  async request<T>(method: string, path: string, schema: z.ZodType<T>, body?: object): Promise<T> {
    return this.parse(await this.send(method, path, body), schema);
  }

  /** Reads all pages. Items can be missing if the list changes in the meantime. */
  async list<T>(path: string, filter: Record<string, string>, item: z.ZodType<T>): Promise<T[]> {
    const query = new URLSearchParams({ ...filter, [this.type === "Gitea" ? "limit" : "per_page"]: `${PAGE_SIZE}` });
    const items: T[] = [];
    for (let page = 0; page < MAX_PAGES; page++) {
      const { value, next } = await this.#getPage(`${path}?${query}`, z.array(item).max(MAX_PAGES * PAGE_SIZE));
      items.push(...value);
      if (next === undefined) return items;
      // Behind a proxy, a link has the server's public address, so only its query is used.
      new URLSearchParams(next).forEach((value, name) => query.set(name, value));
    }
    throw new GitHostError(`The ${this.type} endpoint returned a list of more than ${MAX_PAGES} pages`);
  }

  async listFirstPage<T>(path: string, item: z.ZodType<T>): Promise<T[]> {
    return (await this.#getPage(`${path}?per_page=${PAGE_SIZE}`, z.array(item))).value;
  }

  /** Returns when the token expires, in ms since the epoch. GitHub says so in each response, and Gitea's tokens never do. */
  async getTokenExpiry(): Promise<number | undefined> {
    if (this.options.renewsToken) return undefined;
    let time = this.#expiryHeader;
    if (this.type === "GitLab") {
      const response = await this.send("GET", "personal_access_tokens/self");
      // Only an access token may make this request.
      if (response.status >= 400 && response.status <= 404) return undefined;
      time = this.parse(response, z.object({ expires_at: z.string().nullable() })).expires_at;
    }
    return Date.parse(time ?? "") || undefined;
  }

  /** Returns a response of any status. */
  send(method: string, path: string, body?: object): Promise<HttpResponse> {
    const { pace } = this.options;
    const send = (): Promise<HttpResponse> => this.#send(method, path, body);
    return pace && method !== "GET" ? pace(send) : send();
  }

  async #send(method: string, path: string, body?: object, etag?: string): Promise<HttpResponse> {
    const { type, apiURL, authorization, tls, hosts, clock, signal } = this.options;
    const wait = this.#cache.notBefore - clock.monotonic();
    if (wait > 0) throw new GitHostError(`The rate limit of the ${type} endpoint is exhausted`, 429, wait);
    const response = await sendRequest(`${apiURL.replace(/\/+$/, "")}/${path}`, {
      ...tls,
      hosts,
      method,
      headers: {
        accept: type === "GitHub" ? "application/vnd.github+json" : "application/json",
        ...(authorization && { authorization }),
        ...(body && { "content-type": "application/json" }),
        ...(etag && { "if-none-match": etag }),
      },
      body: body && JSON.stringify(body),
      maxBytes: MAX_BYTES,
      timeoutMs: TIMEOUT_MS,
      clock,
      signal,
    }).catch((error: unknown) => {
      signal.throwIfAborted();
      if (error instanceof HostDeniedError) throw error;
      throw new GitHostError(
        error instanceof ResponseTooLargeError
          ? `The response of the ${type} endpoint exceeds ${formatByteLimit(MAX_BYTES)}`
          : `Cannot reach the ${type} endpoint: ${describeRequestError(error)}`,
      );
    });
    this.#cache.notBefore = clock.monotonic() + getRequestedDelay(response, clock.now());
    this.#expiryHeader = response.headers.get("github-authentication-token-expiration");
    return response;
  }

  /** Returns the body of a successful response. */
  parse<T>(response: HttpResponse, schema: z.ZodType<T>): T {
    const { status, text } = response;
    if (status >= 300) {
      const delay = getRequestedDelay(response, this.options.clock.now());
      throw new GitHostError(
        `The ${this.type} endpoint responded with status ${status}${this.quoteReason(response)}`,
        status,
        delay,
      );
    }
    const result = schema.safeParse(parseLimitedJson(text, MAX_VALUES));
    if (result.success) return result.data;
    throw new GitHostError(`The response of the ${this.type} endpoint is incomplete or has an unexpected format`);
  }

  /** Returns the host's own reason for a refusal as ` ("REASON")`, or "" unless the response has one in the format of a Git host. */
  quoteReason({ status, text }: HttpResponse): string {
    const { data } = refusal.safeParse(status >= 400 && status < 500 ? parseLimitedJson(text, 100) : undefined);
    let reason = data?.error_description ?? data?.message ?? "";
    const [scheme, credential = ""] = this.options.authorization?.split(" ") ?? [];
    const password = scheme === "Basic" ? Buffer.from(credential, "base64").toString().replace(/^[^:]*:/, "") : "";
    for (const secret of [credential, password].filter(Boolean)) reason = reason.replaceAll(secret, "[redacted]");
    return reason && ` ("${printable(redactText(reason), 300)}")`;
  }

  async #getPage<T>(path: string, schema: z.ZodType<T[]>): Promise<Page<T[]>> {
    const { pages } = this.#cache;
    const cached = pages.get(path);
    const response = await this.#send("GET", path, undefined, cached?.etag);
    if (cached && response.status === 304) return cached as Page<T[]>;
    const value = this.parse(response, schema);
    const next = /<[^<>?]*\?([^<>]*)>\s*;[^,<]*\brel="?next\b/i.exec(response.headers.get("link") ?? "")?.[1];
    const etag = response.headers.get("etag");
    // A full last page can get a successor without a change of its ETag.
    if (etag && (next !== undefined || value.length < PAGE_SIZE)) pages.set(path, { etag, value, next });
    else pages.delete(path);
    return { value, next };
  }
}

/** GitHub's minimum wait after a secondary rate limit. */
const RATE_LIMIT_MS = 60_000;

/** Returns the ms to wait before the next request. A successful response can also have used up the quota. */
export function getRequestedDelay({ status, text, retryAfterMs, headers }: HttpResponse, now: number): number {
  const read = (name: string): string | null => headers.get(`x-ratelimit-${name}`) ?? headers.get(`ratelimit-${name}`);
  const reset = read("remaining") === "0" ? Number(read("reset")) * 1000 : 0;
  const minimum = status === 429 || (status === 403 && /rate limit/i.test(text)) ? RATE_LIMIT_MS : 0;
  return retryAfterMs ?? Math.min(Math.max(reset - now || 0, minimum), MAX_RETRY_AFTER_MS);
}

/** The signing keys of an OpenID Connect issuer. @module */
import type { JWK } from "jose";
import { isObject, parseJsonObject } from "../../../shared/base/json/mod.ts";
import type { RequestOptions } from "../../../shared/base/net/mod.ts";
import { fetchDiscovery, fetchFromIssuer, IssuerError } from "../../../shared/base/oidc/mod.ts";
import type { Clock, Logger } from "../../../shared/base/runtime/mod.ts";

/** Keys are refetched after KEYS_TTL_MS or when none verifies a token, but at most once per MIN_REFETCH_MS. */
const KEYS_TTL_MS = 600_000;
const MIN_REFETCH_MS = 10_000;
/** No user can log in with a new key during the wait, so Retry-After has a lower limit than elsewhere. */
const MAX_REFETCH_MS = 600_000;

/**
 * Caches the issuer's keys. Only one fetch runs at a time, and cached keys stay in use while the issuer is down.
 *
 * Unlike in kube-apiserver, an unusable key is skipped. If a key has `use`, `alg` or `key_ops`, they must be `sig`, the
 * algorithm of the token and `["verify"]`.
 */
export class IssuerKeys {
  #keys: JWK[] | undefined;
  #fetchedAt = -Infinity;
  #triedAt = -Infinity;
  /** The time between two fetches, which the issuer can extend with Retry-After. */
  #refetchMs = MIN_REFETCH_MS;
  #running: Promise<JWK[]> | undefined;

  constructor(
    readonly issuerUrl: string,
    private readonly request: RequestOptions & { clock: Clock },
    private readonly logger: Logger,
  ) {}

  /** Returns the keys, refetching them if needed. @throws Error if no keys are available */
  async get(unknownKey: boolean): Promise<JWK[]> {
    const now = this.request.clock.monotonic();
    const passed = (since: number, ms: number) => now - since >= ms;
    const stale = passed(this.#fetchedAt, KEYS_TTL_MS) || unknownKey || !this.#keys;
    if (!this.#running && stale && passed(this.#triedAt, this.#refetchMs)) {
      this.#triedAt = now;
      this.#refetchMs = MIN_REFETCH_MS;
      this.#running = this.#fetch().finally(() => this.#running = undefined);
      this.#running.catch((error) => {
        const retryAfterMs = error instanceof IssuerError ? error.retryAfterMs : 0;
        this.#refetchMs = Math.min(Math.max(retryAfterMs, MIN_REFETCH_MS), MAX_REFETCH_MS);
        this.logger.error("Cannot fetch the OIDC issuer's keys", error, { issuer: this.issuerUrl });
      });
    }
    if (this.#running && (unknownKey || !this.#keys)) return await this.#running;
    if (!this.#keys) throw new Error("The issuer cannot be reached");
    return this.#keys;
  }

  async #fetch(): Promise<JWK[]> {
    const { issuer, jwks_uri: jwksUri } = await fetchDiscovery(this.issuerUrl, this.request);
    if (issuer !== this.issuerUrl) {
      throw new Error("The OIDC discovery document names a different issuer than --oidc-issuer-url");
    }
    if (!isHttpsUrl(jwksUri)) throw new Error("The OIDC discovery document has no https jwks_uri");
    const keys = parseJsonObject(await fetchFromIssuer(jwksUri, this.request))?.keys;
    if (!Array.isArray(keys)) throw new Error("The issuer's key set has no keys");
    this.#keys = keys.filter(isObject);
    this.#fetchedAt = this.request.clock.monotonic();
    return this.#keys;
  }
}

export function isHttpsUrl(value: unknown): value is string {
  return typeof value === "string" && URL.parse(value)?.protocol === "https:";
}

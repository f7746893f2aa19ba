/** Verifies OpenID Connect tokens. The options match kube-apiserver's `--oidc-*` flags. @module */
import { createLocalJWKSet, decodeJwt, errors, type JSONWebKeySet, jwtVerify, type JWTVerifyOptions } from "jose";
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { type Environment, sendRequest } from "../../../shared/base/net/mod.ts";
import type { Clock, Logger } from "../../../shared/base/runtime/mod.ts";
import type { TokenResult, TokenVerifier } from "./verifier.ts";

export interface OidcOptions {
  /** The issuer's HTTPS URL, which must equal the `iss` claim. */
  issuerUrl: string;
  /** Audience that a token must have. */
  clientId: string;
  /** The claim that provides the user name. @default "sub" */
  usernameClaim?: string;
  /** Prefix for user names, or "-" for none. @default no prefix for the `email` claim, otherwise `ISSUER#` */
  usernamePrefix?: string;
  /** The claim that provides the groups, as a string or a list of strings. @default no groups */
  groupsClaim?: string;
  groupsPrefix?: string;
  /** Rejects a user name that starts with `system:`, and ignores such groups. @default false, as in kube-apiserver */
  reservesSystemNames?: boolean;
  /** Claims that a token must contain with exactly these values. */
  requiredClaims?: Readonly<Record<string, string>>;
  /** Accepted signature algorithms. @default ["RS256"] */
  signingAlgs?: readonly string[];
  /** CA certificates for verifying the issuer's TLS certificate. @default the system trust store */
  caPem?: string;
  /** Variables that select proxies and trust roots. @default the process's environment */
  env?: Environment;
  clock: Clock;
  logger: Logger;
}

/** Only asymmetric algorithms are allowed. With HMAC, the public key could be used to forge tokens. */
const ALGORITHMS = ["RS256", "RS384", "RS512", "ES256", "ES384", "ES512", "PS256", "PS384", "PS512"];
/** Keys are refetched after KEYS_TTL_MS or when a token uses an unknown key, but at most once per MIN_REFETCH_MS. */
const KEYS_TTL_MS = 600_000;
const MIN_REFETCH_MS = 10_000;
/** Allowed clock skew for the `nbf` claim. As in kube-apiserver, `exp` has no leeway. */
const NBF_LEEWAY_SECONDS = 300;
const MAX_RESPONSE_BYTES = 1024 * 1024;
/** No user can log in with a new key during the wait, so Retry-After has a lower limit than elsewhere. */
const MAX_REFETCH_MS = 600_000;
const FETCH_TIMEOUT_MS = 10_000;

/** Creates an OIDC verifier that first contacts the issuer when a token arrives. @throws Error for an invalid flag */
export function createOidcVerifier(options: OidcOptions): TokenVerifier {
  if (!URL.canParse(options.issuerUrl) || new URL(options.issuerUrl).protocol !== "https:") {
    throw new Error(`Cannot use --oidc-issuer-url "${options.issuerUrl}": expected an https URL`);
  }
  if (!options.clientId) throw new Error("Cannot use --oidc-issuer-url without --oidc-client-id");
  for (const alg of options.signingAlgs ?? []) {
    if (!ALGORITHMS.includes(alg)) {
      throw new Error(`Cannot use --oidc-signing-algs "${alg}": expected one of ${ALGORITHMS.join(", ")}`);
    }
  }
  const keys = new IssuerKeys(options);
  return {
    async verify(token) {
      try {
        if (decodeJwt(token).iss !== options.issuerUrl) return undefined;
      } catch {
        return undefined;
      }
      return await verify(options, keys, token);
    },
  };
}

async function verify(options: OidcOptions, keys: IssuerKeys, token: string): Promise<TokenResult> {
  const algorithms = [...(options.signingAlgs?.length ? options.signingAlgs : ["RS256"])];
  const check = async (set: LocalKeys) => {
    const now = options.clock.now();
    const payload = await verifyJwt(set, token, {
      algorithms,
      issuer: options.issuerUrl,
      audience: options.clientId,
      requiredClaims: ["exp"],
      clockTolerance: NBF_LEEWAY_SECONDS,
      currentDate: new Date(now),
    });
    if (payload.exp! * 1000 <= now) throw new errors.JWTExpired("expired", payload);
    return payload as JsonObject;
  };
  let claims: JsonObject;
  try {
    try {
      claims = await check(await keys.get(false));
    } catch (error) {
      if (!(error instanceof errors.JWKSNoMatchingKey)) throw error;
      // The issuer may have rotated its signing key.
      claims = await check(await keys.get(true));
    }
  } catch (error) {
    return {
      error: `oidc: verify token: ${
        error instanceof errors.JOSEError ? `${error.code}: ${error.message}` : "the issuer's keys are unavailable"
      }`,
    };
  }
  return mapClaimsToUser(options, claims);
}

/** Verifies a JWT. If it has no `kid`, every key for its algorithm is tried, as in kube-apiserver. */
async function verifyJwt(keys: LocalKeys, token: string, options: JWTVerifyOptions) {
  try {
    return (await jwtVerify(token, keys, options)).payload;
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      try {
        return (await jwtVerify(token, key, options)).payload;
      } catch (keyError) {
        if (!(keyError instanceof errors.JWSSignatureVerificationFailed)) throw keyError;
      }
    }
    throw new errors.JWSSignatureVerificationFailed();
  }
}

/** A JSON Web Key Set that caches each key after importing it. */
type LocalKeys = ReturnType<typeof createLocalJWKSet>;

function mapClaimsToUser(options: OidcOptions, claims: JsonObject): TokenResult {
  const claim = options.usernameClaim || "sub";
  const name = claims[claim];
  if (typeof name !== "string" || name === "") {
    return { error: `oidc: parse username claims ${JSON.stringify(claim)}: claim not present` };
  }
  if (claim === "email" && claims["email_verified"] !== undefined && claims["email_verified"] !== true) {
    return { error: "oidc: email not verified" };
  }
  for (const [field, value] of Object.entries(options.requiredClaims ?? {})) {
    if (claims[field] !== value) return { error: `oidc: required claim ${field} does not have the expected value` };
  }
  const claimed = options.groupsClaim ? claims[options.groupsClaim] : undefined;
  const groups = typeof claimed === "string" ? [claimed] : Array.isArray(claimed) ? claimed : [];
  if (
    !groups.every((g) => typeof g === "string") ||
    (claimed !== undefined && typeof claimed !== "string" && !Array.isArray(claimed))
  ) {
    return {
      error: `oidc: parse groups claim ${JSON.stringify(options.groupsClaim)}: expected a string or string list`,
    };
  }
  const prefix = options.usernamePrefix === "-"
    ? ""
    : options.usernamePrefix || (claim === "email" ? "" : `${options.issuerUrl}#`);
  const isReserved = (text: string): boolean => options.reservesSystemNames === true && text.startsWith("system:");
  if (isReserved(prefix + name)) return { error: 'oidc: user names that start with "system:" are reserved' };
  const { jti } = claims;
  return {
    user: {
      name: prefix + name,
      groups: (groups as string[]).map((g) => (options.groupsPrefix ?? "") + g).filter((g) => !isReserved(g)),
      ...(typeof jti === "string" ? { extra: { "authentication.kubernetes.io/credential-id": [`JTI=${jti}`] } } : {}),
    },
    audiences: [],
  };
}

/** Caches the issuer's keys. Only one fetch runs at a time, and cached keys stay in use while the issuer is down. */
class IssuerKeys {
  #set: LocalKeys | undefined;
  #fetchedAt = -Infinity;
  #triedAt = -Infinity;
  /** The time between two fetches, which the issuer can extend with Retry-After. */
  #refetchMs = MIN_REFETCH_MS;
  #running: Promise<LocalKeys> | undefined;

  constructor(private readonly options: OidcOptions) {}

  /** Returns the key set, refetching it if needed. @throws Error if no keys are available */
  async get(unknownKey: boolean): Promise<LocalKeys> {
    const now = this.options.clock.monotonic();
    const passed = (since: number, ms: number) => now - since >= ms;
    const stale = passed(this.#fetchedAt, KEYS_TTL_MS) || unknownKey || !this.#set;
    if (!this.#running && stale && passed(this.#triedAt, this.#refetchMs)) {
      this.#triedAt = now;
      this.#refetchMs = MIN_REFETCH_MS;
      this.#running = this.#fetch().finally(() => this.#running = undefined);
      this.#running.catch((error) =>
        this.options.logger.error("Cannot fetch the OIDC issuer's keys", error, { issuer: this.options.issuerUrl })
      );
    }
    if (this.#running && (unknownKey || !this.#set)) return await this.#running;
    if (!this.#set) throw new Error("The issuer cannot be reached");
    return this.#set;
  }

  async #fetch(): Promise<LocalKeys> {
    const { issuerUrl } = this.options;
    const document = await this.#getJson(`${issuerUrl.replace(/\/+$/, "")}/.well-known/openid-configuration`);
    if (document["issuer"] !== issuerUrl) throw new Error("The OIDC discovery document names a different issuer");
    const jwksUri = document["jwks_uri"];
    if (typeof jwksUri !== "string" || !jwksUri.startsWith("https://")) {
      throw new Error("The OIDC discovery document has no https jwks_uri");
    }
    const set = await this.#getJson(jwksUri);
    if (!Array.isArray(set["keys"])) throw new Error("The issuer's key set has no keys");
    this.#set = createLocalJWKSet(set as unknown as JSONWebKeySet);
    this.#fetchedAt = this.options.clock.monotonic();
    return this.#set;
  }

  async #getJson(url: string): Promise<JsonObject> {
    const { caPem, clock, env } = this.options;
    const limits = { timeoutMs: FETCH_TIMEOUT_MS, maxBytes: MAX_RESPONSE_BYTES };
    const { status, text, retryAfterMs = 0 } = await sendRequest(url, {
      ca: caPem,
      onlyCa: true,
      clock,
      env,
      ...limits,
    });
    if (status !== 200) {
      this.#refetchMs = Math.min(Math.max(retryAfterMs, MIN_REFETCH_MS), MAX_REFETCH_MS);
      throw new Error(`The OIDC issuer returned HTTP ${status}`);
    }
    try {
      const value = parseJson(text);
      if (isObject(value)) return value;
    } catch {
      // Reported below, because the parser's message quotes the response.
    }
    throw new Error("The OIDC issuer's response is not a JSON object");
  }
}

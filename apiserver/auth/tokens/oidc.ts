/** Verifies OpenID Connect tokens. The options match kube-apiserver's `--oidc-*` flags. @module */
import { LRUCache } from "lru-cache";
import { isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import type { Environment, RequestOptions } from "../../../shared/base/net/mod.ts";
import { cacheClock, type Clock, type Logger } from "../../../shared/base/runtime/mod.ts";
import { ALGORITHMS, IdTokenError, readIssuer, readStringList, verifyIdToken } from "./id_token.ts";
import { isHttpsUrl, IssuerKeys } from "./issuer_keys.ts";
import type { TokenResult, TokenVerifier } from "./verifier.ts";
import { fetchFromIssuer } from "../../../shared/base/oidc/mod.ts";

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

const FETCH_TIMEOUT_MS = 10_000;

/** kube-apiserver caches an authenticated token for this long. */
const CACHE_MS = 10_000;

/**
 * Returns the value of the claim, given the claims of a verified token. A claim that cannot be resolved counts as
 * absent, because a user without groups only has fewer permissions.
 */
type ClaimResolver = (claims: JsonObject) => Promise<JsonValue | undefined>;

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
  const { clock, logger, groupsClaim } = options;
  const request = { ca: options.caPem, onlyCa: true, env: options.env, timeoutMs: FETCH_TIMEOUT_MS, clock };
  const algorithms = options.signingAlgs?.length ? options.signingAlgs : ["RS256"];
  const rules = { audience: options.clientId, algorithms, now: () => clock.now() };
  const keys = new IssuerKeys(options.issuerUrl, request, logger);
  const claimIssuers = new LRUCache<string, IssuerKeys>({
    max: 100,
    memoMethod: (url) => url === options.issuerUrl ? keys : new IssuerKeys(url, request, logger),
  });
  const resolveGroups = groupsClaim
    ? createClaimResolver(
      groupsClaim,
      request,
      logger,
      (token, url) => verifyIdToken(token, claimIssuers.memo(url), rules),
    )
    : undefined;
  return {
    async verify(token) {
      if (readIssuer(token) !== options.issuerUrl) return undefined;
      try {
        const claims = await verifyIdToken(token, keys, rules);
        return mapClaimsToUser(options, claims, await resolveGroups?.(claims));
      } catch (error) {
        if (!(error instanceof IdTokenError)) throw error;
        return { error: `oidc: verify token: ${error.message}` };
      }
    },
  };
}

function mapClaimsToUser(options: OidcOptions, claims: JsonObject, claimedGroups: JsonValue | undefined): TokenResult {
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
  const groups = readStringList(claimedGroups);
  if (!groups) {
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
      groups: groups.map((g) => (options.groupsPrefix ?? "") + g).filter((g) => !isReserved(g)),
      ...(jti && typeof jti === "string"
        ? { extra: { "authentication.kubernetes.io/credential-id": [`JTI=${jti}`] } }
        : {}),
    },
    audiences: [],
  };
}

/**
 * Resolves a claim that an ID token references with `_claim_names` and `_claim_sources`.
 * @param verify returns the claims of the token that an endpoint responds with
 */
function createClaimResolver(
  name: string,
  request: RequestOptions & { clock: Clock },
  logger: Logger,
  verify: (token: string, issuerUrl: string) => Promise<JsonObject>,
): ClaimResolver {
  const cache = new LRUCache<string, Promise<JsonValue | undefined>>({
    max: 1000,
    ttl: CACHE_MS,
    perf: cacheClock(request.clock),
    ttlResolution: 0,
  });

  async function fetchClaim(endpoint: JsonValue, accessToken: JsonValue | undefined): Promise<JsonValue | undefined> {
    try {
      if (!isHttpsUrl(endpoint)) throw new Error("its endpoint is not an https URL");
      const headers = accessToken ? { authorization: `Bearer ${accessToken}` } : {};
      const token = (await fetchFromIssuer(endpoint, { ...request, headers })).trim();
      const issuer = readIssuer(token);
      if (!isHttpsUrl(issuer)) throw new Error("the response is not a JWT with an https issuer");
      const value = (await verify(token, issuer))[name];
      if (value === undefined) throw new Error("the response does not contain the claim");
      return value;
    } catch (error) {
      logger.error("Cannot resolve a distributed claim, so the user has no groups", error, { claim: name });
      return undefined;
    }
  }

  return async (claims) => {
    const { _claim_names: names, _claim_sources: sources } = claims;
    if (Object.hasOwn(claims, name) || !isObject(names) || !Object.hasOwn(names, name)) return claims[name];
    const source = isObject(sources) ? sources[String(names[name])] : undefined;
    // An aggregated claim has a JWT instead, which kube-apiserver ignores.
    if (!isObject(source) || !source.endpoint) return undefined;
    const key = `${source.endpoint} ${source.access_token}`;
    const value = cache.get(key) ?? fetchClaim(source.endpoint, source.access_token);
    if (!cache.has(key)) cache.set(key, value);
    return await value;
  };
}

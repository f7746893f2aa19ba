/**
 * Verifies an ID token. `jose` checks its signature, and its claims follow kube-apiserver's rules.
 * @module
 */
import { compactVerify, errors } from "jose";
import { getObject, getString } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject, JsonValue } from "../../../shared/base/json/mod.ts";
import { decodeTokenPart, readTimeClaim } from "../../../shared/base/oidc/mod.ts";
import type { IssuerKeys } from "./issuer_keys.ts";

/** Only asymmetric algorithms are allowed. With HMAC, the public key could be used to forge tokens. */
export const ALGORITHMS = ["RS256", "RS384", "RS512", "ES256", "ES384", "ES512", "PS256", "PS384", "PS512"];
const LOGOUT_EVENT = "http://schemas.openid.net/event/backchannel-logout";
/** Allowed clock skew for the `nbf` claim. `exp` has none. */
const NBF_LEEWAY_MS = 300_000;

/** A token is invalid. The message contains no part of it. */
export class IdTokenError extends Error {
  override readonly name = "IdTokenError";
}

export interface IdTokenRules {
  audience: string;
  /** A subset of {@link ALGORITHMS}. */
  algorithms: readonly string[];
  now(): number;
}

/** Returns the issuer that a token claims to have. Google sometimes omits the scheme. */
export function readIssuer(token: string): JsonValue | undefined {
  const issuer = decodeTokenPart(token, "claims")?.iss;
  return issuer === "accounts.google.com" ? `https://${issuer}` : issuer;
}

/**
 * Returns the claims of a valid token.
 * @param keys those of the token's issuer, which the caller selects with {@link readIssuer}
 * @throws IdTokenError
 */
export async function verifyIdToken(token: string, keys: IssuerKeys, rules: IdTokenRules): Promise<JsonObject> {
  const header = decodeTokenPart(token, "header");
  const claims = decodeTokenPart(token, "claims");
  if (!header || !claims || !isOptionalString(header.kid)) throw new IdTokenError("the token is malformed");
  if (header.crit !== undefined) throw new IdTokenError('the header "crit" is not supported');
  const algorithm = rules.algorithms.find((name) => name === header.alg);
  if (!algorithm) throw new IdTokenError(`the algorithm is not in --oidc-signing-algs (${rules.algorithms.join(",")})`);
  await verifySignature(token, keys, algorithm, getString(header, "kid"));
  if (/^(application\/)?logout\+jwt$/i.test(getString(header, "typ")) || LOGOUT_EVENT in getObject(claims, "events")) {
    throw new IdTokenError("a logout token cannot sign in");
  }
  const problem = findClaimProblem(claims, rules);
  if (problem) throw new IdTokenError(problem);
  return claims;
}

/** Tries each key with this ID, or all keys if it is empty. @throws IdTokenError */
async function verifySignature(token: string, keys: IssuerKeys, algorithm: string, id: string): Promise<void> {
  let problem = "no key of the issuer matches the signature";
  // The issuer may have rotated its key, with or without a new key ID.
  for (const refetch of [false, true]) {
    const published = await keys.get(refetch).catch(() => {
      throw new IdTokenError("the issuer's keys are unavailable");
    });
    for (const key of published.filter(({ kid }) => !id || kid === id)) {
      try {
        await compactVerify(token, key, { algorithms: [algorithm] });
        return;
      } catch (error) {
        const isTokenInvalid = error instanceof errors.JWSSignatureVerificationFailed ||
          error instanceof errors.JWSInvalid;
        if (id && !isTokenInvalid) problem = `the issuer's key cannot be used: ${(error as Error).message}`;
      }
    }
  }
  throw new IdTokenError(problem);
}

function findClaimProblem(claims: JsonObject, rules: IdTokenRules): string | undefined {
  const mistyped = ["sub", "nonce", "at_hash"].find((name) => !isOptionalString(claims[name]));
  if (mistyped) return `the "${mistyped}" claim is not a string`;
  if (!readStringList(claims.aud)?.includes(rules.audience)) return 'the "aud" claim does not contain --oidc-client-id';
  const { exp, iat = 0 } = claims;
  const nbf = claims.nbf ?? 0;
  const invalid = Object.entries({ exp, iat, nbf }).find(([, value]) => Number.isNaN(readTimeClaim(value)));
  if (invalid) return `the "${invalid[0]}" claim is not a time`;
  if (readTimeClaim(exp) <= rules.now()) return "the token has expired";
  if (readTimeClaim(nbf) > rules.now() + NBF_LEEWAY_MS) return "the token is not valid yet; check the clocks";
  return undefined;
}

/** Reads a claim that is a string or a list of strings. As in Go, null is an empty list or an empty string. */
export function readStringList(value: JsonValue | undefined): string[] | undefined {
  const list = typeof value === "string" ? [value] : value ?? [];
  return Array.isArray(list) && list.every(isOptionalString) ? list.map((item) => String(item ?? "")) : undefined;
}

function isOptionalString(value: JsonValue | undefined): boolean {
  return typeof (value ?? "") === "string";
}

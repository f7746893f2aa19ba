/** Issues and verifies ServiceAccount tokens. A token is valid only while its ServiceAccount exists. @module */
import { decodeJwt, jwtVerify, SignJWT } from "jose";
import { asStrings, getObject } from "../../../shared/base/json_fields/mod.ts";
import { isObject, type JsonObject, parseJson } from "../../../shared/base/json/mod.ts";
import { type Clock, rfc3339 } from "../../../shared/base/runtime/mod.ts";
import {
  type ActionHandler,
  badRequest,
  conflict,
  type FieldError,
  invalid,
  notFound,
  type UserInfo,
} from "../../generic/mod.ts";
import type { Storage } from "../../storage/mod.ts";
import type { TokenKeys } from "./keys.ts";
import type { TokenVerifier } from "./verifier.ts";

interface ServiceAccountOptions {
  storage: Storage;
  keys: TokenKeys;
  issuer: string;
  /** Default audiences for a TokenRequest that specifies none. */
  audiences: readonly string[];
  /** Maximum lifetime of a requested token. */
  maxSeconds: number;
  clock: Clock;
}

const GROUP = "authentication.k8s.io";
/** The default and the allowed range of `spec.expirationSeconds`. */
const DEFAULT_SECONDS = 3_600;
const MIN_SECONDS = 600;
const MAX_SECONDS = 2 ** 32;
const USER_PREFIX = "system:serviceaccount:";
/** Allowed clock skew between API servers for the `nbf` claim. `exp` has no leeway. */
const NBF_LEEWAY_SECONDS = 60;
/** As in kube-apiserver, tokens stay valid for this long after their ServiceAccount or Secret starts terminating. */
const DELETION_GRACE_MS = 60_000;

export interface ServiceAccountTokens {
  verifier: TokenVerifier;
  /** Handles the `serviceaccounts/token` subresource. */
  action: ActionHandler;
  /** Issues a token. @throws StatusError 404 if the ServiceAccount does not exist */
  issue(namespace: string, name: string, seconds: number): Promise<{ token: string; expires: number }>;
}

export function createServiceAccountTokens(options: ServiceAccountOptions): ServiceAccountTokens {
  const getUid: GetUid = async (resource, namespace, name) => {
    if (!isKeySegment(namespace) || !isKeySegment(name)) return undefined;
    const stored = await options.storage.get(`/core/${resource}/${namespace}/${name}`);
    const meta = stored && (parseJson(stored.value) as JsonObject)["metadata"];
    if (!isObject(meta) || typeof meta["uid"] !== "string") return undefined;
    const deletedAt = meta["deletionTimestamp"];
    const expired = typeof deletedAt === "string" && Date.parse(deletedAt) + DELETION_GRACE_MS <= options.clock.now();
    return expired ? undefined : meta["uid"];
  };
  const sign = async (
    account: { namespace: string; name: string; uid: string },
    audiences: readonly string[],
    seconds: number,
    secret?: { name: string; uid: string },
  ) => {
    const { signing } = await options.keys.current();
    const now = Math.floor(options.clock.now() / 1000);
    const exp = now + seconds;
    const { namespace, name, uid } = account;
    const claims = { namespace, serviceaccount: { name, uid }, ...(secret ? { secret } : {}) };
    const token = await new SignJWT({ "kubernetes.io": claims })
      .setProtectedHeader({ alg: signing.alg, kid: signing.kid })
      .setIssuer(options.issuer).setSubject(`${USER_PREFIX}${namespace}:${name}`).setAudience([...audiences])
      .setIssuedAt(now).setNotBefore(now).setExpirationTime(exp).setJti(crypto.randomUUID())
      .sign(signing.key);
    return { token, expires: exp * 1000 };
  };
  return {
    verifier: { verify: (token, audiences) => verify(options, getUid, token, audiences) },
    async issue(namespace, name, seconds) {
      const uid = await getUid("serviceaccounts", namespace, name);
      if (!uid) throw notFound({ group: "", resource: "serviceaccounts" }, name);
      return await sign({ namespace, name, uid }, options.audiences, seconds);
    },
    action: {
      methods: ["POST"],
      code: 201,
      kind: { group: GROUP, version: "v1", kind: "TokenRequest" },
      async run({ namespace, name, body = {}, now }) {
        if (String(body["kind"] ?? "TokenRequest") !== "TokenRequest") {
          throw badRequest("the body must be a TokenRequest");
        }
        const meta = getObject(body, "metadata");
        const spec = getObject(body, "spec");
        const uid = await getUid("serviceaccounts", namespace, name);
        if (!uid) throw notFound({ group: "", resource: "serviceaccounts" }, name);
        checkMeta(meta, namespace, name, uid);
        const specified = asStrings(spec["audiences"]);
        const audiences = specified.length > 0 ? specified : [...options.audiences];
        const seconds = spec["expirationSeconds"] ?? DEFAULT_SECONDS;
        if (typeof seconds !== "bigint" && !Number.isSafeInteger(seconds)) {
          throw badRequest("spec.expirationSeconds must be an integer");
        }
        const requested = Number(seconds);
        const errors = validateExpiration(requested);
        if (errors.length > 0) throw invalid(GROUP, "TokenRequest", "", errors);
        const ref = spec["boundObjectRef"];
        const secret = isObject(ref) ? await resolveBoundSecret(ref, namespace, getUid) : undefined;
        const { token, expires } = await sign(
          { namespace, name, uid },
          audiences,
          Math.min(requested, options.maxSeconds),
          secret,
        );
        return {
          kind: "TokenRequest",
          apiVersion: `${GROUP}/v1`,
          metadata: { name, namespace, uid, creationTimestamp: rfc3339(now) },
          spec: { audiences, expirationSeconds: requested, boundObjectRef: isObject(ref) ? ref : null },
          status: { token, expirationTimestamp: rfc3339(expires) },
        };
      },
    },
  };
}

type GetUid = (resource: string, namespace: string, name: string) => Promise<string | undefined>;

async function verify(
  options: ServiceAccountOptions,
  getUid: GetUid,
  token: string,
  audiences: readonly string[],
): ReturnType<TokenVerifier["verify"]> {
  let issuer: string | undefined;
  try {
    issuer = decodeJwt(token).iss;
  } catch {
    return undefined;
  }
  if (issuer !== options.issuer) return undefined;
  const { verifying } = await options.keys.current();
  const now = options.clock.now();
  let payload: JsonObject;
  let matched: string[];
  try {
    const verified = await jwtVerify(token, ({ kid, alg }) => {
      const key = verifying.find((k) => k.kid === kid);
      if (!key || key.alg !== alg) throw new Error("unknown signing key");
      return key.key;
    }, {
      issuer: options.issuer,
      algorithms: [...new Set(verifying.map((k) => k.alg))],
      currentDate: new Date(now),
      clockTolerance: NBF_LEEWAY_SECONDS,
      requiredClaims: ["exp", "nbf", "sub", "aud"],
    });
    payload = verified.payload as JsonObject;
    if (verified.payload.exp! * 1000 <= now) throw new Error("expired");
    matched = [verified.payload.aud ?? []].flat().filter((a) => audiences.includes(a));
  } catch {
    return { error: "the service account token is not valid: it has an invalid signature or has expired" };
  }
  if (matched.length === 0) return { error: "the service account token does not match the requested audiences" };
  const claims = getObject(payload, "kubernetes.io");
  const account = getObject(claims, "serviceaccount");
  const namespace = String(claims["namespace"] ?? "");
  const name = String(account["name"] ?? "");
  if (payload["sub"] !== `${USER_PREFIX}${namespace}:${name}`) {
    return { error: "the token's subject does not match its service account claim" };
  }
  const uid = await getUid("serviceaccounts", namespace, name);
  if (!uid || uid !== account["uid"]) return { error: "the token's service account has been deleted" };
  if (claims["pod"] !== undefined || claims["node"] !== undefined) {
    return { error: "service account tokens bound to a Pod or Node are not supported" };
  }
  const secret = claims["secret"];
  if (isObject(secret) && await getUid("secrets", namespace, String(secret["name"] ?? "")) !== secret["uid"]) {
    return { error: "the Secret that the token is bound to has been deleted" };
  }
  const user: UserInfo = {
    name: `${USER_PREFIX}${namespace}:${name}`,
    uid,
    groups: ["system:serviceaccounts", `system:serviceaccounts:${namespace}`],
    ...(typeof payload["jti"] === "string"
      ? { extra: { "authentication.kubernetes.io/credential-id": [`JTI=${payload["jti"]}`] } }
      : {}),
  };
  return { user, audiences: matched };
}

function checkMeta(meta: JsonObject, namespace: string, name: string, uid: string): void {
  for (const [field, value] of [["name", name], ["namespace", namespace]] as const) {
    const specified = meta[field];
    if (typeof specified !== "string" || specified === "" || specified === value) continue;
    const detail = `must match the service account ${field} if specified`;
    throw invalid(GROUP, "TokenRequest", name, [{
      field: `metadata.${field}`,
      type: "FieldValueInvalid",
      message: `Invalid value: ${JSON.stringify(specified)}: ${detail}`,
    }]);
  }
  const specified = meta["uid"];
  if (typeof specified !== "string" || specified === "" || specified === uid) return;
  const detail = `the UID in the token request (${specified}) does not match the UID of the service account (${uid})`;
  throw conflict({ group: GROUP, resource: "TokenRequest" }, name, detail);
}

function validateExpiration(requested: number): FieldError[] {
  const invalidValue = (detail: string): FieldError[] => [{
    field: "spec.expirationSeconds",
    type: "FieldValueInvalid",
    message: `Invalid value: ${requested}: ${detail}`,
  }];
  if (!(requested >= MIN_SECONDS)) return invalidValue("may not specify a duration less than 10 minutes");
  if (requested > MAX_SECONDS) return invalidValue("may not specify a duration larger than 2^32 seconds");
  return [];
}

async function resolveBoundSecret(
  ref: JsonObject,
  namespace: string,
  getUid: GetUid,
): Promise<{ name: string; uid: string }> {
  const kind = String(ref["kind"] ?? "");
  const name = String(ref["name"] ?? "");
  if (kind !== "Secret" || ref["apiVersion"] !== "v1") {
    throw badRequest(
      `cannot bind token to object of type ${groupVersion(String(ref["apiVersion"] ?? ""))}, Kind=${kind}`,
    );
  }
  const uid = await getUid("secrets", namespace, name);
  if (!uid) throw notFound({ group: "", resource: "secrets" }, name);
  const specified = ref["uid"];
  if (typeof specified === "string" && specified !== "" && specified !== uid) {
    throw conflict(
      { group: "", resource: "Secret" },
      name,
      `the UID in the bound object reference (${specified}) does not match the UID in record. The object might have been deleted and then recreated`,
    );
  }
  return { name, uid };
}

/** Formats an apiVersion as Go prints a GroupVersionKind, with an empty name for the core group. */
function groupVersion(apiVersion: string): string {
  return apiVersion.includes("/") ? apiVersion : `/${apiVersion}`;
}

/** Reports whether a name is safe to use as one segment of a storage key. */
function isKeySegment(part: string): boolean {
  return part !== "" && !part.includes("/") && !part.includes("\0");
}

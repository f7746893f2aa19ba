/** Warns before the access token of a GitRepository expires. @module */
import type { Secret } from "../../../../shared/api/mod.ts";
import { rfc3339 } from "../../../../shared/base/runtime/mod.ts";
import { type Condition, keyOf } from "../../../../shared/kube/client/mod.ts";
import { type GitHostClient, GitHostError } from "../../../common/git_host/mod.ts";

/** The host does not say how long a token lasts in total, and GitHub's default is only 30 days. */
const WARNING_MS = 7 * 86_400_000;

export interface TokenExpiry {
  secret: string;
  resourceVersion: string | undefined;
  /** Unset if the token does not expire, or the host does not say. */
  expiresAt: number | undefined;
}

/** Call it after a successful request. GitLab needs a request of its own, which is sent once for each version of the Secret. */
export async function readTokenExpiry(
  client: GitHostClient,
  secret: Secret | undefined,
  known: TokenExpiry | undefined,
): Promise<TokenExpiry | undefined> {
  const resourceVersion = secret?.metadata.resourceVersion;
  if (known && known.resourceVersion === resourceVersion && client.type === "GitLab") return known;
  try {
    return { secret: secret ? keyOf(secret) : "", resourceVersion, expiresAt: secret && await client.getTokenExpiry() };
  } catch (error) {
    if (error instanceof GitHostError) return known;
    throw error;
  }
}

/** Returns the condition `CredentialsExpiring`, or undefined if it is too early for a warning. */
export function describeExpiry(
  token: TokenExpiry | undefined,
  now: number,
): Pick<Condition, "status" | "reason" | "message"> | undefined {
  const { secret, expiresAt = Infinity } = token ?? {};
  if (now < expiresAt - WARNING_MS) return undefined;
  const message =
    `The token in Secret ${secret} ${now < expiresAt ? "expires" : "expired"} at ${rfc3339(expiresAt)}; ` +
    'put a new token in the Secret, or run "convoy bootstrap" with the new token in CONVOY_GIT_TOKEN';
  return { status: "True", reason: "TokenExpires", message };
}

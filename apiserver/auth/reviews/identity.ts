/** Handles SelfSubjectReview and TokenReview of authentication.k8s.io. @module */
import { asStrings, getObject } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { badRequest, type ReviewContext, type UserInfo } from "../../generic/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { copyReview } from "./access.ts";

/** Authenticates a token for the given audiences. Returns an error message if the token is invalid. */
export type ReviewToken = (
  token: string,
  audiences: readonly string[],
) => Promise<{ user: UserInfo; audiences: readonly string[] } | string>;

export function reviewSelf(object: JsonObject, { user }: ReviewContext, now: number): JsonObject {
  const { spec: _, ...response } = copyReview(object);
  return { ...response, metadata: { creationTimestamp: rfc3339(now) }, status: { userInfo: userToJson(user) } };
}

/** Evaluates a TokenReview. @throws StatusError 400 if the token is missing */
export async function reviewToken(object: JsonObject, review: ReviewToken): Promise<JsonObject> {
  const { token, audiences } = getObject(object, "spec");
  if (typeof token !== "string" || token === "") {
    throw badRequest("token is required for TokenReview in authentication");
  }
  const result = await review(token, asStrings(audiences));
  if (typeof result === "string") {
    return { ...copyReview(object), status: { user: {}, error: result } };
  }
  return {
    ...copyReview(object),
    status: {
      authenticated: true,
      user: userToJson(result.user),
      ...(result.audiences.length > 0 ? { audiences: [...result.audiences] } : {}),
    },
  };
}

function userToJson(user: UserInfo): JsonObject {
  return {
    username: user.name,
    ...(user.uid ? { uid: user.uid } : {}),
    ...(user.groups.length > 0 ? { groups: [...user.groups] } : {}),
    ...(user.extra && Object.keys(user.extra).length > 0 ? { extra: structuredClone(user.extra) } : {}),
  };
}

/** Marks the GitRepository that `convoy bootstrap --from` creates for the roots of a branch. @module */
import type { KubeObject } from "../../shared/kube/client/mod.ts";

export const FOLLOWED_LABEL = "convoy.kumodo.io/followed";

export function isFollowedSource({ metadata }: KubeObject): boolean {
  return metadata.labels?.[FOLLOWED_LABEL] !== undefined;
}

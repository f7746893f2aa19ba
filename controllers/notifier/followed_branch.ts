/** Names the branch whose commits get a status. @module */
import type { GitRepository } from "../../shared/api/mod.ts";

/** Returns the branch that was fetched last, or undefined if the repository follows a tag, a commit or another ref. */
export function findFollowedBranch({ spec: { ref = {} }, status }: GitRepository): string | undefined {
  const isBranch = ref.name?.startsWith("refs/heads/") ?? (ref.tag ?? ref.semver ?? ref.commit) === undefined;
  const name = /^(.+)@/.exec(status?.artifact?.revision ?? "")?.[1];
  return isBranch && name !== "HEAD" ? name : undefined;
}

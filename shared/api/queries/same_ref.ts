/** Compares source objects by what they follow, regardless of their names. @module */
import { normalizeGitUrl } from "../../base/net/mod.ts";
import type { GitRepository } from "../kinds/types.ts";

type Follower = { spec: Pick<GitRepository["spec"], "url" | "ref"> } & Pick<GitRepository, "status">;

/** Compares host and path, ignoring scheme, user, port and `.git`. A registry's URL may have no path. */
export function isSameRemote(a: string, b: string): boolean {
  const normalize = (url: string): string => normalizeGitUrl(url) ?? (URL.parse(url)?.hostname.toLowerCase() || url);
  return a === b || normalize(a) === normalize(b);
}

/** Whether two sources get the same revisions. A default branch that has never been fetched can be any branch. */
export function followsSameRef(a: Follower | undefined, b: Follower): boolean {
  if (!a || !isSameRemote(a.spec.url, b.spec.url)) return false;
  if (getNamedRef(a) === getNamedRef(b)) return true;
  const [one, other] = [a, b].map((source) => getNamedRef(source) ?? source.status?.observedRef);
  return one && other ? one === other : (one ?? other)!.startsWith("refs/heads/");
}

/** Returns one spelling of `spec.ref`, or undefined for the default branch. */
export function getNamedRef({ spec: { ref = {} } }: Follower): string | undefined {
  if (ref.commit) return `commit ${ref.commit}`;
  if (ref.semver) return `semver ${ref.semver}`;
  if (ref.tag) return `refs/tags/${ref.tag}`;
  return ref.branch ? `refs/heads/${ref.branch}` : ref.name;
}

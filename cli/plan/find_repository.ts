/** Selects the GitRepository for a `convoy plan` that names none. @module */
import {
  followsSameRef,
  getNamedRef,
  GIT_REPOSITORIES,
  type GitRepository,
  ORIGINAL_REPOSITORY_ANNOTATION,
} from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { getOwner } from "../../shared/cluster/target/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { listAll } from "../common/list_all.ts";
import { isFollowedSource } from "../common/followed_source.ts";
import { Checkout } from "./checkout.ts";
import { isSameRepository, listRemotes } from "./remotes.ts";

/** Returns the only GitRepository, or the one that the checkout is a clone of. @throws Error if that is ambiguous */
export async function findRepository(
  client: KubeClient,
  namespace: string,
  folder: string,
  signal: AbortSignal,
): Promise<GitRepository> {
  const all = (await Array.fromAsync(listAll<GitRepository>(client, GIT_REPOSITORIES, { namespace, signal })))
    .filter(({ metadata }) => !metadata.annotations?.[ORIGINAL_REPOSITORY_ANNOTATION]);
  if (all.length === 0) {
    throw new Error(
      `Cannot plan: namespace "${namespace}" has no GitRepository. Select another with -n, ` +
        'or run "convoy plan NAME --source-namespace NAMESPACE" for one that a Grant shares',
    );
  }
  if (all.length === 1) return all[0]!;
  const checkout = await Checkout.open(folder, signal).catch(() => undefined);
  const clones = checkout ? await filterByRemotes(checkout, all) : [];
  // A root that follows another tool also renders sources for the tags and branches that applications are pinned to.
  const followed = clones.filter(isFollowedSource);
  const matches = followed.length > 0 && clones.every((one) => isFollowedSource(one) || getOwner(one))
    ? followed
    : clones;
  // A plan covers all GitRepositories that follow the same branch.
  const [first] = matches;
  if (first && matches.every((one) => isKnownToFollowSameRef(one, first))) return first;
  const closest = matches === followed ? await findClosest(checkout!, followed) : undefined;
  if (closest) return closest;
  const names = (first ? matches : all).map(({ metadata }) => metadata.name);
  const cause = first ? "several match the checkout's remotes" : "none matches a remote of a checkout in this folder";
  throw new Error(
    `Cannot select a GitRepository in namespace "${namespace}": ${cause}. ` +
      `Run "convoy plan NAME" with one of ${formatNames(names, 10)}`,
  );
}

/**
 * Whether two GitRepositories are known to follow the same ref. For example, one names `main` and the other follows the
 * default branch. They match only after a fetch has shown that the default branch is `main`.
 */
function isKnownToFollowSameRef(a: GitRepository, b: GitRepository): boolean {
  const isKnown = (one: GitRepository): boolean => (getNamedRef(one) ?? one.status?.observedRef) !== undefined;
  return followsSameRef(a, b) && (getNamedRef(a) === getNamedRef(b) || [a, b].every(isKnown));
}

/** Returns the one whose branch is the fewest commits away from the checkout, unless that is a tie. */
async function findClosest(checkout: Checkout, repositories: GitRepository[]): Promise<GitRepository | undefined> {
  const distances = await Promise.all(repositories.map(({ spec }) => {
    const range = `HEAD...refs/remotes/origin/${spec.ref?.branch ?? "HEAD"}`;
    return checkout.read("rev-list", "--count", range, "--").then(Number, () => Infinity);
  }));
  const closest = repositories.filter((_, index) => distances[index] === Math.min(...distances));
  return closest.length === 1 ? closest[0] : undefined;
}

/** Returns the GitRepositories whose URL is a remote of the checkout, or the checkout itself. */
export async function filterByRemotes(checkout: Checkout, repositories: GitRepository[]): Promise<GitRepository[]> {
  const urls = [".", ...(await listRemotes(checkout)).map(({ url }) => url)];
  return repositories.filter(({ spec }) => urls.some((url) => isSameRepository(checkout, url, spec.url)));
}

/** Lists the Releases that each pull request needs. @module */
import type { GitRepository, Notification, PullRequestsStatus, ReleaseSet } from "../../shared/api/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { ResolutionCache, resolveSet } from "../../shared/releaseset/resolve/mod.ts";
import { maySelect, type MemberInputs, outlineSet } from "./set_outline.ts";

export interface EnvironmentMember {
  /** The number of the pull request. */
  number: number;
  set: ReleaseSet;
  /** Absent if the set exceeds a limit, so that its Releases are unknown. */
  cluster?: string;
}

/** For each listing, by the UID of the set. */
const caches = new WeakMap<PullRequestsStatus, Map<string, ResolutionCache>>();

/** Returns the desired Releases that the Notification selects, whether or not they exist. */
export async function listEnvironmentMembers(
  inputs: MemberInputs,
  notification: Notification,
  repository: GitRepository,
  listing: PullRequestsStatus,
): Promise<EnvironmentMember[]> {
  const sets = inputs.listSets(notification.metadata.namespace!).filter((set) => deploysPullRequests(set, repository));
  const view = { ...inputs.hub, repositories: { get: () => repository }, pullRequests: listing };
  const source = { git: { repository: repository.metadata.name } };
  const members = sets.map(async (set): Promise<EnvironmentMember[]> => {
    const result = await resolveSet(view, outlineSet(set, () => ({ source })), { cache: getCache(set, listing) });
    if ("error" in result) return listing.items.map(({ number }) => ({ number, set }));
    const { resolved, desired } = result;
    if (typeof desired === "string") return resolved.items!.map(({ head }) => ({ number: head!.number, set }));
    const itemsByName = Map.groupBy(resolved.items!, ({ name }) => name);
    return desired.filter((release) => maySelect(notification, set, release)).flatMap(({ cluster, item, content }) =>
      ("digest" in content ? [content] : itemsByName.get(item!)!)
        .map(({ head }) => ({ number: head!.number, set, cluster: cluster.metadata.name }))
    );
  });
  return (await Promise.all(members)).flat();
}

function deploysPullRequests({ metadata, spec }: ReleaseSet, source: GitRepository): boolean {
  if (!spec.items?.pullRequests || metadata.deletionTimestamp || spec.template.spec.observeOnly) return false;
  const { namespace = metadata.namespace, repository } = spec.items.pullRequests;
  return `${namespace}/${repository}` === keyOf(source);
}

function getCache({ metadata: { uid = "" } }: ReleaseSet, listing: PullRequestsStatus): ResolutionCache {
  const known = caches.get(listing) ?? new Map<string, ResolutionCache>();
  if (!known.has(uid)) caches.set(listing, known.set(uid, new ResolutionCache()));
  return known.get(uid)!;
}

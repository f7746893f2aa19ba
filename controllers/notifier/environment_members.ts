/** Lists the Releases that each pull request needs. A set's status may be behind, so they come from its spec. @module */
import {
  type Cluster,
  type GitRepository,
  type GrantLister,
  type Notification,
  type PullRequestsStatus,
  RELEASE_SET,
  type ReleaseSet,
  SET_ITEM,
} from "../../shared/api/mod.ts";
import { hasExpression } from "../../shared/api/releaseset/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { releaseName, setLabel } from "../common/mod.ts";
import {
  type DesiredRelease,
  mayUseCluster,
  nameItems,
  ResolvedReleaseSet,
  selectPullRequests,
  toPullRequestItems,
} from "../common/release_set/mod.ts";
import { isSelected } from "./selection.ts";

export interface MemberInputs {
  listSets(namespace: string): ReleaseSet[];
  listClusters(): Cluster[];
  listGrants: GrantLister;
}

export interface EnvironmentMember {
  /** The number of the pull request. */
  number: number;
  set: ReleaseSet;
  /** Absent if the set exceeds a limit, so that its Releases are unknown. */
  cluster?: string;
}

/** The resolved sets of each listing, by UID and generation. */
const cache = new WeakMap<PullRequestsStatus, Map<string, ResolvedReleaseSet>>();

/** Returns the desired Releases that the Notification selects, whether or not they exist. */
export function listEnvironmentMembers(
  inputs: MemberInputs,
  notification: Notification,
  repository: GitRepository,
  listing: PullRequestsStatus,
): EnvironmentMember[] {
  const sets = inputs.listSets(notification.metadata.namespace!).filter((set) => deploysPullRequests(set, repository));
  return sets.flatMap((set) => {
    const resolved = resolveMetadata(set, repository, listing);
    const desired = resolved.resolve(inputs.listClusters().filter((c) => mayUseCluster(inputs.listGrants, set, c)));
    if (typeof desired === "string") return resolved.items!.map(({ head }) => ({ number: head!.number, set }));
    const itemsByName = Map.groupBy(resolved.items!, ({ name }) => name);
    return desired.filter((release) => maySelect(notification, set, release)).flatMap(({ cluster, item, content }) =>
      ("digest" in content ? [content] : itemsByName.get(item!)!)
        .map(({ head }) => ({ number: head!.number, set, cluster: cluster.metadata.name }))
    );
  });
}

function deploysPullRequests({ metadata, spec }: ReleaseSet, source: GitRepository): boolean {
  if (!spec.items?.pullRequests || metadata.deletionTimestamp || spec.template.spec.observeOnly) return false;
  const { namespace = metadata.namespace, repository } = spec.items.pullRequests;
  return `${namespace}/${repository}` === keyOf(source);
}

/** Resolves the set with a minimal Release spec. Names and labels do not depend on the real one or its ConfigMaps. */
function resolveMetadata(set: ReleaseSet, repository: GitRepository, listing: PullRequestsStatus): ResolvedReleaseSet {
  const key = `${set.metadata.uid}/${set.metadata.generation}`;
  const known = cache.get(listing) ?? new Map<string, ResolvedReleaseSet>();
  if (!known.has(key)) {
    const template = { ...set.spec.template, spec: { source: { git: { repository: repository.metadata.name } } } };
    const overrides = set.spec.overrides?.map(({ spec: _spec, configMap: _configMap, ...override }) => override);
    const spec = { ...set.spec, template, overrides } as ReleaseSet["spec"];
    const items = nameItems(spec.items!, toPullRequestItems(selectPullRequests(set, repository, listing)));
    cache.set(listing, known.set(key, new ResolvedReleaseSet({ ...set, spec }, new Map(), items)));
  }
  return known.get(key)!;
}

/** A label that cannot be expanded may match any selector. */
function maySelect(notification: Notification, set: ReleaseSet, { cluster, item, content }: DesiredRelease): boolean {
  const own = "digest" in content ? content.labels : set.spec.template.metadata?.labels ?? {};
  if (notification.spec.releases?.selector && Object.values(own).some(hasExpression)) return true;
  const name = releaseName(set.metadata.name, cluster.metadata.name, item);
  const labels = { ...own, [RELEASE_SET]: setLabel(set.metadata.name), [SET_ITEM]: item! };
  return isSelected(notification, { metadata: { name, labels } });
}

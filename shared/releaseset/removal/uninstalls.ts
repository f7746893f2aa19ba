/** Finds the deletions that may uninstall an application by mistake, and therefore need an approval. @module */
import { type Cluster, clusterKey, type Release, SET_ITEM, SET_REVISION } from "../../api/mod.ts";
import { isHeldFromSet, readReleaseState } from "../../api/state/mod.ts";
import type { Informer, KubeClient } from "../../kube/client/mod.ts";
import type { ResolvedReleaseSet, SetRevision } from "../resolve/mod.ts";
import { owningSetKey } from "../names.ts";
import type { ObservedMember } from "../members/members.ts";
import { findMissedProtection } from "./protections.ts";
import { countClaims, hasRendered, isFullyClaimed } from "./successors.ts";

/** The Releases that one reconcile creates can have timestamps this far apart. */
const PRECISION_MS = 1_000;

interface UninstallDeps {
  client: KubeClient;
  clusters: Pick<Informer<Cluster>, "get">;
  releases: Pick<Informer<Release>, "list">;
}

interface UninstallInput {
  resolved: ResolvedReleaseSet;
  /** The retained revisions, newest first. */
  revisions: readonly SetRevision[];
  selected: readonly Cluster[];
  members: readonly ObservedMember[];
  unmatched: readonly Release[];
  /** A Release that was created since this time, in ms since the epoch, may be an unmatched one under a new name. */
  addedSince: number;
}

export interface Uninstalls {
  /** Why a deletion needs an approval. */
  doubt?: string | undefined;
  /** The Releases for which that is not known until their possible successors have rendered. */
  undecided: ReadonlySet<Release>;
}

/**
 * Checks whether deleting an unmatched Release may uninstall an application that the user meant to keep: the Release
 * missed a protection such as `deletionPolicy: Orphan`, its Cluster is in another namespace, or its Cluster or item may
 * have been renamed. A rename looks the same as replacing one application with another, so both need an approval.
 */
export async function checkUninstalls(
  deps: UninstallDeps,
  input: UninstallInput,
  signal: AbortSignal,
): Promise<Uninstalls> {
  const { client, clusters } = deps;
  const { resolved, selected, members, unmatched, addedSince } = input;
  const undecided = new Set<Release>();
  if (unmatched.length === 0 || resolved.set.spec.onUnmatch !== "Delete") return { undecided };
  const byCluster = Map.groupBy(members, ({ cluster }) => cluster);
  const byId = Map.groupBy(selected, ({ status }) => status?.clusterID);
  const isRecent = ({ live }: ObservedMember): boolean => !live || getCreationTime(live) >= addedSince;
  const listMembers = (id: string | undefined): ObservedMember[] =>
    (byId.get(id) ?? []).flatMap(({ metadata }) => byCluster.get(metadata.name) ?? []);
  // A Cluster that has not been probed yet may be any cluster.
  const hasUnknownCluster = byId.get(undefined)?.some((cluster) => getCreationTime(cluster) >= addedSince);
  let doubt: string | undefined;
  for (const release of unmatched) {
    const { metadata: { name, deletionTimestamp, annotations }, spec, status } = release;
    if (deletionTimestamp || !annotations?.[SET_REVISION] || spec.observeOnly || spec.deletionPolicy === "Orphan") {
      continue;
    }
    const namespace = resolved.set.spec.clusters.namespace ?? resolved.set.metadata.namespace;
    if (clusterKey(release) !== `${namespace}/${spec.cluster.name}`) {
      doubt ??= `${name} is on Cluster ${clusterKey(release)}, but the set now selects from namespace ${namespace}`;
      continue;
    }
    const cluster = clusters.get(clusterKey(release));
    const protection = findMissedProtection(resolved, release, cluster);
    if (protection) {
      doubt ??=
        `the set now specifies ${protection}, but ${name} was no longer selected by the set, and did not receive that setting`;
      continue;
    }
    const id = status?.clusterIdentity ?? cluster?.status?.clusterID;
    const siblings = byCluster.get(spec.cluster.name) ?? [];
    if (id !== undefined && siblings.length === 0) {
      // A cluster can be registered twice on purpose. Its other Release is then older, and has no conflict with this one.
      const twin = listMembers(id).find((member) =>
        member.health !== "Succeeded" || (isRecent(member) && isYounger(input, member, release, undefined))
      );
      if (twin && !doubt && await isTakenOver(deps, release, signal)) continue;
      if (twin) {
        doubt ??= `the Cluster of ${name} may have been renamed to ${twin.cluster}, which is the same cluster ` +
          `(to keep the objects, set deletionPolicy: Orphan on ${name})`;
      } else if (hasUnknownCluster) undecided.add(release);
    }
    const added = siblings.filter((member) => isRecent(member) && isYounger(input, member, release, cluster));
    if (added.length === 0 || doubt) continue;
    const claimants = siblings.flatMap(({ live, excluded }) => live && !excluded && !live.spec.observeOnly ? live : []);
    if (!added.every(({ live }) => live) || !claimants.every(hasRendered)) undecided.add(release);
    else if ((await countClaims(client, release, claimants, signal)).unclaimed > 0) {
      doubt =
        `${name} may have been renamed to ${added[0]!.live!.metadata.name}, which does not take over all of its ` +
        "objects (to keep a chart's installation, set render.helm.releaseName to the old name in an override)";
    }
  }
  return { doubt, undecided };
}

/** Whether Releases outside the set take over every object, as when the cluster has moved to another set. */
async function isTakenOver(
  { client, releases }: UninstallDeps,
  release: Release,
  signal: AbortSignal,
): Promise<boolean> {
  const claimants = [...releases.list()].filter((other) =>
    other.metadata.namespace === release.metadata.namespace && clusterKey(other) === clusterKey(release) &&
    owningSetKey(other) !== owningSetKey(release) && hasRendered(other) && !other.spec.observeOnly &&
    !isHeldFromSet(readReleaseState(other))
  );
  return claimants.length > 0 && await isFullyClaimed(client, release, claimants, signal);
}

/**
 * Whether the member may have joined the set after the unmatched Release, and so may be its new name. An earlier
 * creation time does not rule that out, because the clock may have been set back. The retained revisions then decide.
 */
function isYounger(
  { revisions }: UninstallInput,
  { live, item }: ObservedMember,
  release: Release,
  cluster: Cluster | undefined,
): boolean {
  const lead = live ? getCreationTime(live) - getCreationTime(release) : Infinity;
  if (lead > PRECISION_MS) return true;
  const listed = (cluster ? revisions : []).map((revision) => {
    const items = revision.resolveCluster(cluster!).map((other) => other.item);
    return { hasRelease: items.includes(release.metadata.labels?.[SET_ITEM]), hasMember: items.includes(item) };
  });
  if (listed.some(({ hasRelease, hasMember }) => hasRelease && !hasMember)) return true;
  const joined = listed.findLastIndex(({ hasRelease }) => hasRelease);
  const wasThereBefore = joined >= 0 && listed[joined + 1]?.hasMember;
  return lead < -PRECISION_MS && !wasThereBefore;
}

function getCreationTime({ metadata }: Cluster | Release): number {
  return Date.parse(metadata.creationTimestamp ?? "");
}

/** Predicts which Releases a set would write and delete, and what those changes would wait for. @module */
import {
  type Cluster,
  clusterKey,
  getClusterAccess,
  type GrantLister,
  type Release,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import { listWindows, type ReleaseContent, selectsCluster } from "../../../shared/api/releaseset/mod.ts";
import { describeStep, findReleaseStep, listActivePins } from "../../../shared/api/state/mod.ts";
import type { ParentDeps } from "../../../shared/hub/parent/mod.ts";
import { describeUnconfirmed, hasEnvironmentEnded } from "../../../shared/releaseset/removal/environments.ts";
import { releaseName } from "../../../shared/releaseset/names.ts";
import { type ObservedMember, observeMembers } from "../../../shared/releaseset/members/members.ts";
import { describeParentLimit } from "../../../shared/releaseset/removal/parent_limit.ts";
import { planRemoval } from "../../../shared/releaseset/removal/removal.ts";
import { checkUninstalls } from "../../../shared/releaseset/removal/uninstalls.ts";
import type { PullRequestSelection, SetResolution } from "../../../shared/releaseset/resolve/mod.ts";
import { getPinnedSteps, listChecks } from "../../../shared/releaseset/steps/mod.ts";

/** A set and the objects around it, on one side of a change. */
export interface SetPreviewInput extends SetResolution {
  pullRequests: PullRequestSelection | undefined;
  /** All Clusters, by `namespace/name`. */
  clusters: ReadonlyMap<string, Cluster>;
  listGrants: GrantLister;
  /** The existing Releases that have the set's label. */
  releases: readonly Release[];
  /** In ms since the epoch. */
  now: number;
}

export interface PreviewedMember {
  cluster: string;
  item: string | undefined;
  live: Release | undefined;
  /** The desired Release without pins, or why the set cannot write it. */
  content: ReleaseContent | string;
  /** False if it only observes. */
  deploys: boolean;
  /** What an update waits for. */
  holds: string[];
}

export interface PreviewedSet {
  /** By the name of the Release. */
  members: ReadonlyMap<string, PreviewedMember>;
  /** The names of the unmatched Releases that the set deletes, with what each deletion waits for. */
  deletions: ReadonlyMap<string, string[]>;
}

interface Membership {
  selected: Cluster[];
  members: ObservedMember[];
  unmatched: Release[];
  hasCollision: boolean;
}

export async function previewSet(deps: ParentDeps, input: SetPreviewInput): Promise<PreviewedSet | string> {
  const { resolved, resolved: { set }, selected, desired, clusters, listGrants, releases, now } = input;
  if (typeof desired === "string") return desired;
  const { members, unmatched } = observeMembers({
    set,
    clusters: selected.map((object) => ({ object, steps: [] })),
    revisions: [],
    releases,
    release: (name) => deps.releases.get(`${set.metadata.namespace}/${name}`),
    checkGrant: (release) => getClusterAccess(listGrants, release, clusters.get(clusterKey(release))).denied,
    written: new Map(),
    rejected: new Map(),
    now,
    monotonicNow: 0,
  }, (cluster) => resolved.resolveCluster(cluster).releases);
  const byName = new Map(selected.map((cluster) => [cluster.metadata.name, cluster]));
  const hasCollision = desired.some(({ content }) => "isCollision" in content);
  return {
    members: new Map(
      members.map(({ cluster, item, live, content, deploys, excluded, problem }): [string, PreviewedMember] => [
        live?.metadata.name ?? releaseName(set.metadata.name, cluster, item),
        {
          cluster,
          item,
          live,
          deploys,
          content: excluded === "Blocked" ? problem!.message : content!,
          holds: listHolds(set, byName.get(cluster), live, now),
        },
      ]),
    ),
    deletions: await previewDeletions(deps, input, { selected, members, unmatched, hasCollision }),
  };
}

async function previewDeletions(
  deps: ParentDeps,
  input: SetPreviewInput,
  { selected, members, unmatched: left, hasCollision }: Membership,
): Promise<Map<string, string[]>> {
  const { resolved, resolved: { set }, clusters, now } = input;
  const ended = left.filter((release) =>
    hasEnvironmentEnded(set, input, release, () => clusters.get(clusterKey(release)))
  );
  const unmatched = left.filter((release) => !ended.includes(release));
  const total = members.length + unmatched.length;
  const membership = { resolved, revisions: [], selected, members, unmatched, addedSince: now };
  const uninstalls = await checkUninstalls({ ...deps, clusters }, membership, deps.signal);
  uninstalls.doubt = describeUnconfirmed(input, unmatched) ?? uninstalls.doubt;
  // A deletion that only waits is still planned, so the set counts as running and its delay as over.
  const { delete: allowed, blocked, undecided = new Set() } = planRemoval({
    spec: { ...set.spec, suspend: false },
    unmatched,
    matched: members.map(({ key }) => key),
    selected: selected.map(({ metadata }) => metadata.name),
    before: set.status?.unmatched,
    parentLimit: await describeParentLimit(deps, set, { clusters: selected, unmatched, total }),
    uninstalls,
    measure: () => Infinity,
    now,
  });
  return new Map([...ended, ...allowed, ...blocked?.releases ?? [], ...undecided].map((release) => {
    const cluster = selected.find(({ metadata }) => metadata.name === release.spec.cluster.name);
    const holds = listHolds(set, cluster, release, now);
    if (blocked?.releases.includes(release)) holds.push(`The deletion needs an approval: ${blocked.message}`);
    if (undecided.has(release)) {
      holds.push("The deletion needs an approval, unless a new Release takes over its objects");
    }
    if (hasCollision) holds.push("The ReleaseSet deletes nothing while two items have the same name");
    return [release.metadata.name, holds];
  }));
}

/** @param cluster undefined if the set does not select the cluster, which then belongs to no step */
function listHolds(set: ReleaseSet, cluster: Cluster | undefined, live: Release | undefined, now: number): string[] {
  const { suspend, strategy: { steps = [] } } = set.spec;
  const holds = suspend ? ["is paused"] : [];
  const own = cluster ? findStep(set, cluster, live, now) : 0;
  if (own > 1) holds.push(`updates the cluster in ${describeStep(set, own)}, after the earlier steps`);
  for (const [index, spec] of steps.slice(0, own).entries()) {
    const step = describeStep(set, index + 1);
    if (spec.approval === "Required") holds.push(`needs an approval for ${step}`);
    if (listChecks(spec, "Before").length > 0) holds.push(`runs checks before ${step}`);
  }
  for (const step of listHoldingPins(set, own, now)) holds.push(`has a pin on ${describeStep(set, step)}`);
  if (cluster && listWindows(set.spec, own).length > 0) holds.push("starts updates only in its time windows");
  return holds.map((hold) => `ReleaseSet ${set.metadata.name} ${hold}`);
}

/** Lists the numbers of the pinned steps that keep new revisions from the step with this number. */
export function listHoldingPins(set: ReleaseSet, number: number, now: number): number[] {
  return listActivePins(set, now).map(({ step }) => step).filter((step) => step <= number);
}

/** A step with `upTo` chooses its clusters during the rollout, so this assumes that it chooses the same ones again. */
function findStep(set: ReleaseSet, cluster: Cluster, live: Release | undefined, now: number): number {
  const { steps = [] } = set.spec.strategy;
  const recorded = live && findReleaseStep(set, live);
  if (recorded && getPinnedSteps(set, now).has(recorded)) return recorded;
  const index = steps.findIndex(({ clusters, upTo = "100%" }, index) =>
    selectsCluster(clusters, cluster) && (upTo === "100%" || recorded === index + 1)
  );
  return (index < 0 ? steps.length : index) + 1;
}

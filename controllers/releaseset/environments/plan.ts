/**
 * Plans a set of pull requests. Its Releases are no evidence for each other, so its only step always has the newest
 * revision, and neither a failure nor `maxUnavailable` delays an update. The gates of a step still apply.
 * @module
 */
import { formatCount, formatNames } from "../../../shared/base/format/mod.ts";
import type { PullRequestSelection } from "../../../shared/releaseset/resolve/mod.ts";
import type { Fleet } from "../fleet.ts";
import { releaseName } from "../../../shared/releaseset/names.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import {
  checkUpdate,
  ClusterRecords,
  copyDefined,
  FINAL_STEP,
  hasClusterRolledOut,
  type Plan,
  type PlanInput,
  type Reason,
  REASONS,
  setStepSummary,
  type StepContext,
  StepRecord,
  type Verdict,
} from "../../../shared/releaseset/steps/mod.ts";
import type { Release, ReleaseSet } from "../../../shared/api/mod.ts";
import { activePin, readFreeze } from "../../../shared/api/state/mod.ts";
import { type ItemRemovalPlan, summarizeWaits, type Wait } from "../removal/removed_items.ts";
import type { FindCluster } from "../../../shared/releaseset/removal/environments.ts";

export function planEnvironments(stored: PlanInput, fleet: Fleet, selection: PullRequestSelection | undefined): Plan {
  const progress = structuredClone(stored.progress);
  const record = new StepRecord(progress, 0, stored.now);
  const input = { ...stored, progress };
  const context: StepContext = {
    approvals: undefined,
    input,
    step: FINAL_STEP,
    index: 0,
    isFinal: true,
    record,
    records: new ClusterRecords(input),
    taken: new Set(),
  };
  const { revision } = progress.revisions[0]!;
  if (record.status.revision !== revision) record.start(revision, undefined, true);

  const own = fleet.observe(revision);
  const outdated = own.filter((state) => !state.current && !state.excluded && state.unreachableSince === undefined);
  const gate = checkUpdate(context, outdated);
  const wanted = gate || input.isNewestUncertain ? [] : outdated.filter(({ isFrozen }) => !isFrozen);
  const toUpdate = wanted.map(({ cluster }) => cluster);
  const running = describeListing(selection) ?? gate ?? evaluate(context, fleet);
  if (!record.status.passed && !input.isNewestUncertain) recordResult(record, running);
  const clusters = { own, shared: [], earlier: [], later: [], reserved: [] };
  setStepSummary({ context, clusters, running }, { chosen: toUpdate, unavailable: [] });

  const reason = record.status.reason as Reason;
  const skipped = selection?.listing.skipped;
  const overflow = skipped && `${formatCount(skipped, "pull request")} skipped by spec.pullRequests.limit`;
  const isStepRunning = toUpdate.length > 0 || fleet.members.some(({ excluded }) => excluded === "Fetching");
  return {
    toUpdate,
    toRestore: new Map(),
    assignments: new Map(own.map(({ cluster }) => [cluster, { step: 1, revision, next: undefined, isStepRunning }])),
    progress: copyDefined(progress),
    status: REASONS[reason],
    reason,
    message: [record.status.message, overflow].filter(Boolean).join("; "),
    ...(gate?.requeueAt !== undefined && { requeueAt: gate.requeueAt }),
  };
}

/** The set still acts on what is known, because the cause may be a single pull request that cannot be read. */
function describeListing(selection: PullRequestSelection | undefined): Verdict | undefined {
  if (!selection?.failure) return undefined;
  const message = `The pull requests of GitRepository ${selection.source} may be outdated: ${selection.failure}`;
  return { reason: "PullRequestsNotListed", message };
}

function recordResult(record: StepRecord, { reason, message }: Verdict): void {
  if (reason === "Failed") return record.conclude("Failed", message);
  if (reason !== "Succeeded") return record.conclude("Progressing");
  record.pass([]);
  record.promote(true);
}

/** Summarizes the Releases. The result only describes them, and blocks nothing. */
function evaluate({ input }: StepContext, { members, ended, hasClusters }: Fleet): Verdict {
  if (!hasClusters && members.length === 0) {
    return { reason: "NoClusters", message: "No Cluster matches spec.clusters" };
  }
  const open = members.filter((member) => member.excluded || !hasClusterRolledOut({ ...member, members: [] }));
  const groups = Map.groupBy(open, classify);
  const done = members.length - open.length;
  const count = `${done} of ${formatCount(members.length, "Release")} rolled out`;
  const describe = (reason: Reason, text: string): Verdict | undefined => {
    const names = groups.get(reason)?.map(({ cluster, item }) => releaseName(input.metadata.name, cluster, item));
    // A blocked member may have no Release that could report the cause.
    const cause = groups.get(reason)?.find(({ excluded }) => excluded === "Blocked")?.problem?.message;
    return names && { reason, message: `${text} ${formatNames(names)}; ${count}${cause ? `. ${cause}` : ""}` };
  };
  const unfinished = describe("Failed", "Cannot roll out") ?? describe("Progressing", "Waiting for") ??
    describe("RestoreBlocked", "Restored from a backup. Continuing would undo later changes to") ??
    describe("WaitingForSync", "Waiting for convoy sync of") ??
    describe("ClustersUnreachable", "Cannot reach the clusters of");
  if (unfinished) return unfinished;
  if (ended.length > 0) {
    const names = formatNames(ended.map(({ metadata }) => metadata.name).sort());
    return { reason: "Progressing", message: `Waiting for the deletion of ${names}; ${count}` };
  }
  const passive = describe("WaitingForClusters", "Held (suspended, pinned or retired):") ??
    describe("ObserveOnly", "Only observed:");
  if (passive && done === 0) return passive;
  return {
    reason: "Succeeded",
    message: members.length > 0 ? passive?.message ?? count : "No pull request is selected",
  };
}

/** Returns why a Release has not rolled out. */
function classify({ excluded, current, health, live, restore, awaitsSync, unreachableSince }: ObservedMember): Reason {
  if (excluded === "Blocked") return "Failed";
  if (unreachableSince !== undefined) return "ClustersUnreachable";
  // The Release of a reopened pull request is created again when its deletion has finished.
  if (excluded === "Held") return live?.metadata.deletionTimestamp ? "Progressing" : "WaitingForClusters";
  if (excluded === "Observing") return "ObserveOnly";
  if (!current) return "Progressing";
  if (restore === "RestoreBlocked") return restore;
  return health === "Failed" ? "Failed" : awaitsSync ? "WaitingForSync" : "Progressing";
}

/** Selects the ended Releases that no hold applies to. Each is decided by itself. */
export function planEndedRemoval(
  { spec }: ReleaseSet,
  ended: readonly Release[],
  { findCluster, now, isWindowOpen }: { findCluster: FindCluster; now: number; isWindowOpen: boolean },
): { releases: Release[]; pending: ItemRemovalPlan["pending"] } {
  const releases: Release[] = [];
  const waits: Wait[] = [];
  for (const release of ended.filter(({ metadata }) => !metadata.deletionTimestamp)) {
    const cluster = findCluster(release);
    const wait = (reason: Wait["reason"], cause: string): void =>
      void waits.push({ reason, message: `The deletion of ${release.metadata.name} waits ${cause}` });
    if (release.spec.suspend || activePin(release, now)) {
      wait("ReleaseHeld", "because it is paused or pinned: unpause or unpin it");
    } else if (spec.suspend) wait("DeletionPaused", "while the set is suspended");
    else if (!isWindowOpen) wait("DeletionPaused", "for a window in spec.strategy.windows");
    else if (cluster && (cluster.spec.suspend || readFreeze(cluster, now))) {
      wait("DeletionPaused", `while Cluster ${cluster.metadata.name} is frozen or suspended`);
    } else releases.push(release);
  }
  return { releases, pending: summarizeWaits(waits) };
}

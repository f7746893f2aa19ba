/** Waits until a revision of a ReleaseSet has passed a step, or has reached all of its clusters. @module */
import {
  type GitRepository,
  type HelmRegistry,
  matchesRevision,
  parseCommit,
  type Release,
  type ReleaseSet,
  type SetRevisionStatus,
  SOURCES_BY_KIND,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import {
  checkStatus,
  deploysCommits,
  describeDeletions,
  describeOtherRevisions,
  describeRollout,
  formatSet,
  isRecovering,
  listMemberWarnings,
  type Progress,
  RevisionTracker,
  selectReaders,
} from "../../shared/relations/mod.ts";
import type { ClusterWait } from "../wait/clusters.ts";
import { describeCarrier, describeSkipped, judgeResults, resolveCommit } from "../wait/commit.ts";
import { createMergeCheck } from "../wait/merge.ts";
import { mayGetLaterValues, type Observation, pollWithValues } from "../wait/suppliers.ts";
import {
  describeRevision,
  describeStep,
  findReleaseStep,
  findRevisions,
  formatNamespaceFlag,
  getRevision,
  getRolloutCondition,
  hasUnrecordedInputs,
  isCurrent,
  isReachedBySet,
  listTargetSuppliers,
} from "../../shared/api/state/mod.ts";
import { ifReadable, ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import type { WaitContext } from "../common/target_action.ts";
import { poll, type PollOptions } from "../wait/poll.ts";
import { waitForRollout } from "../wait/rollout.ts";
import { listMembers, rereadSet } from "./client.ts";
import { waitForEnvironments } from "./environments.ts";
import { checkSetHealth } from "./health.ts";

const MAX_NAMES = 5;

export interface SetWaitOptions extends WaitContext, Pick<PollOptions, "timeoutMs" | "timeoutNote" | "onProgress"> {
  step?: number | undefined;
  /** An ID, a commit or a version. By default, the revision with what the sources have fetched last. */
  revision?: string | undefined;
  /** The commit by which the user has named a revision whose ID is given. */
  commit?: string | undefined;
  /**
   * If set, the wait also lasts until every cluster has the revision. A step of a ReleaseSet can pass without updating
   * some of its clusters, such as unreachable ones.
   */
  clusters?: ClusterWait | undefined;
}

export interface SetWaitResult {
  set: ReleaseSet;
  /** Says what has passed, to follow the set's title. */
  summary: string;
}

/** @throws Error with the cause of a failure or timeout */
export async function waitForSet(client: KubeClient, set: ReleaseSet, options: SetWaitOptions): Promise<SetWaitResult> {
  if (set.spec.items?.pullRequests) return await waitForEnvironments(client, set, options);
  let result = await waitForPass(client, set, options, false);
  const { step, revision } = options;
  if (result.isRecorded) {
    // The result comes from the set's history, which does not show what later revisions have done to the Releases. So
    // also print the warnings that the Releases have now.
    const current = selectUpTo(result.set, await ignoreForbidden(listMembers(client, result.set)) ?? [], step);
    for (const text of new Set([...result.warnings, ...listMemberWarnings(current)])) {
      options.report(`warning: ${text}`);
    }
    return { set: result.set, summary: summarize(result, step, []) };
  }
  const { onFailure } = result.set.spec.strategy;
  // Without followed sources, a commit or version is not part of the revision, so only the Releases show it.
  const isUnpinned = !result.set.status?.sources?.length;
  // The set reports the failures that it has continued after only for its newest revision.
  const hidesFailures = onFailure === "Continue" && step === undefined && result.passed !== result.set.status?.revision;
  const listing = listMembers(client, result.set);
  const members = isUnpinned || hidesFailures ? await listing : await ignoreForbidden(listing) ?? [];
  const relevant = selectUpTo(result.set, members, step);
  let deployed: string[] = [];
  if (isUnpinned || hidesFailures) {
    const expected = isUnpinned && !getRevision(result.set, revision) ? revision : undefined;
    const first = relevant.find(isReachedBySet);
    // Once the commit is known to be fetched, one check covers the values of all Releases.
    if (expected && first && selectReaders(relevant).length > 0) {
      await waitForMembers(client, result.set, [first], { ...options, skipsValues: false, report: () => {} }, expected);
      await waitForPass(client, result.set, options, false);
    }
    deployed = await waitForMembers(client, result.set, relevant.filter(isReachedBySet), options, expected);
    // The expected version can have arrived as a change of the set, and a cluster can fail without a Release.
    if (isUnpinned) result = await waitForPass(client, result.set, options, true);
    // The ReleaseSet skips some Releases, such as paused or unreachable ones. `options.clusters` normally waits for
    // them, using the server's report of which clusters lack the commit. Without that report, wait here until the
    // skipped Releases have the expected version.
    const skipped = relevant.filter((one) => deploysCommits(one) && !isReachedBySet(one));
    if (expected && options.clusters?.hasReport === false && skipped.length > 0) {
      await waitForMembers(client, result.set, skipped, options, expected);
    }
  } else {
    // A set does not pin the values on its clusters, so only its Releases show what a commit has done to those.
    const supplied = relevant.filter((one) => isReachedBySet(one) && listTargetSuppliers(one).length > 0);
    if (supplied.length > 0) await waitForMembers(client, result.set, supplied, options, undefined);
    for (const text of listMemberWarnings(relevant)) options.report(`warning: ${text}`);
  }
  for (const text of new Set([...result.warnings, ...describeDeletions(result.set)])) {
    options.report(`warning: ${text}`);
  }
  const held = relevant.filter((release) => !isReachedBySet(release)).map(({ metadata }) => metadata.name);
  if (held.length > 0 && !options.clusters) {
    options.report(
      `warning: these Releases are held (for example paused or pinned) or unreachable, and may not be running the revision: ${
        formatNames(held, MAX_NAMES)
      }`,
    );
  }
  return { set: result.set, summary: summarize(result, step, isUnpinned ? deployed : []) };
}

function selectUpTo(set: ReleaseSet, members: readonly Release[], step: number | undefined): Release[] {
  return members.filter((release) => !step || (findReleaseStep(set, release) ?? 0) <= step);
}

interface Pass {
  set: ReleaseSet;
  /** The IDs of the revision that was awaited, and of the one that has passed. */
  expected: string;
  passed: string;
  /** Whether the set has gone on to a later commit, so that its Releases no longer show the result. */
  isRecorded?: boolean;
  carriedBy?: string | undefined;
  warnings: string[];
}

/** @param hasCheckedMembers whether the Releases are known to have rolled out */
function waitForPass(
  client: KubeClient,
  set: ReleaseSet,
  options: SetWaitOptions,
  hasCheckedMembers: boolean,
): Promise<Pass> {
  const { step, revision } = options;
  const fetched = new Set<string>();
  const checkMerge = createMergeCheck(client, options);
  let tracker: RevisionTracker | undefined;
  let tracked: ReleaseSet["status"];
  const evaluate = async (signal: AbortSignal): Promise<Progress<Pass>> => {
    const warnings: string[] = [];
    set = await rereadSet(client, set, signal, (text) => warnings.push(text));
    const commit = getRevision(set, revision) ? options.commit : revision;
    const standIn = await resolveCommit(client, set, commit, signal, { now: options.clock.now(), step });
    const recorded = standIn?.result && judgeResults([standIn.result]);
    const readRecord = (): Progress<Pass> => {
      if (!("done" in recorded!)) return recorded!;
      const { carriedBy, warnings: later } = recorded.done;
      const id = findRevisions(set, parseCommit(carriedBy) ?? standIn!.revision)[0]?.revision ?? carriedBy ?? commit!;
      return {
        done: { set, expected: id, passed: id, isRecorded: true, carriedBy, warnings: [...warnings, ...later] },
      };
    };
    // While a request has not been handled, a failure may be about to get another attempt.
    const outdated = checkStatus(set);
    if (outdated && !(recorded && "done" in recorded)) return outdated;
    if (recorded && commit === revision) return readRecord();
    // A commit can form a second revision, when its values arrive after its files.
    const isSameCommit = revision !== undefined || equalJson(set.status?.sources, tracked?.sources);
    if (isSameCommit && !equalJson(set.status?.references, tracked?.references)) tracker = undefined;
    if (!tracker) {
      const isListed = revision === undefined || findRevisions(set, revision).length > 0;
      if (!isListed && standIn?.isSkipped) return { failed: describeSkipped(revision!, formatSet(set), standIn) };
      const listed = isListed ? revision : standIn?.revision ?? revision;
      const found = revision === undefined
        ? await findNewest(client, set, fetched, options.report, signal)
        : findExpected(set, listed!);
      if (!("done" in found)) return (!isListed && !standIn && await checkMerge(set, signal)) || found;
      // If the set holds its Releases at no commit or version, they are checked for it afterward.
      const isInRevision = set.status?.sources?.length || getRevision(set, revision);
      tracked = set.status;
      tracker = new RevisionTracker(found.done, isInRevision ? listed : undefined);
    }
    const { revision: id } = tracker.revision;
    let progress = tracker.evaluate(set, step, options.clock.now());
    // An earlier step can still skip the approved revision for a later one.
    if ("failed" in progress && recorded) return readRecord();
    // If the Releases follow a source themselves, this failure can be that of an earlier commit, so they decide.
    const isFinished = getRevision(set, id)?.finishedAt !== undefined && !set.status?.sources?.length;
    if ("failed" in progress && isFinished && getRolloutCondition(set)?.status === "False") {
      progress = hasCheckedMembers ? { pending: describeRollout(set) } : { done: id };
    }
    if (!("done" in progress)) return progress;
    // Releases that follow a source themselves may be about to get the commit that repairs them.
    const isFinal = hasCheckedMembers || set.status?.sources?.length;
    const unhealthy = isFinal &&
      await checkSetHealth(client, set, step ? [step] : undefined, progress.done, revision !== undefined);
    return unhealthy || { done: { set, expected: id, passed: progress.done, warnings } };
  };
  const observe = async (signal: AbortSignal): Promise<Observation<Pass>> => {
    const progress = await evaluate(signal);
    if (("pending" in progress && !progress.failsIfLasting) || getRevision(set, revision)) return { progress };
    const members = await ignoreForbidden(listMembers(client, set));
    if (!members) {
      if (!("done" in progress) || revision === undefined || !mayGetLaterValues(set)) return { progress };
      return {
        progress: {
          failed: `Cannot check the Releases that apply the ConfigMaps and Secrets with the values of ${
            formatSet(set)
          } without the permission to list Releases. Ask for the role view`,
        },
      };
    }
    if ("failed" in progress && isRecovering(set, members)) return { progress: { pending: describeRollout(set) } };
    const readers = selectReaders(selectUpTo(set, members, step).filter(isReachedBySet), set);
    return { progress, readers: readers.length > 0 ? readers : undefined };
  };
  return pollWithValues(client, observe, {
    ...options,
    timeoutMessage: `${formatSet(set)} ${step ? `did not pass step ${step}` : "was not rolled out"}`,
  });
}

/** Returns the newest revision with this ID, commit or version. */
function findExpected(set: ReleaseSet, text: string): Progress<SetRevisionStatus> {
  const { sources = [], revisions: [newest] = [] } = set.status ?? {};
  const isId = getRevision(set, text) !== undefined;
  // A commit that changes nothing, or that the set does not hold its Releases at, belongs to the newest revision.
  const isNewest = !isId && !hasUnrecordedInputs(set) &&
    (sources.length === 0 || sources.some(({ revision }) => matchesRevision(revision, text)));
  const found = isNewest ? newest : findRevisions(set, text)[0];
  if (found) return found.discarded && hasUnrecordedInputs(set) ? { pending: describeRollout(set) } : { done: found };
  if (sources.some(({ revision }) => matchesRevision(revision, text))) return { pending: describeRollout(set) };
  const at = sources.map(({ revision }) => revision ?? "no revision").join(", ") || "no revision";
  const sync = `convoy sync releaseset/${set.metadata.name}${formatNamespaceFlag(set)}`;
  const hint = sources.length > 0 ? ` (to fetch now, run "${sync}")` : "";
  return {
    pending: `revision ${text} has not reached the ReleaseSet, which is at ${at}${hint}; ${describeRollout(set)}`,
  };
}

/**
 * Returns the newest revision, once the set has seen what its sources have fetched.
 * @param fetched collects the revisions that the sources have had during the wait
 */
async function findNewest(
  client: KubeClient,
  set: ReleaseSet,
  fetched: Set<string>,
  report: WaitContext["report"],
  signal: AbortSignal,
): Promise<Progress<SetRevisionStatus>> {
  const { sources = [], revisions: [newest] = [] } = set.status ?? {};
  if (!newest || hasUnrecordedInputs(set)) return { pending: describeRollout(set) };
  const paused: string[] = [];
  for (const { kind, namespace = set.metadata.namespace ?? "", name, artifact, reference, revision } of sources) {
    const source = await ifReadable(
      client.get<GitRepository & HelmRegistry>(SOURCES_BY_KIND[kind], { namespace, name }, { signal }),
    );
    if (!source) continue;
    const { spec, status } = source;
    if (spec.suspend) paused.push(`${kind} ${name}`);
    else if (!isCurrent(status, source)) {
      return { pending: `${kind} ${name} has not been fetched since its spec changed` };
    }
    const last = status?.artifact ?? status?.artifacts?.find((a) => a.name === artifact && a.reference === reference);
    if (!last?.revision) continue;
    // Two policies for one image can select the same tag at different times.
    const id = [kind, namespace, name, artifact, reference].join();
    fetched.add(`${id} ${last.revision}`);
    if (!fetched.has(`${id} ${revision}`)) {
      return { pending: `the ReleaseSet has not seen revision ${last.revision} yet` };
    }
  }
  for (const title of paused) report(`warning: ${title} is paused, so no new revision is fetched`);
  return { done: newest };
}

/** Waits for the rollouts of Releases, and returns their source revisions. */
async function waitForMembers(
  client: KubeClient,
  set: ReleaseSet,
  members: readonly Release[],
  options: SetWaitOptions & { skipsValues?: boolean },
  revision: string | undefined,
): Promise<string[]> {
  const revisions = new Set<string>();
  for (const release of members) {
    const timeoutMessage = `Release "${release.metadata.name}" of ${formatSet(set)} was not rolled out`;
    const { status } = await waitForRollout(client, release, {
      skipsValues: true,
      ...options,
      clusters: undefined,
      revision,
      timeoutMessage,
      isSetMember: true,
    });
    revisions.add(status!.source!.revision);
  }
  if (revisions.size > 0) return [...revisions];
  throw new Error(`${formatSet(set)} has no Release that can deploy the revision: ${describeRollout(set)}`);
}

function summarize(
  { set, expected, passed, carriedBy }: Pass,
  step: number | undefined,
  deployed: readonly string[],
): string {
  const skipped = set.status?.history?.filter((entry) =>
    entry.revision === passed && entry.result === "Skipped" && entry.step <= (step ?? Infinity)
  );
  const { suffix, lines } = describeCarrier(carriedBy);
  return [
    (step ? `passed ${describeStep(set, step)}` : "rolled out") + suffix,
    `revision: ${describeRevision(set, passed)}`,
    ...lines,
    ...passed === expected ? [] : [`this revision has superseded ${describeRevision(set, expected)}`],
    ...describeOtherRevisions(set, passed, step),
    ...deployed.length > 0 ? [`source: ${formatNames(deployed, MAX_NAMES)}`] : [],
    ...(skipped ?? []).map((entry) => `${describeStep(set, entry.step)} was not validated: ${entry.message}`),
  ].join("\n");
}

/** Waits until the controller has planned with what a sync request has fetched. @throws Error if the fetch fails */
export function waitForSetSync(
  client: KubeClient,
  requested: ReleaseSet,
  options: Omit<PollOptions, "timeoutMessage">,
): Promise<ReleaseSet> {
  const request = requested.metadata.annotations![SYNC_REQUESTED_AT]!;
  return poll<ReleaseSet>(async (signal) => {
    const set = await rereadSet(client, requested, signal);
    const { lastSyncRequest = "", lastSyncError } = set.status ?? {};
    // A later request inherits the fetch of one that was not handled.
    if (![request, set.metadata.annotations?.[SYNC_REQUESTED_AT]].includes(lastSyncRequest)) {
      return checkStatus(set) ?? { pending: getRolloutCondition(set)?.message ?? "" };
    }
    return lastSyncError ? { failed: `${formatSet(set)} was not synced. ${lastSyncError}` } : { done: set };
  }, { ...options, timeoutMessage: `${formatSet(requested)} was not synced` });
}

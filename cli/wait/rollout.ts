/** Waits for the rollout of a Release, and of the Releases that it manages. @module */
import { isRollback } from "../../shared/api/history/mod.ts";
import { isRenderName, matchesRevision, type Release } from "../../shared/api/mod.ts";
import {
  listFileInputs,
  listInputs,
  listWarnings,
  mayBeRepaired,
  readSelectedProgress,
} from "../../shared/api/state/mod.ts";
import { keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import {
  checkHealth,
  describeLaterHealth,
  describeSettling,
  describeUnpruned,
  evaluateRolloutWait,
  type Expectation,
  type Progress,
  type Sources,
} from "../../shared/relations/mod.ts";
import type { ClusterWait } from "./clusters.ts";
import { describeSkipped, FamilyWait, judgeResults, resolveCommit, type Success } from "./commit.ts";
import { createMergeCheck } from "./merge.ts";
import { type PollOptions, rereadRelease } from "./poll.ts";
import { addEarlierCommits, addUnrecordedCommits, readSources } from "./sources.ts";
import { type Observation, pollWithValues } from "./suppliers.ts";
import { createWaveReporter } from "./waves.ts";

/** The time that the health loop gets to notice that a sync has undone manual changes, which starts no rollout. */
const REASSESS_MS = 2_000;
/** The time that degraded objects get to recover after such a sync. */
const RECOVER_MS = 15_000;

/** Waits for the rollout and returns the Release. @throws Error with the cause of a failure or timeout */
export async function waitForRollout(
  client: KubeClient,
  release: Release,
  options: Expectation & PollOptions & {
    report?(text: string): void;
    /** Warnings then name the Release, because the user has named only its set. */
    isSetMember?: boolean;
    /** Receives the revision whose rollout has the result, if the Release has gone on to a later commit. */
    onEarlierResult?(carriedBy: string | undefined): void;
    /** If the Release applies other Releases or ReleaseSets, this also waits until their clusters have the revision. */
    clusters?: ClusterWait | undefined;
    /** Does not wait for the Releases that supply this Release's values. */
    skipsValues?: boolean;
    /** Does not wait until the new Pods have stayed up. */
    skipsSettling?: boolean;
    /** Returns a result that replaces the evaluation of the rollout. */
    evaluateFirst?(release: Release): Progress<Release> | undefined;
  },
): Promise<Release> {
  const reportWaves = options.report && createWaveReporter(options.report);
  const undoesDrift = options.isSynced && findCondition(release.status?.conditions, "InSync")?.status === "False";
  const family = new FamilyWait(client);
  const checkMerge = createMergeCheck(client, options);
  let attempted: string | undefined;
  let rolledOutAt: number | undefined;
  /**
   * The Release and its warnings. It is set when the rollout has succeeded but its new Pods could still crash early.
   */
  let settling: { release: Release; warnings: string[] } | undefined;
  const { clock } = options;
  // A request, such as a sync or a pin, is answered by the conditions.
  const isPlain = !options.isSynced && !options.evaluateFirst && !release.spec.hub;
  const evaluate = async (signal: AbortSignal): Promise<Progress<{ warnings: string[] }>> => {
    // The sources are read first, so the Release's status is never older than what it is compared with.
    const { generation } = release.metadata;
    const sources = await readSources(client, release, signal);
    const stale: string[] = [];
    release = await rereadRelease(client, release, signal, (text) => stale.push(text));
    reportWaves?.(release);
    if (release.metadata.generation !== generation) return { pending: "the Release's spec has changed" };
    const standIn = await resolveCommit(
      client,
      release,
      options.revision,
      signal,
      isPlain ? { now: clock.now() } : undefined,
    );
    const revision = standIn?.revision ?? options.revision;
    release = await addUnrecordedCommits(client, release, sources, { signal, revision });
    const checkFamily = (): Promise<Progress<Success>> =>
      family.check(release, { revision: options.revision, clock, signal });
    const finish = (warnings: string[]): Progress<{ warnings: string[] }> => ({
      done: { warnings: [sources.pauseWarning ?? [], stale, warnings, listWarnings(release)].flat() },
    });
    // The conditions of a parent also describe the applications that the commit does not change.
    if (standIn && (standIn.result || (release.spec.hub && !options.isSynced))) {
      const progress = standIn.result ? judgeResults([standIn.result]) : await checkFamily();
      if (!("done" in progress)) return progress;
      if (standIn.replacedBy || progress.done.carriedBy) options.onEarlierResult?.(progress.done.carriedBy);
      return finish([...progress.done.warnings, ...describeLaterHealth(release)]);
    }
    const replaced = options.evaluateFirst?.(release);
    const earlier = settling && !replaced && judgeReplaced(settling.release, release);
    if (earlier) {
      if (!("done" in earlier)) return earlier;
      const health = describeLaterHealth(release);
      release = earlier.done;
      return finish([...settling!.warnings, ...health]);
    }
    const isAttempted = revision !== undefined &&
      listInputs(release, sources.generators).some(({ image, selected }) =>
        !image && matchesRevision(selected, revision)
      );
    if (isAttempted) attempted = revision;
    const seen = revision === undefined || isAttempted
      ? release
      : await addEarlierCommits(client, release, sources, { signal });
    const wasAttempted = revision !== undefined && !isAttempted &&
      (standIn ? standIn.replacedBy !== undefined && attempted === revision : attempted !== undefined);
    const result = replaced ?? evaluateRolloutWait(seen, sources, { ...options, revision, wasAttempted });
    if ("pending" in result && !standIn && !isAttempted) return await checkMerge(release, signal) ?? result;
    if ("pending" in result && standIn?.isSkipped) {
      return { failed: describeSkipped(options.revision!, `release "${release.metadata.name}"`, standIn) };
    }
    if ("failed" in result && !replaced && awaitsRepair(release, sources)) {
      const progress = await checkFamily();
      return "done" in progress ? { pending: result.failed, failsIfLasting: result.failed } : progress;
    }
    if (!("done" in result)) return result;
    const children = replaced || !release.spec.hub ? { done: { warnings: [] } } : await checkFamily();
    if (!("done" in children)) return children;
    const unhealthy = release.spec.hub && standIn ? undefined : checkHealth(release, revision !== undefined);
    rolledOutAt ??= options.clock.monotonic();
    if (undoesDrift && options.clock.monotonic() - rolledOutAt < (unhealthy ? RECOVER_MS : REASSESS_MS)) {
      return { pending: unhealthy?.pending ?? "the health of the objects whose drift was undone is being assessed" };
    }
    if (unhealthy) return unhealthy;
    if (options.isSynced && release.spec.hub && release.status?.isPruning) {
      return { pending: findCondition(release.status.conditions, "Applied")!.message };
    }
    const warnings = [...children.done.warnings, ...describeUnpruned(release)];
    if (options.skipsSettling || !release.status?.history?.at(-1)?.isSettling) return finish(warnings);
    settling = { release, warnings };
    return { pending: describeSettling(release) };
  };
  // A request, such as a rollback, is not about a commit.
  const needsValues = !options.skipsValues && !options.evaluateFirst &&
    !isRenderName(options.revision ?? "");
  const observe = async (signal: AbortSignal): Promise<Observation<{ warnings: string[] }>> => {
    const progress = await evaluate(signal);
    const hasValues = needsValues && release.status?.references && !release.status.pin &&
      !(release.spec.hub && "done" in progress);
    return { progress, readers: hasValues ? [release] : undefined };
  };
  const { warnings } = await pollWithValues(client, observe, options);
  const subject = options.isSetMember ? `Release ${keyOf(release)}: ` : "";
  for (const text of new Set(warnings)) options.report?.(`warning: ${subject}${text}`);
  return release;
}

/**
 * Returns the result of the awaited rollout if a later rollout has replaced it. The awaited rollout is the last one in
 * the history of `before`. The wait does not move on to the later rollout, so frequent commits cannot prolong it.
 *
 * Returns undefined in two cases, and the caller then uses the Release's conditions:
 * - No later rollout has started.
 * - The awaited rollout succeeded, but a later one is a rollback.
 */
function judgeReplaced(before: Release, current: Release): Progress<Release> | undefined {
  const { history = [] } = current.status ?? {};
  const index = history.findIndex(({ startedAt }) => startedAt === before.status!.history!.at(-1)!.startedAt);
  const later = history.slice(index + 1);
  if (index < 0 || later.length === 0) return undefined;
  const { result, message, revision, isSettling } = history[index]!;
  if (result !== "Succeeded") {
    return {
      failed: `Rollout of release "${current.metadata.name}" failed: ${result}: ${message} (revision ${revision})`,
    };
  }
  if (later.some(isRollback)) return undefined;
  return isSettling ? { pending: describeSettling(current) } : { done: before };
}

function awaitsRepair(release: Release, { states }: Sources): boolean {
  const source = states.get(listFileInputs(release)[0]!.label);
  return readSelectedProgress(release).state === "Failed" && mayBeRepaired(release, source?.object);
}

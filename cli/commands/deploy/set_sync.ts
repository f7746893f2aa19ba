/** Implements `convoy sync` for ReleaseSets and GitRepositories, and its fetch for the Release of a set. @module */
import {
  FETCH_REQUESTED_AT,
  GIT_REPOSITORIES,
  type GitRepository,
  type Release,
  type ReleaseSet,
  SET_ITEM,
  SET_NEXT,
  SET_ROLLOUT,
  type SetRevisionStatus,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import {
  describeRevision,
  explainHolds,
  findReleaseStep,
  findRevisions,
  getRevision,
  hasUnrecordedInputs,
  isNewerRevision,
  listSteps,
  parseStepRevision,
  readReleaseState,
} from "../../../shared/api/state/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import { hasReason, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { checkStatus, describeRollout, formatSet, RevisionTracker } from "../../../shared/relations/mod.ts";
import { sendAction, sendPatch, toWaitOptions } from "../common/change.ts";
import type { CommandIo } from "../common/shared.ts";
import { checkEnvironmentUpdate } from "../../set/environments.ts";
import { withConnection } from "../../common/connect.ts";
import { formatError } from "../../common/format_error.ts";
import { parseFormat } from "../../common/output.ts";
import { runTargetAction, type WaitContext } from "../../common/target_action.ts";
import type { Selection, Target } from "../../common/targets.ts";
import { requireUnpaused, waitForFetch } from "../../wait/fetch.ts";
import { poll, type PollOptions, rereadRelease } from "../../wait/poll.ts";
import { findOwningSet, requestSetSync, rereadSet, setPath } from "../../set/client.ts";
import { runSetRequest, type SetOptions } from "../common/set_run.ts";
import { resolveStep } from "../../set/selection.ts";
import { waitForSet, waitForSetSync } from "../../set/wait.ts";

const NO_FETCH = "To reapply the current revision instead, pass --no-fetch";

export function syncSets(selection: Selection, options: SetOptions & { fetch: boolean }, io: CommandIo): Promise<void> {
  return runSetRequest(selection, options, io, async (before, { client, report }) => {
    const step = resolveStep(before, options);
    const body = { fetch: options.fetch, reason: options.reason || undefined };
    const path = `${setPath(before.metadata)}/sync`;
    const set = await sendAction<ReleaseSet>(client, { method: "POST", path, body }, options, report);
    if (options.dryRun && options.fetch) {
      report("warning: a dry run fetches nothing, so a sync may find a newer revision");
    }
    return {
      set,
      wait: async (context) =>
        await waitForSet(client, await waitForSetSync(client, set, context), { ...context, step }),
      describe: (title, waited) =>
        options.dryRun ? `${title} would be synced (dry run)` : `${title} ${waited ?? "will be synced"}`,
    };
  });
}

export async function syncRepositories(selection: Selection, options: SetOptions, io: CommandIo): Promise<void> {
  const format = parseFormat(options.output, ["name", "json", "yaml"]);
  await withConnection(options, io.clock, (api) =>
    runTargetAction<GitRepository>(api, selection, {
      format,
      io,
      request: (target) => requestFetch(api.client, target, io.clock, options),
      wait: !options.wait
        ? undefined
        : (requested, context) =>
          waitForFetch(api.client, GIT_REPOSITORIES, requested, toWaitOptions(options, context, io)),
      describe: ({ status }, title) =>
        options.wait
          ? `${title} fetched\nrevision: ${status?.artifact?.revision}`
          : `${title} ${options.dryRun ? "would be fetched (dry run)" : "will be fetched"}`,
    }));
}

/** @throws Error if the GitRepository is paused */
export async function requestFetch(
  client: KubeClient,
  target: Target,
  clock: Clock,
  options: Pick<SetOptions, "dryRun" | "reason"> = {},
): Promise<GitRepository> {
  const request = `${new Date(clock.now()).toISOString()} ${crypto.randomUUID().slice(0, 8)}`;
  const annotations = { [SYNC_REQUESTED_AT]: request, [FETCH_REQUESTED_AT]: request };
  return requireUnpaused(await sendPatch<GitRepository>(client, target, { annotations }, options));
}

/**
 * Fetches for the Releases of sets. Such a Release uses a fixed revision of its source, so only its set can bring a new one.
 * Each set gets one request, which retries nothing.
 */
export class MemberFetcher {
  readonly #requests = new Map<string, Promise<ReleaseSet>>();
  readonly #sets = new Map<string | undefined, ReleaseSet>();

  constructor(private readonly client: KubeClient) {}

  /** Returns why the set's sources cannot be fetched, if the user lacks a permission. */
  async request(release: Release): Promise<string | undefined> {
    try {
      const set = await findOwningSet(this.client, release);
      if (!set?.status?.sources?.length && !set?.spec.items?.pullRequests) return undefined;
      const { uid = "" } = set.metadata;
      if (!this.#requests.has(uid)) {
        this.#requests.set(uid, requestSetSync(this.client, set.metadata, { retry: false }));
      }
      this.#sets.set(release.metadata.uid, await this.#requests.get(uid)!);
      return undefined;
    } catch (error) {
      if (!hasReason(error, "Forbidden")) throw error;
      return `Cannot fetch the sources of its ReleaseSet: ${
        formatError(error)
      }. To reapply the current revision instead, pass --no-fetch`;
    }
  }

  /** Waits until the set has given the Release the source revisions that were fetched, and returns the Release. @throws Error */
  async wait(release: Release, options: PollOptions & WaitContext): Promise<Release> {
    const { client } = this;
    const requested = this.#sets.get(release.metadata.uid);
    if (!requested) return release;
    await waitForSetSync(client, requested, options);
    let tracker: RevisionTracker | undefined;
    let hasExplained = false;
    return await poll<Release>(async (signal) => {
      const set = await rereadSet(client, requested, signal);
      const current = await rereadRelease(client, release, signal);
      const [newest] = set.status?.revisions ?? [];
      const outdated = checkStatus(set);
      if (outdated) return outdated;
      if (!tracker && (!newest || hasUnrecordedInputs(set))) return { pending: describeRollout(set) };
      tracker ??= new RevisionTracker(newest!);
      const failure = findObstacle(set, current);
      if (failure) return { failed: `Release "${release.metadata.name}" does not get the newest revision: ${failure}` };
      if (set.spec.items?.pullRequests) return checkEnvironmentUpdate(set, current) ?? { done: current };
      if (hasSourcesOf(set, current, tracker.revision)) return { done: current };
      const { annotations = {} } = current.metadata;
      const progress = tracker.evaluate(set, findReleaseStep(set, current), options.clock.now());
      if ("failed" in progress) return { failed: `${progress.failed}. ${NO_FETCH}` };
      if ("pending" in progress) {
        const revision = describeRevision(set, tracker.revision.revision);
        if (!hasExplained) options.report(`waiting for ${formatSet(set)} to bring revision ${revision}. ${NO_FETCH}`);
        hasExplained = true;
        return { pending: `${progress.pending}. ${NO_FETCH}` };
      }
      // The step has passed, so the revision changes nothing in this Release unless it still waits for it.
      const next = parseStepRevision(annotations[SET_NEXT])?.revision;
      const isBehind = next !== undefined && !isNewerRevision(set, next, progress.done) && !current.spec.suspend;
      return isBehind
        ? { pending: `${formatSet(set)} has not updated it: ${describeRollout(set)}` }
        : { done: current };
    }, options);
  }
}

/** Whether the source revisions of the set's revision change nothing in the Release. Its other inputs can still wait. */
function hasSourcesOf(set: ReleaseSet, release: Release, { revision: id, sources = [] }: SetRevisionStatus): boolean {
  const step = listSteps(set)[(findReleaseStep(set, release) ?? 0) - 1];
  const isNext = [step?.revision, step?.nextRevision].includes(id) || set.spec.strategy.onChange !== "Queue";
  const { clusterNames = [], ownClusters = 0 } = step ?? {};
  const isInStep = clusterNames.includes(release.spec.cluster.name) || ownClusters > clusterNames.length;
  if (isInStep && !step!.pending && isNext && id === set.status?.revision) return true;
  const given = parseStepRevision(release.metadata.annotations?.[SET_ROLLOUT])?.revision;
  const { sources: own = [], equalSourceRevisions = [] } = getRevision(set, given) ?? {};
  // Two policies for one image can select the same tag at different times.
  const isKnown = ({ revision, artifact, reference }: typeof sources[number]): boolean =>
    equalSourceRevisions.includes(revision ?? "") ||
    own.some((other) => other.revision === revision && other.artifact === artifact && other.reference === reference);
  // The status describes only the first sources of a revision.
  const isComplete = sources.length === set.status?.sources?.length;
  return given === id || (isComplete && sources.every(isKnown));
}

/** Returns why the set passes over the Release. */
function findObstacle(set: ReleaseSet, release: Release): string | undefined {
  const { status } = set;
  const { spec } = release;
  const hold = explainHolds(readReleaseState(release)).find(({ hold }) => hold === "Pinned" || hold === "Stopped");
  const { revision = "", images = {} } = release.status?.source ?? {};
  const isNewest = findRevisions(set, revision)[0]?.revision === status?.revision &&
    Object.values(images).every((image) => status?.sources?.some((source) => source.revision === image));
  if (hold && !isNewest) {
    const end = hold.end ? `Run "${hold.end.command}", or use` : "Use";
    return `it is ${hold.hold.toLowerCase()}. ${end} --no-fetch to reapply the current revision`;
  }
  const problem = status?.problems?.find(({ cluster, item, reason }) =>
    cluster === spec.cluster.name && item === release.metadata.labels?.[SET_ITEM] &&
    ["InvalidTemplate", "SourceNotReady"].includes(reason)
  );
  return problem && `${problem.reason}: ${problem.message}`;
}

/** Maintains `status.commitLog`: what came of each commit that the Release has read. @module */
import {
  abbreviateRender,
  type Attempt,
  extendAttempt,
  findAttemptEntry,
  findRenderAttempt,
  followHistory,
  formatCommitLog,
  type HistoryEntry,
  identifyRollout,
  isRollback,
  listAttempts,
  listInputCommits,
  listRevisionCommits,
  toLoggedCommits,
} from "../../../shared/api/history/mod.ts";
import {
  findArtifactEntry,
  type HelmRegistry,
  type Release,
  type ReleaseStatus,
  requestedArtifact,
  SET_ROLLOUT,
} from "../../../shared/api/mod.ts";
import {
  appliedStatus,
  formatReference,
  getRevision,
  isObservedApplication,
  listReferences,
  listSuppliers,
  parseStepRevision,
  readSelectedProgress,
  reasonHas,
  UNREAD,
} from "../../../shared/api/state/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { getOwner } from "../../../shared/cluster/target/mod.ts";
import { getSourceObject, sharesRevisions } from "../../../shared/hub/source_use/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { findLastAge, trimAttempts } from "../../../shared/relations/mod.ts";
import { readBranchChanges } from "../../../shared/release/peers/branch_changes.ts";
import type { Uses } from "../context.ts";
import type { Outcome } from "../status/outcome.ts";

type Context = Uses<"release" | "peers" | "client" | "repositories" | "registries">;

/** @param status the new status, which still has the previous log */
export async function recordAttempts(
  ctx: Context,
  status: ReleaseStatus,
  outcome: Outcome,
): Promise<string[] | undefined> {
  const { release } = ctx;
  const { history = [] } = status;
  const known = listAttempts(release);
  const error = release.spec.convertedFrom?.error ?? findRenderError(status, outcome) ??
    findMissingVersion(ctx, outcome);
  const observed = isObservedApplication(release) ? outcome.sourceRender?.renderRef : undefined;
  const isNewlyObserved = observed !== undefined &&
    (observed !== release.status?.next?.renderRef || known.at(-1)?.results[0] !== "Observed");
  const entry = history.at(-1);
  const isNewSpec = release.metadata.generation !== release.status?.observedGeneration;
  const hasNews = isNewSpec || isNewlyObserved || (error !== undefined) !== (known.at(-1)?.results[0] === "Invalid") ||
    entry?.renderRef !== findLoggedRender(known, history) ||
    !equalJson(status.references ?? [], release.status?.references ?? []);
  // A shard reads the Releases of other shards from the API server.
  const managers = hasNews ? await readManagers(ctx, status) : [];
  const received = listReceived(ctx, managers);
  const supplied = listSupplied(release, status, managers, known);
  const attempts = followHistory([...known, ...supplied], { ...release, status }, received);
  const { attempted, attemptedGenerators = {} } = outcome;
  const own = [...listInputCommits(release, attempted), ...toLoggedCommits(Object.values(attemptedGenerators))];
  const all = [...new Set([...own, ...received])];
  const last = attempts.at(-1);
  // Without a new spec, another Release may have started a commit that has not reached this one yet.
  const extension = isNewSpec ? all : own;
  if (error !== undefined) {
    if (last?.results[0] === "Invalid") attempts[attempts.length - 1] = extendAttempt(last, extension);
    else {
      const first = await findBreakingCommit(ctx, last, outcome, error);
      attempts.push(extendAttempt({ results: ["Invalid"], first: first ? [first] : all, last: [] }, all));
    }
  } else if (observed !== undefined) {
    if (isNewlyObserved) {
      recordRejection(attempts, release, observed);
      attempts.push({ results: ["Observed"], first: all, last: [], values: outcome.changedValues });
    } else attempts[attempts.length - 1] = extendAttempt(last!, extension);
  } else if (attempted && entry && outcome.sourceRender?.renderRef === entry.renderRef) {
    const isSame = last !== undefined && findAttemptEntry(history, last)?.renderRef === entry.renderRef;
    if (isSame) attempts[attempts.length - 1] = withProgress(extendAttempt(last, extension), { ...release, status });
    else if (!isRollback(entry) || entry.revision !== attempted.revision) {
      // A revert has returned to the running Render, or new values have not changed it.
      const rollout = { id: identifyRollout(entry), render: abbreviateRender(entry.renderRef) };
      attempts.push(withProgress({ results: [], first: all, last: [], ...rollout }, { ...release, status }));
    }
  }
  // A Release without a commit needs no log.
  if (attempts.every(({ first, last }) => first.length + last.length === 0)) return undefined;
  const related = [ctx.peers.sets?.findSet(release) ?? [], release, managers].flat();
  const hasGrown = attempts.length > known.length;
  return formatCommitLog(hasGrown ? await trimAttempts(ctx, related, attempts) : attempts);
}

/** Keeps the blame for a rejected manifest, because the drift loop clears `status.rejection` once it is corrected. */
function recordRejection(attempts: Attempt[], { status }: Release, observed: string): void {
  const { rejection, next } = status ?? {};
  if (!rejection || rejection.renderRef !== next?.renderRef || rejection.renderRef === observed) return;
  const first = toLoggedCommits([rejection.changedBy?.revision]);
  const index = attempts.findLastIndex(({ results }) => results[0] === "Observed");
  if (first.length === 0 || index < 0) return;
  const { first: started, last, values } = attempts[index]!;
  attempts[index] = { results: ["Observed", "Rejected"], first, last: last.length > 0 ? last : started, values };
}

/** Returns why the files that the Release has read yield no Render that it may apply. An outage is no such cause. */
export function findRenderError(
  status: ReleaseStatus,
  { attempted, blocked, sourceRender }: Outcome,
): string | undefined {
  if (!attempted || !blocked || appliedStatus(blocked.reason) !== "False") return undefined;
  if (sourceRender && sourceRender.renderRef === status.history?.at(-1)?.renderRef) return undefined;
  const isOutage = blocked.reason === "SourceFailed" && blocked.requeueAfter !== undefined;
  return isOutage || reasonHas(blocked.reason, "holdsRender") || reasonHas(blocked.reason, "targetUnavailable")
    ? undefined
    : blocked.message;
}

/** A commit can name a chart version or a tag that does not exist. The Release then has no files to render. */
function findMissingVersion(ctx: Context, { blocked }: Outcome): string | undefined {
  const requested = blocked?.reason === "SourceFailed" ? requestedArtifact(ctx.release.spec) : undefined;
  const { status } = getSourceObject(ctx, ctx.release) as HelmRegistry | undefined ?? {};
  const { reason = "" } = (requested && findArtifactEntry(status, requested)) ?? {};
  return ["NotFound", "VersionNotFound"].includes(reason) ? blocked!.message : undefined;
}

function findLoggedRender(attempts: readonly Attempt[], history: readonly HistoryEntry[]): string | undefined {
  const last = attempts.findLast(({ id }) => id);
  return last && findAttemptEntry(history, last)?.renderRef;
}

/** The conditions show a failed apply and a scheduled retry before the history does. */
function withProgress(attempt: Attempt, release: Release): Attempt {
  const { result } = findAttemptEntry(release.status!.history, attempt)!;
  if (result === "Suspended") return { ...attempt, results: ["Replaced"] };
  // Each manifest of a parent has its own result, in `status.changeLog`.
  const hasFailed = readSelectedProgress(release).state === "Failed" && !release.status!.unapplied;
  return { ...attempt, results: [result === "Succeeded" ? result : hasFailed ? "Failed" : "Progressing"] };
}

/** Returns the Releases that apply the manifest and the values of this one. */
async function readManagers({ release, peers }: Context, status: ReleaseStatus): Promise<Release[]> {
  const parent = peers.sets?.findSet(release) ? undefined : getOwner(release)?.release;
  const keys = new Set([parent ?? [], listSuppliers({ ...release, status })].flat());
  keys.delete(keyOf(release));
  return (await mapLimit([...keys], (key) => peers.readRelease(key))).flatMap((one) => one ?? []);
}

/**
 * Returns the commits that the Release receives from its ReleaseSet and from the Releases that manage it. Skips a
 * manager that reads the same revisions as the Release, because the Release has those commits from its own source.
 */
function listReceived({ release, peers }: Context, managers: readonly Release[]): string[] {
  const set = peers.sets?.findSet(release);
  const revision = set && getRevision(set, parseStepRevision(release.metadata.annotations?.[SET_ROLLOUT])?.revision);
  const others = managers.filter((one) => !sharesRevisions(release, one, peers.sources));
  return [...revision ? listRevisionCommits(revision) : [], ...others.flatMap(listStartedCommits)];
}

function listStartedCommits(manager: Release): string[] {
  const entry = manager.status?.history?.at(-1);
  const logged = findRenderAttempt(manager, entry?.renderRef) ?? listAttempts(manager).findLast(({ id }) => id);
  const own = listInputCommits(manager, entry);
  // The log can be one write behind the history.
  return logged && own.every((one) => logged.first.includes(one)) ? logged.first : own;
}

/** A parent records which objects it changes. For any other supplier, only the reader notices that its values are new. */
function listSupplied(
  release: Release,
  status: ReleaseStatus,
  managers: readonly Release[],
  known: readonly Attempt[],
): Attempt[] {
  const before = new Map(listReferences(release.status).map((one) => [formatReference(one), one.version]));
  const changed = listReferences(status).filter((one) =>
    one.version !== UNREAD && one.version !== (before.get(formatReference(one)) ?? one.version)
  );
  return managers.filter((one) => !one.spec.hub && changed.some(({ supplier }) => supplier === keyOf(one)))
    .map((one): Attempt => ({ results: ["Supplied"], first: listStartedCommits(one), last: [] }))
    .filter(({ first }) => !known.some((one) => one.results[0] === "Supplied" && one.first.join() === first.join()));
}

/** Returns the first new commit that the error names by a file, or else the first that changes the Release. */
async function findBreakingCommit(
  { release, peers, client }: Context,
  previous: Attempt | undefined,
  { attempted }: Outcome,
  error: string,
): Promise<string | undefined> {
  if (!previous) return undefined;
  const changes = await readBranchChanges(peers, client, release);
  const until = changes?.branch.findAge(attempted?.revision);
  if (!changes || until === undefined) return undefined;
  const { branch } = changes;
  const since = findLastAge(branch, previous);
  const ages = branch.listSince(branch.commits[since]?.revision, until).filter((age) => changes.concerns(release, age));
  return toLoggedCommits([branch.commits[changes.selectNamed(release, ages, error).at(-1) ?? -1]?.revision])[0];
}

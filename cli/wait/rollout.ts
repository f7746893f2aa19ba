/** Decides whether the expected revision of a Release has been rolled out. @module */
import {
  activeRender,
  describeRemediation,
  isHeadCommit,
  isRenderName,
  matchesRevision,
  type Release,
  SYNC_REQUESTED_AT,
} from "../../shared/api/mod.ts";
import {
  findRolloutResult,
  hasRolledOut,
  haveSameImages,
  readReleaseState,
  reasonHas,
  type Revisions,
} from "../../shared/api/state/mod.ts";
import { type Condition, keyOf, type KubeClient } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { readImageRegistries } from "../common/read_source.ts";
import { listChildren } from "./children.ts";
import { checkGenerators } from "./generators.ts";
import { checkHealth } from "./health.ts";
import { checkImages } from "./images.ts";
import { poll, type PollOptions, type Progress, rereadRelease } from "./poll.ts";
import { readSourceState, type SourceState } from "./source_state.ts";
import { readWarnings } from "./warnings.ts";
import { createWaveReporter } from "./waves.ts";

/** The time that the health loop gets to notice that a sync has undone manual changes, which starts no rollout. */
const REASSESS_MS = 2_000;
/** The time that degraded objects get to recover after such a sync. */
const RECOVER_MS = 15_000;
const NO_FETCH_HINT = "or use --no-fetch to reapply the current revision";

export interface Expectation {
  /** A commit, digest or version. By default, the revision that the source fetched last, or the pinned one. */
  revision?: string | undefined;
  /** The source's newest revision is required, so a pin on another one and a suspended source are failures. */
  newest?: boolean;
  /** The end of such a failure's message, which says how to accept the current revision. */
  alternative?: string;
  /** Accepts a rollout whose workloads are scaled to zero by `convoy suspend`. */
  allowScaledDown?: boolean;
  /** The caller has requested the sync, so a Render that still waits for one is a failure. */
  isSynced?: boolean;
}

/** Waits for the rollout and returns the Release. @throws Error with the cause of a failure or timeout */
export function waitForRollout(
  client: KubeClient,
  release: Release,
  options: Expectation & PollOptions & {
    report?(text: string): void;
    /** Warnings then name the Release, because the user has named only its set. */
    isSetMember?: boolean;
    /** Returns a result that replaces the evaluation of the rollout. */
    evaluateFirst?(release: Release): Progress<Release> | undefined;
  },
): Promise<Release> {
  const reportWaves = options.report && createWaveReporter(options.report);
  const undoesDrift = options.isSynced && findCondition(release.status?.conditions, "InSync")?.status === "False";
  let wasAttempted = false;
  let rolledOutAt: number | undefined;
  return poll(async (signal) => {
    // The source is read first, so the Release's status is never older than what it is compared with.
    const { generation } = release.metadata;
    const source = await readSourceState(client, release, signal);
    const stale: string[] = [];
    release = await rereadRelease(client, release, signal, (text) => stale.push(text));
    reportWaves?.(release);
    if (release.metadata.generation !== generation) return { pending: "the Release's spec has changed" };
    const children: Release[] = [];
    const result = options.evaluateFirst?.(release) ?? await evaluate(source, children, signal);
    if ("done" in result) {
      const unhealthy = [release, ...children].map(checkHealth).find(Boolean);
      rolledOutAt ??= options.clock.monotonic();
      if (undoesDrift && options.clock.monotonic() - rolledOutAt < (unhealthy ? RECOVER_MS : REASSESS_MS)) {
        return { pending: unhealthy?.pending ?? "the health of the corrected objects is being assessed" };
      }
      if (unhealthy) return unhealthy;
      const subject = options.isSetMember ? `Release ${keyOf(release)}: ` : "";
      for (const text of [source?.pauseWarning, ...stale, ...await readWarnings(client, release, children, signal)]) {
        if (text) options.report?.(`warning: ${subject}${text}`);
      }
    }
    return result;
  }, options);

  async function evaluate(
    source: SourceState | undefined,
    children: Release[],
    signal: AbortSignal,
  ): Promise<Progress<Release>> {
    wasAttempted ||= options.revision !== undefined &&
      matchesRevision(release.status?.attemptedRevision, options.revision);
    const progress = evaluateRollout(release, source, options, wasAttempted);
    const applied = getApplied(release);
    // Without a Grant the controller reads no revision, so the expected one would never arrive.
    if ("pending" in progress && applied?.reason === "NotGranted") {
      return { pending: describe(applied), failsIfLasting: notApplied(release, describe(applied)).failed };
    }
    const hint = options.newest ? options.alternative ?? NO_FETCH_HINT : undefined;
    // An expected revision may be running while a newer one waits.
    const outdated = "done" in progress && options.revision === undefined &&
      await checkGenerators(client, release, hint, signal);
    return outdated ||
      "done" in progress && await checkChildren(client, release, options.revision, children, signal) || progress;
  }
}

/**
 * Returns undefined once the commit is also rolled out by the Releases that `root` manages, and by their children.
 * @param checked receives those Releases
 */
async function checkChildren(
  client: KubeClient,
  root: Release,
  expected: string | undefined,
  checked: Release[],
  signal: AbortSignal,
): Promise<Progress<never> | undefined> {
  const revision = expected && matchesRevision(root.status?.attemptedRevision, expected) ? expected : undefined;
  const family = new Map([[keyOf(root), root]]);
  let pending: Progress<never> | undefined;
  let shared: SourceState | undefined;
  for (const parent of family.values()) {
    if (parent.spec.hub) shared ??= await readSourceState(client, root, signal);
    for (const child of await listChildren(client, parent, signal)) {
      if (family.has(keyOf(child))) continue;
      family.set(keyOf(child), child);
      checked.push(child);
      // The source's revision is the same for all children only in Git.
      const source = child.spec.source.git
        ? shared && { ...shared, values: undefined, imageRegistries: undefined }
        : undefined;
      const rollout = evaluateRollout(child, source, { revision: source && revision });
      const progress = "done" in rollout &&
          (checkImages(child, await readImageRegistries(client, child, signal), undefined) ??
            await checkGenerators(client, child, undefined, signal)) || rollout;
      if ("failed" in progress) return progress;
      if ("pending" in progress) pending ??= { pending: `Release ${keyOf(child)}: ${progress.pending}` };
    }
  }
  return pending;
}

/**
 * Evaluates one observation. Conditions count only once they describe the current spec, the last sync request and the
 * expected revision.
 *
 * @param wasAttempted whether an earlier observation showed the expected revision
 */
export function evaluateRollout(
  release: Release,
  source: SourceState | undefined,
  expected: Expectation,
  wasAttempted = false,
): Progress<Release> {
  const progress = evaluateStatus(release, source, expected, wasAttempted);
  const delayed = findCondition(release.status?.conditions, "Delayed");
  if (!delayed || !("pending" in progress)) return progress;
  return { ...progress, pending: `${progress.pending}; ${describe(delayed)}` };
}

function evaluateStatus(
  release: Release,
  source: SourceState | undefined,
  expected: Expectation,
  wasAttempted: boolean,
): Progress<Release> {
  const { metadata, status = {} } = release;
  const state = readReleaseState(release);
  const applied = state.conditions.Applied.current;
  const rollout = findRolloutResult(state);
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  if (!applied) return { pending: "the controller has not reconciled the current spec" };
  if (reasonHas(applied.reason, "needsUser")) return notApplied(release, describe(applied));
  if (request && request !== status.handledSyncRequest) {
    return { pending: `the requested fetch and sync have not finished; last status: ${describe(applied)}` };
  }
  const conclude = (at = ""): Progress<Release> =>
    state.holds.includes("Stopped") && !expected.allowScaledDown
      ? { failed: `Release "${metadata.name}" is scaled to zero${at}: run "convoy resume ${metadata.name}"` }
      : { done: release };
  if (applied.reason === "Frozen" && !status.next && expected.isSynced) return notApplied(release, describe(applied));
  const isWithheld = applied.reason === "WaitingForSync" || (applied.reason === "Frozen" && status.next);
  if (isWithheld) return evaluateUnapproved(release, applied, expected) ?? conclude();
  const revision = status.pin ? pinnedRevision(release) : status.attemptedRevision;
  // The spec belongs to the head of its pull request, even if it uses that commit only as an image tag.
  const isHead = !status.pin && isHeadCommit(release, expected.revision ?? "");
  const mismatch = expected.revision === undefined || isHead || isValuesCommit(release, source, expected.revision)
    ? checkCurrent(release, revision, source, expected) ?? checkValues(release, source?.values, expected)
    : isRenderName(expected.revision)
    ? checkRender(release, applied, expected.revision)
    : checkExpected(release, revision, source, expected.revision, wasAttempted);
  // A Render's name fixes its images. Without a Grant, the controller reads no selection.
  const needsImages = !isRenderName(expected.revision ?? "") && applied.reason !== "NotGranted";
  const hint = expected.newest && expected.revision === undefined ? expected.alternative ?? NO_FETCH_HINT : undefined;
  const outdated = needsImages && checkImages(release, source?.imageRegistries, hint);
  // Without a selection, the controller tries no revision. An expected revision may still correct the spec.
  if (outdated && (!mismatch || expected.revision === undefined && "pending" in mismatch)) return outdated;
  if (mismatch) return mismatch;

  // A fetch error does not concern the previously fetched revision, so the message omits that revision.
  const at = revision && applied.reason !== "SourceFailed" ? ` (revision ${revision})` : "";
  if (status.remediation?.nextRetryAt && status.remediation.revision === revision) {
    return { pending: `${describeRemediation(release)}; ${describe(status.remediation)}` };
  }
  if (applied.status === "False") return notApplied(release, describe(applied) + at);
  const hasImages = ({ images }: Revisions): boolean => !!status.pin || haveSameImages(images, status.attemptedImages);
  const last = status.history?.at(-1);
  const isApplied = applied.status === "True" && revision !== undefined && status.source?.revision === revision &&
    hasImages(status.source);
  // Until this revision's rollout starts, RolloutSucceeded describes the previous one.
  const hasStarted = isApplied ||
    (applied.reason === "Progressing" && last !== undefined && last.revision === revision && hasImages(last));
  if (hasStarted && rollout?.status === "False") {
    return { failed: `Rollout of release "${metadata.name}" failed: ${describe(rollout)}${at}` };
  }
  if (!isApplied || !hasRolledOut(state)) return { pending: describe(isApplied && rollout || applied) };
  return conclude(at);
}

/** While a newer Render waits for a sync or the end of a freeze, only the history shows the result of the expected revision. Returns undefined for a success. */
function evaluateUnapproved(
  release: Release,
  applied: Condition,
  { revision, isSynced }: Expectation,
): Progress<never> | undefined {
  const { history, next, renderRef, observedSince } = release.status ?? {};
  const last = history?.at(-1);
  const matches = (row: { renderRef: string; revision: string } | undefined) =>
    revision !== undefined && (row?.renderRef === revision || matchesRevision(row?.revision, revision));
  if (!last || observedSince || !matches(last) || matches(next)) {
    return isSynced ? notApplied(release, describe(applied)) : { pending: describe(applied) };
  }
  if (last.result === "Succeeded" && last.renderRef === renderRef) return undefined;
  return last.result === "Progressing" ? { pending: `revision ${last.revision} is being rolled out` } : {
    failed: `Rollout of release "${release.metadata.name}" failed: ${last.result}: ${last.message ?? last.revision}`,
  };
}

/** Returns undefined if the Release is at the revision of its source. */
function checkCurrent(
  release: Release,
  revision: string | undefined,
  source: SourceState | undefined,
  { newest, alternative: hint = NO_FETCH_HINT }: Expectation,
): Progress<never> | undefined {
  if (newest && source?.suspended) {
    return {
      failed:
        `Cannot fetch ${source.title}: it is suspended. Set its spec.suspend to false with "convoy unpause", ${hint}`,
    };
  }
  if (release.status?.pin) {
    return newest && source?.revision !== revision ? { failed: `${describePin(release)}, ${hint}` } : undefined;
  }
  if (source?.stale) return { pending: `${source.title} has not been fetched since its spec changed` };
  const applied = getApplied(release)!;
  if (!source?.revision || source.revision === revision) return undefined;
  return { pending: `revision ${source.revision} is not applied yet; ${describe(applied)}` };
}

/** Whether `expected` is a commit of the values repository, and not also the source's. */
function isValuesCommit({ status }: Release, source: SourceState | undefined, expected: string): boolean {
  const fetched = status?.pin ? [] : [source?.values?.revision, source?.values?.equivalentRevision];
  return !matchesRevision(source?.revision, expected) &&
    [...fetched, status?.source?.valuesRevision].some((revision) => matchesRevision(revision, expected));
}

/** Returns undefined unless the Release reports a success for an earlier commit of its values repository. */
function checkValues(
  release: Release,
  values: SourceState | undefined,
  expected: Expectation,
): Progress<never> | undefined {
  if (!values || getApplied(release)?.status !== "True") return undefined;
  return checkCurrent(release, release.status?.source?.valuesRevision, values, expected);
}

/** Returns undefined if the rollout of the Render has started, or if `Applied` reports a failure. */
function checkRender(release: Release, applied: Condition, renderRef: string): Progress<never> | undefined {
  const { status } = release;
  const active = activeRender(status)?.renderRef;
  if (active === renderRef || applied.status === "False") return undefined;
  if (status?.pin) return { failed: `${describePin(release)} to deploy ${renderRef}` };
  return applied.status === "True"
    ? notApplied(release, `it has the Render ${active}, not ${renderRef}`)
    : { pending: describe(applied) };
}

/** Returns undefined if the Release is at the expected revision. */
function checkExpected(
  release: Release,
  revision: string | undefined,
  source: SourceState | undefined,
  expected: string,
  wasAttempted: boolean,
): Progress<never> | undefined {
  const { metadata, spec, status } = release;
  const applied = getApplied(release)!;
  const matches = (candidate: string | undefined) => matchesRevision(candidate, expected);
  const isFetched = matches(source?.revision) || matches(source?.equivalentRevision);
  if (matches(revision) || (isFetched && source?.revision === revision)) return undefined;
  if (status?.pin) return { failed: `${describePin(release)} to deploy ${expected}` };

  // Any other fetch error may be about an earlier revision, which the expected one fixes.
  const { chart, oci } = spec.source;
  const isInSpec = [chart?.version, oci?.tag, oci?.digest].includes(expected);
  if (isInSpec && applied.reason === "SourceFailed") {
    return notApplied(release, describe(applied));
  }
  const past = status?.history?.findLast((row) => matches(row.revision));
  // A later commit that starts no rollout leaves the expected revision's objects in place.
  if (past && past === status?.history?.at(-1) && applied.status !== "False") return undefined;
  if ((past || wasAttempted) && !isFetched && !isInSpec && !source?.stale) {
    const result = past ? `; its own rollout: ${past.result}${past.message ? `: ${past.message}` : ""}` : "";
    return { failed: `Revision ${expected} of release "${metadata.name}" was superseded by ${revision}${result}` };
  }
  const cause = source?.suspended ? `${source.title} is suspended` : describe(applied);
  return {
    pending: `revision ${expected} has not reached the Release, which is at ${revision ?? "no revision"}; ${cause}`,
  };
}

function pinnedRevision({ status }: Release): string | undefined {
  return status?.pin?.revision ?? status?.renders?.find((row) => row.renderRef === status.pin?.renderRef)?.revision;
}

function describePin(release: Release): string {
  const { name } = release.metadata;
  return `Release "${name}" is pinned to ${pinnedRevision(release) ?? "a Render"}: run "convoy unpin ${name}"`;
}

function getApplied(release: Release): Condition | undefined {
  return readReleaseState(release).conditions.Applied.current;
}

function describe({ reason, message }: Pick<Condition, "reason" | "message">): string {
  return `${reason}: ${message}`;
}

function notApplied({ metadata }: Release, cause: string): { failed: string } {
  return { failed: `Release "${metadata.name}" was not applied: ${cause}` };
}

/** Decides from one observation whether the expected revision of a Release has been rolled out. @module */
import {
  activeRender,
  isHeadCommit,
  isRenderName,
  matchesRevision,
  type Release,
  removeImageName,
  SYNC_REQUESTED_AT,
} from "../../api/mod.ts";
import {
  describeDeployer,
  findRollout,
  formatNamespaceFlag,
  getSelectedRevisions,
  hasRefusedManifests,
  type Input,
  isWithheld,
  listFailedPolls,
  listInputs,
  listSuppliers,
  readDeployer,
  readLastRollout,
  readProgress,
  readReleaseState,
  readSelectedProgress,
  reasonHas,
  type RevisionProgress,
} from "../../api/state/mod.ts";
import type { Condition } from "../../kube/client/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import { areTwins, type Progress, type Sources, type SourceState } from "./observation.ts";

const NO_FETCH_HINT = "or use --no-fetch to reapply the current revision";

export interface Expectation {
  /** A commit, digest or version. By default, the revision that the source fetched last, or the pinned one. */
  revision?: string | undefined;
  /** Without `revision`, a pin on an older revision, a suspended source and a failed poll are failures. */
  newest?: boolean;
  /** The end of such a failure's message, which says how to accept the current revision. */
  alternative?: string;
  /** Accepts a rollout whose workloads are scaled to zero by `convoy suspend`. */
  allowScaledDown?: boolean;
  /** The caller has requested the sync, so a Render that still waits for one is a failure. */
  isSynced?: boolean;
  /** An earlier observation showed that the controller had tried `revision`. */
  wasAttempted?: boolean;
}

interface Observation extends Expectation {
  release: Release;
  applied: Condition;
}

type FetchedInput = Input & { source: SourceState | undefined };

/** Conditions count only once they describe the current spec, the last sync request and the expected revision. */
export function evaluateRolloutWait(
  release: Release,
  sources: Sources | undefined,
  expected: Expectation,
): Progress<Release> {
  const applied = readReleaseState(release).conditions.Applied.current;
  const inputs = listInputs(release, sources?.generators ?? new Map())
    .map((input) => ({ ...input, source: sources?.states.get(input.label) }));
  const newest = expected.newest === true && expected.revision === undefined;
  const progress = applied
    ? evaluateInputs({ ...expected, newest, release, applied }, inputs)
    : { pending: "the controller has not reconciled the current spec" };
  if (!("pending" in progress)) return progress;
  // Without a Grant the controller reads no revision, so the expected one would never arrive.
  if (applied?.reason === "NotGranted" && !hasRefusedManifests(release.status)) {
    return { pending: describe(applied), failsIfLasting: notApplied(release, describe(applied)).failed };
  }
  const delayed = findCondition(release.status?.conditions, "Delayed");
  const causes = [progress.pending, ...listFailedPolls(release.status), ...delayed ? [describe(delayed)] : []];
  return { pending: causes.join("; ") };
}

function evaluateInputs(seen: Observation, inputs: readonly FetchedInput[]): Progress<Release> {
  const { release, applied, revision } = seen;
  const { metadata, status = {} } = release;
  const request = metadata.annotations?.[SYNC_REQUESTED_AT];
  if (readDeployer(release).type === "Neither") {
    const cause = describeDeployer(release);
    return revision === undefined ? notApplied(release, cause) : { pending: cause };
  }
  if (reasonHas(applied.reason, "needsUser")) return notApplied(release, describe(applied));
  if (request && request !== status.handledSyncRequest) {
    return { pending: `the requested fetch and sync have not finished; last status: ${describe(applied)}` };
  }
  if (applied.reason === "Frozen" && !status.next && seen.isSynced) return notApplied(release, describe(applied));
  const [failedPoll] = listFailedPolls(status);
  if (seen.newest && failedPoll) return notApplied(release, `SourceFailed: ${failedPoll}`);
  if (revision !== undefined && isRenderName(revision)) return evaluateRender(seen, revision);

  const named = findNamedInputs(seen, inputs);
  const results = named.map((input) => readProgress(release, input, revision!));
  const progress = results.find(({ state }) => state !== "Succeeded") ?? results[0] ?? readSelectedProgress(release);
  if (isWithheld(release)) return conclude(seen, progress);
  // The controller tries no revision of any input while one of them cannot be fetched.
  const isBlocked = applied.reason === "SourceFailed" && inputs.some(({ source }) => source?.hasFailed !== false);
  const others = isBlocked ? [] : inputs.filter((input) => !named.includes(input));
  const mismatches = [
    ...named.map((input, index) => checkExpected(seen, input, results[index]!)),
    ...others.map((input) => checkFetched(seen, input)),
  ];
  return mismatches.find(Boolean) ?? conclude(seen, readSelectedProgress(release));
}

/** Returns the inputs that must have the expected revision. The others must have what their sources fetched last. */
function findNamedInputs({ release, revision }: Observation, inputs: readonly FetchedInput[]): FetchedInput[] {
  if (revision === undefined) return [];
  // The spec belongs to the head of its pull request, even if it uses that commit only as an image tag.
  if (!release.status!.pin && !isWithheld(release) && isHeadCommit(release, revision)) return [];
  // An image's tag could equal a version of the source that has not arrived.
  const named =
    inputs.filter(({ image }) => !image).find(({ source, selected, read }) =>
      [source?.revision, source?.equivalentRevision, selected].some((known) => matchesRevision(known, revision)) ||
      findRollout(release.status!.history ?? [], read, revision)
    ) ?? inputs[0]!;
  return inputs.filter((input) => input === named || areTwins(input.source, named.source));
}

/** Returns undefined if the conditions describe the expected revision of the input. */
function checkExpected(
  { release, applied, revision = "", wasAttempted }: Observation,
  { source, selected, use, read }: FetchedInput,
  progress: RevisionProgress,
): Progress<never> | undefined {
  const { state, cause, rollout } = progress;
  const isFetched = [source?.revision, source?.equivalentRevision].some((known) => matchesRevision(known, revision));
  if (isFetched && source!.revision === selected) return undefined;
  if (cause?.type === "Pin") return { failed: `${describePin(release)} to deploy ${revision}` };
  if (state === "Held") return { pending: describe(applied) };
  if (state !== "Waiting" && state !== "Superseded") return undefined;

  // Any other fetch error may be about an earlier revision, which the expected one fixes.
  const { chart, oci } = use.spec.source;
  const isInSpec = [chart?.version, oci?.tag, oci?.digest].includes(revision);
  if (isInSpec && applied.reason === "SourceFailed") return notApplied(release, describe(applied));
  const mayReturn = isFetched || isInSpec || source?.pending !== undefined;
  if ((state === "Superseded" || wasAttempted) && !mayReturn) {
    const { metadata: { name }, status } = release;
    const successor = (rollout && read(status!.history![status!.history!.indexOf(rollout) + 1])) ?? selected;
    const result = describeOwnResult(release, progress);
    return { failed: `Revision ${revision} of release "${name}" was superseded by ${successor}${result}` };
  }
  const why = source?.object.spec.suspend ? `${source.title} is suspended` : describe(applied);
  const isIndirect = !use.spec.source.git && listSuppliers(release).length > 0;
  const hint = isIndirect
    ? ". If the commit changes a ConfigMap or Secret with this Release's values, wait for the Release that applies it, and then wait for this Release without --revision"
    : "";
  return {
    pending: `revision ${revision} has not reached the Release, which is at ${
      selected ?? "no revision"
    }; ${why}${hint}`,
  };
}

/** Returns the end of the message about a superseded revision. */
function describeOwnResult({ spec }: Release, { rollout, renderError }: RevisionProgress): string {
  if (renderError) return `; it could not be rendered: ${renderError}`;
  if (!rollout) return "";
  const { result, message, hadFailed } = rollout;
  if (hadFailed) return "; its own rollout had failed";
  if (spec.hub && result === "Succeeded") {
    return "; the newer revision has changed this parent, so the result for its children (the Releases and ReleaseSets that it applies) is unknown";
  }
  return `; its own rollout: ${[result, message].filter(Boolean).join(": ")}`;
}

/** Returns undefined if the conditions describe the revision that the input's source has fetched, or an accepted pin. */
function checkFetched(
  { release, applied, newest, alternative = NO_FETCH_HINT }: Observation,
  { source, selected, label }: FetchedInput,
): Progress<never> | undefined {
  const { pin, next } = release.status!;
  if (newest && source?.object.spec.suspend && !source.isFixed) {
    const remedy = `Set its spec.suspend to false with "convoy unpause", ${alternative}`;
    return { failed: `Cannot fetch ${source.title}: it is suspended. ${remedy}` };
  }
  const fetched = source?.revision && `${label} ${removeImageName(source.revision)}`;
  if (pin) {
    const isOlder = selected === undefined ? next !== undefined : selected !== source?.revision;
    return newest && isOlder ? { failed: `${describePin(release, fetched)}, ${alternative}` } : undefined;
  }
  if (source?.pending) return { pending: source.pending };
  if (!fetched || source.revision === selected) return undefined;
  return { pending: `${fetched} is not applied yet; ${describe(applied)}` };
}

/** The name of a Render fixes all inputs. */
function evaluateRender(seen: Observation, renderRef: string): Progress<Release> {
  const { release, applied } = seen;
  const { history, next, pin, observedSince } = release.status!;
  const last = history?.at(-1);
  if (isWithheld(release)) {
    const isDeployed = last?.renderRef === renderRef && next?.renderRef !== renderRef && !observedSince;
    return conclude(seen, isDeployed ? readLastRollout(release, last) : readSelectedProgress(release));
  }
  const active = activeRender(release.status)?.renderRef;
  if (active === renderRef || applied.status === "False") return conclude(seen, readSelectedProgress(release));
  if (pin) return { failed: `${describePin(release)} to deploy ${renderRef}` };
  if (applied.status !== "True") return { pending: describe(applied) };
  return notApplied(release, `it has the Render ${active}, not ${renderRef}`);
}

function conclude(seen: Observation, { state, cause = seen.applied, rollout }: RevisionProgress): Progress<Release> {
  const { release } = seen;
  const { name } = release.metadata;
  const revision = (rollout ?? getSelectedRevisions(release.status))?.revision;
  // A fetch error does not concern the previously fetched revision, so the message omits that revision.
  const at = revision && cause.reason !== "SourceFailed" ? ` (revision ${revision})` : "";
  switch (state) {
    case "Succeeded":
      if (seen.allowScaledDown || !readReleaseState(release).holds.includes("Stopped")) return { done: release };
      return {
        failed: `Release "${name}" is scaled to zero${at}: run "convoy resume ${name}${formatNamespaceFlag(release)}"`,
      };
    case "Failed":
      if (cause.type === "Applied") return notApplied(release, describe(cause) + at);
      return { failed: `Rollout of release "${name}" failed: ${describe(cause)}${at}` };
    case "RollingOut":
      return { pending: cause.type === "Remediation" ? cause.message : describe(cause) };
    default:
      if (seen.isSynced && isWithheld(release)) return notApplied(release, describe(seen.applied));
      return { pending: describe(seen.applied) };
  }
}

function describePin(release: Release, missing?: string): string {
  const { metadata: { name }, status } = release;
  const pinned = getSelectedRevisions(status)?.revision ?? "a Render";
  return `Release "${name}" is pinned to ${pinned}${missing ? ` and lacks ${missing}` : ""}: run "convoy unpin ${name}${
    formatNamespaceFlag(release)
  }"`;
}

function describe({ reason, message }: Pick<Condition, "reason" | "message">): string {
  return `${reason}: ${message}`;
}

function notApplied({ metadata }: Release, cause: string): { failed: string } {
  return { failed: `Release "${metadata.name}" was not applied: ${cause}` };
}

/**
 * Maintains `status.failures`. The commits of a failure are determined once, when it starts. It keeps them for as long
 * as its cause stays the same, whatever is retried or committed in the meantime.
 * @module
 */
import { isFailedResult } from "../../../shared/api/history/mod.ts";
import { parseCommit, type ReleaseStatus } from "../../../shared/api/mod.ts";
import {
  type Failure,
  type FailureStage,
  getFailureStage,
  omitBuiltInRule,
  omitPositions,
} from "../../../shared/api/state/mod.ts";
import { shortenMessage } from "../../../shared/base/format/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { isHealthyOrSuspended, isRolloutSucceeded } from "../../../shared/release/common/mod.ts";
import { entryId } from "../../../shared/status/inventory/mod.ts";
import type { RolloutEntry } from "../rollout/evaluate.ts";
import { type Cause, findIntroducingCommits, type OriginContext } from "./failure_origin.ts";
import type { Outcome } from "./outcome.ts";

/** These limit the size of the status. */
const MAX_CAUSES = 5;
const MAX_OBJECTS = 10;
const MAX_COMMITS = 5;
const MAX_MESSAGE = 1024;

/** Returns the causes of a stage, none if it has recovered, or undefined if this reconcile has learned nothing about it. */
type Reader = (status: ReleaseStatus, outcome: Outcome) => Cause[] | undefined;

const READERS: readonly (readonly [FailureStage, Reader])[] = [
  ["Render", readRenderCauses],
  ["Rollout", readRolloutCauses],
  ["Prune", readPruneCauses],
];

/** Returns the computed status with its failures. */
export async function recordFailures(
  ctx: OriginContext,
  status: ReleaseStatus,
  outcome: Outcome,
): Promise<ReleaseStatus> {
  const failures: Failure[] = [];
  for (const [stage, read] of outcome.retirement ? [] : READERS) {
    const known = status.failures?.filter(({ reason }) => getFailureStage(reason) === stage) ?? [];
    const causes = read(status, outcome)?.slice(0, MAX_CAUSES);
    failures.push(...causes ? await toFailures(ctx, status, causes, known) : known);
  }
  return { ...status, failures: failures.length > 0 ? failures : undefined };
}

function toFailures(ctx: OriginContext, status: ReleaseStatus, causes: Cause[], known: Failure[]): Promise<Failure[]> {
  const renderRef = status.history?.at(-1)?.renderRef;
  const changed = known.filter((failure) => !causes.some((cause) => isSameCause(failure, cause)));
  return mapLimit(causes, async (cause): Promise<Failure> => {
    const { reason, message, objects = [] } = cause;
    // One Render can fail in several ways, as when a crash ends in a timeout.
    const before = known.find((failure) => isSameCause(failure, cause)) ??
      changed.find((failure) => failure.renderRef !== undefined && failure.renderRef === renderRef);
    const commits = before ? before.commits ?? [] : await findIntroducingCommits(ctx, status, cause);
    const omittedCommits = before?.omittedCommits ?? commits.length - MAX_COMMITS;
    return {
      reason,
      message: shortenMessage(message, MAX_MESSAGE),
      ...objects.length > 0 && { objects: objects.slice(0, MAX_OBJECTS) },
      ...objects.length > MAX_OBJECTS && { omittedObjects: objects.length - MAX_OBJECTS },
      ...commits.length > 0 && { commits: commits.slice(0, MAX_COMMITS) },
      ...omittedCommits > 0 && { omittedCommits },
      ...renderRef && getFailureStage(reason) === "Rollout" && { renderRef },
    };
  });
}

function isSameCause(failure: Failure, { reason, message }: Cause): boolean {
  return reason === "PruneBlocked" ||
    omitPositions(failure.message) === omitPositions(shortenMessage(message, MAX_MESSAGE));
}

function readRenderCauses(status: ReleaseStatus, { blocked, attempted }: Outcome): Cause[] | undefined {
  if (!blocked || getFailureStage(blocked.reason) !== "Render") return !blocked || status.next ? [] : undefined;
  // A source that cannot be fetched has no revision that could be at fault.
  return attempted && [{ reason: blocked.reason, message: omitRevision(blocked.message, attempted.revision) }];
}

function readPruneCauses(status: ReleaseStatus, { blocked }: Outcome): Cause[] | undefined {
  const { reason, message = "" } = findCondition(status.conditions, "Applied") ?? {};
  if (reason === "PruneBlocked") return [{ reason, message: omitRevision(message, status.attemptedRevision) }];
  return !blocked && isRolloutSucceeded(status) ? [] : undefined;
}

function readRolloutCauses(status: ReleaseStatus, { blocked, rollout }: Outcome): Cause[] | undefined {
  // The result of an automatic rollback says nothing about the revision that has failed.
  if (status.remediation?.rollback) return undefined;
  const withheld = rollout?.unapplied?.filter(({ reason }) => reason === "NotGranted" || reason === "Unconfirmed") ??
    [];
  if (withheld.length > 0 && status.history?.at(-1)?.result !== "HookFailed") {
    // The wait for a confirmation is a failure of the stage Prune, even after the rollout has timed out.
    return [
      ...withheld.filter(({ reason }) => reason === "NotGranted")
        .map(({ object, message }) => ({ reason: "ApplyFailed", message, objects: [object] })),
      ...(rollout!.rejections ?? []).map((rejection) => ({ ...rejection, reason: "ApplyFailed" })),
      ...listHealthCauses("Failed", rollout!.entries),
    ];
  }
  if (rollout?.rejections?.length && getFailureStage(rollout.applied.reason) === "Rollout") {
    return rollout.rejections.map((rejection) => ({ ...rejection, reason: rollout.applied.reason }));
  }
  const applied = blocked ?? rollout?.applied;
  if (applied && getFailureStage(applied.reason) === "Rollout") {
    return [{ reason: applied.reason, message: applied.message }];
  }
  const { result: reason = "", message = "" } = status.history?.at(-1) ?? {};
  if (!isFailedResult(reason)) return isRolloutSucceeded(status) ? [] : undefined;
  if (!rollout) return status.failures?.some(({ renderRef }) => renderRef) ? undefined : [{ reason, message }];
  const unready = reason === "HookFailed" ? [] : listHealthCauses(reason, rollout.entries);
  return unready.length > 0 ? unready : [{ reason, message: rollout.verdict.message }];
}

function listHealthCauses(reason: string, entries: readonly RolloutEntry[]): Cause[] {
  const failed = entries.filter(({ state, cause }) => state === "Degraded" || (cause && !isHealthyOrSuspended(state)));
  const groups = Map.groupBy(failed, ({ cause, message = "" }) => cause ?? omitBuiltInRule(message));
  return [...groups].map(([message, unhealthy]) => ({ reason, message, objects: unhealthy.map(entryId), unhealthy }));
}

/** The revision in a message is the branch's newest, which is usually another team's. */
function omitRevision(text: string, revision: string | undefined): string {
  if (!parseCommit(revision)) return text;
  return text.split(revision!).join("the source").replace(/^the source/, "The source");
}

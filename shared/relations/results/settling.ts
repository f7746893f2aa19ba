/**
 * Delays reporting a commit as successful until the Pods that its rollout started have run for `POD_SETTLE_MS` without
 * crashing or losing readiness.
 * @module
 */
import { findAttemptEntry } from "../../api/history/mod.ts";
import { POD_SETTLE_MS } from "../../api/state/mod.ts";
import type { CommitScope } from "../scope.ts";
import { type Application, isSet } from "../view.ts";
import { findCarrier } from "./carrier.ts";
import { type CommitResult, EFFECTS } from "./states.ts";

export function describeSettling({ metadata }: Application): string {
  return `the new Pods of Release "${metadata.name}" must stay up for ${POD_SETTLE_MS / 1000}s`;
}

/**
 * Turns a successful result into `Settling` until the Release's new Pods have stayed up for `POD_SETTLE_MS`. Only the
 * Pods of the commit's own rollout count, so that frequent commits cannot prolong the wait. The result of a ReleaseSet
 * is returned unchanged, because each of its steps already waits for the Pods.
 * @param scope pass undefined if `result` describes the Release's last rollout
 */
export function awaitPods(
  scope: CommitScope | undefined,
  application: Application,
  result: CommitResult,
): CommitResult {
  const history = isSet(application) ? undefined : application.status?.history;
  const passes = ["Passes", "Warns"].includes(EFFECTS[result.state].wait) && result.isDeployed;
  const oldest = history?.find(({ isSettling }) => isSettling)?.startedAt;
  if (!passes || !oldest) return result;
  const isReplaced = scope?.age !== undefined && scope.locate(application).replacedBy !== undefined;
  const attempt = isReplaced ? findCarrier(scope, application).attempt : undefined;
  const entry = attempt ? findAttemptEntry(history, attempt) : history!.at(-1);
  if (!entry?.isSettling) return result;
  const settling = { startedAt: entry.startedAt, oldest };
  return { ...result, state: "Settling", message: describeSettling(application), settling };
}

/** Delays the success of a commit until the Pods that its rollout has started have stayed up. @module */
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
 * Turns a successful result into `Settling` while the Release's new Pods have yet to stay up. Only the commit's own
 * rollout counts, so that frequent commits cannot prolong the wait. The result of a set is returned unchanged, because
 * its steps already wait for the Pods.
 * @param scope undefined if the result is that of the last rollout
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

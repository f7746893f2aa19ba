/** The one state of an application, for `convoy status` and every page of the web UI. @module */
import type { ReleaseSet } from "../kinds/types.ts";
import { isCurrent } from "./is_current.ts";
import { OVERALL_STATES, type OverallState } from "./overview.ts";
import { readSetHeadline } from "./set_headline.ts";
import { findClusterStep } from "./sets/set_actions.ts";
import { getRolloutCondition } from "./sets/set_verdict.ts";

/** The reasons that end without a user. */
const MOVING = ["Progressing", "Soaking", "WaitingForSource", "RestorePending", "Succeeded", "ObserveOnly"];

/** Returns the most urgent among the states of the set, if there is one, and of the Releases. */
export function readApplicationState(set: ReleaseSet | undefined, releases: Iterable<OverallState>): OverallState {
  const states = new Set(releases);
  if (set) states.add(readSetState(set));
  return OVERALL_STATES.find((state) => states.has(state)) ?? "Waiting";
}

function readSetState(set: ReleaseSet): OverallState {
  const condition = getRolloutCondition(set);
  if (set.spec.suspend) return "Paused";
  if (condition?.status === "False") return "Failing";
  const isBlocked = set.status?.conditions?.some(({ type }) => type === "DeletionBlocked");
  // The Releases of an observing set say whether they match.
  const isDone = condition?.status === "True" || condition?.reason === "ObserveOnly";
  return isDone && isCurrent(condition, set) && !isBlocked ? "Ready" : "Waiting";
}

/** Whether the set has failed, or waits at a gate or in a queue. */
export function isSetStopped(set: ReleaseSet): boolean {
  const { reason = "Progressing" } = getRolloutCondition(set) ?? {};
  return set.spec.suspend || !MOVING.includes(reason) || readSetHeadline(set).step?.queuedRevision !== undefined;
}

/** Whether the set's headline already gives the cause of this state on the cluster, so that a list can omit the Release. */
export function isExplainedBySet(set: ReleaseSet | undefined, cluster: string, state: OverallState): boolean {
  const { step } = set ? readSetHeadline(set) : {};
  return state === "Failing" && step?.reason === "Failed" &&
    findClusterStep(set!, cluster) === step.step;
}

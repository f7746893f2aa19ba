/** The one state of an application, for `convoy status` and every page of the web UI. @module */
import type { ReleaseSet } from "../kinds/types.ts";
import { isCurrent } from "./is_current.ts";
import { OVERALL_STATES, type OverallState } from "./overview.ts";
import { getRolloutCondition } from "./sets/set_verdict.ts";

/** Returns the most urgent among the states of the set, if there is one, and of the Releases. */
export function readApplicationState(set: ReleaseSet | undefined, releases: Iterable<OverallState>): OverallState {
  const states = new Set(releases);
  if (set) states.add(readSetState(set));
  return OVERALL_STATES.find((state) => states.has(state)) ?? "Waiting";
}

/** Counts applications by their state, as in `2 of 8 failing, 1 waiting, 5 ready`. */
export function formatApplicationCounts(states: readonly OverallState[]): string {
  return OVERALL_STATES.flatMap((state) => {
    const { length } = states.filter((one) => one === state);
    if (state === "Failing") return `${length} of ${states.length} failing`;
    return length > 0 ? `${length} ${state.toLowerCase()}` : [];
  }).join(", ");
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

/** Selects the container and the run whose log is most likely to explain a failure. @module */
import type { LiveContainer, LiveNode } from "../../../../../shared/api/live/mod.ts";

export function selectContainer(
  { containers = [], defaultContainer }: LiveNode,
  isFailing: boolean,
): LiveContainer | undefined {
  const usual = containers.find(({ name }) => name === defaultContainer) ?? containers.at(-1);
  if (!isFailing || !usual?.ready) return usual;
  return containers.reduce((worst, next) => next.restarts > worst.restarts ? next : worst, usual);
}

/** Whether the crash is in the previous run. For a terminated container, it is in the current one. */
export function isPreviousRelevant({ hasPrevious, state, ready }: LiveContainer, isFailing: boolean): boolean {
  return hasPrevious === true && state !== "Terminated" && (!ready || isFailing);
}

/** Selects the Pod, the container and the run whose log is most likely to explain a failure. @module */
import type { LiveContainer, LiveNode } from "../../../../../shared/api/live/mod.ts";

function rankFailure({ health, cause, status, restarts }: LiveNode): number {
  if (status === "Terminating") return 0;
  if (health === "Degraded" || cause) return 4;
  if (health !== "Healthy") return 3;
  // A container in a crash loop can be ready for a moment.
  return restarts ? 2 : 1;
}

/** Returns the newest of the worst Pods of a failing owner, and otherwise the newest Pod. */
export function selectPod(pods: LiveNode[], isFailing: boolean): LiveNode | undefined {
  const rank = (pod: LiveNode) => isFailing ? rankFailure(pod) : Math.min(1, rankFailure(pod));
  return pods.toSorted((a, b) => rank(b) - rank(a) || (b.createdAt ?? "").localeCompare(a.createdAt ?? "", "en"))[0];
}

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

/** Finds the problems that remain after a successful rollout. @module */
import type { Release } from "../../shared/api/mod.ts";
import { listConditions, listWarnings } from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { keyOf } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";

/** Returns the warnings about a Release, and about the Releases that it manages. */
export function readWarnings(release: Release, children: readonly Release[]): string[] {
  const read = ({ status }: Release): string[] =>
    status?.unpruned ? [`objects that were removed from the Render are not pruned: ${status.unpruned}`] : [];
  const inherited = children.flatMap((child) => read(child).map((text) => `Release ${keyOf(child)}: ${text}`));
  return [...listWarnings(release), ...read(release), ...inherited];
}

/** Returns one warning for each kind of problem among the Releases of a set. */
export function listMemberWarnings(members: readonly Release[]): string[] {
  return [...Map.groupBy(members, describeMemberProblem)].flatMap(([problem, releases]) => {
    if (!problem) return [];
    const names = formatNames(releases.map(({ metadata }) => metadata.name));
    const { name, namespace } = releases[0]!.metadata;
    return `these Releases ${problem}: ${names}. For the cause, run "convoy status ${name} -n ${namespace}"`;
  });
}

function describeMemberProblem(release: Release): string | undefined {
  if (describeCurrentProblem(release, "Healthy")) return "were last reported as not healthy";
  if (findCondition(listConditions(release), "RolloutSucceeded")?.status === "False") return "have a failed rollout";
  return release.status?.unpruned ? "have removed objects that are not pruned" : undefined;
}

/** A rollout's result is final, so it does not show a later failure or drift. */
export function describeCurrentProblem(release: Release, type: "Healthy" | "InSync"): string | undefined {
  const condition = findCondition(listConditions(release), type);
  if (!condition) return undefined;
  const { status, reason, message, lastTransitionTime = "" } = condition;
  // The rollout's own progress can stay in the condition for a moment after it has finished.
  const isProgressingAgain = type === "Healthy" && reason === "Progressing" &&
    Date.parse(lastTransitionTime) > Date.parse(release.status?.history?.at(-1)?.finishedAt ?? "");
  if (status !== "False" && !isProgressingAgain) return undefined;
  // The condition can be stale, or older than the sync that has just repaired the objects.
  return `the rollout succeeded, but ${type} was last reported as ${status}: ${message}`;
}

/** Decides whether a step's clusters prove its revision. A step never passes because nothing is left to wait for. @module */
import { formatNames } from "../../base/format/mod.ts";
import { findBlockCause, formatClusters, type StepContext } from "./context.ts";
import type { ClusterState, PlanInput, StepClusters, Verdict } from "./types.ts";

export const SKIP_HINT = "or run convoy approve --skip to continue without this step";

/** Whether no cluster relies on the step: its own deploy nothing, and neither do those of the later steps. */
export function guardsNothing({ own, later }: StepClusters): boolean {
  return own.every(({ excluded }) => excluded === "Observing") && deployNothing(later);
}

export function deployNothing(clusters: readonly { members: readonly { deploys: boolean }[] }[]): boolean {
  return clusters.every(({ members }) => members.every(({ deploys }) => !deploys));
}

/** Explains why a step has no cluster that it can update and observe. */
export function describeNoClusters({ isFinal }: StepContext, group: readonly ClusterState[]): Verdict {
  const blocked = group.filter(({ excluded }) => excluded === "Blocked");
  if (blocked.length > 0) return describeBlocked(blocked);
  const hint = isFinal ? "" : `, ${SKIP_HINT}`;
  if (group.length === 0) {
    return wait(
      `The current step has no cluster to validate the revision: correct its clusters or their labels${hint}`,
    );
  }
  if (group.every(({ excluded }) => excluded === undefined || excluded === "ClusterSuspended")) {
    const message = `No cluster of the current step is reachable: ${formatClusters(group)}; restore one${hint}`;
    return { reason: "ClustersUnreachable", message, isStuck: true };
  }
  const causes = group.map(({ cluster, members }) =>
    members.find(({ doubt }) => doubt)?.doubt ?? `${cluster} is unreachable`
  );
  return wait(`No cluster of the current step can validate the revision: ${formatNames(causes)}; resolve that${hint}`);
}

/**
 * Keeps the revision from later clusters while the set cannot write a Release of the step, as a failed Release does.
 * The others do not show that the revision would work there.
 */
export function checkBlocked({ input, isFinal }: StepContext, { own, later }: StepClusters): Verdict | undefined {
  if (isFinal || input.spec.strategy.onFailure === "Continue") return undefined;
  const blocked = own.filter(({ members }) => members.some(({ excluded }) => excluded === "Blocked"));
  if (blocked.length === 0 || deployNothing(later)) return undefined;
  const summary = `Cannot create or update a Release on ${formatClusters(blocked)} (see status.problems)`;
  const message = `${summary}: ${findBlockCause(blocked)}; later steps wait: correct that, ${SKIP_HINT}`;
  return { reason: "Failed", message, isStuck: true };
}

/**
 * Returns what is missing unless each item has succeeded on one of the step's clusters. An item needs no evidence if
 * the later clusters already have it.
 */
export function checkItems(
  { isFinal }: StepContext,
  group: readonly ClusterState[],
  healthy: readonly ClusterState[],
  later: readonly ClusterState[],
): Verdict | undefined {
  if (isFinal) return undefined;
  const proven = new Set(healthy.flatMap(({ members }) => members.filter(isEvidence).map(({ item }) => item)));
  const unproven = group.filter(({ members }) => members.some(({ item }) => !proven.has(item)));
  if (unproven.length === 0 && proven.size > 0) return undefined;
  const laterReleases = later.flatMap(({ members }) => members);
  const needed = new Set(laterReleases.filter(({ current, deploys }) => !current && deploys).map(({ item }) => item));
  if (unproven.length === 0 && needed.size > 0) {
    const cause = `the revision removes every Release from ${formatClusters(group)}`;
    return wait(`No cluster of the current step can validate the revision: ${cause}; correct that, ${SKIP_HINT}`);
  }
  const missing = unproven.flatMap((state) =>
    state.members.filter(({ item }) => !proven.has(item) && (proven.size === 0 || needed.has(item)))
      .map((member) => ({ state, member }))
  );
  if (missing.length === 0) return undefined;
  const blocked = missing.filter(({ member }) => member.excluded === "Blocked");
  if (blocked.length > 0) return describeBlocked([...new Set(blocked.map(({ state }) => state))]);
  const causes = missing.map(({ state, member }) => member.doubt ?? `${state.cluster} is not healthy`);
  return wait(
    `No cluster of the current step can validate the revision: ${formatNames(causes)}; resolve that, ${SKIP_HINT}`,
  );
}

/** Keeps a deletion from the later clusters until one of the step's has carried it out. */
export function checkDeletions(
  { records }: StepContext,
  healthy: readonly ClusterState[],
  { later }: StepClusters,
): Verdict | undefined {
  const own = healthy.flatMap(({ cluster, members }) =>
    members.filter(isEvidence).map(({ item, deferredPrune }) => ({
      item,
      cause: deferredPrune && !records.wasAccepted(cluster, deferredPrune.digest) ? deferredPrune.message : undefined,
    }))
  );
  for (const [item, releases] of Map.groupBy(own, ({ item }) => item)) {
    if (releases.some(({ cause }) => !cause)) continue;
    const next = later.find(({ members }) =>
      members.some((one) => one.item === item && !one.current && !one.isMissing && one.deploys)
    );
    if (next) {
      return wait(
        `A deletion must be tested in this step before it reaches ${next.cluster}, but ${
          releases[0]!.cause
        }; resolve that, ${SKIP_HINT}`,
      );
    }
  }
  return undefined;
}

export function isEvidence({ current, excluded, doubt }: ClusterState["members"][number]): boolean {
  return current && !excluded && doubt === undefined;
}

function describeBlocked(blocked: readonly ClusterState[]): Verdict {
  const summary = `No cluster of the current step can be updated (see status.problems): ${formatClusters(blocked)}`;
  return { reason: "Failed", message: [summary, findBlockCause(blocked)].filter(Boolean).join("; "), isStuck: true };
}

/** Returns the wait for the Clusters that are listed by name and do not exist. */
export function checkUnknownClusters({ input, index }: StepContext): Verdict | undefined {
  const names = input.unknownClusters?.filter((name) => findNamingStep(input.spec, name) === index);
  return names?.length ? wait(describeUnknownClusters(names)) : undefined;
}

/** Returns the index of the step that waits for an unknown Cluster: the first that names it, or else the final one. */
export function findNamingStep({ strategy: { steps = [] } }: PlanInput["spec"], name: string): number {
  const index = steps.findIndex(({ clusters }) => clusters?.names?.includes(name));
  return index < 0 ? steps.length : index;
}

export function describeUnknownClusters(names: readonly string[]): string {
  return `Cluster ${
    formatNames(names)
  } does not exist or is not granted: add it, or remove it from spec.clusters.names`;
}

export function wait(message: string): Verdict {
  return { reason: "WaitingForClusters", message, isStuck: true };
}

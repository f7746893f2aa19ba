/** Records the images and the chart that each step of a set runs, and those of each revision in its history. @module */
import {
  type Release,
  type ReleaseSet,
  SET_NEXT,
  SET_ROLLOUT,
  type SetHistoryEntry,
  type StepStatus,
} from "../../../shared/api/mod.ts";
import {
  findClusterStep,
  isHeldFromSet,
  listVersionItems,
  MAX_STEP_VERSIONS,
  parseStepRevision,
  readChange,
  readReleaseState,
  type VersionChange,
} from "../../../shared/api/state/mod.ts";
import type { ObservedMember } from "../../../shared/releaseset/members/members.ts";
import type { Plan } from "../../../shared/releaseset/steps/mod.ts";

const changes = new WeakMap<Release, VersionChange>();

/** Returns the steps with the versions that their Releases report. Items have no common version. */
export function withRunningVersions(
  { spec }: ReleaseSet,
  steps: readonly StepStatus[],
  { assignments }: Plan,
  members: readonly ObservedMember[],
): StepStatus[] {
  const byStep = Map.groupBy(spec.items ? [] : members, ({ cluster }) => assignments.get(cluster)?.step);
  const merge = (lists: string[][]): string[] => {
    const counts = Map.groupBy(lists.flat(), (item) => item);
    // What only some of the clusters run must not be cut off.
    return [...counts].sort(([, a], [, b]) => a.length - b.length).map(([item]) => item);
  };
  return steps.map(({ versions: _, ...status }) => {
    const releases = (byStep.get(status.step) ?? []).flatMap(({ live }) => live ?? []);
    const own = releases.map((live) => changes.getOrInsertComputed(live, () => readChange(live, listVersionItems)));
    const all = merge(own.map(({ running }) => running));
    const rollouts = own.flatMap(({ rollout }) => rollout ?? []);
    const phase = (["failed", "rolling out", "stopped"] as const).find((one) =>
      rollouts.some(({ phase }) => phase === one)
    );
    const next = merge(rollouts.map(({ items }) => items));
    const rollout = phase && { items: next.slice(0, MAX_STEP_VERSIONS), phase };
    // The versions that a rollout replaces come first, so that truncating the list does not drop them.
    if (all.length > MAX_STEP_VERSIONS) all.sort((a, b) => Number(next.includes(a)) - Number(next.includes(b)));
    const running = all.slice(0, MAX_STEP_VERSIONS);
    const unlisted = releases.reduce(
      (max, { status }) => Math.max(max, status?.versions?.running?.omittedImages ?? 0),
      0,
    );
    const omitted = all.length - running.length + unlisted;
    const versions = { running, ...omitted > 0 && { omitted }, ...rollout && { rollout } };
    return running.length > 0 || rollout ? { ...status, versions } : status;
  });
}

/** Sets `versions` in the entries that a Release is running. Items and followed commits have no common version. */
export function recordVersions(
  set: ReleaseSet,
  history: readonly SetHistoryEntry[],
  listReleases: () => Iterable<Release>,
): void {
  if (set.spec.items || set.spec.strategy.commits === "Follow") return;
  for (const [step, entries] of Map.groupBy(history, ({ step }) => step)) {
    // A failed revision is still on the clusters when its rollback starts.
    const open = entries.slice(-2).filter((entry) =>
      !entry.versions && (entry === entries.at(-1) || entry.result === "Failed")
    );
    for (const release of open.length > 0 ? listReleases() : []) {
      const { metadata: { annotations = {} }, spec, status } = release;
      const given = parseStepRevision(annotations[SET_ROLLOUT]);
      if (given?.step !== step || status?.mutations?.length) continue;
      // A set does not update a Release that the revision leaves as it is.
      const entry = open.findLast(({ revision, result }) =>
        revision === given.revision || result === "Passed" && !annotations[SET_NEXT]
      );
      if (!entry || entry.versions || findClusterStep(set, spec.cluster.name) !== step) continue;
      const state = readReleaseState(release);
      if (isHeldFromSet(state) || state.conditions.Applied.current?.status !== "True") continue;
      entry.versions = listVersionItems(status!.versions?.rollout ?? status!.versions?.running).slice(
        0,
        MAX_STEP_VERSIONS,
      );
    }
  }
}

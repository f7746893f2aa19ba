/** Records the images and the chart of each revision in a set's history, because a Release reports only its current ones. @module */
import { type Release, type ReleaseSet, SET_NEXT, SET_ROLLOUT, type SetHistoryEntry } from "../../../shared/api/mod.ts";
import {
  findClusterStep,
  isHeldFromSet,
  listVersionItems,
  parseStepRevision,
  readReleaseState,
} from "../../../shared/api/state/mod.ts";

const MAX_ITEMS = 10;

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
      entry.versions = listVersionItems(status!.versions?.rollout ?? status!.versions?.running).slice(0, MAX_ITEMS);
    }
  }
}

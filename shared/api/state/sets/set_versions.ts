/** Lists the versions of a ReleaseSet, and the steps that have them. @module */
import type { SetRevisionStatus, StepStatus } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { listShownSteps, summarizeRevision } from "./set_actions.ts";

export interface SetVersion {
  revision: SetRevisionStatus;
  /** Set for the original commit of a revision that a revert has repeated. The revert is listed as another version. */
  place?: "Deployed";
  time: string;
  /** The steps that have it, or are being updated to it. */
  steps: StepStatus[];
}

/**
 * Returns the set's versions, newest first. The oldest one listed is the first that reached a cluster, or still can.
 */
export function listSetVersions(set: ReleaseSet): SetVersion[] {
  const { revisions = [], history = [] } = set.status ?? {};
  const shown = listShownSteps(set);
  const versions = revisions.flatMap((revision): SetVersion[] => {
    const { createdAt: time, original } = revision;
    const steps = shown.filter((status) => status.revision === revision.revision);
    const name = (place?: "Deployed"): string => summarizeRevision(set, revision.revision, place).version;
    // Undoing an edit of the spec also repeats a revision, but with the same commit, so that case is listed once.
    return original && name("Deployed") !== name()
      ? [{ revision, time, steps: [] }, { revision, place: "Deployed", time: original.createdAt, steps }]
      : [{ revision, time, steps }];
  }).sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
  // A set that is created before its files exist first fails at an unrelated commit. Omit such early versions.
  const hasExisted = ({ revision: { revision: id, passedSteps }, steps }: SetVersion): boolean =>
    passedSteps > 0 || steps.length > 0 ||
    shown.some(({ nextRevision, failedRevision }) => id === nextRevision || id === failedRevision) ||
    history.some(({ revision, result, versions }) =>
      revision === id && (versions !== undefined || !["Failed", "Superseded"].includes(result))
    );
  return versions.slice(0, Math.max(0, versions.findLastIndex(hasExisted)) + 1);
}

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

/** Returns the versions, newest first. They start with the first one that reached a cluster, or that still can. */
export function listSetVersions(set: ReleaseSet): SetVersion[] {
  const { revisions = [], history = [] } = set.status ?? {};
  const shown = listShownSteps(set);
  const versions = revisions.flatMap((revision): SetVersion[] => {
    const { createdAt: time, original } = revision;
    const steps = shown.filter((status) => status.revision === revision.revision);
    const name = (place?: "Deployed"): string => summarizeRevision(set, revision.revision, place).version;
    // An edit of the spec that is undone repeats a revision without another commit.
    return original && name("Deployed") !== name()
      ? [{ revision, time, steps: [] }, { revision, place: "Deployed", time: original.createdAt, steps }]
      : [{ revision, time, steps }];
  }).sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
  // A set that is created before its files first fails at a commit that has nothing to do with it.
  const hasExisted = ({ revision: { revision: id, passedSteps }, steps }: SetVersion): boolean =>
    passedSteps > 0 || steps.length > 0 ||
    shown.some(({ nextRevision, failedRevision }) => id === nextRevision || id === failedRevision) ||
    history.some(({ revision, result, versions }) =>
      revision === id && (versions !== undefined || !["Failed", "Superseded"].includes(result))
    );
  return versions.slice(0, Math.max(0, versions.findLastIndex(hasExisted)) + 1);
}

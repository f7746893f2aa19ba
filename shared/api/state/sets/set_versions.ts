/**
 * Lists the versions of a ReleaseSet, and the steps that run them. A version is a revision together with one commit. A
 * Git revert can restore an earlier revision, which is then listed as two versions.
 * @module
 */
import type { SetRevisionStatus, StepStatus } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { listShownSteps, summarizeRevision } from "./set_actions.ts";

export interface SetVersion {
  revision: SetRevisionStatus;
  /** Set if a Git revert has restored this revision, and this entry shows the original commit instead of the revert. */
  place?: "Deployed";
  time: string;
  /** The steps that run this version, or are being updated to it. */
  steps: StepStatus[];
}

/**
 * Returns the set's versions, newest first. Omits the oldest versions if they failed or were superseded before they
 * reached a cluster.
 */
export function listSetVersions(set: ReleaseSet): SetVersion[] {
  const { revisions = [], history = [] } = set.status ?? {};
  const shown = listShownSteps(set);
  const versions = revisions.flatMap((revision): SetVersion[] => {
    const { createdAt: time, original } = revision;
    const steps = shown.filter((status) => status.revision === revision.revision);
    const name = (place?: "Deployed"): string => summarizeRevision(set, revision.revision, place).version;
    // List a restored revision twice only if the original and the restoration have different commits. A Git revert adds
    // a commit, but undoing an edit of the set's spec does not.
    return original && name("Deployed") !== name()
      ? [{ revision, time, steps: [] }, { revision, place: "Deployed", time: original.createdAt, steps }]
      : [{ revision, time, steps }];
  }).sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
  // Drop the oldest versions that never reached a cluster. For example, a set that is created before its files are
  // pushed first fails at the branch's newest commit. That commit has nothing to do with the application.
  const hasExisted = ({ revision: { revision: id, passedSteps }, steps }: SetVersion): boolean =>
    passedSteps > 0 || steps.length > 0 ||
    shown.some(({ nextRevision, failedRevision }) => id === nextRevision || id === failedRevision) ||
    history.some(({ revision, result, versions }) =>
      revision === id && (versions !== undefined || !["Failed", "Superseded"].includes(result))
    );
  return versions.slice(0, Math.max(0, versions.findLastIndex(hasExisted)) + 1);
}

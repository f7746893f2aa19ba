/** Reads what a user can do to end the rollback of a step, for the server and for its clients. @module */
import type { ReleaseSet } from "../../kinds/types.ts";
import { listSteps } from "./promotion.ts";
import { formatStepFlags, isNewerRevision } from "./set_actions.ts";

type SetState = Pick<ReleaseSet, "spec" | "status">;

/** Returns the oldest revision that a user has rolled back in the step, until a fix is named or deployed. */
export function findRolledBackRevision(set: SetState, step: number): string | undefined {
  return (set.status?.records ?? []).flatMap((record) => record.step === step && record.rolledBack || [])
    .reduce<string | undefined>((oldest, id) => oldest && isNewerRevision(set, id, oldest) ? oldest : id, undefined);
}

/** Lists the steps to which a fix applies if the user names no step. */
export function listFixableSteps(set: SetState): number[] {
  return listSteps(set).filter(({ step, discardedBefore, failedRevision }) =>
    set.spec.pins?.some((pin) => pin.step === step) || findRolledBackRevision(set, step) || discardedBefore ||
    failedRevision
  ).map(({ step }) => step);
}

/** Returns the warning for an approval that can bring back what was rolled back. */
export function describeRollbackReturn(set: SetState, step: number, revision: string): string | undefined {
  const undone = findRolledBackRevision(set, step);
  const repeats = revision === undone || listSteps(set)[step - 1]?.repeatsRollback?.[revision];
  if (!undone || repeats === false) return undefined;
  return `revision ${revision} ${repeats ? "still has" : "may still have"} the changes that were rolled back, ` +
    "and approving it deploys them again";
}

export function formatFixCommand(
  set: ReleaseSet,
  step: number,
  revision = "FIX",
): string {
  return `convoy unpin releaseset/${set.metadata.name}${formatStepFlags(set, step, revision)}`;
}

/**
 * Formats and reads `status.archive`: the revisions that wait for an approval behind the newest ones. Each takes one line
 * of the status, and the controller restores it when an approval or a pin names it.
 * @module
 */
import type { ReleaseSetStatus, SetRevisionStatus } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";

/** How many different contents that wait for a step stay ready, each with its Git snapshots. */
export const MAX_READY_REVISIONS = 10;
/** How many can be approved in all. That is a working day with a commit every three minutes. */
export const MAX_WAITING_REVISIONS = 200;

const UNCHANGED = "-";

/** Returns `ID SEQUENCE PASSED_STEPS`, and for each source that differs from `previous`, `REVISION[,CHANGED_BY]`. */
export function formatArchived(entry: SetRevisionStatus, previous: SetRevisionStatus | undefined): string {
  const sources = (entry.sources ?? []).map(({ revision, changedBy }, i) =>
    !revision || revision === previous?.sources?.[i]?.revision
      ? UNCHANGED
      : [revision, changedBy?.revision ?? []].flat().join()
  );
  return [entry.revision, entry.sequence, entry.passedSteps, ...sources].join(" ");
}

function parseArchived(line: string, newest: SetRevisionStatus | undefined): SetRevisionStatus {
  const [id = "", sequence, passedSteps, ...tokens] = line.split(" ");
  const sources = tokens.flatMap((token, i) => {
    const { commit: _, changedBy: __, ...source } = newest?.sources?.[i] ??
      { kind: "GitRepository", name: "" } as const;
    const [revision, changedBy] = token.split(",");
    return token === UNCHANGED ? [] : { ...source, revision, ...changedBy && { changedBy: { revision: changedBy } } };
  });
  return { revision: id, createdAt: "", sequence: Number(sequence), passedSteps: Number(passedSteps), sources };
}

/** Adds the archived revisions that `revisions` lacks. Both lists and the result are sorted newest first. */
export function addArchived(
  revisions: readonly SetRevisionStatus[],
  archived: readonly SetRevisionStatus[],
): SetRevisionStatus[] {
  const ids = new Set(revisions.map(({ revision }) => revision));
  const added = archived.filter(({ revision }) => !ids.has(revision));
  return added.length === 0 ? [...revisions] : [...revisions, ...added].sort((a, b) => b.sequence! - a.sequence!);
}

const lists = new WeakMap<Pick<ReleaseSetStatus, "revisions" | "archive">, SetRevisionStatus[]>();

/** Returns `status.revisions`, and what the status says about the archived ones. */
export function listSetRevisions({ status }: Pick<ReleaseSet, "status">): SetRevisionStatus[] {
  if (!status?.archive) return status?.revisions ?? [];
  return lists.getOrInsertComputed(
    status,
    ({ revisions = [], archive }) =>
      addArchived(revisions, archive!.revisions.map((line) => parseArchived(line, revisions[0]))),
  );
}

/** Whether the set has the inputs of the revision, so that an approval or a pin can deploy it. */
export function isRetainedRevision({ status }: Pick<ReleaseSet, "status">, id: string): boolean {
  return Boolean(
    status?.revisions?.some(({ revision, renderRef }) => revision === id && renderRef) ||
      status?.archive?.revisions.some((line) => line.startsWith(`${id} `)),
  );
}

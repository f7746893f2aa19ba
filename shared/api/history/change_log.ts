/** Reads and writes `status.changeLog`, in which a parent lists the objects that each commit has changed in its Render. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";

export type ChangeLog = NonNullable<ReleaseStatus["changeLog"]>;
type StoredChange = ChangeLog["commits"][number];

export type RemovedObject = Omit<NonNullable<StoredChange["removed"]>[number], "object"> & { object: string };

/** A row of the log, with IDs in place of the positions in `objects`. */
export interface CommitChange extends Omit<StoredChange, "changed" | "added" | "removed" | "rejected"> {
  changed: string[];
  added: string[];
  removed: RemovedObject[];
  rejected: string[];
}

const parsed = new WeakMap<ChangeLog, readonly CommitChange[]>();

/** Returns the rows, oldest first. */
export function parseChangeLog(log: ChangeLog): readonly CommitChange[] {
  const toId = (position: number): string => log.objects[position] ?? "";
  return parsed.getOrInsertComputed(
    log,
    () =>
      log.commits.map(({ changed = [], added = [], removed = [], rejected = [], ...row }) => ({
        ...row,
        changed: changed.map(toId),
        added: added.map(toId),
        removed: removed.map((one) => ({ ...one, object: toId(one.object) })),
        rejected: rejected.map(toId),
      })),
  );
}

export function formatChangeLog(range: Pick<ChangeLog, "since" | "through">, rows: readonly CommitChange[]): ChangeLog {
  const positions = new Map<string, number>();
  const toPosition = (id: string): number => positions.getOrInsert(id, positions.size);
  const commits = rows.map(({ changed, added, removed, rejected, ...row }): StoredChange => ({
    ...row,
    ...changed.length > 0 && { changed: changed.map(toPosition) },
    ...added.length > 0 && { added: added.map(toPosition) },
    ...removed.length > 0 && { removed: removed.map((one) => ({ ...one, object: toPosition(one.object) })) },
    ...rejected.length > 0 && { rejected: rejected.map(toPosition) },
  }));
  return { since: range.since, through: range.through, objects: [...positions.keys()], commits };
}

/** Returns the IDs of all objects that the commit has added, changed or removed. */
export function listChangedIds({ changed, added, removed }: CommitChange): string[] {
  return [...changed, ...added, ...removed.map(({ object }) => object)];
}

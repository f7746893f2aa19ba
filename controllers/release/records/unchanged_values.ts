/**
 * Records the times at which another tool updated a ConfigMap or Secret that a Release reads values from, if the update
 * did not change the Release's rendered manifests.
 * @module
 */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import type { ReferenceVersions } from "../../../shared/api/state/mod.ts";

type Row = Pick<NonNullable<ReleaseStatus["next"]>, "renderRef" | "time" | "unchangedBy">;

export interface Confirmation {
  /** The Render that the source yields with these values. */
  renderRef: string | undefined;
  read: ReferenceVersions | undefined;
}

/**
 * Records in `row.unchangedBy` when each ConfigMap and Secret in `read` was updated, if that is later than the time
 * that `row` already has. `row` is the status entry of a Render (snapshot of manifests). It is returned as it is if it
 * describes another Render than `renderRef`, or if there is nothing to add.
 */
export function recordUnchangedValues<T extends Row>(row: T, { renderRef, read }: Confirmation): T {
  const updates = [...row.renderRef === renderRef && read || []].flatMap(([reference, { writtenAt }]) =>
    writtenAt && Date.parse(writtenAt) > Date.parse(row.unchangedBy?.[reference] ?? row.time)
      ? [[reference, writtenAt]]
      : []
  );
  return updates.length > 0 ? { ...row, unchangedBy: { ...row.unchangedBy, ...Object.fromEntries(updates) } } : row;
}

/**
 * Records that another tool has updated a ConfigMap or Secret that a Release reads, and that the Render stayed the
 * same.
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
 * Adds the times of newer ConfigMap and Secret updates to `row.unchangedBy`, if the row is for the confirmed Render.
 * Returns the same row if there is nothing to add.
 */
export function recordUnchangedValues<T extends Row>(row: T, { renderRef, read }: Confirmation): T {
  const updates = [...row.renderRef === renderRef && read || []].flatMap(([reference, { writtenAt }]) =>
    writtenAt && Date.parse(writtenAt) > Date.parse(row.unchangedBy?.[reference] ?? row.time)
      ? [[reference, writtenAt]]
      : []
  );
  return updates.length > 0 ? { ...row, unchangedBy: { ...row.unchangedBy, ...Object.fromEntries(updates) } } : row;
}

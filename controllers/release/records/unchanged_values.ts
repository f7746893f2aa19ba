/**
 * Records updates of values that did not change a Release's rendered manifests. Such an update happens when another
 * tool edits a ConfigMap or Secret that the Release reads. This module stores the time of the update.
 * @module
 */
import type { ReleaseStatus } from "../../../shared/api/mod.ts";
import type { ReferenceVersions } from "../../../shared/api/state/mod.ts";

type Row = Pick<NonNullable<ReleaseStatus["next"]>, "renderRef" | "time" | "unchangedBy">;

export interface Confirmation {
  /** The name of the Render that results from the source and the ConfigMaps and Secrets in `read`. */
  renderRef: string | undefined;
  read: ReferenceVersions | undefined;
}

/**
 * Records in `row.unchangedBy` when each ConfigMap and Secret in `read` was last updated. `row` describes a Render in
 * the Release's status. Updates from before the Render's creation, or before the recorded time, do not count. Returns
 * `row` itself if no update counts, or if `row` does not describe the Render `renderRef`.
 */
export function recordUnchangedValues<T extends Row>(row: T, { renderRef, read }: Confirmation): T {
  const updates = [...row.renderRef === renderRef && read || []].flatMap(([reference, { writtenAt }]) =>
    writtenAt && Date.parse(writtenAt) > Date.parse(row.unchangedBy?.[reference] ?? row.time)
      ? [[reference, writtenAt]]
      : []
  );
  return updates.length > 0 ? { ...row, unchangedBy: { ...row.unchangedBy, ...Object.fromEntries(updates) } } : row;
}

/** Describes the gap that a restore leaves in a history, because the rollouts since its backup are lost. @module */
import type { Release, ReleaseSet } from "../kinds/types.ts";
import { HISTORY_GAP_AFTER } from "../metadata_keys.ts";
import { getRevision } from "./sets/set_actions.ts";

/** Returns a warning as long as the history has an entry from a backup. */
export function describeHistoryGap(object: Release | ReleaseSet): string | undefined {
  return describeGap(object, object.status?.history?.[0]?.startedAt);
}

/**
 * Returns a warning if a rollback goes back to an entry from a backup.
 * @param target the name of a Release's Render, or the ID of a set's revision
 */
export function describeRollbackGap(object: Release | ReleaseSet, target: string | undefined): string | undefined {
  const recordedAt = getRevision(object as ReleaseSet, target)?.createdAt ??
    object.status?.history?.findLast((entry) => "renderRef" in entry && entry.renderRef === target)?.startedAt;
  const gap = describeGap(object, recordedAt);
  return gap && `${gap}. This rollback also undoes them`;
}

/** Whether a history entry, a revision or a step's pin with this time was restored from a backup. */
export function isFromBackup({ metadata }: Release | ReleaseSet, recordedAt = ""): boolean {
  return Date.parse(recordedAt) <= Date.parse(metadata.annotations?.[HISTORY_GAP_AFTER] ?? "");
}

function describeGap(object: Release | ReleaseSet, recordedAt: string | undefined): string | undefined {
  if (!isFromBackup(object, recordedAt)) return undefined;
  const after = object.metadata.annotations![HISTORY_GAP_AFTER];
  return `the history has a gap after ${after}: it lacks any rollouts between a backup and its restore`;
}

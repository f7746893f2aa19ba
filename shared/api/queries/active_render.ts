/** The Renders that a Release's status refers to. @module */
import type { ReleaseStatus } from "../kinds/release_status.ts";
import type { Release } from "../kinds/types.ts";
import { FIX_CONFIRMED } from "../metadata_keys.ts";

export type RenderRow = NonNullable<ReleaseStatus["renders"]>[number];

/** Returns the Render of the current or most recent rollout. It may be partially applied. */
export function activeRender(status: ReleaseStatus | undefined): RenderRow | undefined {
  return status?.renders?.at(-1);
}

/** Returns the last Render that was fully applied. */
export function appliedRender(status: ReleaseStatus | undefined): RenderRow | undefined {
  return status?.renders?.find((row) => row.renderRef === status.renderRef);
}

/** Returns the Render that waits while the Release is suspended, pinned or behind a lower cluster wave. */
export function nextRender(status: ReleaseStatus | undefined): ReleaseStatus["next"] {
  return status?.next;
}

/**
 * Lists the Renders (stored snapshots of manifests) that a user can roll back to, oldest first. These are the stored
 * Renders that succeeded before the current one. After an automatic rollback, the list also has the current Render.
 *
 * For example, after A, B and C were deployed, the list is A, B. After a user rolls back to B, it is only A. After an
 * automatic rollback to B, it is still A, B.
 */
export function listRollbackRenders(status: ReleaseStatus | undefined): RenderRow[] {
  const { history = [], renders = [] } = status ?? {};
  const automatic = status?.pin ? undefined : status?.remediation?.rollback?.renderRef;
  const current = automatic ?? history.at(-1)?.renderRef;
  // A source revert can also repeat a Render. That is a normal rollout, so the Render before it remains a candidate.
  const rolledOutAt = history.findLastIndex((h) => h.renderRef === current && h.action !== "Rollback");
  const earlier = history.slice(0, Math.max(0, rolledOutAt))
    .filter((h) => h.result === "Succeeded" && h.renderRef !== current).map((h) => h.renderRef);
  return [...earlier, automatic].flatMap((name) => renders.filter((r) => r.renderRef === name));
}

/** Returns the Render that `convoy rollback` selects by default. Each repeated rollback goes further back. */
export function rollbackRender(status: ReleaseStatus | undefined): RenderRow | undefined {
  return listRollbackRenders(status).at(-1);
}

type UndoneRender = Pick<RenderRow, "renderRef" | "revision">;

export interface OpenRollback {
  /**
   * Identifies the rollback. When a user confirms that the problem is fixed, the annotation {@link FIX_CONFIRMED} gets
   * this value. The rollback is then no longer open.
   */
  id: string;
  undone: UndoneRender[];
  /** The first entry of `undone`, which is the newest Render that the rollback has undone. */
  replaced: UndoneRender;
}

/** Returns the Release's rollback, until its fix is named or deployed. */
export function findOpenRollback({ metadata, status }: Pick<Release, "metadata" | "status">): OpenRollback | undefined {
  const { id, undone } = status?.source?.rollback ?? {};
  return undone?.[0] && metadata.annotations?.[FIX_CONFIRMED] !== id
    ? { id: id!, undone, replaced: undone[0] }
    : undefined;
}

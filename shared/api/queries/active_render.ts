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
 * Returns the last successful, retained Render before the current one. A repeated rollback goes further back instead
 * of returning to the abandoned Render. After an automatic rollback, it is the Render that the Release has returned to.
 */
export function rollbackRender(status: ReleaseStatus | undefined): RenderRow | undefined {
  const { history = [], renders = [] } = status ?? {};
  const current = history.at(-1)?.renderRef;
  const automatic = status?.remediation?.rollback;
  if (automatic && !status.pin) return renders.find((row) => row.renderRef === automatic.renderRef);
  // A source revert can also repeat a Render. That is a normal rollout, so the Render before it remains a candidate.
  const rolledOutAt = history.findLastIndex((h) => h.renderRef === current && h.action !== "Rollback");
  return history.slice(0, Math.max(0, rolledOutAt))
    .filter((h) => h.result === "Succeeded" && h.renderRef !== current)
    .flatMap((h) => renders.filter((r) => r.renderRef === h.renderRef)).at(-1);
}

/** A user's return to an earlier Render. */
export interface Replacement {
  /** The rollout that the user has undone. */
  replaced: NonNullable<ReleaseStatus["history"]>[number];
  by: "Rollback" | "Pin";
  /** The value of {@link FIX_CONFIRMED} that ends it. */
  id: string;
}

/** Returns what a rollback or a pin has replaced, until the Release follows its source again. */
export function findReplacement(status: ReleaseStatus | undefined): Replacement | undefined {
  const { history = [], source } = status ?? {};
  // Both remove the digest. A revert starts no rollout, but brings the digest back.
  if (source?.digest !== undefined) return undefined;
  const index = history.findLastIndex(({ trigger, renderRef }, i) =>
    trigger !== "Rollback" && trigger !== "Pin" && renderRef !== history[i - 1]?.renderRef
  );
  const replaced = history[index];
  if (!replaced || replaced.renderRef === history.at(-1)!.renderRef) return undefined;
  const rollback = history.slice(index + 1).findLast(({ trigger }) => trigger === "Rollback");
  const { startedAt } = rollback ?? history.at(-1)!;
  return { replaced, by: rollback ? "Rollback" : "Pin", id: `${startedAt} ${replaced.renderRef}` };
}

/** Returns the Release's rollback, until its fix is named or deployed. */
export function findOpenRollback({ metadata, status }: Pick<Release, "metadata" | "status">): Replacement | undefined {
  const found = findReplacement(status);
  return found?.by === "Rollback" && metadata.annotations?.[FIX_CONFIRMED] !== found.id ? found : undefined;
}

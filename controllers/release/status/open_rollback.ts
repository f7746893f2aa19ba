/**
 * Maintains `status.source.rollback`, which lists the Renders that a user has rolled back. Convoy does not deploy them
 * again while that rollback is open. It is open until another Render is rolled out from the source, or until a user
 * unpins the Release and names the revision that has the fix.
 * @module
 */
import { withChangingCommit } from "../../../shared/api/history/mod.ts";
import { findOpenRollback } from "../../../shared/api/mod.ts";
import { activePin, isRollbackPin, pickRevisions } from "../../../shared/api/state/mod.ts";
import { pickSubmodules } from "../../../shared/release/render/submodules.ts";
import type { StatusBuilder } from "./builder.ts";

const MAX_UNDONE = 10;

/**
 * Records the Renders that a rollback undoes, once the rollback's rollout has started. For example, if the Release has
 * rolled out A, B and C, a rollback to A undoes B and C.
 */
export function recordRollback({ release, status, wallTime }: StatusBuilder): void {
  const { history = [], source } = status;
  const target = isRollbackPin(release.spec) && activePin(release, wallTime)?.renderRef;
  if (!source || history.at(-1)?.renderRef !== target) return;
  const before = history.slice(0, history.findLastIndex(({ renderRef }) => renderRef !== target) + 1);
  const left = before.slice(before.findLastIndex(({ renderRef }) => renderRef === target) + 1);
  const known = findOpenRollback({ ...release, status })?.undone ?? [];
  const added = [...Map.groupBy(left, ({ renderRef }) => renderRef)].reverse()
    .filter(([name]) => !known.some(({ renderRef }) => renderRef === name))
    .map(([renderRef, [first]]) => ({ renderRef, revision: withChangingCommit(first!).revision }));
  if (added.length === 0) return;
  const undone = [...known, ...added].slice(0, MAX_UNDONE);
  const id = `${history.at(-1)!.startedAt} ${undone[0]!.renderRef}`;
  // A missing `source.digest` shows that the Release no longer follows its source. Omit it from the start of the
  // rollback, because the rollback may never be applied completely.
  status.source = { ...pickRevisions(source), ...pickSubmodules(source), rollback: { id, undone } };
}

/**
 * Removes `status.source.rollback`. Call it when a rollout uses a different Render than the previous rollout, and that
 * Render comes from the Release's spec rather than from a pin.
 */
export function forgetRollback({ status }: StatusBuilder): void {
  if (!status.source?.rollback) return;
  const { rollback: _, ...source } = status.source;
  status.source = source;
}

/** Records how a rollout has used a freeze override. See docs/reference/freezes.md. @module */
import { activeRender } from "../../../shared/api/mod.ts";
import { haveSameRevisions, reasonHas } from "../../../shared/api/state/mod.ts";
import { isFrozen } from "../../../shared/release/common/mod.ts";
import type { StatusBuilder } from "./builder.ts";
import type { Outcome } from "./outcome.ts";
import { describeOverride, isRecorded } from "../../../shared/release/gates/freeze.ts";

const MAX_RECORDED = 5;

/**
 * Narrows an override to the Render of its revision once that is known, and lists the override in the history.
 * @param hasOpenedRollout whether this reconcile has started a rollout
 */
export function recordFreeze({ release, status }: StatusBuilder, outcome: Outcome, hasOpenedRollout: boolean): void {
  if (status.freeze && hasOpenedRollout) status.freeze = { ...status.freeze, continuesRollout: true };
  const { freeze, history = [] } = status;
  if (!freeze?.override || isFrozen(status)) return;
  const { blocked, sourceRender, started, retirement } = outcome;
  const { revision, valuesRevision: _values, images: _images, ...rest } = freeze.override;
  if (revision !== undefined && (sourceRender || reasonHas(blocked?.reason, "endsApproval"))) {
    const isCovered = sourceRender && haveSameRevisions(freeze.override, sourceRender);
    const renderRef = (isCovered ? sourceRender : activeRender(status))?.renderRef ?? "";
    status.freeze = { ...freeze, override: { ...rest, renderRef } };
  }
  const last = history.at(-1);
  if (!last || !(started || retirement)) return;
  const record = describeOverride(release.spec.freezeOverride!);
  if (isRecorded(last, record)) return;
  const freezeOverrides = [...last.freezeOverrides ?? [], record].slice(-MAX_RECORDED);
  status.history = history.with(-1, { ...last, freezeOverrides });
}

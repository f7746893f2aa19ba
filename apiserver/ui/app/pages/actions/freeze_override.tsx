/** Lets an action on a Release override the freeze of its Cluster. @module */
import type { Release } from "../../../../../shared/api/mod.ts";
import { OVERRIDE_FREEZE } from "../../../../../shared/api/state/mod.ts";
import type { Action } from "./action_bar.tsx";

/** The input is optional, because the server decides which requests a freeze rejects. */
export function withFreezeOverride(action: Action, { spec, status }: Release): Action {
  if (!status?.freeze || !action.access.subresource) return action;
  return {
    ...action,
    basis: [action.basis, "frozen"],
    preview(form) {
      const preview = action.preview(form);
      const inputs = (
        <>
          {preview.inputs}
          <div class="form-row">
            <label>
              Cluster {spec.cluster.name} is frozen. Reason for overriding the freeze
              <input name={OVERRIDE_FREEZE} maxLength={1024} autocomplete="off" />
            </label>
          </div>
        </>
      );
      return { ...preview, inputs };
    },
    query(form) {
      const reason = form[OVERRIDE_FREEZE];
      return { ...action.query?.(form), ...reason && { [OVERRIDE_FREEZE]: reason } };
    },
  };
}

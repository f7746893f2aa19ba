/** Adds the query parameter `overrideFreeze=REASON` to the action subresources of a Release. @module */
import { OVERRIDE_FREEZE } from "../../../shared/api/state/mod.ts";
import { type ActionHandler, badRequest } from "../../generic/mod.ts";
import { ensureSpec } from "./requested_at.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";

/**
 * Stores `spec.freezeOverride` in the same write as the action. Admission authorizes and completes it.
 * @param revisionField the field of the body that limits the override to a revision
 */
export function allowFreezeOverride(handler: ActionHandler, revisionField?: string): ActionHandler {
  return {
    ...handler,
    run(ctx) {
      const reason = ctx.query.get(OVERRIDE_FREEZE);
      if (reason === null) return handler.run(ctx);
      if (reason.trim() === "") throw badRequest(`${OVERRIDE_FREEZE} must not be empty: set it to the reason`);
      return handler.run({
        ...ctx,
        modify: (change) =>
          ctx.modify((release) => {
            const revision = revisionField && getString(ctx.body ?? {}, revisionField);
            change(release);
            ensureSpec(release)["freezeOverride"] = { id: crypto.randomUUID(), reason, ...revision && { revision } };
          }),
      });
    },
  };
}

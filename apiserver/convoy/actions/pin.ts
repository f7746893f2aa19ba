/** The `releases/pin` subresource, which pins a Release to a Render or revision. @module */
import {
  activeRender,
  findOpenRollback,
  FIX_CONFIRMED,
  matchesRevision,
  nextRender,
  type Release,
  type ReleaseStatus,
} from "../../../shared/api/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { invalidRequest, readActionBody } from "./body.ts";
import { ensureSpec, requestSync, setChangeReason } from "./requested_at.ts";
import { requestRollback } from "./rollback.ts";

const MAX_LISTED_REVISIONS = 5;
const RENDER_NAME = /^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$/;

/**
 * Pins a Release to one Render (a stored snapshot of rendered manifests), so that it ignores changes of its source.
 *
 * PUT `{renderRef | revision, reason?, expiresAt?}` sets `spec.pin` to a Render from `status.renders`. With `rollback:
 * true`, it requests a rollback to that Render. The optional `from` is then a precondition. It must name the pinned
 * Render, or the running Render if there is no pin.
 *
 * DELETE removes the pin. The Release then deploys the pending Render (`status.next`). The query parameters are:
 * - `renderRef` is a precondition. It must name the pending Render, or the running Render if none is pending.
 * - `revision` declares that this revision or Render fixes the problem that caused a rollback. If a Render is pending,
 *   `revision` must match it, or the request fails with 409.
 * - `reason` is recorded in the history.
 */
export const pin: ActionHandler = {
  methods: ["PUT", "DELETE"],
  run(ctx) {
    if (ctx.method === "DELETE") {
      return ctx.modify((release) => {
        const status = getObject(release, "status") as ReleaseStatus;
        const expected = ctx.query.get("renderRef");
        const following = (nextRender(status) ?? activeRender(status))?.renderRef;
        if (expected !== null && expected !== following) {
          const message = `Unpinning Release "${ctx.name}" would use the Render ${
            following ?? "(none)"
          }, not ${expected}, which the request expects; review the change again`;
          throw failure(409, "Conflict", message, { name: ctx.name });
        }
        delete ensureSpec(release)["pin"];
        const fix = ctx.query.get("revision");
        if (fix !== null) confirmFix(release as unknown as Release, fix);
        // The fix may have been pushed since the last fetch. The override of a freeze covers only the pending Render.
        const isReviewed = expected !== null || status.freeze !== undefined;
        requestSync(release, ctx.now, !isReviewed && !!findOpenRollback(release as unknown as Release));
        setChangeReason(release, ctx.query.get("reason"));
      });
    }
    const { rollback, from, ...request } = readActionBody(ctx, (fields) => {
      fields.oneOf("renderRef", "revision");
      const renderRef = fields.text("renderRef");
      if (renderRef !== undefined && !RENDER_NAME.test(renderRef)) {
        const quoted = JSON.stringify(renderRef.slice(0, 253));
        const message = `Invalid value: ${quoted}: must be the name of a Render listed in status.renders`;
        fields.fail("renderRef", "FieldValueInvalid", message);
      }
      const revision = fields.text("revision");
      const reason = fields.text("reason");
      const expiresAt = fields.futureTime("expiresAt", ctx.now);
      const rollback = fields.boolean("rollback");
      const from = rollback ? fields.text("from", { max: 253 }) : undefined;
      return { renderRef, revision, reason, expiresAt, rollback, from };
    });
    const spec: JsonObject = { by: ctx.user.name, at: rfc3339(ctx.now) };
    for (const [name, value] of Object.entries(request)) if (value !== undefined) spec[name] = value;
    return ctx.modify((release) => {
      checkRetained(release, request, ctx.name);
      if (rollback) requestRollback(release as unknown as Release, { ...request, to: request, from }, ctx);
      else ensureSpec(release)["pin"] = spec;
      requestSync(release, ctx.now);
    });
  },
};

/** Ends the comparison with what was rolled back. @throws StatusError 409 if another revision would be deployed */
function confirmFix(release: Release, fix: string): void {
  const { metadata, status } = release;
  const { name } = metadata;
  const next = nextRender(status);
  if (next && next.renderRef !== fix && !matchesRevision(next.revision, fix)) {
    const message = `Cannot unpin Release "${name}" with the fix "${fix}": the pending revision is ${next.revision}; ` +
      "if it fixes the problem that caused the rollback, pass it as --revision";
    throw failure(409, "Conflict", message, { name });
  }
  const rollback = findOpenRollback(release);
  if (rollback) metadata.annotations = { ...metadata.annotations, [FIX_CONFIRMED]: rollback.id };
}

/** @throws StatusError 422 if the pin matches no retained Render */
function checkRetained(
  release: JsonObject,
  pin: { renderRef: string | undefined; revision: string | undefined },
  name: string,
): void {
  const { renders = [] } = getObject(release, "status") as ReleaseStatus;
  if (renders.some((r) => r.renderRef === pin.renderRef || r.revision === pin.revision)) return;
  const [field, value] = pin.renderRef === undefined ? ["revision", pin.revision] : ["renderRef", pin.renderRef];
  const listed = [...new Set(renders.map((r) => r.revision))].reverse().slice(0, MAX_LISTED_REVISIONS).join(", ");
  const message = `Invalid value: ${JSON.stringify(value)}: no retained Render matches; ` +
    (listed === "" ? "nothing has been rolled out yet" : `retained revisions include ${listed} (see status.renders)`);
  throw invalidRequest(name, [{ field: field!, type: "FieldValueInvalid", message }]);
}

/** The `releases/lifecycle` subresource, which restarts, suspends, resumes, rolls back or retires a Release. @module */
import { activeRender, type Release } from "../../../shared/api/mod.ts";
import { explainRefusedAction } from "../../../shared/api/state/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { readActionBody } from "./body.ts";
import { ensureSpec, requestRestart, requestSync } from "./requested_at.ts";
import { requestRollback } from "./rollback.ts";

const ACTIONS = ["Restart", "Suspend", "Resume", "Rollback", "Retire"] as const;
const DESIRED_STATES: Readonly<Record<string, string>> = { Suspend: "Suspended", Resume: "Running", Retire: "Retired" };

/**
 * Records the body `{action, id?, reason?, renderRef?, from?, workload?}` in `spec.lifecycle`. The same write sets
 * `spec.desiredState` for Suspend, Resume and Retire, or `spec.pin` for Rollback. Requests with the same ID and action
 * are idempotent. A Release with `spec.observeOnly` rejects every action.
 *
 * Two optional fields name a Render (a stored snapshot of rendered manifests). A mismatch fails the request with 409:
 * - `renderRef` must be the target of a Rollback. For the other actions, it must be the running Render.
 * - `from` applies only to a Rollback. It must be the pinned Render, or the running Render if there is no pin.
 */
export const lifecycle: ActionHandler = {
  methods: ["POST"],
  run(ctx) {
    const { action, id, reason, expected, from, workload } = readActionBody(ctx, (fields) => {
      const action = fields.enum("action", ACTIONS)!;
      return {
        action,
        id: fields.text("id", { max: 128 }),
        reason: fields.text("reason"),
        expected: fields.text("renderRef", { max: 253 }),
        from: action === "Rollback" ? fields.text("from", { max: 253 }) : undefined,
        workload: action === "Rollback" ? undefined : fields.text("workload", { max: 600 }),
      };
    });
    const request: JsonObject = {
      action,
      id: id ?? crypto.randomUUID(),
      ...(reason === undefined ? {} : { reason }),
      ...(workload === undefined ? {} : { workload }),
      by: ctx.user.name,
      at: rfc3339(ctx.now),
    };
    return ctx.modify((object) => {
      const spec = ensureSpec(object);
      const release = object as unknown as Release;
      if (spec["observeOnly"] === true && action !== "Rollback") {
        const message = `Cannot ${action.toLowerCase()} Release "${ctx.name}": ${explainRefusedAction(release, false)}`;
        throw failure(409, "Conflict", message, { name: ctx.name });
      }
      const last = getObject(spec, "lifecycle");
      const isNew = id === undefined || last["id"] !== id || last["action"] !== action;
      if (isNew && action === "Rollback") requestRollback(release, { id, reason, from, expected }, ctx);
      else if (isNew) {
        const renderRef = activeRender(release.status)?.renderRef;
        if (expected !== undefined && expected !== renderRef) {
          const message = `${action} of Release "${ctx.name}" would use the Render ${
            renderRef ?? "(none)"
          }, not ${expected}, which the request expects; review the action again`;
          throw failure(409, "Conflict", message, { name: ctx.name });
        }
        if (workload !== undefined) requireRestartFinished(release, workload);
        spec["lifecycle"] = request;
        const desired = DESIRED_STATES[action];
        if (desired !== undefined) spec["desiredState"] = desired;
      }
      if (workload === undefined) requestSync(object, ctx.now);
      else requestRestart(object, ctx.now);
    });
  },
};

/** A Release has one action at a time. @throws StatusError 409 if the new one would cancel the restart of another workload */
function requireRestartFinished({ metadata: { name }, spec: { lifecycle }, status }: Release, workload: string): void {
  if (lifecycle?.action !== "Restart" || lifecycle.workload === workload) return;
  if (status?.lifecycle?.id === lifecycle.id && status.lifecycle.finishedAt) return;
  const message =
    `Cannot restart ${workload} of Release "${name}": the restart of ${lifecycle.workload ?? "all workloads"} ` +
    "has not finished; wait for it and try again, or restart all workloads";
  throw failure(409, "Conflict", message, { name });
}

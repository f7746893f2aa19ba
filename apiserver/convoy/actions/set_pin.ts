/** The `releasesets/pin` subresource, which holds steps at a revision, for a rollback or a hotfix. @module */
import { CHANGE_REASON } from "../../../shared/api/history/mod.ts";
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import {
  describeWaitingLimit,
  getFinalStep,
  isRetainedRevision,
  planRollback,
  type StepPin,
} from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { type FieldReader, invalidRequest, readActionBody } from "./body.ts";
import { readStep, resolveStep, setConflict } from "./set_step.ts";

const MAX_LISTED_REVISIONS = 5;

/**
 * PUT `{revision, step?, reason?, expiresAt?, overrideFreeze?}` pins one step, by default all of them, to a retained
 * revision. With `rollback: true`, each cluster gets its previous content instead.
 * DELETE removes the pin of the step in the query parameter `step`, by default all pins, and takes a `reason`.
 */
export const setPin: ActionHandler = {
  methods: ["PUT", "DELETE"],
  run(ctx) {
    if (ctx.method === "DELETE") {
      return ctx.modify((object) => {
        const set = object as unknown as ReleaseSet;
        const reason = ctx.query.get("reason");
        removePins(set, ctx.query.get("step"));
        // Admission records the reason with the user.
        if (reason) set.metadata.annotations = { ...set.metadata.annotations, [CHANGE_REASON]: reason };
      });
    }
    const { step, rollback, ...request } = readActionBody(ctx, (fields) => readRequest(fields, ctx.now), "ReleaseSet");
    return ctx.modify((object) => {
      const set = object as unknown as ReleaseSet;
      requireRetained(set, request.revision);
      const number = step === undefined ? undefined : resolveStep(set, step);
      const steps = number ? [number] : Array.from({ length: getFinalStep(set) }, (_, i) => i + 1);
      const pins = rollback
        ? listRollbackPins(set, number, request.revision, ctx.now)
        : steps.map((step) => ({ step }));
      const others = set.spec.pins?.filter((pin) => number && pin.step !== number) ?? [];
      const added = pins.map((pin) => ({ ...request, ...pin, by: ctx.user.name, at: rfc3339(ctx.now) }));
      set.spec.pins = [...others, ...added].sort((a, b) => a.step - b.step);
    });
  },
};

/** @throws StatusError 409 unless the rollback returns to the revision that the client expects */
function listRollbackPins(set: ReleaseSet, step: number | undefined, revision: string, now: number): StepPin[] {
  const rollback = planRollback(set, step, now);
  if (typeof rollback === "string") throw setConflict(set, `cannot be rolled back: ${rollback}`);
  if (rollback.revision === revision) return rollback.pins;
  throw setConflict(
    set,
    `would be rolled back to revision "${rollback.revision}", not "${revision}"; review that first`,
  );
}

function readRequest(
  fields: FieldReader,
  now: number,
): Omit<StepPin, "step"> & { step: number | string | undefined; rollback: boolean } {
  const step = readStep(fields);
  const revision = fields.text("revision", { required: true, max: 64 })!;
  const reason = fields.text("reason");
  const expiresAt = fields.futureTime("expiresAt", now);
  const overrideFreeze = fields.boolean("overrideFreeze");
  if (overrideFreeze && !reason?.trim()) {
    fields.fail("reason", "FieldValueRequired", "Required value: overrideFreeze needs a reason");
  }
  return {
    step,
    rollback: fields.boolean("rollback") === true,
    revision,
    ...reason && { reason },
    ...expiresAt && { expiresAt },
    ...overrideFreeze && { overrideFreeze },
  };
}

function removePins(set: ReleaseSet, step: string | null): void {
  const { pins = [] } = set.spec;
  // A pin outlives the removal of its step from the spec.
  const number = step === null ? undefined : pins.find((pin) => `${pin.step}` === step)?.step ?? resolveStep(set, step);
  const rest = pins.filter((pin) => number !== undefined && pin.step !== number);
  if (rest.length > 0) set.spec.pins = rest;
  else delete set.spec.pins;
}

/** @throws StatusError 422 if the inputs of the revision are not stored */
function requireRetained(set: ReleaseSet, revision: string): void {
  if (isRetainedRevision(set, revision)) return;
  const retained = (set.status?.revisions ?? []).filter(({ renderRef }) => renderRef).slice(0, MAX_LISTED_REVISIONS);
  const advice = retained.length === 0
    ? "nothing has been rolled out yet"
    : `retained revisions include ${retained.map(({ revision }) => revision).join(", ")} (see status.revisions)` +
      describeWaitingLimit(set);
  const message = `Invalid value: ${JSON.stringify(revision)}: no retained revision matches; ${advice}`;
  throw invalidRequest(set.metadata.name, [{ field: "revision", type: "FieldValueInvalid", message }], "ReleaseSet");
}

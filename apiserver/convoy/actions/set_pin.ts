/** The `releasesets/pin` subresource, which holds steps at a revision, for a rollback or a hotfix. @module */
import { CHANGE_REASON } from "../../../shared/api/history/mod.ts";
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import {
  describeRunning,
  describeStep,
  describeWaitingLimit,
  findRolledBackRevision,
  formatRollbackOrigin,
  getFinalStep,
  getRevision,
  isNewerRevision,
  isRetainedRevision,
  listFixableSteps,
  planRollback,
  type StepPin,
} from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { hasUnseenSteps } from "../../../shared/releaseset/steps/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { type FieldReader, invalidRequest, readActionBody } from "./body.ts";
import { readStep, resolveStep, setConflict } from "./set_step.ts";

type Fix = NonNullable<ReleaseSet["spec"]["fixes"]>[number];

interface PinRequest extends Omit<StepPin, "step" | "revision"> {
  step: number | string | undefined;
  revision: string | undefined;
  rollback: boolean;
  from: string | undefined;
}

const MAX_LISTED_REVISIONS = 5;

/**
 * Pins the steps of a ReleaseSet to one revision, so that they ignore newer ones.
 *
 * PUT `{revision, step?, reason?, expiresAt?, overrideFreeze?}` pins one step, or all steps if `step` is unset. The set
 * must still store the revision.
 *
 * With `rollback: true`, each cluster returns to what it ran at that revision. A step can return only to a revision
 * that has already succeeded in that step. A rollback without `revision` undoes the last change. The optional `from` is
 * a precondition. It must list the steps' current revisions, separated by commas. For a pinned step, that is the pinned
 * revision.
 *
 * DELETE removes pins, and takes these query parameters:
 * - `step` selects the step to unpin. By default, all steps are unpinned.
 * - `revision` ends a rollback: the user declares that this revision fixes the problem. The parameter is also accepted
 *   if the rollback's pin has already expired or been removed.
 * - `reason` is recorded with the user's name.
 */
export const setPin: ActionHandler = {
  methods: ["PUT", "DELETE"],
  run(ctx) {
    if (ctx.method === "DELETE") {
      return ctx.modify((object) => {
        const set = object as unknown as ReleaseSet;
        const reason = ctx.query.get("reason");
        const revision = ctx.query.get("revision");
        const step = readPinnedStep(set, ctx.query.get("step"));
        if (revision !== null) nameFix(set, step, { revision, by: ctx.user.name, at: rfc3339(ctx.now) });
        removePins(set, step);
        // Admission records the reason with the user.
        if (reason) set.metadata.annotations = { ...set.metadata.annotations, [CHANGE_REASON]: reason };
      });
    }
    const { step, revision, rollback, from, ...request } = readActionBody(
      ctx,
      (fields) => readRequest(fields, ctx.now),
      "ReleaseSet",
    );
    return ctx.modify((object) => {
      const set = object as unknown as ReleaseSet;
      if (revision) requireRetained(set, revision);
      if (hasUnseenSteps(set)) {
        throw setConflict(set, "has a change of spec.strategy.steps that the controller has not seen yet; try again");
      }
      const number = step === undefined ? undefined : resolveStep(set, step);
      const steps = number ? [number] : Array.from({ length: getFinalStep(set) }, (_, i) => i + 1);
      if (from !== undefined && from !== formatRollbackOrigin(set, number, ctx.now)) {
        throw setConflict(
          set,
          `has changed since the preview of this rollback. ${describeRunning(set, steps, ctx.now)}`,
        );
      }
      const pins = rollback
        ? listRollbackPins(set, number, revision, ctx.now)
        : steps.map((step) => ({ step, revision: revision! }));
      const others = set.spec.pins?.filter((pin) => number && pin.step !== number) ?? [];
      const added = pins.map((pin) => ({ ...request, ...pin, by: ctx.user.name, at: rfc3339(ctx.now) }));
      set.spec.pins = [...others, ...added].sort((a, b) => a.step - b.step);
      replaceFixes(set, steps, []);
    });
  },
};

/**
 * Returns the entries for `spec.pins` that return a step to an earlier revision.
 * @param step the step to roll back, or undefined for all steps
 * @throws StatusError 409 if the steps cannot return to the revision
 */
function listRollbackPins(
  set: ReleaseSet,
  step: number | undefined,
  revision: string | undefined,
  now: number,
): StepPin[] {
  const rollback = planRollback(set, step, now, revision || undefined);
  if (typeof rollback === "string") throw setConflict(set, `cannot be rolled back: ${rollback}`);
  return rollback.pins;
}

function readRequest(
  fields: FieldReader,
  now: number,
): PinRequest {
  const rollback = fields.boolean("rollback") === true;
  const step = readStep(fields);
  const revision = fields.text("revision", { required: !rollback, max: 64 });
  const reason = fields.text("reason");
  const expiresAt = fields.futureTime("expiresAt", now);
  const overrideFreeze = fields.boolean("overrideFreeze");
  if (overrideFreeze && !reason?.trim()) {
    fields.fail("reason", "FieldValueRequired", "Required value: overrideFreeze needs a reason");
  }
  return {
    step,
    rollback,
    from: rollback ? fields.text("from") : undefined,
    revision,
    ...reason && { reason },
    ...expiresAt && { expiresAt },
    ...overrideFreeze && { overrideFreeze },
  };
}

function readPinnedStep(set: ReleaseSet, step: string | null): number | undefined {
  if (step === null) return undefined;
  // A pin outlives the removal of its step from the spec.
  return set.spec.pins?.find((pin) => `${pin.step}` === step)?.step ?? resolveStep(set, step);
}

/** @throws StatusError 409 if the set has no such revision, or if it precedes the one that was rolled back */
function nameFix(set: ReleaseSet, only: number | undefined, fix: Omit<Fix, "step">): void {
  const { revision } = fix;
  if (!getRevision(set, revision)) throw setConflict(set, `has no revision "${revision}" (see status.revisions)`);
  const steps = only ? [only] : listFixableSteps(set);
  for (const step of steps) {
    const undone = findRolledBackRevision(set, step);
    if (!isNewerRevision(set, undone, revision)) continue;
    throw setConflict(
      set,
      `has rolled back revision "${undone}" in ${
        describeStep(set, step)
      }, so the older "${revision}" cannot be its fix. Name a newer revision that corrects the problem`,
    );
  }
  replaceFixes(set, steps, steps.map((step) => ({ step, ...fix })));
}

function replaceFixes({ spec }: ReleaseSet, steps: readonly number[], added: readonly Fix[]): void {
  const fixes = [...spec.fixes?.filter(({ step }) => !steps.includes(step)) ?? [], ...added];
  if (fixes.length > 0) spec.fixes = fixes.sort((a, b) => a.step - b.step);
  else delete spec.fixes;
}

function removePins(set: ReleaseSet, step: number | undefined): void {
  const rest = set.spec.pins?.filter((pin) => step !== undefined && pin.step !== step) ?? [];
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

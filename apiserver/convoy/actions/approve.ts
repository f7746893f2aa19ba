/** The `releasesets/approve` subresource, which approves or skips a step, waives a check, or confirms deletions. @module */
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import {
  canReachStep,
  describeStep,
  findApproval,
  findSkip,
  getFinalStep,
  getRevision,
  listActivePins,
  listSteps,
  type StepApproval,
} from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { type FieldReader, readBody } from "./body.ts";
import { readStep, resolveStep, setConflict } from "./set_step.ts";

interface ApproveRequest {
  step: number | string | undefined;
  revision: string | undefined;
  skip: boolean | undefined;
  waive: string | undefined;
  deletion: "confirm" | undefined;
  id: string | undefined;
  reason: string | undefined;
}

type Author = Pick<StepApproval, "by" | "at" | "reason">;

/**
 * The body `{step?, revision?, reason?}` approves one revision for a step and the steps before it. The defaults are the
 * step that waits for approval and the revision that waits for that step. With `skip: true` the step needs no evidence
 * for the revision, and with `waive: CHECK` one check does not have to pass. Both need a reason.
 * `{deletion: "confirm", id?, reason?}` confirms deleting the Releases reported in `status.unmatched`, whose ID must equal
 * `id` if that is set. Repeating a request preserves the original user and time.
 */
export const approve: ActionHandler = {
  methods: ["POST"],
  run(ctx) {
    const request = readBody({ ...ctx, body: ctx.body ?? {} }, readRequest, "ReleaseSet");
    const { reason } = request;
    const author: Author = { by: ctx.user.name, at: rfc3339(ctx.now), ...reason !== undefined && { reason } };
    return ctx.modify((object) => {
      const set = object as unknown as ReleaseSet;
      if (request.deletion) approveDeletion(set, request.id, author);
      else if (request.skip || request.waive !== undefined) skipStep(set, request, author, ctx.now);
      else approveStep(set, request, author);
    });
  },
};

function readRequest(fields: FieldReader): ApproveRequest {
  const isDeletion = fields.raw("deletion") !== undefined;
  const request: ApproveRequest = {
    step: readStep(fields),
    revision: fields.text("revision", { max: 64 }),
    skip: fields.boolean("skip"),
    waive: fields.text("waive", { max: 63 }),
    deletion: isDeletion ? fields.enum("deletion", ["confirm"]) : undefined,
    id: isDeletion ? fields.text("id", { max: 64 }) : undefined,
    reason: fields.text("reason"),
  };
  const [first, second] = (["deletion", "skip", "waive"] as const).filter((name) => request[name]);
  if (second) fields.fail(second, "FieldValueForbidden", `Forbidden: may not be set together with ${first}`);
  if ((request.skip || request.waive) && !request.reason?.trim()) {
    fields.fail("reason", "FieldValueRequired", "Required value: skipping a step or waiving a check needs a reason");
  }
  return request;
}

function approveDeletion(set: ReleaseSet, expected: string | undefined, author: Author): void {
  const id = set.status?.unmatched?.id;
  if (id === undefined) throw setConflict(set, "has no Release deletions to approve");
  if (expected !== undefined && expected !== id) {
    throw setConflict(set, "has different unmatched Releases now; review status.unmatched before approving");
  }
  const { approvals } = set.spec;
  if (approvals?.deletion?.id !== id) set.spec.approvals = { ...approvals, deletion: { id, ...author } };
}

function approveStep(set: ReleaseSet, request: ApproveRequest, author: Author): void {
  const { spec, status } = set;
  const steps = listSteps(set);
  const waiting = steps.filter(({ state }) => state === "WaitingForApproval");
  if (request.step === undefined && waiting.length === 0) {
    const last = spec.approvals?.step;
    if (request.revision !== undefined) requireReachable(set, request.revision, last?.step ?? 1);
    if (last && last.revision === (request.revision ?? status?.revision)) return;
    throw setConflict(set, "has no step waiting for approval");
  }
  const reviewed = waiting.filter(({ nextRevision }) => nextRevision === request.revision);
  const step = request.step === undefined
    ? selectOnly(set, (reviewed.length > 0 ? reviewed : waiting).map(({ step }) => step), "waiting for approval")
    : resolveStep(set, request.step);
  if (step === getFinalStep(set)) throw setConflict(set, `has only ${step - 1} steps, so step ${step} does not exist`);
  const revision = request.revision ?? steps[step - 1]?.nextRevision ??
    waiting.findLast((earlier) => earlier.step < step)?.nextRevision ?? status?.revision;
  requireReachable(set, revision, step);

  const passedSteps = getRevision(set, revision)?.passedSteps ?? 0;
  const covered = spec.strategy.steps!.flatMap(({ approval }, i) =>
    i + 1 === step || (i >= passedSteps && i + 1 < step && approval === "Required") ? i + 1 : []
  );
  const missing = covered.filter((number) => !findApproval(spec, number, revision));
  if (missing.length === 0) return;
  // An approval that is recorded only in `approvals.step` keeps its author.
  const entries = covered.map((step) => ({ ...findApproval(spec, step, revision) ?? author, step, revision }));
  spec.approvals = {
    ...spec.approvals,
    step: { revision, step, ...author },
    steps: [...spec.approvals?.steps?.filter((entry) => !covered.includes(entry.step)) ?? [], ...entries]
      .sort((a, b) => a.step - b.step),
  };
}

function skipStep(set: ReleaseSet, request: ApproveRequest, author: Author, now: number): void {
  const { spec, status } = set;
  const { waive: check } = request;
  const findCheck = (step: number) => spec.strategy.steps?.[step - 1]?.checks?.find(({ name }) => name === check);
  const steps = listSteps(set);
  const candidates = steps.filter(({ step }) => check === undefined || findCheck(step));
  const active = candidates.filter(({ state }) => !["Pending", "Done", "Pinned"].includes(state));
  const step = request.step !== undefined ? resolveStep(set, request.step) : selectOnly(
    set,
    (check !== undefined && active.length === 0 ? candidates : active).map(({ step }) => step),
    check === undefined ? "in progress" : `with the check "${check}"`,
  );
  if (check !== undefined && !findCheck(step)) {
    throw setConflict(set, `has no check "${check}" in ${describeStep(set, step)}`);
  }
  if (listActivePins(spec, now).some((pin) => pin.step === step)) {
    throw setConflict(set, `has a pin on ${describeStep(set, step)}, which promotes nothing: remove the pin first`);
  }
  const { state = "Pending", revision: running, nextRevision, failedRevision, passed } = steps[step - 1] ?? {};
  const current = state === "RolledBack" ? failedRevision : state === "Pending" ? undefined : running;
  const isSoaking = findCheck(step)?.when === "Soak" && !passed && steps[step - 1]?.trigger === "Promotion";
  const revision = request.revision ?? (isSoaking ? current : undefined) ?? nextRevision ?? current ?? status?.revision;
  requireReachable(set, revision, step);
  if (findSkip(spec, step, revision, check)) return;
  // The waivers of checks that no longer exist are dropped, which keeps the list within its limit.
  const others = (spec.approvals?.skips ?? []).filter((skip) =>
    (skip.step !== step || skip.check !== check) &&
    (skip.check === undefined || spec.strategy.steps?.[skip.step - 1]?.checks?.some(({ name }) => name === skip.check))
  );
  spec.approvals = { ...spec.approvals, skips: [...others, { step, revision, ...check && { check }, ...author }] };
}

/** @throws StatusError 409 unless there is exactly one step */
function selectOnly(set: ReleaseSet, steps: readonly number[], qualifier: string): number {
  if (steps.length === 1) return steps[0]!;
  if (steps.length === 0) throw setConflict(set, `has no step ${qualifier}`);
  const names = steps.map((step) => describeStep(set, step)).join(", ");
  throw setConflict(set, `has several steps ${qualifier}: ${names}; name one of them`);
}

/** @throws StatusError 409 if the step will never get the revision */
function requireReachable(set: ReleaseSet, revision: string | undefined, step: number): asserts revision is string {
  if (revision === undefined) throw setConflict(set, "has no revision yet");
  if (canReachStep(set, revision, step)) return;
  const next = listSteps(set)[step - 1]?.nextRevision ?? set.status?.revision ?? "";
  throw setConflict(set, `is rolling out revision "${next}", not "${revision}"; review it before approving`);
}

/** The `releasesets/approve` subresource, which approves or skips a step, waives a check, or confirms deletions. @module */
import type { ReleaseSet } from "../../../shared/api/mod.ts";
import {
  type ApprovalRequest,
  findApproval,
  findSkip,
  getRevision,
  listCoveredSteps,
  selectApproval,
  selectUnspent,
  type StepApproval,
  type StepRevision,
} from "../../../shared/api/state/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import type { ActionHandler } from "../../generic/mod.ts";
import { type FieldReader, readActionBody } from "./body.ts";
import { readStep, setConflict } from "./set_step.ts";

interface ApproveRequest extends ApprovalRequest {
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
    const request = readActionBody({ ...ctx, body: ctx.body ?? {} }, readRequest, "ReleaseSet");
    const { reason } = request;
    const author: Author = { by: ctx.user.name, at: rfc3339(ctx.now), ...reason !== undefined && { reason } };
    return ctx.modify((object) => {
      const set = object as unknown as ReleaseSet;
      if (request.deletion) return approveDeletion(set, request.id, author);
      const target = selectApproval(set, request, ctx.now);
      if (typeof target === "string") throw setConflict(set, target);
      if (request.skip || request.waive !== undefined) skipStep(set, target, request.waive, author);
      else approveStep(set, target, author);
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
    throw setConflict(
      set,
      "has different unmatched Releases now, so the approval would delete other Releases; review status.unmatched before approving",
    );
  }
  const { approvals } = set.spec;
  if (approvals?.deletion?.id !== id) set.spec.approvals = { ...approvals, deletion: { id, ...author } };
}

function approveStep(set: ReleaseSet, { step, revision }: StepRevision, author: Author): void {
  const { spec } = set;
  const covered = listCoveredSteps(set, step, getRevision(set, revision)?.passedSteps ?? 0);
  const unspent = selectUnspent(set);
  const missing = covered.filter((number) => !findApproval(unspent, number, revision));
  if (missing.length === 0) return;
  // An approval that is recorded only in `approvals.step` keeps its author.
  const entries = covered.map((step) => ({ ...findApproval(unspent, step, revision) ?? author, step, revision }));
  spec.approvals = {
    ...spec.approvals,
    step: { revision, step, ...author },
    steps: [...spec.approvals?.steps?.filter((entry) => !covered.includes(entry.step)) ?? [], ...entries]
      .sort((a, b) => a.step - b.step),
  };
}

function skipStep(
  set: ReleaseSet,
  { step, revision }: StepRevision,
  check: string | undefined,
  author: Author,
): void {
  const { spec } = set;
  if (findSkip(selectUnspent(set), step, revision, check)) return;
  // The waivers of checks that no longer exist are dropped, which keeps the list within its limit.
  const others = (spec.approvals?.skips ?? []).filter((skip) =>
    (skip.step !== step || skip.check !== check) &&
    (skip.check === undefined || spec.strategy.steps?.[skip.step - 1]?.checks?.some(({ name }) => name === skip.check))
  );
  spec.approvals = { ...spec.approvals, skips: [...others, { step, revision, ...check && { check }, ...author }] };
}

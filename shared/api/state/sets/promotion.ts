/** Reads the steps, revisions, approvals and pins of a ReleaseSet, for its controller and for every reader. @module */
import type { SetRevisionStatus, StepStatus } from "../../kinds/release_set_status.ts";
import { matchesRevision } from "../../queries/revision.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { hasExpired, type Holder } from "../expiry.ts";
import { isCurrent } from "../is_current.ts";
import { listSetRevisions } from "./archived_revisions.ts";

type Approvals = NonNullable<ReleaseSet["spec"]["approvals"]>;
export type StepApproval = NonNullable<Approvals["steps"]>[number];
export type StepSkip = NonNullable<Approvals["skips"]>[number];
export type StepPin = NonNullable<ReleaseSet["spec"]["pins"]>[number];

/** Returns the status of each step, followed by that of the remaining clusters. */
export function listSteps({ status }: Pick<ReleaseSet, "status">): StepStatus[] {
  return [...status?.steps ?? [], ...status?.finalStep ? [status.finalStep] : []];
}

/** Returns the revisions that a user's text can mean, newest first: by ID, commit, version or tag. */
export function findRevisions(set: Pick<ReleaseSet, "status">, text: string): SetRevisionStatus[] {
  const all = listSetRevisions(set);
  const exact = all.filter(({ revision }) => revision === text);
  if (exact.length > 0) return exact;
  const fetched = all.filter(({ sources = [], specSource, equalSourceRevisions = [] }) => {
    const names = [...sources.map(({ revision }) => revision), ...equalSourceRevisions];
    // If the set reads files from Git, a commit has to stand for those files.
    if (sources.every(({ kind }) => kind !== "GitRepository")) names.push(specSource?.revision);
    return names.some((known) => matchesRevision(known, text));
  });
  if (fetched.length > 0) return fetched;
  // A new image or new values form further revisions that are named after the same commit.
  return all.filter(({ sources }) => sources?.some(({ changedBy }) => matchesRevision(changedBy?.revision, text)))
    .slice(-1);
}

/** Returns the entry of `spentApprovals` for an approval, a skip or a waiver. */
export function identifyApproval({ revision, at = "" }: StepApproval): string {
  return `${revision}/${at}`;
}

/** Lists the approvals in the spec, with an entry for each step that `spec.approvals.step` includes. */
export function listApprovals({ approvals }: Pick<ReleaseSet["spec"], "approvals">): StepApproval[] {
  const { step: last, steps = [] } = approvals ?? {};
  return [...steps, ...Array.from({ length: last?.step ?? 0 }, (_, i) => ({ ...last!, step: i + 1 }))];
}

/** Returns the approvals, skips and waivers that still count, for {@link findApproval} and {@link findSkip}. */
export function selectUnspent(
  set: Pick<ReleaseSet, "status"> & { spec: Pick<ReleaseSet["spec"], "approvals"> },
): Pick<ReleaseSet["spec"], "approvals"> {
  const steps = listSteps(set);
  const counts = (entry: StepApproval): boolean =>
    !steps[entry.step - 1]?.spentApprovals?.includes(identifyApproval(entry));
  return {
    approvals: { steps: listApprovals(set.spec).filter(counts), skips: set.spec.approvals?.skips?.filter(counts) },
  };
}

/** Returns the approval of a step for a revision. `spec.approvals.step` also approves the steps before its own. */
export function findApproval(
  spec: Pick<ReleaseSet["spec"], "approvals">,
  step: number,
  revision: string,
): StepApproval | undefined {
  return listApprovals(spec).find((entry) => entry.step === step && entry.revision === revision);
}

/** Returns the skip of a step for a revision, or the waiver of one of its checks. */
export function findSkip(
  { approvals }: Pick<ReleaseSet["spec"], "approvals">,
  step: number,
  revision: string,
  check?: string,
): StepSkip | undefined {
  return approvals?.skips?.find((skip) => skip.step === step && skip.revision === revision && skip.check === check);
}

type PinHolder = Holder & { spec: Pick<ReleaseSet["spec"], "pins"> };

/** Returns the pins that have not expired. `now` is in ms since the epoch. */
export function listActivePins(set: PinHolder, now: number): StepPin[] {
  return (set.spec.pins ?? []).filter((pin) => !hasExpired(set, pin, now));
}

/** The value of the annotations `SET_ROLLOUT` and `SET_NEXT`. */
export interface StepRevision {
  revision: string;
  step: number;
}

export function formatStepRevision({ revision, step }: StepRevision): string {
  return `${revision}/${step}`;
}

export function parseStepRevision(text: string | undefined): StepRevision | undefined {
  const [, revision, step] = /^([0-9a-f]+)\/(\d+)$/.exec(text ?? "") ?? [];
  return revision === undefined ? undefined : { revision, step: Number(step) };
}

/** Whether the steps in the status are planned for the set's current spec and inputs. */
export function hasCurrentSteps(set: ReleaseSet): boolean {
  return isCurrent(set.status, set) && !hasUnrecordedInputs(set);
}

/** Whether the set cannot record its inputs as a revision, so that its revisions and steps can be older than them. */
export function hasUnrecordedInputs({ status }: Pick<ReleaseSet, "status">): boolean {
  const reason = status?.conditions?.find(({ type }) => type === "RolloutSucceeded")?.reason ?? "";
  return ["WaitingForSource", "LimitExceeded", "PinOutdated"].includes(reason);
}

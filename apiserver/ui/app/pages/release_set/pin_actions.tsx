/** The actions that hold steps at a revision or release them: roll back, pin and unpin. @module */
import { RELEASE_SETS } from "../../api/resources.ts";
import { CommitList } from "../common/commit_list.tsx";
import { ReturningSecrets } from "../common/returning_secrets.tsx";
import type { ComponentChildren, JSX } from "preact";
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  describeRevision,
  describeRollbackExceptions,
  describeRollbackGap,
  describeStep,
  findRolledBackRevision,
  getRevision,
  isNewerRevision,
  listActivePins,
  listShownSteps,
  planRollback,
  type SetRollback,
} from "../../../../../shared/api/state/mod.ts";
import type { Action, Form } from "../actions/action_bar.tsx";
import { ExpirySelect, readExpiry } from "../actions/expiry.tsx";
import { Fields } from "../common/layout.tsx";
import { Revision } from "./revision.tsx";
import { getAccess, type SetAction } from "./set_action.ts";
import { formatClusterNames } from "./steps.ts";

const PAUSED = "The ReleaseSet is paused. No cluster changes until you unpause it.";
const FIX_SUMMARY = "The fix and later revisions are promoted through their approvals and checks. " +
  "Older ones are discarded, with their approvals.";

export function listPinActions(set: ReleaseSet, now: number): SetAction[] {
  // Each environment follows its own pull request, so the API server rejects pins.
  if (set.spec.items?.pullRequests) return [];
  const pins = listActivePins(set, now);
  // With `commits: Follow`, a revision contains no commit, so a rollback would undo none.
  const canRollBack = set.spec.strategy.commits !== "Follow";
  function rollBackOnce(step: number | undefined): SetAction[] {
    const rollback = planRollback(set, step, now);
    if (typeof rollback === "string") return [];
    const action = rollBack(set, step, rollback.revision, rollback);
    return step === undefined
      ? [{ ...action, id: "rollback", location: "header", label: "Roll back all" }]
      : [{ ...action, id: `rollback/${step}`, location: `step/${step}`, label: "Roll back" }];
  }
  return [
    ...rollBackOnce(undefined),
    ...pins.length > 0 ? [unpin(set, undefined)] : [],
    ...listShownSteps(set).flatMap((status) => [
      ...rollBackOnce(status.step),
      ...pins.some(({ step }) => step === status.step) ? [unpin(set, status.step)] : pin(set, status),
      ...status.withheld?.reason === "RolledBack" ? [nameFix(set, status.step, status.withheld.revision)] : [],
      ...pinQueued(set, status),
      ...canRollBack ? listHistoryActions(set, status) : [],
    ]),
  ];
}

/** Offers a return to each older revision that the step has run successfully. */
function listHistoryActions(set: ReleaseSet, { step, revision: current }: StepStatus): SetAction[] {
  const good = (set.status?.history ?? []).filter((entry) =>
    entry.step === step && ["Passed", "Deployed"].includes(entry.result) &&
    getRevision(set, entry.revision)?.renderRef && isNewerRevision(set, current, entry.revision)
  );
  return [...new Set(good.map(({ revision }) => revision))].map((revision) => ({
    ...rollBack(set, step, revision),
    id: `rollback/${step}/${revision}`,
    location: `history/${step}/${revision}`,
    label: "Roll back",
  }));
}

function rollBack(
  set: ReleaseSet,
  step: number | undefined,
  revision: string,
  rollback?: SetRollback,
): Omit<Action, "id" | "label"> {
  return {
    ...requestPin(set, step, () => revision, { rollback }),
    title: `Roll back ${step === undefined ? "all steps" : describeStep(set, step)}`,
  };
}

function pin(set: ReleaseSet, { step, revision: current }: StepStatus): SetAction[] {
  const retained = (set.status?.revisions ?? []).filter(({ renderRef }) => renderRef).map(({ revision }) => revision);
  const initial = retained.find((id) => id === current) ?? retained[0];
  if (initial === undefined) return [];
  const select = (
    <label>
      Revision
      <select name="revision">
        {[initial, ...retained.filter((id) => id !== initial)].map((id) => (
          <option key={id} value={id}>{id === current ? "Current: " : ""}{describeRevision(set, id)}</option>
        ))}
      </select>
    </label>
  );
  return [{
    ...requestPin(set, step, (form) => form.revision ?? initial, { select }),
    id: `pin/${step}`,
    location: `step/${step}`,
    label: "Pin",
    title: `Pin ${describeStep(set, step)}`,
  }];
}

function pinQueued(set: ReleaseSet, { step, queuedRevision }: StepStatus): SetAction[] {
  if (!queuedRevision) return [];
  return [{
    ...requestPin(set, step, () => queuedRevision, {}),
    id: `pin/${step}/${queuedRevision}`,
    location: `step/${step}`,
    label: "Pin queued",
    title: `Pin ${describeStep(set, step)} to the queued revision`,
  }];
}

/** @param step by default all steps */
function requestPin(
  set: ReleaseSet,
  step: number | undefined,
  getTarget: (form: Form) => string,
  { select, rollback }: { select?: ComponentChildren; rollback?: SetRollback | undefined },
): Omit<Action, "id" | "label"> {
  const steps = listShownSteps(set).filter((status) => step === undefined || status.step === step);
  return {
    access: getAccess(set, "update", "pin"),
    basis: [getTarget({}), steps.map(({ revision }) => revision), set.status?.stepLayout],
    hasReason: true,
    preview: (form) => ({
      summary: "The clusters get this revision immediately, without approval, checks or windows. " +
        "They get no other revision until the pin is removed or expires.",
      warning: warnAboutPin(set, steps, getTarget(form)),
      inputs: (
        <>
          <div class="form-row">
            {select}
            <ExpirySelect />
          </div>
          <label class="check">
            <input type="checkbox" name="overrideFreeze" /> Also update frozen Clusters (needs a reason)
          </label>
          {steps.map((status) => (
            <Change
              key={status.step}
              set={set}
              status={status}
              to={rollback?.pins.find((pin) => pin.step === status.step)?.revision ?? getTarget(form)}
            />
          ))}
          {(rollback || steps.some(({ revision }) => isNewerRevision(set, revision, getTarget(form)))) && (
            <ReturningSecrets
              namespace={set.metadata.namespace}
              request={{
                resource: "releasesets",
                name: set.metadata.name,
                query: { ...step && { step: `${step}` }, ...!rollback && { revision: getTarget(form) } },
              }}
            />
          )}
          {rollback && describeRollbackExceptions(set, rollback).map((line) => <p key={line}>{line}</p>)}
        </>
      ),
    }),
    body: (form) => ({
      step,
      revision: getTarget(form),
      rollback: rollback && true,
      reason: form.reason,
      expiresAt: readExpiry(form),
      overrideFreeze: form.overrideFreeze ? true : undefined,
    }),
  };
}

function Change({ set, status, to }: { set: ReleaseSet; status: StepStatus; to: string }): JSX.Element {
  const { step, revision, clusterNames = [], ownClusters } = status;
  const isChange = revision !== to;
  return (
    <div class="revision-change">
      <h3>{describeStep(set, step)}: {formatClusterNames(clusterNames, ownClusters) || "no clusters"}</h3>
      <Fields
        values={{
          From: isChange && revision && <Revision set={set} id={revision} current={status} />,
          [isChange ? "To" : "Stays at"]: <Revision set={set} id={to} step={step} />,
        }}
      />
      {isChange && revision && <CommitList resource={RELEASE_SETS} owner={set.metadata} from={revision} to={to} />}
    </div>
  );
}

function warnAboutPin(set: ReleaseSet, steps: readonly StepStatus[], id: string): string {
  const passedSteps = getRevision(set, id)?.passedSteps ?? 0;
  const isUntested = steps.some(({ step, revision }) => passedSteps < step - 1 && revision !== id);
  const gap = steps.some(({ revision }) => isNewerRevision(set, revision, id)) && describeRollbackGap(set, id);
  return [
    gap && `Warning: ${gap}.`,
    isUntested && "This revision has not passed the earlier steps.",
    set.spec.strategy.commits === "Follow" && "With commits: Follow, new commits are still deployed.",
    set.spec.suspend && PAUSED,
  ].filter(Boolean).join("\n");
}

function unpin(set: ReleaseSet, step: number | undefined): SetAction {
  const undone = listShownSteps(set).filter((status) => status.step === (step ?? status.step))
    .flatMap((status) => findRolledBackRevision(set, status.step) ?? []);
  const fixes = (set.status?.revisions ?? []).map(({ revision }) => revision)
    .filter((id) => undone.length > 0 && !undone.some((bad) => isNewerRevision(set, bad, id)));
  return {
    id: `pin/${step ?? "all"}`,
    location: step === undefined ? "header" : `step/${step}`,
    label: step === undefined ? "Unpin all" : "Unpin",
    title: `Unpin ${step === undefined ? "all steps" : describeStep(set, step)}`,
    access: getAccess(set, "delete", "pin"),
    basis: [set.spec.pins],
    hasReason: true,
    preview: ({ revision }) => ({
      summary: revision ? FIX_SUMMARY : "Newer revisions are promoted again, through their approvals and checks. " +
        "Until then, the clusters keep what they run. A revision that still has what you rolled back waits.",
      warning: set.spec.suspend ? PAUSED : "",
      inputs: fixes.length > 0 && (
        <label>
          Revision with the fix
          <select name="revision">
            <option value="">None yet</option>
            {fixes.map((id) => (
              <option key={id} value={id}>
                {undone.includes(id) ? "Rolled back: " : ""}
                {describeRevision(set, id)}
              </option>
            ))}
          </select>
        </label>
      ),
    }),
    query: ({ reason, revision }) => ({
      ...step && { step: `${step}` },
      ...revision && { revision },
      ...reason && { reason },
    }),
  };
}

/** Ends a rollback whose pin has already ended. */
function nameFix(set: ReleaseSet, step: number, revision: string): SetAction {
  return {
    id: `fix/${step}`,
    location: `step/${step}`,
    label: "Name as fix",
    title: `Name the fix for ${describeStep(set, step)}`,
    access: getAccess(set, "delete", "pin"),
    basis: revision,
    preview: () => ({
      summary: `The fix is ${describeRevision(set, revision)}. ${FIX_SUMMARY}`,
      warning: "This revision still has the changes that were rolled back.",
    }),
    query: () => ({ step: `${step}`, revision }),
  };
}

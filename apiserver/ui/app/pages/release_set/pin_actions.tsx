/** The actions that hold steps at a revision or release them: roll back, pin and unpin. @module */
import { RELEASE_SETS } from "../../api/resources.ts";
import { CommitList } from "../common/commit_list.tsx";
import type { ComponentChildren, JSX } from "preact";
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import {
  describeStep,
  findRolledBackRevision,
  findStoppedChange,
  formatRangeEnd,
  formatRollbackOrigin,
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
import { findRepository, Revision } from "./revision.tsx";
import { getAccess, type SetAction } from "./set_action.ts";
import { formatClusterNames } from "./steps.ts";
import { describeVersion } from "./wording.ts";

const FIX_SUMMARY =
  "The version with the fix and all later versions are promoted through their approvals and checks. " +
  "Older ones are discarded, with their approvals.";

export function listPinActions(set: ReleaseSet, now: number): SetAction[] {
  // Each environment follows its own pull request, so the API server rejects pins.
  if (set.spec.items?.pullRequests) return [];
  const pins = listActivePins(set, now);
  function rollBackOnce(step: number | undefined): SetAction[] {
    const rollback = planRollback(set, step, now);
    if (typeof rollback === "string") return [];
    const named = rollBack(set, step, rollback, now);
    // If the request names no target revision, the API server checks that the rollback is needed. It refuses to roll
    // back healthy clusters that the newest change never reached. Omit the revision to get this check.
    // The exception is a change that is stuck in an earlier step, for example after failing in staging. The user has
    // already confirmed the target in the dialog, so send the revision to skip the check.
    const stopped = step === undefined ? undefined : findStoppedChange(set, step);
    const action = stopped && stopped.step !== step
      ? named
      : { ...named, body: (form: Form) => ({ ...named.body!(form) as object, revision: undefined }) };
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
      ...listHistoryActions(set, status.step, now),
    ]),
  ];
}

/** Returns a rollback action for each revision in the step's history that the step can return to. */
function listHistoryActions(set: ReleaseSet, step: number, now: number): SetAction[] {
  const revisions = (set.status?.history ?? []).filter((entry) => entry.step === step).map(({ revision }) => revision);
  return [...new Set(revisions)].flatMap((revision) => {
    const rollback = getRevision(set, revision)?.renderRef && planRollback(set, step, now, revision);
    if (typeof rollback !== "object") return [];
    const action = rollBack(set, step, rollback, now);
    return {
      ...action,
      id: `rollback/${step}/${revision}`,
      location: `history/${step}/${revision}`,
      label: "Roll back",
    };
  });
}

function rollBack(
  set: ReleaseSet,
  step: number | undefined,
  rollback: SetRollback,
  now: number,
): Omit<Action, "id" | "label"> {
  const from = formatRollbackOrigin(set, step, now);
  return {
    ...requestPin(set, step, () => rollback.revision, { rollback, from }),
    title: `Roll back ${step === undefined ? "all steps" : describeStep(set, step)}`,
    pins: JSON.stringify(listActivePins(set, now).filter((pin) => pin.step === (step ?? pin.step))),
  };
}

function pin(set: ReleaseSet, { step, revision: current }: StepStatus): SetAction[] {
  const retained = (set.status?.revisions ?? []).filter(({ renderRef }) => renderRef).map(({ revision }) => revision);
  const initial = retained.find((id) => id === current) ?? retained[0];
  if (initial === undefined) return [];
  const select = (
    <label>
      Version
      <select name="revision">
        {[initial, ...retained.filter((id) => id !== initial)].map((id) => (
          <option key={id} value={id}>
            {id === current ? "Current: " : ""}
            {describeVersion(set, id, id === current ? step : undefined)}
          </option>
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
    title: `Pin ${describeStep(set, step)} to the queued version`,
  }];
}

/** @param step by default all steps */
function requestPin(
  set: ReleaseSet,
  step: number | undefined,
  getTarget: (form: Form) => string,
  { select, rollback, from }: { select?: ComponentChildren; rollback?: SetRollback; from?: string | undefined },
): Omit<Action, "id" | "label"> {
  const steps = listShownSteps(set).filter((status) => step === undefined || status.step === step);
  return {
    access: getAccess(set, "update", "pin"),
    basis: [getTarget({}), from, steps.map(({ revision }) => revision), set.status?.stepLayout],
    isUrgent: true,
    hasReason: true,
    preview: (form) => ({
      summary: "This version is deployed without waiting for approvals, checks or deployment windows. " +
        "The clusters get no other version until the pin is removed or expires.",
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
        </>
      ),
    }),
    body: (form) => ({
      step,
      revision: getTarget(form),
      rollback: rollback && true,
      from,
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
          [isChange ? "To" : "Stays at"]: <Revision set={set} id={to} step={step} place={step} />,
        }}
      />
      {isChange && revision && (
        <CommitList
          resource={RELEASE_SETS}
          owner={set.metadata}
          repository={findRepository(set, to)}
          from={formatRangeEnd(step, revision)}
          to={formatRangeEnd(step, to)}
        />
      )}
    </div>
  );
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
      summary: revision ? FIX_SUMMARY : "Newer versions are promoted again, through their approvals and checks. " +
        "Until then, the clusters keep what they run.",
      inputs: fixes.length > 0 && (
        <div class="form-row">
          <label>
            Version with the fix
            <select name="revision">
              <option value="">None yet</option>
              {fixes.map((id) => (
                <option key={id} value={id}>
                  {undone.includes(id) ? "Rolled back: " : ""}
                  {describeVersion(set, id)}
                </option>
              ))}
            </select>
          </label>
        </div>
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
      summary: `The fix is ${describeVersion(set, revision)}. ${FIX_SUMMARY}`,
    }),
    query: () => ({ step: `${step}`, revision }),
  };
}

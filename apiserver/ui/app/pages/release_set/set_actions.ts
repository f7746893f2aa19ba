/** Lists the actions on a ReleaseSet, and defines those that concern no step. @module */
import type { ReleaseSet, ReleaseSetStatus } from "../../../../../shared/api/mod.ts";
import { listActivePins, listSteps, readSetHeadline } from "../../../../../shared/api/state/mod.ts";
import { RELEASE_SETS } from "../../api/resources.ts";
import type { Action, Remedy } from "../actions/action_bar.tsx";
import { suspendAction } from "../actions/suspend_action.ts";
import { findCondition } from "../common/conditions.tsx";
import { formatCount } from "../common/format.ts";
import { listGateActions } from "./gate_actions.tsx";
import { listPinActions } from "./pin_actions.tsx";
import { getAccess, type SetAction } from "./set_action.ts";

/** @param now in ms since the epoch */
export function listSetActions(set: ReleaseSet, now: number): SetAction[] {
  if (set.metadata.deletionTimestamp) return [];
  const { unmatched } = set.status ?? {};
  const general = [
    unmatched && findCondition(set, "DeletionBlocked") && approveDeletion(set, unmatched),
    sync(set),
    suspendAction(RELEASE_SETS, set, {
      basis: "revision",
      pause: { summary: "Stops the ReleaseSet from changing its Releases. The Releases keep reconciling." },
      unpause: { summary: "Continues the rollout through its steps." },
    }),
  ].filter((action) => !!action).map((action): SetAction => ({ ...action, location: "header" }));
  return [...general, ...listGateActions(set, now), ...listPinActions(set, now)];
}

/** Returns the action that resolves the headline of the set, or of one of its steps. */
export function findRemedy(set: ReleaseSet, actions: readonly SetAction[], number?: number): Remedy | undefined {
  const offer = (id: string, label?: string): Remedy | undefined => {
    const action = actions.find((action) => action.id === id);
    return action && { action, label };
  };
  if (set.spec.suspend) return offer("suspend");
  const { step, state, nextRevision, queuedRevision } = readSetHeadline(set, number).step ?? {};
  if (queuedRevision) return offer(`pin/${step}/${queuedRevision}`);
  if (state === "WaitingForApproval") return offer(`approve/${step}/${nextRevision}`, "Review");
  if (state === "RolledBack") return offer("sync", "Retry");
  if (listActivePins(set, Date.now()).some((pin) => pin.step === step)) return offer(`pin/${step}`);
  return state === "Failed" ? offer(`rollback/${step}`) : undefined;
}

function sync(set: ReleaseSet): Action {
  return {
    id: "sync",
    label: "Sync",
    access: getAccess(set, "create", "sync"),
    basis: listSteps(set).map(({ failedRevision }) => failedRevision),
    preview: () => ({
      summary: "Fetches the sources now. A new version goes through the steps and their approvals. " +
        "If there is no new version, the sync retries what has failed.",
    }),
    body: () => ({}),
  };
}

function approveDeletion(set: ReleaseSet, { id, count }: NonNullable<ReleaseSetStatus["unmatched"]>): Action {
  return {
    id: "deletion",
    label: "Approve deletion",
    style: "danger",
    access: getAccess(set, "create", "approve"),
    basis: id,
    hasReason: true,
    preview: () => ({
      summary: `Deletes ${formatCount(count, "Release")} ${
        set.spec.items ? "whose cluster or item" : "on clusters that"
      } the ReleaseSet no longer selects.`,
    }),
    body: ({ reason }) => ({ deletion: "confirm", id, reason }),
  };
}

/** Lists the actions on a ReleaseSet, and defines those that concern no step. @module */
import type { ReleaseSet, ReleaseSetStatus } from "../../../../../shared/api/mod.ts";
import {
  describeRevision,
  describeStep,
  listActivePins,
  listSteps,
  readSetHeadline,
} from "../../../../../shared/api/state/mod.ts";
import { RELEASE_SETS } from "../../api/resources.ts";
import type { Action, Remedy } from "../actions/action_bar.tsx";
import { suspendAction } from "../actions/suspend_action.ts";
import { findCondition } from "../common/conditions.tsx";
import { abbreviateRevision, formatCount } from "../common/format.ts";
import { listGateActions } from "./gate_actions.tsx";
import { listPinActions } from "./pin_actions.tsx";
import { getAccess, type SetAction } from "./set_action.ts";

/** @param now in ms since the epoch */
export function listSetActions(set: ReleaseSet, now: number): SetAction[] {
  if (set.metadata.deletionTimestamp) return [];
  const { unmatched, clusters } = set.status ?? {};
  const general = [
    unmatched && findCondition(set, "DeletionBlocked") && approveDeletion(set, unmatched),
    sync(set),
    suspendAction(RELEASE_SETS, set, {
      basis: "revision",
      pause: { summary: "Stops the ReleaseSet from changing its Releases. The Releases keep reconciling." },
      unpause: {
        summary: `Continues the rollout through its steps. Waiting for an update: ${
          formatCount(clusters?.pending ?? 0, "cluster")
        }.`,
        list: listSources(set),
      },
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

function listSources({ status }: ReleaseSet): { title: string; items: string[] } {
  const items = (status?.sources ?? []).map((s) =>
    `${s.kind} ${s.name}: ${abbreviateRevision(s.revision ?? "not fetched")}`
  );
  return { title: "Source revisions", items };
}

function sync(set: ReleaseSet): Action {
  const retries = listSteps(set).flatMap(({ step, state, failedRevision, checks = [] }) =>
    [
      ...state === "RolledBack" && failedRevision ? [`deploys ${describeRevision(set, failedRevision)} again`] : [],
      ...checks.filter(({ state }) => state === "Failed").map(({ name }) => `repeats the check ${name}`),
    ].map((retry) => `${describeStep(set, step)} ${retry}`)
  );
  return {
    id: "sync",
    label: "Sync",
    access: getAccess(set, "create", "sync"),
    basis: retries,
    preview: () => ({
      summary: "Fetches the sources now. A new revision goes through the steps and their approvals.",
      warning: retries.length > 0 && "Unless there is a newer revision, it also retries what has failed.",
      list: { title: "Retries", items: retries },
    }),
    body: () => ({}),
  };
}

function approveDeletion(set: ReleaseSet, { id, count, releases }: NonNullable<ReleaseSetStatus["unmatched"]>): Action {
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
      warning: "Their objects and any data in them are deleted permanently, unless their deletionPolicy is Orphan.",
      list: { title: count > releases.length ? "The first of these Releases" : "Releases", items: releases },
    }),
    body: ({ reason }) => ({ deletion: "confirm", id, reason }),
  };
}

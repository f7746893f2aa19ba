/** Suggests the commands that let a ReleaseSet continue. @module */
import type { StepStatus } from "../../kinds/release_set_status.ts";
import type { ReleaseSet } from "../../kinds/types.ts";
import { isCurrent } from "../is_current.ts";
import { listSteps } from "./promotion.ts";
import { findClusterStep, formatStepFlags } from "./set_actions.ts";
import { findRolledBackRevision } from "./set_fix.ts";
import { planRollback } from "./set_rollback.ts";
import { getRolloutCondition } from "./set_verdict.ts";
import { findStoppedChange } from "./stopped_change.ts";

export interface NextStep {
  command: string;
  purpose: string;
}

export interface SetCommand extends NextStep {
  /** The namespace to run it in. The default is that of the set. */
  namespace?: string | undefined;
}

/**
 * The commands have no `-n` flag. Those for the step that the set's condition describes come first.
 * @param only limits them to one step
 */
export function suggestSetCommands(set: ReleaseSet, now: number, only?: number): SetCommand[] {
  const target = `releaseset/${set.metadata.name}`;
  const condition = getRolloutCondition(set);
  if (set.spec.suspend) return [{ command: `convoy unpause ${target}`, purpose: "continue the rollout" }];
  if (!isCurrent(condition, set) || condition!.reason === "WaitingForObserver") {
    return [{ command: "convoy check", purpose: "if this persists, check that all roles are running" }];
  }
  if (condition!.reason === "PinOutdated") {
    return [{
      command: `convoy unpin ${target}`,
      purpose: "remove the pin, or else revert the change to spec.strategy.steps",
    }];
  }
  const rank = ({ reason }: StepStatus): number => reason === condition!.reason ? 0 : 1;
  // A step that was skipped, or that continues after failures, is done although a cluster has failed.
  const failed = set.status?.problems?.map(({ cluster }) => findClusterStep(set, cluster)) ?? [];
  const isOver = condition!.reason === "Failed" && listSteps(set).every(({ state }) => state === "Done");
  const steps = listSteps(set).map((one) => isOver && failed.includes(one.step) ? { ...one, reason: "Failed" } : one);
  const all = steps.filter(({ step }) => step === (only ?? step)).sort((a, b) => rank(a) - rank(b)).flatMap((step) =>
    suggestForStep(set, step, now)
  );
  if (condition!.reason === "WaitingForSource") {
    all.unshift({ command: `convoy status ${target}`, purpose: "show what each step runs" });
    all.push(...suggestWithoutSource(set, now, only));
  }
  return all.filter(({ command }, index) => all.findIndex((other) => other.command === command) === index);
}

/** No fix can arrive while the source fails. A rollback is not the first suggestion, because the version may be fine. */
function suggestWithoutSource(set: ReleaseSet, now: number, only: number | undefined): SetCommand[] {
  const target = `releaseset/${set.metadata.name}`;
  return listSteps(set).flatMap(({ step, trigger, ownClusters }) => {
    const rollback = step === (only ?? step) && trigger !== "Pin" && ownClusters !== 0 && planRollback(set, step, now);
    if (typeof rollback !== "object") return [];
    const command = `convoy rollback ${target}${formatStepFlags(set, step, rollback.revision)}`;
    return { command, purpose: "roll back if the version is bad; this works without the source" };
  }).reverse();
}

function suggestForStep(set: ReleaseSet, status: StepStatus, now: number): SetCommand[] {
  const { name } = set.metadata;
  const { step, nextRevision, queuedRevision, checks = [] } = status;
  const flag = formatStepFlags(set, step);
  const run = (verb: string, flags: string, purpose: string): NextStep => ({
    command: `convoy ${verb} ${verb === "approve" ? name : `releaseset/${name}`}${flags}`,
    purpose,
  });
  const waive = checks.filter(({ state }) => ["Failed", "NoData", "Error"].includes(state))
    .map((check) =>
      run(
        "approve",
        `${flag} --waive ${check.name} --reason TEXT --revision ${check.revision}`,
        "continue without this check",
      )
    );
  // After a failed rollback, another one would go back one more revision.
  const isHotfix = status.trigger === "Pin" && status.revision !== status.passedRevision;
  const rollBack = (status.trigger === "Promotion" || isHotfix) && typeof planRollback(set, step, now) !== "string"
    ? [run("rollback", flag, "return to the revision that passed this step before")]
    : [];
  const tree = run("tree", "", "show the Releases of each step");
  const skip = run(
    "approve",
    `${flag} --skip --reason TEXT --revision ${nextRevision ?? status.revision ?? set.status?.revision}`,
    "continue without this step",
  );
  if (queuedRevision) {
    return [
      tree,
      run(
        "pin",
        `${flag} --revision ${queuedRevision}`,
        "deploy the queued revision now, without this step's approval, checks or windows",
      ),
      run("unpin", flag, "then let it pass the step"),
    ];
  }
  switch (status.reason) {
    case "WaitingForApproval":
      return [
        // A step that requires an approval would still need it after the fix is named.
        ...!status.withheld
          ? []
          : set.spec.strategy.steps?.[step - 1]?.approval === "Required"
          ? [run("diff", "", "review the rolled-back changes that it would redeploy, and push a fix")]
          : [
            run(
              "unpin",
              formatStepFlags(set, step, nextRevision),
              "end the rollback with this revision, if it needs no further fix",
            ),
          ],
        run(
          "approve",
          formatStepFlags(set, step, nextRevision),
          status.withheld ? "deploy it, with the changes that were rolled back" : "deploy this revision",
        ),
        run("diff", "", "review what it changes"),
      ];
    case "Pinned": {
      const isWhole = set.spec.pins?.length === listSteps(set).length;
      const isRollback = listSteps(set).some((one) =>
        (isWhole || one.step === step) && findRolledBackRevision(set, one.step)
      );
      return [
        isRollback
          ? run("unpin", `${isWhole ? "" : flag} --revision FIX`, "promote the fix and later revisions")
          : run("unpin", isWhole ? "" : flag, "promote new revisions again"),
      ];
    }
    case "RolledBack":
      return [
        run("history", flag, "show why it failed"),
        run("sync", "", "fetch a newer revision, or retry this one if there is none"),
      ];
    case "CheckFailed":
      return [...rollBack, run("sync", "", "fetch a newer revision, or repeat the check if there is none"), ...waive];
    case "WaitingForChecks":
      return [run("status", "", "show the queries and their results"), ...waive];
    case "Failed":
    case "ClustersLost":
      // If the revision could not be rendered for this step, suggest neither a rollback nor a skip, since neither fixes
      // it.
      if (findStoppedChange(set, step)?.step === step) return [tree];
      return status.trigger === "Pin"
        ? [tree, ...rollBack, run("unpin", flag, "let a newer revision replace the one that has failed")]
        : [tree, ...rollBack.length > 0 || status.passed ? rollBack : [skip]];
    case "WaitingForClusters":
    case "ClustersUnreachable":
      return [tree, skip];
    case "Frozen":
      return [
        { command: "convoy get clusters", purpose: "show the frozen Clusters", namespace: set.spec.clusters.namespace },
        set.spec.items?.pullRequests ? tree : run(
          "pin",
          `${flag} --revision ${nextRevision ?? status.revision} --override-freeze REASON`,
          "deploy it as a hotfix",
        ),
      ];
    case "RestoreBlocked":
    case "RestorePending":
    case "WaitingForSync":
      return [tree];
    case "Progressing":
    case "Soaking":
    case "WaitingForWindow": {
      // A wait for all steps would not end before its own user has approved.
      const lastBeforeApproval =
        set.spec.strategy.steps?.findIndex(({ approval }, index) => index >= step && approval === "Required") ?? -1;
      return lastBeforeApproval < 0 ? [run("wait", "", "wait for the result")] : [
        run(
          "wait",
          formatStepFlags(set, lastBeforeApproval),
          "wait until the rollout reaches the step that needs approval",
        ),
      ];
    }
    default:
      return [];
  }
}

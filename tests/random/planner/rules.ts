/** The rules for what a cluster may apply, and for what the set must report. @module */
import { type Change, findStep, findStepObjection, isOlder, listMembers } from "./ledger.ts";
import { getSteps, isAtRest, isFree, type ModelCluster, Violation, type World } from "./model.ts";

/** @throws Violation unless the cluster may apply its desired content now */
export function checkApply(world: World, cluster: ModelCluster): void {
  const { name, pin, isSelected, needsOverride, applied, mayGoBack } = cluster;
  const content = cluster.desired!;
  const title = `${name} applies ${content}`;
  if (!isSelected) return;
  if (needsOverride && !content.includes("+override")) {
    throw new Violation("1/override-missing", `${title}, without the override that was written before it joined`);
  }
  if (pin) {
    if (pin.contents.includes(content)) return;
    throw new Violation("1/pin-ignored", `${title} while it is pinned to ${pin.contents.join(" or ")}`);
  }
  const step = findStep(world, cluster);
  if (world.hub.report.pinned.includes(step)) return;
  if (cluster.rolledBack.includes(content) && cluster.rolledBackIn === step) {
    throw new Violation("9/rolled-back", `${title}, which was rolled back and which nobody has asked for since`);
  }
  if (
    applied && !mayGoBack && isOlder(world, name, content, applied) &&
    cluster.runs.some((run) => run.content === content)
  ) {
    throw new Violation("8/went-back", `${title} after ${applied}, without a rollback`);
  }
  if ((!applied || mayGoBack) && isReturn(world, cluster)) return;
  // A cluster that has just joined returns with its step, although nothing has passed on it yet.
  const isNew = cluster.applied && cluster.runs.every(({ passed }) => passed === "No");
  const hasPassedStep = listMembers(world, step).some(({ runs }) =>
    runs.some((run) => run.content === content && run.passed !== "No")
  );
  if (world.hub.report.steps[step - 1]!.reason === "RolledBack" && isNew && hasPassedStep) return;
  if (world.isSetPaused) throw new Violation("5/set-paused", `${title} while the set is paused`);
  const gates = world.changes.filter(({ contents }) => contents[name] === content)
    .map((change) => findClosedGate(world, change, step));
  if (gates.includes(undefined)) return;
  const [kind, cause] = gates.at(-1) ?? ["1/unknown-content", "no version of the inputs has"];
  throw new Violation(kind, `${title}, which ${cause}`);
}

/** Whether the cluster gets content back that has passed on it. That needs no gate, unless a revert brings it. */
function isReturn({ changes }: World, { name, runs, desired, applied }: ModelCluster): boolean {
  const isRevert = applied && runs.at(-1)!.passed === "Yes" && changes.at(-1)!.contents[name] === desired;
  return !isRevert && runs.some(({ content, passed }) => content === desired && passed !== "No");
}

function findClosedGate(world: World, change: Change, own: number): [kind: string, cause: string] | undefined {
  for (let step = 1; step < own; step++) {
    if (change.skipped.includes(step)) continue;
    if (change.withdrawn.includes(step)) return ["5/withdrawn", `step ${step} has withdrawn`];
    const members = listMembers(world, step);
    if (!change.proven.includes(step)) {
      return [findStepObjection(world, members, change, step)!, `the clusters of step ${step} have not proven`];
    }
    const isTested = !change.isFinished && world.hub.report.steps[step - 1]!.revision === change.id;
    if (isTested && members.some(({ isRepaired, isPaused, pin }) => isRepaired && !isPaused && !pin)) {
      return ["2/drift-after-pass", `step ${step} no longer runs`];
    }
  }
  const isUnapproved = getSteps(world)[own - 1]?.needsApproval &&
    !world.changes.some(({ approved, contents }) =>
      approved.includes(own) && listMembers(world, own).every(({ name }) => contents[name] === change.contents[name])
    );
  return isUnapproved && !change.isFinished ? ["5/unapproved", `is not approved for step ${own}`] : undefined;
}

/** @throws Violation if the set's condition is untrue of the clusters, or omits one that it must name */
export function checkReport(world: World): void {
  const { reason, named } = world.hub.report;
  if (reason === "PinOutdated") return;
  for (const cluster of listMembers(world, undefined)) {
    const { name, desired, applied } = cluster;
    if (!desired && !named.includes(name)) {
      throw new Violation("7/no-release", `${name} has no Release, and the condition does not name it`);
    }
    // maxUnavailable can delay a new Release while other clusters roll out.
    if (
      !desired && isAtRest(world) && isFree(world, cluster) && !cluster.needsOverride &&
      cluster.runs.at(-1)?.passed === "Yes"
    ) {
      throw new Violation("7/not-recreated", `the Release of ${name} is not recreated`);
    }
    if (!named.includes(name) && runsWithdrawn(world, cluster)) {
      throw new Violation("5/not-named", `${name} runs the withdrawn ${applied}, and the condition does not name it`);
    }
    if (reason === "Succeeded") checkSuccess(world, cluster);
  }
  const isBlamed = ["Failed", "CheckFailed", "RolledBack"].includes(reason);
  if (isBlamed && !world.hasHadFault) {
    throw new Violation("4/no-fault", `the set reports ${reason}, although no Pod and no check has failed`);
  }
}

function runsWithdrawn(world: World, cluster: ModelCluster): boolean {
  const { name, applied, desired } = cluster;
  const own = findStep(world, cluster);
  if (!applied || applied !== desired || world.hub.report.pinned.includes(own)) return false;
  return world.changes.every(({ contents, withdrawn, skipped }) =>
    contents[name] !== applied || withdrawn.some((step) => step < own && !skipped.includes(step))
  );
}

function checkSuccess(world: World, cluster: ModelCluster): void {
  const { name, applied, isPaused } = cluster;
  const newest = world.changes.at(-1)!;
  const step = findStep(world, cluster);
  if (isPaused) return;
  if (applied !== newest.contents[name]) {
    throw new Violation("1/success", `the set has succeeded while ${name} runs ${applied}`);
  }
  if (newest.isFinished || newest.proven.includes(step) || newest.skipped.includes(step)) return;
  const objection = findStepObjection(world, listMembers(world, step), newest, step);
  // An edited Release holds nothing back in the last step. Content that a rollback has restored has passed before.
  const isRestored = cluster.runs.at(-1)!.passed !== "No" && ["3/just-started", "3/not-soaked"].includes(objection!);
  const isEditedAndUp = cluster.isEdited && cluster.pods !== "Started" &&
    listMembers(world, step).every(({ isEdited, isPaused }) => isEdited || isPaused);
  if (objection === "2/edited" || isEditedAndUp || isRestored) return;
  throw new Violation(`${objection}/success`, `the set has succeeded, but step ${step} has not proven ${applied}`);
}

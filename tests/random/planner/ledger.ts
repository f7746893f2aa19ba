/** The oracle's record of what each cluster ran, and of what that proves. It uses no decision of the planner. @module */
import { type Name, NAMES } from "./configurations.ts";
import {
  type Content,
  formatContent,
  getImage,
  getSteps,
  hasFailedPods,
  type Inputs,
  type ModelCluster,
  runsExactly,
  type World,
} from "./model.ts";

/** One version of the inputs. Its lists hold step numbers. */
export interface Change {
  inputs: Inputs;
  contents: Readonly<Record<Name, Content>>;
  /** The ID that the set displayed for it, by which commands refer to it. */
  id: string;
  /** The steps whose clusters have proven it. */
  proven: readonly number[];
  /** The steps in which it failed or was rolled back after that. */
  withdrawn: readonly number[];
  approved: readonly number[];
  skipped: readonly number[];
  waived: readonly number[];
  /** Every step has proven it, so that a later fault does not withdraw it. */
  isFinished: boolean;
}

/** A period during which a cluster had one content. */
export interface Run {
  content: Content;
  /** The indexes of the first and the last change that can have brought the content. */
  first: number;
  last: number;
  /** `Maybe` means that the rules allow both answers, as for a healthy cluster whose step has not passed. */
  passed: "Yes" | "Maybe" | "No";
  fault?: "Pods" | "Check" | undefined;
  /** The cluster went back to this content without a pin. */
  isReturn?: boolean;
}

export function addStep(steps: readonly number[], step: number): readonly number[] {
  return steps.includes(step) ? steps : [...steps, step].sort();
}

function removeStep(steps: readonly number[], step: number): readonly number[] {
  return steps.filter((other) => other !== step);
}

/** With `upTo`, the set may choose a step's clusters, so the oracle holds it to the choice that it displays. */
export function findStep(world: World, { name }: ModelCluster): number {
  const steps = world.configuration.layouts[world.changes.at(-1)!.inputs.layout];
  const index = steps[0]!.names
    ? steps.findIndex(({ names }) => names!.includes(name))
    : world.hub.report.steps.findIndex(({ clusters }) => clusters.includes(name));
  return (index < 0 ? steps.length : index) + 1;
}

export function listMembers(world: World, step: number | undefined): ModelCluster[] {
  return world.clusters.filter((cluster) => cluster.isSelected && (!step || findStep(world, cluster) === step));
}

export function updateRun(cluster: ModelCluster, fields: Partial<Run>): void {
  cluster.runs = cluster.runs.with(-1, { ...cluster.runs.at(-1)!, ...fields });
}

/** Adds the current inputs, unless they are the newest change or the set refuses to read them. */
export function recordChange(world: World): void {
  const { inputs, changes, configuration, hub: { report } } = world;
  const last = changes.at(-1);
  if (report.reason === "PinOutdated" || last?.inputs === inputs && last.id === report.revision) return;
  const contents = Object.fromEntries(NAMES.map((name) => [
    name,
    formatContent(inputs.images[configuration.folders[name]], inputs.hasNewValue, inputs.hasOverride && name === "c"),
  ])) as Change["contents"];
  const id = report.revision;
  const same = changes.findLast((other) => other.id === id);
  const { approved = [], skipped = [], waived = [] } = same ?? {};
  const { withdrawn = [], isFinished = false } = last?.id === id ? last : {};
  // After a revert, a pass stands for the steps whose clusters still have the content, or were rolled back to it.
  const proven = (same?.proven ?? []).filter((step) =>
    same === last || listMembers(world, step).every(({ name, applied }) => applied === contents[name])
  );
  changes.push({ inputs, contents, id, proven, withdrawn, approved, skipped, waived, isFinished });
}

/** Records that the cluster is about to apply its desired content. */
export function recordRun(world: World, cluster: ModelCluster): void {
  const { name, runs, pin } = cluster;
  const content = cluster.desired!;
  const current = runs.at(-1);
  cluster.needsOverride = false;
  if (pin) cluster.pin = { ...pin, contents: [content] };
  if (current?.content === content) return;
  cluster.mayGoBack = false;
  if (!pin) cluster.rolledBack = cluster.rolledBack.filter((other) => isOlder(world, name, content, other));
  spendApprovals(world, cluster);
  const last = world.changes.findLastIndex(({ contents }) => contents[name] === content);
  const first = world.changes.findIndex(({ contents }) => contents[name] === content);
  const earlier = runs.findLast((run) => run.content === content);
  const isBack = current !== undefined && first < current.first;
  if (isBack && current.passed === "Yes" && (pin || last < current.first)) {
    doubtContent(cluster, current.content, "Maybe");
  }
  const isRolledBack = world.hub.report.steps[findStep(world, cluster) - 1]!.reason === "RolledBack";
  const passed = earlier && earlier.passed !== "No" ? "Maybe" : "No";
  cluster.runs = [...cluster.runs, { content, first, last, passed, isReturn: !pin && (isBack || isRolledBack) }];
}

/** Whether the inputs had the first content last before they had the second one. */
export function isOlder({ changes }: World, name: Name, content: Content, other: Content): boolean {
  const locate = (one: Content): number => changes.findLastIndex(({ contents }) => contents[name] === one);
  return locate(content) < locate(other);
}

/** An approval does not bring back content that a cluster of its step has left. */
function spendApprovals(world: World, cluster: ModelCluster): void {
  if (!cluster.isSelected) return;
  for (const change of world.changes.filter(({ contents }) => contents[cluster.name] === cluster.applied)) {
    change.approved = removeStep(change.approved, findStep(world, cluster));
  }
}

/** Lowers the result of every run of the content. */
export function doubtContent(cluster: ModelCluster, content: Content, passed: "Maybe" | "No"): void {
  cluster.runs = cluster.runs.map((run) => run.content === content && run.passed !== "No" ? { ...run, passed } : run);
}

export function recordFault(world: World, cluster: ModelCluster, fault: Run["fault"]): void {
  world.hasHadFault = true;
  updateRun(cluster, { fault });
  doubtContent(cluster, cluster.applied!, "Maybe");
  if (!cluster.isSelected || cluster.isPaused || cluster.pin || cluster.desired !== cluster.applied) return;
  // A step that has moved on to a newer change no longer tests the older ones.
  const step = findStep(world, cluster);
  const tested = world.hub.report.steps[step - 1]?.revision;
  for (const change of world.changes) {
    if (!change.isFinished && change.id === tested && change.contents[cluster.name] === cluster.applied) {
      withdraw(change, step);
    }
  }
}

function withdraw(change: Change, step: number): void {
  if (change.proven.includes(step)) change.withdrawn = addStep(change.withdrawn, step);
  change.proven = removeStep(change.proven, step);
}

/** Withdraws the changes that gave the cluster a content that a user has rolled back. */
export function recordRollback(world: World, cluster: ModelCluster, content: Content): void {
  const step = findStep(world, cluster);
  doubtContent(cluster, content, "No");
  cluster.rolledBackIn = step;
  if (world.changes.at(-1)!.contents[cluster.name] !== cluster.applied) {
    cluster.rolledBack = [...cluster.rolledBack, content];
  }
  for (const change of world.changes.filter(({ contents }) => contents[cluster.name] === content)) {
    withdraw(change, step);
    change.isFinished = false;
    change.approved = removeStep(change.approved, step);
    change.skipped = removeStep(change.skipped, step);
  }
}

/** Returns the rule by which the cluster is no evidence for the change at this moment. */
export function findObjection(world: World, cluster: ModelCluster, change: Change, step: number): string | undefined {
  const { hasSoak, hasCheck } = getSteps(world)[step - 1] ?? {};
  if (cluster.applied !== change.contents[cluster.name]) return "1/not-run";
  if (cluster.isPaused) return "2/paused";
  // Content that has passed needs no second proof if nothing relies on the step.
  const isLast = !hasSoak && world.clusters.every((other) => !other.isSelected || findStep(world, other) <= step);
  if (isLast && cluster.runs.at(-1)!.passed !== "No") return undefined;
  if (cluster.isRepaired) return "2/repaired";
  if (cluster.isEdited) return "2/edited";
  if (hasFailedPods(cluster) || cluster.pods === "Unready") return "3/unhealthy";
  if (cluster.pods === "Started") return "3/just-started";
  if (hasSoak && !cluster.hasSoaked) return "3/not-soaked";
  if (hasCheck && cluster.hasBadMetrics && !change.waived.includes(step)) return "2/check-failed";
  return undefined;
}

/** Returns the rule by which the step's clusters do not prove the change at this moment. */
export function findStepObjection(
  world: World,
  members: readonly ModelCluster[],
  change: Change,
  step: number,
): string | undefined {
  let objection: string | undefined = "1/no-cluster";
  for (const cluster of members) {
    if (cluster.pin) return "1/pinned";
    const own = findObjection(world, cluster, change, step);
    const run = cluster.runs.at(-1);
    const hasFailed = run?.fault === "Pods" && run.content === change.contents[cluster.name];
    // The other clusters of the step can do without one that is held, unless it has failed.
    if (own && (hasFailed || !cluster.isPaused && !cluster.isEdited)) return own;
    objection &&= own ??
      (isUntested(world, cluster, step) && startsLaterPods(world, change, step) ? "3/no-pods" : undefined);
  }
  return objection;
}

/** Whether no Pod has run an image that is new to the step. */
function isUntested({ changes }: World, { name, pods, applied }: ModelCluster, step: number): boolean {
  return pods === "Untested" &&
    !changes.some(({ contents, proven, skipped }) =>
      getImage(contents[name]) === getImage(applied) && (proven.includes(step) || skipped.includes(step))
    );
}

function startsLaterPods(world: World, { contents }: Change, step: number): boolean {
  return listMembers(world, undefined).some((cluster) =>
    findStep(world, cluster) > step && !cluster.isScaledToZero &&
    getImage(cluster.applied) !== getImage(contents[cluster.name])
  );
}

/** Records what the clusters prove at this moment. */
export function recordEvidence(world: World): void {
  const { changes, hub: { report } } = world;
  const groups = report.steps.map((_, i) => listMembers(world, i + 1));
  for (const [i, members] of groups.entries()) {
    const step = i + 1;
    for (const cluster of members) {
      cluster.mayGoBack ||= report.steps[i]!.isRollingBack;
      recordResult(world, cluster, step);
    }
    for (const change of changes) {
      if (change.proven.includes(step) || findStepObjection(world, members, change, step)) continue;
      change.proven = addStep(change.proven, step);
      change.withdrawn = removeStep(change.withdrawn, step);
    }
  }
  for (const change of changes) {
    change.isFinished ||= groups.every((members, i) =>
      change.proven.includes(i + 1) || change.skipped.includes(i + 1) ||
      i > 0 && members.every(({ isEdited, name, applied }) => isEdited && applied === change.contents[name])
    );
  }
}

function recordResult(world: World, cluster: ModelCluster, step: number): void {
  const run = cluster.runs.at(-1);
  if (!run || !cluster.applied) return;
  const isUp = runsExactly(cluster) && (cluster.pods === "Up" || cluster.pods === "Untested");
  if (isUp && run.fault === "Pods") updateRun(cluster, { fault: undefined });
  if (run.passed === "Yes") return;
  const changes = world.changes.filter(({ contents }) => contents[cluster.name] === run.content);
  const isProven = changes.some((change) => !findObjection(world, cluster, change, step));
  const isSkipped = changes.some(({ skipped }) => skipped.includes(step));
  const isDone = world.hub.report.steps[step - 1]!.reason === "Succeeded" && cluster.desired === cluster.applied;
  if (isProven || isSkipped) updateRun(cluster, { passed: isProven && isDone && !isSkipped ? "Yes" : "Maybe" });
  // A rollback keeps the edits of a Release, so it may return to what ran well with them and passed on the other clusters.
  else if (cluster.isEdited && cluster.pods === "Up" && changes.some(({ proven }) => proven.includes(step))) {
    updateRun(cluster, { passed: "Maybe" });
  }
}

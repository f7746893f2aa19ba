/** Runs a user's command, and records what it permits and requires of the clusters. @module */
import { type Command, send } from "./driver.ts";
import { addStep, doubtContent, findStep, listMembers, recordRollback } from "./ledger.ts";
import { type Content, isFree, type ModelCluster, Violation, type World } from "./model.ts";
import { settle } from "./settle.ts";

/** Returns why Convoy has refused the command, or undefined after the clusters have reacted to it. */
export async function runCommand(world: World, command: Command): Promise<string | undefined> {
  const { verb, step } = command;
  if (verb === "rollback") return await rollBack(world, command);
  const result = send(world, command);
  if (typeof result === "string") return result;
  const changes = world.changes.filter(({ id }) => id === result.revision);
  for (const cluster of world.clusters.filter((one) => findStep(world, one) <= (step ?? Infinity))) {
    cluster.rolledBack = cluster.rolledBack.filter((one) =>
      changes.every(({ contents }) => contents[cluster.name] !== one)
    );
  }
  if (verb === "approve") {
    const list = command.skip ? "skipped" : command.waive ? "waived" : "approved";
    for (const change of changes) change[list] = addStep(change[list], step!);
  } else if (verb === "pin") {
    for (const cluster of listMembers(world, step)) {
      const contents = changes.map(({ contents }) => contents[cluster.name]);
      cluster.pin = { step: findStep(world, cluster), contents };
    }
  } else if (verb === "unpin") {
    if (command.revision) { for (const cluster of listMembers(world, step)) cluster.rolledBack = []; }
    for (const cluster of world.clusters) if (!step || cluster.pin?.step === step) cluster.pin = undefined;
  } else if (verb === "sync") {
    for (const cluster of world.clusters) cluster.hasBadMetrics = false;
  } else world.isSetPaused = verb === "pause";
  await settle(world);
  return undefined;
}

/** Lists what may count as the cluster's previous different content that passed, newest first. */
function listPrevious({ runs }: ModelCluster): { contents: Content[]; isCertain: boolean } {
  const candidates = runs.filter(({ content, passed }) => content !== runs.at(-1)!.content && passed !== "No");
  const certain = candidates.findLastIndex(({ passed }) => passed === "Yes");
  const contents = candidates.slice(Math.max(0, certain)).map(({ content }) => content).reverse();
  return { contents, isCertain: certain >= 0 };
}

/** Whether the last change for the cluster may be one that it does not run: it waits, is overridden, or was undone. */
function isBetweenChanges(world: World, cluster: ModelCluster): boolean {
  const { applied, desired, runs, pin } = cluster;
  return !applied || cluster.isEdited || applied !== desired || runs.at(-1)!.isReturn === true ||
    (pin ? !isFree(world, cluster) : world.hub.report.pinned.includes(findStep(world, cluster)));
}

/** Lists what a rollback of the clusters in `scope` may leave on one of them. */
function listTargets(world: World, cluster: ModelCluster, scope: readonly ModelCluster[]): Content[] {
  const own = cluster.runs.at(-1);
  const previous = listPrevious(cluster);
  // A cluster without an earlier pass gets what passed its step. A rollback that is still pending can be repeated.
  if (!own || !previous.isCertain || cluster.pin && cluster.pin.contents.some((content) => content !== own.content)) {
    const passed = world.changes.filter(({ proven, skipped, withdrawn }) => [proven, skipped, withdrawn].flat().length);
    return [...own ? [own.content] : [], ...previous.contents, ...passed.map(({ contents }) => contents[cluster.name])];
  }
  if (scope.some((other) => isBetweenChanges(world, other))) return [own.content, ...previous.contents];
  const runs = scope.map(({ runs }) => runs.at(-1)!);
  // Content stays if it has passed, and is no newer than what a cluster with a later change returns to.
  const isOlder = scope.some((other) => {
    const { contents, isCertain } = listPrevious(other);
    return isCertain && other.runs.at(-1)!.first > own.last &&
      other.runs.every(({ content, first }) => !contents.includes(content) || first >= own.first);
  });
  if (own.passed === "Yes" && isOlder) return [own.content];
  const hasLastChange = runs.every(({ first, last }) => first <= own.first && last <= own.last);
  return hasLastChange ? previous.contents : [own.content, ...previous.contents];
}

async function rollBack(world: World, command: Command): Promise<string | undefined> {
  const scope = listMembers(world, command.step);
  const isOutdated = world.hub.report.reason === "PinOutdated";
  const isPlain = scope.length > 0 && !isOutdated && !scope.some((cluster) => isBetweenChanges(world, cluster));
  const result = send(world, command);
  if (typeof result === "string") {
    if (!isPlain || !scope.every((cluster) => listPrevious(cluster).isCertain)) return result;
    throw new Violation("6/refused", `every cluster has earlier content that passed, but: ${result}`);
  }
  const expected = scope.map((cluster) => ({
    cluster,
    before: cluster.applied,
    contents: [...new Set(listTargets(world, cluster, scope))],
  }));
  for (const { cluster, contents } of expected) {
    cluster.pin = { step: findStep(world, cluster), contents };
    cluster.mayGoBack = true;
  }
  await settle(world).catch((error) => {
    throw error.kind === "1/pin-ignored" ? new Violation("6/wrong-content", error.message) : error;
  });
  if (isOutdated) return undefined;
  const isUnhindered = scope.every((cluster) => isFree(world, cluster));
  if (isPlain && isUnhindered && expected.every(({ cluster, before }) => cluster.applied === before)) {
    throw new Violation("6/no-change", "the rollback succeeds and changes no cluster");
  }
  for (const { cluster, before, contents } of expected) {
    if (!before) continue;
    if (isUnhindered && !contents.includes(cluster.applied!)) {
      throw new Violation("6/left-out", `${cluster.name} keeps ${before} instead of ${contents.join(" or ")}`);
    }
    if (cluster.applied !== before || !contents.includes(before)) recordRollback(world, cluster, before);
    else if (isUnhindered) cluster.pin = { ...cluster.pin!, contents: [before] };
    else doubtContent(cluster, before, "Maybe");
  }
  return undefined;
}

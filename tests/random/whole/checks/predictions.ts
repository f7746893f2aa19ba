/** After a merge, the Renders and the changes on the clusters are exactly the planned ones. @module */
import type { Release } from "../../../../shared/api/mod.ts";
import type { PlannedRelease, PlanReport } from "../../../../shared/api/plan/report.ts";
import type { App } from "../model/app.ts";
import type { Change } from "../model/cluster_reader.ts";
import { ANNEX_SIDES } from "../model/fixtures.ts";
import { PATCH_NAMES, type ReleaseModel } from "../model/release.ts";
import type { World } from "../world.ts";
import { findApp, isRejected, isUnchecked } from "./plan_reports.ts";

/** The actions that only delay or allow a rollout. Any other can change its result, and ends all predictions. */
const NEUTRAL_ACTIONS = new Set([
  ...["sleep", "await", "wait", "waitset", "waitroot", "backup", "kill", "network", "offline"],
  ...["pause", "unpause", "pauseset", "pausecluster", "freeze", "unfreeze", "approve", "skip", "confirm"],
  ...["open", "push", "label", "closepull", "host"],
]);
/** The consequences that show on a cluster. */
const VISIBLE = ["Delete", "Recreate", "Restart", "Hook", "Image"];

/** What a plan has said about one Release. */
export interface Prediction {
  name: string;
  /** Unset if the plan does not list the Release, which then must not change. */
  planned: PlannedRelease | undefined;
  /** The Render before the merge. */
  renderRef: string | undefined;
  /** Whether the Release had rolled out the base commit, so that the merge alone explains the changes on its cluster. */
  wasSettled: boolean;
  /** The length of `World.history` at the merge. */
  start: number;
  /** The predictions of the same plan that no rollout has confirmed yet, if that plan is complete. */
  unconfirmed: Set<string> | undefined;
  /**
   * When the test first saw that the effects of the finished rollout differ from the plan. Its watches of the cluster
   * may be behind, so it reports the difference only if it is still there `lagMs` later.
   */
  settledAt?: number;
}

function findModel(world: World, name: string): ReleaseModel | undefined {
  return world.releases.find((release) => release.name === name);
}

/** Whether the Release has finished the rollout or the uninstall that the newest commit asks for. */
function isSettled(world: World, name: string): boolean {
  const stored = world.readRelease({ name });
  const release = findModel(world, name);
  const { history, renderRef, conditions } = stored?.status ?? {};
  const last = history?.at(-1);
  // A hold changes the conditions, but not the history.
  const isRolledOut = last?.result === "Succeeded" && last.renderRef === renderRef &&
    !JSON.stringify(conditions).includes("not pruned");
  if (!release) return isRolledOut && stored!.status!.source!.revision.includes(world.headCommit);
  const { app, live } = release;
  if (app.currentSettings.isRemoved && !app.has("set")) return !stored;
  const newest = world.findNewest(app);
  const revision = app.findRevision(stored?.status?.source?.revision);
  return isRolledOut && newest !== undefined && release.contains(newest) &&
    app.hasSameFiles(app.head, revision, [release.cluster]) && (!newest.settings.isRemoved || !live.objects["web"]);
}

/** Whether a request or a failure can change the objects without a commit. */
function isVolatile(world: World, release: ReleaseModel): boolean {
  const { requests, app } = release;
  return (requests.pin ?? requests.suspended ?? requests.retired ?? requests.deleted) !== undefined ||
    (requests.dropped ?? requests.edited) !== undefined || release.live.isEdited ||
    release.live.drifted.includes("web") ||
    PATCH_NAMES.some((name) => requests[name]?.expiresAt) || !release.hasPatches(release.live) ||
    release.lastStepPinnedStep === world.step || release.isUnmatched || app.currentSettings.observeOnly ||
    world.mayBeDegraded(release) || world.expectations.some((expectation) => expectation.release === release);
}

/** Records the state before the merge, and then calls `merge`. */
export async function recordPredictions(
  world: World,
  report: PlanReport,
  startedAt: number,
  merge: () => Promise<void>,
): Promise<void> {
  const listed = new Map(report.releases.map((planned) => [planned.name, planned]));
  const stored = [...world.stored.values()].filter(({ kind }) => kind === "Release") as Release[];
  const unconfirmed = report.notChecked.length === 0 ? new Set(listed.keys()) : undefined;
  const names = new Set([...stored.map(({ metadata }) => metadata.name), ...listed.keys()]);
  const duringPlan = world.history.filter((change) => change.at > startedAt);
  const hasChanged = (name: string): boolean => duringPlan.some((change) => belongsTo(world, name, change));
  const predictions = [...names].map((name): Prediction => ({
    name,
    planned: listed.get(name),
    renderRef: world.readRelease({ name })?.status?.renderRef,
    wasSettled: isSettled(world, name) && !hasChanged(name),
    start: world.history.length,
    unconfirmed,
  }));
  await merge();
  world.predictions = predictions.filter(({ name, planned, wasSettled }) => {
    const release = findModel(world, name);
    const app = findApp(world, name);
    if (isUnchecked(report, app, name) || isRejected(planned) || app?.isRenamed) return false;
    // Drop the prediction if an earlier commit removes this Release, and that removal awaits a confirmation. Confirming
    // it deletes the Release instead of making the planned change. The plan mentions this only in `holds`.
    if (app?.currentSettings.isRemoved && planned?.holds?.some((hold) => hold.includes(`removes Release ${name},`))) {
      return false;
    }
    // A plan covers only Git, so a new version from a registry that arrives during it is not part of it.
    if (app && !app.isInGit && hasChanged(name)) return false;
    return (planned || wasSettled) && !(release && isVolatile(world, release));
  });
}

/** Call it before each action. */
export function endPredictions(world: World, [action, target]: readonly string[]): void {
  // A sync either approves the waiting Render or repeats a rollout.
  const survivesSync = ({ name, planned }: Prediction): boolean =>
    name !== target || planned !== undefined && findApp(world, name)?.currentSettings.isManual === true;
  if (action === "sync") world.predictions = world.predictions.filter(survivesSync);
  else if (!NEUTRAL_ACTIONS.has(action!)) world.predictions = [];
}

function belongsTo(world: World, name: string, { app, cluster }: Change): boolean {
  const release = findModel(world, name);
  if (release) return app === release.app.name && cluster === release.cluster;
  if (app.endsWith("-input")) return name === app.replace(/input$/, "inputs");
  return ANNEX_SIDES.some((side) => name === app.replace(/annex$/, `-${side}`));
}

/** Returns the consequences that the cluster has shown since the merge. */
function listObserved(world: World, { name, start }: Prediction): string[] {
  const observed = new Set<string>();
  const last = new Map<string, Change>();
  for (const [index, change] of world.history.entries()) {
    if (!belongsTo(world, name, change)) continue;
    const { app, suffix, fields } = change;
    const before = last.get(suffix);
    last.set(suffix, change);
    if (index < start || fields === before?.fields && change.details.configDigest === before?.details.configDigest) {
      continue;
    }
    const object = `${app}-${suffix}`;
    if (suffix === "migrate") {
      if (fields) observed.add(`Hook ${object}`);
    } else if (!fields) observed.add(`Delete ${object}`);
    else if (observed.delete(`Delete ${object}`)) observed.add(`Recreate ${object}`);
    else if (suffix === "web" && before?.fields) {
      const [from, to] = [before.fields, fields].map((text) => text.split(" ")[0]);
      observed.add(`Restart ${object}`);
      if (from !== to) observed.add(`Image ${object} web: ${from} -> ${to}`);
    }
  }
  return [...observed].sort();
}

/** Omits the images of hooks, and the objects in the hub. */
function listPredicted(planned: PlannedRelease | undefined): string[] {
  return (planned?.cluster === "convoy-hub" ? [] : planned?.consequences ?? [])
    .filter(({ type, object }) => VISIBLE.includes(type) && !(type === "Image" && object?.kind === "Job"))
    .map(({ type, object, message }) => `${type} ${object?.name}${type === "Image" ? ` ${message}` : ""}`).sort();
}

/** Returns whether the prediction remains open. */
function checkPrediction(world: World, prediction: Prediction): boolean {
  const { name, planned, wasSettled, unconfirmed } = prediction;
  const { status } = world.readRelease({ name }) ?? {};
  const fail = (rule: string, message: string): void =>
    world.report({ rule: `plan/${rule}`, message: `After the merge, ${name} ${message}` });
  // A failure can cause a retry or a rollback.
  const app = findApp(world, name);
  if (app && hasRolledBack(world, app)) return false;
  if (planned && !isSettled(world, name)) return true;
  const observed = listObserved(world, prediction);
  if (!planned) {
    const isSame = observed.length === 0 && status?.renderRef === prediction.renderRef;
    if (!isSame) fail("unlisted", `has ${status?.renderRef} and {${observed}}, but the plan does not list it`);
    return isSame;
  }
  // A plan omits `renderRef` if the manifests depend on Secret data or on Helm's `lookup`.
  const isPredictable = status !== undefined && !app?.has("secret") && !app?.lookups.has(app.head.value.own);
  if ((planned.renderRef || isPredictable) && planned.renderRef !== status?.renderRef) {
    fail("render", `has the Render ${status?.renderRef}, but the plan has ${planned.renderRef}`);
  }
  if (!wasSettled) return false;
  const predicted = listPredicted(planned);
  if (predicted.join() !== observed.join()) {
    // Check again later, for up to `lagMs`. Without virtual time, the test's watches of the cluster can lag behind the
    // Release's status.
    if (world.now - (prediction.settledAt ??= world.now) < world.platform.lagMs) return true;
    fail("consequences", `has {${observed}}, but the plan has {${predicted}}`);
  }
  world.count("planned rollouts verified");
  if (unconfirmed?.delete(name) && unconfirmed.size === 0) world.count("plans verified in full");
  return false;
}

function hasRolledBack(world: World, app: App): boolean {
  return (app.has("remediate") || app.has("rollback")) &&
    [world.readSet(app), ...world.listReleases(app).map((release) => world.readRelease(release))].some((object) =>
      object?.status?.conditions?.some(({ reason }) => /Roll(ed|ing)Back/.test(reason))
    );
}

export function checkPredictions(world: World): void {
  // In real time, a status can overtake the watches of the clusters.
  if (world.changes.length > 0) return;
  world.predictions = world.predictions.filter((prediction) => checkPrediction(world, prediction));
}

/** A deletion that a plan lists without a hold must not be held after the merge. */
export function checkHeldDeletions(world: World): void {
  for (const { name, planned } of world.isCalm(120_000) ? world.predictions : []) {
    const { unpruned } = world.readRelease({ name })?.status ?? {};
    const isHeld = planned?.consequences.some(({ type, object }) =>
      type === "Delete" && unpruned?.includes(object!.name)
    );
    if (isHeld && !planned!.holds && world.apps.every((app) => !app.head.value.defect)) {
      world.report({ rule: "plan/held-deletion", message: `The plan for ${name} has no hold, but ${unpruned}` });
    }
  }
}

/** The report of a plan agrees with the oracle's own renders, and is complete unless it has a reason. @module */
import type { ServedPlanReport } from "../../../../shared/api/plan/mod.ts";
import type { NotChecked, PlannedRelease, PlanReport } from "../../../../shared/api/plan/report.ts";
import type { App, Content, Draft } from "../model/app.ts";
import { type Objects, renderDraft } from "../model/expected.ts";
import type { ReleaseModel } from "../model/release.ts";
import type { World } from "../world.ts";
import { checkLiftedHold, isUnblocked } from "./lifted_holds.ts";

/** Retries after a fault may back off for this long. */
const RECOVERY_MS = 120_000;
const EXIT_CODES = { Unchanged: 0, Changed: 1, Failing: 2, Incomplete: 2 };
/** The defects with which a render or an apply fails. */
const REJECTED: unknown[] = ["syntax", "template", "label"];

interface PlanRun {
  code: number;
  report: ServedPlanReport;
  draft: Draft;
  /** The commit of the branch. */
  head: string;
}

export function isPlanningDisturbed(world: World): boolean {
  return !world.isCalm(RECOVERY_MS);
}

/** Whether the report admits that it has not checked the Release, its set or its parent as a whole. */
export function isUnchecked({ notChecked }: PlanReport, app: App | undefined, name: string): boolean {
  const names = [name, app?.has("set") && app.name, app?.has("child") && "root"];
  return notChecked.some(({ subject, object }) =>
    !subject || subject.kind === "GitRepository" ||
    names.includes(subject.name) && (!object || object.name === app?.name)
  );
}

function hasConsequence(planned: PlannedRelease | undefined, wanted: string): boolean {
  return planned?.consequences.some(({ type }) => type === wanted) ?? false;
}

export function isRejected(planned: PlannedRelease | undefined): boolean {
  return hasConsequence(planned, "Reject");
}

/** Returns the application that a Release or a ReleaseSet belongs to. */
export function findApp({ apps }: World, name: string | undefined): App | undefined {
  return apps.find((app) => app.name === name?.split("-")[0]);
}

export function checkReport(world: World, run: PlanRun): void {
  const { code, head, report: { releases, notChecked, result, baseCommit, headCommit } } = run;
  const fail = (rule: string, message: string): void => world.report({ rule: `plan/${rule}`, message });
  const complete = releases.length > 0 ? "Changed" : "Unchanged";
  const expected = releases.some(isRejected) ? "Failing" : notChecked.length > 0 ? "Incomplete" : complete;
  if (result !== expected || code !== EXIT_CODES[expected]) {
    fail("exit", `The report is ${expected}, but convoy plan says ${result} and exits with ${code}`);
  }
  if (code !== 2 && (headCommit !== head || baseCommit !== world.headCommit)) {
    fail("commit", `The plan merges ${headCommit} into ${baseCommit} instead of ${head} into ${world.headCommit}`);
  }
  if (notChecked.length === 0) world.count("plans complete");
  for (const entry of notChecked.filter((entry) => !isExcused(world, run, entry))) {
    fail("incomplete", `Nothing prevents a complete plan, but it has not checked ${JSON.stringify(entry)}`);
  }
  const isHarmless = world.apps.every((app) =>
    !isUnmodeled(world, run, app) && !(run.draft.contents.has(app) && REJECTED.includes(getMerged(run, app).defect)) &&
    !lacksGeneratedInput(world, app)
  );
  if (run.report.verdict === "Failed" ? isHarmless && !isPlanningDisturbed(world) : expected === "Failing") {
    fail("verdict", `The verdict ${run.report.verdict} is wrong for ${JSON.stringify([releases, notChecked])}`);
  }
  for (const planned of releases.filter(isRejected)) {
    const app = findApp(world, planned.name);
    if (app && (REJECTED.includes(getMerged(run, app).defect) || isUnmodeled(world, run, app))) continue;
    const exceedsQuota = planned.consequences.some(({ message }) => message?.includes("exceeded quota"));
    if (exceedsQuota && isPlanningDisturbed(world)) continue;
    fail("rejection", `The change is valid, but the plan rejects it: ${JSON.stringify(planned)}`);
  }
  for (const release of world.releases) checkRelease(world, run, release);
}

function getMerged({ draft }: PlanRun, app: App): Content {
  return draft.contents.get(app) ?? app.head.value;
}

/** Whether the application lacks its Grant, or has Releases under names that the oracle does not follow. */
function isUnmodeled(world: World, run: PlanRun, app: App): boolean {
  return !world.isGranted(world.listReleases(app)[0]!) || getMerged(run, app).directory !== app.name;
}

function isExcused(world: World, run: PlanRun, { subject, object }: NotChecked): boolean {
  if (subject && world.readRelease(subject)?.metadata.deletionTimestamp) return true;
  const isRestored = subject && world.readRelease(subject)?.metadata.annotations?.["convoy.kumodo.io/restored"];
  if (isPlanningDisturbed(world) || isRestored) return true;
  const app = findApp(world, subject?.name);
  if (!app) return false;
  // The placeholder for a Secret input can cause an error, or be the reason why an edited file has no effect.
  const { defect, lib, override } = getMerged(run, app);
  const isMasked = override !== undefined && lib !== app.head.value.lib;
  const isAmbiguous = app.has("secret") && (REJECTED.includes(defect) || isMasked);
  // A rejection that the base has too is only a note.
  if (REJECTED.includes(defect) && defect === app.head.value.defect) return true;
  // Without a base, only a deployed Render without Secret data is left to compare with.
  const lacksBase = !renderDraft(app) && (app.has("secret") || !renderDraft(app, run.draft));
  // A dry run must not compare the change with the value of another client, or the Secret data of another revision.
  const release = world.releases.find(({ name }) => name === subject!.name);
  const running = release?.since(world.now - RECOVERY_MS) ?? [];
  const base = Object.entries(renderDraft(app, undefined, release?.cluster) ?? {}).filter(([name]) =>
    name !== "migrate"
  );
  // Nor with what runs under a Release that only observes, where it differs from the base.
  const hidesLiveValues = running.some(({ objects, isDrifted }) => {
    const lags = base.some(([name, fields]) => objects[name] !== fields);
    return isDrifted || (lags && world.readRelease(subject!)?.spec.observeOnly === true) ||
      app.has("secret") && (app.currentSettings.isRemoved || lags);
  });
  // A keep marker has left the object behind, so another client may have changed it.
  const adopts = app.has("keep") && object?.name === `${app.name}-extra` && base.every(([name]) => name !== "extra");
  // So has a deleted Release that its set has yet to recreate.
  const inherits = object !== undefined && release?.wasDropped === true && (release.hasOrphans || app.has("keep"));
  // A Release that cannot be rendered may take over the object.
  const mayHandOver = hasConsequence(run.report.releases.find(({ name }) => name === subject!.name), "Delete") &&
    world.apps.some((other) =>
      !renderDraft(other, run.draft) || isUnmodeled(world, run, other) || lacksGeneratedInput(world, other)
    );
  return isAmbiguous || lacksBase || hidesLiveValues || adopts || inherits || mayHandOver ||
    isUnmodeled(world, run, app) ||
    lacksGeneratedInput(world, app);
}

/** Whether the cluster has not had the generated ConfigMap of the newest commit for a while. The base is rendered with it. */
function lacksGeneratedInput(world: World, app: App): boolean {
  if (!app.has("generated")) return false;
  const changes = world.history.filter((change) => change.app === `${app.name}-input`);
  const applied = changes.findLast(({ fields }) => fields === app.head.value.setting);
  return !applied || applied.at >= world.now - 1_000 ||
    changes.findLast(({ suffix }) => suffix === applied.suffix) !== applied;
}

function listDifferences(app: App, before: Objects, after: Objects): string[] {
  const restarts = app.has("reloads") && !app.currentSettings.observeOnly && before["config"] !== after["config"];
  return Object.keys({ ...before, ...after }).filter((suffix) =>
    before[suffix] !== after[suffix] || suffix === "web" && restarts
  )
    .map((suffix) => `${!before[suffix] ? "Added" : !after[suffix] ? "Removed" : "Changed"} ${app.name}-${suffix}`);
}

function checkRelease(world: World, run: PlanRun, release: ReleaseModel): void {
  const { report, draft } = run;
  const { app, name } = release;
  if (isUnchecked(report, app, name) || isUnmodeled(world, run, app)) return;
  if ((release.requests.deleted ?? release.requests.dropped) !== undefined || release.isUnmatched) return;
  // A child that is no longer in Git follows its source until the prune is confirmed.
  if (app.currentSettings.isRemoved && release.lastAbsentStep < world.step) return;
  // Skip an application that is gone from Git if its ReleaseSet still has the old spec. The set keeps that spec until a
  // user confirms the prune, and even creates new Releases from it.
  const isKept = world.readSet(app)?.spec.overrides?.every(({ spec }) => !spec?.allowEmpty) ?? app.has("set");
  if (app.currentSettings.isRemoved && isKept) return;
  const planned = report.releases.find((planned) => planned.name === name);
  // A Release that its set or its parent cannot create is not rendered. `checkReport` verifies that rejection.
  const isOverQuota = report.releases.flatMap(({ consequences }) => consequences).some(({ type, message }) =>
    type === "Reject" && message?.includes(`"${name}" is forbidden: exceeded quota`)
  );
  if (isOverQuota && planned?.diff === undefined) return;
  const fail = (rule: string, message: string): void =>
    world.report({ rule: `plan/${rule}`, message: `${name} ${message}: ${JSON.stringify(planned)}`, release });
  // A Release that its set or its parent has yet to create is planned as a whole.
  const isNew = planned?.action === "Install" && release.lastAbsentStep === world.step;
  // Removing it has no effect.
  if (!planned && release.lastAbsentStep === world.step && draft.contents.get(app)?.settings?.isRemoved) return;
  const before = isNew ? {} : renderDraft(app, undefined, release.cluster);
  const after = renderDraft(app, draft, release.cluster);
  const isInvalid = after?.["widget"] === "rejected" && before?.["widget"] !== "rejected";
  if (before && (!after || isInvalid)) {
    const isReported = isRejected(planned) || report.notChecked.some(({ subject }) => subject?.name === name);
    if (!isReported) fail("accepted", "fails after the merge, but the plan has");
  }
  if (!before && after?.["web"] && !planned) fail("diff", "is repaired by the merge, but the plan has");
  if (!before || !after || before["widget"] === "rejected" || after["widget"] === "rejected") return;

  checkLiftedHold(world, report, draft, release);
  // Its diff starts at the deployed Render.
  if (isUnblocked(planned)) return;

  const leavesObjects = planned?.action === "Uninstall" &&
    (app.has("orphan") || world.readRelease(release)?.spec.observeOnly);
  const expected = leavesObjects ? [] : listDifferences(app, before, after).sort();
  const { objects = [], text = "" } = report.diffs[planned?.diff ?? -1] ?? {};
  const listed = objects.filter(({ name }) => !/-(unwritten|data)$/.test(name))
    .map(({ change, name }) => `${change} ${name}`).sort();
  if (listed.join() !== expected.join()) fail("diff", `has {${expected}}, but the plan has {${listed}}`);
  const readTokens = (text: string): Set<string> => new Set(text.match(/\bv\d+\b/g));
  const missing = readTokens(JSON.stringify(after)).difference(readTokens(JSON.stringify(before)))
    .difference(readTokens(text.match(/^\+.*/gm)?.join() ?? ""));
  if (missing.size > 0) fail("diff", `gets ${[...missing]}, but the diff is\n${text}`);
  if (expected.length === 0) return;
  world.count("planned diffs verified");
  const isDeployed = Object.keys(after).every((suffix) =>
    suffix === "migrate" || after[suffix] === release.live.objects[suffix]
  );
  if (planned?.action === "Update" && !isDeployed && !planned.holds?.length && isCertainlyHeld(world, release)) {
    fail("hold", "is held, but the plan does not say so");
  }
}

function isCertainlyHeld(world: World, release: ReleaseModel): boolean {
  const { app, requests: { paused, retired, pin } } = release;
  const dependency = world.releases.find((other) => other.app === app.dependency && other.cluster === release.cluster);
  return world.readRelease(release) !== undefined && [
    paused,
    retired,
    pin?.hasExpired ? undefined : pin?.step,
    world.findFreeze(release),
    world.clusters[release.cluster]!.pausedStep,
    app.findStart("isManual"),
    dependency?.app.currentSettings.observeOnly ? undefined : dependency?.requests.paused,
    app.has("follow") ? undefined : world.getSet(app).pausedStep,
  ].some((step) => world.isSeen(step));
}

/** Decides from what the clusters have run whether a version has passed a step of its ReleaseSet. @module */
import type { App } from "../model/app.ts";
import { CRASHING, type Version } from "../model/expected.ts";
import { isMutated, type ReleaseModel, type Snapshot } from "../model/release.ts";
import type { Sample } from "../model/set.ts";
import {
  CHECK_INTERVAL_MS,
  findSteps,
  getCheckLimits,
  listMembers,
  POD_SETTLE_MS,
  SOAK_MS,
  type Step,
  wasDisturbed,
} from "../model/steps.ts";
import type { World } from "../world.ts";

/** The manual allows a status to be 10 seconds behind the cluster. */
const OBSERVER_LAG_MS = 12_000;
/** Timestamps have whole seconds. */
const ROUNDING_MS = 1_000;

/**
 * Returns why the version has not passed the step, if it has not.
 * @param from only the clusters that the step has had from this step of the script count
 */
export function findMissingEvidence(
  world: World,
  app: App,
  version: Version,
  step: Step,
  from = 0,
): string | undefined {
  const set = world.getSet(app);
  if (set.permitsAny("skip", step.number, version)) return undefined;
  const since = Math.max(from, findFirstStep(world, app, [version], step));
  const hasProven = (release: ReleaseModel): boolean =>
    hasValidated(world, release, listEquals(world, release, [version]), step);
  const members = world.listReleases(app).filter((release) =>
    findSteps(world, release, since).some(({ number }) => number === step.number)
  );
  const period = step.hasSoak ? " for the soak period" : step.awaitsPods ? " until its Pods have stayed up" : "";
  const task = `run it unchanged and healthy${period}`;
  if (!members.some(hasProven)) return `no cluster of step ${step.number} has ${task}`;
  const omitted = !app.has("continue") &&
    listMembers(world, app, step, since).find((release) => !wasDisturbed(world, release, since) && !hasProven(release));
  if (omitted) return `${omitted.cluster} of step ${step.number} has not ${task}`;
  if (step.check !== "errors" || set.permitsAny("errors", step.number, version)) return undefined;
  return members.some((release) => hasPassedCheck(world, release, listEquals(world, release, [version])))
    ? undefined
    : "its check has not passed for a soak period";
}

/** Returns the versions that mean the same for the Release as one of these. */
function listEquals(world: World, release: ReleaseModel, versions: readonly Version[]): Version[] {
  const contents = new Set(versions.map((version) => release.describeContent(version)));
  return world.listVersions(release.app).filter((other) => contents.has(release.describeContent(other)));
}

/** Returns the first step of the script in which a cluster of the set's step could run the content of a version. */
export function findFirstStep(world: World, app: App, versions: readonly Version[], { number }: Step): number {
  const equals = world.listReleases(app)
    .filter((release) => findSteps(world, release, 0).some((step) => step.number === number))
    .flatMap((release) => listEquals(world, release, versions));
  return Math.min(world.step, ...[...versions, ...equals].map(({ step }) => step));
}

function isRunning(release: ReleaseModel, versions: readonly Version[], snapshot: Snapshot): boolean {
  return versions.some((version) =>
    release.contains(version, snapshot.objects) && (!version.hook || release.succeededHooks.has(version.hook)) &&
    (version.settings.isRemoved ||
      !isMutated(snapshot) && !snapshot.isEdited && !snapshot.drifted.includes("web") && snapshot.replicas !== 0)
  );
}

/** Whether the Pod template does not crash, and reached the cluster long enough ago to show that. */
function hasStayedUp(world: World, { snapshots }: ReleaseModel, { objects: { web } }: Snapshot): boolean {
  const first = snapshots.find(({ objects }) => objects["web"] === web)!;
  return !web?.includes(CRASHING) && world.now - first.at >= POD_SETTLE_MS - ROUNDING_MS - world.platform.lagMs;
}

function hasValidated(
  world: World,
  release: ReleaseModel,
  versions: readonly Version[],
  { hasSoak, awaitsPods }: Step,
): boolean {
  const isEmpty = versions.some(({ settings }) => settings.isRemoved);
  const isGood = (snapshot: Snapshot): boolean =>
    isRunning(release, versions, snapshot) &&
    (isEmpty || !hasSoak && !awaitsPods || hasStayedUp(world, release, snapshot)) &&
    (isEmpty ||
      !snapshot.unhealthy.some((name) => name in release.render(versions[0]!)) && !(hasSoak && snapshot.isDrifted));
  if (!hasSoak || isEmpty) return release.snapshots.some(isGood);
  let startedAt: number | undefined;
  let goodMs = 0;
  let lastGoodAt = -Infinity;
  for (const [index, snapshot] of release.snapshots.entries()) {
    if (!isGood(snapshot)) continue;
    const end = release.snapshots[index + 1]?.at ?? world.now;
    // An interruption starts the period again, unless it can have gone unnoticed. It never counts toward the period.
    if (snapshot.at - lastGoodAt > OBSERVER_LAG_MS && world.lastFaultStep < 0) [startedAt, goodMs] = [undefined, 0];
    startedAt ??= snapshot.at;
    goodMs += end - snapshot.at;
    lastGoodAt = end;
    if (goodMs >= SOAK_MS - OBSERVER_LAG_MS && world.now - startedAt >= SOAK_MS - ROUNDING_MS) return true;
  }
  return false;
}

/** Whether the samples have no gap and few enough failures for a period during which the cluster ran a version. */
function hasPassedCheck(world: World, release: ReleaseModel, versions: readonly Version[]): boolean {
  const { periodMs, maxFailures } = getCheckLimits(release.app);
  let run: Sample[] = [];
  for (const sample of world.getSet(release.app).samples.errors) {
    const { at, passes, cluster = release.cluster } = sample;
    if (cluster !== release.cluster) continue;
    const isAboutVersion = release.since(at - OBSERVER_LAG_MS).some((snapshot) =>
      snapshot.at <= at && versions.some((version) => release.contains(version, snapshot.objects))
    );
    if (!isAboutVersion || at - (run.at(-1)?.at ?? at) > 3 * CHECK_INTERVAL_MS + ROUNDING_MS) run = [];
    if (!isAboutVersion) continue;
    run.push(sample);
    while (run.filter(({ passes }) => !passes).length > maxFailures) run.shift();
    if (passes && at - run[0]!.at >= periodMs - CHECK_INTERVAL_MS) return true;
  }
  return false;
}

/** Whether too many samples have failed since the start of the script's step. Missing ones and the delay do not count. */
export function hasFailedCheck(world: World, app: App, since: number): boolean {
  const { periodMs, maxFailures } = getCheckLimits(app);
  // A soak period can be running when a version starts on a cluster that was held, or was in another step.
  const hasPlainStart =
    world.listReleases(app).every((release) =>
      !wasDisturbed(world, release, since) && findSteps(world, release, since).length === 1
    ) && !world.metrics.hasClockShifted;
  const failures = world.getSet(app).samples.errors.filter(({ at, passes, isWarmUp }) =>
    !passes && at >= world.stepTimes[since]! - ROUNDING_MS && !(isWarmUp && hasPlainStart)
  );
  return Map.groupBy(failures, ({ cluster }) => cluster).values().some((series) =>
    series.some(({ at }, i) => (series[i + maxFailures]?.at ?? Infinity) - at <= periodMs + ROUNDING_MS)
  );
}

/** The steps of an application's ReleaseSet, and the clusters that belong to them. @module */
import type { World } from "../world.ts";
import type { App } from "./app.ts";
import type { ReleaseModel } from "./release.ts";

export const SOAK_MS = 30_000;
/** The time for which Pods must stay up in a step without `soak`. */
export const POD_SETTLE_MS = 30_000;
export const CHECK_INTERVAL_MS = 5_000;
/** The `delay` of a check, and the shorter time for which a new version has errors. */
export const WARM_UP = { delayMs: 10_000, errorsMs: 7_000 };
export const DELETION_DELAY_MS = 10_000;
/** A window opens at the start of each period of the wall clock. */
export const WINDOW = { periodMs: 120_000, openMs: 70_000 };

export const ZONE = { name: "Asia/Kathmandu", offsetMs: 345 * 60_000 };

export interface Step {
  /** Starts at 1. */
  number: number;
  /** The label of its clusters. The last step has none, and takes the remaining clusters. */
  stage: string | undefined;
  hasSoak: boolean;
  /** Whether it has no `soak`. A step with neither this nor `hasSoak` soaks for one second. */
  awaitsPods: boolean;
  needsApproval: boolean;
  /** The name of its check: `errors` runs during the soak, and `open` before the step. */
  check: "errors" | "open" | undefined;
}

export function listSteps(app: App): Step[] {
  const stages = app.has("parallel") ? [] : app.has("staged") ? ["canary", "staging"] : ["canary"];
  // The clusters that remain after the last step of the spec have no settings of their own.
  const gated = app.has("implicit") ? stages.length - 1 : stages.length;
  return [...stages, undefined].map((stage, index) => ({
    number: index + 1,
    stage,
    hasSoak: index === 0 && app.has("soak"),
    awaitsPods: app.has("parallel") || index > gated || app.has("settling") && !(index === 0 && app.has("soak")),
    needsApproval: index === gated && app.has("approval"),
    check: index === 0 && app.has("checked") ? "errors" : index === gated && app.has("gated") ? "open" : undefined,
  }));
}

/** Returns the part of the soak that the check measures, and the number of samples that may fail in it. */
export function getCheckLimits(app: App): { periodMs: number; maxFailures: number } {
  return { periodMs: SOAK_MS - (app.has("delayed") ? WARM_UP.delayMs : 0), maxFailures: app.has("tolerant") ? 1 : 0 };
}

/** Whether the Release may have been unable to validate a revision at any time from the start of the script's step. */
export function wasDisturbed(world: World, release: ReleaseModel, since: number): boolean {
  const { lastHeldStep, lastAbsentStep, lastObservedStep, lastMutatedStep } = release;
  const steps = [lastHeldStep, lastObservedStep, lastMutatedStep, world.lastFaultStep];
  // Every Release is missing at the start.
  return Math.max(...steps) >= since || lastAbsentStep >= since && (release.app.hasLostCluster || release.wasDropped);
}

/** Returns the steps to which the Release may have belonged at any time from the start of the script's step. */
export function findSteps(world: World, release: ReleaseModel, since: number): Step[] {
  const steps = listSteps(release.app);
  if (release.app.has("upto")) {
    // The next cluster by name replaces a canary that is held or unreachable.
    const earlier = world.listReleases(release.app).filter(({ cluster }) => cluster < release.cluster);
    // A pinned step keeps its clusters, so a replacement from before the pin can last.
    const isPinned = world.listReleases(release.app).some((one) => one.lastStepPinnedStep >= Math.max(0, since - 1));
    const start = isPinned ? 0 : since;
    if (!earlier.every((other) => wasDisturbed(world, other, start))) return steps.slice(1);
    return earlier.length === 0 && !wasDisturbed(world, release, start) ? steps.slice(0, 1) : steps;
  }
  // A pinned step keeps its clusters, although their labels have changed since the pin began.
  const labeledSince = release.lastStepPinnedStep >= Math.max(0, since - 1)
    ? release.stepPinStarts.findLast((start) => start <= since) ?? since
    : since;
  const stages = world.clusters[release.cluster]!.listStagesSince(labeledSince - 1);
  const { settings } = release.app;
  const layouts = settings.slice(Math.max(0, settings.findLastIndex(({ step }) => step < since)));
  const found = layouts.flatMap(({ value: { isReordered } }) =>
    stages.map((stage) =>
      steps.find((step) => isReordered && step.number === 1 ? release.cluster === "c2" : step.stage === stage) ??
        steps.at(-1)!
    )
  );
  return [...new Set(found)];
}

/** Returns the Releases that have certainly belonged to the step all the time. */
export function listMembers(world: World, app: App, { number }: Step, since: number): ReleaseModel[] {
  return world.listReleases(app).filter((release) =>
    !release.isUnmatched && findSteps(world, release, since).every((step) => step.number === number)
  );
}

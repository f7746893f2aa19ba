/**
 * A cluster gets a version only after it has passed every earlier step and the gates of its own. The
 * gates are evaluated whenever a set updates a Release. Those that can close again also apply when the rollout starts.
 * @module
 */
import { listVersions, type Version } from "../model/expected.ts";
import type { ReleaseModel } from "../model/release.ts";
import type { SetModel, StepPin } from "../model/set.ts";
import { findSteps, listMembers, listSteps, type Step, WINDOW, ZONE } from "../model/steps.ts";
import type { World } from "../world.ts";
import { findMissingEvidence } from "./evidence.ts";

/** The time for which the pass of a check before a step may be used. */
const PASS_VALID_MS = 31_000;
/** The longest time between a decision and its write. */
const WRITE_DELAY_MS = 3_000;

interface Candidate {
  world: World;
  set: SetModel;
  release: ReleaseModel;
  version: Version;
  content: string;
  step: Step;
  earlier: Step[];
}

/** Each gate returns why the Release may not get the version now, if it may not. A pin of the step passes them all. */
const GATES: Record<string, (candidate: Candidate) => string | false | undefined> = {
  stepPin({ world, set, step }) {
    const pin = set.findStoredPin(step.number);
    return pin && isCertain(world, pin) && "its step is pinned to another revision";
  },

  evidence: ({ world, release, version, earlier }) =>
    earlier.map((step) => findMissingEvidence(world, release.app, version, step)).find(Boolean),

  /** An edit of the layout restarts the steps. Only a return to an earlier revision can rely on the old ones. */
  layout({ world, set, release: { app }, version, earlier }) {
    const edited = app.layoutEdits.at(-1);
    if (!world.isKnown(edited) || app.has("rollback") || set.pins.size > 0 || world.restoredStep >= 0) return false;
    return earlier.map((step) => findMissingEvidence(world, app, version, step, edited! + 1)).find(Boolean);
  },

  approval({ set, content, step, earlier }) {
    const gated = [...earlier, step].findLast(({ needsApproval }) => needsApproval);
    const isSkipped = gated && gated !== step && set.permits("skip", gated.number, content);
    return gated && !isSkipped && !set.permits("approval", gated.number, content) &&
      `step ${gated.number} is not approved`;
  },

  withdrawn({ world, release, version, earlier }) {
    const releases = world.listReleases(release.app);
    // A step may finish a revision that it has started.
    if (release.app.has("continue") || world.restoredStep >= 0) return false;
    const isStarted = releases.some((other) =>
      other.promoted.has(other.describeContent(version)) &&
      findSteps(world, other, version.step).some(({ number }) => number > earlier.length)
    );
    const canary = earlier.flatMap((step) => listMembers(world, release.app, step, version.step))
      .find((other) => isRejected(world, other, version));
    return !isStarted && canary && `a user has rolled it back on ${canary.cluster}`;
  },

  check({ world, set, version, content, step }) {
    if (step.check !== "open" || set.permits("open", step.number, content)) return false;
    const since = world.stepTimes[version.step]! - PASS_VALID_MS;
    return !set.samples.open.some(({ at, passes }) => passes && at >= since) &&
      "the check before its step has not passed";
  },

  window({ world, set, release, version, step }) {
    if (!isWindowClosed(world, release, step.number)) return false;
    // The return to a revision that the step has had needs no window.
    const mayReturn = release.app.has("rollback") || set.pins.size > 0;
    const isKnown = world.listReleases(release.app).some((other) => other.promoted.has(other.describeContent(version)));
    return !(mayReturn && isKnown) && "no window is open";
  },
};

function isRejected(world: World, release: ReleaseModel, version: Version): boolean {
  return release.rejected?.content === release.describeContent(version) && world.isKnown(release.rejected.step);
}

function isWindowClosed(world: World, { app }: ReleaseModel, step: number): boolean {
  if (app.has("stepwindow") && step === 1) return false;
  const elapsed = (world.platform.clock.now() + (app.has("zoned") ? ZONE.offsetMs : 0)) % WINDOW.periodMs;
  return app.has("window") && elapsed > WINDOW.openMs + WRITE_DELAY_MS && world.isKnown(world.step);
}

/** Whether a gate has closed since the set gave the Release the version, so that its rollout may not start now. */
export function isHeldBySet(world: World, release: ReleaseModel, version: Version): boolean {
  const { app, lastUpdate } = release;
  // After a fault, the first write of a rollout can come long after its start.
  if (!lastUpdate || world.lastFaultStep >= lastUpdate.step || world.platform.lagMs > 0) return false;
  if (app.has("follow") || release.hasRun(version) || release.deploying.length === 0) return false;
  const set = world.getSet(app);
  // If the ReleaseSet no longer selects the Release's cluster, a pause of the set blocks the Release only if the pause
  // came before the set dropped that cluster.
  const left = app.settings[app.settings.findLastIndex(({ value }) => !value.isNarrowed) + 1];
  if (release.isUnmatched) return world.isKnown(set.pausedStep) && set.pausedStep! < (left?.step ?? 0);
  if (world.isKnown(set.pausedStep)) return true;
  // A window does not govern the rollback of one Release, or the end of that rollback.
  const hasStarted = release.snapshots.some(({ objects }) => objects.config === release.render(version).config);
  const isUnpinned = hasStarted && release.lastHeldStep > lastUpdate.step;
  const own = Math.min(...findSteps(world, release, lastUpdate.step).map(({ number }) => number));
  if (isWindowClosed(world, release, own) && !isUnpinned && set.pins.size === 0 && !app.has("rollback")) return true;
  return listSteps(app).slice(0, own - 1).some((step) => {
    const { state, failedRevision } = world.readSet(app)?.status?.steps?.[step.number - 1] ?? {};
    const pin = set.findStoredPin(step.number);
    const isRolledBack = state === "RolledBack" && failedRevision === lastUpdate.revision ||
      listMembers(world, app, step, version.step).some((other) =>
        isRejected(world, other, version) && other.rejected!.step === pin?.step
      );
    return isRolledBack && !set.skippedSteps.has(step.number);
  });
}

/** Whether the controller knows the pin, which has never expired. */
export function isCertain(world: World, pin: StepPin): boolean {
  return world.isKnown(pin.step) && world.latestWallTime < pin.expiresAt - WRITE_DELAY_MS;
}

/** Whether an edit of the steps has moved clusters under a pin, which stops the set. */
function hasOutdatedPin(world: World, set: SetModel): boolean {
  if (!set.app.currentSettings.isReordered) return false;
  const [edited, ...later] = set.app.layoutEdits;
  return world.isKnown(edited) && later.length === 0 && listSteps(set.app).some(({ number, stage }) => {
    const pin = set.findStoredPin(number);
    // The edit swaps the clusters of the first and the last step.
    return stage !== "staging" && pin && pin.step < edited! && isCertain(world, pin);
  });
}

/** Returns the pins of the step that the controller may take for active. */
function listPossiblePins(world: World, set: SetModel, { number }: Step): StepPin[] {
  const stored = set.findStoredPin(number);
  return [...set.pins.values()].filter((pin) =>
    pin.number === number && !pin.isOver && (pin === stored || !world.isKnown(pin.lastStep))
  );
}

/** Records the versions that the Release may deploy from now on, and why it may not deploy the others. */
export function recordPromotion(world: World, release: ReleaseModel): void {
  const { app, promoted, denials } = release;
  const set = world.getSet(app);
  // With upTo, a cluster can keep a place that it took at any time since the version appeared.
  const listOwn = (version: Version): Step[] =>
    findSteps(world, release, app.has("upto") ? version.step : world.lastKnownStep + 1);
  // A set that follows its source promotes only the template, even that of a commit whose files cannot be rendered.
  for (const version of app.has("follow") ? listVersions(app, true) : world.listVersions(app)) {
    const content = release.describeContent(version);
    const pins = listOwn(version).flatMap((step) => listPossiblePins(world, set, step)).filter(({ contents }) =>
      contents.has(content)
    );
    if (pins.length > 0) release.stepPinned.add(content);
    if (pins.some(({ overridesFreeze }) => overridesFreeze)) release.unfrozen.add(content);
    if (promoted.has(content)) continue;
    const reasons = listOwn(version).map((step) => {
      const earlier = listSteps(app).slice(0, step.number - 1);
      const candidate = { world, set, release, version, content, step: listSteps(app)[step.number - 1]!, earlier };
      for (const [gate, findReason] of Object.entries(GATES)) {
        const reason = findReason(candidate);
        if (reason) return { gate, reason };
      }
    });
    if (world.isKnown(set.pausedStep)) denials.set(content, { gate: "paused", reason: "the set is paused" });
    else if (hasOutdatedPin(world, set)) {
      denials.set(content, { gate: "outdatedPin", reason: "a pin names an old step" });
    } else if (pins.length > 0 || reasons.includes(undefined)) promoted.add(content);
    else denials.set(content, reasons[0]!);
  }
}

/** Returns the gate that the version has not passed for the Release, if there is one. */
export function findDenial(release: ReleaseModel, version: Version): { gate: string; reason: string } | undefined {
  const content = release.describeContent(version);
  if (!release.app.has("set") || release.promoted.has(content)) return undefined;
  return release.denials.get(content) ??
    { gate: "bypass", reason: "the set has not updated the Release since it appeared" };
}

/** Whether the Release is about to prune an object in a later step, although no cluster has run without it. */
export function isUntestedDeletion(world: World, release: ReleaseModel): boolean {
  const { app } = release;
  if (
    !app.has("set") || app.has("follow") || app.has("rollback") || release.isBeingDeleted || release.lastHeldStep >= 0
  ) return false;
  const { skippedSteps, pins } = world.getSet(app);
  const isLater = findSteps(world, release, 0).every(({ number }) => number > 1);
  const isTested = world.listReleases(app).filter((other) => other !== release).some(({ snapshots, hasOrphans }) =>
    hasOrphans ||
    snapshots.slice(snapshots.findIndex(({ objects }) => "extra" in objects)).some(({ objects }) =>
      !("extra" in objects)
    )
  );
  return isLater && skippedSteps.size + pins.size === 0 && !isTested;
}

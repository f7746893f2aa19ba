/** A set starts no update while `maxUnavailable` of its clusters have an unfinished one. @module */
import type { App } from "../model/app.ts";
import type { SetUpdate } from "../model/release.ts";
import { wasDisturbed } from "../model/steps.ts";
import type { World } from "../world.ts";

/** Shorter than the timeout of a rollout. */
const NO_TIMEOUT_MS = 15_000;

function getLimit(app: App): number {
  return app.has("serial") ? 1 : Math.ceil(app.clusters.length * (app.has("half") ? 0.5 : 1));
}

/** Whether the cluster has not run the revision in a healthy state since the update, and nothing excuses that. */
function isUnfinished(world: World, { updated, revision, at, step }: SetUpdate): boolean {
  const versions = world.getSet(updated.app).listVersions(revision);
  const hasFinished = updated.since(at).some(({ objects, unhealthy }) =>
    versions.some((version) =>
      updated.contains(version, objects) && !unhealthy.some((name) => name in updated.render(version))
    )
  );
  return versions.length > 0 && !hasFinished && !updated.isHeld && !wasDisturbed(world, updated, step);
}

/** Whether the update may have failed, or may wait for another Release. */
function mayBeStuck(world: World, { updated: { app }, revision, at }: SetUpdate): boolean {
  const isOrdered = app.dependency !== undefined || app.clusterWave > 0 || app.has("child") || app.has("sibling");
  return isOrdered || world.hasCrashed || world.now - at > NO_TIMEOUT_MS ||
    Object.values(world.clusters).some(({ freeze }) => freeze) || app.revisions.some(({ value }) => value.defect) ||
    world.getSet(app).findSource(revision) === undefined;
}

/** Checks an update, and records it. */
export function checkAvailability(world: World, update: SetUpdate): void {
  const { updated: release, revision, number, wasAvailable } = update;
  const { app } = release;
  const set = world.getSet(app);
  release.lastUpdate = update;
  // Step 0 pins the sources of a Release in place.
  if (!wasAvailable || !(number > 0) || world.platform.lagMs > 0) return;
  // Recreating a deleted Release makes no further cluster unavailable.
  if (release.wasDropped && release.deploying.length === 0) return;
  const mayReturn = app.has("rollback") && set.listVersions(revision).some((version) => release.hasRun(version));
  const isForced = mayReturn || set.pins.values().some((pin) => pin.number === number);
  const counts = (other: SetUpdate): boolean => {
    if (isForced) return other.number === number && other.revision === revision && !mayBeStuck(world, other);
    // A failure blocks neither the fix in another step nor a step that is skipped.
    const isExcusable = other.number !== number || set.skippedSteps.size > 0 || app.has("upto") ||
      app.layoutEdits.length > 0 || Object.values(world.clusters).some(({ stages }) => stages.length > 1);
    return !(isExcusable && mayBeStuck(world, other));
  };
  const unavailable = world.listReleases(app).filter(({ lastUpdate: other }) =>
    other && other !== update && other.number > 0 && isUnfinished(world, other) && counts(other)
  );
  if (unavailable.length < getLimit(app)) return;
  const message = `The set updated ${release.name} while the update of ${unavailable.map(({ name }) => name)} ` +
    `was unfinished, but maxUnavailable is ${getLimit(app)}`;
  world.report({ rule: "hold/maxUnavailable", message, release });
}

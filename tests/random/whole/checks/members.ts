/** A set has only the Releases that it selects, labels them, and deletes none early. @module */
import type { Release } from "../../../../shared/api/mod.ts";
import type { ReleaseModel } from "../model/release.ts";
import { wasDisturbed } from "../model/steps.ts";
import { listTrueConditions } from "../reporters.ts";
import type { World } from "../world.ts";

/** Timestamps have whole seconds. */
const ROUNDING_MS = 1_000;

/** Checks one stored version of a Release. */
export function checkMember(world: World, { metadata, spec }: Release): void {
  const { name, labels, annotations, deletionTimestamp } = metadata;
  const app = world.apps.find((app) => app.name === labels?.["convoy.kumodo.io/release-set"]);
  if (!app) return;
  const release = world.listReleases(app).find((release) => release.name === name);
  const isRenamed = app.isRenamed && name.startsWith(`${app.name}-${app.head.value.directory}-`);
  if (!app.clusters.includes(spec.cluster.name) || !release && !isRenamed) {
    world.report({
      rule: "hold/unselected",
      message: `The set ${app.name} has a Release ${name} that it does not select`,
    });
  }
  if (app.has("labeled") && [labels, annotations].some((map) => map?.["id"] !== spec.cluster.name)) {
    world.report({ rule: "hold/metadata", message: `${name} lacks the label or the annotation of its template` });
  }
  const remainingMs = (release?.deletableAt ?? -Infinity) - world.now;
  if (deletionTimestamp && remainingMs > ROUNDING_MS && world.restoredStep < 0) {
    world.report({ rule: "hold/deletionDelay", message: `The set deleted ${name} ${remainingMs} ms early` });
  }
}

/** Records the newest content if it has certainly passed on the Release's cluster. */
export function recordPass(world: World, release: ReleaseModel): void {
  const { app } = release;
  const set = world.getSet(app);
  const stored = world.readSet(app);
  const newest = listTrueConditions(stored).includes("RolloutSucceeded") && world.findNewest(app);
  if (!newest || !release.contains(newest) || !set.listVersions(stored!.status!.revision!).includes(newest)) return;
  const isDoubtful = newest.revision.value.defect || world.hasCrashed || app.has("continue") ||
    release.live.isDrifted ||
    set.skippedSteps.size > 0 || wasDisturbed(world, release, 0);
  if (!isDoubtful) release.passed.set(release.describeContent(newest), world.now);
}

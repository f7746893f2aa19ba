/** Checks that `convoy status --revision`, for any commit, agrees with what the clusters run now. @module */
import type { CommitReport, Placement } from "../../../../shared/api/state/mod.ts";
import type { Commit } from "../model/commit.ts";
import { formatObjects } from "../model/expected.ts";
import type { ReleaseModel } from "../model/release.ts";
import { CATCH_UP_MS, type World } from "../world.ts";
import type { Claim } from "./claims.ts";

/**
 * Maps states of `convoy status --revision` to whether the cluster must run the commit (true) or must not (false). In
 * an unlisted state, the cluster may have objects from both before and after the commit.
 */
const HAS_COMMIT: Partial<Record<Placement, boolean>> = {
  Deployed: true,
  Unchanged: true,
  RolledBack: false,
  Waiting: false,
};

/**
 * Checks `convoy status --revision` of each commit against the clusters. Returns a `Claim` for each Release on which
 * the newest commit is `Deployed`. The caller uses these to verify that the commit's objects have been healthy.
 */
export async function checkPlacements(world: World): Promise<Claim[]> {
  const claims: Claim[] = [];
  for (const commit of world.platform.lagMs > 0 ? world.commits.slice(-1) : [...world.commits]) {
    const { code, out } = await world.run(["status", "--revision", commit.id, "-o", "json"]);
    const { applications = [] }: Partial<CommitReport> = code === 0 ? JSON.parse(out) : {};
    // Skip renamed applications. Their ReleaseSet creates a new Release, which the test's model does not track.
    for (const release of commit.affected.filter(({ app }) => !app.isRenamed)) {
      const { state } = applications.find(({ name }) => name === release.app.name)?.clusters
        .find(({ names }) => names.includes(release.cluster)) ?? {};
      if (state && world.isResponsive(release)) checkPlacement(world, release, commit, state);
      if (state === "Deployed" && commit === world.commits.at(-1)) {
        claims.push({ reporter: "status --revision", release, revision: commit.id, commit, says: ["hasRun"] });
      }
    }
  }
  return claims;
}

function checkPlacement(world: World, release: ReleaseModel, commit: Commit, state: Placement): void {
  const hasCommit = HAS_COMMIT[state];
  const { objects } = release.live;
  const report = (problem: string): void =>
    world.report({
      rule: `claim/status --revision/${state}`,
      message: `The commit of step ${commit.step} is ${state} for ${release.name}, but ${problem}`,
      release,
    });
  if (state === "Unknown") report("this version has written all records");
  if (hasCommit === undefined) return;
  // Skip the check if the Release has been observe-only, or if a deleted Release has left its objects behind. The
  // cluster may then have the commit's objects although this Release has not deployed them.
  if (!hasCommit && (release.hasOrphans || release.lastObservedStep >= commit.step)) return;
  // After an injected fault, a started rollout may still be reported as Waiting, because its status write can hang.
  if (state === "Waiting" && !world.isCalm(CATCH_UP_MS)) return;
  world.count("placements compared");
  const versions = world.listVersions(release.app).filter((one) => commit.isContainedIn(one, release) === hasCommit);
  // Skip a version that removes all manifests of a ReleaseSet's application. The old objects stay on the cluster until
  // a user confirms their deletion.
  if (versions.some(({ settings }) => settings.isRemoved && release.app.has("set"))) return;
  const isExplained = (name: string): boolean =>
    objects[name] === undefined || versions.some((one) => release.render(one)[name] === objects[name]);
  if (!["config", "web"].every(isExplained)) report(`the cluster has ${formatObjects(objects)}`);
}

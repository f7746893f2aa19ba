/** The report of every commit says what the clusters run now. @module */
import type { CommitReport, Placement } from "../../../../shared/api/state/mod.ts";
import type { Commit } from "../model/commit.ts";
import { formatObjects } from "../model/expected.ts";
import type { ReleaseModel } from "../model/release.ts";
import { CATCH_UP_MS, type World } from "../world.ts";
import type { Claim } from "./claims.ts";

/** Whether each state means that the cluster runs the commit. Unlisted states allow a mix of both versions. */
const HAS_COMMIT: Partial<Record<Placement, boolean>> = {
  Deployed: true,
  Unchanged: true,
  RolledBack: false,
  Waiting: false,
};

/**
 * Checks each commit's report against the clusters. Returns a claim for each Release that reports the newest commit as
 * `Deployed`, which also means that the commit's objects have been healthy.
 */
export async function checkPlacements(world: World): Promise<Claim[]> {
  const claims: Claim[] = [];
  for (const commit of world.platform.lagMs > 0 ? world.commits.slice(-1) : [...world.commits]) {
    const { code, out } = await world.run(["status", "--revision", commit.id, "-o", "json"]);
    const { applications = [] }: Partial<CommitReport> = code === 0 ? JSON.parse(out) : {};
    // A renamed item gets a new Release, which the oracle does not follow.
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
  // Objects that Convoy only observes, or that an earlier Release has left, are not its deployment.
  if (!hasCommit && (release.hasOrphans || release.lastObservedStep >= commit.step)) return;
  // A request that hangs delays the record of a rollout that has started.
  if (state === "Waiting" && !world.isCalm(CATCH_UP_MS)) return;
  world.count("placements compared");
  const versions = world.listVersions(release.app).filter((one) => commit.isContainedIn(one, release) === hasCommit);
  // An empty Render leaves the objects until their deletion is confirmed.
  if (versions.some(({ settings }) => settings.isRemoved && release.app.has("set"))) return;
  const isExplained = (name: string): boolean =>
    objects[name] === undefined || versions.some((one) => release.render(one)[name] === objects[name]);
  if (!["config", "web"].every(isExplained)) report(`the cluster has ${formatObjects(objects)}`);
}

/**
 * Failures of ReleaseSets that are not fixed yet. Each entry matches only the violations that its cause explains, and a
 * run continues after them. A test requires each script to fail, so remove the entry together with the fix.
 * @module
 */
import { listUnready } from "./checks/holds.ts";
import type { Version } from "./model/expected.ts";
import type { ReleaseModel } from "./model/release.ts";
import type { Violation } from "./violation.ts";
import type { World } from "./world.ts";

interface SetViolation {
  rule: string;
  world: World;
  release: ReleaseModel;
  canary: ReleaseModel;
  versions: readonly Version[];
}

interface KnownFailure {
  description: string;
  script: string;
  matches(violation: SetViolation): boolean;
}

export const KNOWN_FAILURES: Record<string, KnownFailure> = {
  C61: {
    description: "rolling back a failed canary sends the failed revision to the other clusters",
    script: "app a set; sleep 18; commit a:image; sleep 30; rollback a-c1; sleep 18",
    matches: ({ rule, canary, versions }) =>
      rule === "hold/canary" && versions.some(({ step }) => canary.lastPinnedStep >= step),
  },
  U2: {
    description: "a held canary sends commits straight to the other clusters",
    script: "app a set; sleep 18; pause a-c1; commit a:own; sleep 18",
    matches: ({ rule, canary, versions }) =>
      rule === "hold/canary" && versions.some(({ step }) => canary.lastHeldStep >= step),
  },
  U1: {
    description: "holding the Releases of a step removes its approval",
    script: "app a approval; sleep 18; approve a; sleep 18; pause a-c2; commit a:own; sleep 18; unpause a-c2; sleep 18",
    matches: ({ rule, release, versions }) =>
      rule === "hold/approval" && versions.some(({ step }) => release.lastHeldStep >= step),
  },
  C67: {
    description: "a changed ConfigMap or Secret reaches all clusters at once",
    script: "app a approval configmap; sleep 18; approve a; sleep 18; configmap a; sleep 3",
    matches: ({ rule, world, release: { app }, canary, versions }) =>
      world.listVersions(app).some((other) =>
        versions.some(({ revision, settings, values }) =>
          revision === other.revision && settings === other.settings && values === other.values
        ) &&
        (rule === "hold/canary" && canary.hasRun(other) || rule === "hold/approval" && other.step <= app.approvedStep)
      ),
  },
  C63: {
    description: "dependsOn and cluster waves ignore the commit of a set's Release, which has its own GitRepository",
    script: "app a approval; app b set depends; sleep 18; approve a; sleep 40; commit a:own b:own; sleep 40",
    matches: ({ rule, world, release, versions }) =>
      (["dependsOn", "clusterWave"] as const).some((by) =>
        rule === `hold/${by}` &&
        versions.some((version) =>
          listUnready(world, release, version, by).every((other) =>
            (release.app.has("set") || other.app.has("set")) &&
            world.listVersions(other.app).some((earlier) => other.hasRun(earlier))
          )
        )
      ),
  },
  "held prune": {
    description: "a set's Release never prunes while a Release with computed names is up to date at another commit",
    script: "app a set; app b set helm; sleep 30; commit a:extra; sleep 18",
    matches: ({ rule, world, release }) =>
      rule === "convergence/prune" &&
      JSON.stringify(world.readRelease(release)?.status?.conditions).includes("its source is at another revision"),
  },
  "outrun sibling": {
    description: "a set's Release waits indefinitely once the sibling that applies its values has a newer commit",
    script: "app a approval sibling; app b; sleep 18; commit b:own; sleep 3; approve a; sleep 18",
    matches: ({ rule, world, release }) =>
      rule.startsWith("convergence") &&
      world.releases.some((other) =>
        other.app.has("set") && other.app.has("sibling") && other.app.clusterWave <= release.app.clusterWave &&
        JSON.stringify(world.readRelease(other)?.status?.conditions ?? []).includes("-input and has not rendered")
      ),
  },
  "expired pin": {
    description: "a set keeps treating a Release as held after its pin has expired",
    script: "app a set; sleep 18; pin a-c1 applied 10; sleep 18; commit a:own",
    matches: ({ rule, world }) =>
      /^(convergence|hold\/(canary|approval)|claim\/ReleaseSet)/.test(rule) &&
      world.releases.some(({ app, requests }) => app.has("set") && requests.expired?.pin),
  },
  C65: {
    description: "renaming the directory of a chart item uninstalls the chart",
    script: "app a item; sleep 30; commit a:rename; sleep 60",
    matches: ({ rule, release }) => rule === "hold/deletion" && release.app.isRenamed,
  },
  C78: {
    description: "an edit that makes a set observe-only and drops a cluster uninstalls the application",
    script: "app a set; sleep 30; narrow a observe; sleep 40",
    matches: ({ rule, release }) =>
      rule === "hold/deletion" && release.isUnmatched && release.app.currentSettings.observeOnly,
  },
};

/** Returns the name of the known failure that explains the violation. */
export function findKnownFailure({ rule, release, versions = [] }: Violation, world: World): string | undefined {
  if (!release || !world.apps.some((app) => app.has("set"))) return undefined;
  // Only the rules between Releases can fail because of another application's set.
  if (!release.app.has("set") && !["convergence", "convergence/prune", "hold/clusterWave"].includes(rule)) {
    return undefined;
  }
  const violation = { rule, world, release, versions, canary: world.listReleases(release.app)[0]! };
  return Object.keys(KNOWN_FAILURES).find((name) => KNOWN_FAILURES[name]!.matches(violation));
}

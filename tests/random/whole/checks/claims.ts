/** Whatever reports a success is true of the cluster. @module */
import type { Commit } from "../model/commit.ts";
import { formatObjects, type Version } from "../model/expected.ts";
import { isMutated, PATCH_NAMES, type ReleaseModel, type Snapshot } from "../model/release.ts";
import type { World } from "../world.ts";
import { findDenial } from "./promotion.ts";

/** The manual allows a status to be 10 seconds behind the cluster. */
const OBSERVER_LAG_MS = 15_000;
/** The time within which a result must be marked as stale or unknown during a fault. */
const STALE_MS = 120_000;

export interface Claim {
  reporter: string;
  release: ReleaseModel;
  /** The revision as the reporter names it. */
  revision: string | undefined;
  /** Set if the report is about a commit, which the Release can read through any input. */
  commit?: Commit | undefined;
  says: readonly Statement[];
  /** Whether the rollout of a later commit can have carried the revision. */
  mayBeCarried?: boolean;
  /** A stored condition is not marked as stale while its loop is down. */
  isStored?: boolean;
}

interface Subject extends Claim {
  world: World;
  /** The snapshots that could have been current when the report was made. */
  snapshots: Snapshot[];
  /** All versions with the reported revision. */
  versions: Version[];
  /** Those of them that the cluster contains. */
  deployed: Version[];
}

/** Each statement returns what contradicts it, if anything. */
const STATEMENTS = {
  /** The cluster has the objects of the revision. */
  applied: ({ release, deployed, versions }) =>
    deployed.length === 0 &&
    `the revision renders to ${versions.length > 0 ? formatObjects(release.render(versions.at(-1)!)) : "nothing"}`,

  /** The inputs have passed the steps of the set together, and not only each in some revision. */
  promoted: ({ release, deployed }) =>
    deployed.every((version) => findDenial(release, version)) && findDenial(release, deployed.at(-1)!)!.reason,

  /** The objects also reflect the current spec, mutations and referenced inputs. */
  current({ world, release, deployed, snapshots }) {
    const { app, requests } = release;
    // Skip an observe-only Release, because it does not apply the patches from `convoy mutate`.
    const isObserving = world.readRelease(release)?.spec.observeOnly;
    if (!isObserving && !snapshots.some((snapshot) => release.hasPatches(snapshot))) {
      return `the mutations are ${JSON.stringify(PATCH_NAMES.map((name) => requests[name]))}, not ${
        PATCH_NAMES.map((name) => release.live[name])
      }`;
    }
    // A pin names a stored Render, and a set decides when its Releases get a change.
    if (requests.pin || app.has("set")) return false;
    const current = deployed.filter(({ settings }) => app.has("child") || settings === app.currentSettings);
    if (current.length === 0) return `the spec is ${JSON.stringify(app.currentSettings)}`;
    const changedStep = Math.max(app.configMap.at(-1)!.step, app.secret.at(-1)!.step);
    // The values repository and the registry are polled, so only the convergence check can require their newest state.
    const isDue = world.isSeen(changedStep) && app.values.length === 1 && app.tags.length <= 1;
    return isDue && !current.some(({ hasCurrentInputs }) => hasCurrentInputs) && "a referenced input has changed";
  },

  /** The hook has succeeded, the objects have been healthy, and removed objects are pruned or named as held. */
  rolledOut({ world, release, deployed, snapshots }) {
    // A suspended Release has no Pods to test.
    const skipsHook = release.app.has("tested") && release.requests.suspended !== undefined;
    const hooked = deployed.filter(({ hook }) => !hook || skipsHook || release.succeededHooks.has(hook));
    if (hooked.length === 0) return "its hook has not succeeded";
    if (!hooked.some((version) => release.hasRun(version))) return "its objects have never been healthy";
    const messages = JSON.stringify(world.readRelease(release)?.status?.conditions);
    const mayStay = (name: string): boolean =>
      release.hasOrphans || name === "extra" && release.app.has("keep") ||
      messages.includes(`${release.app.name}-${name}`) || /not pruned: [^"]* and \d+ more/.test(messages);
    const isPruned = (version: Version): boolean =>
      snapshots.some(({ objects }) =>
        Object.keys(objects).every((name) => name in release.render(version) || mayStay(name))
      );
    return !hooked.some(isPruned) && "a removed object was not pruned";
  },

  running: ({ snapshots }) =>
    snapshots.every(({ replicas, objects }) => replicas === 0 && objects["web"]) && "it is scaled to zero",

  pruned: ({ release, deployed, snapshots }) =>
    !release.hasOrphans && !release.app.has("keep") && snapshots.every(({ objects }) => objects["extra"]) &&
    deployed.every((version) => !("extra" in release.render(version))) && "it does not show the held deletion",

  unpinned: ({ release }) =>
    release.requests.pin !== undefined && !release.requests.pin.hasExpired && "it does not show the pin",

  unmutated: ({ snapshots }) => snapshots.every(isMutated) && "it does not show the mutation",

  healthy: (subject) =>
    isNeverObserved(subject, ({ unhealthy }) => unhealthy.length === 0) &&
    `${subject.release.live.unhealthy} is unhealthy`,

  /** A report that counts no unverified object. */
  verified: (subject) =>
    subject.deployed.length > 0 && !subject.release.hasOrphans && isNeverObserved(subject, ({ objects }) =>
      !objects["lamp"]) &&
    "nothing shows that its lamp works",

  inSync: (subject) => isNeverObserved(subject, ({ isDrifted }) => !isDrifted) && "an object has drifted",

  /** The revision has been rolled out at some time. A notification can be sent long after that. */
  hasRun: (subject) => !hasRun(subject) && "the revision has never run there",

  /**
   * Checks that the commit has run on the Release's cluster, unless commit statuses on the Git host ignore the Release.
   * They ignore it if it is observe-only, retired (uninstalled) or missing, or if its ReleaseSet no longer selects its
   * cluster. They do not ignore a Release that its ReleaseSet has yet to create.
   */
  hasRunUnlessExcluded(subject) {
    const { world, release, commit } = subject;
    const { app } = release;
    const step = commit?.step ?? Infinity;
    const isAwaited = !release.hasExisted && !world.readRelease(release) && world.readSet(app) !== undefined &&
      !app.hasLostCluster && !app.isRenamed && !app.currentSettings.observeOnly;
    const isAbsent = release.lastAbsentStep >= step && !isAwaited;
    // The folder of a cluster that the set has dropped is no input of the set.
    const isOutside =
      (app.has("folders") || release.isUnmatched || app.has("retain") && release.lastHeldStep >= world.seenStep - 1) &&
      app.hasLostCluster && release.cluster === "c2";
    const isExcluded = isAbsent || isOutside || release.lastObservedStep >= step || !world.isGranted(release);
    return !isExcluded && !hasRun(subject) && "the revision has never run there";
  },

  /** A ReleaseSet does not wait for Releases that are held or unreachable. */
  hasRunUnlessSkipped(subject) {
    const { world, release, revision } = subject;
    const step = release.app.findRevision(revision)?.step ?? Infinity;
    const isSkipped = Math.max(release.lastHeldStep, world.lastFaultStep) >= step;
    return !isSkipped && !hasRun(subject) && "the revision has never run there";
  },

  /** A set can reinstall a deleted Release before any time has passed. */
  uninstalled: ({ world, release, snapshots }) =>
    !release.hasOrphans &&
    [...snapshots, ...release.wasDropped ? release.since(world.now) : []].every(({ objects }) =>
      Object.keys(objects).some((name) => name !== "extra" || !release.app.has("keep"))
    ) &&
    "its objects still exist",
} satisfies Record<string, (subject: Subject) => string | false>;

export type Statement =
  | "applied"
  | "promoted"
  | "current"
  | "rolledOut"
  | "running"
  | "pruned"
  | "unpinned"
  | "unmutated"
  | "healthy"
  | "verified"
  | "inSync"
  | "hasRun"
  | "hasRunUnlessExcluded"
  | "hasRunUnlessSkipped"
  | "uninstalled";

function hasRun({ world, release, versions, revision, mayBeCarried }: Subject): boolean {
  if (versions.some((version) => release.hasRun(version))) return true;
  const index = world.commits.findIndex(({ id }) => id === revision);
  if (!mayBeCarried || index < 0 || hasVisiblyFailed(world, release, versions, world.commits[index]!)) return false;
  const isCarried = world.listVersions(release.app).some((version) =>
    world.commits.slice(index + 1).some((later) => later.isIn(version, release)) && release.hasRun(version)
  );
  if (isCarried) world.count("commits that a later one carried");
  return isCarried;
}

/** Whether the commit's image could not be pulled for so long that Convoy must have seen it. No later commit makes up for that. */
function hasVisiblyFailed(world: World, release: ReleaseModel, versions: readonly Version[], commit: Commit): boolean {
  if (commit.tree.contents.get(release.app)?.defect !== "image" || world.lastFaultStep >= 0) return false;
  return release.snapshots.some(({ objects, unhealthy, at }, index) =>
    unhealthy.includes("web") && versions.some((version) => release.contains(version, objects)) &&
    (release.snapshots[index + 1]?.at ?? world.now) - at > OBSERVER_LAG_MS
  );
}

/** Whether the cluster has not been in the state during the time that the observer may take to notice a change. */
function isNeverObserved({ world, release, isStored }: Subject, test: (snapshot: Snapshot) => boolean): boolean {
  const isCalm = world.isCalm(STALE_MS);
  if (isStored && !isCalm) return false;
  return !release.since(world.now - (isCalm ? OBSERVER_LAG_MS : STALE_MS)).some(test);
}

/** @param madeAt the monotonic time at which the reading of the claims began */
export function checkClaims(world: World, claims: readonly Claim[], madeAt = world.now): void {
  const { lagMs } = world.platform;
  for (const claim of claims) {
    const { reporter, release } = claim;
    world.reporters.add(reporter);
    // A set can start the next rollout between the command's last read and its exit, before any time has passed.
    const current = reporter === "sync --wait" && release.app.has("set") ? release.since(world.now) : [release.live];
    // If the command has waited, accept any state that the cluster had during the wait. While the command waits for
    // Pods to stay up, a later rollout can replace the rollout that the command reports.
    const hasWaited = reporter.includes("wait") && madeAt < world.now;
    const snapshots = lagMs === 0 && !hasWaited ? current : release.since(madeAt - lagMs);
    const revision = release.app.findRevision(claim.revision);
    const versions = world.listVersions(release.app).filter((version) =>
      claim.commit?.isIn(version, release) ?? release.app.isAt(version.revision, revision)
    );
    const deployed = versions.filter((version) => snapshots.some(({ objects }) => release.contains(version, objects)));
    // The objects that an empty Render has yet to prune are not subject to its health or its mutations.
    const isEmpty = deployed.length > 0 && deployed.every(({ settings }) => settings.isRemoved);
    for (const statement of claim.says.filter((name) => !isEmpty || name === "rolledOut" || name === "uninstalled")) {
      const problem = STATEMENTS[statement]({ ...claim, world, snapshots, versions, deployed });
      if (!problem) continue;
      const about = revision
        ? ` for the revision of step ${revision.step}`
        : claim.revision
        ? ` for ${claim.revision}`
        : "";
      world.report({
        rule: `claim/${reporter}/${statement}`,
        message: `${reporter} reports a success of ${release.name}${about}, but ${problem}; ` +
          `the cluster has ${formatObjects(release.live.objects)}`,
        release,
      });
      break;
    }
  }
}

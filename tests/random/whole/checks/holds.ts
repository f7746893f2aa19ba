/** Nothing is deployed past a hold, and nothing is deleted without a rule that allows it. @module */
import type { Change } from "../model/cluster_reader.ts";
import { formatObjects, type Version } from "../model/expected.ts";
import { PATCH_NAMES, PATCHES, type ReleaseModel, type Snapshot } from "../model/release.ts";
import type { World } from "../world.ts";
import { checkAvailability } from "./availability.ts";
import { findDenial, isHeldBySet, isUntestedDeletion, recordPromotion } from "./promotion.ts";

interface Write {
  world: World;
  release: ReleaseModel;
  change: Change;
}

/** Holds that forbid every write. Each returns true if it is active. */
const FREEZES: Record<string, (write: Write) => boolean> = {
  paused: ({ world, release }) => world.isKnown(release.requests.paused),
  grant: ({ world, release }) => release.app.has("tenant") && world.isKnown(world.revokedStep),
  clusterPaused: ({ world, release }) => world.isKnown(world.clusters[release.cluster]!.pausedStep),
  observeOnly({ world, release: { app } }) {
    // A set or a root passes the setting on later, so their Releases are checked by version.
    if (app.has("set") || app.has("child")) return false;
    return world.isKnown(app.findStart("observeOnly"));
  },
  retired: ({ world, release, change }) => world.isKnown(release.requests.retired) && change.fields !== undefined,
};

/** Each gate returns whether the version may be deployed now. */
const GATES: Record<string, (version: Version, write: Write) => boolean> = {
  observeOnly: ({ settings }, { release: { app } }) => !settings.observeOnly || !app.has("child"),

  pin(version, { world, release }) {
    const { pin } = release.requests;
    return !pin || pin.hasExpired || !world.isKnown(pin.step) ||
      release.app.isAt(version.revision, pin.revision) && version.step <= pin.step;
  },

  /** Only a pin or a rollback returns to an older revision. */
  order: (version, { world, release }) =>
    isExempt(version, release) || mayReturn(world, release) || release.isRestoreConfirmed ||
    release.deploying.length === 0 ||
    release.deploying.some(({ revision }) => revision.step <= version.revision.step),

  manualSync(version, { world, release }) {
    const { approvedStep, automatic } = release;
    const hasStarted = version.revision === automatic?.revision && version.step <= automatic.step;
    return !world.isKnown(release.app.findStart("isManual")) || version.step <= approvedStep || hasStarted ||
      isExempt(version, release);
  },

  /** A test follows the healthy objects, and any other hook precedes them. */
  hook(version, { release, change }) {
    const isHook = change.suffix === "migrate";
    if (release.app.has("tested")) return !isHook || release.hasRun(version);
    return !version.hook || isHook || release.succeededHooks.has(version.hook);
  },

  dependsOn: (version, { world, release }) =>
    isExempt(version, release) || listUnready(world, release, version, "dependsOn").length === 0,

  clusterWave: (version, { world, release }) =>
    isExempt(version, release) || listUnready(world, release, version, "clusterWave").length === 0,

  promotion: (version, { release }) => !findDenial(release, version),

  setHold: (version, { world, release, change }) =>
    change.suffix !== "config" || isExempt(version, release) || !isHeldBySet(world, release, version),

  /** A joining cluster gets the override that was written for it. */
  joinOverride: ({ step, settings }, { world, release: { app, cluster, joinOverrideStep } }) =>
    joinOverrideStep < 0 || world.restoredStep >= 0 || world.getSet(app).pins.size > 0 ||
    step >= joinOverrideStep && settings.overrides?.[cluster] !== undefined,

  frozen(version, { world, release }) {
    const { beforeFreeze, app } = release;
    // A set deploys a revert under the name of the earlier commit.
    const isRevert = app.has("set") && app.hasSameFiles(version.revision, beforeFreeze?.revision);
    const hasStarted = (isRevert || app.isAt(version.revision, beforeFreeze?.revision)) &&
      version.step <= beforeFreeze!.step;
    return world.findFreeze(release) === undefined || hasStarted || isContinued(version, release) ||
      version.step <= release.overridingSyncStep ||
      release.isPinTarget(version) && version.step <= release.overriddenStep ||
      release.unfrozen.has(release.describeContent(version));
  },

  /** A commit to the root's directory uninstalls nothing until a user confirms it, or has deleted the Releases. */
  maxDelete: ({ settings, step }, { world, release }) =>
    !settings.isRemoved || step <= world.confirmedStep ||
    world.listReleases(release.app).every(({ lastAbsentStep }) => lastAbsentStep >= step),
};

/** Whether the version's rollout has started, or an automatic rollback of the Release selects it. */
function isContinued(version: Version, release: ReleaseModel): boolean {
  return release.deploying.some((other) =>
    formatObjects(release.render(other)) === formatObjects(release.render(version))
  ) ||
    release.app.has("remediate") && release.hasRun(version);
}

/** Whether the version is continued, or a pin or a rollback selects it. */
function isExempt(version: Version, release: ReleaseModel): boolean {
  const { app, stepPinned } = release;
  return isContinued(version, release) || release.isPinTarget(version) ||
    stepPinned.has(release.describeContent(version)) || app.has("rollback") && release.hasRun(version);
}

/** Whether a step's pin returns to the version after a later migration, which then stands for the version's own. */
function isMigratedPast(version: Version, { world, release }: Write): boolean {
  const { app, stepPinned, succeededHooks } = release;
  return version.hook !== undefined && !app.has("tested") && stepPinned.has(release.describeContent(version)) &&
    world.listVersions(app).some(({ revision, hook = "" }) =>
      revision.step > version.revision.step && succeededHooks.has(hook)
    );
}

/** Whether the Release can be in a step that has an older revision than its cluster. */
function mayReturn(world: World, { app, cluster }: ReleaseModel): boolean {
  return app.has("set") &&
    (world.getSet(app).hasRolledBack || world.restoredStep >= 0 || app.has("upto") || app.has("rollback") ||
      world.clusters[cluster]!.stages.length > 1 ||
      app.layoutEdits.length > 0);
}

/** Returns the Releases that must precede the version and have not. */
function listUnready(
  world: World,
  release: ReleaseModel,
  version: Version,
  by: "dependsOn" | "clusterWave",
): ReleaseModel[] {
  const isRequired = ({ app, cluster, lastAbsentStep, lastHeldStep, requests }: ReleaseModel): boolean =>
    by === "dependsOn"
      ? app === release.app.dependency && (!app.has("set") || cluster === release.cluster)
      : app.namespace === release.app.namespace && cluster === release.cluster &&
        app.clusterWave < release.app.clusterWave && (requests.deleted ?? requests.retired) === undefined &&
        Math.max(lastAbsentStep, lastHeldStep) < version.step;
  return world.releases.filter((other) => isRequired(other) && !hasPreceded(world, other, release, version));
}

/** Whether `other` has been healthy and, if both use one GitRepository, has run the version's commit or a later one. */
function hasPreceded(world: World, other: ReleaseModel, release: ReleaseModel, version: Version): boolean {
  if (other.lastObservedStep >= 0 || world.readRelease(other)?.spec.observeOnly) return true;
  const needsCommit = other.app.isInGit && release.app.isInGit &&
    Math.max(other.lastPinnedStep, other.lastStepPinnedStep) < version.revision.step;
  return world.listVersions(other.app).some((candidate) =>
    (!needsCommit || candidate.revision.step >= version.revision.step) && other.hasRun(candidate)
  );
}

/** Evaluates the changes on the clusters in their order, and adds them to the Releases' snapshots. */
export function checkChanges(world: World): void {
  // The watches of different kinds can overtake each other.
  const ready = world.changes.filter(({ at }) => at <= world.now - world.platform.lagMs / 2);
  world.changes.splice(0, ready.length);
  const sorted = Map.groupBy(
    ready.filter((change) => "cluster" in change).sort((a, b) => a.resourceVersion - b.resourceVersion),
    ({ cluster }) => cluster,
  );
  for (const entry of ready) {
    if ("updated" in entry) {
      if (entry.isCreation && entry.updated.requests.dropped !== undefined) {
        Object.assign(entry.updated, { requests: {}, deploying: [] });
      }
      recordPromotion(world, entry.updated);
      checkAvailability(world, entry);
      continue;
    }
    const change = sorted.get(entry.cluster)!.shift()!;
    const release = world.releases.find(({ app, cluster }) => app.name === change.app && cluster === change.cluster);
    if (!release) continue;
    const write = { world, release, change };
    if (change.suffix === "migrate") checkHook(write);
    else checkObject(write);
  }
}

function checkHook(write: Write): void {
  const { world, release, change: { fields, isHealthy } } = write;
  const isNew = fields !== undefined && fields !== release.runningHook;
  release.runningHook = fields;
  if (fields && isHealthy) release.succeededHooks.add(fields);
  if (!isNew) return;
  world.hooks.trace?.(`cluster: ${release.name} starts the hook ${fields}`);
  checkFreezes(write);
  checkGates(write, world.listVersions(release.app).filter(({ hook }) => hook === fields));
}

function checkObject(write: Write): void {
  const { world, release, change: { suffix, at, fields, isHealthy, details } } = write;
  const before = release.live;
  const objects = { ...before.objects };
  if (fields === undefined) delete objects[suffix];
  else if (!details.isDrifted) objects[suffix] = fields;
  const unhealthy = before.unhealthy.filter((name) => name !== suffix).concat(isHealthy ? [] : [suffix]);
  const drifted = before.drifted.filter((name) => name !== suffix).concat(details.isDrifted ? [suffix] : []);
  const after: Snapshot = { ...before, ...details, at, objects, unhealthy, drifted, isDrifted: drifted.length > 0 };
  if (!objects["config"]) after.isEdited = false;
  if (release.app.has("scaled")) after.replicas &&= 1;
  for (const name of PATCH_NAMES) if (!objects[PATCHES[name]]) after[name] = undefined;
  release.snapshots.push(after);
  world.hooks.trace?.(`cluster: ${release.name} ${suffix}: ${fields} ${JSON.stringify({ isHealthy, ...details })}`);

  const isChanged = before.objects[suffix] !== objects[suffix];
  const isPatched = ([...PATCH_NAMES, "replicas", "podAnnotations"] as const).some((key) => before[key] !== after[key]);
  if (isChanged || isPatched || drifted.length < before.drifted.length) checkFreezes(write);
  if (isHeldByFreeze(write, before, after)) report(write, "frozen", []);
  if (!isChanged) return;
  const versions = world.listVersions(release.app);
  if (fields !== undefined) {
    const written = versions.filter((version) => release.render(version)[suffix] === fields);
    for (const { hook } of written.filter((version) => isMigratedPast(version, write))) {
      release.succeededHooks.add(hook!);
    }
    return checkGates(write, written);
  }
  if (suffix === "extra" && release.app.has("keep")) return report(write, "keepMarker", []);
  if (release.mayUninstall) return void (release.deploying = []);
  if (suffix === "extra" && isUntestedDeletion(write.world, release)) return report(write, "promotion/deletion", []);
  // Pruning starts when a Render without the object is applied and healthy.
  const successors = versions.filter((version) =>
    !(suffix in release.render(version)) && release.contains(version, objects) && release.hasRun(version)
  );
  checkGates(write, successors);
}

/** Whether the write carries out a mutation, a suspension or an uninstall that was requested during the freeze. */
function isHeldByFreeze({ world, release, change }: Write, before: Snapshot, after: Snapshot): boolean {
  const { requests } = release;
  const frozenStep = world.findFreeze(release) ?? Infinity;
  const steps = [
    ...PATCH_NAMES.map((name) =>
      after[name] !== before[name] && after[name] === requests[name]?.token ? requests[name]?.step : undefined
    ),
    before.replicas === 1 && after.replicas === 0 ? requests.suspended : undefined,
    change.fields === undefined && change.suffix !== "extra"
      ? requests.retired ?? requests.deleted ?? requests.dropped
      : undefined,
  ];
  return release.unfrozen.size === 0 &&
    steps.some((step) => step !== undefined && step > Math.max(frozenStep, release.overriddenStep));
}

function checkFreezes(write: Write): void {
  for (const [name, isActive] of Object.entries(FREEZES)) if (isActive(write)) report(write, name, []);
}

function checkGates(write: Write, candidates: readonly Version[]): void {
  const { release, change } = write;
  if (candidates.length === 0) return report(write, change.fields === undefined ? "deletion" : "unexplained", []);
  let versions = candidates;
  for (const [name, permits] of Object.entries(GATES)) {
    const permitted = versions.filter((version) => permits(version, write));
    if (permitted.length > 0) versions = permitted;
    else report(write, name, versions);
  }
  release.deploying = versions;
  const { rejected } = release;
  // Once the rollback of a step has started, the version needs a new approval.
  if (
    rejected?.needsApproval && versions.every((version) => release.describeContent(version) !== rejected.content)
  ) {
    release.promoted.delete(rejected.content);
  }
  const { pin } = release.requests;
  if (!versions.some((version) => release.isPinTarget(version)) && !pin) release.pinned.clear();
  // After a pin has replaced the approved Render, returning to that Render needs a new sync.
  if (pin && !pin.hasExpired && write.world.isKnown(pin.step) && release.approvedStep < pin.step) {
    release.approvedStep = -1;
  }
}

function report({ world, release, change }: Write, rule: string, versions: readonly Version[]): void {
  const object = `${change.app}-${change.suffix} on ${change.cluster}`;
  const action = change.fields === undefined ? `deleted ${object}` : `wrote ${object} as "${change.fields}"`;
  const denial = rule === "promotion" ? findDenial(release, versions.at(-1)!) : undefined;
  const cause = denial
    ? denial.reason
    : rule === "unexplained"
    ? "no revision renders to that with a spec that belongs to it"
    : rule === "deletion"
    ? "no request or revision allows that"
    : `the rule "${rule}" forbids that`;
  world.report({
    rule: `hold/${rule}${denial ? `/${denial.gate}` : ""}`,
    message: `Convoy ${action}, but ${cause}`,
    release,
  });
}

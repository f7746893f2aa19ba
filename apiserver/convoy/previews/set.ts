/** Says what an action on a ReleaseSet will do. @module */
import {
  activeRender,
  type Cluster,
  CLUSTERS,
  getRestoreState,
  type Release,
  type ReleaseSet,
} from "../../../shared/api/mod.ts";
import {
  describePendingSteps,
  describeUnshownRevision,
  listApprovedSteps,
  NOTE,
  type PlannedRollout,
  readAwaitedRevision,
} from "../../../shared/api/preview/mod.ts";
import {
  activePin,
  type ApprovalRequest,
  describeNotReady,
  describeStep,
  findApproval,
  findReleaseStep,
  findStep,
  formatNamespaceFlag,
  hasSameContent,
  isNewerRevision,
  isUnfinishedRollback,
  listActivePins,
  listSteps,
  planRollback,
  readFreeze,
  readReleaseState,
  selectApproval,
  selectUnspent,
  type StepPin,
} from "../../../shared/api/state/mod.ts";
import { listWindows, nextValidOpening } from "../../../shared/api/releaseset/mod.ts";
import { formatNames } from "../../../shared/base/format/mod.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";
import { unlessForbidden } from "../../../shared/cluster/deletion/mod.ts";
import { checkLowerWaves, type DescribeUnready } from "../../../shared/release/gates/cluster_wave.ts";
import { checkDependencies } from "../../../shared/release/gates/dependencies.ts";
import { releasesOfTenant } from "../../../shared/release/common/mod.ts";
import { readSurroundings } from "../../../shared/release/peers/stored_peers.ts";
import { previewSetRollback } from "../renders/rollback.ts";
import type { PreviewContext, SetSnapshot } from "./context.ts";
import {
  addRollouts,
  describeHiddenSecrets,
  listNames,
  MAX_SUBJECTS,
  warnAboutDrift,
  warnAboutReturns,
} from "./effects.ts";
import { describeClusterHold } from "./holds.ts";
import {
  describeTakeover,
  listApprovalWarnings,
  listPinWarnings,
  listRollbackExceptions,
  listUnpinWarnings,
} from "./steps.ts";

/**
 * The maximum number of Releases whose `dependsOn` and `clusterWave` a preview checks. Each check reads the other
 * Releases on the same cluster.
 */
const MAX_ORDERED = 10;

/**
 * Adds the warnings and the planned rollouts of an action on a ReleaseSet to `ctx`.
 * @param set the set after the action has changed it
 */
export async function previewSetAction(ctx: PreviewContext, set: ReleaseSet, snapshot: SetSnapshot): Promise<void> {
  const { action, body, warn, now } = ctx;
  const { set: before = set, members } = snapshot;
  // A sync with `retry: false` needs no preview. Commands such as `convoy wait` send it only to fetch the sources.
  if (action === "pause" || body["retry"] === false) return;
  if (set.spec.suspend) {
    warn(`no Release changes until "convoy unpause releaseset/${set.metadata.name}${formatNamespaceFlag(set)}"`);
  }
  if (body["deletion"]) {
    if (set.spec.onUnmatch === "Keep") return warn("spec.onUnmatch is Keep, so the set deletes no Release");
    if (!ctx.isDryRun) return;
    const { releases, count } = set.status!.unmatched!;
    const names = formatNames(releases, MAX_SUBJECTS, count);
    return warn(`this deletes these Releases, with their objects and data unless deletionPolicy is Orphan: ${names}`);
  }
  const namespace = set.spec.clusters.namespace ?? set.metadata.namespace!;
  const { items: clusters = [] } = await unlessForbidden(ctx.client.list<Cluster>(CLUSTERS, { namespace })) ?? {};
  const named = (body["step"] ?? ctx.query.get("step") ?? undefined) as string | number | undefined;
  const step = named === undefined ? undefined : findStep(set, named);
  const isSelected = (one: { step: number }): boolean => one.step === (step ?? one.step);
  if (action === "pin") {
    const only = typeof step === "number" ? step : undefined;
    return await previewPins(
      ctx,
      set,
      only,
      listActivePins(set, now).filter(isSelected),
      { set: before, members },
      clusters,
    );
  }

  let steps = listSteps(set).filter((one) => one.pending && isSelected(one)).map((one) => one.step);
  if (action === "unpin") listUnpinWarnings(ctx, before, set, isSelected).forEach(warn);
  if (action === "approve") {
    const target = selectApproval(before, body as ApprovalRequest, now);
    if (typeof target === "string") return;
    for (const text of listApprovalWarnings(ctx, before, set, target)) warn(text);
    if (body["skip"] || body["waive"]) return;
    const takeover = describeTakeover(before, target.step, clusters);
    if (takeover) warn(takeover);
    const restored = listNames(selectMembers(set, [target.step], members).filter(getRestoreState));
    if (restored) {
      warn(
        `these Releases were restored from a backup and may run a newer revision than the backup has recorded: ${restored}`,
      );
    }
    steps = listApprovedSteps(set, target.step).filter((one) => steps.includes(one) || one === target.step);
  }
  if (ctx.isDryRun && (action === "sync" || action === "unpause")) {
    for (const text of describePendingSteps(set, now, action === "sync")) warn(NOTE + text);
  }
  const unapproved = action === "unpause" && steps.find((step) => lacksApproval(set, step, now));
  if (unapproved) {
    warn(`${NOTE}${describeStep(set, unapproved)} still needs an approval`);
    steps = steps.filter((step) => step < unapproved || listActivePins(set, now).some((pin) => pin.step === step));
  }
  for (const step of steps) {
    const opensAt = nextValidOpening(listWindows(set.spec, step), now);
    if (opensAt === now) continue;
    const when = opensAt === undefined
      ? "none will open again"
      : `the next opens at ${new Date(opensAt).toISOString()}`;
    warn(`${describeStep(set, step)} waits for a window, and ${when}`);
  }
  // The set annotates each Release that waits for a revision. Skip the Releases without that annotation, because they
  // are up to date.
  const outdated = members?.filter(readAwaitedRevision);
  const free = warnAboutMembers(ctx, set, steps, outdated, clusters, false);
  if (!ctx.isDryRun || action === "sync" || action === "unpin") return;
  const changing = selectMembers(set, steps, outdated);
  // Add diffs only for an unpause. For an approval, `convoy approve` reads the diffs with separate requests.
  if (action === "unpause") {
    await addMemberRollouts(ctx, changing, (one) => readAwaitedRevision(one)?.preview?.renderRef);
  }
  await warnAboutDrift(ctx, changing);
  await warnAboutOrder(ctx, free);
}

function lacksApproval(set: ReleaseSet, step: number, now: number): boolean {
  const { pending, approvedRevision } = listSteps(set)[step - 1]!;
  return set.spec.strategy.steps?.[step - 1]?.approval === "Required" && approvedRevision !== pending!.revision &&
    !findApproval(selectUnspent(set), step, pending!.revision) &&
    !listActivePins(set, now).some((pin) => pin.step === step);
}

function addMemberRollouts(
  ctx: PreviewContext,
  members: readonly Release[],
  findTarget: (member: Release) => string | undefined,
): Promise<void> {
  return addRollouts(
    ctx,
    members.flatMap((release): [Release, PlannedRollout][] => {
      const { metadata: { name }, status } = release;
      const [from, to] = [activeRender(status)?.renderRef ?? "none", findTarget(release)];
      const isPinned = status?.renders?.some(({ renderRef }) => renderRef === to) ?? false;
      return to && to !== from ? [[release, { name, from, to, isPinned }]] : [];
    }),
  );
}

async function previewPins(
  ctx: PreviewContext,
  set: ReleaseSet,
  step: number | undefined,
  pins: readonly StepPin[],
  { set: before = set, members }: SetSnapshot,
  clusters: readonly Cluster[],
): Promise<void> {
  const { body, warn } = ctx;
  const steps = pins.map((pin) => pin.step);
  const changed = pins.filter((pin) =>
    body["rollback"] || listSteps(before)[pin.step - 1]?.revision !== pin.revision ||
    listSteps(before)[pin.step - 1]?.pending?.revision === pin.revision
  );
  const free = warnAboutMembers(ctx, set, steps, members, clusters, pins[0]?.overrideFreeze === true);
  for (const pin of pins) for (const text of listPinWarnings(before, pin)) warn(text);
  const isRollback = body["rollback"] === true;
  const revision = getString(body, "revision") || undefined;
  const unfinished = isRollback && !revision
    ? listActivePins(before, ctx.now).filter((pin) => steps.includes(pin.step) && isUnfinishedRollback(before, pin))
    : [];
  if (unfinished.length > 0) {
    warn("the last rollback has not finished, so this one repeats it. To go further back, name the revision");
  } else if (isRollback && equalJson(before.spec.pins, set.spec.pins)) {
    // `before` was read concurrently with the action, and it already contains this request's pins. Computing the
    // rollback from it would go one revision too far back.
    return warn("this preview is incomplete, because the set could not be read before the rollback");
  }
  const rollback = isRollback && planRollback(before, step, ctx.now, revision);
  if (typeof rollback === "object") { for (const text of listRollbackExceptions(before, rollback)) warn(NOTE + text); }

  const targets = new Map<string, string | undefined>();
  const isReturn = (pin: StepPin): boolean =>
    isRollback || isNewerRevision(before, listSteps(before)[pin.step - 1]?.revision, pin.revision);
  if (pins.some(isReturn)) {
    if (members && await ctx.mayDiff()) {
      const previews = await previewSetRollback(ctx.hub, before, step, revision, { members, isRollback });
      warnAboutReturns(ctx, previews);
      for (const { name, renderRef } of previews) targets.set(name, renderRef);
    } else warn(describeHiddenSecrets("releasesets"));
  }
  for (const pin of changed.filter((one) => !isReturn(one))) {
    const unshown = describeUnshownRevision(before, pin);
    if (unshown) warn(unshown);
    for (const release of selectMembers(set, [pin.step], members)) {
      const awaited = readAwaitedRevision(release);
      if (!awaited || !hasSameContent(before, pin.step, pin.revision, awaited.revision)) continue;
      targets.set(release.metadata.name, awaited.preview?.renderRef);
    }
  }
  if (!ctx.isDryRun) return;
  const isTarget = ({ metadata }: Release): boolean => targets.has(metadata.name);
  const starting = set.spec.suspend ? "" : listNames(free.filter(isTarget));
  if (starting) warn(`${NOTE}these Releases start to roll out: ${starting}`);
  await addMemberRollouts(ctx, members ?? [], ({ metadata }) => targets.get(metadata.name));
  await warnAboutDrift(ctx, members?.filter(isTarget) ?? []);
}

function selectMembers(set: ReleaseSet, steps: readonly number[], members: readonly Release[] = []): Release[] {
  return members.filter((release) => steps.some((step) => step === (findReleaseStep(set, release) ?? step)));
}

/**
 * Warns about the Releases in `steps` that cannot change now, for example because they are paused or pinned, and about
 * the Clusters on which the set cannot create a Release. Returns the Releases in `steps` that can change.
 */
function warnAboutMembers(
  ctx: PreviewContext,
  set: ReleaseSet,
  steps: readonly number[],
  members: readonly Release[] | undefined,
  selectable: readonly Cluster[],
  overridesFreeze: boolean,
): Release[] {
  const { warn, now } = ctx;
  if (steps.length === 0) return [];
  if (!members) warn("cannot check which Releases would wait, because they cannot be listed");
  const clusters = new Map(selectable.map((cluster) => [cluster.metadata.name, cluster]));
  const describeHold = (release: Release): string | undefined => {
    const { metadata, spec, status } = release;
    const cluster = clusters.get(spec.cluster.name);
    const describe = (state: string, end = "until that ends"): string => `${state}, so they do not change ${end}`;
    if (metadata.deletionTimestamp) return "are being deleted, so they do not change";
    if (spec.suspend || activePin(release, now)) return describe("are paused or pinned");
    if (spec.desiredState !== "Running") return describe("are stopped or retired", 'until "convoy resume"');
    if (spec.observeOnly) return "have spec.observeOnly set, so their clusters do not change";
    const hold = describeClusterHold(ctx, release, cluster);
    if (hold) return describe(hold.replace(/^is on an? (.*)/, "are on $1s").replace(/^reports/, "report"));
    if (!overridesFreeze && (cluster ? readFreeze(cluster, now) : status?.freeze)) {
      return describe("are on frozen Clusters", ctx.action === "pin" ? "without --override-freeze" : undefined);
    }
    return spec.syncPolicy === "Manual" ? describe("have syncPolicy Manual", "until each is synced") : undefined;
  };
  const groups = Map.groupBy(selectMembers(set, steps, members), describeHold);
  for (const [hold, releases] of groups) if (hold) warn(`these Releases ${hold}: ${listNames(releases)}`);

  const used = new Set(members?.map(({ spec }) => spec.cluster.name));
  const closed = listSteps(set).filter(({ step, pending }) => steps.includes(step) && pending?.installs)
    .flatMap(({ clusterNames = [] }) => clusterNames).filter((name) => {
      const cluster = clusters.get(name);
      return !used.has(name) && (cluster?.spec.suspend || (!overridesFreeze && readFreeze(cluster, now)));
    });
  if (closed.length > 0) {
    warn(`these Clusters are paused or frozen, so they do not change until that ends: ${formatNames(closed)}`);
  }
  return groups.get(undefined) ?? [];
}

/** Warns about each Release that would wait for a dependency, or for a Release with a lower `clusterWave`. */
async function warnAboutOrder({ client, warn }: PreviewContext, members: readonly Release[]): Promise<void> {
  const describeUnready: DescribeUnready = (other, until) => describeNotReady(readReleaseState(other), until);
  const ordered = members.filter(({ spec }) => spec.dependsOn?.length || spec.clusterWave > 0);
  for (const release of ordered.slice(0, MAX_ORDERED)) {
    const { releases } = await readSurroundings(client, release, false);
    const hold = checkDependencies(releases, release, describeUnready) ??
      checkLowerWaves(release, releasesOfTenant(releases, release));
    if (hold) warn(`release "${release.metadata.name}" would keep waiting: ${hold.message}`);
  }
  if (ordered.length > MAX_ORDERED) {
    warn(`this preview checks the dependencies of only ${MAX_ORDERED} of ${ordered.length} Releases`);
  }
}

/** Says what an action on a Release will do. @module */
import {
  activeRender,
  type Cluster,
  describeSetRemoval,
  FIX_CONFIRMED,
  isRenderName,
  matchesRevision,
  pendingFetchRequest,
  type Release,
  RELEASE_SET,
  type RenderRow,
  SYNC_REQUESTED_AT,
} from "../../../shared/api/mod.ts";
import { NOTE } from "../../../shared/api/preview/mod.ts";
import {
  activePin,
  describeRollbackGap,
  formatNamespaceFlag,
  isRollbackPin,
  isRolledBack,
  isUndoneByPin,
  reasonHas,
  UNRENDERED,
} from "../../../shared/api/state/mod.ts";
import { activeMutations } from "../../../shared/cluster/apply/mod.ts";
import { getString } from "../../../shared/base/json_fields/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { Blocked, isPassive } from "../../../shared/release/common/mod.ts";
import { findPinnedRender, planApply } from "../../../shared/release/desired/mod.ts";
import { previewReleaseRollback } from "../renders/rollback.ts";
import type { PreviewContext } from "./context.ts";
import { addRollouts, describeHiddenSecrets, warnAboutDrift, warnAboutReturns, warnAboutSubjects } from "./effects.ts";
import { describeInactive, listHolds, readCluster, warnAboutSuccessors } from "./holds.ts";

/**
 * Adds the warnings and the planned rollout of an action on a Release to `ctx`.
 * @param release the Release after the action has changed it
 */
export async function previewReleaseAction(ctx: PreviewContext, release: Release): Promise<void> {
  const { action, warn } = ctx;
  if (release.metadata.deletionTimestamp) return;
  if (action === "pause") return await warnAboutSuccessors(ctx, release);
  const cluster = await readCluster(ctx, release);
  const inactive = describeInactive(ctx, release, cluster);
  if (inactive) warn(inactive);
  for (const text of listRequestWarnings(ctx, release)) warn(text);
  if (action === "retire") return;
  if (ctx.isDryRun && (action === "restart" || ctx.body["prune"] === "confirm")) await warnAboutSubjects(ctx, release);

  const { metadata: { name, annotations }, spec, status = {} } = release;
  const planned = await selectRender(ctx, release, cluster);
  const from = activeRender(status)?.renderRef ?? "none";
  const to = planned?.row.renderRef ?? from;
  if (action === "unpause") await warnAboutSuccessors(ctx, release);
  if (to !== from && (action === "pin" || action === "rollback")) {
    if (await ctx.mayDiff()) warnAboutReturns(ctx, [await previewReleaseRollback(ctx.hub, release, from, to)]);
    else warn(describeHiddenSecrets("releases"));
  }
  if (!ctx.isDryRun || !planned) return;
  const rollout = { name, from, to, isPinned: activePin(release, ctx.now) !== undefined };
  if (to === from) ctx.rollouts.push(rollout);
  else {
    if (!inactive && !planned.isHeld) {
      warn(`${NOTE}release "${name}" starts to roll out revision ${planned.row.revision}`);
    }
    await addRollouts(ctx, [[release, rollout]]);
  }
  const inputs = { release, status, wallTime: ctx.now, syncRequest: annotations?.[SYNC_REQUESTED_AT] };
  const reapplies = planApply(inputs, to, undefined).scope !== "Drifted" || spec.drift.mode === "Correct";
  if (reapplies && !isPassive(release)) await warnAboutDrift(ctx, [release]);
}

/** Yields the warnings that need only the request and the Release, and no other object. */
function* listRequestWarnings({ action, body, now }: PreviewContext, release: Release): Iterable<string> {
  const { metadata: { name, labels }, spec, status = {} } = release;
  const set = labels?.[RELEASE_SET];
  const flag = formatNamespaceFlag(release);
  if (spec.desiredState === "Suspended" && action !== "suspend") {
    yield `release "${name}" stays suspended, so its workloads stay scaled to zero until "convoy resume ${name}${flag}"`;
  }
  if (action === "suspend" && status.renderRef && status.waves?.some(({ applied, objects }) => applied < objects)) {
    yield `the rollout of release "${name}" is not fully applied, so workloads that wait for a hook or an earlier ` +
      `wave keep running. To stop them now, also run "convoy rollback ${name}${flag}"`;
  }
  if (action === "sync") {
    if (set) yield `ReleaseSet "${set}" decides when this Release gets a new revision; a sync does not skip its steps`;
    if (body["prune"] === "confirm") yield* (status.unconfirmedSets ?? []).map((one) => NOTE + describeSetRemoval(one));
    yield* listSyncWarnings(release, getString(body, "revision")).map((text) => `release "${name}": ${text}`);
  }
  if (action === "unpin" && awaitsRollback(release)) {
    yield `the rollback of release "${name}" has not started, and this cancels it`;
  }
  if (action !== "pin" && action !== "rollback") return;
  const mutations = activeMutations(release, now).map((mutation) => mutation.name);
  if (mutations.length > 0) {
    const subject = mutations.length === 1
      ? `mutation ${mutations[0]} still applies`
      : `mutations ${mutations.join(", ")} still apply`;
    yield `release "${name}": ${subject}. To deploy the Render unchanged, run "convoy mutate ${name} --clear${flag}"`;
  }
  if (spec.hub) {
    yield `Releases and ReleaseSets that read the same branch as "${name}" do not deploy the earlier specs and values ` +
      "that this restores, because the branch still has the newer commit. Roll them back too, or revert the commit";
  }
  const { expiresAt, renderRef } = spec.pin ?? {};
  if (expiresAt) yield `${NOTE}The pin expires at ${expiresAt}. Release "${name}" then follows its source again`;
  if (!isRollbackPin(spec)) return;
  const gap = describeRollbackGap(release, renderRef);
  if (gap) yield `release "${name}": ${gap}`;
  if (set) {
    yield `this rolls back only Release "${name}". To roll back its step or all clusters, run ` +
      `"convoy rollback releaseset/${set}${flag}", with or without --step`;
  }
}

/** Yields the reasons why a sync may not deploy what the user expects. `revision` is empty if the sync names none. */
function* listSyncWarnings(release: Release, revision: string): Generator<string> {
  const { metadata: { name }, spec, status } = release;
  const flag = formatNamespaceFlag(release);
  if (status?.overwrites && !revision) {
    yield `this Release would change objects that a previous Convoy installation deployed, so a sync applies it only with --revision; see "convoy diff ${name}${flag}"`;
  }
  if (!revision || isRenderName(revision)) return;
  const { helm, substitute } = spec.render;
  if (helm?.valuesRepository || helm?.valuesFrom?.length || substitute?.variablesFrom?.length) {
    yield `${revision} identifies only one input of the Render. Values from other repositories, ConfigMaps or Secrets are read as they are now; ` +
      `to deploy exactly what you reviewed, use the command that "convoy diff ${name}${flag}" prints`;
  }
  if (status?.next && !helm?.valuesRepository && !matchesRevision(status.next.revision, revision)) {
    yield `the pending revision is ${status.next.revision}; nothing new is deployed unless this sync finds that the source is now at ${revision}`;
  }
}

/**
 * Whether a rollback was requested but has not started. The check reads `status.pin`, because `spec.pin` is already
 * removed in the preview of an unpin.
 */
function awaitsRollback({ spec: { lifecycle }, status = {} }: Release): boolean {
  if (lifecycle?.action !== "Rollback") return false;
  return status.lifecycle?.id !== lifecycle.id ||
    (status.pin?.since === lifecycle.at && status.pin?.renderRef !== activeRender(status)?.renderRef);
}

/**
 * Returns the rendered version that the Release would run after the action, and warns about anything that would delay
 * it. If the action syncs or unpauses a pinned Release, a warning also says why the newer version is not deployed.
 */
async function selectRender(
  ctx: PreviewContext,
  release: Release,
  cluster: Cluster | undefined,
): Promise<{ row: RenderRow; isHeld: boolean } | undefined> {
  const { metadata: { name }, status = {} } = release;
  const warn = (text: string): void => ctx.warn(`release "${name}": ${text}`);
  const { reason = "", message } = findCondition(status.conditions, "Applied") ?? {};
  const pin = activePin(release, ctx.now);
  // If the newest revision failed to fetch or render, warn about it. Skip the warning while a fetch is pending, because
  // that fetch may find a newer revision that works. A dry run triggers no fetch, so it always warns.
  const isFinal = ctx.isDryRun || pendingFetchRequest(release) === undefined;
  if (isFinal && !pin && UNRENDERED.includes(reason)) {
    warn(`the newest revision cannot be deployed: ${reason}: ${message}`);
  }
  const { next } = status;
  const active = activeRender(status);
  const pinned = pin && findPinnedRender(pin, status);
  if (pinned instanceof Blocked) return void warn(pinned.message);
  const row = pinned ?? next ?? active;
  if (!row) return ctx.isDryRun ? void warn("nothing has been rendered yet, so there is no preview") : undefined;
  const explain = async (row: RenderRow, isFromSource: boolean): Promise<Blocked[]> => {
    const holds = await listHolds(ctx, release, cluster, row, isFromSource);
    // Report the reasons Suspended and Retired only for the pending version (`status.next`). For other versions they
    // add nothing, because an earlier warning already says that the Release is suspended or retired.
    const shown = row === next ? holds : holds.filter(({ reason }) => reason !== "Suspended" && reason !== "Retired");
    for (const { reason, message } of shown) {
      if (isFinal || reason !== "WaitingForSync") warn(`revision ${row.revision} would keep waiting: ${message}`);
    }
    return holds;
  };
  // A user who unpauses or syncs expects the newest version, so explain why a pinned Release does not deploy it. The
  // exception is a sync with `prune`, which only decides about pending deletions.
  const asksForNext = ctx.action === "unpause" || (ctx.action === "sync" && !ctx.body["prune"]);
  if (asksForNext && pinned && next && next.renderRef !== pinned.renderRef) await explain(next, true);
  const holds = await explain(row, !pinned);
  // If the rollout waits only for other Releases, preview it as if it started now, because that wait can end at any
  // time.
  const follows = pinned !== undefined || holds.every(({ reason }) => reasonHas(reason, "waitsForReleases"));
  // Warn if the version still contains changes that were rolled back, even if the user has declared it to be the fix.
  // The annotation `FIX_CONFIRMED` holds that declaration, so check a copy of the Release without the annotation.
  const { [FIX_CONFIRMED]: _, ...annotations } = release.metadata.annotations ?? {};
  const isReturn = row.renderRef !== active?.renderRef &&
    (isRolledBack({ ...release, metadata: { ...release.metadata, annotations } }, row.renderRef) ||
      (row === next && isUndoneByPin(release)));
  if (isReturn && !holds.some(({ reason }) => reason === "WaitingForSync")) {
    const isPlain = ctx.action === "unpin" && !ctx.query.has("revision");
    const advice = isPlain ? ". To avoid that, push a fix and name it with --revision" : "";
    warn(`revision ${row.revision} still has the changes that were rolled back, and this deploys them again${advice}`);
  }
  return { row: follows ? row : active ?? row, isHeld: holds.length > 0 };
}

/** Keeps a restored Release from changing its cluster until its state is known to be current. See docs/operations/backup.md. @module */
import {
  getRestoreState,
  isOrphaned,
  type Release,
  RELEASE_SET,
  RELEASES,
  RESTORE_CONFIRMED,
  RESTORED,
  type RestoreState,
} from "../../../shared/api/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import { dataLossWarning } from "../../../shared/cluster/deletion/mod.ts";
import {
  entryKey,
  formatObjectRef,
  managedEntries,
  membershipWriter,
  toMembershipEntry,
} from "../../../shared/status/inventory/mod.ts";
import { createManifestFinder } from "../../../shared/hub/mod.ts";
import { haveRelisted } from "../../common/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import { listHubReferences } from "../../../shared/render/inputs/mod.ts";
import {
  Blocked,
  catchTargetErrors,
  type ConnectedCluster,
  getTarget,
  isActionRunning,
  isUnchecked,
  rolloutStatus,
  toObjectKey,
} from "../../../shared/release/common/mod.ts";
import { activePin } from "../../../shared/api/state/mod.ts";
import type { ReconcileContext, Uses } from "../context.ts";
import { currentArtifact } from "../../../shared/release/render/source.ts";
import type { DesiredState } from "../../../shared/release/desired/mod.ts";
import type { Recovery } from "../../../shared/release/changes/untracked.ts";
import type { Outcome } from "../status/outcome.ts";
import { findUntrackedAfterRestore } from "./cluster_search.ts";
import { describeReverts, hasSpecFromBackup, type Risk } from "./reverts.ts";

const APPLY_SPEC = "Apply the current spec";

/** Whether the Release was restored from a backup, and an informer may still hold objects from before the restore. */
export function awaitsInformers(
  ctx: Uses<"inventories" | "clusters" | "grants" | "repositories" | "registries">,
  release: Release,
): boolean {
  const state = getRestoreState(release);
  const { inventories, clusters, grants, repositories, registries } = ctx;
  if (!state || state.checked) return false;
  return !haveRelisted([inventories, clusters, grants, repositories, ...Object.values(registries)], state.revision);
}

/** Blocks until the source has an artifact. A restore clears the status of sources, so any artifact is a new one. */
export function awaitSource(ctx: ReconcileContext): Blocked | undefined {
  const { release, wallTime } = ctx;
  if (!isUnchecked(release) || (isConfirmed(release) && activePin(release, wallTime))) return undefined;
  // The status is omitted, or the message would claim that the backup's revision is still the applied one.
  const found = currentArtifact({ ...ctx, release: { ...release, status: {} } });
  if (!(found instanceof Blocked)) return undefined;
  return new Blocked(
    "RestorePending",
    `Restored from a backup; nothing is changed until the source is fetched: ${found.message}`,
  );
}

/**
 * Blocks the first rollout after a restore if it would undo changes made after the backup, until a user confirms it.
 * Once the rollout may proceed, objects that have the Release's owner label but are missing from the restored inventory
 * are added to it.
 */
export async function checkRollout(reconcile: ReconcileContext, desired: DesiredState): Promise<Blocked | undefined> {
  const ctx = { ...reconcile, target: desired.cluster.target };
  const { release, status, wallTime } = ctx;
  if (!isUnchecked(release)) return undefined;
  if (!isConfirmed(release)) {
    const requests = getRestoreState(release)?.requests;
    const isNewAction = requests !== undefined && requests.lifecycle?.id !== status.lifecycle?.id &&
      status.lifecycle?.id === release.spec.lifecycle?.id;
    const risk: Risk | undefined = isActionRunning(status) && !isNewAction
      ? { effect: `run the unfinished ${status.lifecycle?.action} action`, remedy: APPLY_SPEC }
      : await describeReverts(ctx, desired);
    if (risk) return needsConfirmation(release, risk.effect, risk.remedy ?? describeRemedy(release, desired));
  }
  const untracked = await findUntrackedAfterRestore(ctx);
  const find = createManifestFinder(desired.objects, release, { hooks: true });
  // Untracked objects that the Render lacks would be pruned. If the Render is pinned or is the backup's own, they
  // probably come from a newer spec that the backup lacks, so all are at risk. Otherwise, only those with data are.
  const isOldRender = activePin(release, wallTime) || hasSpecFromBackup(release) ||
    desired.rendered.renderRef === getRestoreState(release)?.renderRef;
  const atRisk = untracked.entries.filter((entry) => {
    const { group, version, kind } = entry;
    const apiVersion = group ? `${group}/${version}` : "v1";
    return !find(entryKey(entry)) && (isOldRender || dataLossWarning({ apiVersion, kind }));
  });
  if (atRisk.length > 0 && !isConfirmed(release)) {
    return needsConfirmation(
      release,
      `prune ${formatList(atRisk.map(formatObjectRef).sort())}, applied after the backup`,
      describeRemedy(release, desired),
    );
  }
  const hooks = untracked.hooks.filter((hook) => !find(entryKey(hook)));
  await accept(ctx, { ...untracked, hooks });
}

/** Whether every object must be applied after a confirmation, although the restored status lists it as applied. */
export function needsFullApply(release: Release, { plan }: DesiredState): boolean {
  if (isUnchecked(release)) return isConfirmed(release);
  return getRestoreState(release)?.confirmed === true && plan.scope === "Drifted";
}

/**
 * Blocks a retirement that was requested before the backup and has objects to delete, until a user confirms it. The
 * Release may have been resumed after the backup.
 */
export async function checkRetirement(
  ctx: ReconcileContext,
  { target }: ConnectedCluster,
): Promise<Blocked | undefined> {
  if (!isUnchecked(ctx.release)) return undefined;
  const untracked = await findUntrackedAfterRestore({ ...ctx, target });
  const count = untracked.entries.length + managedEntries(ctx.inventory()).length;
  const isFromBackup = (getRestoreState(ctx.release)?.requests?.desiredState ?? "Retired") === "Retired";
  if (count > 0 && isFromBackup && !isConfirmed(ctx.release)) {
    return needsConfirmation(ctx.release, "uninstall the retired application", APPLY_SPEC);
  }
  await accept(ctx, untracked);
}

/** Blocks a deletion that started before the backup, because the Release may have been orphaned or recreated since. */
export async function checkDeletion(ctx: ReconcileContext): Promise<Blocked | undefined> {
  const { release } = ctx;
  if (!isUnchecked(release) || isOrphaned(release)) return undefined;
  if (getRestoreState(release)!.deleting && !isConfirmed(release)) {
    return needsConfirmation(
      release,
      "uninstall the application, because the Release was being deleted",
      "Annotate it with convoy.kumodo.io/deletion-policy=Orphan to keep the application",
    );
  }
  // The finalizer itself recovers a missing inventory, and reports an unavailable cluster.
  if (!ctx.inventory()) return undefined;
  await catchTargetErrors(
    release,
    async () => accept(ctx, await findUntrackedAfterRestore({ ...ctx, target: await getTarget(ctx) })),
  );
}

/** Removes the restore annotations once the first rollout or retirement after the restore has a result. */
export async function finishCatchUp(ctx: ReconcileContext, { rollout, retirement }: Outcome): Promise<void> {
  const hasResult = retirement || (rollout && rolloutStatus(ctx.status) !== "Unknown");
  if (getRestoreState(ctx.release)?.checked && hasResult) await writeState(ctx, undefined);
}

async function accept(ctx: ReconcileContext, { entries, hooks, listErrors }: Recovery): Promise<void> {
  const { release, writer, events } = ctx;
  const inventory = ctx.inventory();
  const report = (message: string) => events.event(release, "Warning", "UntrackedObjects", message);
  if (entries.length > 0) {
    const all = [...managedEntries(inventory), ...entries];
    await membershipWriter.run({ writer, release, inventory, entries: all.map(toMembershipEntry) });
    report(
      `Added ${formatCount(entries.length, "object")} to the restored inventory: ${
        formatList(entries.map(formatObjectRef))
      }`,
    );
  }
  if (hooks.length > 0) {
    report(`These hooks are not tracked and will not be deleted: ${formatList(hooks.map(formatObjectRef))}`);
  }
  if (listErrors.length > 0) report(`Cannot search these kinds for untracked objects: ${formatList(listErrors)}`);
  await writeState(ctx, { ...getRestoreState(release)!, checked: true, confirmed: isConfirmed(release) });
}

async function writeState(
  { release, client, writer, signal }: ReconcileContext,
  state: RestoreState | undefined,
): Promise<void> {
  const annotations = { [RESTORED]: state ? stringifyJson(state) : null, [RESTORE_CONFIRMED]: null };
  const patch = { type: "merge", body: { metadata: { annotations } } } as const;
  writer.writeCache.record(await client.patch<Release>(RELEASES, toObjectKey(release.metadata), patch, { signal }));
}

function isConfirmed({ metadata }: Release): boolean {
  return metadata.annotations?.[RESTORE_CONFIRMED] === "true";
}

/**
 * Names every input that the backup may have set back, because a difference does not show which one caused it. The
 * advice names no revision of a set, because the set has lost those that it recorded after the backup.
 */
function describeRemedy(release: Release, { rendered }: DesiredState): string {
  const set = release.metadata.labels?.[RELEASE_SET];
  const inputs = [...new Set(listHubReferences(release.spec).map(({ kind, name }) => `${kind} ${name}`))];
  const spec = set ? `${APPLY_SPEC} of ReleaseSet ${set}` : APPLY_SPEC;
  const update = inputs.length > 0
    ? `${spec} and bring ${formatList(inputs)} up to date if changed since the backup`
    : spec;
  const isOld = hasSpecFromBackup(release) || rendered.renderRef === getRestoreState(release)?.renderRef;
  if (!set || !isOld) return update;
  return `Convoy changes nothing on this cluster until the ReleaseSet's step rolls out the next revision. ${update}, ` +
    "then let that revision pass the step's gates";
}

function needsConfirmation(release: Release, effect: string, remedy: string): Blocked {
  const { namespace, name } = release.metadata;
  return new Blocked(
    "RestoreBlocked",
    `Restored from a backup that may be outdated; continuing would ${effect}. ${remedy}. To accept the change instead, run: ` +
      `kubectl annotate -n ${namespace} release ${name} ${RESTORE_CONFIRMED}=true`,
  );
}

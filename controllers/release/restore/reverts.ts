/** Finds the changes that Convoy made after a backup and that the restored Release would undo. @module */
import { getRestoreState, type Release, removeImageName, SPEC_FROM_BACKUP } from "../../../shared/api/mod.ts";
import { equalJson, isObject } from "../../../shared/base/json/mod.ts";
import {
  checkOwnership,
  desiredObject,
  dryRunApply,
  findSkipMarker,
  impersonation,
  isApplyNoOp,
  isOwnEntry,
} from "../../../shared/cluster/apply/mod.ts";
import { StatusError, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { isSyncHook } from "../../../shared/render/pipeline/mod.ts";
import { hasTtl } from "../../../shared/release/changes/finished_jobs.ts";
import { Blocked } from "../../../shared/release/common/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import { formatList } from "../../../shared/base/format/mod.ts";
import { activePin, getPinnedImage } from "../../../shared/api/state/mod.ts";
import type { Uses } from "../context.ts";
import { type ApplyItem, applyOverridesOrBlock, type DesiredState } from "../../../shared/release/desired/mod.ts";
import { findLive, isTransient } from "../../../shared/release/changes/live.ts";
import { createManifestFinder, loadStoredObjects } from "../../../shared/hub/mod.ts";

type RevertContext = Uses<"release" | "status" | "wallTime" | "client" | "target" | "signal">;

/**
 * A risk of continuing after a restore. `effect` is what would happen. `remedy` is how to avoid that, and is set only
 * if applying the current spec would not help.
 */
export interface Risk {
  effect: string;
  remedy?: string;
}

/**
 * Describes the objects that an apply would return to their state in the backup, or returns undefined if there are
 * none.
 *
 * Only fields that Convoy's field manager still owns are compared. Such a field has the value that Convoy last applied,
 * so the comparison needs no timestamps and ignores edits by other managers. A missing object always counts, because
 * nothing shows whether Convoy or a user deleted it.
 */
export async function describeReverts(
  ctx: RevertContext,
  state: DesiredState,
): Promise<Risk | undefined> {
  const { release, status, target, signal } = ctx;
  const { items, rendered } = state;
  const findOld = createManifestFinder(await loadBackupObjects(ctx, state), release);
  const isOutdated = hasSpecFromBackup(release);
  // The backup's spec.images may have another policy than the lost one, so a new selection can be a step back too.
  const selections = Object.entries(rendered.digest && rendered.images || {}).filter(([name]) =>
    !getPinnedImage(release, name)
  )
    .flatMap(([, revision]) => removeImageName(revision).split("@"));
  const isFromBackup = (value: unknown): boolean =>
    isOutdated || typeof value === "string" && selections.some((part) => value.includes(part));
  const reverted: string[] = [];
  const missing: ApplyItem[] = [];
  const moved: ApplyItem[] = [];
  const unreadable: ApplyItem[] = [];
  await forEachLimit(items, async (item) => {
    const found = await findLive(ctx, item, item.version).catch(ignoreRejection);
    if (!found) return void (found === null ? unreadable : missing).push(item);
    if (checkOwnership(found.live, release) === "other") return void moved.push(item);
    const old = findOld(item);
    if (!old && !isOutdated) return;
    const { live, resource } = found;
    const desired = desiredObject(item.object, release, resource);
    if (isApplyNoOp(live, desired, release, target)) return;
    const dryRun = await dryRunApply(target, resource, desired, release, { ...impersonation(release), signal, live })
      .catch(ignoreRejection);
    const versions = [old && desiredObject(old, release, resource), desired, live, dryRun?.result ?? desired];
    const paths = findRevertedPaths(live.metadata.managedFields?.find(isOwnEntry)?.fieldsV1, versions, isFromBackup);
    if (paths.length > 0) {
      reverted.push(`${formatObjectRef(item)} (${formatList([...new Set(paths.map(rendered.mask))])})`);
    }
  });
  if (reverted.length > 0) return { effect: `revert ${formatList(reverted.sort())} to the values in the backup` };
  // Deletion and retirement preserve objects such as namespaces and volumes.
  const removable = items.filter(({ kind }) => !/^(Namespace|PersistentVolume.*|CustomResourceDefinition)$/.test(kind));
  if (status.renderRef && missing.length >= removable.length && removable.some(findOld)) {
    return {
      effect: "install the application again, although its objects were removed",
      remedy: "Delete or retire the Release if the removal was intended",
    };
  }
  const nameApplied = (found: readonly ApplyItem[]): string | undefined => {
    const names = found.filter((item) =>
      isReportedAsApplied(ctx, state, item, isOutdated && findOld(item) !== undefined)
    ).map(formatObjectRef);
    return names.length > 0 ? formatList(names.sort()) : undefined;
  };
  const deleted = nameApplied(missing.filter((item) => !hasTtl(item)));
  if (deleted) return { effect: `create ${deleted} again, which may have been pruned after the backup` };
  // When every object is sent, the apply itself reports those that have another owner or cannot be read.
  if (state.plan.scope === "All") return undefined;
  const foreign = nameApplied(moved);
  if (foreign) return { effect: `claim ${foreign}, which another Release now owns` };
  const unknown = nameApplied(unreadable);
  if (!unknown) return undefined;
  return {
    effect: `apply ${unknown}, which Convoy cannot read from the cluster to check for later changes`,
    remedy: "Correct the permissions on the cluster and sync the Release",
  };
}

/** Whether a restored set has moved the Release to another revision from the same backup, as when a pin expires. */
export function hasSpecFromBackup({ metadata }: Release): boolean {
  return metadata.annotations?.[SPEC_FROM_BACKUP] === "true";
}

/** Returns the objects that the backup would apply. Requests that were made after the restore do not change them. */
async function loadBackupObjects(
  { release, wallTime, client }: RevertContext,
  { objects, rendered }: DesiredState,
): Promise<readonly Unstructured[]> {
  const { renderRef, requests } = getRestoreState(release) ?? {};
  // A pin does not follow the source, so all of its Render comes from the backup.
  const isOldPin = activePin(release, wallTime) && (!requests || equalJson(requests.pin, release.spec.pin));
  const stored = renderRef && !isOldPin ? await loadStoredObjects(renderRef, release, client) : undefined;
  const backup = { spec: { ...release.spec, ...requests }, status: { expired: release.status?.expired } };
  const overridden = applyOverridesOrBlock(stored ?? rendered.objects, backup, wallTime);
  return overridden instanceof Blocked ? objects : overridden.objects;
}

/**
 * Whether the restored status says that the object of this Render is on the cluster.
 * @param isOld whether the Render comes from the backup, whose active Render has the object too
 */
function isReportedAsApplied(
  { release, status }: RevertContext,
  { rendered }: DesiredState,
  item: ApplyItem,
  isOld: boolean,
): boolean {
  if (findSkipMarker(item.object) || isSyncHook(item.object)) return false;
  if (rendered.renderRef !== getRestoreState(release)?.renderRef) return isOld && status.renderRef !== undefined;
  const wave = status.waves?.find(({ wave }) => wave === item.wave);
  return wave ? wave.applied === wave.objects : status.renderRef === rendered.renderRef;
}

/** Returns null for a request that the cluster rejected permanently, which the apply reports. Rethrows other errors. */
function ignoreRejection(error: unknown): null {
  if (error instanceof StatusError && !isTransient(error)) return null;
  throw error;
}

/**
 * Returns the paths in `fields` (FieldsV1) that the apply would revert: it changes their live value, although their
 * desired value is the same as in the backup. List keys are omitted from the paths, because they could come from a
 * Secret.
 * @param versions the value at `path` in the backup, the desired object, the live object and the dry run's result
 * @param isFromBackup whether a desired value follows from the backup too. Any change since the backup then counts.
 */
function findRevertedPaths(
  fields: unknown,
  versions: unknown[],
  isFromBackup: (desired: unknown) => boolean,
  path = "",
): string[] {
  const [old, desired, live, result] = versions;
  if (!isObject(fields) || equalJson(live, result)) return [];
  const steps = Object.keys(fields).filter((step) => /^[fk]:/.test(step));
  if (steps.length === 0) {
    return equalJson(old, desired) || (isFromBackup(desired) && !equalJson(old, live)) ? [path] : [];
  }
  return steps.flatMap((step) =>
    findRevertedPaths(
      fields[step],
      versions.map((value) => getChild(value, step)),
      isFromBackup,
      step.startsWith("f:") ? `${path}.${step.slice(2)}` : `${path}[*]`,
    )
  );
}

function getChild(value: unknown, step: string): unknown {
  const name = step.slice(2);
  if (step.startsWith("f:")) return isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
  // A manifest can omit a defaulted key, such as a port's protocol.
  const keys = Object.entries(JSON.parse(name));
  return Array.isArray(value) ? value.find((item) => keys.every(([k, v]) => (item?.[k] ?? v) === v)) : undefined;
}

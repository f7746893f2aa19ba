/** Finds what a restored Release would undo of the changes that Convoy made after the backup. @module */
import { getRestoreState } from "../../../shared/api/mod.ts";
import { equalJson, isObject } from "../../../shared/base/json/mod.ts";
import {
  checkOwnership,
  desiredObject,
  dryRunApply,
  impersonation,
  isApplyNoOp,
  isOwnEntry,
} from "../../../shared/cluster/apply/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { Blocked } from "../common/blocked.ts";
import { forEachLimit } from "../common/concurrency.ts";
import { formatList, formatObjectRef } from "../common/format.ts";
import { activePin } from "../common/queries.ts";
import type { Uses } from "../context.ts";
import { applyOverrides } from "../desired/overrides.ts";
import type { DesiredState } from "../desired/select_render.ts";
import { findLive, isTransient } from "../hooks/live.ts";
import { createManifestFinder, loadStoredObjects } from "../../common/mod.ts";

/** What continuing would do, and how to avoid it if applying the current spec does not. */
export interface Risk {
  effect: string;
  remedy?: string;
}

/**
 * Describes the objects that would return to their state in the backup. A field that Convoy still manages has the value
 * that Convoy last applied, so this needs no clock and ignores drift.
 */
export async function describeReverts(
  ctx: Uses<"release" | "status" | "wallTime" | "client" | "target" | "signal">,
  { items, objects, rendered }: DesiredState,
): Promise<Risk | undefined> {
  const { release, status, wallTime, target, signal } = ctx;
  const active = getRestoreState(release)?.renderRef;
  // A pin does not follow the source, so all of its Render comes from the backup.
  const stored = active && !activePin(release, wallTime) && await loadStoredObjects(active, release, ctx.client);
  const overridden = stored && applyOverrides(stored, release, wallTime);
  const findOld = createManifestFinder(
    !overridden || overridden instanceof Blocked ? objects : overridden.objects,
    release,
  );
  const reverted: string[] = [];
  let missing = 0;
  await forEachLimit(items, async (item) => {
    const found = await findLive(ctx, item, item.version).catch(ignoreRejection);
    const old = findOld(item);
    if (found === undefined) missing++;
    if (!found || !old || checkOwnership(found.live, release) === "other") return;
    const { live, resource } = found;
    const desired = desiredObject(item.object, release, resource);
    if (isApplyNoOp(live, desired, release, target)) return;
    const dryRun = await dryRunApply(target, resource, desired, release, { ...impersonation(release), signal, live })
      .catch(ignoreRejection);
    const versions = [desiredObject(old, release, resource), desired, live, dryRun?.result ?? desired];
    const paths = findRevertedPaths(live.metadata.managedFields?.find(isOwnEntry)?.fieldsV1, versions);
    if (paths.length > 0) {
      reverted.push(`${formatObjectRef(item)} (${formatList([...new Set(paths.map(rendered.mask))])})`);
    }
  });
  if (reverted.length > 0) return { effect: `revert ${formatList(reverted.sort())} to the values in the backup` };
  // Deletion and retirement preserve objects such as namespaces and volumes.
  if (!status.renderRef || missing === 0) return undefined;
  const removable = items.filter(({ kind }) => !/^(Namespace|PersistentVolume.*|CustomResourceDefinition)$/.test(kind));
  const wasRemoved = missing >= removable.length && removable.some(findOld);
  if (!wasRemoved) return undefined;
  return {
    effect: "install the application again, although its objects were removed",
    remedy: "Delete or retire the Release if the removal was intended",
  };
}

/** A rejected request is left for the apply to report. */
function ignoreRejection(error: unknown): null {
  if (error instanceof StatusError && !isTransient(error)) return null;
  throw error;
}

/**
 * Returns the paths of the `fields` (FieldsV1) that the apply changes although their desired values are the same as in the
 * backup. List keys are omitted, because they are values and could come from a Secret.
 */
function findRevertedPaths(fields: unknown, versions: unknown[], path = ""): string[] {
  const [old, desired, live, result] = versions;
  if (!isObject(fields) || equalJson(live, result)) return [];
  const steps = Object.keys(fields).filter((step) => /^[fk]:/.test(step));
  if (steps.length === 0) return equalJson(old, desired) ? [path] : [];
  return steps.flatMap((step) =>
    findRevertedPaths(
      fields[step],
      versions.map((value) => getChild(value, step)),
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

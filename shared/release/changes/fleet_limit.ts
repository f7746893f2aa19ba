/** Implements `spec.hub.maxDelete`, which keeps one commit from uninstalling the Releases that a Release manages. @module */
import {
  explainDeletedSets,
  goesToHub,
  GROUP,
  hasPruneRequest,
  isReleaseSet,
  type Release,
  type ReleaseStatus,
} from "../../api/mod.ts";
import type { KubeObject } from "../../kube/client/mod.ts";
import { entryId, type EntryKey, formatObjectRef, managedEntries } from "../../status/inventory/mod.ts";
import { formatCount, formatList } from "../../base/format/mod.ts";
import { Blocked, POLL_MS } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { findUninstalls, type UninstallContext } from "./fleet_limit/find_uninstalls.ts";

const FLEET_KINDS: ReadonlySet<string> = new Set([
  ...["Release", "ReleaseSet", "Cluster"].map((kind) => `${GROUP}/${kind}`),
  "/Namespace",
]);

type LimitContext = Uses<"release" | "status" | "rendered">;

/** Whether the object counts toward `spec.hub.maxDelete`. */
export function isFleetObject(release: Release, { group = "", kind }: EntryKey): boolean {
  return goesToHub(release, group) && FLEET_KINDS.has(`${group}/${kind}`);
}

/**
 * Returns `Blocked` if the change affects more objects than the limit allows and has not been confirmed.
 * @param before the objects that the Release had, the base of a percentage
 */
export function checkFleetLimit(
  { release, status, rendered }: LimitContext,
  change: string,
  affected: readonly (EntryKey & { effect?: string })[],
  before: readonly EntryKey[],
): Blocked | undefined {
  const max = release.spec.hub?.maxDelete ?? 0;
  const total = before.filter((key) => isFleetObject(release, key)).length;
  if (!isOverLimit(affected.length, total, max) || isConfirmed(release, status)) return undefined;
  const names = formatList(affected.map((key) => formatObjectRef(key) + (key.effect ? ` (${key.effect})` : "")));
  const sets = affected.filter((key) => !key.effect && isReleaseSet(key));
  const risk = sets.length < affected.length ? ", which can uninstall their applications" : "";
  const kept = sets.length > 0 ? `. ${explainDeletedSets(sets)}` : "";
  return new Blocked(
    "PruneBlocked",
    `${rendered.revision} would ${change} ${formatCount(affected.length, "object")} in the hub, more than ` +
      `spec.hub.maxDelete: ${max} allows: ${names}. Restore them in the source, or ` +
      `run "convoy sync ${release.metadata.name} --confirm-prune" to proceed${risk}${kept}`,
  );
}

/** Like {@link checkUninstallingEdits}, but the caller decides how an edited Release is rendered. */
export async function checkEdits(
  ctx: LimitContext & UninstallContext,
  items: readonly ApplyItem[],
): Promise<Blocked | undefined> {
  const { release, status } = ctx;
  if (!release.spec.hub || isConfirmed(release, status)) return undefined;
  const { uninstalls, members } = await findUninstalls(ctx, items);
  const toKey = ({ kind = "Release", metadata: { namespace = "", name } }: KubeObject): EntryKey => ({
    group: GROUP,
    kind,
    namespace,
    name,
  });
  const before = managedEntries(ctx.inventory());
  const affected = uninstalls.map(({ object, cause }) => ({ ...toKey(object), effect: cause }));
  const total = [...before, ...members.map(toKey)];
  const blocked = checkFleetLimit(ctx, "retire or remove the deletion guards of", affected, total);
  if (!blocked) return undefined;
  // The same confirmation also allows this rollout's prune, so the message must list the objects to be pruned too.
  const ids = new Set(items.map(({ id }) => id));
  const stale = release.spec.prune ? before.filter((entry) => !ids.has(entryId(entry))) : [];
  const pruned = `. It also prunes ${formatCount(stale.length, "object")}: ${formatList(stale.map(formatObjectRef))}`;
  // The result depends on other objects, whose changes do not enqueue this Release.
  return new Blocked(blocked.reason, blocked.message + (stale.length > 0 ? pruned : ""), POLL_MS);
}

/**
 * Whether a prune exceeds the limit.
 *
 * @param count objects that would be deleted
 * @param before objects that the Release had before, the base of a percentage
 */
export function isOverLimit(count: number, before: number, max: Release["spec"]["maxPrune"]): boolean {
  if (max === undefined || count === 0) return false;
  return typeof max === "number" ? count > max : count * 100 > Number(max.replace("%", "")) * before;
}

/**
 * Whether a user has confirmed the prune of the current rollout. The confirmation is an annotation that identifies one
 * rollout, so it survives a restart and does not carry over to a later rollout.
 */
export function isConfirmed({ metadata }: Pick<Release, "metadata">, status: ReleaseStatus): boolean {
  return hasPruneRequest({ metadata }, status, "confirm");
}

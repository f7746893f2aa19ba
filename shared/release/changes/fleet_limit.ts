/** Implements `spec.hub.maxDelete`, which keeps one commit from uninstalling the Releases that a Release manages. @module */
import {
  goesToHub,
  GROUP,
  hasPruneRequest,
  isReleaseSet,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  type ReleaseStatus,
} from "../../api/mod.ts";
import { ifReadable, keyOf, type KubeObject } from "../../kube/client/mod.ts";
import { formatNamespaceFlag, isObservedApplication, nameRender } from "../../api/state/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { entryId, type EntryKey, formatObjectRef, managedEntries } from "../../status/inventory/mod.ts";
import { formatCount, formatList } from "../../base/format/mod.ts";
import { Blocked, POLL_MS } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { ApplyItem } from "../desired/mod.ts";
import { findCauses } from "./fleet_limit/find_causes.ts";
import { findUninstalls, predictChanges, type UninstallContext } from "./fleet_limit/find_uninstalls.ts";
import { isHubInput, loadFinder } from "./fleet_limit/hub_changes.ts";
import type { Uninstall } from "./fleet_limit/set_effect.ts";

export type { ApplyProgress } from "./fleet_limit/hub_changes.ts";

const FLEET_KINDS: ReadonlySet<string> = new Set([
  ...["Release", "ReleaseSet", "Cluster"].map((kind) => `${GROUP}/${kind}`),
  "/Namespace",
]);

const LOOSEN = "retire or remove the deletion guards of";

type LimitContext = Uses<"release" | "status" | "rendered">;
type Affected = EntryKey & { effect?: string };

/** Whether the object counts toward `spec.hub.maxDelete`. */
export function isFleetObject(release: Release, { group = "", kind }: EntryKey): boolean {
  return goesToHub(release, group) && FLEET_KINDS.has(`${group}/${kind}`);
}

/**
 * Filters out the ReleaseSets with `observeOnly` and the Releases of applications that Argo CD or Flux still deploys,
 * because removing them deletes nothing on a cluster. It reads their live specs from Convoy's API server.
 */
export async function omitObserving<T extends EntryKey>(
  { client }: Uses<"client">,
  entries: readonly T[],
): Promise<T[]> {
  const isObserving = await mapLimit(entries, async (entry) => {
    if (isReleaseSet(entry)) {
      return (await ifReadable(client.get<ReleaseSet>(RELEASE_SETS, entry)))?.spec.template.spec.observeOnly === true;
    }
    const child = entry.kind === "Release" ? await ifReadable(client.get<Release>(RELEASES, entry)) : undefined;
    return child !== undefined && isObservedApplication(child);
  });
  return entries.filter((_, index) => !isObserving[index]);
}

/**
 * Returns `Blocked` if the change affects more objects than the limit allows and has not been confirmed.
 * @param before the objects that the Release had, the base of a percentage
 */
export function checkFleetLimit(
  { release, status, rendered }: LimitContext,
  change: string,
  affected: readonly Affected[],
  before: readonly EntryKey[],
): Blocked | undefined {
  const max = release.spec.hub?.maxDelete ?? 0;
  const total = before.filter((key) => isFleetObject(release, key)).length;
  if (!isOverLimit(affected.length, total, max) || isConfirmed(release, status)) return undefined;
  const names = formatAffected(affected);
  return new Blocked(
    "PruneBlocked",
    `${nameRender({ release, status }, rendered)} would ${change} ${
      formatCount(affected.length, "object")
    } in the hub, more than ` +
      `spec.hub.maxDelete: ${max} allows: ${names}. Restore them in the source, or ` +
      `run "convoy sync ${release.metadata.name} --confirm-prune${
        formatNamespaceFlag(release)
      }" to proceed, which can uninstall their applications`,
  );
}

export type EditContext = LimitContext & UninstallContext;

export interface UnconfirmedEdits {
  blocked: Blocked;
  /** What each manifest that needs the confirmation would do, by entry ID. The others uninstall nothing. */
  causes: Map<string, string>;
}

/**
 * Returns the hold if the apply could uninstall too many Releases, whichever object and field causes that.
 * @param refused the IDs of the items that are not going to be applied
 */
export async function findUnconfirmedEdits(
  ctx: EditContext,
  items: readonly ApplyItem[],
  refused: ReadonlySet<string>,
): Promise<UnconfirmedEdits | undefined> {
  const { release, status } = ctx;
  if (!release.spec.hub || isConfirmed(release, status)) return undefined;
  const prediction = await predictChanges(ctx, items, refused);
  const { uninstalls, members } = await findUninstalls(ctx, prediction, prediction.changes);
  if (uninstalls.length === 0) return undefined;
  const toKey = ({ kind = "Release", metadata: { namespace = "", name } }: KubeObject): EntryKey => ({
    group: GROUP,
    kind,
    namespace,
    name,
  });
  const before = managedEntries(ctx.inventory());
  const toAffected = ({ object, cause }: Uninstall): Affected => ({ ...toKey(object), effect: cause });
  // The objects that the same change adds must not raise a percentage.
  const findApplied = await loadFinder(ctx, status.renderRef);
  const total = [...before.filter((entry) => !findApplied || findApplied(entry)), ...members.map(toKey)];
  const blocked = checkFleetLimit(ctx, LOOSEN, uninstalls.map(toAffected), total);
  if (!blocked) return undefined;
  // The same confirmation also allows this rollout's prune, so the message must list the objects to be pruned too.
  const ids = new Set(items.map(({ id }) => id));
  const stale = release.spec.prune ? before.filter((entry) => !ids.has(entryId(entry))) : [];
  const pruned = `. It also prunes ${formatCount(stale.length, "object")}: ${formatList(stale.map(formatObjectRef))}`;
  const found = await findCauses(ctx, prediction);
  const causes = new Map<string, string>();
  for (const item of items.filter((item) => isHubInput(ctx, item))) {
    const change = prediction.changes.get(item.kind, keyOf({ metadata: item }));
    const effects = change && found.get(change);
    if (effects) causes.set(item.id, `would ${LOOSEN} ${formatAffected(effects.map(toAffected))}`);
  }
  // The result depends on other objects, whose changes do not enqueue this Release.
  return { blocked: new Blocked(blocked.reason, blocked.message + (stale.length > 0 ? pruned : ""), POLL_MS), causes };
}

function formatAffected(affected: readonly Affected[]): string {
  return formatList(affected.map((key) => formatObjectRef(key) + (key.effect ? ` (${key.effect})` : "")));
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

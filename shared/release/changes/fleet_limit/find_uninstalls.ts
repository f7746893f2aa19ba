/** Finds the Releases that applying a Render to the hub can uninstall. @module */
import { DELETION_POLICY_ANNOTATION, type Release, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../api/mod.ts";
import { specContains } from "../../../api/releaseset/mod.ts";
import { isObject } from "../../../base/json/mod.ts";
import { keyOf } from "../../../kube/client/mod.ts";
import { HubChanges } from "../../../releaseset/resolve/mod.ts";
import type { ApplyItem } from "../../desired/mod.ts";
import { explainLoosenedGuard, hasGuard, setsGuard, toGuarded } from "./guards.ts";
import { type ChangeContext, listHubItems, listRemovals, predictChange, readLive } from "./hub_changes.ts";
import { explainEmptied, explainUninstall } from "./release_effect.ts";
import {
  canAffectGuards,
  canUninstall,
  findSetUninstalls,
  mightRead,
  type SetContext,
  type Uninstall,
} from "./set_effect.ts";

export type UninstallContext = ChangeContext & SetContext;

/** The live objects that an apply might affect. A set that the apply creates has no `before`. */
export interface Subjects {
  releases: Release[];
  sets: { key: string; before: ReleaseSet | undefined }[];
}

export interface PredictedChanges extends Subjects {
  changes: HubChanges;
}

/**
 * Compares each Release before and after the apply. That includes the Releases of ReleaseSets, and Releases that the
 * Render does not contain but whose sources, Clusters or values it changes. `members` are those of the compared sets.
 */
export async function findUninstalls(
  ctx: UninstallContext,
  { releases, sets }: Subjects,
  changes: HubChanges,
): Promise<{ uninstalls: Uninstall[]; members: Release[] }> {
  const uninstalls: Uninstall[] = [];
  const members: Release[] = [];
  const compared = new Set<string>();
  for (const { key, before } of sets) {
    const after = changes.get<ReleaseSet>("ReleaseSet", key)?.after ?? before;
    if (!after) continue;
    const found = await findSetUninstalls(ctx, changes, before, after);
    uninstalls.push(...found.uninstalls);
    for (const member of found.members) compared.add(keyOf(member));
    // A set's Releases count toward the base of a percentage only if the set can uninstall them. Otherwise, a harmless
    // edit of a large set would raise the limit.
    if (canUninstall(after) || found.uninstalls.length > 0) members.push(...found.members);
  }
  for (const live of releases) {
    const change = changes.get<Release>("Release", keyOf(live));
    if (!change && compared.has(keyOf(live))) continue;
    const after = change?.after ?? live;
    const cause = ctx.release.spec.render.convert
      ? await explainEmptied(ctx, live, after)
      : await explainUninstall(ctx, changes, live, live.spec, after.spec) ??
        explainLoosenedGuard(toGuarded(live), toGuarded(after));
    if (cause) uninstalls.push({ object: live, cause });
  }
  return { uninstalls, members };
}

/**
 * Returns the changes, with the live Releases and the sets that they might affect.
 * @param refused the IDs of the items that are not going to be applied
 */
export async function predictChanges(
  ctx: UninstallContext,
  items: readonly ApplyItem[],
  refused: ReadonlySet<string>,
): Promise<PredictedChanges> {
  const changes = new HubChanges();
  const isSubject = ({ kind }: { kind: string }): boolean => kind === "Release" || kind === "ReleaseSet";
  const hubItems = await listHubItems(ctx, items.filter(({ id }) => !refused.has(id)));
  for (const { item, isEdited } of hubItems.filter(({ item }) => isSubject(item))) {
    const isSet = item.kind === "ReleaseSet";
    const { spec, metadata } = item.object;
    const isRelevant = isAtRisk(spec) || (isObject(spec) && setsGuard(spec)) ||
      metadata.annotations?.[DELETION_POLICY_ANNOTATION] !== undefined;
    if (!isEdited && !isSet && !isRelevant) continue;
    const live = await readLive(ctx, item);
    // An unchanged manifest has an effect only if a user has changed one of its fields on the live object.
    const policy = metadata.annotations?.[DELETION_POLICY_ANNOTATION];
    const hasPolicy = policy === undefined || policy === live?.metadata.annotations?.[DELETION_POLICY_ANNOTATION];
    if (!isEdited && hasPolicy && specContains(live?.spec, spec)) continue;
    if (isSet || (live && (isRelevant || isAtRisk(live.spec) || hasGuard(toGuarded(live as unknown as Release))))) {
      changes.add(await predictChange(ctx, item, live));
    }
  }
  const releases = new Map(changes.list<Release>("Release").map(({ key, before }) => [key, before!]));
  const sets = new Map(
    changes.list<ReleaseSet>("ReleaseSet").map(({ key, before, after }) => [key, { before, after: after! }]),
  );

  const inputs = hubItems.flatMap(({ item, isEdited }) => isEdited && !isSubject(item) ? [item] : []);
  const removals = listRemovals(ctx, items).filter((change) => !isSubject(change));
  if (inputs.length + removals.length > 0) {
    const { client, signal } = ctx;
    const all = ctx.shard ? (await client.list<Release>(RELEASES, { signal })).items : ctx.releases.list();
    for (const release of all) {
      if (release.spec.allowEmpty && !release.metadata.deletionTimestamp) releases.set(keyOf(release), release);
    }
    for (const set of (await client.list<ReleaseSet>(RELEASE_SETS, { signal })).items) {
      if (!sets.has(keyOf(set))) sets.set(keyOf(set), { before: set, after: set });
    }
  }
  const atRisk = [...sets.values()].filter(({ before, after }) =>
    before !== after || canUninstall(after) || canAffectGuards(after)
  );
  if (releases.size + atRisk.length > 0) {
    for (const item of inputs) changes.add(await predictChange(ctx, item, await readLive(ctx, item)));
    for (const removal of removals) changes.add(removal);
  }
  if (changes.list().length === 0) return { changes, releases: [], sets: [] };
  const readers = atRisk.filter(({ after }) => mightRead(after, changes));
  return {
    changes,
    releases: [...releases.values()],
    sets: readers.map(({ before, after }) => ({ key: keyOf(after), before })),
  };
}

/** Whether the spec retires the Release or has `allowEmpty`. Without one of these, no change can uninstall it. */
function isAtRisk(spec: unknown): boolean {
  return isObject(spec) && (spec["desiredState"] === "Retired" || spec["allowEmpty"] === true);
}

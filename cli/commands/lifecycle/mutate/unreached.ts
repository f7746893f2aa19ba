/** Finds the mutated objects that a hook or an earlier wave keeps the active rollout from applying. @module */
import { activeRender, type Release, type ReleaseInventory, rollbackRender } from "../../../../shared/api/mod.ts";
import { equalJson } from "../../../../shared/base/json/mod.ts";
import { matchesMutationTarget } from "../../../../shared/cluster/apply/mod.ts";
import type { KubeClient } from "../../../../shared/kube/client/mod.ts";
import { formatObjectRef, managedEntries, recordedHooks } from "../../../../shared/status/inventory/mod.ts";
import { formatNames } from "../../../../shared/base/format/mod.ts";
import { readInventory } from "../../common/preview/compare.ts";
import { readHookState } from "../../../../shared/api/state/mod.ts";

type Mutation = NonNullable<Release["spec"]["mutations"]>[number];

const MAX_LISTED = 5;

/**
 * Returns a warning if the rollout has not reached all objects of the changed mutations.
 * @param current the Release before the change, if the user may read it
 */
export async function describeUnreached(
  client: KubeClient,
  current: Release | undefined,
  planned: Release,
  isDryRun = false,
): Promise<string | undefined> {
  const { metadata: { name }, status } = planned;
  if (!status?.waves?.some(({ applied, objects }) => applied < objects)) return undefined;
  // An unreadable inventory must not prevent a hotfix.
  const inventory = await readInventory(client, planned).catch(() => undefined);
  const changed = listChangedMutations(current, planned);
  const blocked = findBlockedWaves(planned, inventory);
  const names = managedEntries(inventory)
    .filter((entry) => !entry.stale && blocked.has(entry.wave ?? 0))
    .filter((entry) => changed.some(({ target }) => matchesMutationTarget(target, entry)))
    .map(formatObjectRef);
  if (inventory && names.length === 0) return undefined;
  const objects = inventory ? formatNames(names, MAX_LISTED) : "any object that the rollout has not reached";
  const cause = status.conditions?.find(({ type }) => type === "Applied")?.message;
  const previous = rollbackRender(status);
  const fix = previous
    ? `To deploy it now, run "convoy rollback ${name}", which applies ${previous.revision} with the mutations`
    : "There is no earlier successful Render to roll back to, so fix the hook or wave that blocks the rollout";
  return `the change ${isDryRun ? "would be" : "is"} stored, but NOT applied to ${objects} ` +
    `until the rollout gets past an unfinished hook or wave (${cause}). ${fix}`;
}

/** Returns the added and removed mutations, or all of them if the request repeats an earlier one. */
function listChangedMutations(current: Release | undefined, planned: Release): Mutation[] {
  const before = current?.spec.mutations ?? [];
  const after = planned.spec.mutations ?? [];
  const subtract = (a: Mutation[], b: Mutation[]): Mutation[] => a.filter((m) => !b.some((n) => equalJson(m, n)));
  const changed = [...subtract(after, before), ...subtract(before, after)];
  return changed.length > 0 ? changed : after;
}

/** Returns the waves with unapplied objects that wait for a hook or an earlier wave. */
function findBlockedWaves({ status }: Release, inventory: ReleaseInventory | undefined): Set<number> {
  const waves = status?.waves ?? [];
  const waitsForHook = recordedHooks(inventory).some((hook) =>
    (hook.phase === "PreApply" || hook.phase === "Sync") && hook.renderRef === activeRender(status)?.renderRef &&
    readHookState(hook).state !== "Succeeded"
  );
  const unfinished = Math.min(...waves.filter((w) => !w.finishedAt).map((w) => w.wave));
  // A wave that has not started waits for something that precedes it, even if no hook is recorded yet.
  const blocked = waves.filter((w) => w.applied < w.objects && (waitsForHook || w.wave > unfinished || !w.startedAt));
  return new Set(blocked.map((w) => w.wave));
}

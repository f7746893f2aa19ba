/** Triggers for the results of the drift and health loops. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { hasSucceeded, isActionRunning } from "../common/queries.ts";
import { driftChanged, healthChanged, healthMessagesChanged, hooksChanged } from "./predicates.ts";
import type { Trigger } from "./types.ts";

/** Message changes within this time cause one reconcile. */
const MESSAGE_DEBOUNCE_MS = 500;

/** Health, hook and drift results have priority, so that running rollouts finish before new ones start. */
export const onHealthChange: Trigger = ({ inventories }, enqueue) => [inventories.addHandler({
  onUpdate(old, inventory) {
    // A change in the number of entries is the controller's own write and gets no priority.
    const hasPriority = old.inventory?.length === inventory.inventory?.length;
    if (healthChanged(old, inventory)) enqueue.add(keyOf(inventory), hasPriority);
  },
  onDelete: (inventory) => enqueue.add(keyOf(inventory)),
})];

export const onHookChange: Trigger = ({ inventories }, enqueue) => [inventories.addHandler({
  onUpdate(old, inventory) {
    if (hooksChanged(old, inventory)) enqueue.add(keyOf(inventory), true);
  },
})];

export const onDriftChange: Trigger = ({ inventories, releases }, enqueue) => [inventories.addHandler({
  onUpdate(old, inventory) {
    const key = keyOf(inventory);
    if (releases.get(key)?.spec.drift.mode === "Correct" && driftChanged(old, inventory)) enqueue.add(key, true);
  },
})];

/** The conditions of an unfinished rollout or action quote the messages of unhealthy objects. */
export const onHealthMessageChange: Trigger = ({ inventories, releases, writer }, enqueue) => [inventories.addHandler({
  onUpdate(old, inventory) {
    const key = keyOf(inventory);
    const release = releases.get(key);
    if (!release || !isUnfinished(writer.writeCache.newest(release))) return;
    // A new state has enqueued the Release already.
    if (healthChanged(old, inventory) || hooksChanged(old, inventory)) return;
    if (healthMessagesChanged(old, inventory)) enqueue.addAfter(key, MESSAGE_DEBOUNCE_MS);
  },
})];

/** Enqueues the Releases that depend on results which became stale or current. */
export const onStalenessChange: Trigger = ({ heartbeats, releases }, enqueue) => {
  if (!heartbeats) return [];
  let before = new Map<string, string>();
  return [heartbeats.onChange(() => {
    const states = new Map<string, string>();
    for (const release of releases.list()) {
      if (!isUnfinished(release) && release.spec.drift.mode !== "Correct") continue;
      const key = keyOf(release);
      states.set(key, [heartbeats.describeStale("health", release), heartbeats.describeStale("drift", release)].join());
      if (states.get(key) !== before.get(key)) enqueue.add(key);
    }
    before = states;
  })];
};

function isUnfinished({ status = {} }: Release): boolean {
  return !hasSucceeded(status) || isActionRunning(status);
}

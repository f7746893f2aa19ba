/** Triggers for the results of the drift and health loops. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { keyOf } from "../../../shared/kube/client/mod.ts";
import { isActionRunning, isRolloutSucceeded } from "../../../shared/release/common/mod.ts";
import { driftChanged, healthChanged, healthMessagesChanged, hooksChanged, type Trigger } from "./predicates.ts";

/** Message changes within this time cause one reconcile. */
const MESSAGE_DEBOUNCE_MS = 500;

/** Health, hook and drift results have priority, so that running rollouts finish before new ones start. */
export const onInventoryChange: Trigger = ({ inventories, releases, writer }, enqueue) => [inventories.addHandler({
  onUpdate(old, inventory) {
    const key = keyOf(inventory);
    const release = releases.get(key);
    const needsCorrection = release?.spec.drift.mode === "Correct" && driftChanged(old, inventory);
    if (needsCorrection || hooksChanged(old, inventory)) return enqueue.add(key, true);
    // Render a Helm Release with `spec.observeOnly` again when its drift changes. Argo CD or Flux may have upgraded the
    // Helm release, and so changed the values that the chart generates, such as random passwords.
    if (release?.spec.observeOnly && release.spec.render.helm && driftChanged(old, inventory)) enqueue.add(key);
    // A change in the number of entries is the controller's own write and gets no priority.
    if (healthChanged(old, inventory)) return enqueue.add(key, old.inventory?.length === inventory.inventory?.length);
    // The conditions of an unfinished rollout or lifecycle action quote the messages of unhealthy objects.
    const quotesMessages = release && isUnfinished(writer.writeCache.newest(release));
    if (quotesMessages && healthMessagesChanged(old, inventory)) enqueue.addAfter(key, MESSAGE_DEBOUNCE_MS);
  },
  onDelete: (inventory) => enqueue.add(keyOf(inventory)),
})];

/**
 * Enqueues Releases when the results of the health or drift loop become stale or current again. Only Releases that act
 * on those results are affected: those with unfinished work, and those that correct drift.
 */
export const onStalenessChange: Trigger = ({ heartbeats, releases }, enqueue) => {
  if (!heartbeats) return [];
  let before = new Map<string, string>();
  return [heartbeats.onChange(() => {
    const states = new Map<string, string>();
    for (const release of releases.list()) {
      // Skip a Release without a status, because it is still queued. Its first reconcile checks by itself whether the
      // health and drift results are outdated.
      if (!release.status?.conditions) continue;
      if (!isUnfinished(release) && release.spec.drift.mode !== "Correct") continue;
      const key = keyOf(release);
      states.set(key, [heartbeats.describeStale("health", release), heartbeats.describeStale("drift", release)].join());
      if (states.get(key) !== before.get(key)) enqueue.add(key);
    }
    before = states;
  })];
};

function isUnfinished({ status = {} }: Release): boolean {
  return !isRolloutSucceeded(status) || isActionRunning(status);
}

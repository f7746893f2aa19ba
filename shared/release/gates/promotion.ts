/** Holds back a revision for which a gate of the Release's ReleaseSet has closed since the set wrote the spec. @module */
import { findSetHold } from "../../api/state/mod.ts";
import { Blocked } from "../common/mod.ts";
import type { Uses } from "../context.ts";
import type { PendingRollout } from "../desired/mod.ts";

/** A running rollout continues, and so does one of a Render that the Release is pinned to or rolls back to. */
export function checkPromotion(
  { release, peers }: Uses<"release" | "peers">,
  { plan, rendered }: PendingRollout,
): Blocked | undefined {
  if (plan.rollout !== "Start" || rendered.isFallback || rendered.digest === undefined) return undefined;
  const set = peers.sets?.findSet(release);
  const hold = set && findSetHold(set, release);
  if (!hold) return undefined;
  // This enqueues the Release when the set changes.
  peers.sets!.findSet(release, release);
  const message = `The rollout of ${rendered.revision} waits for ReleaseSet ${set.metadata.name}, whose ${hold}`;
  return new Blocked("WaitingForPromotion", message);
}

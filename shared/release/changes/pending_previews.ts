/** Determines whether a wait for a ReleaseSet will end by itself, or needs action from a user. @module */
import type { Release, ReleaseSet } from "../../api/mod.ts";
import { readAwaitedRevision } from "../../api/preview/mod.ts";
import { activePin, getRolloutCondition, hasUnrecordedInputs, listSteps } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { Uses } from "../context.ts";

/**
 * Whether the objects of the set's newest revision will become known, through a Render or a preview, without action
 * from a user.
 * @param member the set's Release, or undefined if the set has yet to create it
 */
export function isAboutToShow(
  { release, peers: { sets } }: Uses<"release" | "peers">,
  set: ReleaseSet,
  member: Release | undefined,
): boolean {
  const rollout = getRolloutCondition(set);
  if (set.spec.suspend || rollout?.status === "False" || hasUnrecordedInputs(set)) return false;
  const hasFailed = findCondition(member?.status?.conditions, "Applied")?.status === "False";
  if (hasFailed || (member && (member.spec.suspend || activePin(member)))) return false;
  const isUnread = sets!.sharesSource(set, release) && !sets!.hasReadSource(set, release);
  // A set creates previews only when its rollout pauses to wait, so they are still to come while it is progressing.
  if (isUnread || rollout?.reason === "Progressing") return true;
  if (!member || set.spec.strategy.commits === "Follow") return false;
  const newest = set.status?.revision;
  const awaited = readAwaitedRevision(member);
  if (awaited?.revision === newest) return !awaited?.preview;
  // The set writes its status before it announces the revision to the Release.
  return member.spec.desiredState === "Running" &&
    listSteps(set).some(({ step, pending }) => pending?.revision === newest && step === (awaited?.step ?? step));
}

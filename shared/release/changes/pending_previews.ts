/**
 * A Release may delay the deletion of an object, because a ReleaseSet's newest revision might take that object over.
 * The Release waits until it knows the objects of that revision. This module determines whether the wait will end by
 * itself, or needs action from a user.
 * @module
 */
import type { Release, ReleaseSet } from "../../api/mod.ts";
import { readAwaitedRevision } from "../../api/preview/mod.ts";
import { activePin, getRolloutCondition, hasUnrecordedInputs, listSteps } from "../../api/state/mod.ts";
import { findCondition } from "../../kube/controller/mod.ts";
import type { Uses } from "../context.ts";

/**
 * Whether Convoy will learn, without action from a user, which objects the set's newest revision contains. It learns
 * that when the set's Release renders the revision, either to deploy it or as a preview while it waits for its step.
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
  // A preview is a render of the revision for a Release whose step has not started. A set requests previews only once
  // its rollout has to wait, as for an approval. So a progressing rollout will still deploy or preview the revision.
  if (isUnread || rollout?.reason === "Progressing") return true;
  if (!member || set.spec.strategy.commits === "Follow") return false;
  const newest = set.status?.revision;
  const awaited = readAwaitedRevision(member);
  if (awaited?.revision === newest) return !awaited?.preview;
  // The Release's annotation does not name the newest revision yet. Return true if that revision is pending in the
  // Release's step. The set writes its own status first, and will annotate the Release next.
  return member.spec.desiredState === "Running" &&
    listSteps(set).some(({ step, pending }) => pending?.revision === newest && step === (awaited?.step ?? step));
}

/** Reads what a ReleaseSet has recorded about each of its clusters. @module */
import type { PassedContent, SetHistoryEntry, SetRecord } from "../../kinds/release_set_status.ts";
import type { Release, ReleaseSet } from "../../kinds/types.ts";
import { SET_ROLLOUT } from "../../metadata_keys.ts";
import { parseStepRevision, type StepPin } from "./promotion.ts";

/**
 * The maximum number of successful revisions that a set remembers for a cluster, as rollback targets. Revisions count
 * as one if they deploy the same content to that cluster.
 */
export const MAX_PASSES = 5;

export function findRecord({ status }: Pick<ReleaseSet, "status">, cluster: string): SetRecord | undefined {
  return status?.records?.find(({ clusters }) => Object.hasOwn(clusters, cluster));
}

/** Returns why a Release must not start to roll out the spec that its set gave it. */
export function findSetHold(set: Pick<ReleaseSet, "status">, { metadata, spec }: Release): string | undefined {
  const { hold } = findRecord(set, spec.cluster.name) ?? {};
  const update = parseStepRevision(metadata.annotations?.[SET_ROLLOUT]);
  return update && hold?.revisions.includes(update.revision) ? hold.message : undefined;
}

/**
 * Returns the sequence number after which a pin undoes a cluster's passes.
 * @param sequence that of the pinned revision, which a revert can have raised since it passed
 */
export function locatePin(pin: StepPin, passed: readonly PassedContent[], sequence = Infinity): number {
  return pin.rollbackTo ?? passed.find(({ revision }) => revision === pin.revision)?.last ?? sequence;
}

export function findLatestPass(passes: readonly (PassedContent | undefined)[]): PassedContent | undefined {
  return passes.reduce((latest, pass) => pass && pass.last > (latest?.last ?? -1) ? pass : latest, undefined);
}

/** Returns a history entry's message, and says which clusters did not get its revision. */
export function describeStepEntry({ message, otherRevisions = {}, omittedClusters }: SetHistoryEntry): string {
  const others = Object.entries(otherRevisions).map(([cluster, revision]) => `${cluster} got ${revision} instead`);
  if (omittedClusters) others.push(`${omittedClusters} more got another revision`);
  return [message, ...others].filter(Boolean).join("; ");
}

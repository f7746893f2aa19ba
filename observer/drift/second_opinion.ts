/** Asks whether the other tool has deployed the revision from which a converted Release's objects differ. @module */
import { parseCommit, type Release, RELEASES } from "../../shared/api/mod.ts";
import { DEPLOYER_GROUPS, isManualManager, parseOrigin } from "../../shared/api/state/mod.ts";
import { asStrings, getField, getString } from "../../shared/base/json_fields/mod.ts";
import { getLive } from "../../shared/cluster/apply/mod.ts";
import { getOwner, type Target } from "../../shared/cluster/target/mod.ts";
import { parseReleaseKey } from "../../shared/hub/mod.ts";
import { DiscoveryError, type KubeClient, StatusError, type Unstructured } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { EntryDrift } from "./condition.ts";

/** An ApplicationSet reports no revision, and polls Git every three minutes. */
const GENERATOR_LAG_MS = 300_000;

/** Whether an object is missing, or differs in a way that no edit by hand explains. */
export function hasUnexplainedDifference(checked: readonly EntryDrift[]): boolean {
  return checked.some(({ finding }) =>
    finding?.state === "Missing" ||
    (finding?.state === "Drifted" && !finding.changedBy?.some(({ manager }) => isManualManager(manager)))
  );
}

/**
 * Whether the tool reports the Release's revision as synced. The objects that apply the tool's object must have the root's
 * commit, or it may still have an earlier spec. An object that cannot be read on the Release's cluster confirms nothing.
 */
export async function isSyncedByTool(
  { client, target, now, signal }: { client: KubeClient; target: Target; now: number; signal: AbortSignal },
  release: Release,
): Promise<boolean> {
  const { spec: { convertedFrom }, status: { next, attemptedValuesRevision } = {} } = release;
  const rootKey = parseReleaseKey(getOwner(release)?.release ?? "");
  if (!convertedFrom || !next || !rootKey) return false;
  const isSynced = async (origin: ReturnType<typeof parseOrigin>, ...revisions: string[]): Promise<boolean> => {
    if (origin?.kind === "ApplicationSet") return now > Date.parse(next.time) + GENERATOR_LAG_MS;
    const group = DEPLOYER_GROUPS.get(origin?.kind ?? "");
    const resource = group && await target.resourceFor({ group, kind: origin!.kind });
    const live = resource && await getLive(target, resource, origin!, signal);
    return !!live && revisions.every((revision) => reportsSynced(live, revision));
  };
  try {
    if (!await isSynced(convertedFrom, next.revision, ...attemptedValuesRevision ? [attemptedValuesRevision] : [])) {
      return false;
    }
    const root = await client.get<Release>(RELEASES, rootKey, { signal });
    for (const parent of convertedFrom.parents ?? []) {
      if (!await isSynced(parseOrigin(parent), root.status?.source?.revision ?? "")) return false;
    }
    return true;
  } catch (error) {
    if (error instanceof StatusError || error instanceof DiscoveryError) return false;
    throw error;
  }
}

/** @param revision a commit as `BRANCH@sha1:HASH`, or a chart or an artifact as `VERSION@DIGEST` */
export function reportsSynced(object: Unstructured, revision: string): boolean {
  // Flux appends an abbreviated commit or digest to the version of a chart.
  const hash = parseCommit(revision)?.slice(0, 12);
  const isSame = (reported: string): boolean =>
    hash !== undefined && (reported.includes(hash) || revision.startsWith(`${reported}@`));
  if (object.kind === "Application") {
    const sync = getField(object, "status", "sync");
    return getString(sync, "status") === "Synced" &&
      [getString(sync, "revision"), ...asStrings(getField(sync, "revisions"))].some(isSame);
  }
  const ready = findCondition((object as unknown as Release).status?.conditions, "Ready");
  const field = object.kind === "HelmRelease" ? "lastAttemptedRevision" : "lastAppliedRevision";
  return ready?.status === "True" && getField(object, "status", "observedGeneration") === object.metadata.generation &&
    isSame(getString(object, "status", field));
}

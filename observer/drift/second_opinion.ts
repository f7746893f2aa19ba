/** Asks whether the other tool has deployed the revision from which a converted Release's objects differ. @module */
import { parseCommit, type Release, RELEASES, shortenRevisions } from "../../shared/api/mod.ts";
import {
  DEPLOYER_GROUPS,
  isManualManager,
  parseOrigin,
  SYNCED_BY_TOOL,
  TOOL_NAMES,
} from "../../shared/api/state/mod.ts";
import { asStrings, getField, getString } from "../../shared/base/json_fields/mod.ts";
import { getLive } from "../../shared/cluster/apply/mod.ts";
import { getOwner, type Target } from "../../shared/cluster/target/mod.ts";
import { parseReleaseKey } from "../../shared/hub/mod.ts";
import { DiscoveryError, type KubeClient, StatusError, type Unstructured } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { EntryDrift } from "./condition.ts";

/**
 * The progress of Argo CD or Flux with a revision:
 * - `Synced`: The tool reports the revision as synced.
 * - `Behind`: The tool has not tried to deploy the revision.
 * - `Unknown`: The tool has tried but does not report the revision as synced, or Convoy cannot read the tool's state.
 */
type ToolProgress = "Synced" | "Behind" | "Unknown";

/** An ApplicationSet reports no revision, and polls Git every three minutes. */
const GENERATOR_LAG_MS = 300_000;

/**
 * Returns a message that names the likely cause of a disagreement: Convoy finds that the live objects differ from its
 * rendered manifests, but Argo CD or Flux reports the same revision as synced.
 */
export function explainDifference({ spec }: Release, checked: readonly EntryDrift[]): string {
  const { tool, kind, namespace, name } = spec.convertedFrom!;
  const report = `${TOOL_NAMES[tool]} ${SYNCED_BY_TOOL}`;
  if (!hasUnexplainedDifference(checked)) return report;
  if (kind !== "HelmRelease") return `${report}, so the conversion is probably wrong`;
  return `${report}, but does not render a chart again when the cluster changes, for example when it gets a new API. ` +
    `Run "flux reconcile helmrelease ${name} -n ${namespace} --force". If the difference stays, the conversion is ` +
    "probably wrong";
}

/**
 * Returns a message that says that the cluster differs from the Release's revision. Use it if Argo CD or Flux does not
 * report that revision as synced either.
 */
export function explainUnsynced({ spec, status }: Release, checked: readonly EntryDrift[], isBehind: boolean): string {
  const { revision } = status!.next!;
  const name = spec.source.git
    ? `commit ${(parseCommit(revision) ?? revision).slice(0, 7)}`
    : `revision ${shortenRevisions(revision)}`;
  const isAwaited = isBehind && hasUnexplainedDifference(checked);
  const tool = TOOL_NAMES[spec.convertedFrom!.tool];
  return `The cluster differs from ${name}${isAwaited ? `, which ${tool} has yet to deploy` : ""}`;
}

/** Whether an object is missing, or differs in a way that no edit by hand explains. */
function hasUnexplainedDifference(checked: readonly EntryDrift[]): boolean {
  return checked.some(({ finding }) =>
    finding?.state === "Missing" ||
    (finding?.state === "Drifted" && !finding.changedBy?.some(({ manager }) => isManualManager(manager)))
  );
}

/**
 * Reads whether Argo CD or Flux reports the Release's revision as synced. It checks the object that the Release was
 * converted from, such as an Application.
 *
 * The object's parents, such as an app of apps, must also have synced the commit that Convoy converted. Otherwise the
 * object may still have an earlier spec. The result is `Unknown` if one of these objects cannot be read on the
 * Release's cluster.
 */
export async function readToolProgress(
  { client, target, now, signal }: { client: KubeClient; target: Target; now: number; signal: AbortSignal },
  release: Release,
): Promise<ToolProgress> {
  const { spec: { convertedFrom }, status: { next, attemptedValuesRevision } = {} } = release;
  const rootKey = parseReleaseKey(getOwner(release)?.release ?? "");
  if (!convertedFrom || !next || !rootKey) return "Unknown";
  const read = async (origin: ReturnType<typeof parseOrigin>, ...revisions: string[]): Promise<ToolProgress> => {
    if (origin?.kind === "ApplicationSet") return now > Date.parse(next.time) + GENERATOR_LAG_MS ? "Synced" : "Unknown";
    const group = DEPLOYER_GROUPS.get(origin?.kind ?? "");
    const resource = group && await target.resourceFor({ group, kind: origin!.kind });
    const live = resource && await getLive(target, resource, origin!, signal);
    if (!live) return "Unknown";
    if (revisions.every((revision) => reportsSynced(live, revision))) return "Synced";
    return revisions.every((revision) => hasDeployed(live, revision)) ? "Unknown" : "Behind";
  };
  try {
    const own = await read(convertedFrom, next.revision, ...attemptedValuesRevision ? [attemptedValuesRevision] : []);
    if (own !== "Synced") return own;
    const root = await client.get<Release>(RELEASES, rootKey, { signal });
    for (const parent of convertedFrom.parents ?? []) {
      const progress = await read(parseOrigin(parent), root.status?.source?.revision ?? "");
      if (progress !== "Synced") return progress;
    }
    return "Synced";
  } catch (error) {
    if (error instanceof StatusError || error instanceof DiscoveryError) return "Unknown";
    throw error;
  }
}

function createMatcher(revision: string): (reported: string) => boolean {
  // Flux appends an abbreviated commit or digest to the version of a chart.
  const hash = parseCommit(revision)?.slice(0, 12);
  return (reported) => hash !== undefined && (reported.includes(hash) || revision.startsWith(`${reported}@`));
}

/** Whether Argo CD or Flux has synced the revision, or at least tried to in its last attempt. */
function hasDeployed(object: Unstructured, revision: string): boolean {
  const result = getField(object, "status", "operationState", "syncResult");
  return reportsSynced(object, revision) || [
    getString(result, "revision"),
    ...asStrings(getField(result, "revisions")),
    getString(object, "status", "lastAttemptedRevision"),
  ].some(createMatcher(revision));
}

/**
 * Whether an Argo CD or Flux object reports the revision as synced.
 * @param revision a commit as `BRANCH@sha1:HASH`, or a chart or an artifact as `VERSION@DIGEST`
 */
export function reportsSynced(object: Unstructured, revision: string): boolean {
  const isSame = createMatcher(revision);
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

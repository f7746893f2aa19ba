/** The result of `convoy status NAME`. @module */
import {
  type ConvertedFrom,
  describeRemediation,
  getClusterRef,
  getSourceRef,
  parseCommit,
  type ReleaseStatus,
} from "../../shared/api/mod.ts";
import {
  awaitsFirstPush,
  type Deployer,
  describeCommit,
  describeFailure,
  describeFailureOrigin,
  describeFirstPush,
  describeOrigin,
  describePartialApply,
  explainHolds,
  type Failure,
  type Flag,
  formatDeployer,
  formatVersionChange,
  hasError,
  isEffectOfFailure,
  isExplainedBy,
  isMigrating,
  type LastChange,
  listFailures,
  listStateWords,
  listWarnings,
  type NextStep,
  type OverallState,
  readAppliedName,
  readChart,
  readDeployer,
  readImages,
  readLastChange,
  type ShownCondition,
  summarizeRelease,
  TOOL_NAMES,
} from "../../shared/api/state/mod.ts";
import type { Sources } from "../../shared/relations/mod.ts";
import { entryId, formatObjectRef, managedEntries } from "../../shared/status/inventory/mod.ts";
import { formatRows } from "../common/output.ts";
import {
  countFollowedApplications,
  type FollowedApplications,
  formatFollowedApplications,
} from "./followed_applications.ts";
import { formatNextSteps, type NamespaceFlag, suggestManualSteps, suggestNextSteps } from "./next_steps.ts";
import { isUnhealthy, type ReleaseDetails, type ShownHook, type ShownObject } from "./objects.ts";

export interface ReleaseReport {
  namespace: string;
  name: string;
  state: OverallState;
  flags: Flag[];
  /**
   * The recorded errors that explain why the Release's state is Failing or Uncompared. The list is empty in other
   * states. Uncompared means that Argo CD or Flux deploys the application, and Convoy cannot compare its manifests with
   * the cluster.
   */
  failures: Failure[];
  cluster: string;
  source: string;
  convertedFrom?: ConvertedFrom | undefined;
  /** Which tool deploys the application now. Set only if the Release was converted from an Argo CD or Flux object. */
  deployer?: Deployer & { name: string } | undefined;
  /** For a root that follows another tool, its tool and cluster, and its children. */
  follows?: string | undefined;
  applications?: FollowedApplications | undefined;
  revision?: string | undefined;
  /**
   * The commit that last changed the deployed manifests. Set only if `revision` is a later commit that left them
   * unchanged.
   */
  namedRevision?: string | undefined;
  /** For an observing Release, the revision that the cluster is compared with, and the last change of its Render. */
  observedRevision?: string | undefined;
  lastChange?: LastChange | undefined;
  valuesRevision?: string | undefined;
  /** `NAME:TAG@DIGEST` of each followed image, by name. */
  followedImages?: Record<string, string> | undefined;
  versions?: ReleaseStatus["versions"];
  /** The chart and the images as text, with what an unfinished or failed rollout changes. */
  chart?: string | undefined;
  images?: string | undefined;
  /** Overrides that make the Release differ from its source. */
  notes: string[];
  /** Input that has no effect. */
  warnings: string[];
  /** The number of objects that count as healthy although no health rule recognizes their status. */
  unverified: number;
  conditions: ShownCondition[];
  /** The objects that are unhealthy or have drifted, failures first. */
  objects: ShownObject[];
  /** The hooks that have not succeeded. */
  hooks: ShownHook[];
  next: NextStep[];
}

const MAX_OBJECTS = 20;

export function buildReleaseReport(
  details: ReleaseDetails,
  sourceState: Sources | undefined,
  flag: NamespaceFlag,
  applications?: FollowedApplications,
): ReleaseReport {
  const { release, conditions, objects, hooks } = details;
  const overview = summarizeRelease(details.state);
  const { overall, cause, flags } = overview;
  const { metadata: { namespace = "", name }, spec, status = {} } = release;
  const source = getSourceRef(release);
  const qualify = (key: { namespace: string; name: string }): string =>
    key.namespace === namespace ? key.name : `${key.namespace}/${key.name}`;
  const { git, oci, chart } = spec.source;
  const { convert } = spec.render;
  const holds = explainHolds(details.state);
  const takeover = spec.convertedFrom || overall === "Failing"
    ? undefined
    : conditions.find(({ reason }) => reason === "ObserveOnly");
  const steps = [
    ...conditions.flatMap(({ type, message }) =>
      type === "Healthy" ? suggestManualSteps(message, spec.cluster.name) : []
    ),
    ...[cause, takeover].flatMap((condition) => condition ? suggestNextSteps(release, condition, flag) : []),
    ...(applications?.problems ?? []).slice(0, 1).map((first) => ({
      command: `convoy status ${first.name}${flag(namespace)}`,
      purpose: "show the details of an application",
    })),
    // Ending a pin would bring back the revision that it avoids, which is no fix for a failure.
    ...holds.flatMap(({ end }) =>
      end && overall !== "Failing" && overall !== "Drifted" ? { ...end, command: end.command + flag(namespace) } : []
    ),
  ];
  const images = formatVersionChange(readImages(release), ", ") || undefined;
  const partial = isEffectOfFailure("Behind", overview) && describePartialApply(release);
  const remediation = describeRemediation(release);
  // Their health is unknown only because a failed rollout has neither reached nor deleted them.
  const unaffected = new Set(
    managedEntries(details.inventory).filter((entry) => entry.stale || entry.state === "Healthy").map(entryId),
  );
  const rank = ({ health }: ShownObject): number => health === "Degraded" ? 0 : health === "Healthy" ? 2 : 1;
  const named = readAppliedName(release);
  return {
    namespace,
    name,
    state: overall,
    flags,
    failures: hasError(overall) ? listFailures(release, cause) : [],
    cluster: qualify(getClusterRef(release)),
    source: `${source.resource.kind} ${qualify(source)}, ${
      git ? `path ${git.path}` : chart ? `chart ${chart.name} ${chart.version}` : `artifact ${oci?.repository}`
    }`,
    convertedFrom: spec.convertedFrom,
    deployer: isMigrating(release) ? { ...readDeployer(release), name: formatDeployer(release) } : undefined,
    follows: convert && `${TOOL_NAMES[convert.tool]} on Cluster ${convert.cluster.name}`,
    applications,
    revision: status.source?.revision,
    ...!spec.observeOnly && named !== status.source?.revision && { namedRevision: named },
    ...spec.observeOnly && { observedRevision: status.next?.revision, lastChange: readLastChange(release) },
    valuesRevision: status.source?.valuesRevision,
    followedImages: status.source?.images,
    versions: status.versions,
    chart: formatVersionChange(readChart(release)) || undefined,
    images: images && !status.observedSince && objects.some((o) => o.hasChangedImage)
      ? `${images} (deployed, but changed on the cluster)`
      : images,
    notes: [
      ...(sourceState?.pauseWarning ? [sourceState.pauseWarning] : []),
      ...(remediation ? [remediation] : []),
      ...holds.filter(({ hold }) => !isEffectOfFailure(hold, overview)).map(({ message }) => message),
      ...partial ? [partial] : [],
      ...awaitsFirstPush(release) ? [describeFirstPush(release)] : [],
    ],
    warnings: listWarnings(release),
    unverified: status.healthSummary?.unverified ?? 0,
    conditions,
    objects: objects.filter((o) =>
      isUnhealthy(o) || o.sync === "Missing" || o.health === "Unknown" && o.message && !unaffected.has(entryId(o)) ||
      o.sync === "Drifted"
    ).sort((a, b) => rank(a) - rank(b)),
    hooks: hooks.filter((hook) => hook.state !== "Succeeded"),
    next: steps.filter(({ command }, index) => steps.findIndex((step) => step.command === command) === index),
  };
}

/** @param wide lists all objects instead of the first ones */
export function formatReleaseReport(report: ReleaseReport, wide: boolean): string {
  const { hooks, next, convertedFrom, applications, observedRevision, lastChange } = report;
  // The conditions of a working root only count the Releases and sources that it has applied.
  const conditions = applications && report.state === "Ready" && !wide ? [] : report.conditions;
  const objects = wide ? report.objects : report.objects.slice(0, MAX_OBJECTS);
  const omitted = report.objects.length - objects.length;
  const getMessage = (one: ShownCondition): string =>
    !wide && isExplainedBy(report.failures, one) ? "See the cause above" : one.message;
  const table = (head: string[], rows: string[][]): string => rows.length > 0 ? formatRows([head, ...rows]) : "";
  return [
    formatRows([
      ["Release:", `${report.namespace}/${report.name}`],
      ...applications ? [["Applications:", countFollowedApplications(applications)]] : [],
      ["State:", listStateWords({ overall: report.state, flags: report.flags }).join()],
      ...report.failures.flatMap((failure) => {
        const origin = describeFailureOrigin(failure);
        return [["Cause:", describeFailure(failure)], ...origin ? [["", origin]] : []];
      }),
      ...convertedFrom ? [["Origin:", describeOrigin(convertedFrom)]] : [],
      ...report.deployer ? [["Deployed by:", report.deployer.name]] : [],
      report.follows ? ["Follows:", report.follows] : ["Cluster:", report.cluster],
      ["Source:", report.source],
      observedRevision
        ? ["Compared with:", observedRevision]
        : ["Revision:", report.namedRevision ?? report.revision ?? "<none>"],
      ...report.namedRevision ? [["Unchanged up to:", report.revision!]] : [],
      ...lastChange?.revision ? [["Changed:", describeChange(lastChange)]] : [],
      ...(report.valuesRevision ? [["Values:", report.valuesRevision]] : []),
      ...Object.entries(report.followedImages ?? {}).map(([name, revision]) => ["Follows:", `${name} ${revision}`]),
      ...(report.chart ? [["Chart:", report.chart]] : []),
      ...(report.images ? [["Images:", report.images]] : []),
      ...report.notes.map((note) => ["Note:", note]),
      ...(convertedFrom?.blockers ?? []).map(({ message }) => ["Cannot switch:", message]),
      ...(convertedFrom?.differences ?? []).map((difference) => ["Difference:", difference]),
      ...report.warnings.map((warning) => ["Warning:", warning]),
      ...(report.unverified > 0 ? [["Unverified:", describeUnverified(report.unverified)]] : []),
    ]),
    applications && formatFollowedApplications(applications, wide),
    table(
      ["CONDITION", "STATUS", "REASON", "MESSAGE"],
      conditions.map((c) => [c.type, c.status, c.reason, getMessage(c)]),
    ),
    table(["HOOK", "PHASE", "STATE", "CAUSE"], hooks.map((h) => [formatObjectRef(h), h.phase, h.state, h.message])),
    table(
      ["OBJECT", "HEALTH", "SYNC", "CAUSE"],
      objects.map((o) => [formatObjectRef(o), o.health, o.sync, o.message]),
    ) +
    (omitted > 0 ? `\nand ${omitted} more; -o wide lists all` : ""),
    formatNextSteps(next),
  ].filter(Boolean).join("\n\n");
}

function describeChange({ time, revision = "", ...commit }: LastChange): string {
  return `${time}, with ${describeCommit({ sha: parseCommit(revision) ?? revision, ...commit })}`;
}

function describeUnverified(count: number): string {
  const subject = count === 1 ? "1 object counts" : `${count} objects count`;
  return `${subject} as healthy, although no health rule recognizes the status; a HealthRule can verify it`;
}

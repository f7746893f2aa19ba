/** Reads how a following root's applications compare with the cluster, and formats that as one screen. @module */
import {
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  type Release,
  RELEASES,
} from "../../shared/api/mod.ts";
import { isCurrent, readReleaseState, summarizeRelease } from "../../shared/api/state/mod.ts";
import { formatCount, formatNames, shortenMessage } from "../../shared/base/format/mod.ts";
import { OWNER_LABEL } from "../../shared/cluster/target/mod.ts";
import type { KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { listAll } from "../common/list_all.ts";
import { listNeededSecrets } from "./secrets.ts";

const MAX_LINES = 3;
const MAX_MESSAGE = 200;

/** What needs a person, in the order in which to fix it. */
const CAUSES = {
  Secret: "Need a Secret on the hub",
  Cluster: "Deploy to a cluster that is not registered",
  Conversion: "Cannot be converted",
  Failure: "Cannot be compared",
  Differing: "Differ from the cluster",
  Unhealthy: "Are unhealthy",
  Difference: "Would behave differently under Convoy",
  Pending: "Are not compared yet",
} as const;

interface Finding {
  cause: keyof typeof CAUSES;
  /** Applications with the same detail share a line. */
  detail: string;
}

export interface Application {
  name: string;
  isMatching: boolean;
  findings: Finding[];
}

export interface Children {
  releases: Release[];
  /** Of all three kinds, which have the same conditions. */
  sources: GitRepository[];
}

export async function listChildren({ client, namespace }: ApiConnection, root: Release): Promise<Children> {
  const labelSelector = `${OWNER_LABEL}=${root.metadata.uid}`;
  const list = async <T extends KubeObject>(resource: Resource): Promise<T[]> =>
    (await Array.fromAsync(listAll<T>(client, resource, { namespace, labelSelector })))
      .filter(({ metadata }) => !metadata.deletionTimestamp).map((item) => ({ ...item, kind: resource.kind }));
  const sources = await Promise.all([GIT_REPOSITORIES, HELM_REGISTRIES, OCI_REGISTRIES].map(list<GitRepository>));
  return { releases: await list<Release>(RELEASES), sources: sources.flat() };
}

/** @param missing what to say about each Secret that the hub lacks, by its name */
export function assessApplications(
  { releases, sources }: Children,
  missing: ReadonlyMap<string, string>,
): Application[] {
  const byKey = new Map(sources.map((source) => [`${source.kind}/${source.metadata.name}`, source]));
  return releases.map((release) => {
    const { resource, name } = getSourceRef(release);
    const { convertedFrom } = release.spec;
    const finding = findProblem(release, byKey.get(`${resource.kind}/${name}`), missing);
    const { conditions } = readReleaseState(release);
    const isCompared = !finding || finding.cause === "Differing";
    const findings: Finding[] = [
      ...finding ? [finding] : [],
      ...!finding && conditions.Healthy.current?.status === "False"
        ? [{ cause: "Unhealthy", detail: "" } as const]
        : [],
      ...(isCompared && convertedFrom?.differences || []).map((detail) => ({ cause: "Difference", detail } as const)),
    ];
    return { name: release.metadata.name, isMatching: !finding, findings };
  });
}

/** Returns undefined if the Release matches its cluster. */
function findProblem(
  release: Release,
  source: GitRepository | undefined,
  missing: ReadonlyMap<string, string>,
): Finding | undefined {
  const { convertedFrom, cluster } = release.spec;
  if (convertedFrom?.error) return { cause: "Conversion", detail: convertedFrom.error };
  const state = readReleaseState(release);
  const { flags } = summarizeRelease(state);
  if (flags.includes("Matching")) return undefined;
  if (flags.includes("Differing")) return { cause: "Differing", detail: "" };
  const { Applied: { current: applied }, InSync: { current: inSync } } = state.conditions;
  // A switched Release has neither flag.
  if (!release.spec.observeOnly && applied?.status === "True" && inSync && inSync.status !== "Unknown") {
    return inSync.status === "True" ? undefined : { cause: "Differing", detail: "" };
  }
  if (applied?.reason === "ClusterNotFound") {
    return { cause: "Cluster", detail: `convoy cluster add CONTEXT --name ${cluster.name}` };
  }
  const lacking = [release, ...source ? [source] : []].flatMap(listNeededSecrets).find(([name]) => missing.has(name));
  if (lacking) return { cause: "Secret", detail: missing.get(lacking[0])! };
  const ready = findCondition(source?.status?.conditions, "Ready");
  // The source has yet to be fetched, or to see a Secret that was just copied.
  const awaitsSource = source && (!isCurrent(ready, source) || ready!.status === "Unknown" ||
    (ready!.reason === "SecretMissing" && listNeededSecrets(source).length > 0));
  const isBlocked = applied?.status === "False" || ["ClusterUnreachable", "Suspended"].includes(applied?.reason ?? "");
  if (isBlocked && !awaitsSource) {
    // A GitRepository's own message is shorter. That of a registry can be about another chart.
    const isFetch = applied!.reason === "SourceFailed" && source?.kind === "GitRepository" && ready?.status === "False";
    const { reason, message } = isFetch ? ready : applied!;
    return { cause: "Failure", detail: `${reason}: ${message}` };
  }
  const isUnknown = applied?.reason === "ObserveOnly" && inSync && !["Pending", "NotChecked"].includes(inSync.reason);
  return isUnknown
    ? { cause: "Failure", detail: `${inSync.reason}: ${inSync.message}` }
    : { cause: "Pending", detail: "" };
}

export function countPending(applications: readonly Application[]): number {
  return applications.filter(({ findings }) => findings[0]?.cause === "Pending").length;
}

export function formatApplications(applications: readonly Application[]): string {
  const matching = applications.filter(({ isMatching }) => isMatching).length;
  const lines = [`Applications that match the cluster: ${matching} of ${applications.length}`];
  const all = applications.flatMap(({ name, findings }) => findings.map((finding) => ({ name, ...finding })));
  for (const [cause, title] of Object.entries(CAUSES)) {
    const found = all.filter((finding) => finding.cause === cause);
    if (found.length === 0) continue;
    const groups = [...Map.groupBy(found, ({ detail }) => detail)].sort(([, a], [, b]) => b.length - a.length);
    const describe = ([detail, members]: typeof groups[number]): string =>
      formatNames(members.map(({ name }) => name), detail ? 2 : 5) +
      (detail && `: ${shortenMessage(detail.replace(/\s+/g, " "), MAX_MESSAGE)}`);
    const heading = `${title} (${new Set(found.map(({ name }) => name)).size}):`;
    if (groups[0]![0] === "") lines.push(`${heading} ${describe(groups[0]!)}`);
    else lines.push(heading, ...groups.slice(0, MAX_LINES).map((group) => `  ${describe(group)}`));
    if (groups.length > MAX_LINES) lines.push(`  and ${formatCount(groups.length - MAX_LINES, "other cause")}`);
  }
  return lines.join("\n");
}

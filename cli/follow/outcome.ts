/** Reads how a following root's applications compare with the cluster, and formats that as one screen. @module */
import {
  type ConvertedFrom,
  formatOrigin,
  getSourceRef,
  GIT_REPOSITORIES,
  type GitRepository,
  HELM_REGISTRIES,
  OCI_REGISTRIES,
  type Release,
  RELEASES,
} from "../../shared/api/mod.ts";
import {
  classifyApplication,
  DEPLOYER_GROUPS,
  getSwitchCommands,
  isCurrent,
  nameApplications,
  NO_DEPLOYER,
  type Observation,
  omitConversionSubject,
  readReleaseState,
  SECRET_UNREADABLE,
} from "../../shared/api/state/mod.ts";
import { formatCount, formatNames, replaceWord, shortenMessage } from "../../shared/base/format/mod.ts";
import { OWNER_LABEL } from "../../shared/cluster/target/mod.ts";
import { isKubeMessage, type KubeObject, type Resource } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { listAll } from "../common/list_all.ts";
import { listNeededSecrets } from "./secrets.ts";

const MAX_LINES = 3;
const MAX_MESSAGE = 200;

/** What needs a person, in the order in which to fix it. */
const CAUSES = {
  Stopped: "Are deployed by neither tool, because an unfinished convoy switch has stopped them in Argo CD or Flux",
  Secret: "Need a Secret on the hub",
  Cluster: "Deploy to a cluster that is not registered",
  Conversion: "Cannot be converted",
  Failure: "Cannot be compared",
  Differing: "Differ from the cluster",
  Unhealthy: "Are unhealthy",
  Difference: "Would behave differently under Convoy",
  Pending: "Are not compared yet",
  Withheld: "Are not compared, because they need a Secret of the cluster",
} as const;

interface Finding {
  cause: keyof typeof CAUSES;
  /** Applications with the same detail share a line. */
  detail: string;
}

export interface Application {
  name: string;
  /** The application's name in Argo CD or Flux. */
  title: string;
  origin: ConvertedFrom | undefined;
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
  const titles = nameApplications(releases);
  return releases.map((release) => {
    const { resource, name } = getSourceRef(release);
    const { convertedFrom } = release.spec;
    const { fault, ...observation } = classifyApplication(readReleaseState(release));
    const finding = describeComparison(release, observation, byKey.get(`${resource.kind}/${name}`), missing);
    const isCompared = !finding || finding.cause === "Differing";
    const isUnread = !finding && DEPLOYER_GROUPS.has(convertedFrom?.kind ?? "") && !release.status?.toolObject;
    // An object that is missing from the cluster also makes the Release unhealthy. To avoid reporting it twice, an
    // application with a comparison finding counts as unhealthy only if one of its objects is degraded.
    const isOnlyMissing = finding && !release.status?.healthSummary?.degraded;
    const findings: Finding[] = [
      ...isUnread ? [{ cause: "Pending", detail: "" } as const] : [],
      ...finding ? [finding] : [],
      ...fault?.type === "Healthy" && !isOnlyMissing ? [{ cause: "Unhealthy", detail: "" } as const] : [],
      ...(isCompared && convertedFrom?.differences || []).map((detail) => ({ cause: "Difference", detail } as const)),
      ...fault?.reason === NO_DEPLOYER ? [{ cause: "Stopped", detail: describeWaysOut(release) } as const] : [],
    ];
    return {
      name: release.metadata.name,
      title: titles.get(release.metadata.name)!,
      origin: convertedFrom,
      isMatching: !finding,
      findings,
    };
  });
}

/**
 * Says how to continue or undo a `convoy switch` that was interrupted after it had stopped Argo CD or Flux. The
 * commands have the placeholder NAME, so that all affected applications can share one line of the report.
 */
function describeWaysOut(release: Release): string {
  const commands = getSwitchCommands({ ...release, metadata: { ...release.metadata, name: "NAME" } });
  return `continue with "${commands.continue}", or undo the switch with "${commands.undo}"`;
}

/** Returns undefined if the Release matches its cluster. */
function describeComparison(
  release: Release,
  { comparison, obstacle }: Observation,
  source: GitRepository | undefined,
  missing: ReadonlyMap<string, string>,
): Finding | undefined {
  const { convertedFrom, cluster } = release.spec;
  if (comparison === "Matching") return undefined;
  if (comparison === "Differing") return { cause: "Differing", detail: "" };
  if (comparison === "Unconverted") return { cause: "Conversion", detail: convertedFrom!.error! };
  if (comparison === "Unregistered") {
    return { cause: "Cluster", detail: `convoy cluster add CONTEXT --name ${cluster.name}` };
  }
  // Convoy cannot compare the application with the cluster if it may not read a Secret. Either the render needs that
  // Secret (`SECRET_UNREADABLE`), or the application deploys it (`SecretDenied`).
  const isWithheld = obstacle?.reason === SECRET_UNREADABLE ||
    (obstacle?.type === "InSync" && isKubeMessage(obstacle.message, "SecretDenied"));
  if (isWithheld) return { cause: "Withheld", detail: "" };
  const lacking = [release, ...source ? [source] : []].flatMap(listNeededSecrets).find(([name]) => missing.has(name));
  if (lacking) return { cause: "Secret", detail: missing.get(lacking[0])! };
  const ready = findCondition(source?.status?.conditions, "Ready");
  // The source has yet to be fetched, or to see a Secret that was just copied.
  const awaitsSource = source && (!isCurrent(ready, source) || ready!.status === "Unknown" ||
    (ready!.reason === "SecretMissing" && listNeededSecrets(source).length > 0));
  if (!obstacle || (awaitsSource && obstacle.type === "Applied")) return { cause: "Pending", detail: "" };
  // If a GitRepository cannot be fetched, use its message, which is shorter than the Release's. For a Helm or OCI
  // registry, keep the Release's message, because the registry's status can be about another chart.
  const isFetch = obstacle.reason === "SourceFailed" && source?.kind === "GitRepository" && ready?.status === "False";
  const { reason, message } = isFetch ? ready : obstacle;
  return { cause: "Failure", detail: `${reason}: ${message}` };
}

export function countPending(applications: readonly Application[]): number {
  return applications.filter(({ findings }) => findings[0]?.cause === "Pending").length;
}

type Reported = Finding & Omit<Application, "findings" | "isMatching">;

/**
 * Groups the applications' problems whose messages differ only in the application's name and file. A group with one
 * member keeps its original message, including the name and file.
 */
function groupByCause(found: readonly Reported[]): [detail: string, members: Reported[]][] {
  const omitOrigin = ({ detail, origin }: Reported): string =>
    origin
      ? omitConversionSubject(detail, `${formatOrigin(origin)}${origin.file ? ` in ${origin.file}` : ""}`)
      : detail;
  const equal = Map.groupBy(found, omitOrigin);
  const groups = Map.groupBy(found, (one) => {
    const text = omitOrigin(one);
    // Keep the names in the message if several applications have this exact message, because they already form a group.
    // Also keep them if a Secret or Cluster is missing, because the user needs to know which one to copy or register.
    if (equal.get(text)!.length > 1 || one.cause === "Secret" || one.cause === "Cluster") return text;
    const withoutFile = replaceWord(replaceWord(text, one.origin?.file, "<file>"), one.name, "<release>");
    return replaceWord(withoutFile, one.origin?.name, "<name>");
  });
  return [...groups].map(([text, members]) => [members.length > 1 ? text : members[0]!.detail, members]);
}

export function formatApplications(applications: readonly Application[]): string {
  const matching = applications.filter(({ isMatching }) => isMatching).length;
  const lines = [`Applications that match the cluster: ${matching} of ${applications.length}`];
  const all = applications.flatMap(({ findings, ...one }) => findings.map((finding) => ({ ...one, ...finding })));
  for (const [cause, title] of Object.entries(CAUSES)) {
    const found = all.filter((finding) => finding.cause === cause);
    if (found.length === 0) continue;
    const groups = groupByCause(found).sort(([, a], [, b]) => b.length - a.length);
    const describe = ([detail, members]: typeof groups[number]): string =>
      formatNames(members.map(({ name, title }) => cause === "Stopped" ? name : title), cause === "Stopped" ? 20 : 5) +
      (detail && `: ${shortenMessage(detail.replace(/\s+/g, " "), MAX_MESSAGE)}`);
    const heading = `${title} (${new Set(found.map(({ name }) => name)).size}):`;
    if (groups[0]![0] === "") lines.push(`${heading} ${describe(groups[0]!)}`);
    else lines.push(heading, ...groups.slice(0, MAX_LINES).map((group) => `  ${describe(group)}`));
    if (groups.length > MAX_LINES) lines.push(`  and ${formatCount(groups.length - MAX_LINES, "other cause")}`);
  }
  return lines.join("\n");
}

/** Reads and formats where a commit is, and which commits an approval or a rollback moves. @module */
import { parseCommit, type Release, RELEASES } from "../../shared/api/mod.ts";
import {
  type CommitAnswer,
  type CommitApplication,
  type CommitClusters,
  type CommitRange,
  type CommitReport,
  describeCommit,
  describeCommits,
  describeKnownBranch,
  describeOtherBranch,
  describePlacement,
  formatRevert,
  needsRevert,
  readPlacementTimes,
} from "../../shared/api/state/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Application, readCommitRange, readCommitReport } from "../../shared/relations/mod.ts";
import type { ApiConnection } from "../common/connect.ts";
import { formatError } from "../common/format_error.ts";
import { formatRows } from "../common/output.ts";
import { askServer } from "../wait/commit.ts";
import { listStepRows, type NamespaceFlag } from "./next_steps.ts";

/** @throws Error if Convoy does not know the commit */
export async function fetchCommitReport(
  { client, namespace, clock }: ApiConnection,
  revision: string,
): Promise<CommitReport> {
  const query = { revision, clock, signal: new AbortController().signal };
  // The subresource of any Release answers for all applications.
  const release = (await client.list<Release>(RELEASES, { namespace, limit: 1 })).items[0] ??
    (await ignoreForbidden(client.list<Release>(RELEASES, { limit: 1 })))?.items[0];
  const served = release && await askServer<CommitAnswer>(client, release, "report", query);
  const { report, branches = [] } = served?.report === undefined
    ? await readCommitReport(client, { ...query, namespace, mayRead: () => Promise.resolve(true) })
    : served;
  if (report) return report;
  const commit = describeCommit({ sha: parseCommit(revision) ?? revision });
  throw new Error([
    `Commit ${commit} is not among the fetched commits of a branch that your applications follow.`,
    ...branches.map(describeKnownBranch),
    "Convoy keeps no record of older commits. For a pull request, name its merge commit. " +
    'If you have just pushed it, "convoy sync APPLICATION" fetches it now',
  ].join("\n"));
}

export function formatCommitReport(report: CommitReport, flag: NamespaceFlag): string {
  const { applications, omitted, isPartial } = report;
  return [
    formatRows([[`Commit ${describeCommit(report)}`]]),
    ...applications.map((application) => formatApplication(application, flag)),
    ...(report.otherBranches ?? []).map((other) =>
      describeOtherBranch(other) +
      (other.commit ? ` For its result there, use --revision ${describeCommit({ sha: other.commit.sha })}` : "")
    ),
    report.revertedBy && `It is already reverted by ${describeCommit(report.revertedBy)}.`,
    needsRevert(report) &&
    `To undo only this commit, run "${formatRevert(report)}" and push.`,
    omitted > 0 && `It changes ${formatCount(omitted, "more application")}.`,
    applications.length === 0 &&
    `It changes no application${report.otherBranches?.length ? " of its own branch" : ""}${
      isPartial ? " among those that you have selected and may read" : ""
    }.`,
  ].filter(Boolean).join("\n\n");
}

function formatApplication(
  { namespace, name, title, state, message, next, undo, clusters }: CommitApplication,
  flag: NamespaceFlag,
): string {
  const commands = Object.entries({ Next: next, Undo: undo }).flatMap(([title, one]) =>
    one ? listStepRows({ ...one, command: one.command + flag(one.namespace ?? namespace) }, `  ${title}: `) : []
  );
  const subject = !flag(namespace) ? title ?? name : title ? `${title} (${namespace})` : `${namespace}/${name}`;
  return [[[`${subject}: ${state}`]], clusters.map(formatClusters), [[`  ${message}`]], commands].map(
    formatRows,
  ).filter(Boolean).join("\n");
}

function formatClusters(clusters: CommitClusters): string[] {
  const { stepName, names, count, state, version, laterCommit, problem } = clusters;
  const { since, firstDeployedAt } = readPlacementTimes(clusters);
  return [
    `  ${stepName && stepName !== names.join() ? `${stepName}: ` : ""}${formatNames(names, 3, count)}`,
    describePlacement(clusters) + (since ? ` since ${since}` : ""),
    [
      version && `runs ${version}`,
      laterCommit && `${state === "Reverted" ? "reverted by" : "at the later commit"} ${describeCommit(laterCommit)}`,
      firstDeployedAt && `first deployed ${firstDeployedAt}`,
      problem && state !== "Failed" && `failing: ${problem}`,
    ].filter(Boolean).join(", "),
  ];
}

/** Reads the application's commits between two revisions. No request depends on them, so a failure is only a warning. */
export async function fetchCommitRange(
  client: KubeClient,
  application: Application,
  from: string | undefined,
  to: string,
  report: (text: string) => void,
): Promise<CommitRange | undefined> {
  if (from === undefined || from === to) return undefined;
  const { signal } = new AbortController();
  try {
    const { changes } = await askServer<{ changes?: CommitRange | null }>(client, application, "changes", {
      revision: to,
      from,
      signal,
    }) ?? {};
    return changes === undefined
      ? await readCommitRange(client, application, { from, to }, signal)
      : changes ?? undefined;
  } catch (error) {
    report(`warning: the commits are not shown: ${formatError(error)}`);
  }
}

export function toCommitRows(range: CommitRange | undefined): string[][] {
  return range
    ? describeCommits(range).map((text, i) => [i > 0 ? "" : range.isUndone ? "Undoes:" : "Commits:", text])
    : [];
}

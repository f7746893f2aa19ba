/** Sends a comment or a status of a pull request. @module */
import type { Notification, Plan, PullRequestPost } from "../../shared/api/mod.ts";
import {
  formatHeadline,
  formatPlanMarkdown,
  type PlanReport,
  readPlanVerdict,
  restrictReport,
  VERDICT_SIGNALS,
} from "../../shared/api/plan/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { getPlanReport } from "../../shared/release/diff/mod.ts";
import { type GitHostClient, putComment, setCommitStatus, setMergeStatus } from "../common/git_host/mod.ts";
import { sha256 } from "../../shared/hub/mod.ts";
import { NotificationFailure } from "./failure.ts";
import { isInPipeline, type PostUpdate } from "./pull_request_state.ts";
import { buildCommitStatus, findUiLink, getContext } from "./requests.ts";

/** GitHub allows 65,536 characters. The rest is for the marker and the last line. */
const MAX_REPORT_BYTES = 64_000;
/** GitHub accepts 1,000 statuses per commit and context, and the last one stands forever. Lost responses are not counted. */
const MAX_STATUSES = 900;
const EXHAUSTED = { state: "Failure", description: "This commit has too many statuses: push another one" } as const;
const SUFFIXES = { Plan: "/plan", Queue: "/plan", Environment: "/preview" };

/** Returns the new record. @throws GitHostError or NotificationFailure */
export async function sendPost(
  client: KubeClient,
  host: GitHostClient,
  notification: Notification,
  update: PostUpdate,
  uiUrl: string | undefined,
): Promise<PullRequestPost> {
  const { post: { number, type, target, sha, version }, last, plan } = update;
  const report = plan && await loadReport(client, notification, plan);
  const state = report ? readReportState(report, sha) : update.post.state;
  const record = { number, type, target, sha, version, state };
  // The address omits the name of the Plan, so that a new Plan with the same result has the same comment.
  const path = type === "Queue" ? plan?.metadata.name : `${plan?.spec.source.name}/${number}`;
  const url = plan && findUiLink(notification, uiUrl, `plans/${plan.metadata.namespace}/${path}`);
  if (type === "Comment") {
    const notice = state === "Pending"
      ? `Planning commit \`${sha}\`.`
      : `${update.description}, so commit \`${sha}\` has no plan.`;
    const markdown = report
      ? `${formatPlanMarkdown(report, { maxLength: MAX_REPORT_BYTES, url, title: getContext(notification) })}\n\n` +
        `_This plan applies only to commit \`${sha}\`._`
      : `### Convoy plan\n\n${notice}`;
    // Subscribers get an email only for a new comment, so the first one waits for a result.
    const comment = {
      number,
      id: last?.id,
      marker: getMarker(notification),
      markdown,
      mayCreate: report !== undefined,
    };
    const digest = sha256(markdown).slice(0, 16);
    const id = last?.digest === digest ? last.id : await putComment(host, comment);
    return { ...record, digest, ...(id && { id }) };
  }
  const known = last?.sha === sha ? last : undefined;
  const count = known?.count ?? 0;
  const summary = count < MAX_STATUSES
    ? { state, description: report ? describeReport(report) : update.description }
    : EXHAUSTED;
  const running = known?.state === "Pending" ? known.id : undefined;
  const status = buildCommitStatus(notification, { sha, ...summary, url, pipeline: running }, SUFFIXES[type]);
  const digest = sha256(JSON.stringify(summary)).slice(0, 16);
  const isSent = known?.digest === digest && isInPipeline(known, update.pipeline);
  const setStatus = state === "Superseded" ? setCommitStatus : setMergeStatus;
  const id = isSent ? known.id : await setStatus(host, status, update.pipeline);
  return { ...record, state: summary.state, digest, count: isSent ? count : count + 1, ...(id && { id }) };
}

/** The base comes first, because a long description is truncated. */
function describeReport(report: PlanReport): string {
  return (report.baseCommit ? `Base ${report.baseCommit.slice(0, 7)}. ` : "") + formatHeadline(report);
}

/** Admission has checked that the Notification's author may read the diffs of these namespaces. */
async function loadReport(client: KubeClient, { metadata, spec }: Notification, plan: Plan): Promise<PlanReport> {
  const report = await getPlanReport(client, plan).catch(() => undefined);
  if (!report) {
    throw new NotificationFailure(
      "DeliveryFailed",
      `Cannot read the report of Plan ${plan.metadata.name}: if this persists, delete the Plan`,
    );
  }
  const namespaces = [metadata.namespace, ...spec.commitStatus!.plans?.namespaces ?? []];
  return restrictReport(
    report,
    ({ namespace }) => namespaces.includes("*") || namespaces.includes(namespace),
    "outside the Notification's spec.commitStatus.plans.namespaces",
  );
}

function readReportState(report: PlanReport, sha: string): PullRequestPost["state"] {
  const { state } = VERDICT_SIGNALS[readPlanVerdict(report)];
  return state === "Success" && report.headCommit !== sha ? "Failure" : state;
}

/** Like a status, a comment is identified by the context. Its characters cannot end an HTML comment. */
function getMarker(notification: Notification): string {
  return `<!-- convoy plan: ${getContext(notification)} -->`;
}

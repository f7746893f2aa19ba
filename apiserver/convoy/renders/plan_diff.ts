/** The read-only `plans/diff` subresource, which serves the report of a Plan. @module */
import {
  API_VERSION,
  GROUP,
  type Plan,
  PLAN_UNFINISHED,
  PLANS,
  RELEASE_SETS,
  RELEASES,
  VERSION,
} from "../../../shared/api/mod.ts";
import {
  formatPlanText,
  formatSubject,
  listSubjects,
  type PlanReport,
  readPlanResult,
  readPlanVerdict,
  restrictReport,
  type ServedPlanReport,
} from "../../../shared/api/plan/mod.ts";
import { stringifyJson } from "../../../shared/base/json/mod.ts";
import { forEachLimit } from "../../../shared/base/runtime/mod.ts";
import { toYaml } from "../../../shared/base/yaml/mod.ts";
import { failure, type KubeClient, type StatusError } from "../../../shared/kube/client/mod.ts";
import { RenderStoreError } from "../../../shared/render/pipeline/mod.ts";
import { getPlanReport } from "../../../shared/release/diff/mod.ts";
import type { Authorizer, ReadHandler, UserInfo } from "../../generic/mod.ts";
import { negotiateFormat, streamResponse } from "./output_format.ts";
import { createDiffCheck } from "./diff.ts";

interface Cause {
  reason: string;
  message?: string;
}

const FORMATTERS = {
  json: stringifyJson,
  yaml: toYaml,
  text: (report: PlanReport) => `${formatPlanText(report)}\n`,
};

export function createPlanDiffRead(client: () => KubeClient, authorizer: Authorizer): ReadHandler {
  return {
    kind: { group: GROUP, version: VERSION, kind: "PlanReport" },
    async run(ctx) {
      const plan = ctx.object as unknown as Plan;
      const { name, namespace = "" } = plan.metadata;
      const format = negotiateFormat(ctx, ["json", "yaml", "text"]);
      const stored = await getPlanReport(client(), plan).catch((error) => {
        throw error instanceof RenderStoreError
          ? notFound(name, "the report is no longer stored. Create a new Plan")
          : error;
      });
      if (!stored) {
        throw notFound(name, "the Plan has not finished. Wait until status.result is set", [describeProgress(plan)]);
      }
      const report = await restrictToUser(stored, authorizer, ctx.user);
      const served: ServedPlanReport = {
        apiVersion: API_VERSION,
        kind: "PlanReport",
        metadata: { name, namespace },
        result: readPlanResult(report),
        verdict: readPlanVerdict(report),
        ...report,
      };
      return await streamResponse(format, [FORMATTERS[format](served)]);
    },
  };
}

/** An object without a diff of its own, such as a source, needs the permission for all Releases of its namespace. */
async function restrictToUser(report: PlanReport, authorizer: Authorizer, user: UserInfo): Promise<PlanReport> {
  const mayDiff = createDiffCheck(authorizer, user);
  const readable = new Set<string>();
  const roots = report.roots?.map((root) => ({ kind: RELEASES.kind, ...root })) ?? [];
  await forEachLimit([...listSubjects(report), ...roots], async (subject) => {
    const { namespace, name } = subject;
    const { kind, plural } = subject.kind === RELEASE_SETS.kind ? RELEASE_SETS : RELEASES;
    // In aggregated mode each decision is a request, so the widest scope comes first.
    const isReadable = await mayDiff(plural) || await mayDiff(plural, namespace) ||
      (kind === subject.kind && await mayDiff(plural, namespace, name));
    if (isReadable) readable.add(formatSubject(subject));
  });
  const why = "that you may not see without the permission to get releases/diff and releasesets/diff";
  return restrictReport(report, (subject) => readable.has(formatSubject(subject)), why);
}

/** Lets a client wait without the permission to read Plans, which contain the files of other users. */
function describeProgress({ status }: Plan): Cause {
  const progress = status?.conditions?.find(({ type }) => type === "Succeeded");
  return { reason: PLAN_UNFINISHED, ...progress && { message: progress.message || progress.reason } };
}

function notFound(name: string, cause: string, causes?: Cause[]): StatusError {
  return failure(404, "NotFound", `Plan "${name}" has no report: ${cause}`, {
    name,
    group: GROUP,
    kind: PLANS.plural,
    ...causes && { causes },
  });
}

/** The pipeline that `convoy status` shows for a ReleaseSet: each step's version, state, checks and pin. @module */
import type { ReleaseSet, StepStatus } from "../../shared/api/mod.ts";
import { formatCount, formatNames } from "../../shared/base/format/mod.ts";
import {
  describeRevision,
  describeStep,
  FINAL_STEP_NAME,
  formatRunningVersions,
  formatShortHeadline,
  formatStepState,
  getFinalStep,
  getRolloutCondition,
  isCurrent,
  listActivePins,
  listShownSteps,
  type NextStep,
  type OverallState,
  readSetHeadline,
  type RevisionSummary,
  type StepPin,
  suggestSetCommands,
  summarizeRevision,
} from "../../shared/api/state/mod.ts";
import { formatNextSteps, type NamespaceFlag, suggestManualSteps } from "./next_steps.ts";
import { formatRows } from "../common/output.ts";

interface PipelineStep extends Omit<StepStatus, "versions">, RevisionSummary {
  /** The images and the chart that run. */
  versions: string;
  pin?: StepPin | undefined;
}

export interface Pipeline {
  namespace: string;
  name: string;
  /** The reason of `RolloutSucceeded`, or `Outdated` if that describes an earlier spec. */
  state: string;
  message: string;
  revision: string | undefined;
  steps: PipelineStep[];
  next: NextStep[];
}

export function formatStepName(set: ReleaseSet, { step, name }: Pick<StepStatus, "step" | "name">): string {
  return `${step} ${name ?? (step === getFinalStep(set) ? FINAL_STEP_NAME : "")}`.trim();
}

export function buildPipeline(set: ReleaseSet, flag: NamespaceFlag, now: number): Pipeline {
  const { namespace = "", name } = set.metadata;
  const condition = getRolloutCondition(set);
  const pins = listActivePins(set, now);
  const { reason, message } = isCurrent(condition, set)
    ? condition!
    : { reason: "Outdated", message: "The controller has not reconciled the current spec" };
  return {
    namespace,
    name,
    state: reason,
    message,
    revision: set.status?.revision,
    steps: listShownSteps(set).map((status) => ({
      ...status,
      ...summarizeRevision(set, status.revision, status.step),
      versions: formatRunningVersions(set, status),
      pin: pins.find(({ step }) => step === status.step),
    })),
    next: [
      ...(set.status?.problems ?? []).flatMap(({ cluster, message }) => suggestManualSteps(message, cluster)),
      ...suggestSetCommands(set, now).filter(({ command }) => !command.startsWith("convoy status"))
        .map((step) => ({ command: step.command + flag(step.namespace ?? namespace), purpose: step.purpose })),
    ],
  };
}

export function formatPipeline(
  set: ReleaseSet,
  { namespace, name, state, message, revision, steps, next }: Pipeline,
  overall: OverallState | undefined,
): string {
  const hasVersions = steps.some(({ versions }) => versions);
  // The details of a step follow below.
  const headline = state !== "Outdated" && (set.spec.suspend || readSetHeadline(set).step)
    ? formatShortHeadline(set)
    : message;
  const rows = steps.map((step) => [
    formatStepName(set, step),
    formatStepState(step),
    `${step.ownClusters ?? step.clusters}`,
    ...hasVersions ? [step.versions] : [],
    `${step.revision ?? "<none>"}${
      step.outdated && step.state !== "Progressing" ? ` (${step.outdated.count} behind)` : ""
    }`,
    step.version,
    step.subject,
  ]);
  return [
    formatRows([
      ["ReleaseSet:", `${namespace}/${name}${overall ? ` (${overall})` : ""}`],
      ["State:", `${state}: ${headline}`],
      ["Newest:", revision ? describeRevision(set, revision) : "<none>"],
    ]),
    rows.length > 0
      ? formatRows([
        ["STEP", "STATE", "CLUSTERS", ...hasVersions ? ["VERSION"] : [], "REVISION", "SOURCE", "SUBJECT"],
        ...rows,
      ])
      : "",
    ...steps.map((step) => formatDetails(set, step)),
    formatNextSteps(next),
  ].filter(Boolean).join("\n\n");
}

function formatDetails(set: ReleaseSet, status: PipelineStep): string {
  const { step, state, message, nextRevision, approvedBy, pin, checks = [], updated, clusters } = status;

  const rows = [
    [
      "Status:",
      message ?? (state === "Progressing" ? `${updated} of ${formatCount(clusters, "cluster")} updated` : ""),
    ],
    [
      "Behind:",
      state !== "Progressing" && status.outdated &&
      `not updated to this revision: ${formatNames(status.outdated.releases, 5, status.outdated.count)}`,
    ],
    ["Next:", nextRevision && describeRevision(set, nextRevision)],
    ["Approved:", state !== "Done" && approvedBy && `by ${approvedBy}`],
    ["Pin:", pin && describePin(set, pin)],
    [
      "Warning:",
      status.lacksSecrets &&
      `the step is pinned or rolled back, so it lacks the newest values of these Secrets: ${
        status.lacksSecrets.join(", ")
      }`,
    ],
    ["Warning:", status.tolerated],
    ...checks.flatMap(({ name, state, revision, cluster, message, query, worstValue }) => [
      [
        "Check:",
        `${name} is ${state} for ${revision}${cluster ? ` on ${cluster}` : ""}${message ? `: ${message}` : ""}`,
      ],
      ["", query && `query: ${query}`],
      ["", worstValue && `worst value: ${worstValue}`],
    ]),
  ].flatMap(([title, text]) => text ? [[`  ${title}`, text]] : []);
  return rows.length > 0
    ? `${formatRows([[describeStep(set, step).replace("step", "Step")]])}\n${formatRows(rows)}`
    : "";
}

function describePin(set: ReleaseSet, { step, revision, by, expiresAt, overrideFreeze, reason }: StepPin): string {
  const terms = `${expiresAt ? ` until ${expiresAt}` : ""}${overrideFreeze ? ", overriding any freeze" : ""}`;
  return `${describeRevision(set, revision, step)}, set by ${by}${terms}${reason ? `: ${reason}` : ""}`;
}

/** Names the steps of a ReleaseSet and their clusters. @module */
import type { ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import { formatNames } from "../../../../../shared/base/format/mod.ts";
import { FINAL_STEP_NAME, getFinalStep } from "../../../../../shared/api/state/mod.ts";

export function formatStepName(set: ReleaseSet, { step, name }: Pick<StepStatus, "step" | "name">): string {
  return name ?? (step === getFinalStep(set) ? FINAL_STEP_NAME : `step ${step}`);
}

/** Joins the first names of a list, and counts the others. */
export function formatClusterNames(names: readonly string[], total: number = names.length): string {
  return formatNames(names, 10, total);
}

/** Describes the clusters that a step selects from. */
export function describeSelection({ spec }: ReleaseSet, step: number): string {
  const { names = [], selector } = spec.strategy.steps?.[step - 1]?.clusters ?? {};
  const labels = [
    ...Object.entries(selector?.matchLabels ?? {}).map((label) => label.join("=")),
    ...(selector?.matchExpressions ?? []).map(({ key, operator, values }) =>
      `${key} ${operator} ${values ?? ""}`.trim()
    ),
  ].join(", ");
  return (selector && !labels ? "" : [labels, ...names].filter(Boolean).join(", ")) || "all clusters";
}

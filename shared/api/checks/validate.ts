/** Validates the checks of a step beyond their schema. @module */
import { check as checkSchema, type StepCheck } from "../kinds/release_set_check.ts";
import { ExpressionError } from "../releaseset/mod.ts";
import { durationMs } from "../durations.ts";
import { compileHttpRule, compileValueRule, PassError } from "./pass.ts";
import { validateQuery } from "./query.ts";
import { GAP_INTERVALS, getCheckTiming } from "./timing.ts";

/** The field, relative to the step or the check, and its problem with the fix. */
type Problem = [field: string, cause: string];

/** Checks that do not match their schema are skipped, because the schema reports them. */
export function validateChecks(checks: readonly unknown[], soak: string | undefined): Problem[] {
  const names = new Set<string>();
  return checks.flatMap((value, i) => {
    const { data: check } = checkSchema.safeParse(value);
    if (!check) return [];
    const problems = [...validateExpressions(check), ...validateOptions(check, soak)];
    if (names.has(check.name)) problems.push(["name", `the step has another check named "${check.name}": rename one`]);
    names.add(check.name);
    return problems.map(([field, cause]): Problem => [`checks[${i}].${field}`, cause]);
  });
}

function* validateExpressions({ prometheus, pass }: StepCheck): Generator<Problem> {
  try {
    (prometheus ? compileValueRule : compileHttpRule)(pass);
  } catch (error) {
    if (!(error instanceof PassError)) throw error;
    yield ["pass", error.message];
  }
  try {
    if (prometheus) validateQuery(prometheus.query);
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    yield ["prometheus.query", error.problem];
  }
}

function* validateOptions(check: StepCheck, soak: string | undefined): Generator<Problem> {
  if (check.http && check.onNoData) yield ["onNoData", "applies only to prometheus: remove it"];
  if (check.when === "Before") {
    for (const field of ["delay", "maxFailures"] as const) {
      if (check[field]) yield [field, "applies only during the soak: remove it, or set when: Soak"];
    }
    return;
  }
  if (!soak) return yield ["when", "a check during the soak needs a soak period: set the step's soak, or when: Before"];
  const { periodMs, intervalMs } = getCheckTiming(check, durationMs(soak));
  const samples = Math.floor(periodMs / intervalMs);
  if (periodMs === 0) {
    if (check.delay) yield ["delay", `must be shorter than the step's soak of ${soak}`];
  } else if (check.interval && samples < GAP_INTERVALS) {
    yield [
      "interval",
      `must allow ${GAP_INTERVALS} samples in the soak of ${soak} after the check's delay: shorten or remove the interval`,
    ];
  } else if (check.maxFailures && check.maxFailures >= samples) {
    yield [
      "maxFailures",
      `must be less than the ${samples} samples that the check takes during the soak: lower it, or shorten interval`,
    ];
  }
}

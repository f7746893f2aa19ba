/** Compiles and evaluates the CEL expressions of HealthRules and `spec.healthRules`. @module */
import { Environment } from "@marcbachmann/cel-js";
import { HEALTH_STATE_FIELDS, type HealthRuleSpec } from "../../api/mod.ts";
import { CelCompiler, type CelExpression, CostBudget, CostLimitError, isMissingKey } from "../../base/cel/mod.ts";
import { isObject, type JsonObject, type JsonValue, setKey } from "../../base/json/mod.ts";
import { type Assessment, type CompiledHealthRules, MAX_MESSAGE_LENGTH } from "./types.ts";
import { formatRuleSuffix } from "../../api/state/mod.ts";

/** Smaller numbers, such as replica counts, stay visible. */
const MIN_SECRET_NUMBER = 1000;
const VISIBLE_PATHS = /^\/(apiVersion|kind|status|metadata\/(name|namespace|generation))$/;

export type HealthRule = HealthRuleSpec;

/** The fields of a HealthRule object that an assessment uses. */
export interface NamedHealthRule {
  metadata: { name: string };
  spec: HealthRule;
}

const STATES = {
  degraded: "Degraded",
  suspended: "Suspended",
  progressing: "Progressing",
  healthy: "Healthy",
} as const;

type ResultType = "boolean" | "string";

const MAX_SOURCE_LENGTH = 10_000;
/** The cost limit for all expressions that are evaluated on one object. */
const OBJECT_COST_LIMIT = 2_000_000;
/** The cost limit for all objects of a Release. Each object raises it, so that only costly rules reach it. */
const RELEASE_COST_LIMIT = { base: 4_000_000, perObject: 10_000, perValue: 20 };
/** The cost limit on an empty object, which shows the cost that an expression has on any object. */
const ADMISSION_COST_LIMIT = 200_000;

const compiler = new CelCompiler(
  new Environment({
    enableOptionalTypes: true,
    homogeneousAggregateLiterals: false,
    limits: { maxAstNodes: 2000, maxDepth: 60, maxListElements: 200, maxMapEntries: 200, maxCallArguments: 8 },
  }).registerVariable("object", "dyn"),
);

interface Result {
  value?: unknown;
  error?: string;
  /** Whether the error reports a cost limit. Such an error contains no data. */
  isTooCostly?: boolean;
}

const COST_HINT = "Use fewer nested loops, and build smaller lists and strings";
const RELEASE_TOO_COSTLY: Result = {
  error: "the rules are too costly: together they exceed the Release's cost limit of " +
    `${RELEASE_COST_LIMIT.base.toLocaleString("en-US")} plus an allowance per object. ${COST_HINT}`,
  isTooCostly: true,
};

type Evaluate = (source: string, type: ResultType, object: JsonValue) => Result;

/**
 * Combines a Release's own rules, in order, with the HealthRules, by name. The first rule that yields a state decides.
 * An expression is compiled on first use. If that fails, its objects are Unknown, with the error.
 * The result has a cost budget, so use it for one assessment of a Release.
 * @param redact whether manifest values are hidden from messages and errors, as they always are for a Secret
 */
export function compileHealthRules(
  own: readonly HealthRule[],
  shared: Iterable<NamedHealthRule> = [],
  redact = false,
): CompiledHealthRules {
  const byKind = Map.groupBy([
    ...own.map((spec, i) => ({ name: `spec.healthRules[${i}]`, spec })),
    ...Array.from(shared, ({ metadata, spec }) => ({ name: `HealthRule ${metadata.name}`, spec }))
      .sort((a, b) => a.name < b.name ? -1 : 1),
  ], ({ spec }) => `${spec.group}/${spec.kind}`);
  let releaseLimit = RELEASE_COST_LIMIT.base;
  let releaseCost = 0;
  return {
    covers: (group, kind) => byKind.has(`${group}/${kind}`),
    apply(group, kind, object) {
      const value = convertIntegers(object);
      const quotable = redact || (group === "" && kind === "Secret") ? convertIntegers(redactObject(object)) : value;
      releaseLimit += RELEASE_COST_LIMIT.perObject + RELEASE_COST_LIMIT.perValue * countValues(object);
      const available = releaseLimit - releaseCost;
      const costBefore = releaseCost;
      const budget = new CostBudget(Math.min(OBJECT_COST_LIMIT, available));
      const evaluateWithinLimits: Evaluate = (source, type, input) => {
        const result = evaluate(source, type, input, budget);
        releaseCost = costBefore + budget.spent;
        return result.isTooCostly && available < OBJECT_COST_LIMIT ? RELEASE_TOO_COSTLY : result;
      };
      for (const { name, spec } of byKind.get(`${group}/${kind}`) ?? []) {
        const result = evaluateRule(spec, value, quotable, evaluateWithinLimits);
        const suffix = formatRuleSuffix(name);
        if (result) {
          return {
            ...result,
            message: result.message.slice(0, MAX_MESSAGE_LENGTH - suffix.length).toWellFormed() + suffix,
          };
        }
      }
      return undefined;
    },
  };
}

/** Returns the reason why a health rule expression is invalid or always too costly, or undefined if it is neither. */
export function healthRuleError(source: string, type: ResultType = "boolean"): string | undefined {
  try {
    compile(source, type);
  } catch (error) {
    return summarizeError(error);
  }
  const { error, isTooCostly } = evaluate(source, type, {}, new CostBudget(ADMISSION_COST_LIMIT));
  return isTooCostly ? `even on an empty object, ${error}` : undefined;
}

/** Derives the state from `object`, and all text from `quotable`. */
function evaluateRule(
  rule: HealthRule,
  object: JsonValue,
  quotable: JsonValue,
  evaluate: Evaluate,
): Assessment | undefined {
  const explain = (fallback: string): string => {
    if (rule.message === undefined) return fallback;
    const { value, error } = evaluate(rule.message, "string", quotable);
    return error === undefined ? String(value).trim() || fallback : `${fallback}; cannot evaluate "message": ${error}`;
  };
  for (const field of HEALTH_STATE_FIELDS) {
    const source = rule[field];
    if (source === undefined) continue;
    const { value, error, isTooCostly } = evaluate(source, "boolean", object);
    if (error !== undefined) {
      const cause = isTooCostly || quotable === object
        ? error
        : evaluate(source, "boolean", quotable).error ?? "the error could contain Secret data";
      return { state: "Unknown", message: `Cannot evaluate the "${field}" expression: ${cause}` };
    }
    if (value) return { state: STATES[field], message: explain(`matches the "${field}" expression`) };
  }
  if (rule.healthy === undefined) return undefined;
  return { state: "Progressing", message: explain('does not match the "healthy" expression yet') };
}

function evaluate(source: string, type: ResultType, object: JsonValue, budget: CostBudget): Result {
  try {
    // Compilation is charged even if it is cached, so that the result does not depend on the cache.
    budget.charge(Math.min(source.length, MAX_SOURCE_LENGTH));
    const value = compile(source, type).run({ object }, budget);
    const actual = value === null ? "null" : typeof value;
    return actual === type ? { value } : { error: `the expression must return a ${type}, not ${actual}` };
  } catch (error) {
    if (error instanceof CostLimitError) {
      return { error: `the expression is too costly: ${error.message}. ${COST_HINT}`, isTooCostly: true };
    }
    const cause = summarizeError(error);
    return { error: isMissingKey(error) ? `${cause}. Use has() or .? for a field that may be unset` : cause };
  }
}

function compile(source: string, type: ResultType): CelExpression {
  if (source.length > MAX_SOURCE_LENGTH) throw new Error("the expression is longer than 10,000 characters");
  const expression = compiler.compile(source);
  const checked = expression.check();
  if (!checked.valid) throw checked.error;
  if (checked.type !== (type === "boolean" ? "bool" : type) && checked.type !== "dyn") {
    throw new Error(`the expression must return a ${type}, not ${checked.type}`);
  }
  return expression;
}

function summarizeError(error: unknown): string {
  const text = (error as { summary?: unknown })?.summary;
  if (typeof text === "string") return text;
  return error instanceof Error ? error.message.split("\n")[0]! : String(error);
}

/** Returns a copy with integers converted to bigint, so that CEL treats them as `int`, as it does in Kubernetes. */
function convertIntegers(value: JsonValue): JsonValue {
  if (typeof value === "number") return Number.isSafeInteger(value) ? BigInt(value) : value;
  if (Array.isArray(value)) return value.map(convertIntegers);
  if (typeof value !== "object" || value === null) return value;
  const out: JsonObject = {};
  for (const key of Object.keys(value)) {
    if (value[key] !== undefined) setKey(out, key, convertIntegers(value[key]!));
  }
  return out;
}

function countValues(value: JsonValue | undefined): number {
  if (typeof value !== "object" || value === null) return 1;
  return Object.values(value).reduce<number>((sum, child) => sum + countValues(child), 1);
}

/** Returns a copy in which the values that a manifest can set are replaced with `[redacted]`. */
function redactObject(object: JsonObject): JsonValue {
  return redact(object, "");
}

function redact(value: JsonValue, path: string): JsonValue {
  if (value === null || typeof value === "boolean" || VISIBLE_PATHS.test(path)) return value;
  if (Array.isArray(value)) return value.map((item, i) => redact(item, `${path}/${i}`));
  if (isObject(value)) {
    return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, redact(item, `${path}/${key}`)]));
  }
  return typeof value === "number" && Math.abs(value) < MIN_SECRET_NUMBER ? value : "[redacted]";
}

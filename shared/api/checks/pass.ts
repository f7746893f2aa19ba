/** Compiles the CEL expression that decides whether a sample passes. @module */
import { Environment } from "@marcbachmann/cel-js";
import { CelCompiler, type CelExpression, CostBudget, CostLimitError } from "../../base/cel/mod.ts";

const VALUE_COST_LIMIT = 200;
const RESPONSE_COST_LIMIT = 200_000;

/** An expression is invalid or has no boolean result. The message contains nothing from a response. */
export class PassError extends Error {
  override readonly name = "PassError";
}

export interface ValueRule {
  /** @throws PassError */
  passes(value: number): boolean;
  /** Whether a value is worse than another: it fails and the other passes, or it is closer to the failing side. */
  isWorse(value: number, other: number): boolean;
}

export interface HttpRule {
  /** Whether the expression reads the status code, and so decides about error responses itself. */
  readsStatus: boolean;
  /** @throws PassError */
  passes(status: number, text: string): boolean;
}

function createCompiler(variables: Record<string, string>): CelCompiler {
  const environment = new Environment({
    enableOptionalTypes: true,
    homogeneousAggregateLiterals: false,
    limits: { maxAstNodes: 200, maxDepth: 40 },
  });
  for (const [name, type] of Object.entries(variables)) environment.registerVariable(name, type);
  return new CelCompiler(environment);
}

// As a double, the value could not be compared with an integer, as in `value == 0`.
const valueCompiler = createCompiler({ value: "dyn" });
const responseCompiler = createCompiler({ status: "int", body: "dyn" });
const bodyCompiler = createCompiler({ body: "dyn" });

/** @throws PassError */
export function compileValueRule(source: string): ValueRule {
  const usage = "must be a boolean CEL expression over value, such as value < 0.01";
  const expression = compile(valueCompiler, source, usage);
  function passes(value: number): boolean {
    let result: unknown;
    try {
      result = expression.run({ value }, new CostBudget(VALUE_COST_LIMIT));
    } catch (error) {
      const cause = getFirstLine(error);
      throw new PassError(`${usage}: ${cause}${/overload.*int/.test(cause) ? "; write numbers as in 100.0" : ""}`);
    }
    if (typeof result !== "boolean") throw new PassError(usage);
    return result;
  }
  const isLowWorse = passes(1e15) && !passes(-1e15);
  return {
    passes,
    isWorse: (value, other) =>
      passes(value) === passes(other) ? (isLowWorse ? value < other : value > other) : !passes(value),
  };
}

/** @throws PassError */
export function compileHttpRule(source: string): HttpRule {
  const usage = "must be a boolean CEL expression over status and body, such as status == 200 && !body.frozen";
  const expression = compile(responseCompiler, source, usage);
  return {
    readsStatus: !bodyCompiler.compile(source).check().valid,
    passes(code, text) {
      const body = parseBody(text);
      let result: unknown;
      try {
        result = expression.run({ status: BigInt(code), ...body }, new CostBudget(RESPONSE_COST_LIMIT));
      } catch (error) {
        if (error instanceof CostLimitError) throw new PassError(error.message);
        // The error can quote the body.
        throw new PassError(body ? "a field of the body is missing or has another type" : "the body is not JSON");
      }
      if (typeof result !== "boolean") throw new PassError("its result is not a boolean");
      return result;
    },
  };
}

function compile(compiler: CelCompiler, source: string, usage: string): CelExpression {
  try {
    const expression = compiler.compile(source);
    const { error, type } = expression.check();
    if (error) throw error;
    if (type !== "bool" && type !== "dyn") throw new Error(`its type is ${type}`);
    return expression;
  } catch (error) {
    throw new PassError(`${usage}: ${getFirstLine(error)}`);
  }
}

/** Numbers stay doubles, so that a ratio is not truncated. Maps keep keys such as `constructor` from being properties. */
function parseBody(text: string): { body: unknown } | undefined {
  const toCel = (_: string, value: unknown): unknown =>
    typeof value === "object" && value && !Array.isArray(value) ? new Map(Object.entries(value)) : value;
  try {
    return { body: JSON.parse(text, toCel) };
  } catch {
    return undefined;
  }
}

function getFirstLine(error: unknown): string {
  return (error as Error).message.split("\n")[0]!.slice(0, 200);
}

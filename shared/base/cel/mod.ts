/** Evaluates CEL expressions within a cost budget. All CEL from users must go through this module. @module */
export { CostBudget, CostLimitError } from "./budget.ts";
export { CelCompiler, type CelExpression } from "./compiler.ts";

/** Whether an expression failed because it read a key that does not exist. */
export function isMissingKey(error: unknown): boolean {
  return (error as { code?: unknown }).code === "no_such_key";
}

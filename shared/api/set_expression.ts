/** Recognizes the expressions of a ReleaseSet. Client commands import this file, so it has no schema. @module */

/** Starts an expression in a ReleaseSet. */
export const EXPRESSION_START = "${{";

export function hasSetExpression(value: unknown): value is string {
  return typeof value === "string" && value.includes(EXPRESSION_START);
}

/**
 * Recognizes the `${{ }}` expressions of a ReleaseSet. It imports no schema, so that CLI commands can load it cheaply.
 * @module
 */

/** Starts an expression in a ReleaseSet. */
export const EXPRESSION_START = "${{";

export function hasSetExpression(value: unknown): value is string {
  return typeof value === "string" && value.includes(EXPRESSION_START);
}

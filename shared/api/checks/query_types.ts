/**
 * Checks the types in a PromQL query against Prometheus' function signatures. The two modules that it imports from the
 * editor's package load no editor. That package must have the version of the parser, because it identifies nodes by number.
 * @module
 */
import { getType } from "@prometheus-io/codemirror-promql/dist/cjs/parser/type.js";
import { getFunction } from "@prometheus-io/codemirror-promql/dist/cjs/types/function.js";
import type { parser } from "@prometheus-io/lezer-promql";
import { formatCount } from "../../base/format/mod.ts";

export type SyntaxNode = ReturnType<typeof parser.parse>["topNode"];

const TYPES: Record<string, string> = {
  vector: "an instant vector",
  matrix: "a range vector",
  scalar: "a number",
  string: "a string",
};
const NUMERIC = ["vector", "scalar"];
const REDUCE_RANGE = "use a function such as rate() or max_over_time()";
/** The type of the first argument, for the aggregations that take two. */
const AGGREGATION_PARAMETERS: Record<string, string> = {
  topk: "scalar",
  bottomk: "scalar",
  limitk: "scalar",
  limit_ratio: "scalar",
  quantile: "scalar",
  count_values: "string",
};

/** Returns why the result of a query cannot be compared, if it cannot. */
export function checkResultType(root: SyntaxNode): string | undefined {
  return hasType(root.getChild("Expr"), NUMERIC) ? undefined : `must return a number for each series: ${REDUCE_RANGE}`;
}

/** Yields the type errors of a query that has no syntax errors. */
export function* listTypeErrors(query: string, root: SyntaxNode): Generator<string, undefined> {
  for (const cursor = root.cursor(); cursor.next();) {
    const { node, name } = cursor;
    if (name === "FunctionCall") {
      const signature = getFunction(node.firstChild!.firstChild!.type.id);
      if (signature) yield* checkCall(node, signature.name, signature.argTypes, signature.variadic);
    } else if (name === "AggregateExpr") {
      const operator = query.slice(node.firstChild!.from, node.firstChild!.to).toLowerCase();
      yield* checkCall(node, operator, [AGGREGATION_PARAMETERS[operator] ?? [], "vector"].flat(), 0);
    } else if (name === "BinaryExpr" || name === "UnaryExpr") {
      for (const operand of node.getChildren("Expr")) yield* checkType(operand, "an operand", NUMERIC);
    } else if (name === "SubqueryExpr") {
      yield* checkType(node.firstChild!, "the expression of a subquery", ["vector"]);
    } else if (
      name === "MatrixSelector" && ["FunctionCall", "AggregateExpr", "ParenExpr"].includes(node.firstChild!.name)
    ) {
      yield `the range at character ${
        node.firstChild!.to + 1
      } must follow a series selector: write a subquery, as in [5m:]`;
    }
  }
}

/** @param variadic how often the last argument may occur if it is optional, -1 for any number, or 0 if it is required */
function* checkCall(call: SyntaxNode, name: string, types: readonly string[], variadic: number): Generator<string> {
  const args = call.getChild("FunctionCallBody")?.getChildren("Expr") ?? [];
  const min = variadic === 0 ? types.length : types.length - 1;
  const max = variadic < 0 ? Infinity : min + variadic;
  if (args.length < min || args.length > max) {
    const count = args.length < min ? min : max;
    const bound = min === max ? "" : args.length < min ? "at least " : "at most ";
    const expected = types.map((type) => TYPES[type]).join(", ") || "nothing";
    return yield `${name}() at character ${call.from + 1} takes ${bound}${
      formatCount(count, "argument")
    }, but has ${args.length}: pass ${expected}`;
  }
  for (const [i, arg] of args.entries()) {
    yield* checkType(arg, `argument ${i + 1} of ${name}()`, [types[i] ?? types.at(-1)!]);
  }
}

function* checkType(node: SyntaxNode, subject: string, allowed: readonly string[]): Generator<string> {
  if (hasType(node, allowed)) return;
  const actual = readType(node);
  const fix = allowed.includes("matrix")
    ? "add a range, as in errors[5m], or [5m:] after an expression"
    : actual === "matrix"
    ? `remove the range, or ${REDUCE_RANGE}`
    : "correct it";
  yield `${subject} must be ${allowed.map((type) => TYPES[type]).join(" or ")}, but is ${TYPES[actual]} at character ${
    node.from + 1
  }: ${fix}`;
}

/** An expression whose type the library does not know is left to Prometheus. */
function hasType(node: SyntaxNode | null, allowed: readonly string[]): boolean {
  return ["none", ...allowed].includes(readType(node));
}

/** The CommonJS build has its own declaration of the same node type. */
function readType(node: SyntaxNode | null): string {
  return getType(node as unknown as Parameters<typeof getType>[0]);
}

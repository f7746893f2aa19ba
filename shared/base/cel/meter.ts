/**
 * Adds cost accounting to a parsed expression. cel-js has no hooks for this, so the module wraps methods of its type
 * checker, its evaluator and its syntax tree. Run compiler_test.ts whenever you change the version of cel-js.
 * @module
 */
import type { ParseResult } from "@marcbachmann/cel-js";
import { type CostBudget, CostLimitError } from "./budget.ts";
import { chargeCall, chargeDeep, chargeOperator, matchRegex, shallowCost } from "./costs.ts";

/** The name of a type doubles in length with each `{x: x}`. */
const MAX_TYPE_LENGTH = 300;
/** cel-js retains every type that it derives from a value, so deeper levels are treated as `dyn`. */
const MAX_TYPE_DEPTH = 4;
/** These nodes can create an object, which takes more memory than a list item. */
const ALLOCATING = new Set(["list", "map", "call", "rcall", "+"]);
const ALLOCATION_COST = 4;
const OPERATORS = new Set(["+", "==", "!=", "<", "<=", ">", ">=", "in", "[]", "[?]"]);

/** The state of a CEL macro such as `list.all(x, …)`: the current element `x`, and the result so far. */
interface Scope {
  iterValue?: unknown;
  accuValue?: unknown;
}

interface Node {
  op: string;
  args: unknown[];
  /** Applies the node's operation to its evaluated operands. The type checker sets it. */
  handle?(...operands: unknown[]): unknown;
  check(checker: Checker, node: Node, scope: Scope): { name: string };
  evaluate(evaluator: Evaluator, node: Node, scope: Scope): unknown;
  cost?: number;
  isMapKey?: boolean;
}

interface Checker {
  check(node: Node, scope: Scope): { name: string };
}

interface Evaluator {
  run(node: Node, scope: Scope): unknown;
  /** Returns errors as values, because `&&`, `||`, `all` and `exists` can ignore them. */
  tryEval(node: Node, scope: Scope): unknown;
  debugType(value: unknown): unknown;
  debugTypeDeep(value: unknown): unknown;
}

export type MeteredRun = (variables: Record<string, unknown>, budget: CostBudget) => unknown;

/** Instruments an unchecked expression, which must be the only one of its environment. */
export function meterExpression(parsed: ParseResult, sourceLength: number): MeteredRun {
  // An error captures a stack trace and quotes the source.
  const errorCost = 300 + sourceLength / 16;
  const scopes = new Set<Scope>();
  let budget: CostBudget | undefined;

  const meterNode = (node: Node): void => {
    const { op, args, handle } = node;
    if (op === "map") { for (const [key] of args as Node[][]) key!.isMapKey = true; }
    if (ALLOCATING.has(op)) node.cost = ALLOCATION_COST;
    if (!handle) return;
    if (OPERATORS.has(op)) {
      node.handle = (left, right, ...rest) => {
        chargeOperator(budget!, op, left, right);
        if (op === "[?]" && Array.isArray(left) && !(Number(right) in left)) budget!.charge(errorCost);
        return handle(left, right, ...rest);
      };
    } else if (op === "comprehension") {
      node.handle = (range, ...rest) => {
        if (!Array.isArray(range)) budget!.charge(shallowCost(range));
        return handle(range, ...rest);
      };
    } else if (op === "call" || op === "rcall") {
      node.handle = (operands, ...rest) => {
        const name = args[0] as string;
        const [text, pattern] = operands as unknown[];
        chargeCall(budget!, name, operands as unknown[]);
        if (name !== "matches") return handle(operands, ...rest);
        if (typeof text === "string" && typeof pattern === "string") return matchRegex(budget!, text, pattern);
        throw new Error("matches() takes a string and a regular expression");
      };
    }
  };

  const meterChecker = (checker: Checker): void => {
    const check = checker.check.bind(checker);
    const metered = new WeakSet<Node>();
    checker.check = (node, scope) => {
      const type = check(node, scope);
      if (type.name.length > MAX_TYPE_LENGTH) throw new Error("lists and maps are nested too deeply");
      if (!metered.has(node)) meterNode(node);
      metered.add(node);
      return type;
    };
  };

  const meterEvaluator = (evaluator: Evaluator): void => {
    const deriveType = evaluator.debugTypeDeep.bind(evaluator);
    let depth = 0;
    let lastScope: Scope | undefined;
    evaluator.run = (node, scope) => {
      budget!.charge(node.cost ?? 1);
      if (scope !== lastScope || scopes.size === 0) scopes.add(lastScope = scope);
      const value = node.evaluate(evaluator, node, scope);
      if (node.isMapKey) chargeDeep(budget!, value);
      return value;
    };
    evaluator.tryEval = (node, scope) => {
      try {
        return evaluator.run(node, scope);
      } catch (error) {
        if (error instanceof CostLimitError) throw error;
        budget!.charge(errorCost);
        return error;
      }
    };
    evaluator.debugTypeDeep = (value) => {
      if (typeof value !== "object" || depth >= MAX_TYPE_DEPTH) return evaluator.debugType(value);
      budget!.charge(Array.isArray(value) || value instanceof Uint8Array ? 1 : shallowCost(value));
      depth++;
      try {
        return deriveType(value);
      } finally {
        depth--;
      }
    };
  };

  // The checker and the evaluator are private. They are first visible as arguments of the root node's methods.
  const root = parsed.ast as unknown as Node;
  const { check, evaluate } = root;
  root.check = (checker, node, scope) => {
    if (!Object.hasOwn(checker, "check")) meterChecker(checker);
    const type = check.call(root, checker, node, scope);
    meterNode(root);
    return type;
  };
  root.evaluate = (evaluator, node, scope) => {
    meterEvaluator(evaluator);
    root.evaluate = evaluate;
    return root.evaluate(evaluator, node, scope);
  };

  return (variables, current) => {
    const context = new Map(Object.entries(variables));
    budget = current;
    try {
      return parsed(context);
    } finally {
      // The syntax tree refers to its scopes, so a cached expression would retain the values of its last evaluation.
      for (const scope of scopes) scope.iterValue = scope.accuValue = undefined;
      scopes.clear();
      context.clear();
      budget = undefined;
    }
  };
}

/** Parses the PromQL query of a check, and expands its expressions without changing its structure. @module */
import { parser } from "@prometheus-io/lezer-promql";
import type { JsonObject } from "../../base/json/mod.ts";
import { checkExpressions, Expander, ExpressionError } from "../releaseset/mod.ts";
import { checkResultType, listTypeErrors, type SyntaxNode } from "./query_types.ts";

/** Error recovery is slow, and only the first error is reported. */
const strictParser = parser.configure({ strict: true });
const EXPRESSION = /\$\{\{.*?\}\}/gs;
const FIELD = "prometheus.query";

/** An expression in the value of a label matcher. */
interface Placeholder {
  from: number;
  source: string;
  quote: string;
  isRegex: boolean;
}

/** @throws ExpressionError if the query is invalid, or has an expression outside the value of a label matcher */
export function validateQuery(query: string): void {
  for (const { source } of findPlaceholders(query)) {
    checkExpressions(source, FIELD);
    if (/(?<![\w.?])(item|vars)\b/.test(source.replace(/'[^']*'|"[^"]*"/g, ""))) {
      throw invalid(
        "an expression can read only cluster, as in cluster.name; the variables item and vars are not available",
      );
    }
  }
  const masked = maskExpressions(query);
  const [error] = listTypeErrors(masked, parse(masked));
  if (error) throw invalid(error);
}

/** Replaces each expression with a string that matches only its result. @throws ExpressionError */
export function expandQuery(query: string, cluster: JsonObject): string {
  const expander = new Expander().define("cluster", cluster);
  return findPlaceholders(query).reduceRight((text, { from, source, quote, isRegex }) => {
    const value = expander.expand(source, FIELD, { type: "string" }) as string;
    const literal = isRegex ? value.replace(/[\\.+*?()|[\]{}^$-]/g, "\\$&") : value;
    const escaped = JSON.stringify(literal.toWellFormed()).slice(1, -1);
    // In Go, a quote may be escaped only in the strings that it delimits.
    const quoted = quote === '"'
      ? escaped
      : escaped.replace(/\\.|'/g, (s) => s === '\\"' ? '"' : s === "'" ? "\\'" : s);
    return text.slice(0, from) + quoted + text.slice(from + source.length);
  }, query);
}

/** Returns the distinct series selectors of an expanded query, such as `up{job="web"}`. @throws ExpressionError */
export function listSelectors(query: string): string[] {
  const selectors = new Set<string>();
  parse(query).cursor().iterate(({ name, from, to }) => {
    if (name === "VectorSelector") selectors.add(query.slice(from, to));
  });
  return [...selectors];
}

function maskExpressions(query: string): string {
  return query.replace(EXPRESSION, (source) => "_".repeat(source.length));
}

function findPlaceholders(query: string): Placeholder[] {
  const masked = maskExpressions(query);
  if (masked.includes("${{")) throw invalid("an expression has no closing }}");
  const misplaced = 'an expression must be within the quotes of a label matcher, as in {cluster="${{ cluster.name }}"}';
  const root = parse(masked, masked === query ? "" : `; ${misplaced}`);
  return [...query.matchAll(EXPRESSION)].map(({ 0: source, index: from }) => {
    const node = root.resolveInner(from, 1);
    const quote = masked[node.from]!;
    const operator = node.prevSibling;
    // The result would complete an escape sequence.
    const isEscaped = /\\(|[0-7]{1,2}|x\w?|u\w{0,3}|U\w{0,7})$/.test(
      masked.slice(node.from, from).replaceAll("\\\\", "  "),
    );
    if (node.name !== "StringLiteral" || operator?.name !== "MatchOp" || quote === "`" || isEscaped) {
      throw invalid(misplaced);
    }
    return { from, source, quote, isRegex: masked.slice(operator.from, operator.to).endsWith("~") };
  });
}

function parse(query: string, hint = ""): SyntaxNode {
  let root: SyntaxNode;
  try {
    root = strictParser.parse(query).topNode;
  } catch (error) {
    const position = Number(/\d+$/.exec((error as Error).message)?.[0] ?? 0);
    const rest = query.slice(position).trim().slice(0, 20);
    throw invalid(
      `must be PromQL: ${rest ? `unexpected "${rest}" at character ${position + 1}` : "it ends too early"}${hint}`,
    );
  }
  const error = checkResultType(root);
  if (error) throw invalid(error);
  root.cursor().iterate(({ name, from, to }) => {
    if (name === "At") throw invalid("must not use the @ modifier, because each sample has to be current");
    if (name === "StringLiteral" && (to - from < 2 || query[to - 1] !== query[from])) {
      throw invalid(`must be PromQL: the string at character ${from + 1} has no closing quote`);
    }
  });
  return root;
}

function invalid(cause: string): ExpressionError {
  return new ExpressionError(FIELD, cause);
}

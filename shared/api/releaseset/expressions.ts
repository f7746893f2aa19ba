/** Evaluates the `${{ CEL }}` expressions in the strings of a ReleaseSet. @module */
import { Environment } from "@marcbachmann/cel-js";
import { CelCompiler, CostBudget, isMissingKey } from "../../base/cel/mod.ts";
import { isObject, type JsonObject, type JsonValue, setKey } from "../../base/json/mod.ts";
import { parseDocuments, parseYaml, toYaml } from "../../base/yaml/mod.ts";
import type { OpenApiSchema } from "../../kube/ssa/mod.ts";
import { EXPRESSION_START, hasSetExpression } from "../set_expression.ts";

/** The cost limit of all expressions of one Release, including the size of their results. */
const COST_LIMIT = 20_000;
const MAX_SOURCE_LENGTH = 4096;
const MAX_YAML_LENGTH = 1024;
/** Fields with YAML text. It is parsed first, so that a result cannot change its structure. */
const YAML_FIELD = /\.patches\[\d+\]\.patch$/;

const compiler = new CelCompiler(
  new Environment({
    enableOptionalTypes: true,
    homogeneousAggregateLiterals: false,
    limits: { maxAstNodes: 500, maxDepth: 40, maxListElements: 200, maxMapEntries: 200, maxCallArguments: 8 },
  }).registerVariable("cluster", "dyn").registerVariable("item", "dyn").registerVariable("vars", "dyn")
    .registerFunction("fromYaml(string): dyn", fromYaml),
);

/** An expression is invalid or has no result. The message names the field. */
export class ExpressionError extends Error {
  override readonly name = "ExpressionError";
  constructor(field: string, readonly problem: string) {
    super(`${field}: ${problem}`);
  }
}

/** Expands strings with one set of variables, within one cost budget. Results are never expanded again. */
export class Expander {
  readonly #budget = new CostBudget(COST_LIMIT);
  readonly #variables: Record<string, unknown> = { cluster: new Map(), item: new Map(), vars: new Map() };

  get cost(): number {
    return this.#budget.spent;
  }

  define(name: "cluster" | "item" | "vars", value: JsonObject): this {
    const converted = celValues.getOrInsertComputed(value, () => toCel(value));
    this.#variables[name] = converted;
    return this;
  }

  /**
   * Returns a copy of a value with its strings expanded. A string that is a single expression keeps the type of its
   * result, unless the schema requires a string. Only a field without a schema can become a list or a map, so an
   * expression cannot add a field that admission has not seen.
   * @throws ExpressionError
   */
  expand(value: JsonValue, path: string, schema?: OpenApiSchema): JsonValue {
    if (Array.isArray(value)) return value.map((item, i) => this.expand(item, `${path}[${i}]`, schema?.items));
    if (isObject(value)) {
      const out: JsonObject = {};
      const entries = schema?.additionalProperties;
      for (const [key, child] of Object.entries(value)) {
        const field = typeof entries === "object" ? entries : schema?.properties?.[key];
        setKey(out, key, this.expand(child, `${path}.${key}`, field));
      }
      return out;
    }
    if (!hasSetExpression(value)) return value;
    if (schema && YAML_FIELD.test(path)) {
      const documents = describeErrors(path, "the YAML text", () => parseDocuments(value));
      return documents.map((document) => toYaml(this.expand(document.value, path))).join("---\n");
    }
    const parts = splitExpressions(value, path);
    const isWhole = parts.length === 3 && parts[0] === "" && parts[2] === "";
    const results = parts.map((part, i) =>
      i % 2 === 0 ? part : describeErrors(path, part, () => {
        const result = this.#toJson(compiler.compile(part).run(this.#variables, this.#budget));
        if (typeof result !== "object" || (isWhole && !schema)) return result;
        throw new Error("the result must be a string, a number or a boolean");
      })
    );
    return isWhole && schema?.type !== "string" ? results[1]! : results.join("");
  }

  #toJson(value: unknown): JsonValue {
    this.#budget.charge(typeof value === "string" ? 1 + value.length / 8 : 1);
    if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : value;
    if (value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value)) {
      return value as JsonValue;
    }
    if (Array.isArray(value)) return value.map((item) => this.#toJson(item));
    const isPlain = isObject(value) && [Object.prototype, null].includes(Object.getPrototypeOf(value));
    if (!isPlain && !(value instanceof Map)) {
      throw new Error("the result is not a JSON value; convert it with string() or orValue()");
    }
    const out: JsonObject = {};
    for (const [key, child] of value instanceof Map ? value : Object.entries(value)) {
      setKey(out, String(this.#toJson(key)), this.#toJson(child));
    }
    return out;
  }
}

/** Checks the syntax and the variable names of a string's expressions. @throws ExpressionError */
export function checkExpressions(text: string, path: string): void {
  for (const source of splitExpressions(text, path).filter((_, i) => i % 2 === 1)) {
    describeErrors(path, source, () => {
      const { error } = compiler.compile(source).check();
      if (error) throw error;
    });
  }
}

/** Returns literal text at the even indexes and expressions at the odd ones. */
function splitExpressions(text: string, path: string): string[] {
  const parts: string[] = [];
  let from = 0;
  for (let start; (start = text.indexOf(EXPRESSION_START, from)) >= 0;) {
    const rest = text.slice(start + EXPRESSION_START.length, start + MAX_SOURCE_LENGTH);
    const end = findEnd(rest);
    if (end < 0) {
      throw new ExpressionError(
        path,
        `an expression has no closing }} within ${MAX_SOURCE_LENGTH} characters. ` +
          "For the literal text ${{, write ${{ '${{' }}",
      );
    }
    parts.push(text.slice(from, start), rest.slice(0, end).trim());
    from = start + EXPRESSION_START.length + end + 2;
  }
  return [...parts, text.slice(from)];
}

/** Finds the `}}` that is outside the expression's strings and maps. */
function findEnd(source: string): number {
  let depth = 0;
  let quote = "";
  for (let i = 0; i < source.length; i++) {
    const char = source[i]!;
    if (quote) {
      if (char === "\\") i++;
      else if (char === quote) quote = "";
    } else if (char === "'" || char === '"') quote = char;
    else if (char === "{") depth++;
    else if (char === "}" && depth > 0) depth--;
    else if (source.startsWith("}}", i)) return i;
  }
  return -1;
}

function describeErrors<T>(path: string, source: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    const cause = (error as Error).message.split("\n")[0]!;
    const hint = isMissingKey(error) ? "; add it, or use a default as in [?'key'].orValue('')" : "";
    throw new ExpressionError(path, `cannot evaluate "${source.slice(0, 100)}": ${cause.slice(0, 200)}${hint}`);
  }
}

const celValues = new WeakMap<JsonObject, unknown>();

/** CEL's integers are bigints. Maps keep keys such as `constructor` from being read as properties. */
function toCel(value: JsonValue): unknown {
  if (Number.isSafeInteger(value)) return BigInt(value as number);
  if (Array.isArray(value)) return value.map(toCel);
  return isObject(value) ? new Map(Object.entries(value).map(([key, child]) => [key, toCel(child)])) : value;
}

function fromYaml(text: string): unknown {
  // Aliases could expand to far more than the call has paid for.
  if (text.length > MAX_YAML_LENGTH || /(^|[\s[{,])&/.test(text)) {
    throw new Error(`fromYaml takes at most ${MAX_YAML_LENGTH} characters, without anchors`);
  }
  return toCel(parseYaml(text).value);
}

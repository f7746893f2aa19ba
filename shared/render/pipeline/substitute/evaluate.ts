import { Buffer } from "node:buffer";
import type { Expression, Template } from "./expression.ts";
import { matchPrefix } from "./pattern.ts";

/** Returns the value of a variable, or undefined if it is not set. */
type Lookup = (name: string) => string | undefined;

/** Limits on the total output and pattern matching of one render, so that substitution cannot block the process. */
const MAX_CHARACTERS = 8 * 2 ** 20;
const MAX_STEPS = 20_000_000;
const BYTES_PER_STEP = 16;

/** Substitution exceeded its output or pattern matching limit. */
export class SubstitutionLimitError extends Error {
  override readonly name = "SubstitutionLimitError";
}

/** Evaluates templates. Expressions inside a variable's value are not expanded. */
export class Evaluator {
  #characters = 0;
  #steps = 0;

  /** @param onMissing called for each required variable that is not set, which then evaluates to "" */
  constructor(private readonly lookup: Lookup, private readonly onMissing: (name: string) => void) {}

  /** Expands all expressions in a template. @throws SubstitutionLimitError */
  evaluate(template: Template): string {
    return template.map((part) => typeof part === "string" ? part : this.#evaluateExpression(part)).join("");
  }

  #evaluateExpression(expression: Expression): string {
    const value = this.#apply(expression);
    this.#countOutput(value.length);
    return value;
  }

  #apply({ name, operator, operands }: Expression): string {
    const set = this.lookup(name);
    if (/[=?+-]$/.test(operator)) return set || this.evaluate(operands);
    if (set === undefined) this.onMissing(name);
    const value = set ?? "";
    const [first = "", second] = operands.map((o) => this.evaluate([o]));
    // These operators read the entire value, however short their result is.
    if (operator === ":" || operator === "#") this.#countSteps(value.length / BYTES_PER_STEP);
    switch (operator) {
      case "^":
      case ",":
        return changeCase(value.slice(0, firstCharacterLength(value)), operator) +
          value.slice(firstCharacterLength(value));
      case "^^":
      case ",,":
        return changeCase(value, operator);
      case "#":
      case "##":
      case "%":
      case "%%":
        return operands.length === 0 ? String(Buffer.byteLength(value)) : this.#trimPattern(value, first, operator);
      case ":":
        return sliceBytes(value, first, second);
      case "/":
      case "//":
        return this.#replace(value, first, second ?? "", operator === "//");
      case "/#":
        return second !== undefined && value.startsWith(first) ? second + value.slice(first.length) : value;
      case "/%":
        return second !== undefined && value.endsWith(first)
          ? value.slice(0, value.length - first.length) + second
          : value;
      default:
        return value;
    }
  }

  #countSteps(steps: number): void {
    this.#steps += steps;
    if (this.#steps > MAX_STEPS) {
      throw new SubstitutionLimitError(
        "pattern matching in ${…} expressions exceeds the work limit; use shorter patterns or values",
      );
    }
  }

  #trimPattern(value: string, pattern: string, operator: string): string {
    this.#countSteps(value.length * Math.max(pattern.length, 1));
    const mode = operator.length === 2 ? "longest" : "shortest";
    const characters = [...value];
    if (operator.startsWith("#")) return characters.slice(matchPrefix(characters, pattern, mode)).join("");
    // Match a suffix by reversing both the value and the pattern.
    const found = matchPrefix(characters.toReversed(), [...pattern].reverse().join(""), mode);
    return characters.slice(0, characters.length - found).join("");
  }

  #replace(value: string, from: string, to: string, all: boolean): string {
    const pieces = from === "" ? ["", ...value, ""] : value.split(from);
    if (!all) return pieces.length > 1 ? value.replace(from, () => to) : value;
    this.#countOutput(value.length + pieces.length * to.length);
    return pieces.join(to);
  }

  #countOutput(characters: number): void {
    this.#characters += characters;
    if (this.#characters > MAX_CHARACTERS) {
      throw new SubstitutionLimitError(`the substituted values exceed ${MAX_CHARACTERS / 2 ** 20} MiB`);
    }
  }
}

/** Returns the length of the first character in UTF-16 code units. */
function firstCharacterLength(text: string): number {
  return (text.codePointAt(0) ?? 0) > 0xffff ? 2 : 1;
}

/** Converts case per character. A character that would expand to several, such as ß, is unchanged. */
function changeCase(text: string, operator: string): string {
  const change = (c: string) => operator[0] === "^" ? c.toUpperCase() : c.toLowerCase();
  // deno-lint-ignore no-control-regex
  if (/^[\x00-\x7f]*$/.test(text)) return change(text);
  return [...text].map((c) => [...change(c)].length === 1 ? change(c) : c).join("");
}

/** Returns a substring by byte offset and length. Partial characters at either end are dropped. */
function sliceBytes(value: string, offset: string, length: string | undefined): string {
  const from = parseInteger(offset);
  const count = length === undefined ? Infinity : parseInteger(length);
  if (from === undefined || count === undefined) return value;
  const bytes = Buffer.from(value);
  const start = from < 0 ? Math.max(0, bytes.length + from) : from;
  const end = count < 0 ? bytes.length + count : Math.min(bytes.length, start + count);
  return end <= start ? "" : bytes.subarray(start, end).toString().replaceAll("\ufffd", "");
}

function parseInteger(text: string): number | undefined {
  return /^[-+]?[0-9]+$/.test(text) && Math.abs(Number(text)) < 2 ** 63 ? Number(text) : undefined;
}

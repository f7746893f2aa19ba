/**
 * Parses shell-style `${NAME}` expressions as Flux's post-build substitution does. The syntax is described in
 * docs/reference/rendering.md. Tests compare the results with recorded Flux output in `testdata/flux_results.jsonl`.
 *
 * @module
 */

/** A string, split into literal text and expressions. */
export type Template = readonly (string | Expression)[];

export interface Expression {
  name: string;
  /** The operator, such as `:=`, or "" for a plain reference. */
  operator: string;
  /** The operator's arguments. For a default value, they are concatenated. */
  operands: readonly (string | Expression)[];
}

/** A `${…}` expression is invalid. The message follows a field path and quotes only the variable's name. */
export class ExpressionError extends Error {
  override readonly name = "ExpressionError";
}

const MAX_DEPTH = 50;
const NAME = /[\p{L}\p{Nd}_]+/uy;

/** Reports whether a string contains an expression or a `$$` escape. */
export function hasExpression(text: string): boolean {
  return text.includes("${") || text.includes("$$");
}

export function parseTemplate(text: string): Template {
  return new Parser(text).template();
}

class Parser {
  #position = 0;
  constructor(private readonly text: string) {}

  template(): Template {
    const parts: (string | Expression)[] = [];
    let plain = "";
    while (this.#position < this.text.length) {
      const dollar = this.text.indexOf("$", this.#position);
      if (dollar < 0) break;
      plain += this.text.slice(this.#position, dollar);
      this.#position = dollar;
      if (this.#consume("${")) {
        if (plain !== "") parts.push(plain);
        plain = "";
        parts.push(this.#parseExpression(0));
      } else {
        this.#position += this.text[dollar + 1] === "$" ? 2 : 1;
        plain += "$";
      }
    }
    plain += this.text.slice(this.#position);
    return plain === "" ? parts : [...parts, plain];
  }

  /** Parses an expression whose opening `${` has been consumed. */
  #parseExpression(depth: number): Expression {
    if (depth > MAX_DEPTH) throw new ExpressionError(`has expressions nested more than ${MAX_DEPTH} deep`);
    if (this.#consume("#")) return this.#close({ name: this.#parseName(), operator: "#", operands: [] });
    const name = this.#parseName();
    const next = this.text[this.#position] ?? "";
    const rule = /^(?::[=?+-]|=)/.exec(this.text.slice(this.#position, this.#position + 2))?.[0];
    if (rule) return this.#parseDefault(name, rule, depth);
    if (next === ":") return this.#parseSubstring(name, depth);
    if (next === "/") return this.#parseReplacement(name, depth);
    if (next === "#" || next === "%") {
      const operator = this.#consume(next + next) ? next + next : (this.#position++, next);
      return this.#close({ name, operator, operands: [this.#parseOperand(name, /\}/, depth)] });
    }
    const operator = /^[,^]{0,2}/.exec(this.text.slice(this.#position, this.#position + 2))![0];
    this.#position += operator.length;
    return this.#close({ name, operator, operands: [] });
  }

  #parseDefault(name: string, operator: string, depth: number): Expression {
    this.#position += operator.length;
    const operands: (string | Expression)[] = [];
    while (this.text[this.#position] !== "}") operands.push(this.#parseOperand(name, /\}/, depth));
    return this.#close({ name, operator, operands });
  }

  #parseSubstring(name: string, depth: number): Expression {
    this.#position++;
    const operands = [this.#parseOperand(name, /[:}]/, depth)];
    if (this.#skip(":")) operands.push(this.#parseOperand(name, /\}/, depth));
    return this.#close({ name, operator: ":", operands });
  }

  #parseReplacement(name: string, depth: number): Expression {
    const operator = /^\/[/#%]?/.exec(this.text.slice(this.#position, this.#position + 2))![0];
    this.#position += operator.length;
    const operands = [this.#parseOperand(name, /\//, depth, true)];
    if (!this.#skip("/")) throw this.#syntaxError(name);
    if (this.text[this.#position] !== "}") operands.push(this.#parseOperand(name, /\}/, depth, true));
    return this.#close({ name, operator, operands });
  }

  /** Parses a nested expression, or literal text up to the next expression or the `end` character. */
  #parseOperand(name: string, end: RegExp, depth: number, escapes = false): string | Expression {
    if (this.#consume("${")) return this.#parseExpression(depth + 1);
    let out = "";
    let from = this.#position;
    for (; this.#position < this.text.length; this.#position++) {
      const char = this.text[this.#position]!;
      const next = this.text[this.#position + 1] ?? "";
      if (escapes && ((char === "$" && next === "$") || (char === "\\" && /[/\\]/.test(next)))) {
        out += this.text.slice(from, this.#position++);
        from = this.#position;
      } else if (end.test(char) || (char === "$" && next === "{")) break;
    }
    out += this.text.slice(from, this.#position);
    if (out === "") throw this.#syntaxError(name);
    return out;
  }

  #parseName(): string {
    NAME.lastIndex = this.#position;
    const name = NAME.exec(this.text)?.[0];
    if (name === undefined) throw new ExpressionError("has no variable name after ${");
    this.#position += name.length;
    return name;
  }

  #close(expression: Expression): Expression {
    if (!this.#consume("}")) throw this.#syntaxError(expression.name);
    return expression;
  }

  #syntaxError(name: string): ExpressionError {
    return new ExpressionError(`has an invalid or unterminated expression after \${${name}`);
  }

  #consume(text: string): boolean {
    const found = this.text.startsWith(text, this.#position);
    if (found) this.#position += text.length;
    return found;
  }

  #skip(char: string): boolean {
    const from = this.#position;
    while (this.text[this.#position] === char) this.#position++;
    return this.#position > from;
  }
}

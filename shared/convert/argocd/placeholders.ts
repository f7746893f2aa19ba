/**
 * Stands in for values that only the ReleaseSet controller knows. A placeholder is a plain word, so it passes through
 * YAML parsing and the conversion of an Application, and then becomes a `${{ }}` expression.
 * @module
 */
import { isObject, type JsonValue } from "../../base/json/mod.ts";
import { ConversionError } from "../fields.ts";

/** A ReleaseSet cannot express this, but it may be possible after evaluating the generators. */
export class NeedsExpansion extends ConversionError {}

export interface Expression {
  cel: string;
  /** The same value as a CEL optional, if it may be missing. */
  optional?: string;
  /** Returns the value for a cluster, if it depends only on its Secret. */
  evaluate?: (cluster: { labels: Record<string, string>; annotations: Record<string, string> }) => string | undefined;
  /** The value, if it is currently the same for all Releases. */
  constant?: string | undefined;
  /** Replaces `cel` if the placeholder is a whole value, which Argo CD does not read as a string. */
  typed?: string;
  /** The conditions under which its text does not stand for `false` or 0, which `default` replaces. */
  nonZero?: string[];
  /** Whether the value identifies the Release's own cluster. */
  isCluster?: boolean;
  /** The key of the cluster label or annotation that it reads. */
  label?: string;
  annotation?: string;
}

const PLACEHOLDER = /zq(\d+)qz/g;

export function hasGeneratedValue(value: unknown): boolean {
  if (typeof value === "string") return /zq\d+qz/.test(value);
  return typeof value === "object" && value !== null && Object.entries(value).flat().some(hasGeneratedValue);
}

export function quote(text: string): string {
  return `'${JSON.stringify(text).slice(1, -1).replaceAll("'", "\\'")}'`;
}

/** Returns the expression that reads a key of a CEL map. */
export function selectKey(map: string, key: string): Expression {
  const isWord = /^[a-z_]\w*$/i.test(key) && !RESERVED.test(key);
  return { cel: isWord ? `${map}.${key}` : `${map}[${quote(key)}]`, optional: `${map}[?${quote(key)}]` };
}

const RESERVED =
  /^(true|false|null|in|as|break|const|continue|else|for|function|if|import|let|loop|package|namespace|return|var|void|while)$/;

export class Placeholders {
  readonly #expressions: Expression[] = [];

  create(expression: Expression): string {
    return `zq${this.#expressions.push(expression) - 1}qz`;
  }

  /** Returns the expression of a string that is exactly one placeholder. */
  find(text: unknown): Expression | undefined {
    return this.#expressions[Number(/^zq(\d+)qz$/.exec(String(text))?.[1] ?? -1)];
  }

  replace(text: string, replacer: (expression: Expression, placeholder: string) => string): string {
    return text.replace(PLACEHOLDER, (match, index) => {
      const expression = this.#expressions[Number(index)];
      return expression ? replacer(expression, match) : match;
    });
  }

  /** Removes the text before the first placeholder and after the last. The result is empty if there is none. */
  trimText(text: string): string {
    return /zq\d+qz(.*zq\d+qz)?/s.exec(text)?.[0] ?? "";
  }

  /** Returns one CEL expression for text with placeholders. */
  toCel(text: string): string {
    const parts = text.split(/(zq\d+qz)/).filter(Boolean);
    const terms = parts.map((part) => this.find(part)?.cel ?? quote(part));
    return terms.length === 1 ? terms[0]! : `(${terms.join(" + ") || "''"})`;
  }

  /** Replaces placeholders with expressions, and escapes text that would be read as one. */
  toTemplate(value: JsonValue): JsonValue {
    if (Array.isArray(value)) return value.map((item) => this.toTemplate(item));
    if (isObject(value)) {
      if (hasGeneratedValue(Object.keys(value))) throw new NeedsExpansion("a map key is a template");
      return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, this.toTemplate(item)]));
    }
    if (typeof value !== "string") return value;
    const typed = this.find(value)?.typed;
    if (typed) return `\${{ ${typed} }}`;
    return this.replace(value.replaceAll("${{", () => "${{ '${{' }}"), ({ cel }) => `\${{ ${cel} }}`);
  }
}

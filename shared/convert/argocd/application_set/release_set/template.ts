/** Renders the strings of an ApplicationSet: `{{ name }}` tags, or the common forms of Go templates. @module */
import { isObject, type JsonValue, stringifyJson } from "../../../../base/json/mod.ts";
import { toYaml } from "../../../../base/yaml/mod.ts";
import { ConversionError } from "../../../fields.ts";
import { hasGeneratedValue, NeedsExpansion, type Placeholders, quote } from "../../placeholders.ts";
import { formatScalar, normalizeName } from "../parameters.ts";

type Value = JsonValue | undefined;

/** Returns a parameter by its dotted name. */
export type Lookup = (name: string) => Value;

/** A parameter that has not been read yet, so that `index` and `range` can extend its name. */
class Reference {
  constructor(readonly name: string) {}

  child(key: unknown): Reference {
    return new Reference([this.name, key].filter((part) => part !== "").join("."));
  }
}

type Operand = Value | Reference;
type Node = string | { action: string; body?: Node[]; otherwise?: Node[] };

export class TemplateRenderer {
  constructor(readonly placeholders: Placeholders, private readonly isGo: boolean) {}

  /** Renders every string and key of a value. */
  render(value: JsonValue, lookup: Lookup): JsonValue {
    if (Array.isArray(value)) return value.map((item) => this.render(item, lookup));
    if (isObject(value)) {
      return Object.fromEntries(
        Object.entries(value).map((entry) => this.render(entry, lookup) as [string, JsonValue]),
      );
    }
    if (typeof value !== "string" || !value.includes("{{")) return value;
    if (this.isGo) {
      return this.#run(parse(value), new Map([[".", new Reference("")], ["$", new Reference("")]]), lookup);
    }
    // An unknown tag stays, which lets Helm values contain templates.
    return value.replace(/\{\{([^{}]*)\}\}/g, (tag, name) => {
      const found = lookup(name.trim());
      return found === undefined || typeof found === "object" ? tag : formatScalar(found);
    });
  }

  /**
   * Converts a name as Argo CD's template function `normalize` does. If the name contains a value from a generator,
   * returns a placeholder for a CEL expression that converts the name later.
   */
  normalize(text: string): string {
    if (!hasGeneratedValue(text)) return normalizeName(text);
    const cel = this.placeholders.toCel(text);
    const slashes = READS_PULL_REQUEST.test(cel) ? ".split('/').join('-')" : "";
    return this.placeholders.create({ cel: `${cel}.lowerAscii().split('_').join('-')${slashes}` });
  }

  #run(nodes: readonly Node[], scope: Map<string, Operand>, lookup: Lookup): string {
    const read = (operand: Operand): Value => operand instanceof Reference ? lookup(operand.name) : operand;
    return nodes.map((node) => {
      if (typeof node === "string") return node;
      const [, keyword, names, source] = /^(?:(if|with|range)\s+)?(?:(\$\w+(?:\s*,\s*\$\w+)?)\s*:=)?(.*)$/s.exec(
        node.action,
      )!;
      const operand = this.#evaluate(source!.match(WORD) ?? [], scope, read);
      const variables = names?.split(/\s*,\s*/) ?? [];
      if (!keyword && names) return scope.set(names, operand) && "";
      const value = read(operand);
      if (!keyword) {
        if (this.placeholders.find(value)?.cel === "item.labels") {
          return `[${this.#call("join", [" ", value])}]`;
        }
        if (value !== undefined && (typeof value !== "object" || value === null)) {
          return formatScalar(value ?? "<no value>");
        }
        throw new ConversionError(`no generator provides a single value for {{${node.action.slice(0, 80)}}}`);
      }
      if (hasGeneratedValue(value)) throw new NeedsExpansion(`the template has "${keyword}" on a generated value`);
      if (!isTrue(value)) return this.#run(node.otherwise ?? [], new Map(scope), lookup);
      if (keyword === "if") return this.#run(node.body!, new Map(scope), lookup);
      const keys = Array.isArray(value) ? [...value.keys()] : Object.keys(value!).sort();
      const entries: Operand[][] = keyword === "with" ? [[operand]] : keys.map((key) => [key, index(value, key)]);
      return entries.map((entry) => {
        const inner = new Map(scope).set(".", entry.at(-1));
        variables.forEach((name, i) => inner.set(name, entry.at(i - variables.length)));
        return this.#run(node.body!, inner, lookup);
      }).join("");
    }).join("");
  }

  /** Evaluates a pipeline, and removes its words up to the closing parenthesis. */
  #evaluate(words: string[], scope: Map<string, Operand>, read: (operand: Operand) => Value): Operand {
    let piped: Operand[] = [];
    let word: string | undefined;
    do {
      const operands: Operand[] = [];
      const name = /^(?!true$|false$|nil$)[a-z]\w*$/i.test(words[0] ?? "") && words.shift();
      while ((word = words.shift()) !== undefined && word !== "|" && word !== ")") {
        operands.push(word === "(" ? this.#evaluate(words, scope, read) : readWord(word, scope));
      }
      operands.push(...piped);
      if (!name && operands.length !== 1) throw new ConversionError("a Go template is invalid");
      if (name === "index") piped = [operands.reduce((parent, key) => index(parent, read(key)))];
      else piped = [name ? this.#call(name, operands.map(read)) : operands[0]];
    } while (word === "|");
    return piped[0];
  }

  #call(name: string, args: Value[]): Value {
    const { placeholders } = this;
    const last = args.at(-1);
    const text = typeof last === "number" ? formatScalar(last) : String(last ?? "");
    if (name === "normalize") return this.normalize(text);
    if (name === "default" && hasGeneratedValue(last) && typeof last === "string") {
      const cel = placeholders.toCel(last);
      const { optional, nonZero = [] } = placeholders.find(last) ?? {};
      const others = nonZero.map((condition) => ` && ${condition}`).join("");
      const fallback = placeholders.toCel(String(args[0]));
      return placeholders.create({
        cel: `(${optional ? `${optional}.orValue('')` : cel} != ''${others} ? ${cel} : ${fallback})`,
      });
    }
    if ((name === "lower" || name === "upper") && hasGeneratedValue(last)) {
      return placeholders.create({ cel: `${placeholders.toCel(text)}.${name}Ascii()` });
    }
    const subject = hasGeneratedValue(last) && !hasGeneratedValue(args.slice(0, -1)) ? placeholders.toCel(text) : "";
    if (READS_PULL_REQUEST.test(subject) && Object.hasOwn(CEL_FUNCTIONS, name)) {
      return placeholders.create({ cel: CEL_FUNCTIONS[name]!(subject, args.slice(0, -1).map(String)) });
    }
    if (!Object.hasOwn(FUNCTIONS, name)) {
      throw new ConversionError(
        `the template function ${name} is not converted: import the generated Applications from a live cluster`,
      );
    }
    const inspected = name === "default" ? last : args;
    if (hasGeneratedValue(inspected) && !["quote", "squote", "toString", "printf"].includes(name)) {
      throw new NeedsExpansion(`the template applies ${name} to a generated value`);
    }
    return FUNCTIONS[name]!(text, args);
  }
}

const WORD = /"(?:[^"\\]|\\.)*"|`[^`]*`|[()|]|[^\s()|]+/gs;

/** Pull requests cannot be listed during the import, so functions of their values have to become expressions. */
const READS_PULL_REQUEST = /\bitem\.(number|commit|shortCommit|branch(Slug)?|targetBranch(Slug)?|labels)\b/;

/** Each function gets the expression of its last argument, and its other arguments. */
const CEL_FUNCTIONS: Record<string, (cel: string, args: string[]) => string> = {
  trunc(cel, [length]) {
    const count = Math.abs(Number(length));
    const range = Number(length) < 0 ? `size(${cel}) - ${count}` : `0, ${count}`;
    return `(size(${cel}) > ${count} ? ${cel}.substring(${range}) : ${cel})`;
  },
  substr: (cel, [start, end]) =>
    `${Number(end) < 0 ? cel : CEL_FUNCTIONS.trunc!(cel, [end!])}.substring(${Math.max(0, Number(start))})`,
  replace: (cel, [from = "", to = ""]) => `${cel}.split(${quote(from)}).join(${quote(to)})`,
  trimPrefix: (cel, [text = ""]) => `(${cel}.startsWith(${quote(text)}) ? ${cel}.substring(${text.length}) : ${cel})`,
  trimSuffix: (cel, [text = ""]) =>
    `(${cel}.endsWith(${quote(text)}) ? ${cel}.substring(0, size(${cel}) - ${text.length}) : ${cel})`,
  join: (cel, [separator = ""]) => `${cel}.join(${quote(separator)})`,
  has: (cel, [label = ""]) => `string(${quote(label)} in ${cel})`,
};

/** Each function gets its last argument as text, and all its arguments. */
const FUNCTIONS: Record<string, (text: string, args: Value[]) => Value> = {
  default: (_, [fallback, value]) => isTrue(value) ? value : fallback,
  lower: (text) => text.toLowerCase(),
  upper: (text) => text.toUpperCase(),
  trim: (text) => text.trim(),
  toString: (text: string) => text,
  quote: (text) => JSON.stringify(text),
  squote: (text) => `'${text}'`,
  replace: (text, [from, to]) => text.split(String(from)).join(String(to)),
  trimPrefix: (text, [prefix]) => text.startsWith(String(prefix)) ? text.slice(String(prefix).length) : text,
  trimSuffix: (text, [suffix]) =>
    text.endsWith(String(suffix)) ? text.slice(0, text.length - String(suffix).length) : text,
  trunc: (text, [length]) => Number(length) < 0 ? text.slice(Number(length)) : text.slice(0, Number(length)),
  contains: (text, [part]) => text.includes(String(part)),
  hasPrefix: (text, [prefix]) => text.startsWith(String(prefix)),
  hasSuffix: (text, [suffix]) => text.endsWith(String(suffix)),
  splitList: (text, [separator]) => text.split(String(separator)),
  indent: (text, [width]) => text.replace(/^/gm, " ".repeat(Math.min(Math.abs(Number(width)) || 0, 100))),
  nindent: (text, args) => `\n${FUNCTIONS.indent!(text, args)}`,
  toJson: (_, [value]) => stringifyJson(value ?? null),
  toYaml: (_, [value]) => toYaml(value ?? null).replace(/\n$/, ""),
  printf: (_, [format, ...args]) =>
    String(format).replace(/%./g, (verb) => {
      if (!/%[sdv%]/.test(verb)) throw new ConversionError(`printf with ${verb} is not converted`);
      return verb === "%%" ? "%" : String(args.shift());
    }),
  eq: (_, [value, ...others]) => others.includes(value),
  ne: (_, [a, b]) => a !== b,
  not: (_, [value]) => !isTrue(value),
  empty: (_, [value]) => !isTrue(value),
  and: (_, args) => args.every(isTrue) ? args.at(-1) : args.find((value) => !isTrue(value)),
  or: (_, args) => args.find(isTrue) ?? args.at(-1),
  ternary: (_, [yes, no, condition]) => condition ? yes : no,
  hasKey: (_, [map, key]) => index(map, key) !== undefined,
  dig: (_, args) => args.slice(0, -2).reduce((map, key) => index(map, key) as Value, args.at(-1)) ?? args.at(-2),
};

function isTrue(value: Value): boolean {
  return typeof value === "object" && value !== null ? Object.keys(value).length > 0 : Boolean(value);
}

function index(parent: Operand, key: Value): Operand {
  if (parent instanceof Reference) return parent.child(key);
  const isOwn = typeof parent === "object" && parent !== null && Object.hasOwn(parent, String(key));
  return isOwn ? (parent as Record<string, Value>)[String(key)] : undefined;
}

function readWord(word: string, scope: Map<string, Operand>): Operand {
  if (word.startsWith("`")) return word.slice(1, -1);
  const [, variable, keys] = /^(\$\w*|(?=\.))((?:\.\w+)*|\.)$/.exec(word) ?? [];
  if (keys !== undefined) return keys.split(".").filter(Boolean).reduce(index, scope.get(variable || "."));
  try {
    return word === "nil" ? null : JSON.parse(word);
  } catch {
    throw new ConversionError("a Go template is invalid, or has a form that is not converted");
  }
}

function parse(text: string): Node[] {
  const parts = text.split(/\{\{((?:"(?:[^"\\]|\\.)*"|`[^`]*`|[^"`])*?)\}\}/s);
  const root: Node[] = [];
  const open: { node: Exclude<Node, string>; parent: Node[]; isChained: boolean }[] = [];
  let nodes = root;
  const begin = (action: string, isChained: boolean): void => {
    const node = { action, body: [] };
    nodes.push(node);
    open.push({ node, parent: nodes, isChained });
    nodes = node.body;
  };
  for (const [i, part] of parts.entries()) {
    if (i % 2 === 0) {
      const start = /\s-$/.test(parts[i - 1] ?? "") ? part.trimStart() : part;
      nodes.push(/^-\s/.test(parts[i + 1] ?? "") ? start.trimEnd() : start);
      continue;
    }
    const action = part.replace(/^-\s|\s-$/g, "").trim();
    if (/^(else|end)\b/.test(action) && open.length === 0) throw new ConversionError("a Go template is invalid");
    if (action === "end") {
      let block;
      do nodes = (block = open.pop()!).parent; while (block.isChained);
    } else if (/^else\b/.test(action)) {
      nodes = open.at(-1)!.node.otherwise = [];
      if (action !== "else") begin(action.slice(4).trim(), true);
    } else if (/^(if|with|range)\s/.test(action)) begin(action, false);
    else if (!action.startsWith("/*")) nodes.push({ action });
  }
  if (open.length > 0) throw new ConversionError("a Go template has no {{ end }}");
  return root;
}

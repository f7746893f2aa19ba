/** Parses YAML into JSON values. @module */
import { type Event, YAMLException } from "js-yaml";
import type { JsonValue } from "../json/mod.ts";
import { MAX_VALUE_DEPTH, ParseBudget } from "./budget.ts";
import { DocumentBuilder } from "./construct.ts";
import { Positions, YamlError } from "./error.ts";
import { Section, splitSections } from "./events.ts";
import { findSyntaxHint } from "./hints.ts";
import { findDuplicateKeys, measureJsonText, startsLikeJson, tryParseJson } from "./json_text.ts";
import { unlessThrown } from "../errors/mod.ts";

interface ParseOptions {
  /** The file name to use in error messages. @default "" */
  file?: string;
  /** Whether a duplicate map key throws, or adds a warning and keeps the last value. @default "error" */
  duplicates?: "error" | "report";
  /** Maximum nesting depth. @default 500 */
  maxDepth?: number;
  /** Maximum number of values that aliases and merges may add, which guards against alias bombs. @default 200_000 */
  maxAliasNodes?: number;
  /** YAML version. In 1.2, words such as `yes` and `n` are strings and `<<` is an ordinary key. @default "1.1" */
  version?: "1.1" | "1.2";
  /** Whether unquoted numbers and booleans stay as they are written, so that `1.10` is not `1.1`. @default false */
  keepText?: boolean;
  /** Shares the size limits with other calls. By default, each call has its own. */
  budget?: ParseBudget | undefined;
}

interface YamlDocument {
  value: JsonValue;
  /** The line of the document's first value, starting at 1. */
  line: number;
  file: string;
  /** Warnings such as `line 4: key "str" already set in map`, if the `duplicates` option is "report". */
  duplicates: string[];
}

/**
 * Parses all documents of a YAML stream with kubectl's scalar rules (see scalar.ts). Empty and comment-only documents
 * are skipped. Input that is valid JSON is parsed as JSON.
 * @throws YamlError if the input is invalid or exceeds a limit.
 */
export function parseDocuments(text: string, options: ParseOptions = {}): YamlDocument[] {
  const { file = "", duplicates = "error", maxDepth = 500, maxAliasNodes = 200_000, version = "1.1" } = options;
  const source = text.startsWith("\ufeff") ? text.slice(1) : text;
  const { budget = new ParseBudget(), keepText = false } = options;
  const positions = new Positions(source);
  const input = new Section(source, file, positions);
  spend(budget, input, source.length, 0);
  const json = !keepText && readJson(input, budget, duplicates);
  if (json) return [json];
  rejectControlCharacters(input);
  const builder = new DocumentBuilder({ budget, duplicates, maxAliasNodes, version, keepText });
  const documents: YamlDocument[] = [];
  const mayRepair = createRepairCounter(budget);
  for (const section of splitSections(source, file, positions)) {
    const { events, isRepaired } = parseWithRepairs(section, maxDepth, mayRepair);
    for (const document of builder.buildDocuments(section, events, isRepaired)) documents.push({ ...document, file });
  }
  return documents;
}

function spend(budget: ParseBudget, input: Section, characters: number, values: number): void {
  const problem = budget.spend(characters, values);
  if (problem) throw input.createError(0, problem, { code: "TooLarge" });
}

/** Returns undefined if the input is not JSON. */
function readJson(input: Section, budget: ParseBudget, duplicates: "error" | "report"): YamlDocument | undefined {
  const { text, file } = input;
  if (!startsLikeJson(text)) return undefined;
  const { values, keys: keyCount, depth } = measureJsonText(text);
  // Input that is too large or too deep is left to the YAML parser, which stops at its limits.
  const value = budget.hasRoomFor(values) && depth <= MAX_VALUE_DEPTH ? tryParseJson(text) : undefined;
  if (value === undefined) return undefined;
  spend(budget, input, 0, values);
  const keys = findDuplicateKeys(text, value, keyCount);
  if (keys[0] && duplicates === "error") {
    const problem = `the key ${JSON.stringify(keys[0].key)} occurs twice in this map; keep one of the two`;
    throw input.createError(keys[0].offset, problem);
  }
  const warnings = keys.map((d) =>
    `line ${input.locate(d.offset).line}: key ${JSON.stringify(d.key)} already set in map`
  );
  return { value, line: input.locate(text.search(/\S/)).line, file, duplicates: warnings };
}

/** Like {@link parseDocuments}, but returns only the first document. The value is null if there is no document. */
export function parseYaml(text: string, options: ParseOptions = {}): { value: JsonValue; duplicates: string[] } {
  const [first] = parseDocuments(text, options);
  return first ? { value: first.value, duplicates: first.duplicates } : { value: null, duplicates: [] };
}

/** Maximum total number of characters that one call reparses while repairing syntax that only kubectl accepts. */
const MAX_REPARSED_CHARS = 16 * 2 ** 20;
/**
 * Maximum total number of lines across its parse attempts. js-yaml indexes every line of the input for each error that
 * it throws, which dominates the cost when the lines are very short.
 */
const MAX_REPARSED_LINES = 2 * 2 ** 20;
/** The cost of throwing an error, as a number of parsed characters. */
const ATTEMPT_COST = 500;

/** Returns a function that counts one more attempt at a section, and returns false if that exceeds a limit. */
function createRepairCounter(budget: ParseBudget): (section: Section) => boolean {
  let characters = 0;
  let lines = 0;
  return (section) => {
    const { length } = section.text;
    const count = section.countLines();
    const isAllowed = characters < MAX_REPARSED_CHARS && lines + 2 * count < MAX_REPARSED_LINES;
    characters += length;
    lines += count;
    return isAllowed && budget.mayReparse(length + 8 * count + ATTEMPT_COST);
  };
}

/** Parses a section into events. Syntax that only kubectl accepts is repaired without changing offsets. */
function parseWithRepairs(
  section: Section,
  maxDepth: number,
  mayRepair: (section: Section) => boolean,
): { events: Event[]; isRepaired: boolean } {
  let { text } = section;
  let first: YAMLException | undefined;
  for (;;) {
    try {
      return { events: section.readEvents(maxDepth, text), isRepaired: first !== undefined };
    } catch (error) {
      if (!(error instanceof YAMLException)) throw error;
      const repairedText = repairDash(text, error) ?? repairIndentation(text, error) ?? blankComment(text, error);
      if (repairedText === undefined) {
        // If a collection is never closed, the first error is the closest one to the missing bracket.
        const isUnclosed = /flow collection|flow sequence|flow mapping|end of the stream/.test(error.reason);
        const hint = findSyntaxHint(section.text);
        throw convertError(first && isUnclosed ? first : error, section, hint ? `; ${hint}` : "");
      }
      if (!mayRepair(section)) throw convertError(error, section, REPAIR_LIMIT_NOTE);
      first ??= error;
      text = repairedText;
    }
  }
}

const REPAIR_LIMIT_NOTE = "; the input has more nonstandard YAML than Convoy can read. Make it standard: " +
  "indent continuation lines, put a space before each #, and quote a lone -";

function convertError({ reason, mark }: YAMLException, section: Section, note: string): YamlError {
  const offset = mark?.position ?? 0;
  if (reason === "deficient indentation") {
    const problem = "the [ or { before this line is not closed, or this line needs indentation";
    return section.createError(offset, problem + note, { code: "MissingIndentation" });
  }
  // These two reasons quote the tag, which may be an unquoted password.
  const tagProblem = /^(undeclared tag handle|tag name cannot contain such characters)/.exec(reason)?.[0];
  if (tagProblem) return section.createError(offset, `${tagProblem}; quote a value that starts with !${note}`);
  const problem = reason.replace(/exceeded maxDepth \((\d+)\)/, "exceeds $1 levels");
  if (problem !== reason) return section.createError(offset, problem + note, { code: "TooDeep" });
  return section.createError(offset, reason + note, reason.startsWith("tab ") ? { code: "TabIndentation" } : {});
}

/** Replaces a comment that directly follows a closing quote, a bracket, `|` or `>` with spaces. kubectl accepts it. */
function blankComment(text: string, { reason, mark }: YAMLException): string | undefined {
  const offset = mark?.position ?? 0;
  const adjacent = reason === "a line break is expected" ? /^[-+|>1-9]#$/ : /^["'\]}]#$/;
  if (!adjacent.test(text.slice(offset - 1, offset + 1))) return undefined;
  return text.slice(0, offset) + text.slice(offset).replace(/^.*/, (comment) => " ".repeat(comment.length));
}

/**
 * Replaces a lone dash in a flow collection, as in `[tar, xf, -]`, with a letter. kubectl reads the dash as a string.
 * The parsed value is still a dash, because values are taken from the original input.
 */
function repairDash(text: string, { reason, mark }: YAMLException): string | undefined {
  const offset = mark?.position ?? -1;
  if (!reason.startsWith("missed comma") || !/^-[,\]}]/.test(text.slice(offset, offset + 2))) return undefined;
  return `${text.slice(0, offset)}x${text.slice(offset + 1)}`;
}

/**
 * Joins an under-indented line to the previous one by replacing the line break with spaces. YAML requires continuation
 * lines of flow collections and quoted strings to be indented, but kubectl does not, and manifests with an unindented
 * `]` are common. Returns undefined for any other error.
 */
function repairIndentation(text: string, error: YAMLException): string | undefined {
  if (error.reason !== "deficient indentation" || !error.mark) return undefined;
  const lineStart = error.mark.position - error.mark.column;
  const before = text.slice(0, lineStart);
  const lastLine = before.replace(/\r?\n$|\r$/, "");
  if (lastLine.length === before.length) return undefined;
  const from = Math.max(lastLine.lastIndexOf("\n"), lastLine.lastIndexOf("\r")) + 1;
  const code = blankTrailingComment(lastLine.slice(from));
  return lastLine.slice(0, from) + code + " ".repeat(before.length - lastLine.length) +
    text.slice(lineStart).replace(/^[ \t]+/, (whitespace) => " ".repeat(whitespace.length));
}

/** Replaces a trailing comment with spaces. A `#` that precedes a quote may be part of a string and is preserved. */
function blankTrailingComment(line: string): string {
  const quote = Math.max(line.lastIndexOf("'"), line.lastIndexOf('"'));
  const tail = line.slice(quote + 1);
  const offset = quote < 0 && tail.startsWith("#") ? 0 : tail.search(/\s#/);
  return offset < 0 ? line : line.slice(0, quote + 1 + offset) + " ".repeat(tail.length - offset);
}

// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x08\x0b\x0c\x0e-\x1f\x7f\ufffe\uffff]/;

function rejectControlCharacters(input: Section): void {
  const offset = input.text.search(CONTROL);
  if (offset < 0) return;
  const code = input.text.charCodeAt(offset).toString(16).toUpperCase().padStart(4, "0");
  const problem = `the control character U+${code} is not allowed; use an escape sequence in a double-quoted string`;
  throw input.createError(offset, problem, { code: "ControlCharacter" });
}

/** Returns the value of each document, or undefined if the text is not YAML. Of duplicate keys, the last one counts. */
export function tryParseDocuments(text: string, options: ParseOptions = {}): JsonValue[] | undefined {
  return unlessThrown(
    YamlError,
    () => parseDocuments(text, { duplicates: "report", ...options }).map(({ value }) => value),
  );
}

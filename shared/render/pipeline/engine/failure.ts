/** The errors of the engines, and the classification of their messages. @module */
import type { EngineFile, HelmOutput } from "./contract.ts";

/** An error that Helm or Kustomize reported about its input. The message may contain Secret data. */
export class EngineError extends Error {
  override readonly name = "EngineError";
}

/** A template failed. `output` has the lookups and generated values up to that point, and no manifests. */
export class TemplateError extends EngineError {
  constructor(message: string, readonly output: HelmOutput) {
    super(message);
  }
}

export interface InvalidValues {
  isInChart: boolean;
  /** The first line of the invalid document. */
  line: number;
  /** The parser's error, which may quote a value. */
  cause: string;
}

/** Helm cannot parse a values file. The message quotes no value. */
export class RejectedValuesError extends EngineError {
  /** Whether the file's path is relative to the chart. Otherwise it is the name of one of the job's values. */
  readonly isInChart: boolean;
  readonly line: number;

  constructor(readonly file: EngineFile, { isInChart, line, cause }: InvalidValues) {
    // The errors with a line are fixed phrases.
    const syntax = /^[\w :]+ to JSON: yaml: line (\d+): (.+)$/.exec(cause);
    super(syntax?.[2] ?? VALUES_CAUSES.exec(cause)?.[0] ?? "Helm cannot read this document as a YAML map");
    this.isInChart = isInChart;
    this.line = line + Number(syntax?.[1] ?? 1) - 1;
  }
}

const VALUES_CAUSES =
  /invalid Yaml document separator|control characters are not allowed|found character that cannot start any token|found unknown escape character|excessive aliasing/;

type FailureKind = "TimedOut" | "OutOfMemory" | "TooDeep" | "TooLarge" | "Crashed" | "Closed";

/** An engine did not finish a job, for example because it timed out or crashed. */
export class EngineFailure extends Error {
  override readonly name = "EngineFailure";
  constructor(readonly kind: FailureKind, message: string) {
    super(message);
  }

  /** Classifies a crash from the JavaScript runtime's error and the Go runtime's standard error output. */
  static fromCrash(text: string): EngineFailure {
    if (/out of memory|cannot allocate memory/i.test(text)) {
      return new EngineFailure("OutOfMemory", "the render exceeded its memory limit of 512 MiB");
    }
    if (/stack overflow|stack exceeds|call stack size/i.test(text)) {
      return new EngineFailure(
        "TooDeep",
        "the render is nested too deeply: check for a template or file that includes itself",
      );
    }
    const line = /^(?:fatal error|panic): .*/m.exec(text)?.[0] ?? text.split("\n")[0]!;
    return new EngineFailure("Crashed", `the engine crashed (${line.slice(0, 200)})`);
  }
}

/** Splits a template's error into its innermost cause and the files that led to it, outermost first. */
export function parseTemplateError(message: string): { stack: { name: string; line: number }[]; cause: string } {
  return {
    stack: [...message.matchAll(/\/templates\/([\w.]+):(\d+)/g)].map(([, name, at]) => ({ name: name!, line: +at! })),
    cause: message.trim().split("\n").at(-1)!.replace(/^.*(\/templates\/[^)]*\)|>): /, "").trim(),
  };
}

export function isEncodingError(message: string): boolean {
  return /\butf-?(8|16)\b|control characters are not allowed|invalid Unicode character/i.test(message);
}

/** Go reports a syntax error before it runs any template. */
export function isTemplateSyntaxError(message: string): boolean {
  return /^[\w ]+: Chart\.yaml: parse error at /.test(message);
}

/** Whether the message says that a template failed during execution. The chart may still render with other values. */
export function isTemplateRunError(message: string): boolean {
  return /\bexecuting "[^"]+" at <|\bexecution error at \(/.test(message);
}

/** Whether Helm has refused the chart itself, which it would do with any values. */
export function isChartError(error: unknown): boolean {
  if (error instanceof RejectedValuesError) return error.isInChart;
  if (!(error instanceof EngineError) || error instanceof TemplateError) return false;
  const { message } = error;
  return message.startsWith("the values do not match") ? INVALID_SCHEMA.test(message) : !/type mismatch/.test(message);
}

const INVALID_SCHEMA = /of chart \S+ (unexpected EOF|EOF|invalid character)|not valid against metaschema/;

/** Whether Helm failed because a `$ref` in a values schema points to a fragment (`#...`) of a remote schema. */
export function isRemoteFragmentError(error: unknown): boolean {
  return error instanceof EngineError &&
    /^the values do not match .*\b(json-pointer|anchor) in "https?:[^"]*" not found/.test(error.message);
}

/** Whether the message suggests a type error: the chart got a string, but expects a map, a list or a number. */
export function isTemplateTypeError(message: string): boolean {
  return /can't evaluate field|can't iterate|wrong type|cannot unmarshal|incompatible types|\bstring\b/.test(message);
}

/** Returns `KIND/NAME` if Kustomize failed because the object of a patch does not exist. */
export function findMissingTarget(message: string): string | undefined {
  return /no matches for Id (\w+)\.[^/\s]*\/(\S+)\.[^.\s;]+;/.exec(message)?.slice(1).join("/");
}

/** The name of an unknown anchor may be an unquoted password that starts with `*`. */
export function omitAnchorNames(message: string): string {
  return message.replace(/unknown anchor '.*?' referenced/g, "unknown anchor referenced");
}

const HEADING = "the values do not match values.schema.json in these charts:\n";

/** Rewrites the schema validator's nested list as one line, and returns any other error of Helm unchanged. */
export function formatSchemaError(message: string): string {
  if (!message.startsWith(HEADING)) return message;
  const charts = message.slice(HEADING.length).split(/\n(?=\S+:\n)/).map((block) => {
    const [label, ...lines] = block.split("\n");
    return `of chart ${label} ${formatProblems(lines)}`;
  });
  return `the values do not match values.schema.json ${charts.join("; ")}`;
}

/** Puts the indented causes of a problem, such as the alternatives of `anyOf`, in parentheses. */
function formatProblems(lines: readonly string[]): string {
  let text = "";
  let depth = 0;
  for (const line of lines) {
    const [, indent = "", pointer = "", problem = line] = /^((?: {2})*)- at '(.*?)': (.*)$/.exec(line) ?? [];
    const level = indent.length / 2;
    if (level > depth) text += ` ${"(".repeat(level - depth)}`;
    else if (text) text += `${")".repeat(depth - level)}; `;
    text += pointer ? `${formatPath(pointer)}: ${problem}` : problem;
    depth = level;
  }
  return text + ")".repeat(depth);
}

/** Converts a JSON pointer to a path such as `ports[0].name`. */
function formatPath(pointer: string): string {
  return pointer.slice(1).replace(/\/(\d+)(?=\/|$)/g, "[$1]").replaceAll("/", ".")
    .replaceAll("~1", "/").replaceAll("~0", "~");
}

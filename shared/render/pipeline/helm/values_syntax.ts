/** Explains why a values file is invalid, in the same words as for a manifest. @module */
import { posix } from "node:path";
import { isObject } from "../../../base/json/mod.ts";
import { findSyntaxHint, parseDocuments, YamlError } from "../../../base/yaml/mod.ts";
import { createProblem, RenderError, type RenderProblem } from "../common/error.ts";
import { decodeFile, findEncodingProblems } from "../common/text_encoding.ts";
import type { RejectedValuesError } from "../engine/mod.ts";

/** A no-break space in the indentation, or after the line's key or dash. */
const MISPLACED_SPACE = /^\s*(?:-|[^#:]*:)?\u00a0/;

/** A values file is not a YAML map. The problem quotes no value, so it is not redacted. */
export class ValuesSyntaxError extends RenderError {}

/** Helm's parser decides whether a file is valid. Convoy's locates most errors more exactly, and suggests a fix. */
export function explainRejectedValues(error: RejectedValuesError, chartFolder: string): ValuesSyntaxError {
  const { path, data } = error.file;
  const file = error.isInChart ? posix.join(chartFolder, path) : path;
  const problem = findEncodingProblems(file, data)[0] ?? findValuesProblem(file, decodeFile(file, data));
  return new ValuesSyntaxError([problem ?? createProblem(file, error.line, error.message)]);
}

export function findValuesProblem(file: string, text: string): RenderProblem | undefined {
  const problem = findFirstProblem(file, text);
  if (!problem) return undefined;
  // A parser reads a line with a no-break space as the start of a string, and fails only on a later line.
  const lines = text.split("\n");
  const index = lines.slice(0, problem.line).findLastIndex((line) => MISPLACED_SPACE.test(line));
  if (index < 0 || findFirstProblem(file, text.replaceAll("\u00a0", " "))) return problem;
  const column = lines[index]!.indexOf("\u00a0") + 1;
  return { file, line: index + 1, column, message: "found a no-break space (U+00A0); replace it with a space" };
}

function findFirstProblem(file: string, text: string): RenderProblem | undefined {
  try {
    const other = parseDocuments(text, { duplicates: "report" }).find(({ value }) =>
      value !== null && !isObject(value)
    );
    if (!other) return undefined;
    const found = Array.isArray(other.value) ? "a list" : "a single value";
    const fix = findSyntaxHint(text) ?? 'write each entry as "key: value"';
    return createProblem(file, other.line, `values must be a YAML map, not ${found}; ${fix}`);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    return { file, line: error.line, column: error.column, message: error.problem };
  }
}

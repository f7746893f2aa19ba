import type { Message, Wording } from "../wording.ts";

/** An error or warning with its source location. Lines and columns start at 1, and 0 means unknown. */
export interface RenderProblem {
  file: string;
  line: number;
  column: number;
  message: string;
  /**
   * The message, split into Convoy's own text and text that may need redaction. If it is unset, the whole message may
   * need redaction.
   */
  wording?: Wording;
}

/** A render stops looking for further problems or warnings at this number. */
export const MAX_PROBLEMS = 100;

export function createProblem(file: string, line: number, message: Message): RenderProblem {
  return {
    file,
    line,
    column: 0,
    ...typeof message === "string" ? { message } : { message: message.join(""), wording: message },
  };
}

/** Redacts the text in the problem's message that comes from files, values or engines. Convoy's own text is kept. */
export function redactProblem(problem: RenderProblem, redact: (text: string) => string): RenderProblem {
  const { message, wording } = problem;
  if (wording?.join("") !== message) return { ...problem, message: redact(message) };
  const parts = wording.map((part, i) => i % 2 === 0 ? part : redact(part));
  return { ...problem, message: parts.join(""), wording: parts };
}

/** Creates an error with a single problem that concerns an entire file. */
export function createFileError(file: string, message: Message): RenderError {
  return new RenderError([createProblem(file, 0, message)]);
}

/** A render failed. `problems` lists all errors, and the message shows the first. Neither contains Secret data. */
export class RenderError extends Error {
  override readonly name = "RenderError";
  constructor(readonly problems: readonly RenderProblem[], options?: ErrorOptions) {
    const [first] = problems;
    const more = problems.length > 1
      ? ` (and ${problems.length >= MAX_PROBLEMS ? "at least " : ""}${problems.length - 1} more)`
      : "";
    super(`Cannot render: ${first ? describeProblem(first) : "unknown error"}${more}`, options);
  }
  get file(): string {
    return this.problems[0]?.file ?? "";
  }
  get line(): number {
    return this.problems[0]?.line ?? 0;
  }
  get column(): number {
    return this.problems[0]?.column ?? 0;
  }
}

/** Formats a problem as `file:line:column: message`, omitting the unknown parts and the source's root directory. */
export function describeProblem(problem: RenderProblem): string {
  const { file, line, column, message } = problem;
  const location = line > 0 ? column > 0 ? `${file}:${line}:${column}` : `${file}:${line}` : file;
  return location && location !== "." ? `${location}: ${message}` : message;
}
